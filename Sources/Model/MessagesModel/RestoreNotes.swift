package import Foundation
import WarrenAMQP
package import WarrenManagementModel

/// The two small files in which restores leave notes about a file of messages. A file that changes loses its notes.
package struct RestoreNotes: Sendable {
    /// Has the first line that is not confirmed yet, so that the same restore goes on there. It belongs to one target and
    /// one selection.
    package let progressPath: String
    /// Says where and when any restore of the file last published messages.
    private let historyPath: String
    private let target: String

    /// `identity` is ``MessageFileReader/identity``, and `broker` the address of the target's broker.
    package init(_ file: RestoreFile, identity: String, _ order: MoveOrder, on broker: String) {
        let subject = [identity, broker, order.from.vhost, "\(order.target)", order.selection.text]
        progressPath = file.notes + "/" + subject.joined(separator: "\n").stableHash
        historyPath = file.notes + "/" + identity.stableHash + ".restored"
        let filter = order.selection.isEmpty ? "" : " with the filter \(order.selection.text)"
        target = "to \(order.from.name) in vhost \(order.from.vhost) on \(broker)\(filter)"
    }

    /// The line at which the same restore has stopped; nil if none has.
    package var nextLine: Int? { (try? String(contentsOfFile: progressPath, encoding: .utf8)).flatMap(Int.init) }

    /// Notes that this restore is about to publish messages.
    package func recordRestore() throws(MessageFileError) {
        let text = "\(target) at \(Date().formatted(.iso8601))"
        guard FileManager.default.createFile(atPath: historyPath, contents: Data(text.utf8)) else {
            throw MessageFileError(cannot: "write", historyPath)
        }
    }

    /// Why restoring a file may duplicate messages. A file that cannot be read has none: its restore says what is wrong.
    package static func warnings(about file: RestoreFile, _ order: MoveOrder, on broker: String) -> [String] {
        guard let reader = try? MessageFileReader(path: file.path) else { return [] }
        let notes = RestoreNotes(file, identity: reader.identity, order, on: broker)
        var warnings: [String] = []
        // A restore that goes on where it has stopped repeats nothing, and neither does that of a taken file.
        if TakenFile(path: file.path) == nil, notes.nextLine.map({ $0 == 1 || $0 > file.firstLine ?? $0 }) ?? true,
            let earlier = try? String(contentsOfFile: notes.historyPath, encoding: .utf8)
        {
            warnings.append("This file was already restored \(earlier). Restoring it again may create duplicates.")
        }
        if (try? reader.next())?.isSafetyCopy == true {
            warnings.append(
                "This is a safety copy. The broker may still have some of its messages, so restoring it may create "
                    + "duplicates.")
        }
        return warnings
    }
}

extension String {
    /// FNV-1a as hexadecimal digits. Swift's own hash differs from process to process.
    package var stableHash: String {
        String(utf8.reduce(UInt64(0xCBF2_9CE4_8422_2325)) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }, radix: 16)
    }

    /// Its beginning, with only characters that are safe in a shell and in any file system.
    package var asFileName: String {
        let name = String(replacing(/[^A-Za-z0-9._]+/, with: "-").drop { $0 == "." || $0 == "-" }.prefix(80))
        return name.isEmpty ? "unnamed" : name
    }
}

extension QueueID {
    /// A name for a file with messages of this queue, and of no other: "orders.dlq-20261228T091500Z".
    package func fileName(at time: Date) -> String {
        let mark = vhost == "/" && name.asFileName === name ? "" : "-" + "\(vhost)\n\(name)".stableHash.suffix(6)
        return "\(name.asFileName)\(mark)-\(time.formatted(.iso8601.dateSeparator(.omitted).timeSeparator(.omitted)))"
    }
}

extension RestoreFile {
    /// The first messages that a restore would publish. A line that cannot be read ends them; the restore reports it.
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
