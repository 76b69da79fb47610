internal import DequeModule
internal import Foundation
internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// The messages of a file, for a restore.
///
/// A small progress file, the "note", records the line up to which all messages are confirmed. If the same restore is
/// started again, it continues there, even if the process was killed. A note applies to one version of the file, one
/// target and one selection. Any other restore starts at the first line.
final class FileSource: MoveSource, @unchecked Sendable {
    /// The maximum number of lines that are read before yielding to the event loop. The loop then sends the messages,
    /// so that the broker can work while the next lines are read.
    private static let linesPerTurn = 50

    private let loop: any EventLoop
    private let order: MoveOrder
    private let file: RestoreFile
    private let reader: MessageFileReader
    private let notes: RestoreNotes
    private let notePath: String
    private var noteDescriptor: Int32
    private let firstLine: Int
    /// The numbers of the lines that were passed to the run and are not settled yet. A message's delivery tag is its
    /// line number.
    private var unsettledLines = Deque<Int>()
    /// The lines that are confirmed although an earlier line is still unsettled.
    private var linesConfirmedAhead: [Int] = []
    /// The number of the last line whose message was passed to the run.
    private var lastLine: Int
    /// The line number that the progress note holds.
    private var lineInProgressNote: Int
    private var isAtEnd = false
    /// Why the file cannot be read any further; nil if there has been no error.
    private var readProblem: String?
    /// Records which lines were restored, for a file that holds the only copy of its messages; nil for any other file.
    private var takenFile: TakenFile?
    /// The lines that earlier restores have published.
    private let skipped: IndexSet
    /// The lines that this restore has published.
    private var restored = IndexSet()
    /// The value of `nextLine` when ``saveRestoredLines()`` last ran.
    private var nextLineAtLastSave = 0

    /// Opens the file at the line where the restore begins, and locks the progress note. That line is the one the user
    /// chose, or else the one in the note, or else the first.
    ///
    /// `target` is the address of the broker. After the initialiser, the source may be used only on `loop`.
    /// - Throws: If the file cannot be read, the note cannot be written, or the same restore is already running.
    init(_ file: RestoreFile, _ order: MoveOrder, target: String, on loop: any EventLoop) throws(MessageFileError) {
        self.loop = loop
        self.order = order
        self.file = file
        reader = try MessageFileReader(path: file.path)
        let notes = try RestoreNotes(file, reader: reader, order, on: target)
        self.notes = notes
        notePath = notes.progressPath
        FileManager.default.createPrivateDirectory(file.notes)
        takenFile = TakenFile(path: file.path)
        try takenFile?.checkMarker()
        // If the user has chosen the first line, the notes of earlier restores do not cause any line to be skipped.
        skipped = takenFile?.restored ?? (file.firstLine == nil ? notes.restoredLines : [])
        // A `TakenFile` has its own record of the restored lines, so the progress note is ignored.
        let resumeLine = takenFile == nil ? notes.nextLine : nil
        firstLine = max(1, file.firstLine ?? resumeLine ?? 1)
        lastLine = firstLine - 1
        lineInProgressNote = resumeLine ?? 0
        try reader.skip(to: firstLine)
        noteDescriptor = Foundation.open(notePath, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard noteDescriptor >= 0 else { throw MessageFileError(cannot: "write", notePath) }
        guard flock(noteDescriptor, LOCK_EX | LOCK_NB) == 0 else {
            throw MessageFileError("the same restore is already running")
        }
    }

    deinit { close(noteDescriptor) }

    var isExhausted: Bool {
        loop.preconditionInEventLoop()
        return isAtEnd || readProblem != nil
    }

    /// The line at which an interrupted restore must resume: the first that is neither confirmed nor skipped.
    private var nextLine: Int { unsettledLines.first ?? lastLine + 1 }

    /// Passes the next few messages to the run. If the run can take more, it asks again after the loop's other work.
    func supply(_ run: MoveRun) {
        loop.preconditionInEventLoop()
        // Note the progress before supplying more, so that killing the process duplicates at most `MoveOrder.window`
        // messages.
        if let problem = saveProgress() { return run.end(because: problem) }
        for _ in 0..<Self.linesPerTurn {
            guard run.acceptsMoreMessages, !isExhausted else { return }
            do throws(MessageFileError) {
                try readDelivery()?.withDelivery(run.receive)
            } catch {
                // This makes `isExhausted` true, so no further line is read.
                readProblem = error.description
            }
        }
        run.executeOnLoop(run.advance)
    }

    /// Writes `nextLine` to the progress note. Each time it has advanced by `MoveOrder.window` lines, the set of
    /// restored lines is saved too. Returns an error text on failure, and nil on success.
    private func saveProgress() -> String? {
        guard lineInProgressNote != nextLine else { return nil }
        // Write twelve digits with leading zeros, so that each number overwrites the previous one completely.
        let digits = Array(String(1_000_000_000_000 + nextLine).utf8.dropFirst())
        guard pwrite(noteDescriptor, digits, digits.count, 0) == digits.count else {
            return MessageFileError(cannot: "write", notePath).description
        }
        lineInProgressNote = nextLine
        let linesSinceSetWasSaved = nextLine - nextLineAtLastSave
        return linesSinceSetWasSaved >= MoveOrder.window ? saveRestoredLines() : nil
    }

    /// Saves which lines were restored. Returns an error text on failure, and nil on success.
    private func saveRestoredLines() -> String? {
        nextLineAtLastSave = nextLine
        takenFile?.restored.formUnion(restored)
        do throws(MessageFileError) {
            try takenFile?.save()
            try notes.record(restored: restored)
        } catch { return error.description }
        return nil
    }

    /// Reads the next message and marks its line as unsettled. Returns nil at the end of the file, and for a line that
    /// an earlier restore has published.
    /// - Throws: If the line cannot be read, if it was saved from another queue than the restore expects, or if the
    ///   start of the restore cannot be recorded.
    private func readDelivery() throws(MessageFileError) -> KeptDelivery? {
        guard let message = try reader.next() else {
            isAtEnd = true
            return nil
        }
        if skipped.contains(reader.line) { return nil }
        let savedFrom = message.queue
        // If the restore expects no particular vhost or queue, that part matches any message.
        let expectedQueue = QueueID(vhost: file.savedVhost ?? savedFrom.vhost, name: file.savedQueue ?? savedFrom.name)
        if savedFrom != expectedQueue {
            throw MessageFileError(
                "line \(reader.line) was saved from another queue, \(savedFrom.name) in vhost \(savedFrom.vhost); "
                    + "continue with --from-line \(reader.line)")
        }
        let isFirstMessage = lastLine < firstLine
        if isFirstMessage { try notes.recordRestore() }

        lastLine = reader.line
        unsettledLines.append(lastLine)
        return KeptDelivery(
            tag: UInt64(lastLine), exchange: message.exchange, routingKey: message.key,
            header: message.contentHeader, body: message.body)
    }

    /// Records that the target has confirmed the line `tag`; with `multiple`, also all earlier unsettled lines.
    func acknowledge(_ tag: UInt64, multiple: Bool) {
        loop.preconditionInEventLoop()
        if multiple {
            while let line = unsettledLines.first, line <= tag {
                unsettledLines.removeFirst()
                restored.insert(line)
            }
            return
        }
        restored.insert(Int(tag))
        removeUnsettledLine(tag)
        if unsettledLines.isEmpty {
            linesConfirmedAhead = []
        } else {
            // This line may have been confirmed ahead of an unsettled one. Forget entries that are no longer ahead.
            linesConfirmedAhead = linesConfirmedAhead.drop { $0 < nextLine } + [Int(tag)]
        }
    }

    /// Settles a line without marking it as restored.
    func skip(_ tag: UInt64) {
        loop.preconditionInEventLoop()
        removeUnsettledLine(tag)
    }

    private func removeUnsettledLine(_ tag: UInt64) {
        // Check the newest line first, because a search from the front would reach it last.
        if unsettledLines.last == Int(tag) {
            unsettledLines.removeLast()
        } else if let index = unsettledLines.firstIndex(of: Int(tag)) {
            unsettledLines.remove(at: index)
        }
    }

    /// Saves the progress, tells the tally where the restore began and where it must resume, and unlocks the note. The
    /// note is deleted if the whole file is done.
    func finish(_ tally: inout MoveTally) {
        loop.preconditionInEventLoop()
        let noteProblem = saveProgress() ?? saveRestoredLines()
        tally.firstLine = firstLine
        tally.problem = tally.problem ?? readProblem ?? noteProblem
        if isAtEnd, unsettledLines.isEmpty { unlink(notePath) }
        let wasInterrupted = !isExhausted || !unsettledLines.isEmpty
        if wasInterrupted { tally.nextLine = nextLine }
        // Lines that were confirmed beyond `nextLine` count as possible duplicates (`unsure`), because the next restore
        // publishes them again. A `takenFile` is the exception: its record makes the next restore skip them.
        if takenFile == nil { tally.unsure += linesConfirmedAhead.count { $0 > nextLine } }
        close(noteDescriptor)
        noteDescriptor = -1
    }
}
