import WarrenManagementModel

/// What is unusual about the way in which a reader has ended its work on a queue. Normally nothing is.
package struct ReturnOutcome: Hashable, Sendable {
    /// The messages that were published to the end of their queue, because a requeue would have removed them.
    package var republished = 0
    /// Whether too many messages were requeued together for the queue to keep their order.
    package var wereRequeuedAtOnce = false
    /// Whether the queue has not shown that it has all acks and requeues.
    package var isUnproven = false
    /// The name of the ``ReadingPolicy`` that was not removed.
    package var remainingPolicy: String?

    package init() {}

    package mutating func add(_ other: ReturnOutcome) {
        republished += other.republished
        wereRequeuedAtOnce = wereRequeuedAtOnce || other.wereRequeuedAtOnce
        isUnproven = isUnproven || other.isUnproven
        remainingPolicy = remainingPolicy ?? other.remainingPolicy
    }

    /// One clause for each thing that the result must say.
    package var clauses: [String] {
        var clauses: [String] = []
        if republished > 0 {
            clauses.append(
                "\(republished.grouped) published again to the end of the queue, because a requeue would exceed the delivery limit"
            )
        }
        if wereRequeuedAtOnce {
            clauses.append("the messages were put back all at once, so their order may have changed")
        }
        if isUnproven { clauses.append("the queue has not shown that it got all acks and requeues") }
        if let remainingPolicy {
            clauses.append(
                "the policy \(remainingPolicy) still lifts the delivery limit; clear it once the queue has no unacked messages"
            )
        }
        return clauses
    }
}
