import WarrenBasics
import WarrenManagementModel

/// Messages expire before a consumer gets them.
struct MessagesExpire: ProblemRule {
    static let kind = Problem.Kind.messagesExpire
    static let layer = Layer.cause
    static let explains: Set<Problem.Kind> = [.deadLettersArriving, .messagesDisappear]

    /// The rate at which messages expire; nil if none has expired yet.
    let perSecond: Double?
    /// The queue's message TTL; nil if it has none, so that only per-message TTLs apply.
    let ttlSeconds: Seconds?
    let fate: DeadLetterFate
    let inPerSecond: Double
    let outPerSecond: Double

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            // Messages can also leave unread for other reasons, so require signs that they expire.
            let expiry = queue.disappearingSymptom?.unread.flatMap { $0.isExpiry ? $0 : nil }
            let fate = queue.deadLetterFate
            // If a delay queue's dead letters cannot be routed, its messages will be lost when they expire. Report that
            // before the first one does. A queue at its length limit is left to `QueueFull`.
            let willLose = queue.role == .delay && fate.isBroken && queue.latest.ready > 0 && queue.reachedLimit == nil
            guard expiry != nil || willLose else { return nil }
            let cause = Self(
                perSecond: expiry?.perSecond, ttlSeconds: queue.rules.messageTTL.map(Seconds.init(milliseconds:)),
                fate: fate,
                inPerSecond: queue.published.rate(over: facts.patience),
                outPerSecond: queue.delivered.rate(over: facts.patience))
            let isLosingMessages = fate.isLost && expiry != nil
            return cause.detection(
                isLosingMessages ? .critical : .warning, queue.object,
                with: fate.objects(in: queue.id.vhost),
                lasted: expiry?.seconds ?? 0,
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
        let hasAnyExpired = perSecond != nil
        let ending = hasAnyExpired ? "; the rest are no longer in the queue." : "."
        return [
            "On average, \(inPerSecond.perSecond) are published and \(outPerSecond.perSecond) delivered\(ending)",
            ttlSeconds.map { "Its message TTL is \($0.asAge)." }
                ?? "It is a delay queue, whose messages have their own expiration.",
        ]
    }

    var remedies: [Remedy] {
        // A queue that delivers nothing may be a delay queue, which needs a working dead-letter route, not consumers.
        let onlyNeedsRoute = fate.isBroken && outPerSecond == 0
        let consumerRemedy = onlyNeedsRoute ? nil : Remedy("Add consumers, or give the messages more time.")
        return [consumerRemedy, fate.remedy].compactMap { $0 }
    }
}
