import WarrenBasics
import WarrenManagementModel

/// A backlog has gone all at once: in a restart, with its queue, or by its own expiration. ``BacklogWatch`` finds that.
struct BacklogLost: ProblemRule {
    static let kind = Problem.Kind.backlogLost
    static let layer = Layer.symptom(.disappearing)

    private let count: Int
    /// The newest of the queue's losses.
    private let last: VanishedBacklog
    private let age: Seconds

    static func find(in facts: Facts) -> [Detection] {
        let losses = facts.backlogWatch.vanished.filter { $0.isLoss && $0.intendedAt == nil }
        return Dictionary(grouping: losses, by: \.queue).map { queue, losses in
            let last = losses[losses.count - 1]
            let cause = Self(count: losses.reduce(0) { $0 + $1.count }, last: last, age: facts.now - last.at)
            var detection = cause.detection(.warning, .queue(queue), lasted: facts.now - losses[0].at)
            detection.isBeginKnown = true
            return detection.stopped(ago: cause.age)
        }
    }

    var summary: String { "lost about \(count.counting("message")) \(age.asAge) ago: \(last.how)" }

    var figure: String {
        switch last.cause {
        case .restart: "\(count.brief) in a restart"
        case .messageExpiry: "\(count.brief) expired unread"
        default: "\(count.brief) with their queue"
        }
    }

    var size: Double { Double(count) }

    var evidence: [String] {
        switch last.cause {
        case .restart: ["The queue held them before its node restarted, and has neither kept nor delivered them since."]
        case .messageExpiry:
            ["They went at once without a delivery, and the nodes have counted as many expired messages."]
        default: ["The queue held them when it was last seen, and its consumers were too slow to have finished them."]
        }
    }

    var remedies: [Remedy] {
        let prevention =
            switch last.cause {
            case .restart: "Publish with delivery_mode 2 to a durable queue, or use a quorum queue."
            case .queueExpiry: "Raise or remove \"expires\". A queue that expires does not dead-letter its messages."
            case .messageExpiry: "Give the messages more time, or give the queue a dead-letter exchange."
            default: "Declare the queue without auto-delete, so that it outlasts its consumers."
            }
        return [Remedy("Have the publishers send the messages again, if they can."), Remedy(prevention)]
    }
}
