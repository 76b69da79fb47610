import WarrenBasics
import WarrenManagementModel

/// The balance misses messages that may well have been finished. It is never more than a note.
struct Unaccounted: ProblemRule {
    static let kind = Problem.Kind.unaccounted
    static let layer = Layer.symptom(.disappearing)

    let difference: QueueLoss

    static func find(in facts: Facts) -> [Detection] {
        facts.balances.unaccounted.map { difference in
            var detection = difference.detection(Self(difference: difference), .info)
            detection.stoppedFor = nil
            return detection
        }
    }

    var summary: String { "\(difference.count.counting("message")) are unaccounted for, and may have been finished" }
    var figure: String { "\(difference.count.brief) unaccounted for" }

    var evidence: [String] {
        [
            "More messages were published than the broker has counted as finished or still holds.",
            "RabbitMQ does not count some acks of channels that close, and forgets those of a queue that is declared again.",
            "Neither the queue's backlog nor a count of the nodes shows that any was dropped.",
        ]
    }

    var remedies: [Remedy] { [Remedy("Keep the consumers' channels open, so that their messages can be added up.")] }
}
