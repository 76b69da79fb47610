package import WarrenManagementModel
import WarrenMessagesModel
import WarrenTopology

/// Where the plan of an order reads the broker's state.
package struct PlanSource: Sendable {
    package let endpoint: any Inspecting
    private var reader: BrokerReader { needsCurrentCounts ? endpoint.reader.fresh : endpoint.reader }
    /// Whether counts must be those of this moment, as in the last check before a change. That may take seconds.
    let needsCurrentCounts: Bool
    private let counter: (any QueuePurging)?

    /// For a plan that is shown. The counts of a quorum queue, and its consumers, may be seconds old.
    package init(_ endpoint: any Inspecting) {
        self.endpoint = endpoint
        needsCurrentCounts = false
        counter = nil
    }

    /// For the last check before a change.
    init(checking clients: any BrokerClients) {
        endpoint = clients.endpoint
        needsCurrentCounts = true
        counter = clients.mover as? any QueuePurging
    }

    /// Reads queues with their statistics and their latest counts, in the order of `ids`. Those that do not exist are
    /// left out. With `countsUnacked`, the last check also makes sure that an empty queue has no unacknowledged messages.
    func queues(_ ids: [QueueID], countsUnacked: Bool = false) async throws(EndpointError) -> [QueueInfo] {
        let (queues, counts) = try await concurrently { () throws(EndpointError) in
            try await reader.queues(ids, with: .statistics)
        } and: { () throws(EndpointError) in
            try await latestCounts(of: ids)
        }
        return try await updating(queues, with: counts, countsUnacked: countsUnacked)
    }

    /// Like ``queues(_:countsUnacked:)`` for all queues of a vhost, including those whose names no URL can contain.
    func queues(inVhost vhost: String) async throws(EndpointError) -> [QueueInfo] {
        let queues = try await reader.queues(in: vhost, with: .statistics)
        return try await updating(queues, with: try await latestCounts(of: queues.map(\.id)), countsUnacked: false)
    }

    private func updating(_ queues: [QueueInfo], with counts: [QueueID: QueueInfo], countsUnacked: Bool)
        async throws(EndpointError) -> [QueueInfo]
    {
        var queues = queues
        let broker = try await endpoint.capabilities()
        guard broker.has(.delayedStatistics) else { return queues }
        queues.updateCounts(from: counts)
        guard needsCurrentCounts else { return queues }

        // No other connection may ask an exclusive queue.
        let sharedQueues = queues.filter { $0.exclusive != true }.map(\.id)
        var lengths = try await counter?.lengths(of: sharedQueues, at: endpoint) ?? [:]
        // Where AMQP cannot tell, only the next report of a quorum queue can show that it is still empty.
        let hasDoubtfulZero = queues.contains { queue in
            guard queue.type == .quorum, queue.messages == 0 else { return false }
            return lengths[queue.id].map { countsUnacked && $0.consumers > 0 && $0.ready == 0 } ?? true
        }
        if hasDoubtfulZero {
            do { try await Task.sleep(for: broker.refreshInterval + Self.reportMargin) } catch { throw .cancelled }
            queues.updateCounts(from: try await latestCounts(of: queues.map(\.id)))
            lengths = try await counter?.lengths(of: sharedQueues, at: endpoint) ?? [:]
        }
        for index in queues.indices {
            if let length = lengths[queues[index].id] { queues[index].updateCounts(from: length) }
        }
        return queues
    }

    /// How late a queue's periodic report may be.
    private static let reportMargin = Duration.milliseconds(500)

    /// The queues with their own counts; empty if the broker's statistics are as recent.
    private func latestCounts(of ids: [QueueID]) async throws(EndpointError) -> [QueueID: QueueInfo] {
        guard try await endpoint.capabilities().has(.delayedStatistics) else { return [:] }
        return Dictionary(try await reader.queues(ids, with: .counts).map { ($0.id, $0) }) { $1 }
    }

}

extension [QueueInfo] {
    fileprivate mutating func updateCounts(from listed: [QueueID: QueueInfo]) {
        for index in indices {
            if let current = listed[self[index].id] { self[index].updateCounts(from: current) }
        }
    }
}
