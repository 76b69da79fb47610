import WarrenBasics
import WarrenManagementModel

/// Messages expire before a consumer gets them.
struct MessagesExpire: Rule {
    static let kind = Problem.Kind.messagesExpire
    static let explains: Set<Problem.Kind> = [.deadLettersArriving]

    /// Nil if none has expired yet.
    let perSecond: Double?
    /// Nil if only the messages can have an expiration.
    let ttlSeconds: Seconds?
    let fate: DeadLetterFate
    let inPerSecond: Double
    let outPerSecond: Double

    static func find(in facts: Facts) -> [Finding] {
        facts.queues.compactMap { queue in
            guard queue.reachedLimit == nil, queue.role == .work || queue.role == .delay && queue.deadLetterFate.isLost
            else { return nil }
            let (ttl, fate) = (queue.rules.messageTTL, queue.deadLetterFate)
            // A consumer that leaves nothing ready keeps up, and one that came and went may not have been counted.
            let rate =
                ttl == 0 || queue.history.values(from: facts.periods.recent).allSatisfy({ $0.ready > 0 })
                    || ttl != nil && !queue.hasConsumers ? queue.unreadRate : nil
            // A delay queue without a route will lose all that it holds.
            let willLose = queue.role == .delay && fate.isBroken && queue.latest.ready > 0
            guard rate != nil || willLose else { return nil }
            let cause = Self(
                perSecond: rate, ttlSeconds: ttl.map { Seconds(milliseconds: $0) }, fate: fate,
                inPerSecond: queue.published.rate(over: facts.patience),
                outPerSecond: queue.delivered.rate(over: facts.patience))
            return cause.finding(
                fate.isLost && rate != nil ? .critical : .warning, queue.object, with: fate.objects(in: queue.id.vhost),
                lasted: rate.map { queue.history.map(\.unread).risingFor(atRate: $0, minGap: facts.lag) } ?? 0,
                chart: (.ready, queue.ready))
        }
    }

    var size: Double { perSecond ?? 0 }

    var summary: String {
        guard let rate = perSecond?.messagesPerSecond else {
            return "its messages will be lost when they expire: \(fate.clause)"
        }
        return fate.isLost
            ? "\(rate) expire unread and are lost: \(fate.clause)" : "\(rate) expire unread; \(fate.clause)"
    }

    var evidence: [String] {
        [
            "On average, \(inPerSecond.perSecond) are published and \(outPerSecond.perSecond) delivered\(perSecond == nil ? "." : "; the rest are no longer in the queue.")",
            ttlSeconds.map { "Its message TTL is \($0.asAge)." }
                ?? "No queue TTL or limit explains this, so the messages must have their own expiration.",
        ]
    }

    var remedies: [Remedy] {
        (fate.isBroken && outPerSecond == 0 ? [] : [Remedy("Add consumers, or give the messages more time.")])
            + [fate.remedy].compactMap { $0 }
    }
}
