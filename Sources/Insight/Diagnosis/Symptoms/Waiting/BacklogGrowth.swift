import WarrenManagementModel
import WarrenTopology

/// Consumers take messages, and yet the number of ready messages has been growing for longer than in any earlier burst.
struct BacklogGrowth: Sendable {
    /// A backlog must have grown for this long, because most bursts are over sooner.
    static let minTime: Seconds = 180
    /// If the queue will be full within this time, the growth need only last for ``Facts/patience`` instead of
    /// ``minTime``.
    private static let nearOverflow: Seconds = 600
    /// The minimum growth, in messages, that is reported.
    private static let minGrowth = 10

    /// For how long there has been a backlog.
    let seconds: Seconds
    /// The time over which the backlog has grown.
    let period: Seconds
    /// The average deliveries per second over ``period``; nil if deliveries are not counted.
    let outPerSecond: Double?

    /// Nil unless the backlog keeps growing although consumers are at work. If the previous evaluation found growth
    /// (`wasGrowing`), it is enough that the backlog is still getting larger, or that the queue is full. If its messages are
    /// too old (`isOverdue`), the growth need not be steady.
    init?(_ queue: QueueFacts, wasGrowing: Bool, isOverdue: Bool) {
        guard queue.latest.ready >= Self.minGrowth, queue.role == .work else { return nil }
        let facts = queue.facts
        let ready = queue.ready
        seconds = ready.duration { $0 > 0 }
        let isLargerOrFull = ready.change(over: facts.periods.trend) > 0 || queue.reachedLimit != nil
        let keepsGrowing = wasGrowing && isLargerOrFull
        let ongoingPeriod = keepsGrowing ? facts.periods.trend : nil
        let unevenPeriod = isOverdue && ready.change(over: seconds) > 0 ? seconds : nil
        guard let period = Self.period(of: queue, backlogged: seconds) ?? unevenPeriod ?? ongoingPeriod else {
            return nil
        }
        self.period = period
        // If more messages expire than the backlog gains, the problem is the loss of messages and not the backlog.
        if queue.reachedLimit == nil, let expiring = queue.ongoingUnread?.perSecond, expiring > ready.rate(over: period)
        {
            return nil
        }

        outPerSecond =
            queue.isCounted ? queue.history.map(\.firstDeliveries).rate(over: period) : queue.linkRate(over: period)
        // Consumers that take nothing at all are covered by `Standstill` and `Holder`.
        if let outPerSecond {
            guard outPerSecond > 0, queue.mayHaveDelivered(within: facts.periods.trend) else { return nil }
        } else {
            guard queue.hasConsumers else { return nil }
        }
        // A consumer that has only just connected has had no time to work off the backlog.
        let minConnectedTime = outPerSecond == nil ? period : facts.comparableTime
        guard keepsGrowing || queue.consumedFor >= minConnectedTime else { return nil }
    }

    /// The period over which the backlog has grown steadily; nil if it has not. The period must be clearly longer than
    /// any earlier backlog lasted, and no longer than `backlogged`, the age of the current one.
    private static func period(of queue: QueueFacts, backlogged: Seconds) -> Seconds? {
        let facts = queue.facts
        let isNearOverflow = (queue.forecast?.seconds ?? .infinity) < facts.scaled(nearOverflow)
        let minGrowthTime = isNearOverflow ? facts.patience : facts.scaled(minTime)
        let minPeriod = max(minGrowthTime, Habit.burstMargin * queue.ready.longestEarlierTimeAboveZero)
        // Growth that is too slow or too uneven to show in the shortest period may still show in the longer history.
        return [minPeriod, facts.periods.history].first { period in
            guard period >= minPeriod, period <= backlogged else { return false }
            return (queue.ready.growth(over: period) ?? 0) >= minGrowth
        }
    }
}

/// Consumers acknowledge messages, and yet hold more and more.
struct UnackedSurplus: Sendable {
    /// The minimum growth in unacked messages that is reported. Less than this is ordinary variation.
    private static let minGrowth = 10
    /// Less growth than this must last beyond the shortest period, because a busy worker falls that far behind by chance.
    private static let minQuickGrowth = 20
    /// Consumers may normally hold as many messages as they acknowledge in this time, because the number of messages in
    /// flight grows with the traffic (Little's law).
    private static let minHoldTime: Seconds = 1
    /// If the number of unacked messages has fallen from a similar level this often, the consumers work in batches.
    private static let minBatches = 3
    /// The number of held messages varies widely, so fewer samples than this can rise by chance. A busy broker is read
    /// less often, and then needs a longer period.
    private static let minSamples = 10

    /// For how long the consumers have held unacked messages without a break.
    let seconds: Seconds
    /// The time over which the number of unacked messages has grown.
    let period: Seconds

    /// Nil unless the unacked messages keep growing while acks continue. If the previous evaluation found that
    /// (`wasGrowing`), or if the messages are too old (`isOverdue`), the growth need not be steady.
    init?(_ queue: QueueFacts, wasGrowing: Bool, isOverdue: Bool) {
        guard queue.latest.unacked >= Self.minGrowth, !queue.consumers.isEmpty, !queue.holdsScheduledTasks,
            queue.isCounted
        else { return nil }
        let periods = queue.facts.periods
        let unacked = queue.history.map(\.unacked)
        // With a high prefetch, a burst waits in the consumers.
        let comesInBursts = queue.published.longestEarlierPause >= queue.facts.patience
        let mayBeWave = comesInBursts || unacked.change(over: periods.trend) < Self.minQuickGrowth
        let growthPeriod = periods.forTrends.dropFirst(mayBeWave ? 1 : 0).first {
            (unacked.growth(over: $0) ?? 0) >= Self.minGrowth && queue.settled.rises(over: $0)
                && queue.history.values(from: $0).count >= Self.minSamples
        }
        let keepsGrowing =
            wasGrowing && unacked.change(over: periods.trend) > 0 && queue.settled.change(over: periods.trend) > 0
        let ongoingPeriod = keepsGrowing ? periods.trend : nil
        seconds = unacked.duration { $0 > 0 }
        let growsUnevenly = isOverdue && queue.latest.ready == 0 && unacked.change(over: seconds) > 0
        let unevenPeriod = growsUnevenly ? seconds : nil
        guard let period = growthPeriod ?? unevenPeriod ?? ongoingPeriod else { return nil }
        let normallyHeld = Self.minHoldTime * queue.settled.rate(over: period)
        guard Double(queue.latest.unacked) > normallyHeld else { return nil }
        // Rule out batch processing. It makes the count rise and fall like a sawtooth, which can seem to rise for
        // minutes if the samples are about one batch apart.
        let comparableLevel = Int(Double(queue.latest.unacked) / Habit.burstMargin)
        guard unacked.falls(fromAtLeast: comparableLevel) < Self.minBatches else { return nil }
        self.period = period
    }
}

extension QueueFacts {
    /// False only if the broker's counters prove that nothing was delivered in the last `seconds`.
    fileprivate func mayHaveDelivered(within seconds: Seconds) -> Bool {
        !isCounted || delivered.change(over: seconds) > 0
    }

    /// The deliveries per second to its consumers, if these are all AMQP 1.0 links. Nil also until every link has been
    /// observed for long enough to have a rate.
    fileprivate func linkRate(over window: Seconds) -> Double? {
        guard let links = facts.consumingLinks[id], links.count == record.consumerCount,
            links.allSatisfy({ $0.history.span >= facts.lag })
        else { return nil }
        return links.reduce(0) { $0 + $1.history.map(\.deliveryCount).rate(over: window) }
    }
}
