package import WarrenManagementModel
import WarrenMessagesModel

/// Where the plan of an order reads the broker's state.
package struct PlanSource: Sendable {
    /// Up to this many queues are requested one by one. Beyond that, listing their vhosts is cheaper.
    static let maxSingleReads = 12

    package let endpoint: any Inspecting
    /// Whether counts must be those of this moment, as in the last check before a change. That may take seconds.
    private let needsCurrentCounts: Bool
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
        try await withLatestCounts(try await withStatistics(ids), countsUnacked: countsUnacked)
    }

    /// Like ``queues(_:countsUnacked:)`` for all queues of a vhost, including those whose names no URL can contain.
    func queues(inVhost vhost: String) async throws(EndpointError) -> [QueueInfo] {
        let queues = try await endpoint.everyQueue(vhost: vhost, withStatistics: true)
        return try await withLatestCounts(queues, countsUnacked: false)
    }

    private func withLatestCounts(_ queues: [QueueInfo], countsUnacked: Bool) async throws(EndpointError) -> [QueueInfo]
    {
        var queues = queues
        let broker = try await endpoint.capabilities()
        guard broker.has(.delayedStatistics) else { return queues }
        try await updateCounts(of: &queues)
        guard needsCurrentCounts else { return queues }

        // No other connection may ask an exclusive queue.
        let sharedQueues = queues.filter { $0.exclusive != true }.map(\.id)
        var lengths = await counter?.lengths(of: sharedQueues, at: endpoint) ?? [:]
        // Where AMQP cannot tell, only the next report of a quorum queue can show that it is still empty.
        let hasDoubtfulZero = queues.contains { queue in
            guard queue.type == .quorum, queue.messages == 0 else { return false }
            return lengths[queue.id].map { countsUnacked && $0.consumers > 0 && $0.ready == 0 } ?? true
        }
        if hasDoubtfulZero {
            do { try await Task.sleep(for: broker.statisticsInterval + Self.reportMargin) } catch { throw .cancelled }
            try await updateCounts(of: &queues)
            lengths = await counter?.lengths(of: sharedQueues, at: endpoint) ?? [:]
        }
        for index in queues.indices {
            if let length = lengths[queues[index].id] { queues[index].updateCounts(from: length) }
        }
        return queues
    }

    /// How late a queue's periodic report may be.
    private static let reportMargin = Duration.milliseconds(500)

    private func withStatistics(_ ids: [QueueID]) async throws(EndpointError) -> [QueueInfo] {
        guard ids.count <= Self.maxSingleReads else {
            let listed = try await listing(of: ids, withStatistics: true)
            return ids.compactMap { listed[$0] }
        }
        var queues: [QueueInfo] = []
        for id in ids {
            if let queue = try await endpoint.existingQueue(id) { queues.append(queue) }
        }
        return queues
    }

    private func updateCounts(of queues: inout [QueueInfo]) async throws(EndpointError) {
        if queues.count == 1 {
            return queues[0].updateCounts(from: try await endpoint.listedQueue(queues[0].id, withStatistics: false))
        }
        let listed = try await listing(of: queues.map(\.id), withStatistics: false)
        for index in queues.indices {
            if let current = listed[queues[index].id] { queues[index].updateCounts(from: current) }
        }
    }

    /// Every queue in the vhosts of `ids`.
    private func listing(of ids: [QueueID], withStatistics: Bool) async throws(EndpointError) -> [QueueID: QueueInfo] {
        var queues: [QueueID: QueueInfo] = [:]
        for vhost in ids.map(\.vhost).distinctNames {
            for queue in try await endpoint.everyQueue(vhost: vhost, withStatistics: withStatistics) {
                queues[queue.id] = queue
            }
        }
        return queues
    }
}
