import WarrenManagementModel
import WarrenTopology

/// A task framework whose workers publish a copy of a failed message, to a retry exchange or an error queue, and then
/// reject the original. A balance takes the copy for a new message, and the original for lost.
struct FrameworkCopies {
    /// The rejections and the copies are counted at different moments, so this share of the copies may seem missing.
    private static let tolerance = 0.1

    let queue: QueueFacts
    let framework: String
    /// The share of the rejected messages that have no copy; nil if all have one. All queues of a vhost share the retry
    /// exchange and the error queues, so it covers the vhost's polled queues together.
    let missingShare: Double?

    /// Nil unless a known framework polls the queue.
    init?(_ queue: QueueFacts) {
        let exchanges = queue.facts.frameworkExchanges[queue.id.vhost.exact] ?? []
        guard queue.isOnlyPolled,
            let exchange = exchanges.first(where: { Purpose.retryExchange.matches($0.info.name) }),
            let profile = FrameworkProfile.recognizing(exchange.info.name, as: .retryExchange)
        else { return nil }
        self.queue = queue
        framework = profile.name
        let vhost = queue.id.vhost.exact
        let share =
            queue.facts.uncopiedShares[vhost]
            ?? Self.uncopiedShare(around: queue, retried: exchange.history.map(\.published))
        queue.facts.uncopiedShares[vhost] = share
        missingShare = share > Self.tolerance ? share : nil
    }

    /// The share of the messages rejected from the vhost's polled queues that reached neither the retry exchange nor an
    /// error queue. `retried` counts the publishes to the retry exchange.
    private static func uncopiedShare(around queue: QueueFacts, retried: Timeline<Int>) -> Double {
        let facts = queue.facts
        let neighbours = facts.queues.filter { $0.id.vhost.exact == queue.id.vhost.exact }
        let polledQueues = neighbours.filter(\.isOnlyPolled)
        let errorQueues = neighbours.filter { $0.role == .deadLetters }
        let copyCounters = [retried] + errorQueues.map(\.published)
        // `count` reads a counter, either as its total or as its recent change.
        func missingShare(counting count: (Timeline<Int>) -> Int) -> Double {
            let rejectedCount = polledQueues.reduce(0) { $0 + count($1.history.map(\.discarded)) }
            let copiedCount = copyCounters.reduce(0) { $0 + count($1) }
            let missingCount = rejectedCount - copiedCount
            // The counters are sampled at different moments, so the latest deliveries may be missing from some.
            let jitter = polledQueues.reduce(0) { $0 + $1.delivered.change(over: facts.comparableTime) }
            guard missingCount > jitter, rejectedCount > 0 else { return 0 }
            return Double(missingCount) / Double(rejectedCount)
        }
        // Deleting an error queue also deletes its count, so the last few minutes must show the loss too.
        let overallShare = missingShare { $0.last ?? 0 }
        let canCompare = copyCounters.allSatisfy { $0.span >= facts.periods.long }
        let recentShare = canCompare ? missingShare { $0.change(over: facts.periods.long) } : overallShare
        return min(overallShare, recentShare)
    }
}
