import WarrenBasics
import WarrenManagementModel

/// A dead-letter queue holds messages that someone should look at, but no more are arriving.
struct OldDeadLetters: ProblemRule {
    static let kind = Problem.Kind.oldDeadLetters
    static let layer = Layer.symptom(.waiting)

    let count: Int

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.filter {
            $0.latest.ready > 0 && $0.role == .deadLetters && DeadLettersArriving.detection($0) == nil
        }
        .map {
            Self(count: $0.latest.ready).detection(
                .info, $0.object, lasted: $0.ready.duration { $0 > 0 }, chart: (.ready, $0.ready))
        }
    }

    var summary: String { "holds \(count.counting("dead letter"))" }
    var size: Double { Double(count) }
    var evidence: [String] { ["The queue has no consumer, and is not filling steadily."] }

    var remedies: [Remedy] {
        [
            Remedy(.browse, "Look at the messages: they are grouped by their error."),
            Remedy(.sendBack, "Send them back to where they failed."),
        ]
    }
}
