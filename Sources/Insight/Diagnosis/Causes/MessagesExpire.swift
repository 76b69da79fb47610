import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Messages expire before a consumer gets them.
struct MessagesExpire: ProblemRule {
    static let kind = Problem.Kind.messagesExpire
    static let layer = Layer.cause
    static let explains: Set<Problem.Kind> = [.deadLettersArriving]

    /// The rate at which messages expire; nil if none has expired yet.
    let perSecond: Double?
    /// The queue's message TTL; nil if it has none, so that only per-message TTLs apply.
    let ttlSeconds: Seconds?
    let fate: DeadLetterFate
    let inPerSecond: Double
    let outPerSecond: Double
    /// Nil if the messages are dead-lettered, or none has expired yet.
    let loss: QueueLoss?

    static func find(in facts: Facts) -> [Detection] {
        let losing = facts.balances.losses.filter { $0.reason == .expired }.compactMap { loss -> Detection? in
            guard let queue = facts.queue(loss.queue) else { return nil }
            let cause = Self(queue, perSecond: loss.perSecond, loss: loss)
            return loss.detection(cause, .critical, with: loss.fate.objects(in: loss.queue.vhost))
        }
        return losing + facts.queues.compactMap { detectionWithoutLoss($0) ?? ExpiryBeforeDueTime.detection($0) }
    }

    /// A warning if the messages of a work queue are dead-lettered when they expire, or those of a delay queue will be
    /// lost. A queue at its length limit is left to ``QueueFull``.
    private static func detectionWithoutLoss(_ queue: QueueFacts) -> Detection? {
        guard queue.reachedLimit == nil else { return nil }
        let fate = queue.deadLetterFate
        let canExpire = queue.role == .work && !fate.isLost && queue.rules.messageTTL != nil
        let expiry = canExpire && queue.hasBacklogReachedTTL ? queue.ongoingUnread : nil
        let willLose = queue.role == .delay && fate.isBroken && queue.latest.ready > 0
        guard expiry != nil || willLose else { return nil }
        return Self(queue, perSecond: expiry?.perSecond, loss: nil).detection(
            .warning, queue.object, with: fate.objects(in: queue.id.vhost),
            lasted: expiry.map { $0.end - $0.start } ?? 0, chart: (.ready, queue.ready))
    }

    private init(_ queue: QueueFacts, perSecond: Double?, loss: QueueLoss?) {
        self.perSecond = perSecond
        self.loss = loss
        ttlSeconds = queue.ttl
        fate = loss?.fate ?? queue.deadLetterFate
        inPerSecond = queue.published.rate(over: queue.facts.patience)
        outPerSecond = queue.delivered.rate(over: queue.facts.patience)
    }

    var size: Double { perSecond ?? 0 }

    var summary: String {
        if let pastSummary = loss?.pastSummary { return pastSummary }
        guard let rate = perSecond?.messagesPerSecond else {
            return "its messages will be lost when they expire: \(fate.clause)"
        }
        return fate.isLost
            ? "\(rate) expire unread and are lost: \(fate.clause)" : "\(rate) expire unread; \(fate.clause)"
    }

    var figure: String {
        if let pastFigure = loss?.pastFigure { return pastFigure }
        guard let rate = perSecond?.briefRate else { return "they will be lost" }
        return fate.isLost ? "\(rate) expire unread" : "\(rate) dead-lettered"
    }

    var evidence: [String] {
        let ending = perSecond == nil ? "." : "; the rest are no longer in the queue."
        let rates =
            "On average, \(inPerSecond.perSecond) are published and \(outPerSecond.perSecond) delivered\(ending)"
        let setting = ttlSeconds.map { "Its message TTL is \($0.asAge)." } ?? "Its messages have their own expiration."
        return (loss?.evidence ?? [rates]) + [setting]
    }

    var remedies: [Remedy] {
        // A queue that delivers nothing may be a delay queue, which needs a working dead-letter route, not consumers.
        let onlyNeedsRoute = fate.isBroken && outPerSecond == 0
        let consumerRemedy = onlyNeedsRoute ? nil : Remedy("Add consumers, or give the messages more time.")
        return [consumerRemedy, fate.remedy].compactMap { $0 }
    }
}

/// Scheduled messages are due only after the queue's TTL. That runs from the publish, so they expire unread when they
/// fall due (RabbitMQ 4.4).
private struct ExpiryBeforeDueTime: Cause {
    let scheduled: Int
    let ttl: Seconds
    let fate: DeadLetterFate

    static func detection(_ queue: QueueFacts) -> Detection? {
        guard queue.latest.scheduled > 0, let ttl = queue.ttl, queue.longestDelay ?? 0 > ttl else { return nil }
        return Detection(
            key: Problem.Key(kind: .messagesExpire, subject: queue.object), severity: .warning, objects: [queue.object],
            cause: Self(scheduled: queue.latest.scheduled, ttl: ttl, fate: queue.deadLetterFate), lasted: 0, chart: nil)
    }

    var summary: String {
        "up to \(scheduled.counting("scheduled message")) will expire unread: the TTL of \(ttl.asAge) ends first"
    }

    var figure: String { "up to \(scheduled.brief) will expire" }

    var evidence: [String] {
        ["A TTL runs from the publish, and not from the time for which a message is scheduled."]
    }

    var outlook: String? { "When they are due, they \(fate.isLost ? "are lost" : "expire"): \(fate.clause)." }

    var remedies: [Remedy] {
        [
            Remedy("Make the TTL longer than the longest delay, or remove it."),
            Remedy("The messages that are there keep their TTL, so publish them again, or catch them as dead letters."),
        ]
    }
}
