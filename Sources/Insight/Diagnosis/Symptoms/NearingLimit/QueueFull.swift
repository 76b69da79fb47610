import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// A queue is at its length limit, so it drops, dead-letters or refuses messages.
struct QueueFull: ProblemRule {
    static let kind = Problem.Kind.queueFull
    static let layer = Layer.symptom(.nearingLimit)
    static let explains: Set<Problem.Kind> = [.deadLettersArriving, .unconfirmed, .connectionChurn]

    /// A queue counts as having been full for as long as it has held at least this share of its current messages.
    private static let stillFullShare = 0.9

    let limit: QueueLimit
    /// The messages per second that overflow; nil if no counter proves that messages arrive.
    let perSecond: Double?
    let refuses: Bool
    let fate: DeadLetterFate
    let head: QueueHead
    /// The deliveries per second; nil if deliveries are not counted, or none are expected.
    let outPerSecond: Double?
    /// Nil if the overflow is dead-lettered, or no balance shows it.
    let loss: QueueLoss?
    /// Whether the queue is full at the moment, and not only in bursts.
    let isFull: Bool
    /// Whether it only stores dead letters, so that it is not meant to have consumers.
    let storesDeadLetters: Bool
    /// The scheduled messages that take up its room.
    let scheduled: Int
    private(set) var publishers = RefusedPublishers()

    /// Finds the queues that lose messages at their limit, and those that are overflowing or have stayed full. Buffers
    /// are meant to be full, so they are skipped.
    static func find(in facts: Facts) -> [Detection] {
        let losing = facts.balances.losses.compactMap { loss -> Detection? in
            guard let limit = loss.reason.limit, let queue = facts.queue(loss.queue) else { return nil }
            let cause = Self(queue, limit: limit, perSecond: loss.perSecond, loss: loss)
            return loss.detection(cause, cause.severity(of: queue), with: cause.objects(of: queue))
        }
        return losing + facts.queues.compactMap(detectionWithoutLoss)
    }

    private static func detectionWithoutLoss(_ queue: QueueFacts) -> Detection? {
        guard let limit = queue.reachedLimit, queue.role != .buffer else { return nil }
        let overflowRate = queue.ongoingUnread?.perSecond
        let undelivered = queue.latest.ready + queue.latest.scheduled
        let fullFor = queue.history.duration { Double($0.ready + $0.scheduled) >= stillFullShare * Double(undelivered) }
        let hasStayedFull = undelivered > 0 && fullFor >= queue.facts.periods.recent
        guard overflowRate != nil || hasStayedFull else { return nil }

        let cause = Self(queue, limit: limit, perSecond: overflowRate, loss: nil)
        return cause.detection(
            cause.severity(of: queue), queue.object, with: cause.objects(of: queue), lasted: fullFor,
            chart: (.ready, queue.ready))
    }

    private init(_ queue: QueueFacts, limit: QueueLimit, perSecond: Double?, loss: QueueLoss?) {
        self.limit = limit
        self.perSecond = perSecond
        self.loss = loss
        refuses = queue.rules.refusesWhenFull
        fate = loss?.fate ?? queue.deadLetterFate
        head = queue.head
        isFull = queue.reachedLimit != nil
        scheduled = queue.latest.scheduled
        storesDeadLetters = queue.role == .deadLetters && !queue.hasConsumers
        let awaitsConsumers = !storesDeadLetters && scheduled == 0
        outPerSecond = queue.isCounted && awaitsConsumers ? queue.delivered.rate(over: queue.facts.patience) : nil
        if refuses, perSecond != nil, queue.role != .deadLetters {
            publishers = RefusedPublishers(in: queue.id.vhost, queue.facts)
        }
    }

    /// The other objects that take part in the problem.
    private func objects(of queue: QueueFacts) -> [BrokerObject] {
        guard refuses else { return fate.objects(in: queue.id.vhost) }
        // Connections that come and go are reported with their vhost, which links them to this problem.
        return publishers.reconnecting == nil ? [] : [BrokerObject(.vhost, queue.id.vhost)]
    }

    private var keepsLatest: Bool { limit == .messages(1) && !refuses }

    /// Critical if the overflow loses messages, a warning if they are dead-lettered or their publishers can notice the
    /// refusal, and `info` if the limit looks intended or complete counters show no overflow.
    private func severity(of queue: QueueFacts) -> Problem.Severity {
        // A queue with a length limit of 0 dead-letters every message that it cannot deliver at once, which is
        // intended.
        let onlyForwards = limit == .messages(0) && !fate.isLost
        if keepsLatest || onlyForwards { return .info }
        guard perSecond != nil else { return scheduled > 0 || Self.mayOverflowUncounted(queue) ? .warning : .info }
        guard refuses else { return fate.isLost ? .critical : .warning }
        // Only a publisher with confirms learns of the refusal.
        let publishers = queue.facts.channels(in: queue.id.vhost).filter { ($0.history.last?.published ?? 0) > 0 }
        let goesUnnoticed = !publishers.isEmpty && publishers.allSatisfy { $0.info.confirm == false }
        // A dead letter comes from the broker, so no application learns that it was refused.
        let refusesDeadLetters = queue.role == .deadLetters
        return (refusesDeadLetters || goesUnnoticed) ? .critical : .warning
    }

    /// Whether a full queue may be overflowing although no counter shows it, because of clients of other protocols.
    private static func mayOverflowUncounted(_ queue: QueueFacts) -> Bool {
        let observed = queue.facts.observed
        let hasUncountedClients = observed.clients.connections.values.map(\.info).contains { connection in
            let mayBeInVhost = connection.vhost == nil || connection.vhost.exact == queue.id.vhost.exact
            return mayBeInVhost && connection.protocol != "stream"
                && connection.uncountedProtocol(on: observed.traits) != nil
        }
        // A work queue is full although no publish to it was counted, so such a client may have filled it.
        let mayHaveUncountedPublishers = hasUncountedClients && queue.role == .work && queue.latest.published == 0
        return mayHaveUncountedPublishers || !queue.isCounted
    }

    var clients: [Client] { publishers.clients }
    var size: Double { perSecond ?? 0 }

    var summary: String {
        if keepsLatest { return "keeps only its latest message" }
        if let pastSummary = loss?.pastSummary { return pastSummary }
        let scheduledPart = scheduled > 0 ? ", with \(scheduled.grouped) scheduled for later" : ""
        let full = "\(isFull ? "full at" : "keeps filling up to") \(limit.words)\(scheduledPart): "
        guard let rate = perSecond?.perSecond else {
            return full
                + (refuses
                    ? "new messages are refused"
                    : "each new message \(fate.verb) the \(head.adjective)")
        }
        if refuses { return full + "refuses publishes at \(rate)" }
        return full + "\(fate.verb) its \(head.adjective) messages at \(rate)"
    }

    var figure: String {
        if keepsLatest { return "keeps only its latest" }
        if let pastFigure = loss?.pastFigure { return pastFigure }
        guard let rate = perSecond?.briefRate else {
            return refuses ? "refuses new messages" : "\(fate.verb) its overflow"
        }
        if refuses { return "\(rate) refused when full" }
        return fate.isLost ? "\(rate) dropped when full" : "\(rate) dead-lettered"
    }

    var evidence: [String] {
        guard !keepsLatest else { return ["Its length limit is 1, so each new message replaces the one before."] }
        let excess = perSecond.map { "Arrivals exceed deliveries by \($0.perSecond), yet the queue does not grow." }
        let sum = loss?.evidence ?? [excess].compactMap { $0 }
        return sum
            + [
                outPerSecond.map {
                    $0 > 0
                        ? "Its consumers take \($0.perSecond) on average, which is too slow."
                        : "Nothing is being delivered."
                },
                refuses
                    ? "Only publishers that use confirms and check for nacks learn of a refusal. "
                        + "Other queues keep their copies, so a retry creates duplicates there."
                    : "The \(head.adjective) messages \(fate.isLost ? "are lost" : "are not lost"): \(fate.clause).",
            ].compactMap { $0 } + publishers.evidence
    }

    var remedies: [Remedy] {
        guard !keepsLatest else { return [Remedy("Raise the limit if every message matters.")] }
        let advice =
            if scheduled > 0 {
                "Raise the limit, or schedule messages in a queue of their own: they count towards it."
            } else if storesDeadLetters {
                "Fix the cause of the dead letters, or raise the limit."
            } else if outPerSecond == 0 {
                "Get its consumers working, or raise the limit."
            } else {
                "Add consumers, or raise the limit."
            }
        return [
            Remedy(advice),
            scheduled > 0 ? nil : Remedy(.move, "Move messages to another queue to make room."),
            refuses ? .setting(\.nack, in: publishers.libraries) : fate.remedy,
            Remedy(.purge, "If its messages are not needed, purge the queue. That deletes all but the unacked ones."),
        ].compactMap { $0 }
    }
}
