import Foundation
import Synchronization
package import WarrenManagementModel

/// What Warren's moves and conversions have acknowledged on one broker, according to the action log.
///
/// A broker counts the acknowledgements of a queue, but not who has sent them. Without these figures, the diagnosis
/// would take a finished move for a consumer that has left.
package final class OwnAcknowledgements: Sendable {
    private struct Cache {
        var modifiedAt: Date?
        var counts: [QueueID: [Int]] = [:]
    }

    private let log: ActionLog
    private let addresses: Set<String>
    private let cache = Mutex(Cache())

    /// `addresses` are those of the broker's endpoints. No file is read yet.
    package init(in log: ActionLog, at addresses: [String]) {
        self.log = log
        self.addresses = Set(addresses.map(Self.canonical))
    }

    /// The count of each move from each queue, the oldest first. It is empty if the log cannot be read.
    package func read() -> [QueueID: [Int]] {
        let attributes = try? FileManager.default.attributesOfItem(atPath: log.file.path(percentEncoded: false))
        let modifiedAt = attributes?[.modificationDate] as? Date
        return cache.withLock { cache in
            if cache.modifiedAt != modifiedAt { cache = Cache(modifiedAt: modifiedAt, counts: readLog()) }
            return cache.counts
        }
    }

    private func readLog() -> [QueueID: [Int]] {
        guard let text = try? log.readNewestLines() else { return [:] }
        let decoder = JSONDecoder()
        var counts: [QueueID: [Int]] = [:]
        // Few lines have the key, and searching for it is much quicker than decoding them.
        let key = Data(#""acknowledged""#.utf8)
        for line in text.split(separator: UInt8(ascii: "\n")) where line.range(of: key) != nil {
            guard let record = try? decoder.decode(ActionRecord.self, from: line) else { continue }
            guard let count = record.acknowledged, addresses.contains(Self.canonical(record.endpoint)) else { continue }
            counts[QueueID(vhost: record.vhost, name: record.name), default: []].append(count)
        }
        return counts
    }

    /// Commands use the loopback address by default, and people type its name.
    private static func canonical(_ address: String) -> String {
        address.replacingOccurrences(of: "://localhost:", with: "://127.0.0.1:")
    }
}
