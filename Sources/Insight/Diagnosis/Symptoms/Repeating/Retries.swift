import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Messages fail, wait and fail again, and their number does not level off as it would if retries succeeded or were
/// given up.
struct Retries: Sendable {
    /// The path that a failed message takes back to the consumers.
    private struct Loop {
        /// The queue in which failed messages wait; nil if a quorum queue delays its own retries.
        var retryQueue: QueueFacts?
        var waiting: Timeline<Int>
        /// Running counts of failed attempts, of new messages and of finished messages.
        var failures, fresh, finished: Timeline<Int>
        var delay: Seconds = 0

        /// For how long the loop must be observed.
        func period(_ facts: Facts) -> Seconds { max(facts.periods.trend, Retries.rounds * delay) }

        /// Whether the new and the finished messages are known for a whole period. They are counted by the work queue,
        /// whose history may be much shorter than that of the retry queue.
        func knowsTraffic(over period: Seconds) -> Bool { min(fresh.span, finished.span) >= period }
    }

    /// The minimum observation period, as a multiple of the retry delay. If retries succeed or are given up, the number
    /// of waiting messages levels off within that time.
    private static let rounds = 5.0
    /// Each waiting message must have failed this many times on average.
    private static let minFailuresEach = 3
    /// If failures outnumber both new and finished messages by this factor, the same messages must be failing
    /// repeatedly.
    private static let circlingFactor = 10
    /// Growth counts only if the rate of new messages has risen by at most this factor, because more traffic also
    /// causes more retries.
    private static let maxTrafficRise = 4.0 / 3
    /// An open problem stays open while the number of waiting messages is at least this share of its earlier peak.
    private static let lastingShare = 0.8
    /// The minimum rise in the number of waiting messages that counts as growth. `ofLevel` is for the rise over the
    /// whole observed period. `ofPeaks` is for the rise of the highest count from one third of that period to the next.
    private static let minGrowth = (ofLevel: 20.0, ofPeaks: 4.0)
    /// The same two rises must also reach these multiples of the random variation in the number of waiting messages.
    private static let minVariations = (ofLevel: 2.0, ofPeaks: 0.5)
    /// The minimum peak in the number of waiting messages at which peaks are compared. Smaller peaks are too irregular.
    private static let minPeak = 50
    /// The thresholds for concluding that nearly every task fails: the minimum share of attempts that fail, and the
    /// minimum number of failures per new message.
    private static let nearlyAlways = (minFailedShare: 0.9, minFailuresPerTask: 2)

    /// The queue in which failed messages wait; nil if a quorum queue delays its own retries.
    let retryQueue: BrokerObject?
    let waiting: Timeline<Int>
    /// The most messages that have waited lately.
    let count: Int
    let failuresPerSecond: Double
    let successesPerSecond: Double
    /// Whether a framework counts the attempts, and gives up in the end.
    let isBounded: Bool
    /// For how long attempts have kept failing.
    let seconds: Seconds

    /// Describes the first retry loop of the queue in which messages keep failing; nil if there is none. `wasRetrying`
    /// says whether the previous evaluation found one, which lowers the thresholds.
    init?(_ queue: QueueFacts, wasRetrying: Bool) {
        guard queue.hasConsumers, queue.isCounted else { return nil }
        let retries = Self.loops(of: queue).lazy.compactMap { Self($0, of: queue, wasRetrying: wasRetrying) }.first
        guard let retries else { return nil }
        self = retries
    }

    /// Whether a retry queue shows steady failures that cannot be judged without the history of `queue`.
    static func needHistory(of queue: QueueFacts) -> Bool {
        delayQueueLoops(of: queue).contains { loop in
            let period = loop.period(queue.facts)
            return loop.failures.rises(over: period) && !loop.knowsTraffic(over: period)
        }
    }

    /// The ways in which the queue's failed messages return to it: through the delayed retries of a quorum queue, or
    /// else through delay queues and a framework's scheduling queues.
    private static func loops(of queue: QueueFacts) -> [Loop] {
        if queue.record.delaysRetries, queue.latest.keptBack > 0 {
            let delay = queue.rules["delayed-retry-max"]?.integerValue ?? queue.rules["delayed-retry-min"]?.integerValue
            let loop = Loop(
                waiting: queue.history.map(\.keptBack), failures: queue.history.map(\.redelivered),
                fresh: queue.published,
                finished: queue.settled, delay: Seconds(milliseconds: delay ?? 0))
            return [loop]
        }
        return delayQueueLoops(of: queue) + schedulingLoops(of: queue)
    }

    /// The loops through delay queues, in which failed messages wait until they expire and are dead-lettered back to
    /// `queue`.
    private static func delayQueueLoops(of queue: QueueFacts) -> [Loop] {
        let facts = queue.facts
        // The routes may not show where a shared delay queue leads, because each message keeps its own key. More
        // deliveries than publishes then show that messages return.
        let getsMessagesBack = queue.history.map(\.unread).change(over: facts.periods.trend) < 0
        let candidates = (facts.deadLetterSources[queue.id] ?? []) + (getsMessagesBack ? queue.deadLetterTargets : [])
        let delayQueues = candidates.filter { $0.role == .delay && $0.latest.ready > 0 }.uniqued(on: \.id)
        return delayQueues.compactMap { retry -> Loop? in
            // A consumer either rejects a failed message into the delay queue, or publishes a copy there and
            // acknowledges the original. The second case can be recognised only by the delay queue's name.
            let isRejected = queue.deadLetterTargets.contains { $0.id == retry.id }
            guard isRejected || Purpose.retryQueue.matches(retry.id.name) else { return nil }
            // The ack of a message that was copied to the delay queue does not count as finishing it.
            return Loop(
                retryQueue: retry, waiting: isRejected ? share(of: queue, in: retry) : retry.ready,
                failures: isRejected ? queue.history.map(\.discarded) : retry.published, fresh: queue.published,
                finished: queue.settled.subtracting(retry.published),
                delay: Seconds(milliseconds: retry.rules.messageTTL ?? 0))
        }
    }

    /// How many messages of a queue wait in the delay queue into which it rejects them. If other queues use that too,
    /// these are the messages that were published to it, and are neither finished nor in it.
    private static func share(of queue: QueueFacts, in retry: QueueFacts) -> Timeline<Int> {
        guard retry.failingSources.contains(where: { $0.id != queue.id }) else { return retry.ready }
        let mostWaiting = retry.ready.rows.map(\.value).max() ?? 0
        // The messages may be older than the counters, and a loop has at least one.
        return queue.history.map { max(1, min($0.missing, mostWaiting)) }
    }

    /// The loops through a framework's scheduling queues, from which a worker takes each retry and holds it until it is
    /// due.
    private static func schedulingLoops(of queue: QueueFacts) -> [Loop] {
        let facts = queue.facts
        let schedulingQueues = FrameworkProfile.schedulingQueues(of: queue.id.name).compactMap {
            facts.queue(QueueID(vhost: queue.id.vhost, name: $0))
        }
        // A retry is acknowledged in one queue and published to the other, so it is neither new nor finished.
        return schedulingQueues.filter { $0.latest.total > 0 }.map { retry in
            Loop(
                retryQueue: retry, waiting: retry.total, failures: retry.published,
                fresh: queue.published.subtracting(retry.settled), finished: queue.settled.subtracting(retry.published))
        }
    }

    /// Nil unless the messages in this loop keep failing. If a framework limits the attempts, nearly every task must
    /// fail. Otherwise the waiting messages must pile up, or the same ones must keep circling.
    private init?(_ loop: Loop, of queue: QueueFacts, wasRetrying: Bool) {
        let period = loop.period(queue.facts)
        guard wasRetrying || loop.knowsTraffic(over: period) else { return nil }
        let failureCount = loop.failures.change(over: period)
        let keepsFailing = wasRetrying ? failureCount > 0 : loop.failures.rises(over: period)
        guard keepsFailing,
            let count = loop.waiting.values(from: period / 3).max()
        else { return nil }
        let newCount = max(loop.fresh.change(over: period), 0)
        let finishedCount = max(loop.finished.change(over: period), 0)
        let isGrowing = Self.isGrowing(loop.waiting, to: count, over: period)
        isBounded = loop.retryQueue?.holdsScheduledTasks == true

        if isBounded {
            guard Self.failsNearlyAlways(loop, over: period), isGrowing || wasRetrying else { return nil }
        } else {
            let pilesUp = isGrowing && Self.hasSteadyTraffic(loop, over: period)
            // A message that is given up after a few attempts also counts once as new or finished, so such messages
            // keep this ratio low.
            let isCircling = failureCount >= Self.circlingFactor * max(newCount, finishedCount, 1)
            let earlyCount = loop.waiting.values(from: period, to: period * 2 / 3).max() ?? 0
            let persists = wasRetrying && Double(count) >= Self.lastingShare * Double(earlyCount)
            let failsRepeatedly = failureCount >= Self.minFailuresEach * count
            guard wasRetrying || failsRepeatedly else { return nil }
            guard pilesUp || isCircling || persists else { return nil }
        }
        retryQueue = loop.retryQueue?.object
        waiting = loop.waiting
        self.count = count
        failuresPerSecond = loop.failures.rate(over: period)
        successesPerSecond = max(0, loop.finished.rate(over: period))
        seconds = loop.failures.risingFor(gap: period / 3)
    }

    /// Whether nearly every new task ends up in the retry queue. Otherwise the tasks there may merely be scheduled.
    private static func failsNearlyAlways(_ loop: Loop, over period: Seconds) -> Bool {
        let failureCount = loop.failures.change(over: period)
        let newCount = max(loop.fresh.change(over: period), 0)
        let finishedCount = max(loop.finished.change(over: period), 0)
        let failsAlways = Double(failureCount) >= nearlyAlways.minFailedShare * Double(failureCount + finishedCount)
        let failsRepeatedly = failureCount >= nearlyAlways.minFailuresPerTask * newCount
        // Tasks that are merely scheduled for later fill the retry queue without passing through the work queue first.
        // So new tasks must account for at least half of its growth.
        let newTasksExplainGrowth = newCount * 2 >= loop.waiting.change(over: period)
        return failsAlways && failsRepeatedly && newTasksExplainGrowth
    }

    /// Whether new messages arrived in the last third of the period not much faster than in the first.
    private static func hasSteadyTraffic(_ loop: Loop, over period: Seconds) -> Bool {
        let traffic = loop.fresh.thirds(over: period) ?? []
        return Double(traffic.last ?? 0) <= Self.maxTrafficRise * Double(traffic.first ?? 0)
    }

    /// Whether the number of waiting messages has grown by more than chance explains. `count` is its recent peak.
    private static func isGrowing(_ waiting: Timeline<Int>, to count: Int, over period: Seconds) -> Bool {
        let randomVariation = Double(count).squareRoot()
        let minLevelRise = max(minGrowth.ofLevel, minVariations.ofLevel * randomVariation)
        if Double(waiting.growth(over: period) ?? 0) >= minLevelRise { return true }
        // Messages that failed together come back together, so a sample may find the retry queue nearly empty. Compare
        // its peaks instead.
        let peaks = waiting.valuesByThird(over: period).map { $0.max() ?? 0 }
        let minPeakRise = max(minGrowth.ofPeaks, minVariations.ofPeaks * randomVariation)
        guard (peaks.last ?? 0) >= minPeak else { return false }
        return zip(peaks, peaks.dropFirst()).allSatisfy { earlier, later in Double(later - earlier) >= minPeakRise }
    }
}
