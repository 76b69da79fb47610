import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The same messages are delivered again and again: a consumer requeues them at once, or crashes on them.
struct RedeliveryLoop: ProblemRule {
    static let kind = Problem.Kind.redeliveryLoop
    static let layer = Layer.cause
    static let explains = StuckConsumer.explains.union([
        .workRepeats, .stuckConsumer, .noConsumer, .deadLettersLost, .connectionChurn,
    ])

    /// A loop with fewer redeliveries per second than this is slow: each attempt lasts so long that a timeout may be
    /// what ends it.
    private static let slowRate = 0.1

    /// Whether this is certainly a loop. If false, the redeliveries may also be of many messages that each fail once.
    let isCertain: Bool
    let redeliveriesPerSecond: Double
    let acksPerSecond: Double
    /// The time over which both rates are averaged.
    let period: Seconds
    /// Whether consumers keep leaving and coming back.
    let isCrashing: Bool
    /// The shovel or link that consumes the queue, if any.
    let forwarder: Forwarder?
    /// The client of the queue's only consumer; empty if there are several, because any of them may be at fault.
    let clients: [Client]
    /// The queue's delivery limit, if the message has passed it because the broker does not count nacks.
    let idleLimit: Int?

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let loop = queue.repeatingSymptom?.redeliveries else { return nil }
            // Missed heartbeats are a more specific cause, and have their own rule.
            let isDueToMissedHeartbeats = MissedHeartbeats(queue) != nil
            guard !isDueToMissedHeartbeats else { return nil }
            let clients = queue.consumers.compactMap(\.client)
            // More consumers have subscribed recently than the queue has now, so some must have left again.
            let isCrashing = queue.record.newConsumerCounts.change(over: facts.periods.trend) > clients.count
            // With several consumers, any of them may be at fault, so none is named.
            let clientsAtFault = clients.count == 1 ? clients : []
            let cause = Self(
                isCertain: loop.isLoop, redeliveriesPerSecond: loop.perSecond, acksPerSecond: loop.acksPerSecond,
                period: loop.period,
                isCrashing: isCrashing,
                forwarder: facts.connectedForwarders.first { $0.consumes(queue.id) },
                clients: clientsAtFault, idleLimit: idleLimit(of: queue))
            // Include the users of crashing consumers, so that their connection churn is shown as an effect of the
            // loop.
            let users = cause.isCrashing ? clients.compactMap { $0.user.map { BrokerObject(.user, $0) } } : []
            return cause.detection(
                loop.isLoop ? .warning : .info, queue.object, with: users, lasted: loop.seconds,
                chart: (.redeliveries, queue.history.map(\.redelivered)))
        }
    }

    private static func idleLimit(of queue: QueueFacts) -> Int? {
        guard queue.facts.observed.traits.has(.uncountedRequeues), let limit = queue.rules.deliveryLimit, limit >= 0
        else { return nil }
        let redeliveries = queue.history.map(\.redelivered).change(over: Balance.span)
        // A limit that worked would have ended each message's loop by now.
        let mostHeld = queue.total.values(from: Balance.span).max() ?? 0
        let departed = queue.history.map { $0.published - $0.stored }.change(over: Balance.span)
        let finished = queue.settled.change(over: Balance.span)
        let looping = mostHeld + max(0, departed - finished)
        return Double(redeliveries) > Double(looping) * (Double(limit) + 1) ? limit : nil
    }

    var summary: String {
        guard isCertain else {
            return
                "\(redeliveriesPerSecond.perSecond) are redelivered (\(period.asAverage)): a message may be in a redelivery loop"
        }
        let cause = isCrashing ? "its consumer keeps crashing on a message" : "a message is requeued over and over"
        return "\(cause): a redelivery loop, \(redeliveriesPerSecond.perSecond) (\(period.asAverage))"
    }

    var figure: String { "\(redeliveriesPerSecond.briefRate) redelivered" }

    var size: Double { redeliveriesPerSecond }

    var evidence: [String] {
        [
            "\(redeliveriesPerSecond.perSecond) are redelivered, and \(acksPerSecond.perSecond) acknowledged (\(period.asAverage))."
        ]
            + (isCrashing ? ["Its consumers keep disconnecting and coming back."] : [])
    }

    var outlook: String? {
        guard let idleLimit else {
            return
                "It continues until the message is removed or reaches a delivery limit. Restarting the consumer does not help."
        }
        return
            "The delivery limit of \(idleLimit) will never strike: this broker counts basic.reject, but not basic.nack."
    }

    var remedies: [Remedy] {
        if let forwarder {
            return [Remedy("The target of the \(forwarder.title) refuses the messages. Make room there.")]
        }
        let isSlow = redeliveriesPerSecond < Self.slowRate && acksPerSecond == 0
        let checkLog = Remedy(
            "Look in the broker's log for missed heartbeats or a timeout. If so, the job is too long, and the message is fine."
        )
        return (isSlow ? [checkLog] : []) + [
            Remedy("Make the consumer reject the message without requeueing, so it goes to a dead-letter queue."),
            Remedy(.browse, "Stop the consumer, then find the message at the head of the queue and move it elsewhere."),
        ]
    }
}
