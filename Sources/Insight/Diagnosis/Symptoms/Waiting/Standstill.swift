import WarrenManagementModel
import WarrenTopology

/// Messages are ready, and the queue has made no progress for longer than it usually pauses. Polling, or connecting
/// from time to time, counts as progress. A redelivery does not.
struct Standstill: Sendable {
    /// The minimum time without progress that counts as a standstill. A deployment may interrupt work for this long.
    static let minTime: Seconds = 90
    /// The pause allowed for a polling client whose schedule is not known yet. Five minutes is a common interval.
    private static let firstPollingPause: Seconds = 330

    let seconds: Seconds
    /// False if the messages were probably parked in the queue on purpose: it never had a consumer, does not look like
    /// a delay queue, and has received nothing new.
    let isAlarm: Bool
    /// The queue's count of redeliveries when the standstill began.
    private let redeliveredBefore: Int
    private let observedAt: Seconds

    /// Nil unless the queue has been idle for too long, or the standstill that the previous evaluation found
    /// (`earlier`) continues.
    init?(_ queue: QueueFacts, earlier: Standstill?) {
        guard queue.role == .work, queue.record.consumerCount != nil else { return nil }
        let facts = queue.facts
        let progress = queue.history.map { $0.firstDeliveries + $0.settled + $0.emptyPolls }
        let (idleFor, usualPause) = Self.idleTime(of: queue, progress: progress)
        let redeliveredBefore = earlier?.redeliveredBefore ?? queue.history.value(ago: idleFor)?.redelivered ?? 0

        let isOverdue = idleFor >= Self.allowedPause(of: queue, usualPause: usualPause)
        // A consumer that holds a message on its first delivery may just be running a long job. `Holder` judges that
        // case.
        let hasNoRedeliveries = queue.latest.redelivered <= redeliveredBefore
        let isFirstAttempt = queue.hasConsumers && queue.latest.unacked > 0 && hasNoRedeliveries
        // A consumer that has just arrived has had no time for the messages.
        let sinceWithoutConsumer = facts.now - (queue.record.unconsumedAt ?? -.infinity)
        let hasNewConsumer = queue.hasConsumers && sinceWithoutConsumer < facts.patience && hasNoRedeliveries
        let isNewStandstill = isOverdue && !isFirstAttempt && !hasNewConsumer
        let isOngoing = earlier != nil && Self.isOngoing(in: queue, progress: progress)
        guard isNewStandstill || isOngoing else { return nil }

        let earlierDuration = earlier.map { $0.seconds + facts.now - $0.observedAt } ?? 0
        seconds = max(idleFor, earlierDuration)
        // Whether messages have kept arriving during the standstill, not counting its first moments.
        let isFed =
            queue.history.map { $0.published - $0.scheduled + $0.ready }.change(over: idleFor - facts.periods.recent)
            > 0
        let isMeantToMove = queue.hasConsumers || queue.wasConsumed || queue.mayBeDelayQueue
        isAlarm = isMeantToMove || isFed || earlier?.isAlarm == true
        self.redeliveredBefore = redeliveredBefore
        observedAt = facts.now
    }

    /// For how long the queue may make no progress before that is a standstill. A client that polls with `basic.get` is
    /// allowed longer while its schedule is unknown or it is working on a message.
    private static func allowedPause(of queue: QueueFacts, usualPause: Seconds) -> Seconds {
        let isOnlyPolled = queue.latest.emptyPolls > 0 && queue.record.consumedAt == nil
        let isScheduleUnknown = isOnlyPolled && usualPause == 0
        // `Holder` judges the long jobs of consumers. A client that holds a message from `basic.get` is not listed as a
        // consumer, so its job is allowed for here.
        let isHeldByPoller = !queue.hasConsumers && queue.latest.unacked > 0
        let minIdle = queue.facts.scaled(isScheduleUnknown || isHeldByPoller ? Self.firstPollingPause : Self.minTime)
        let usualJob = isHeldByPoller ? queue.history.usualHold : 0
        return max(minIdle, Habit.pauseMargin * usualPause, Habit.jobMargin * usualJob)
    }

    /// How often messages were delivered again during the standstill.
    func redeliveries(in queue: QueueFacts) -> Int { queue.latest.redelivered - redeliveredBefore }

    /// For how long messages have been ready without any progress, and how long such a pause usually is. Each sign of
    /// progress limits the idle time, so the result is the shortest of several times.
    private static func idleTime(of queue: QueueFacts, progress: Timeline<Int>) -> (seconds: Seconds, usual: Seconds) {
        let readyFor = queue.ready.duration { $0 > 0 }
        if let links = queue.facts.consumingLinks[queue.id], links.count >= (queue.record.consumerCount ?? 0) {
            // All consumers are AMQP 1.0 links. The queue's counters omit them, so use the links' own counts.
            let quietTimes = links.map {
                queue.quietTime(of: $0.history.map(\.deliveryCount), or: queue.total.notFallenFor)
            }
            let upperBound = min(readyFor, queue.consumedFor)
            return (seconds: quietTimes.reduce(upperBound, min), usual: queue.usualUncountedPause)
        }
        // If messages cannot expire, a queue that gets shorter must have had a consumer, even if no counter shows it.
        // A dead-letter exchange suggests that the messages may have TTLs of their own.
        let canExpire = queue.rules.messageTTL != nil || queue.rules.deadLetterExchange != nil
        // A late response with older figures makes the queue look shorter by what was published in between.
        let jitter = queue.published.change(over: queue.facts.lag)
        let sinceDrained = canExpire ? .infinity : queue.total.notFallenFor(byMoreThan: jitter)
        // Unchanged counters prove a standstill only for as long as they have included every consumer. If they show
        // recent redeliveries, they evidently count the consumer, even one that leaves before it is listed.
        let isRetried = queue.history.map(\.redelivered).change(over: queue.facts.patience) > 0
        let noConsumerMissedFor = max(queue.countedFor, queue.withoutConsumersFor)
        let countersValidFor = isRetried ? .infinity : noConsumerMissedFor
        let idleFor = min(readyFor, progress.unchangedFor, sinceDrained, countersValidFor)
        return (seconds: idleFor, usual: progress.usualPause { $0 > 0 })
    }

    /// Whether a known standstill continues.
    private static func isOngoing(in queue: QueueFacts, progress: Timeline<Int>) -> Bool {
        let patience = queue.facts.patience
        // Without consumers, only settled messages count, because `progress` also rises when someone browses the queue.
        guard queue.hasConsumers else { return queue.latest.ready > 0 && queue.settled.change(over: patience) == 0 }
        // With consumers, the counters prove a lack of progress only if they include all of them.
        let hasUncountedConsumer = queue.record.consumers?.contains { !$0.isCounted } == true
        return !hasUncountedConsumer && queue.facts.hasCounters && progress.change(over: patience) == 0
    }
}

/// Nothing leaves a delay queue whose messages have their own expirations.
struct DelayStandstill: Sendable {
    /// The shortest pause that counts as a standstill. Shorter pauses occur when the messages' delays differ a little.
    private static let minTime: Seconds = 90
    /// The count of departed messages must exceed its error margin by this factor to prove that any have left.
    private static let flowMargin = 2

    let seconds: Seconds
    /// How long messages used to wait; nil if none was seen to leave.
    let usualSeconds: Seconds?

    /// Nil unless no message has left the delay queue for much longer than messages used to wait in it. `earlier` is
    /// what the previous evaluation found.
    init?(_ queue: QueueFacts, earlier: DelayStandstill?) {
        let facts = queue.facts
        guard queue.latest.ready > 1, queue.role == .delay, queue.rules.messageTTL == nil, facts.hasCounters else {
            return nil
        }
        // Expired messages leave without being delivered, which `unread` counts. It is derived from figures that are
        // sampled at different moments, so it fluctuates by up to `slack`.
        let departures = queue.history.map(\.unread)
        let slack = queue.timingError(over: facts.lag)
        let sinceLastDeparture = departures.duration { $0 >= queue.latest.unread - slack }
        // A late response with older figures makes the queue look shorter by what was published in between.
        let sinceShorter = queue.ready.notFallenFor(byMoreThan: queue.published.change(over: facts.lag))
        seconds = min(sinceShorter, queue.ready.duration { $0 > 0 }, sinceLastDeparture)
        // Estimate how long messages used to wait by Little's law: the queue's length divided by its publish rate.
        let length = queue.ready.value(ago: seconds + facts.lag) ?? 0
        let rate = queue.published.rate(over: seconds)
        let totalDepartures = queue.latest.unread - (departures.value(ago: departures.span) ?? 0)
        let hasFlowed = totalDepartures > Self.flowMargin * queue.timingError(over: departures.span) && rate > 0
        usualSeconds = earlier?.usualSeconds ?? (hasFlowed ? Double(length) / rate : nil)

        guard seconds >= facts.scaled(Self.minTime) else { return nil }
        // A standstill that is already known need not pass the remaining checks again.
        guard earlier == nil else { return }
        // If the queue is still filling and no message has left yet, all its messages may simply have long delays.
        let isFilling = usualSeconds == nil && queue.published.unchangedFor < seconds - facts.periods.recent
        guard !isFilling, seconds >= Habit.jobMargin * (usualSeconds ?? 0) else { return nil }
    }
}

extension QueueFacts {
    /// For how long the queue has had no consumer: 0 if it has one now, and infinite if none was ever seen.
    var withoutConsumersFor: Seconds {
        guard !hasConsumers else { return 0 }
        return record.consumedAt.map { history.end - $0 } ?? .infinity
    }

    /// Whether the queue looks like a delay queue for messages with per-message TTLs: it never had a consumer, and has
    /// a dead-letter exchange but no TTL of its own.
    var mayBeDelayQueue: Bool { !wasConsumed && rules.deadLetterExchange != nil && rules.messageTTL == nil }
}

extension QueueFacts {
    /// Whether messages have waited without progress since Warren first saw the queue, and that is both its whole history
    /// and too short for a ``Standstill``. Its consumers may have been dead for hours.
    var awaitsFirstProgress: Bool {
        guard !facts.observed.keepsSamples || record.lacksSamples, facts.hasCounters else { return false }
        guard history.last != nil, history.span < facts.scaled(Standstill.minTime) else { return false }
        guard role == .work, isServing, !facts.troubledObjects.contains(object) else { return false }
        // No counter would show the progress of other protocols.
        guard record.uncountedAt == nil else { return false }
        let waiting = holdsScheduledTasks ? ready : history.map { $0.ready + $0.unacked }
        guard waiting.rows.allSatisfy({ $0.value > 0 }) else { return false }
        // Rejecting a message for good is progress too, and shows as more deliveries than the consumers hold.
        let finished = history.map { $0.firstDeliveries - $0.unacked + $0.emptyPolls }
        let hasProgressed =
            settled.rows.count > 1 || finished.change(over: history.span) > latest.unacked
            || total.notFallenFor < total.span
        guard !hasProgressed else { return false }
        // Messages that nothing has ever read, and that get no more, are parked. The metrics cannot show that, because
        // they forget the deliveries of a channel when it closes.
        let remembersConsumers = facts.observed.overview?.counterSource == nil
        let isParked = remembersConsumers && !wasConsumed && total.rows.count == 1
        return !isParked
    }
}
