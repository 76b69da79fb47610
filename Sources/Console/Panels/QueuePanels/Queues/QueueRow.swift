import WarrenBasics
package import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
package import WarrenTopology

/// A queue together with the problems that the diagnosis found in it.
///
/// This is a class, so that sorting and filtering the rows does not copy each queue's many figures.
package final class QueueRow: Sendable {
    package let id: QueueID
    /// The queue as the broker reports it.
    package let queue: QueueInfo
    /// How many deliveries its consumers may hold together; `nil` if that is unknown.
    package let unackedLimit: UnackedLimit?
    /// Its problems that are not muted, with causes before their effects.
    package let problems: [Problem]
    /// The queue's purpose as the diagnosis has inferred it, such as work or dead letters.
    package let purpose: QueueRole
    /// The traffic that the broker's counters miss; nil if none is known.
    package let uncounted: UncountedTraffic?
    /// The age of its oldest message; nil if it is empty or none is known.
    let age: MessageAge?
    /// Nil if it is unknown, or if no filter asks for it.
    let use: QueueUse?
    /// The history of the queue's figures.
    package let points: Ring<QueuePoint>
    /// When the newest figures were read.
    package let seenAt: Duration
    let backlogTrend: BacklogTrend?
    /// Whether the queue was purged, but the broker still reports the message count from before the purge.
    package let isPurgePending: Bool

    /// The retry and dead-letter queues that are folded into this row; nil if there are none.
    package let family: QueueFamily?

    package convenience init(_ queue: QueueInfo, _ context: QueueContext) { self.init(queue, context, family: nil) }

    init(_ queue: QueueInfo, _ context: QueueContext, family: QueueFamily?) {
        self.family = family
        backlogTrend = context.history.trend(of: queue.id)
        isPurgePending = context.pendingPurges.contains(queue.id)
        id = queue.id
        self.queue = queue
        points = context.history.queue(queue.id)
        // If the list was built from counts, the queue's full figures are read separately and later, so use the newer
        // of the two times.
        seenAt = max(context.listedAt, context.readAt?[id] ?? .zero)
        unackedLimit = UnackedLimit(queue.consumerDetails)
        problems = context.problems[.queue(id)]
        purpose = context.log.roles[id] ?? .work
        uncounted = context.log.uncounted[id]
        use = context.uses[id] == .awaitsHistory ? nil : context.uses[id]
        age = queue.messages == 0 ? nil : context.log.ages?[id]
    }

    /// The severity of its worst problem.
    package var severity: Problem.Severity { problems.map(\.severity).max() ?? .info }

    /// For how long the queue has been seen to be unused; nil if it is used, or if that is unknown.
    var unusedFor: Duration? { if case .unused(let seconds)? = use { .seconds(seconds) } else { nil } }

    /// Whether the queue needs attention.
    package var isProblem: Bool { severity > .info }

    /// Whether its consumers hold messages that they should have acknowledged.
    package var isStalled: Bool { hasProblem(.stuckConsumer, .consumerTimeout, .hoardingConsumer, .unackedGrowth) }
    package var lacksConsumer: Bool { hasProblem(.noConsumer) }
    /// Whether the queue loses or refuses messages, because it is full or they expire.
    package var overflows: Bool { hasProblem(.queueFull, .messagesExpire) }

    private func hasProblem(_ kinds: Problem.Kind...) -> Bool {
        problems.contains { $0.severity > .info && kinds.contains($0.kind) }
    }

    /// The messages published to the queue per second; nil if that is unknown.
    package var inRate: Double? { rate(queue.rate(\.publish), adding: uncounted?.incoming) }
    package var outRate: Double? { rate(queue.rate(\.deliverGet), adding: uncounted?.outgoing) }
    /// The acks per second. Acks of uncounted deliveries cannot be measured, so they count as an unknown rate.
    var ackRate: Double? { rate(queue.rate(\.ack), adding: uncounted?.outgoing.map { _ in .unknown }) }

    /// The total of the rate that the broker reports and the traffic that its counters miss. If there is such traffic
    /// but its rate is unknown, a reported 0 becomes nil, because the queue may not be idle.
    private func rate(_ counted: Double?, adding uncountedRate: UncountedTraffic.Rate?) -> Double? {
        switch uncountedRate {
        case nil: counted
        case .measured(let rate)?: (counted ?? 0) + rate
        case .unknown?: counted == 0 ? nil : counted
        }
    }

    /// The queue's type in one word. A classic queue with mirrors is shown as "mirrored".
    var typeWord: String? {
        if queue.type == .mqttQoS0 { return "MQTT" }
        return queue.shownType?.rawValue
    }

    /// The ready messages: "753", or "753…" while the count after a purge is pending.
    package var readyText: String { Figures.count(queue.messagesReady) + (isPurgePending ? "…" : "") }

    /// The age for sorting and filtering: 0 for an empty queue, and nil if it is unknown.
    var ageSeconds: Int? { queue.messages == 0 || queue.isStream ? 0 : age?.seconds }

    /// The most that its age can be, in seconds; nil if that is ``ageSeconds``.
    var maxAgeSeconds: Double? { queue.isStream ? nil : age?.upperBound }

    /// "4m", "≥9m" or "–". Empty if no message waits, as in a stream or a queue whose messages only pass through.
    package var ageText: String {
        guard let age else { return ageSeconds == nil ? Figures.notProvided : "" }
        guard age.seconds == 0 else { return age.text }
        if queue.messagesReady == 0 { return "" }
        // A lower bound of 0 says nothing.
        return age.mayBeHigher ? Figures.notProvided : age.text
    }

    package var waitsTooLong: Bool { hasProblem(.waitLimitExceeded) }

    /// Unacknowledged deliveries and how many the consumers may hold: "50/50", "12/∞", or "3" if the limit is unknown.
    package var unackedText: String {
        let count = Figures.count(queue.messagesUnacknowledged)
        switch unackedLimit {
        case nil: return count
        case .unlimited: return queue.messagesUnacknowledged == 0 ? count : count + "/∞"
        case .messages(let limit): return limit == 0 ? count : count + "/" + Figures.count(limit)
        }
    }
}

/// What rows need beyond a queue's own figures. It is gathered once for a whole list.
package final class QueueContext {
    package let history: History
    let listedAt: Duration
    let pendingPurges: Set<QueueID>
    /// When each queue's full statistics were last fetched. Nil unless the broker has so many queues that the list is
    /// built from their message counts alone.
    package let readAt: [QueueID: Duration]?
    package let log: ProblemLog
    let uses: [QueueID: QueueUse]
    package let problems: ShownProblems

    package init(_ state: any PanelContext) {
        let monitor = state.monitor
        pendingPurges = monitor.pendingPurges
        history = monitor.history
        listedAt = monitor.queues.sampledAt ?? monitor.time
        readAt = monitor.counted?.readAt
        log = monitor.problems
        uses = monitor.queueUses
        problems = state.problems
    }
}

/// How many deliveries the consumers of a queue may hold unacknowledged: the sum of their prefetches.
package enum UnackedLimit: Hashable, Sendable {
    /// At least one consumer that acknowledges has no limit (prefetch 0).
    case unlimited
    /// The consumers may hold this many deliveries in total.
    case messages(Int)

    /// The limit of these consumers; `nil` if they are unknown or there are none.
    init?(_ consumers: [ConsumerInfo]?) {
        guard let consumers, !consumers.isEmpty else { return nil }
        var sum = 0
        // Skip auto-ack consumers, and those that wait behind a single active consumer: they hold no deliveries.
        for consumer in consumers where consumer.ackRequired != false && consumer.active != false {
            // An AMQP 1.0 link has credit instead of a prefetch, so the sum is unknown.
            guard let prefetch = consumer.prefetchCount, !consumer.isLink else { return nil }
            if prefetch == 0 {
                self = .unlimited
                return
            }
            sum &+= prefetch
        }
        self = .messages(sum)
    }
}

extension QueueInfo {
    /// Whether it is a stream, which keeps its messages after they are read.
    var isStream: Bool { self.type == .stream }

    /// Its type, which for a classic queue with mirrors is `mirrored`.
    package var shownType: QueueType? { self.mirrors?.isEmpty == false ? .mirrored : self.type }

    /// A stream's message count as text. RabbitMQ also counts each stored offset as a message, so its count is only an
    /// upper bound. Only RabbitMQ's streams have `members`.
    func streamCount(_ count: Int) -> String {
        let isUpperBound = self.members != nil && count != 0
        return (isUpperBound ? "up to " : "") + Figures.messages(count)
    }

    /// The rate of a counter. RabbitMQ leaves out the counters of events that never happened, so a missing counter is
    /// 0. Nil if there are no statistics at all, or no rates.
    package func rate(_ counter: KeyPath<MessageStats, Measured?>) -> Double? {
        guard let stats = self.messageStats else { return nil }
        guard let measured = stats[keyPath: counter] else { return stats.hasRates ? 0 : nil }
        return measured.rate
    }
}

extension MessageStats {
    /// Whether any counter comes with a rate.
    fileprivate var hasRates: Bool {
        [publish, deliver, deliverNoAck, get, getNoAck, deliverGet, ack, redeliver]
            .contains { $0?.rate != nil }
    }
}

extension ObjectRow {
    /// The queue with its problems; nil in another list.
    package var queueRow: QueueRow? { item as? QueueRow }

    /// The queue as the broker reports it; nil in another list.
    package var queue: QueueInfo? { queueRow?.queue }
}
