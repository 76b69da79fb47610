import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// A dead-letter queue holds messages that someone should look at, but no more are arriving.
struct OldDeadLetters: ProblemRule {
    static let kind = Problem.Kind.oldDeadLetters
    static let layer = Layer.symptom(.waiting)

    let count: Int

    static func find(in facts: Facts) -> [Detection] {
        let quietQueues = facts.queues.filter { queue in
            queue.latest.ready > 0 && queue.role == .deadLetters && DeadLettersArriving.detection(queue) == nil
        }
        return quietQueues.map { queue in
            let nonEmptyFor = queue.ready.duration { $0 > 0 }
            return Self(count: queue.latest.ready).detection(
                .info, queue.object, lasted: nonEmptyFor, chart: (.ready, queue.ready))
        }
    }

    var summary: String { "holds \(count.counting("dead letter"))" }

    var figure: String { count.brief("message") }
    var size: Double { Double(count) }
    var evidence: [String] { ["The queue has no consumer, and is not filling steadily."] }

    var remedies: [Remedy] {
        [
            Remedy(.browse, "Browse the messages: they are grouped by their error."),
            Remedy(.sendBack, "Send them back to where they failed."),
        ]
    }
}
