import WarrenBasics
import WarrenManagementModel

/// Messages that consumers reject, or that reach the delivery limit, end up in no queue.
struct DeadLettersLost: Rule {
    static let kind = Problem.Kind.deadLettersLost
    static let needs: [Source] = [.queues, .bindings]

    /// Without a dead-letter exchange, a consumer may reject a few messages in order to discard them.
    private static let deliberateShare = 0.05
    /// So many rejected messages that have reached no dead-letter queue show that they have no route.
    private static let minUnrouted = 10

    let perSecond: Double
    let deliveriesPerSecond: Double
    /// Nil if they are rejected outright.
    let deliveryLimit: Int?
    let fate: DeadLetterFate

    static func find(in facts: Facts) -> [Finding] {
        facts.queues.compactMap { queue in
            guard queue.latest.discarded > 0, let rate = queue.discardRate, let fate = fate(in: queue) else {
                return nil
            }
            let limit = queue.record.info?.deliveryLimit ?? queue.rules.deliveryLimit(on: facts.observed.capabilities)
            let isAtLimit =
                limit.map {
                    $0 > 0 && queue.history.map(\.redelivered).rate(over: facts.periods.trend) >= rate * Double($0) / 2
                } == true
            let discarded = queue.history.map(\.discarded)
            let lasted = discarded.risingFor(atRate: rate, minGap: facts.periods.recent)
            let deliveries = queue.history.map(\.firstDeliveries).rate(over: min(lasted, facts.periods.trend))
            let cause = Self(
                perSecond: rate, deliveriesPerSecond: max(rate, deliveries),
                deliveryLimit: isAtLimit && queue.record.type == .quorum ? limit : nil, fate: fate)
            let isDeliberate =
                fate == .noExchange && cause.deliveryLimit == nil && rate < deliberateShare * cause.deliveriesPerSecond
            let severity: Problem.Severity = isDeliberate && !facts.troubled.contains(queue.object) ? .info : .critical
            return cause.finding(
                severity, queue.object, with: fate.objects(in: queue.id.vhost),
                lasted: lasted, chart: (.losses, discarded))
        }
    }

    /// Nil if they are kept. Where the bindings leave that open, the queues behind them tell.
    private static func fate(in queue: QueueFacts) -> DeadLetterFate? {
        guard !queue.deadLetterFate.isLost else { return queue.deadLetterFate }
        let (targets, window) = (queue.deadLetterTargets, queue.facts.periods.trend)
        let discarded = queue.history.map(\.discarded)
        guard queue.rules.deadLetterKey == nil, !targets.isEmpty, discarded.rises(over: window),
            discarded.change(over: window) >= minUnrouted,
            targets.allSatisfy({
                $0.role == .deadLetters && !$0.rules.limitsLength && $0.history.unchangedFor >= window
            })
        else { return nil }
        return .noRoute(exchange: queue.rules.deadLetterExchange ?? "", key: nil)
    }

    var size: Double { perSecond }

    var summary: String {
        let cause = deliveryLimit.map { "reach the delivery limit of \($0) and are dropped" } ?? "are rejected and lost"
        return "\(perSecond.messagesPerSecond) \(cause): \(fate.clause)"
    }

    var evidence: [String] {
        [
            "Deliveries average \(deliveriesPerSecond.perSecond); of these, \(perSecond.perSecond) leave the queue without being acknowledged."
        ]
    }

    var remedies: [Remedy] { [fate.remedy, Remedy("Check the consumer's log for the cause.")].compactMap { $0 } }
}
