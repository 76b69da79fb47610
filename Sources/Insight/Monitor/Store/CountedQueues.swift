package import WarrenManagementModel

/// The message counts of all queues, from which the monitor builds the page of queues on a broker with many of them.
///
/// Every row of such a page has its message counts, as of the time of ``MonitorState/queues``. Its other figures, such
/// as state and rates, appear once that queue has been read individually.
package struct CountedQueues: Sendable {
    /// How many queues ``fullest`` takes from each of its two rankings.
    private static let fullestCount = 10

    /// The counts of all queues, sorted by their ids. The entries are removed from past states to save memory.
    package var counts: QueueCounts
    /// The text of the filter that was applied to all queues; empty for none.
    package var filter = ""
    /// Why the filter could not be evaluated, in which case all queues are treated as passing it.
    package var filterError: String?
    /// Messages ready in all queues that pass the filter.
    package var ready = 0
    /// Unacknowledged messages in all queues that pass the filter.
    package var unacknowledged = 0
    /// When each row was last read individually, in the monitor's time.
    package var readAt: [QueueID: Duration] = [:]
    /// The queues that were read in full although they are not on the page, because the screen shows them.
    package var offPage: [QueueInfo] = []
    /// Whether the counts have the types of the queues; RabbitMQ 3 leaves them out of its metrics.
    var hasTypes = true

    /// The counts of all queues, before a page is made of them.
    package init(_ counts: QueueCounts) {
        self.counts = counts
        self.counts.entries.sort { $0.id < $1.id }
        hasTypes = counts.entries.isEmpty || counts.entries.contains { $0.type != nil }
    }

    /// Up to ten queues with the most ready messages, followed by up to ten with the most unacknowledged ones. Queues
    /// with a count of zero are left out.
    package var fullest: [QueueID] {
        func top(by count: (QueueCounts.Entry) -> Int) -> [QueueID] {
            let fullestFirst = counts.entries.filter { count($0) > 0 }.sorted { count($0) > count($1) }
            return fullestFirst.prefix(Self.fullestCount).map(\.id)
        }
        return top { $0.ready ?? 0 } + top { $0.unacknowledged ?? 0 }
    }

    /// Finds a queue's entry by binary search.
    func entry(of id: QueueID) -> QueueCounts.Entry? {
        var candidates = counts.entries[...]
        while !candidates.isEmpty {
            let middle = candidates.startIndex + candidates.count / 2
            if candidates[middle].id == id { return candidates[middle] }
            candidates = candidates[middle].id < id ? candidates[(middle + 1)...] : candidates[..<middle]
        }
        return nil
    }

    /// Replaces the counts of `entry` in the totals with those of `row`, a newer reading of the same queue.
    mutating func adjustTotals(replacing entry: QueueCounts.Entry, with row: QueueInfo) {
        ready &+= (row.messagesReady ?? 0) &- (entry.ready ?? 0)
        unacknowledged &+= (row.messagesUnacknowledged ?? 0) &- (entry.unacknowledged ?? 0)
    }

    /// Whether the counts contain every field that `filter` compares.
    package func canApply(_ filter: QueueFilter) -> Bool { filter.canJudge(.counted(hasType: hasTypes)) }
}

extension QueueCounts.Entry {
    /// The total number of messages, including those that a quorum queue holds back, which a purge also deletes.
    var messages: Int? {
        guard let ready, let unacknowledged else { return nil }
        return max(ready + unacknowledged, total ?? 0)
    }
}

extension QueueInfo {
    /// A queue of which only the counts are known.
    package init(_ entry: QueueCounts.Entry) {
        self.init(vhost: entry.id.vhost, name: entry.id.name)
        overwrite(with: entry)
    }

    /// Overwrites a counts-only queue with another entry, so that one value can be reused without allocating.
    mutating func overwrite(with entry: QueueCounts.Entry) {
        self.vhost = entry.id.vhost
        self.name = entry.id.name
        self.type = entry.type
        self.node = entry.node
        self.consumers = nil
        setCounts(from: entry)
    }

    /// Copies the message counts from `entry`, and the number of consumers if the entry has it.
    mutating func setCounts(from entry: QueueCounts.Entry) {
        self.messagesReady = entry.ready
        self.messagesUnacknowledged = entry.unacknowledged
        self.messages = entry.messages
        self.consumers = entry.consumers ?? self.consumers
    }

    /// Returns a placeholder queue in which exactly those fields are set that the counts provide. It is used to test
    /// whether a sort order or a filter can work from the counts alone.
    static func counted(hasType: Bool) -> QueueInfo {
        QueueInfo(
            QueueCounts.Entry(
                QueueID(vhost: "", name: ""), type: hasType ? "" : nil, node: "", ready: 0, unacknowledged: 0,
                consumers: 0))
    }
}
