import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// A queue is at its length limit, so it drops, dead-letters or refuses messages.
struct QueueFull: ProblemRule {
    static let kind = Problem.Kind.queueFull
    static let layer = Layer.symptom(.nearingLimit)
    static let explains: Set<Problem.Kind> = [.deadLettersArriving, .messagesDisappear, .unconfirmed, .connectionChurn]

    /// A queue counts as having been full for as long as it has held at least this share of its current messages.
    private static let stillFullShare = 0.9

    let limit: QueueLimit
    /// The messages per second that overflow; nil if no counter proves that messages arrive.
    let perSecond: Double?
    let refuses: Bool
    let fate: DeadLetterFate
    let head: QueueHead
    /// The deliveries per second; nil if deliveries are not counted.
    let outPerSecond: Double?
    var publishers = RefusedPublishers()

    /// Finds the queues at their limit that are overflowing or have stayed full. Buffers are meant to be full, so they
    /// are skipped.
    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let limit = queue.reachedLimit, queue.role != .buffer else { return nil }
            let overflowRate = overflowRate(of: queue, facts)
            let fullFor = queue.ready.duration { Double($0) >= stillFullShare * Double(queue.latest.ready) }
            let hasStayedFull = queue.latest.ready > 0 && fullFor >= facts.periods.recent
            guard overflowRate != nil || hasStayedFull else { return nil }
            var cause = Self(
                limit: limit, perSecond: overflowRate, refuses: queue.rules.refusesWhenFull, fate: queue.deadLetterFate,
                head: queue.head,
                outPerSecond: queue.isCounted ? queue.delivered.rate(over: facts.patience) : nil)
            if cause.refuses, overflowRate != nil, queue.role != .deadLetters {
                cause.publishers = RefusedPublishers(in: queue.id.vhost, facts)
            }
            var others = cause.refuses ? [] : cause.fate.objects(in: queue.id.vhost)
            // Connections that come and go are reported with their vhost, which links them to this problem.
            if cause.publishers.reconnecting != nil { others.append(BrokerObject(.vhost, queue.id.vhost)) }
            return cause.detection(
                cause.severity(of: queue), queue.object, with: others, lasted: fullFor,
                chart: (.ready, queue.ready))
        }
    }

    /// The messages per second that a full queue loses or refuses; nil if no counter shows any.
    private static func overflowRate(of queue: QueueFacts, _ facts: Facts) -> Double? {
        // `unread` counts the messages that were published, but were neither delivered nor are still in the queue.
        let unread = queue.history.map(\.unread)
        // Also look for a single burst of overflow, which would not show as a steady rate.
        let burstWindow = [facts.periods.recent, facts.patience, facts.periods.trend].first { window in
            guard window <= queue.countersCompleteFor else { return false }
            let samplingError = queue.unreadSlack(over: window)
            return unread.change(over: window) > samplingError
        }
        // Rule out a purge: it can remove more messages than were published in the window, whereas an overflow cannot.
        var burstRate: Double?
        if let burstWindow, queue.published.change(over: burstWindow) >= unread.change(over: burstWindow) {
            burstRate = unread.rate(over: burstWindow)
        }
        let deadLetterRate = deadLetterOverflowRate(of: queue, facts)
        return queue.unreadRate ?? burstRate ?? deadLetterRate
    }

    /// The messages per second that overflow a full dead-letter queue; nil for any other queue, or if none overflow.
    private static func deadLetterOverflowRate(of queue: QueueFacts, _ facts: Facts) -> Double? {
        guard queue.role == .deadLetters else { return nil }
        // Arriving dead letters are not counted as publishes, so add up what the source queues lose instead.
        // That is the rate of a source's rejected messages, or else of those that leave it without being delivered.
        let arrivalRate = queue.failingSources.compactMap { $0.discardRate ?? $0.unreadRate }.reduce(0, +)
        // If they arrive and the queue gets no longer, just as many must be overflowing.
        guard arrivalRate > 0, queue.ready.change(over: facts.periods.recent) == 0 else { return nil }
        return arrivalRate
    }

    /// Whether the queue has a length limit of 1 and replaces its message. Such a queue is meant to hold only the
    /// latest value, or a token.
    private var keepsLatest: Bool { limit == .messages(1) && !refuses }

    /// Critical if the overflow loses messages, a warning if they are dead-lettered or their publishers can notice the
    /// refusal, and `info` if the limit looks intended or complete counters show no overflow.
    private func severity(of queue: QueueFacts) -> Problem.Severity {
        // A queue with a length limit of 0 dead-letters every message that it cannot deliver at once, which is
        // intended.
        let onlyForwards = limit == .messages(0) && !fate.isLost
        if keepsLatest || onlyForwards { return .info }
        guard perSecond != nil else { return Self.mayOverflowUncounted(queue) ? .warning : .info }
        guard refuses else { return fate.isLost ? .critical : .warning }
        // Only a publisher with confirms learns of the refusal.
        let publishers = queue.facts.channels(in: queue.id.vhost).filter { ($0.history.last?.published ?? 0) > 0 }
        let goesUnnoticed = !publishers.isEmpty && publishers.allSatisfy { $0.info.confirm == false }
        // A dead letter comes from the broker, so no application learns that it was refused.
        let refusesDeadLetters = queue.role == .deadLetters
        return (refusesDeadLetters || goesUnnoticed) ? .critical : .warning
    }

    /// Whether a full queue may be overflowing although no counter shows it. The broker's counters omit MQTT and AMQP
    /// 1.0 clients.
    private static func mayOverflowUncounted(_ queue: QueueFacts) -> Bool {
        let hasUncountedClients = queue.facts.observed.connections.values.contains { connection in
            guard connection.info.vhost.exact == queue.id.vhost.exact else { return false }
            let isAMQP10 = connection.info.hasSessions
            return connection.info.isMQTT || isAMQP10
        }
        // A work queue is full although no publish to it was counted, so such a client may have filled it.
        let mayHaveUncountedPublishers = hasUncountedClients && queue.role == .work && queue.latest.published == 0
        return mayHaveUncountedPublishers || !queue.isCounted
    }

    var clients: [Client] { publishers.clients }
    var size: Double { perSecond ?? 0 }

    var summary: String {
        if keepsLatest { return "keeps only its latest message" }
        let full = "full at \(limit.words): "
        guard let rate = perSecond?.perSecond else {
            return full
                + (refuses
                    ? "new messages are refused"
                    : "each new message \(fate.verb) the \(head.adjective)")
        }
        if refuses { return full + "refuses publishes at \(rate)" }
        return full + "\(fate.verb) its \(head.adjective) messages at \(rate)"
    }

    var evidence: [String] {
        guard !keepsLatest else { return ["Its length limit is 1, so each new message replaces the one before."] }
        return [
            perSecond.map { "Arrivals exceed deliveries by \($0.perSecond), yet the queue does not grow." },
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
        return [
            Remedy(
                outPerSecond == 0
                    ? "Get its consumers working, or raise the limit." : "Add consumers, or raise the limit."),
            Remedy(.move, "Move messages to another queue to make room."),
            refuses ? .setting(\.nack, in: publishers.libraries) : fate.remedy,
            Remedy(.purge, "If its messages are not needed, purge the queue. That deletes all ready ones."),
        ].compactMap { $0 }
    }
}
