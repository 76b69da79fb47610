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
                clients: clientsAtFault)
            // Include the users of crashing consumers, so that their connection churn is shown as an effect of the
            // loop.
            let users = cause.isCrashing ? clients.compactMap { $0.user.map { BrokerObject(.user, $0) } } : []
            return cause.detection(
                loop.isLoop ? .warning : .info, queue.object, with: users, lasted: loop.seconds,
                chart: (.redeliveries, queue.history.map(\.redelivered)))
        }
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
        "It continues until the message is removed or reaches a delivery limit. Restarting the consumer does not help."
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
