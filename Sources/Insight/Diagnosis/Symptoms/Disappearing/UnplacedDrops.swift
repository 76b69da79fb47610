import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The nodes count messages that their queues drop, and no queue that Warren can add up accounts for them. That happens
/// in a queue with clients of other protocols, in one of very many, or if the loss is tiny beside the queue's traffic.
struct UnplacedDrops: Cause, LossOutsideBalances {
    private let cause: DropCause
    private let perSecond: Double
    let lostCount: Int

    /// A ``Problem/Kind/messagesDisappear`` of the broker for the cause with the most drops; nil if there is none.
    static func detection(_ facts: Facts) -> Detection? {
        let candidates = DropCause.allCases.compactMap { cause -> (drops: UnplacedDrops, loss: Loss)? in
            // The balance of a queue takes a while to show the same loss.
            guard let loss = facts.observed.nodeCounts?.drops[cause]?.recentLoss, loss.duration >= facts.periods.trend,
                loss.count > 2 * Balance.tolerance, facts.continues(loss),
                !facts.queues.contains(where: { $0.accounts(for: cause) })
            else { return nil }
            return (Self(cause: cause, perSecond: loss.perSecond, lostCount: loss.count), loss)
        }
        guard let (drops, loss) = candidates.max(by: { $0.loss.count < $1.loss.count }) else { return nil }
        let publishRate = facts.observed.vhosts.values.reduce(0) {
            $0 + $1.history.map(\.published).rate(over: Balance.span)
        }
        let isDeliberate = drops.cause == .rejected && drops.perSecond < QueueLoss.deliberateShare * publishRate
        return Detection(
            key: Problem.Key(kind: .messagesDisappear, subject: .broker), severity: isDeliberate ? .info : .warning,
            objects: [.broker], cause: drops, lasted: facts.now - loss.start, chart: nil)
    }

    var how: String {
        switch cause {
        case .expired: "expired unread"
        case .overflowed: "dropped at a length limit"
        case .rejected: "rejected by consumers"
        case .deliveryLimit: "dropped at a delivery limit"
        }
    }

    var size: Double { perSecond }
    var summary: String { "\(perSecond.messagesPerSecond) are lost in an unknown queue: \(how)" }

    var evidence: [String] {
        [
            "The nodes have counted \(lostCount.counting("message")) that a queue without a dead-letter exchange dropped.",
            "They do not say which queue, and no queue that could be added up lacks them.",
        ]
    }

    var remedies: [Remedy] {
        [
            Remedy("Run warren audit to list the queues that can drop messages, and give them a dead-letter exchange."),
            Remedy("If these messages are not needed, mute this problem."),
        ]
    }
}

extension QueueFacts {
    /// Whether the queue is known to drop messages in this way, or is meant to.
    fileprivate func accounts(for cause: DropCause) -> Bool {
        guard rules.deadLetterExchange == nil else { return false }
        let isLosing = departures?.loss != nil || facts.balances.losses.contains { $0.queue == id }
        let isTemporary = record.isExclusive || record.isAutoDelete
        let mayDropOnPurpose = role == .buffer || keepsLatestValue || isTemporary
        return switch cause {
        case .expired: isLosing || role == .session || (mayDropOnPurpose && ttl != nil)
        case .overflowed: rules.limitsLength && (isLosing || mayDropOnPurpose || reachedLimit != nil)
        case .rejected, .deliveryLimit: isLosing
        }
    }
}
