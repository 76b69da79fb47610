import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The same messages are delivered again and again: a consumer requeues them at once, or crashes on them.
struct RedeliveryLoop: Rule {
    static let kind = Problem.Kind.redeliveryLoop
    static let explains = StuckConsumer.explains.union([
        .stuckConsumer, .noConsumer, .deadLettersLost, .connectionChurn,
    ])

    /// A consumer may restart so many times in a period. Each time, the messages that it holds are delivered again.
    private static let toleratedRestarts = 3
    /// The redeliveries for each ack at which a loop is certain, at which it still lasts, and which are worth a note.
    /// Messages that fail once and then succeed make fewer redeliveries than acks.
    private static let redeliveriesPerAck = (certain: 1.5, lasting: 1.0, noted: 0.25)

    /// False if they may also be many messages that each fail once.
    let isCertain: Bool
    let redeliveriesPerSecond: Double
    let acksPerSecond: Double
    /// The time over which both rates are the average.
    let period: Seconds
    /// Whether consumers keep leaving and coming back.
    let isCrashing: Bool
    /// The shovel or link that consumes the queue, if any.
    let forwarder: Forwarder?
    let clients: [Client]

    static func find(in facts: Facts) -> [Finding] {
        facts.queues.compactMap { queue in
            let redelivered = queue.history.map(\.redelivered)
            guard queue.latest.redelivered > 0, !queue.delaysRetries,
                let (rate, window) = facts.steadyRate(
                    of: redelivered,
                    slack: { toleratedRestarts * ((queue.history.values(from: $0).map(\.unacked).max() ?? 0) + 1) }),
                window >= facts.periods.recent
            else { return nil }
            let acks = queue.settled.rate(over: window)
            let wasLoop = facts.problem(kind, of: queue.object)?.severity == .warning
            let isLoop = rate >= (wasLoop ? redeliveriesPerAck.lasting : redeliveriesPerAck.certain) * acks
            guard rate >= redeliveriesPerAck.noted * acks else { return nil }
            let clients = queue.consumers.compactMap(\.client)
            let cause = Self(
                isCertain: isLoop, redeliveriesPerSecond: rate, acksPerSecond: acks, period: window,
                isCrashing: queue.record.arrivals.change(over: facts.periods.trend) > clients.count,
                forwarder: facts.connectedForwarders.first { $0.consumes(queue.id) },
                clients: clients.count == 1 ? clients : [])
            let users = cause.isCrashing ? clients.compactMap { $0.user.map { BrokerObject(.user, $0) } } : []
            return cause.finding(
                isLoop ? .warning : .info, queue.object, with: users, lasted: redelivered.risingFor(gap: window / 3),
                chart: (.redeliveries, redelivered))
        }
    }

    var summary: String {
        guard isCertain else {
            return
                "\(redeliveriesPerSecond.perSecond) are redelivered (\(period.asAverage)): a message may be in a redelivery loop"
        }
        return isCrashing
            ? "its consumer keeps crashing on a message: a redelivery loop, \(redeliveriesPerSecond.perSecond) (\(period.asAverage))"
            : "a message is requeued over and over: a redelivery loop, \(redeliveriesPerSecond.perSecond) (\(period.asAverage))"
    }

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
        return [
            Remedy("Make the consumer reject the message without requeueing, so it goes to a dead-letter queue."),
            Remedy(.browse, "Stop the consumer, then find the message at the head of the queue and move it elsewhere."),
        ]
    }
}

extension QueueFacts {
    /// Whether returned messages wait before they are delivered again (RabbitMQ 4.3).
    var delaysRetries: Bool {
        record.info?.delayedRetry.map { $0 != "disabled" } ?? (rules["delayed-retry-type"] != nil)
    }
}
