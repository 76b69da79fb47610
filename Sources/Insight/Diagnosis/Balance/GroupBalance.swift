import WarrenManagementModel
import WarrenTopology

/// The common balance of queues that are joined by dead-letter exchanges, and what its difference means.
struct GroupBalance {
    enum Meaning {
        case whole
        /// The queue is meant to drop the messages.
        case intended
        /// They went all at once, as if they had been published and purged between two readings.
        case vanished(Balance.Fall)
        /// Consumers that the broker does not count may have taken them.
        case doubtful
        /// Nothing but the difference says that they are lost, and that has another likely explanation.
        case unaccounted(QueueLoss)
        case lost(QueueLoss)
    }

    /// The sum of a group's deliveries shows a loss only if that is at most this many times what the whole sum misses.
    private static let maxSharperRatio = 3

    let balance: Balance
    private let group: QueueGroup
    private let members: [QueueFacts]
    private let facts: Facts

    /// Nil if the queues have too short a history in common.
    init?(_ group: QueueGroup, members: [QueueFacts], _ facts: Facts) {
        guard let balance = Self.sum(group, members, facts, ofSources: \.balanceFigures) else { return nil }
        self.balance = balance
        self.group = group
        self.members = members
        self.facts = facts
    }

    private static func sum(
        _ group: QueueGroup, _ members: [QueueFacts], _ facts: Facts, ofSources: @escaping Balances.Figures
    ) -> Balance? {
        // Where dead letters count as publishes, any publish to a target may be one of them.
        let recountsDeadLetters = !facts.observed.traits.has(.omitsArrivingDeadLetters)
        var since = members.map(\.countedSince).max() ?? 0
        var histories: [[Balance.Sample]] = []
        for member in members {
            guard group.targets.contains(member.id) else {
                histories.append(member.samples(ofSources))
                continue
            }
            let samples = member.samples { (recountsDeadLetters ? 0 : $0.published, $0.settled, $0.stored) }
            let lifeStart = member.wasSeenToBegin ? member.record.firstSeen : samples.firstSignOfLife ?? -.infinity
            since = max(since, member.record.renewedAt ?? min(lifeStart, member.record.firstSeen))
            histories.append(samples)
        }
        return Balance(
            histories, timing: facts.timing, since: since,
            ttl: members.filter(\.mayLoseExpired).compactMap(\.ttl).min(),
            wasLosing: members.contains(where: \.wasLosing))
    }

    /// The course of the messages that are proven to be missing.
    private var course: Loss? {
        if let loss = balance.loss { return loss }
        guard balance.missing > Balance.tolerance, group.targets.isDisjoint(with: group.sources) else { return nil }
        // The timing of a source's backlog can hide a small loss of rejected messages. A sum without it is sharper.
        guard let loss = Self.sum(group, members, facts, ofSources: \.deliveryFigures)?.loss else { return nil }
        // It also misses messages that were requeued behind the backlog, so the whole sum must bear it out.
        return loss.count <= Self.maxSharperRatio * balance.missing ? loss : nil
    }

    var meaning: Meaning {
        guard let course else { return .whole }
        let (queue, reason) = LossReason.find(among: members, in: group)
        if queue.dropsOnPurpose(for: reason) { return .intended }
        if let harmless = harmlessMeaning(of: course, in: queue, reason: reason) { return harmless }
        guard let loss = loss(course, in: queue, reason: reason) else { return .intended }
        return isBorneOut(course, in: queue, reason: reason) ? .lost(loss) : .unaccounted(loss)
    }

    /// What else leaves the same traces: a purge, or a client that the broker does not count.
    private func harmlessMeaning(of course: Loss, in queue: QueueFacts, reason: QueueLoss.Reason) -> Meaning? {
        let fall = Balance.Fall(time: course.start...max(course.start, course.rises[0].time), count: balance.missing)
        let isSudden = course.bulkDuration <= facts.comparableTime
        let isOwn = members.contains { facts.backlogWatch.hasWarrenEmptied($0.id, during: fall.time, facts) }
        if isSudden, isOwn { return .vanished(fall) }
        guard queue.mayBeHarmless(course, reason: reason) else { return nil }
        if isSudden { return .vanished(fall) }
        let isExpected = reason != .unknown && queue.isLikelyToDeadLetterUnread
        return isExpected || queue.isLossCredible(course) ? nil : .doubtful
    }

    /// Nil if a framework has made a copy of each missing message.
    private func loss(_ course: Loss, in queue: QueueFacts, reason: QueueLoss.Reason) -> QueueLoss? {
        // A framework copies only the messages that were delivered to it.
        let copies = members.lazy.compactMap(FrameworkCopies.init).first
        let unread = copies?.queue.undelivered?.loss
        guard let copies, reason.limit == nil, reason.isRejection || unread == nil else {
            return QueueLoss(unread ?? course, of: balance, in: queue, reason: reason, members: group.queues)
        }
        guard let share = copies.missingShare, let rejections = copies.queue.rejections?.loss else { return nil }
        return QueueLoss(
            rejections, share: share, of: balance, in: copies.queue, reason: .givenUp(framework: copies.framework),
            members: group.queues)
    }

    /// False if the missing messages may have been finished on a channel that has closed, in a dead-letter queue that was
    /// declared again, or in a batch.
    private func isBorneOut(_ course: Loss, in queue: QueueFacts, reason: QueueLoss.Reason) -> Bool {
        if case .notDeadLettered = reason, !queue.mayMisrouteDeadLetters, !facts.continues(course) { return false }
        // If the broker repeats old figures, a consumer that acknowledges in batches seems to have rejected a part of one.
        let largestBatch = queue.history.values(from: Balance.span).map(\.unacked).max() ?? 0
        if reason.isRejection, course.count <= largestBatch, !facts.continues(course) {
            return queue.hasWitness(of: reason, for: course)
        }
        let openSince = members.map(\.channelsOpenSince).max() ?? -.infinity
        return facts.timing.confirms(course, channelsOpenSince: openSince) || queue.hasWitness(of: reason, for: course)
    }
}

extension Loss {
    /// The share of a loss that may come from the timing of the readings.
    private static let tailShare = 0.05

    /// The seconds in which nearly all of it grew.
    fileprivate var bulkDuration: Seconds {
        let bulk = rises.first { Double($0.count) >= (1 - Self.tailShare) * Double(count) }
        return bulk.map { $0.time - rises[0].time } ?? duration
    }
}

extension Facts {
    /// Whether the nodes' own counters, as read after a time, rule out that any queue has dropped a message.
    fileprivate func haveNodesDroppedNothing(since time: Seconds) -> Bool {
        guard let counts = observed.nodeCounts, counts.withoutExchange.end > time + comparableTime else { return false }
        return counts.totalDrops.values.allSatisfy { $0 == 0 }
    }
}

extension QueueFacts {
    fileprivate func dropsOnPurpose(for reason: QueueLoss.Reason) -> Bool {
        if reason.isRejection, !keepsLatestValue { return false }
        return isMeantToDrop
    }

    /// Whether a purge, or a client that the broker does not count, would leave the same traces as this loss.
    fileprivate func mayBeHarmless(_ loss: Loss, reason: QueueLoss.Reason) -> Bool {
        guard case .notDeadLettered = reason else { return reason == .unknown }
        func showsLoss(_ part: Balance?) -> Bool { 2 * (part?.missing ?? 0) >= loss.count }
        return !showsLoss(rejections) || showsLoss(undelivered)
    }

    /// Whether an unexplained difference is a loss, and not the work of a client that the broker does not count. Such a
    /// client may have left before Warren saw it.
    fileprivate func isLossCredible(_ loss: Loss) -> Bool {
        let haveNodesDroppedNothing = facts.haveNodesDroppedNothing(since: loss.start)
        if haveNodesDroppedNothing, rules.deadLetterExchange == nil, !rules.refusesWhenFull { return false }
        let period = history.end - loss.start
        let hasCountedConsumers = delivered.change(over: period) > 0
        // A client that connects briefly takes all that is ready.
        let wasWatchedWithBacklog = min(facts.observedFor, ready.duration { $0 > 0 }) >= facts.patience
        return hasCountedConsumers || wasWatchedWithBacklog
    }
}
