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
    /// Whether it dates from before the balance of its queues, which therefore lacks its messages.
    private(set) var predatesBalance = false
    private let course: Loss
    private let balance: Balance
    private var now: Seconds

    /// `share` is the part of `course` that is lost.
    init(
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

    /// The same loss as a thing of the past, if it is recent and no balance can show it any more: its queues have ended,
    /// have other settings or routes, or their counters have begun anew.
    func interrupted(_ facts: Facts) -> QueueLoss? {
        let isInterrupted = members.contains { id in
            guard let queue = facts.queue(id), queue.departures != nil else { return true }
            return max(queue.countedSince, queue.history.start) > course.start + facts.lag
        }
        guard isInterrupted, var loss = stopped(facts) else { return nil }
        // The traffic of a queue that has ended is counted elsewhere.
        loss.predatesBalance = facts.queue(queue).map { $0.history.start <= course.start } == true
        return loss
    }

    /// The same loss once nothing proves that it goes on; nil if it is older than ten minutes.
    func stopped(_ facts: Facts) -> QueueLoss? {
        guard facts.now - lastGrewAt < Balance.span else { return nil }
        var loss = self
        loss.continues = false
        loss.now = facts.now
        return loss
    }

    private var lastGrewAt: Seconds { course.end - course.pause }

    /// Whether consumers seem to discard a few messages on purpose, which is no reason for an alarm.
    var isDeliberate: Bool {
        reason == .rejected(deliveryLimit: nil) && fate == .noExchange
            && Double(count) < Self.deliberateShare * Double(balance.entered)
    }

    /// A detection for this loss. It has `severity` while the loss continues, and is at most a warning afterwards.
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
            severity, .queue(queue), with: others, lasted: now - course.start,
            chart: (.losses, counts))
        detection.isBeginKnown = !course.predatesReadings
        return detection.stopped(ago: continues ? nil : now - lastGrewAt)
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
        continues ? nil : count.asPastLoss(how, ago: now - lastGrewAt)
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

extension Facts {
    /// Whether a loss is still going on. One that is no longer than a burst gets time for the next burst.
    func continues(_ loss: Loss) -> Bool {
        loss.continues(minPause: loss.duration < patience ? periods.trend : periods.recent)
    }
}

extension Timeline<Int> {
    /// How an exact count of lost messages has risen in the last ten minutes, and after a time; nil if it has not.
    func recentLoss(since time: Seconds = -.infinity) -> Loss? {
        let readings = rows.drop { $0.until < Swift.max(time, end - Balance.span) }.flatMap { row in
            [(time: row.time, count: row.value), (time: row.until, count: row.value)]
        }
        return Loss(times: readings.map(\.time), differences: readings.map(\.count))
    }
}

extension Int {
    /// The summary of a loss of this many messages that is over.
    func asPastLoss(_ how: String, ago seconds: Seconds) -> String {
        "lost \(counting("message")): \(how); the loss stopped \(seconds.asAge) ago"
    }
}
