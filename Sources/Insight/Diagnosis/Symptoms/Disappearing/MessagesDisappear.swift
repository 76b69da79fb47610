import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Messages leave a queue without being acknowledged. This is at most a warning, because they may not be lost. A more
/// specific rule, such as ``MessagesExpire``, reports a proven loss. At least one of `unread` and `rejected` is set.
struct MessagesDisappear: ProblemRule {
    static let kind = Problem.Kind.messagesDisappear
    static let layer = Layer.symptom(.disappearing)

    let unread: UnreadMessages?
    let rejected: RejectedMessages?

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let symptom = queue.disappearingSymptom else { return nil }
            let rejectsByAccident = symptom.rejected?.isDeliberate == false
            let isAlarm = symptom.unread != nil || rejectsByAccident
            return symptom.detection(
                isAlarm ? .warning : .info, queue.object,
                lasted: max(symptom.unread?.seconds ?? 0, symptom.rejected?.seconds ?? 0), chart: (.ready, queue.ready))
        }
    }

    /// Nil if the queue shows no sign of this symptom.
    init?(_ queue: QueueFacts) {
        unread = UnreadMessages(queue)
        rejected = RejectedMessages(queue)
        if unread == nil, rejected == nil { return nil }
    }

    var size: Double { totalPerSecond }
    private var totalPerSecond: Double { (unread?.perSecond ?? 0) + (rejected?.perSecond ?? 0) }

    var summary: String {
        "\(totalPerSecond.messagesPerSecond) leave it without being \(rejected == nil ? "delivered" : "acknowledged")"
    }

    var evidence: [String] {
        [
            "More messages are published than its consumers finish, and the queue does not grow by the difference.",
            "They may have an expiration of their own, be purged again and again, or go to a client that the broker does not count.",
        ]
    }

    var remedies: [Remedy] {
        [Remedy("Check whether its publishers set an expiration, and which other clients use the queue.")]
    }
}

/// Messages leave a queue that is not full without ever being delivered.
struct UnreadMessages: Sendable {
    /// The minimum backlog that indicates expiry, as a share of the messages published within one TTL. In theory the
    /// backlog holds all of them, but priorities and sampling jitter can make it smaller.
    private static let minBacklogShare = 0.5

    let perSecond: Double
    let seconds: Seconds
    /// Whether the queue's settings and its backlog show that the messages expire.
    let isExpiry: Bool

    /// Nil unless the counters prove that messages leave the queue undelivered. Only work queues are checked, and delay
    /// queues whose dead letters are lost.
    init?(_ queue: QueueFacts) {
        let isLosingDelayQueue = queue.role == .delay && queue.deadLetterFate.isLost
        guard queue.reachedLimit == nil, queue.role == .work || isLosingDelayQueue else { return nil }
        let facts = queue.facts
        let ttl = queue.rules.messageTTL.map(Seconds.init(milliseconds:))
        // Require a backlog. A queue that runs empty has a consumer that keeps up, and the missing messages may have
        // gone to a consumer that connected too briefly to be counted.
        let hasBacklog = queue.history.values(from: facts.periods.recent).allSatisfy { $0.ready > 0 }
        let isUnattended = ttl != nil && !queue.hasConsumers
        // No backlog is needed if messages expire at once (a TTL of 0), or if there is a TTL and no consumer.
        guard ttl == 0 || hasBacklog || isUnattended, let (rate, period) = queue.unread else { return nil }
        let backlogMatchesTTL = ttl.map { Self.isOldEnough(queue, for: $0, over: period) } ?? false
        isExpiry = isLosingDelayQueue || backlogMatchesTTL
        // The broker's stored samples do not show whether an uncounted consumer took the messages before Warren
        // started. So unless expiry explains the loss, Warren must have watched the whole period itself.
        guard isExpiry || period <= facts.observedFor else { return nil }
        perSecond = rate
        seconds = queue.history.map(\.unread).risingFor(atRate: rate, minGap: facts.lag)
    }

    /// Whether the backlog is large enough for its oldest messages to have reached the TTL.
    private static func isOldEnough(_ queue: QueueFacts, for ttl: Seconds, over period: Seconds) -> Bool {
        // The samples cannot show a backlog that lasts for less than the time between two of them.
        guard ttl > queue.facts.lag else { return true }
        let publishedWithinTTL = queue.published.rate(over: min(ttl, queue.history.span)) * ttl
        let largestBacklog = queue.ready.values(from: period).max() ?? 0
        return Double(largestBacklog) >= minBacklogShare * publishedWithinTTL
    }
}

/// Consumers reject messages without requeueing them, and no dead-letter queue gets them.
struct RejectedMessages: Sendable {
    /// If the queue has no dead-letter exchange, rejecting less than this share of the messages counts as discarding
    /// them on purpose.
    private static let deliberateShare = 0.05
    /// Once this many messages were rejected and none has reached a dead-letter queue, they are taken to have no route.
    private static let minUnrouted = 10
    /// A task framework publishes a copy of each message that it rejects. The rejections and the copies are counted at
    /// different moments, so this share of the copies may seem to be missing.
    private static let copyTolerance = 0.1

    let perSecond: Double
    let deliveriesPerSecond: Double
    let seconds: Seconds
    let fate: DeadLetterFate
    /// The delivery limit that the messages have reached; nil if consumers reject them outright.
    let deliveryLimit: Int?
    /// The name of the task framework whose workers reject failed messages after publishing a copy for a retry; nil if
    /// none was recognized.
    let framework: String?
    /// Whether the consumers seem to discard a few messages on purpose, which is no reason for an alarm.
    let isDeliberate: Bool

    /// Succeeds if the counters prove that messages are rejected for good, and those messages are lost. A message that
    /// reaches a dead-letter queue, or that a task framework has copied, counts as kept.
    init?(_ queue: QueueFacts) {
        guard queue.latest.discarded > 0, let rate = queue.discardRate, let fate = Self.fate(in: queue) else {
            return nil
        }
        let facts = queue.facts
        guard !Self.balances(queue, despiteRejecting: rate) else { return nil }
        let copies = Self.copies(of: queue)
        let lostShare = copies?.missingShare ?? 1
        guard lostShare > Self.copyTolerance else { return nil }
        self.fate = fate
        framework = copies?.framework
        perSecond = rate * lostShare
        seconds = queue.history.map(\.discarded).risingFor(atRate: rate, minGap: facts.periods.recent)
        let deliveries = queue.history.map(\.firstDeliveries).rate(over: min(seconds, facts.periods.trend))
        deliveriesPerSecond = max(rate, deliveries)
        deliveryLimit = Self.reachedDeliveryLimit(of: queue, rejecting: rate)
        let isRare = perSecond < Self.deliberateShare * deliveriesPerSecond
        isDeliberate =
            fate == .noExchange && deliveryLimit == nil && isRare && !facts.troubledObjects.contains(queue.object)
    }

    /// Whether the published messages are still there or were acknowledged. They must then have been requeued, and their
    /// next deliveries were not counted as redeliveries, or have yet to happen.
    private static func balances(_ queue: QueueFacts, despiteRejecting rate: Double) -> Bool {
        guard queue.hasCountedArrivals, !queue.isPolled else { return false }
        let missing = queue.history.map { $0.published - $0.settled - $0.total }
        return !queue.facts.periods.all.contains { period in
            let window = min(period, missing.span)
            return missing.rises(over: window) && missing.rate(over: window) >= rate / 2
        }
    }

    /// The queue's delivery limit, if there are enough redeliveries for at least half of the rejected messages to have
    /// reached it; otherwise nil.
    private static func reachedDeliveryLimit(of queue: QueueFacts, rejecting rate: Double) -> Int? {
        let facts = queue.facts
        guard let limit = queue.rules.deliveryLimit, limit > 0 else { return nil }
        let redeliveryRate = queue.history.map(\.redelivered).rate(over: facts.periods.trend)
        let rateIfAllReachedLimit = rate * Double(limit)
        return redeliveryRate >= rateIfAllReachedLimit / 2 ? limit : nil
    }

    /// Returns the share of rejected messages for which a task framework has kept no copy, and the framework's name;
    /// nil if the queue is not polled by a known framework.
    ///
    /// A worker publishes a copy to its retry exchange or error queue before it rejects the original. All queues of a
    /// virtual host share that exchange and those error queues, so the result covers its polled queues together.
    private static func copies(of queue: QueueFacts) -> (missingShare: Double, framework: String)? {
        guard queue.isPolled else { return nil }
        let facts = queue.facts
        for exchange in facts.frameworkExchanges[queue.id.vhost.exact] ?? [] {
            guard let profile = FrameworkProfile.recognizing(exchange.info.name, as: .retryExchange) else { continue }
            let share = uncopiedShare(around: queue, retried: exchange.history.map(\.published))
            return (share, profile.name)
        }
        return nil
    }

    /// The share of the messages rejected from the vhost's polled queues that reached neither the retry exchange nor an
    /// error queue. `retried` counts the publishes to the retry exchange.
    private static func uncopiedShare(around queue: QueueFacts, retried: Timeline<Int>) -> Double {
        let facts = queue.facts
        let neighbours = facts.queues.filter { $0.id.vhost.exact == queue.id.vhost.exact }
        let polledQueues = neighbours.filter(\.isPolled)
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

    /// Why rejected messages are lost; nil if they reach a dead-letter queue.
    private static func fate(in queue: QueueFacts) -> DeadLetterFate? {
        if queue.deadLetterFate.isLost { return queue.deadLetterFate }

        // Without a fixed dead-letter routing key, each message keeps its own key. The bindings then cannot prove that
        // it is routed, so check whether the dead-letter queues really receive anything.
        let targets = queue.deadLetterTargets
        guard queue.rules.deadLetterKey == nil, !targets.isEmpty else { return nil }

        let period = queue.facts.periods.trend
        let nothingArrives = targets.allSatisfy { target in
            // A queue that is consumed or has a length limit can receive messages without growing.
            let wouldGrow = target.role == .deadLetters && !target.rules.limitsLength
            return wouldGrow && target.history.unchangedFor >= period
        }
        let discarded = queue.history.map(\.discarded)
        let keepsRejecting = discarded.rises(over: period) && discarded.change(over: period) >= minUnrouted

        // The queue keeps rejecting messages but none arrives in its dead-letter queues, so they are not being routed.
        guard keepsRejecting, nothingArrives else { return nil }
        return .noRoute(exchange: queue.rules.deadLetterExchange ?? "", key: nil)
    }
}

extension QueueFacts {
    /// Whether its messages are taken with `basic.get` alone.
    fileprivate var isPolled: Bool { !hasConsumers && (record.info?.messageStats?.get?.value ?? 0) > 0 }
}
