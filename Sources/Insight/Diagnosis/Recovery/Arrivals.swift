import WarrenManagementModel
import WarrenTopology

/// The counters that rise when a message is published to a queue, over any protocol that shows it.
struct Arrivals {
    /// Traffic is steady if it brings this many messages in a period, and some in each third of that period.
    private static let minMessages = 20

    private let queue: QueueFacts
    private let counters: [Timeline<Int>]

    /// Nil if messages may arrive without a trace in any counter.
    init?(_ queue: QueueFacts) {
        let facts = queue.facts
        guard queue.record.screening == nil, queue.history.last != nil else { return nil }
        self.queue = queue
        // RabbitMQ does not count the publishes of the stream protocol, but each message makes the stream longer.
        if queue.record.type == .stream {
            counters = [queue.total]
            return
        }
        let mayGetUncountedMessages =
            facts.uncounted[queue.id]?.incoming == .unknown
            || facts.vhostsWithUnreadLinks.contains(queue.id.vhost.exact)
        guard facts.hasCounters, queue.latest.published > 0 || !mayGetUncountedMessages else { return nil }
        counters = [queue.published] + (facts.publishingLinks[queue.id] ?? []).map { $0.history.map(\.deliveryCount) }
    }

    var count: Int { counters.reduce(0) { $0 + ($1.last ?? 0) } }

    /// When a counter was last seen to rise; nil if none was.
    var latest: Seconds? { counters.compactMap(\.lastRise).max() }

    /// Since when it is certain that nothing has arrived; nil if the counters have never counted a message.
    var quietSince: Seconds? { counters.filter { $0.last != 0 }.map { $0.lastRise ?? $0.start }.max() }

    /// Whether applications keep publishing. Failures and retries are no such traffic, because they are meant to stop.
    var isSteady: Bool {
        let periods = [queue.facts.patience, queue.facts.periods.long]
        let isRising = counters.contains { counter in
            periods.contains { counter.change(over: $0) >= Self.minMessages && counter.rises(over: $0) }
        }
        guard isRising, queue.record.type != .stream else { return isRising }
        return queue.role == .work && ![Purpose.errorQueue, .retryQueue].contains { $0.matches(queue.id.name) }
    }

    /// The longest time between two messages that the counters show.
    var longestPause: ClosedRange<Seconds>? {
        let pauses = counters.flatMap { $0.rows.dropLast() }.filter { $0.value > 0 }
        return pauses.max { $0.until - $0.time < $1.until - $1.time }.map { $0.time...$0.until }
    }
}

extension Timeline<Int> {
    fileprivate var lastRise: Seconds? {
        rows.indices.dropFirst().last { rows[$0].value > rows[$0 - 1].value }.map { rows[$0].time }
    }
}
