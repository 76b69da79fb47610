import WarrenManagementModel
import WarrenTopology

/// Finds where and why a group loses the messages that its balance misses.
enum LossReason {
    /// The queue that loses the most, and the reason if there is proof of one. `members` must not be empty.
    static func find(among members: [QueueFacts], in group: QueueGroup) -> (queue: QueueFacts, reason: QueueLoss.Reason)
    {
        let busiestFirst = members.sorted { $0.departures?.missing ?? 0 > $1.departures?.missing ?? 0 }
        for queue in busiestFirst {
            if let reason = queue.provenLoss(getsDeadLetters: group.targets.contains(queue.id)) {
                return (queue, reason)
            }
        }
        // No queue was seen to drop a message. If none can, the dead letters are lost between two of them.
        let sources = busiestFirst.filter { group.sources.contains($0.id) }
        let dropping = members.filter { $0.mayDropUnseen(getsDeadLetters: group.targets.contains($0.id)) }
        guard let source = sources.first(where: \.mayMisrouteDeadLetters) ?? (sources.count == 1 ? sources[0] : nil)
        else {
            // The routes convict none of several sources, so only the place that they share can be named.
            let shared = members.first { group.targets.contains($0.id) }
            return (dropping.first ?? shared ?? busiestFirst[0], .unknown)
        }
        let targets = (source.balanceTargets ?? []).map(\.name)
        return (source, targets.isEmpty || !dropping.isEmpty ? .unknown : .notDeadLettered(targets: targets))
    }
}

extension QueueFacts {
    /// The backlog that shows expiry, as a share of the messages that were published within one TTL. In theory it holds
    /// all of them, but priorities and timing can make it smaller.
    private static let minBacklogShare = 0.5
    /// Undelivered messages are the main loss if they are at least this share of those that seem to be rejected.
    private static let minUnreadShare = 0.25

    /// Whether its routes allow a dead letter to reach no queue. RabbitMQ also drops one that returns to where it came from
    /// without having been rejected.
    var mayMisrouteDeadLetters: Bool {
        let canReturn = deadLetterTargets.contains { $0.balanceTargets?.contains(id) == true }
        return canReturn || facts.routing?.routesAllDeadLetters(of: id, rules) != true
    }

    /// How this queue is proven to lose messages; nil if it is not. No counter shows the arrival of dead letters, so
    /// only the settings and the depth of their queue can show that it drops them.
    fileprivate func provenLoss(getsDeadLetters: Bool) -> QueueLoss.Reason? {
        let unread = undelivered?.missing ?? 0
        let rejected = rejections?.missing ?? 0
        let dropsUnread = unread > Balance.tolerance
        let ofUnread = dropsUnread || getsDeadLetters ? reasonForUnread(areCounted: dropsUnread) : nil
        guard rejected > max(unread, Balance.tolerance), deadLetterFate.isLost else { return ofUnread }
        // A message that is requeued, and then expires or overflows, looks rejected too.
        let dropsManyUnread = dropsUnread && Double(unread) >= Self.minUnreadShare * Double(rejected)
        return (dropsManyUnread ? ofUnread : nil) ?? .rejected(deliveryLimit: reachedDeliveryLimit)
    }

    /// Why the queue loses messages that it has not delivered. `areCounted` says whether its own counters show that.
    private func reasonForUnread(areCounted: Bool) -> QueueLoss.Reason? {
        if rules.refusesWhenFull, let limit = approachedLimit ?? limitShownByNacks { return .refused(limit) }
        guard deadLetterFate.isLost else { return nil }
        if let limit = approachedLimit { return .overflowed(limit) }
        let mayHaveBeenFull = rules.maxBytes != nil && record.bytesPerMessage == nil
        if role == .delay || (hasBacklogReachedTTL && !mayHaveBeenFull) { return .expired }
        // The nodes' counters cannot tell whether messages that went missing all at once were purged.
        let isRepeated = undelivered?.loss?.duration ?? 0 > facts.comparableTime
        return areCounted && isRepeated ? reasonByElimination : nil
    }

    /// Whether the queue can drop messages although no sample has shown it full, or its messages old.
    fileprivate func mayDropUnseen(getsDeadLetters: Bool) -> Bool {
        guard getsDeadLetters || undelivered?.loss != nil else { return false }
        return rules.refusesWhenFull || (deadLetterFate.isLost && (rules.limitsLength || rules.messageTTL != nil))
    }

    /// Whether its settings or a lasting backlog suggest that messages expire or overflow before they are delivered.
    var isLikelyToDeadLetterUnread: Bool {
        role == .delay || approachedLimit != nil || hasBacklogReachedTTL || ready.duration { $0 > 0 } >= facts.patience
    }

    /// The limit that a sample of the last ten minutes has come close to.
    private var approachedLimit: QueueLimit? {
        let peak = history.values(from: Balance.span).map(\.length).max() ?? 0
        return rules.limitApproached(length: peak, bytesEach: record.bytesPerMessage)
    }

    private var lengthLimit: QueueLimit? {
        rules.maxLength.map(QueueLimit.messages) ?? rules.maxBytes.map(QueueLimit.bytes)
    }

    /// The queue's limit, if publishers in its vhost get nacks. A burst can fill a queue between two samples.
    private var limitShownByNacks: QueueLimit? {
        facts.channels(in: id.vhost).contains(where: \.info.hasHadRefusals) ? lengthLimit : nil
    }

    /// Whether the backlog has been large enough for its oldest messages to reach the queue's TTL.
    var hasBacklogReachedTTL: Bool {
        guard let ttl else { return false }
        // The samples cannot show a backlog that lasts for less than the time between two of them.
        guard ttl > facts.lag else { return true }
        let largestBacklog = history.values(from: Balance.span).map { $0.ready + $0.scheduled }.max() ?? 0
        let publishedWithinTTL = published.rate(over: Balance.span) * ttl
        // Without counted publishes, only the time for which it has held messages shows their age.
        guard publishedWithinTTL > 0 else { return max(ready.longestEarlierTimeAboveZero, occupiedFor) >= ttl / 2 }
        return Double(largestBacklog) >= Self.minBacklogShare * publishedWithinTTL
    }

    /// The only way in which the queue can drop undelivered messages that the nodes' counters do not rule out.
    private var reasonByElimination: QueueLoss.Reason? {
        guard let counts = facts.observed.nodeCounts, let loss = undelivered?.loss, rules.deadLetterExchange == nil,
            !rules.refusesWhenFull
        else { return nil }
        func isPossible(_ cause: DropCause) -> Bool {
            guard counts.totalDrops[cause, default: 0] > 0, let drops = counts.drops[cause] else { return false }
            // A total may be weeks old, so it must also rise once there has been time for that.
            let hadTimeToRise = drops.span > loss.maxExpectedPause + facts.comparableTime
            return !hadTimeToRise || drops.change(over: Balance.span) > 0
        }
        let mayExpire = isPossible(.expired)
        guard let limit = lengthLimit, isPossible(.overflowed) else { return mayExpire ? .expired : nil }
        return mayExpire ? nil : .overflowed(limit)
    }

    /// The delivery limit, if there are enough redeliveries for half of the rejected messages to have reached it.
    private var reachedDeliveryLimit: Int? {
        guard let limit = rules.deliveryLimit, limit > 0, let rejected = rejections?.missing else { return nil }
        let redeliveries = history.map(\.redelivered).change(over: Balance.span)
        return Double(redeliveries) >= Double(rejected) * Double(limit) / 2 ? limit : nil
    }
}
