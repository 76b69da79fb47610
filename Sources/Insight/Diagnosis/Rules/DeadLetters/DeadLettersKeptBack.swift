import WarrenBasics
import WarrenManagementModel

/// A quorum queue keeps dead letters that no target confirms (RabbitMQ, "Quorum Queues": at-least-once dead-lettering).
struct DeadLettersKeptBack: Rule {
    static let kind = Problem.Kind.deadLettersKeptBack
    static let explains: Set<Problem.Kind> = [.queueFull]

    let count: Int
    let exchange: String

    static func find(in facts: Facts) -> [Finding] {
        facts.queues.compactMap { queue in
            guard let count = queue.record.info?.messagesDeadLettered, count > 0 else { return nil }
            // While all is well, a few are always on their way.
            let kept = queue.history.map(\.keptBack)
            let lasted = min(kept.notFallenFor, kept.duration { $0 > 0 })
            guard lasted >= facts.periods.recent else { return nil }
            return Self(count: count, exchange: queue.rules.deadLetterExchange ?? "").finding(
                .warning, queue.object, lasted: lasted, chart: (.ready, kept))
        }
    }

    private var target: String { exchange.isEmpty ? "the default exchange" : exchange }

    var summary: String { "\(count.counting("dead letter")) cannot leave: no queue bound to \(target) takes them" }
    var evidence: [String] { ["The queue keeps each dead letter until a target queue has confirmed it."] }
    var outlook: String? { "They count towards the length limit, and a purge deletes them." }
    var remedies: [Remedy] { [Remedy("Check that \(target) exists, and routes them to a queue that has room.")] }
}
