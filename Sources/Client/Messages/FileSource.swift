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
    private var unsettledLines = CircularBuffer<Int>()
    /// The lines that are confirmed although an earlier line is still unsettled.
    private var linesConfirmedAhead: [Int] = []
    /// The last line that was supplied.
    private var lastLine: Int
    private var notedLine: Int
    private var isAtEnd = false
    private var damage: String?
    /// Records which lines were restored, for a file that holds the only copy of its messages; nil for any other file.
    private var takenFile: TakenFile?
    /// The lines that earlier restores have published.
    private let skipped: IndexSet
    /// The lines that this restore has published.
    private var restored = IndexSet()
    /// The value of `nextLine` when ``saveRestoredLines()`` last ran.
    private var markedLine = 0

    /// `target` is the address of the broker. After the initializer, the source may be used only on `loop`.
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
        skipped = takenFile?.restored ?? (file.firstLine == nil ? notes.skippedLines : [])
        // A `TakenFile` has its own record of the restored lines, so the progress note is ignored.
        let resumeLine = takenFile == nil ? notes.nextLine : nil
        firstLine = max(1, file.firstLine ?? resumeLine ?? 1)
        lastLine = firstLine - 1
        notedLine = resumeLine ?? 0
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
        return isAtEnd || damage != nil
    }

    /// The first line that is not settled.
    private var nextLine: Int { unsettledLines.first ?? lastLine + 1 }

    func supply(_ run: MoveRun) {
        loop.preconditionInEventLoop()
        // Note the progress before supplying more, so that killing the process duplicates at most `MoveOrder.window`
        // messages.
        if let problem = saveProgress() { return run.end(because: problem) }
        for _ in 0..<Self.linesPerTurn {
            guard run.acceptsMoreMessages, !isExhausted else { return }
            do throws(MessageFileError) { try next()?.withDelivery(run.receive) } catch { damage = error.description }
        }
        run.executeOnLoop(run.advance)
    }

    /// Writes `nextLine` to the progress note. Returns an error text on failure, and nil on success.
    private func saveProgress() -> String? {
        guard notedLine != nextLine else { return nil }
        // Write twelve digits with leading zeros, so that each number overwrites the previous one completely.
        let digits = Array(String(1_000_000_000_000 + nextLine).utf8.dropFirst())
        guard pwrite(noteDescriptor, digits, digits.count, 0) == digits.count else {
            return MessageFileError(cannot: "write", notePath).description
        }
        notedLine = nextLine
        return nextLine - markedLine >= MoveOrder.window ? saveRestoredLines() : nil
    }

    /// Saves which lines were restored. Returns an error text on failure, and nil on success.
    private func saveRestoredLines() -> String? {
        markedLine = nextLine
        takenFile?.restored.formUnion(restored)
        do throws(MessageFileError) {
            try takenFile?.save()
            try notes.record(restored: restored)
        } catch { return error.description }
        return nil
    }

    private func next() throws(MessageFileError) -> KeptDelivery? {
        guard let message = try reader.next() else {
            isAtEnd = true
            return nil
        }
        if skipped.contains(reader.line) { return nil }
        let savedFrom = message.queue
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
        skip(tag)
        linesConfirmedAhead = unsettledLines.isEmpty ? [] : linesConfirmedAhead.drop { $0 < nextLine } + [Int(tag)]
    }

    func skip(_ tag: UInt64) {
        loop.preconditionInEventLoop()
        if unsettledLines.last == Int(tag) {
            unsettledLines.removeLast()
        } else if let index = unsettledLines.firstIndex(of: Int(tag)) {
            unsettledLines.remove(at: index)
        }
    }

    func finish(_ tally: inout MoveTally) {
        loop.preconditionInEventLoop()
        let noteProblem = saveProgress() ?? saveRestoredLines()
        tally.firstLine = firstLine
        tally.problem = tally.problem ?? damage ?? noteProblem
        if isAtEnd, unsettledLines.isEmpty { unlink(notePath) }
        if !isExhausted || !unsettledLines.isEmpty { tally.nextLine = nextLine }
        // Lines that were confirmed beyond `nextLine` count as possible duplicates (`unsure`), because the next restore
        // publishes them again.
        if takenFile == nil { tally.unsure += linesConfirmedAhead.count { $0 > nextLine } }
        close(noteDescriptor)
        noteDescriptor = -1
    }
}
