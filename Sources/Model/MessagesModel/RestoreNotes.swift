package import Foundation
import WarrenAMQP
import WarrenBasics
import WarrenFiles
package import WarrenManagementModel

/// The small files that record which lines of a message file have been restored, and where to.
///
/// A restore publishes only the lines that its queue has not received yet, even if more were saved to the file since. A
/// file that was edited cannot be matched line by line, so restoring it to the same queue again is a ``Harm``.
package struct RestoreNotes: Sendable {
    /// What is remembered about the most recent restore of a file, whichever queue it went to.
    private struct History: Codable {
        /// The file's ``MessageFileReader/identity`` at its first restore, and at the latest one.
        let firstIdentity: String
        let identity: String
        let checksum: MessageFileReader.Checksum
        /// The target and the time of the restore, as text for a warning.
        let summary: String
    }

    /// Enough for a note in which every other line of ten million is restored.
    static let maxBytes = 128 << 20

    /// The path of the small file that records the line at which an interrupted restore resumes. There is one such file
    /// for each combination of message file version, target and selection.
    package let progressPath: String
    /// The path of the note that holds the ``History``.
    private let historyPath: String
    /// The path of the note that holds the ``restoredLines``.
    private let linesPath: String
    private let history: History?
    /// The numbers of the lines that earlier restores have published to this target, with or without a filter.
    package let restoredLines: IndexSet
    /// Whether the part of the file that existed at the latest restore has changed since.
    private var isEdited = false
    /// Whether this target has got lines of the file from before it was edited.
    private var hasOlderVersionAtTarget = false
    /// The file's identity at its first restore, which stays valid while messages are only appended. For a file that is
    /// new or was edited, it is the current identity.
    private let firstIdentity: String
    private let reader: MessageFileReader
    /// The target of this restore, as text for a later warning.
    private let target: String

    /// Reads the notes about a file. `broker` is the address of the target's broker.
    /// - Throws: If the file of messages or one of its notes cannot be read.
    package init(_ file: RestoreFile, reader: MessageFileReader, _ order: MoveOrder, on broker: String)
        throws(MessageFileError)
    {
        // A note's file name is the hash of everything that the note is specific to.
        func notePath(_ keys: String...) -> String { file.notes + "/" + keys.joined(separator: "\n").stableHash }
        self.reader = reader
        // Identify the file by the save time and the queue of its first message, which stay the same even if an editor
        // replaces the file.
        let firstMessage = try? MessageFileReader(path: file.path).next()
        let firstSave = both(firstMessage?.savedAt, firstMessage?.queue.name).map { "\($0) \($1)" }
        historyPath = notePath(firstSave ?? URL(filePath: file.path).absoluteURL.standardized.path) + ".restored"
        history = try Self.read(historyPath)
        // A file that has changed was either appended to or edited. Only an edit changes the checksum of the old part.
        if let history, history.identity != reader.identity {
            isEdited = try reader.checksum(upTo: history.checksum.bytes) != history.checksum
        }
        if let history, !isEdited {
            firstIdentity = history.firstIdentity
        } else {
            firstIdentity = reader.identity
        }
        progressPath = notePath(reader.identity, broker, order.from.vhost, "\(order.target)", order.selection.text)
        func pathOfLines(_ identity: String) -> String {
            notePath(identity, broker, order.from.vhost, "\(order.target)") + ".lines"
        }
        linesPath = pathOfLines(firstIdentity)
        restoredLines = try Self.readLines(linesPath)
        if let history, isEdited {
            hasOlderVersionAtTarget = FileManager.default.fileExists(atPath: pathOfLines(history.firstIdentity))
        }
        let filter = order.selection.isEmpty ? "" : " with the filter \(order.selection.text)"
        let part = order.listed.isEmpty ? "" : "in part "
        target = "\(part)to \(order.target.words) in vhost \(order.from.vhost) on \(broker)\(filter)"
    }

    /// The line at which an earlier restore with the same file, target and selection stopped; nil if there was none.
    package var nextLine: Int? { (try? TextFile.read(progressPath)).flatMap(Int.init) }

    /// Records the file's current version and the target as its latest restore. Call this before the first message is
    /// published.
    package func recordRestore() throws(MessageFileError) {
        let latest = History(
            firstIdentity: firstIdentity, identity: reader.identity, checksum: try reader.checksum(upTo: reader.size),
            summary: "\(target) at \(Date().formatted(.iso8601))")
        try write(latest, to: historyPath)
    }

    package func record(restored lines: IndexSet) throws(MessageFileError) {
        try write(Self.readLines(linesPath).union(lines).lineRanges, to: linesPath)
    }

    /// Reads a note; nil if there is none.
    private static func read<Note: Decodable>(_ path: String) throws(MessageFileError) -> Note? {
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        do { return try JSONFile(path: path, maxBytes: maxBytes).decode(Note.self) } catch {
            throw MessageFileError(damagedNote: path)
        }
    }

    private static func readLines(_ path: String) throws(MessageFileError) -> IndexSet {
        guard let lines = IndexSet(lineRanges: try read(path) ?? "") else { throw MessageFileError(damagedNote: path) }
        return lines
    }

    private func write(_ note: some Encodable, to path: String) throws(MessageFileError) {
        FileManager.default.createPrivateDirectory((path as NSString).deletingLastPathComponent)
        do { try JSONEncoder().encode(note).write(to: URL(filePath: path), options: .atomic) } catch {
            throw MessageFileError(cannot: "write", path)
        }
    }

    /// The ways in which an order would give its target messages that it has already got from the file.
    package static func harms(of file: RestoreFile, _ order: MoveOrder, on broker: String) -> [Harm] {
        guard file.firstLine == nil, let reader = try? MessageFileReader(path: file.path),
            let notes = try? RestoreNotes(file, reader: reader, order, on: broker)
        else { return [] }
        let restoredLines = TakenFile(path: file.path)?.restored ?? notes.restoredLines
        let duplicateCount = order.listed.compactMap(\.offset).count(where: restoredLines.contains)
        var sentence: String?
        if duplicateCount > 0 {
            sentence = "This duplicates \(duplicateCount.counting("message")) that you have already restored."
        } else if notes.hasOlderVersionAtTarget, let earlierRestore = notes.history?.summary {
            sentence =
                "Another version of this file was already restored \(earlierRestore). This may duplicate its messages."
        }
        return sentence.map { [Harm(.duplicatedMessages, to: [order.from.name], $0)] } ?? []
    }

    /// The warnings to show before a file is restored: that lines will be skipped, or that their messages exist
    /// elsewhere. There are none for an unreadable file, because its restore reports that error.
    package static func cautions(about file: RestoreFile, _ order: MoveOrder, on broker: String) -> [Caution] {
        guard let reader = try? MessageFileReader(path: file.path),
            let notes = try? RestoreNotes(file, reader: reader, order, on: broker)
        else { return [] }
        var cautions: [Caution] = []
        let skipsRestoredLines = order.isRestore && file.firstLine == nil
        let skippedCount = skipsRestoredLines ? notes.restoredLines.count : 0
        // A file into which the console took a whole queue has an exact record of its restored lines.
        let hasExactRecord = TakenFile(path: file.path) != nil
        let continuesEarlierRestore = notes.isResumed(by: file) || hasExactRecord
        if skippedCount > 0, !continuesEarlierRestore {
            cautions.add(
                .linesSkipped,
                "Skips \(skippedCount.counting("line")) that this queue has already got from the file. --from-line 1 restores all of them."
            )
        } else if let earlierRestore = notes.history?.summary, !continuesEarlierRestore,
            harms(of: file, order, on: broker).isEmpty
        {
            let subject = notes.isEdited ? "Another version of this file" : "This file"
            cautions.add(.restoredBefore, "\(subject) was already restored \(earlierRestore).")
        }
        if (try? reader.next())?.isSafetyCopy == true {
            cautions.add(
                .safetyCopy,
                "This is a safety copy. The broker may still have some of its messages, so restoring it may create "
                    + "duplicates.")
        }
        return cautions
    }

    /// Whether a restore continues an earlier one, because it begins at or after the line at which that one stopped.
    private func isResumed(by file: RestoreFile) -> Bool {
        // A restore that stopped at line 1 left nothing to skip, so the next one starts afresh.
        guard let nextLine, nextLine > 1 else { return false }
        // Without a first line, a restore resumes where the earlier one stopped.
        guard let firstLine = file.firstLine else { return true }
        return firstLine >= nextLine
    }
}

extension String {
    /// The FNV-1a hash of the text, in hexadecimal. Unlike Swift's own hash, it is the same in every process.
    package var stableHash: String {
        let offsetBasis: UInt64 = 0xCBF2_9CE4_8422_2325
        let prime: UInt64 = 0x100_0000_01B3
        let hash = utf8.reduce(offsetBasis) { hash, byte in (hash ^ UInt64(byte)) &* prime }
        return String(hash, radix: 16)
    }

    /// The text as a file name: shortened, and with characters that are unsafe in a shell or a file system replaced by
    /// hyphens.
    package var asFileName: String {
        let maxLength = 80
        let safeText = replacing(/[^A-Za-z0-9._]+/, with: "-")
        // A leading "." would hide the file, and a leading "-" would look like an option.
        let name = String(safeText.drop { $0 == "." || $0 == "-" }.prefix(maxLength))
        return name.isEmpty ? "unnamed" : name
    }
}

extension QueueID {
    /// A file name for messages of this queue, such as "orders.dlq-20261228T091500Z". A hash is added if another queue
    /// could get the same name.
    package func fileName(at time: Date) -> String {
        let isUnambiguous = vhost == "/" && name.asFileName.exact == name.exact
        let hashSuffix = isUnambiguous ? "" : "-" + "\(vhost)\n\(name)".stableHash.suffix(6)
        let stamp = time.formatted(.iso8601.dateSeparator(.omitted).timeSeparator(.omitted))
        return "\(name.asFileName)\(hashSuffix)-\(stamp)"
    }
}

extension RestoreFile {
    /// The first messages that a restore would publish. Reading stops silently at an unreadable line, because the
    /// restore itself reports that error.
    func firstMessages(_ count: Int) -> [ReadMessage] {
        guard let reader = try? MessageFileReader(path: path), (try? reader.skip(to: firstLine ?? 1)) != nil else {
            return []
        }
        var messages: [ReadMessage] = []
        while messages.count < count, let saved = try? reader.next() {
            messages.append(ReadMessage(saved, line: reader.line, receivedAt: 0))
        }
        return messages
    }
}
