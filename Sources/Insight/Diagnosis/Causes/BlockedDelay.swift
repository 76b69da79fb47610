import WarrenBasics
import WarrenManagementModel

/// A delay queue with per-message TTLs has stopped releasing messages. Only the message at the head of a queue can
/// expire, so one with a long TTL holds back all those behind it (RabbitMQ, "Time-to-Live and Expiration": caveats).
struct BlockedDelay: ProblemRule {
    static let kind = Problem.Kind.blockedDelay
    static let layer = Layer.cause
    static let explains: Set<Problem.Kind> = [.workWaits]

    let ready: Int
    let blockedSeconds: Seconds
    /// How long messages used to wait; nil if none was seen to leave.
    let usualSeconds: Seconds?
    /// The names of the queues to which the expired messages are dead-lettered.
    let targets: [String]

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let blockage = queue.waitingSymptom?.delayed else { return nil }
            return Self(
                ready: queue.latest.ready, blockedSeconds: blockage.seconds, usualSeconds: blockage.usualSeconds,
                targets: queue.deadLetterTargets.map(\.id.name)
            ).detection(.warning, queue.object, lasted: blockage.seconds, chart: (.ready, queue.ready))
        }
    }

    var summary: String {
        // If no message was ever seen to leave, the long wait may be normal for this queue.
        let holds = usualSeconds == nil ? "may hold" : "holds"
        let messagesBehind = (ready - 1).counting("message")
        return
            "a first message with a long TTL \(holds) back \(messagesBehind): none has left for \(blockedSeconds.asAge)"
    }

    var figure: String { "none has left for \(blockedSeconds.asAge)" }

    var evidence: [String] {
        ["This delay queue has no TTL of its own, and only the message at its head can expire."]
            + (usualSeconds.map { ["Previously, messages left it after about \($0.asAge)."] } ?? [])
    }

    var outlook: String? {
        "\(targets.isEmpty ? "Its target" : targets.listed) gets nothing until the first message expires, "
            + "and then everything at once."
    }

    var remedies: [Remedy] {
        [
            Remedy(.browse, "Browse the first message, and move it to a queue of its own."),
            Remedy("Use a separate queue with its own TTL for each delay."),
        ]
    }
}
