import WarrenBasics
import WarrenManagementModel

/// Dead letters are stuck in a quorum queue because no target queue confirms them (RabbitMQ, "Quorum Queues":
/// at-least-once dead-lettering).
struct DeadLettersKeptBack: ProblemRule {
    static let kind = Problem.Kind.deadLettersKeptBack
    static let layer = Layer.cause
    static let explains: Set<Problem.Kind> = [.workWaits, .queueFull]

    let count: Int
    let exchange: String
    /// The target queues that are full, and so refuse the dead letters.
    let fullQueues: [String]

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let keptBackFor = queue.waitingSymptom?.keptBackFor else { return nil }
            let fullTargets = queue.deadLetterTargets.filter { $0.rules.refusesWhenFull && $0.reachedLimit != nil }
            return Self(
                count: queue.record.info?.messagesDeadLettered ?? 0, exchange: queue.rules.deadLetterExchange ?? "",
                fullQueues: fullTargets.map(\.id.name)
            ).detection(
                .warning, queue.object, with: fullTargets.map(\.object), lasted: keptBackFor,
                chart: (.ready, queue.history.map(\.keptBack)))
        }
    }

    private var target: String { exchange.isEmpty ? "the default exchange" : exchange }

    var summary: String {
        let reason =
            fullQueues.isEmpty
            ? "no queue bound to \(target) takes them"
            : "\(fullQueues.listed) \(fullQueues.count == 1 ? "is" : "are") full"
        return "\(count.counting("dead letter")) cannot leave: \(reason)"
    }

    var figure: String { "\(count.brief) cannot leave" }

    var evidence: [String] { ["The queue keeps each dead letter until all target queues have confirmed it."] }
    var outlook: String? { "They count towards the length limit, and a purge deletes them." }

    var remedies: [Remedy] {
        if !fullQueues.isEmpty {
            return [Remedy("Raise the limit of \(fullQueues.listed), or move messages out.")]
        }
        return [Remedy("Check that \(target) exists, and routes them to a queue that has room.")]
    }
}
