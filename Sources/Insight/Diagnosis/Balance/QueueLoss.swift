import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Messages that a group's balance shows to be lost, with the queue that they were lost in and the reason.
struct QueueLoss: Sendable {
    /// A reason is given only if the queue's settings and counters, or those of the nodes, prove it.
    enum Reason: Hashable, Sendable {
        case refused(QueueLimit)
        case overflowed(QueueLimit)
        case expired
        /// Consumers reject the messages, or give them back until they reach this delivery limit.
        case rejected(deliveryLimit: Int?)
        /// A task framework rejects a message after its last attempt, and has no queue for it.
        case givenUp(framework: String)
        /// The queue dead-letters the messages, and they do not arrive in these queues.
        case notDeadLettered(targets: [String])
        case unknown

        /// The limit at which the messages are lost; nil if they are lost for another reason.
        var limit: QueueLimit? {
            switch self {
            case .refused(let limit), .overflowed(let limit): limit
            default: nil
            }
        }

        var isRejection: Bool { if case .rejected = self { true } else { false } }
    }

    /// What the difference in a balance means.
    enum Meaning {
        case whole
        /// The messages were purged, or the queue is meant to drop them.
        case intended
        /// Consumers that the broker does not count may have taken them.
        case doubtful
        case lost(QueueLoss)
    }

    /// If the queue has no dead-letter exchange, rejecting less than this share of the messages counts as discarding
    /// them on purpose.
    static let deliberateShare = 0.01

    let queue: QueueID
    let reason: Reason
    /// What becomes of the queue's dead letters.
    let fate: DeadLetterFate
    /// All queues of the group.
    let members: [QueueID]
    let count: Int
    let perSecond: Double
    /// Whether the loss is still going on.
    private(set) var continues: Bool
    /// Whether it dates from before its queues got other settings or routes.
    private(set) var isRepaired = false
    private let course: Loss
    private let balance: Balance
    private var now: Seconds

    /// Decides what the balance of a group means. `course` is the loss that it shows, and `members` are its queues.
    static func judge(_ course: Loss?, in balance: Balance, of members: [QueueFacts], group: QueueGroup) -> Meaning {
        guard let course else { return .whole }
        let (queue, reason) = LossReason.find(among: members, in: group)
        if queue.dropsOnPurpose(for: reason) { return .intended }
        if queue.mayBeHarmless(course, reason: reason) {
            // A purge leaves no other trace if messages were published between the same two readings.
            guard course.bulkDuration > queue.facts.comparableTime else { return .intended }
            let isExpected = reason != .unknown && queue.isLikelyToDeadLetterUnread
            guard isExpected || queue.isLossCredible(course) else { return .doubtful }
        }
        // A framework copies only the messages that were delivered to it.
        let copies = members.lazy.compactMap(FrameworkCopies.init).first
        let unread = copies?.queue.undelivered?.loss
        guard let copies, reason.limit == nil, reason.isRejection || unread == nil else {
            return .lost(QueueLoss(unread ?? course, of: balance, in: queue, reason: reason, members: group.queues))
        }
        guard let share = copies.missingShare, let rejections = copies.queue.rejections?.loss else { return .intended }
        let loss = QueueLoss(
            rejections, share: share, of: balance, in: copies.queue, reason: .givenUp(framework: copies.framework),
            members: group.queues)
        return .lost(loss)
    }

    /// `share` is the part of `course` that is lost.
    private init(
        _ course: Loss, share: Double = 1, of balance: Balance, in queue: QueueFacts, reason: Reason, members: [QueueID]
    ) {
        self.queue = queue.id
        self.reason = reason
        self.members = members
        self.course = course
        self.balance = balance
        fate = queue.deadLetterFate
        count = min(balance.missing, Int(Double(course.count) * share))
        perSecond = course.perSecond * share
        continues = queue.facts.continues(course)
        now = queue.facts.now
    }

    /// The same loss as a thing of the past, if its queues have had other settings or routes since, and it is recent.
    func afterRepair(_ facts: Facts) -> QueueLoss? {
        let wasRepaired = members.contains { facts.queue($0)?.configuredSince ?? -.infinity > course.end - facts.lag }
        guard wasRepaired, facts.queue(queue) != nil, facts.now - lastGrewAt < Balance.span else { return nil }
        var loss = self
        loss.continues = false
        loss.isRepaired = true
        loss.now = facts.now
        return loss
    }

    private var lastGrewAt: Seconds { course.end - course.pause }

    /// Whether consumers seem to discard a few messages on purpose, which is no reason for an alarm.
    var isDeliberate: Bool {
        reason == .rejected(deliveryLimit: nil) && fate == .noExchange
            && Double(count) < Self.deliberateShare * Double(balance.entered)
    }

    /// A detection for this loss. It has `severity` while the loss continues, and is a note afterwards.
    func detection(_ rule: some ProblemRule, _ severity: Problem.Severity, with others: [BrokerObject] = [])
        -> Detection
    {
        var counts = Timeline<Int>()
        counts.append(0, at: course.start)
        for rise in course.rises {
            // A timeline starts over after a gap, so each pause is filled in.
            counts.extend(to: rise.time)
            counts.append(rise.count, at: rise.time)
        }
        counts.extend(to: course.end)
        var detection = rule.detection(
            continues ? severity : .info, .queue(queue), with: others, lasted: now - course.start,
            chart: (.losses, counts))
        detection.isBeginKnown = !course.predatesReadings
        return detection
    }

    // MARK: Words

    /// How the messages were lost, such as "dropped at its length limit".
    var how: String {
        switch reason {
        case .refused: "refused at its length limit"
        case .overflowed: "dropped at its length limit"
        case .expired: "expired unread"
        case .rejected(deliveryLimit: nil): "rejected by its consumers"
        case .rejected: "dropped at its delivery limit"
        case .givenUp(let framework): "given up by \(framework)"
        case .notDeadLettered(let targets): "dead-lettered, but did not arrive in \(targets.listed)"
        case .unknown: "left without an ack; the cause is unknown"
        }
    }

    /// The summary of a loss that is over; nil while it continues.
    var pastSummary: String? {
        continues ? nil : "lost \(count.counting("message")), the last \((now - lastGrewAt).asAge) ago: \(how)"
    }

    /// The figure for a loss that is not going on; nil if it is.
    var pastFigure: String? { continues ? nil : "\(count.brief) lost earlier" }

    /// The sum that shows the loss, in whole sentences.
    var evidence: [String] {
        let others = members.filter { $0 != queue }.map(\.name)
        let scope = others.isEmpty ? "it" : ([queue.name] + others).listed
        let pause = now - lastGrewAt
        return [
            "In \(balance.period.asAge), \(balance.entered.counting("message")) were published to \(scope), and "
                + "\(balance.left.grouped) were finished. At least \(count.grouped) of the rest are in no queue.",
            pause < 1 ? "The loss is still growing." : "The loss last grew \(pause.asAge) ago.",
        ]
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
    /// Whether a loss is still going on. One that is no longer than a burst gets time for the next burst.
    func continues(_ loss: Loss) -> Bool {
        loss.continues(minPause: loss.duration < patience ? periods.trend : periods.recent)
    }

    /// Whether the nodes' own counters, as read after a time, rule out that any queue has dropped a message.
    fileprivate func haveNodesDroppedNothing(since time: Seconds) -> Bool {
        guard let counts = observed.nodeCounts, counts.withoutExchange.end > time + comparableTime else { return false }
        return counts.totalDrops.values.allSatisfy { $0 == 0 }
    }
}

extension Timeline<Int> {
    /// How an exact count of lost messages has risen in the last ten minutes; nil if it has not.
    var recentLoss: Loss? {
        let readings = rows.drop { $0.until < end - Balance.span }.flatMap { row in
            [(time: row.time, count: row.value), (time: row.until, count: row.value)]
        }
        return Loss(times: readings.map(\.time), differences: readings.map(\.count))
    }
}

extension QueueFacts {
    fileprivate func dropsOnPurpose(for reason: QueueLoss.Reason) -> Bool {
        if reason.isRejection, !keepsLatestValue { return false }
        return role == .buffer || keepsLatestValue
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
