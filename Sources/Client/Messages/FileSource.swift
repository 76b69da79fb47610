internal import Foundation
internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// The messages of a file, for a restore.
///
/// A note says up to which line all are confirmed, so that the same restore goes on there, also after a kill. The note is
/// of one state of one file, one target and one selection: any other restore begins at the first line.
final class FileSource: MoveSource, @unchecked Sendable {
    /// After so many lines the event loop sends their messages, so that the broker works while the next ones are read.
    private static let linesPerTurn = 50

    private let order: MoveOrder
    private let file: RestoreFile
    private let reader: MessageFileReader
    private let notes: RestoreNotes
    private let notePath: String
    private var note: Int32
    private let firstLine: Int
    /// The lines that were supplied and are not settled. A message's tag is its line.
    private var open = CircularBuffer<Int>()
    /// The lines behind an open one that are confirmed.
    private var ahead: [Int] = []
    /// The last line that was supplied.
    private var lastLine: Int
    private var notedLine: Int
    private var isAtEnd = false
    private var damage: String?

    /// `target` names the broker.
    init(_ file: RestoreFile, _ order: MoveOrder, target: String) throws(MessageFileError) {
        (self.order, self.file, reader) = (order, file, try MessageFileReader(path: file.path))
        let notes = RestoreNotes(file, identity: reader.identity, order, on: target)
        (self.notes, notePath) = (notes, notes.progressPath)
        FileManager.default.createPrivateDirectory(file.notes)
        let noted = notes.nextLine
        firstLine = max(1, file.firstLine ?? noted ?? 1)
        (lastLine, notedLine) = (firstLine - 1, noted ?? 0)
        try reader.skip(to: firstLine)
        note = Foundation.open(notePath, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard note >= 0 else { throw MessageFileError(cannot: "write", notePath) }
        guard flock(note, LOCK_EX | LOCK_NB) == 0 else { throw MessageFileError("the same restore runs already") }
    }

    deinit { close(note) }

    var isExhausted: Bool { isAtEnd || damage != nil }

    /// The first line that is not settled.
    private var nextLine: Int { open.first ?? lastLine + 1 }

    func supply(_ run: MoveRun) {
        // Before the window moves on, so that a kill doubles no more than a window.
        if let problem = noteProgress() { return run.end(because: problem) }
        for _ in 0..<Self.linesPerTurn {
            guard run.takesMore, !isExhausted else { return }
            do throws(MessageFileError) { try next()?.give(to: run.receive) } catch { damage = error.description }
        }
        run.soon(run.goOn)
    }

    /// Returns why the note could not be written.
    private func noteProgress() -> String? {
        guard notedLine != nextLine else { return nil }
        let digits = Array(String(1_000_000_000_000 + nextLine).utf8.dropFirst())
        guard pwrite(note, digits, digits.count, 0) == digits.count else {
            return MessageFileError(cannot: "write", notePath).description
        }
        notedLine = nextLine
        return nil
    }

    private func next() throws(MessageFileError) -> KeptDelivery? {
        guard let message = try reader.next() else {
            isAtEnd = true
            return nil
        }
        let saved = message.queue
        if saved != QueueID(vhost: file.savedVhost ?? saved.vhost, name: file.savedQueue ?? saved.name) {
            throw MessageFileError(
                "line \(reader.line) was saved from another queue, \(saved.name) in vhost \(saved.vhost); "
                    + "go on with --from-line \(reader.line)")
        }
        if lastLine < firstLine { try notes.recordRestore() }
        var header = WireWriter()
        header.write(UInt32(BasicPublish.id.classID) << 16)
        header.write(UInt64(message.body.count))
        message.properties.withUnsafeBytes { header.write($0) }
        lastLine = reader.line
        open.append(lastLine)
        return KeptDelivery(
            tag: UInt64(lastLine), exchange: message.exchange, routingKey: message.key,
            header: Array(header.bytes), body: message.body)
    }

    func acknowledge(_ tag: UInt64, multiple: Bool) {
        while multiple, let first = open.first, first <= tag { open.removeFirst() }
        guard !multiple else { return }
        passOver(tag)
        ahead = open.isEmpty ? [] : ahead.drop { $0 < nextLine } + [Int(tag)]
    }

    func passOver(_ tag: UInt64) {
        if open.last == Int(tag) {
            open.removeLast()
        } else if let place = open.firstIndex(of: Int(tag)) {
            open.remove(at: place)
        }
    }

    func finish(_ tally: inout MoveTally) {
        let noteProblem = noteProgress()
        (tally.firstLine, tally.problem) = (firstLine, tally.problem ?? damage ?? noteProblem)
        if isAtEnd, open.isEmpty { unlink(notePath) }
        if !isExhausted || !open.isEmpty { tally.nextLine = nextLine }
        // The next restore publishes these again.
        tally.unsure += ahead.count { $0 > nextLine }
        close(note)
        note = -1
    }
}
