import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The backlog of a queue when it was last seen, with all that is needed to judge it once the queue is gone.
struct Stock: Sendable, Codable {
    /// Consumers are assumed to work at most as fast as they have within this time.
    private static let paceTime: Seconds = 120

    var seenAt: Seconds
    let count: Int
    private let published, delivered, settled: Int
    /// The share of its bytes that a restart would not keep; nil if the broker does not say.
    private let transientShare: Double?
    /// The highest recent rates at which its messages were finished, and at which it got shorter.
    private let takeRate, fallRate: Double
    let node: String?
    /// What it means if the queue is gone; nil if its messages may well have been finished.
    let end: VanishedBacklog.Cause?
    /// Whether its application is taken not to need the messages once it has left.
    let isDisposable: Bool
    /// The exchange that feeds it.
    let exchange: String

    /// When the queue first became unavailable, and when it was first seen changed or gone.
    var unavailableAt, changedAt: Seconds?

    /// Nil unless the queue has had a backlog in two readings.
    init?(_ queue: QueueFacts) {
        let record = queue.record
        guard let latest = record.latest, latest.stored > Balance.tolerance, queue.isServing,
            queue.history.duration(while: { $0.stored > Balance.tolerance }) >= queue.facts.lag / 2
        else { return nil }
        seenAt = queue.figuresSeenAt
        count = latest.stored
        published = latest.published
        delivered = latest.delivered
        settled = latest.settled
        transientShare = record.info?.transientShare
        fallRate = queue.highestRate(within: Self.paceTime) { -$0.stored }
        takeRate = max(fallRate, queue.highestRate(within: Self.paceTime, of: \.settled))
        node = record.info?.node
        end = queue.likelyEnd
        let isNamedAndDurable = record.info?.durable != false && !record.isExclusive && queue.id.name.isChosenName
        let isTemporary = record.isExclusive || record.isAutoDelete || queue.rules.expires != nil
        isDisposable = queue.isMeantToDrop || (isTemporary && !isNamedAndDurable)
        exchange = isDisposable ? queue.facts.routing?.bindingsToQueue[queue.id]?.first?.source ?? "" : ""
    }

    /// False for figures that only a damaged file can have.
    var isPlausible: Bool {
        let figures = [count, published, delivered, settled].map { Double($0) } + [takeRate, fallRate]
        let areTimesInOrder = seenAt <= min(changedAt ?? seenAt, unavailableAt ?? seenAt)
        return figures.allSatisfy((0...Double(QueueCounts.maxCount)).contains)
            && (0...1).contains(transientShare ?? 0) && areTimesInOrder
    }

    mutating func shift(by offset: Seconds) {
        seenAt += offset
        unavailableAt? += offset
        changedAt? += offset
    }

    /// Whether a queue's counters have begun anew since.
    func isOfEarlierLife(than sample: StatsSample) -> Bool {
        sample.isRenewed(afterCount: published + delivered)
    }

    /// How many of the messages a restart has cost; nil if that cannot be told. `queue` is nil if it has not come back.
    func lossInRestart(of queue: QueueFacts?, unseenFor seconds: Seconds, _ facts: Facts) -> Int? {
        guard let queue, let sample = queue.record.latest else {
            return lossOf(count, seconds, takenAt: fallRate, facts)
        }
        // In a cluster, other nodes keep their part of the counters.
        let isSingleNode = facts.observed.nodes.count <= 1
        let missing = count - survivors(in: sample, isCountedAnew: isSingleNode || isOfEarlierLife(than: sample))
        let mayHaveExpired = queue.ttl != nil && queue.rules.deadLetterExchange == nil
        if let transientShare, !mayHaveExpired {
            return lossOf(min(missing, Int(transientShare * Double(count))), seconds, takenAt: fallRate, facts)
        }
        guard isSingleNode, queue.isCounted, queue.rules.deadLetterExchange == nil else { return nil }
        return lossOf(missing, seconds, takenAt: fallRate, facts)
    }

    /// How many of the messages went with the queue; nil if its consumers may have finished them. `successor` has the
    /// figures of a new queue of the same name.
    func lossAtEnd(successor: StatsSample?, unseenFor seconds: Seconds, _ facts: Facts) -> Int? {
        let kept = successor.map { survivors(in: $0, isCountedAnew: true) } ?? 0
        // The publishers may have stopped first, so that every ack has made the queue shorter. But only a queue that
        // nobody uses expires.
        return lossOf(count - kept, seconds, takenAt: end == .queueExpiry ? 0 : takeRate, facts)
    }

    /// How many of the messages are still held, or were finished since.
    private func survivors(in sample: StatsSample, isCountedAnew: Bool) -> Int {
        let owedBefore = isCountedAnew ? 0 : published - settled
        return max(0, sample.stored - (sample.published - sample.settled - owedBefore))
    }

    private func lossOf(_ missing: Int, _ unseenSeconds: Seconds, takenAt rate: Double, _ facts: Facts) -> Int? {
        let mostTaken = rate * (unseenSeconds + facts.lag)
        guard Double(missing - Balance.tolerance) > mostTaken else { return nil }
        return missing - Int(min(rate, fallRate) * unseenSeconds)
    }
}

extension QueueInfo {
    fileprivate var transientShare: Double? {
        guard let bytes = self.messageBytes, bytes > 0, let persistent = self.messageBytesPersistent else { return nil }
        return min(1, max(0, 1 - Double(persistent) / Double(bytes)))
    }
}

extension QueueFacts {
    /// If a queue's last use is not known, it is taken to expire only if it would within this time.
    private static let maxUnseenLifetime: Seconds = 1_800

    /// When the broker last listed it with its counts.
    var figuresSeenAt: Seconds { record.screening == nil ? history.end : facts.observed.readAt[.queues] ?? history.end }

    var isMeantToDrop: Bool { role == .buffer || keepsLatestValue }

    /// Why the queue would be gone, if it were at the next reading.
    fileprivate var likelyEnd: VanishedBacklog.Cause? {
        // A consumer may acknowledge all that it holds just before it leaves, and one that has yet to come may take all.
        let hasWaitingMessages = latest.ready > Balance.tolerance || settled.change(over: facts.periods.recent) > 0
        if record.isExclusive, hasWaitingMessages { return .ownerLeft }
        if isDueToExpire { return .queueExpiry }
        guard record.isAutoDelete else { return .deletion }
        // The counters take a while to show how fast a new consumer works.
        let isPaceKnown = record.consumerCounts.duration { $0 > 0 } >= 2 * facts.lag
        return hasConsumers && hasWaitingMessages && isPaceKnown ? .lastConsumerLeft : nil
    }

    private var isDueToExpire: Bool {
        guard let expires = rules.expires, !hasConsumers else { return false }
        let age = wasSeenToBegin ? history.end - record.firstSeen : .infinity
        let unreadFor = history.map { $0.delivered + $0.emptyPolls }.unchangedFor
        let unusedFor = min(withoutConsumersFor, unreadFor, age)
        let timeLeft = Seconds(milliseconds: expires) - unusedFor
        let isLastUseKnown = wasSeenToBegin || unusedFor < history.span
        return timeLeft <= (isLastUseKnown ? facts.periods.recent : Self.maxUnseenLifetime)
    }

    /// The highest rate at which a figure has risen over one lag.
    fileprivate func highestRate(within period: Seconds, of figure: (StatsSample) -> Int) -> Double {
        let step = max(facts.lag, Seconds(KeptCounters.step))
        let values = stride(from: 0, through: period, by: step).compactMap(history.value).map(figure)
        let largestRise = zip(values, values.dropFirst()).map { later, earlier in later - earlier }.max() ?? 0
        return Double(max(0, largestRise)) / max(1, min(step, history.span))
    }
}
