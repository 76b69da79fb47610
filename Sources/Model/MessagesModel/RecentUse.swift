package import WarrenManagementModel

/// The clients of a queue that no list of consumers or bindings shows: readers that use `basic.get`, and publishers.
package struct RecentUse: Sendable {
    package private(set) var isPolled: Bool
    package private(set) var isPublishedTo: Bool

    /// Judges by the rates alone, which cover a few seconds.
    package init(ratesOf queue: QueueInfo) {
        let stats = queue.messageStats
        isPolled = [stats?.get, stats?.getNoAck, stats?.getEmpty].contains { $0?.rate ?? 0 > 0 }
        isPublishedTo = stats?.publish?.rate ?? 0 > 0
    }

    /// Judges by the last ten minutes on a broker that keeps its counters, and otherwise by the rates. `queue` must have
    /// its statistics.
    package static func read(_ queue: QueueInfo, at endpoint: any Inspecting) async throws(EndpointError) -> RecentUse {
        var use = RecentUse(ratesOf: queue)
        guard queue.messageStats != nil, try await endpoint.capabilities().has(.keptCounters),
            let rabbitMQ = endpoint as? any Surveying
        else { return use }

        let samples = try await rabbitMQ.queueWithSamples(queue.id, span: KeptCounters.span, step: KeptCounters.step)
            .samples
        func hasRisen(_ counter: String) -> Bool {
            guard let values = samples.figures[counter] else { return false }
            return values.max() != values.min()
        }
        // Gets with an ack have no samples of their own.
        let hasGetsWithAcks = queue.messageStats?.get?.value ?? 0 > 0 && hasRisen("deliver_get")
        if hasGetsWithAcks || hasRisen("get_no_ack") || hasRisen("get_empty") { use.isPolled = true }
        if hasRisen("publish") { use.isPublishedTo = true }
        return use
    }
}
