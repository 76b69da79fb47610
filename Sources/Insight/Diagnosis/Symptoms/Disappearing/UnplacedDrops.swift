import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The nodes count messages that their queues drop, and no queue that Warren can add up accounts for them. That happens
/// in a queue with clients of other protocols, in one of very many, or if the loss is tiny beside the queue's traffic.
struct UnplacedDrops: Cause, LossOutsideBalances {
    static let key = Problem.Key(kind: .messagesDisappear, subject: .broker)

    private let cause: DropCause
    private let perSecond: Double
    let lostCount: Int
    /// The seconds since the last drop, if the loss is not going on.
    private let pause: Seconds?

    /// A ``Problem/Kind/messagesDisappear`` of the broker for the cause with the most drops; nil if there is none. Its
    /// objects are the queues that are not counted, and could have dropped the messages.
    static func detection(_ facts: Facts) -> Detection? {
        let candidates = DropCause.allCases.compactMap { cause -> (drops: UnplacedDrops, loss: Loss)? in
            // The balance of a queue takes a while to show the same loss.
            let since = facts.balanceMemory.explainedUntil[cause] ?? -.infinity
            guard let loss = facts.observed.nodeCounts?.drops[cause]?.recentLoss(since: since),
                loss.duration >= facts.periods.trend,
                loss.count > 2 * Balance.tolerance, facts.continues(loss) || facts.isOpen(key.kind, key.subject),
                !areExplained(cause, facts)
            else { return nil }
            let pause = facts.continues(loss) ? nil : loss.pause
            return (Self(cause: cause, perSecond: loss.perSecond, lostCount: loss.count, pause: pause), loss)
        }
        let ongoing = candidates.filter { $0.drops.pause == nil }
        guard let (drops, loss) = (ongoing.isEmpty ? candidates : ongoing).max(by: { $0.loss.count < $1.loss.count })
        else { return nil }
        let publishRate = facts.observed.vhosts.values.reduce(0) {
            $0 + $1.history.map(\.published).rate(over: Balance.span)
        }
        let isDeliberate = drops.cause == .rejected && drops.perSecond < QueueLoss.deliberateShare * publishRate
        let suspects = facts.balances.uncounted.keys.sorted().compactMap(facts.queue).filter { $0.canDrop(drops.cause) }
        return Detection(
            key: key, severity: isDeliberate ? .info : .warning,
            objects: [.broker] + suspects.map(\.object), cause: drops, lasted: facts.now - loss.start, chart: nil
        ).stopped(ago: drops.pause)
    }

    /// Whether a queue is known to drop messages in this way, or is meant to.
    static func areExplained(_ cause: DropCause, _ facts: Facts) -> Bool {
        facts.queues.contains { $0.accounts(for: cause) }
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

    var summary: String {
        guard let pause else { return "\(perSecond.messagesPerSecond) are lost in an unknown queue: \(how)" }
        return "an unknown queue " + lostCount.asPastLoss(how, ago: pause)
    }

    var figure: String { pause == nil ? "\(perSecond.briefRate) in unknown queues" : "\(lostCount.brief) lost earlier" }

    var evidence: [String] {
        [
            "The nodes have counted \(lostCount.counting("message")) that a queue without a dead-letter exchange dropped.",
            "They do not say which queue, and the messages are not missing from any queue that Warren can count.",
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
    fileprivate func accounts(for cause: DropCause) -> Bool {
        guard lacksDeadLetterExchange else { return false }
        let hasLoss = facts.balances.losses.contains { $0.queue == id && !$0.predatesBalance }
        let hasExpiry =
            cause == .expired && facts.backlogWatch.vanished.contains { $0.queue == id && $0.cause == .messageExpiry }
        let isLosing = departures?.loss != nil || hasLoss || hasExpiry
        let isTemporary = record.isExclusive || record.isAutoDelete
        let mayDropOnPurpose = isMeantToDrop || isTemporary
        return switch cause {
        case .expired: isLosing || role == .session || (mayDropOnPurpose && ttl != nil)
        case .overflowed: rules.limitsLength && (isLosing || mayDropOnPurpose || reachedLimit != nil)
        case .rejected, .deliveryLimit: isLosing
        }
    }
}
