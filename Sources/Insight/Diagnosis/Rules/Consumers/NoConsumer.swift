import WarrenBasics
import WarrenManagementModel

/// Messages wait in a queue that nothing reads.
///
/// A client that polls, or that connects from time to time, is a consumer too. So the queue must have been left alone for
/// longer than it usually is.
struct NoConsumer: Rule {
    static let kind = Problem.Kind.noConsumer
    static let explains: Set<Problem.Kind> = [.queueFull, .messagesExpire, .deadLettersArriving]

    /// A deployment may leave a queue without consumers for this long.
    private static let minTimeAlone: Seconds = 90
    /// The same for a job that polls, until its second run has shown its rhythm. Five minutes are a common schedule.
    private static let firstPollingPause: Seconds = 330

    let ready: Int
    let growthPerSecond: Double
    let secondsAlone: Seconds
    let wasConsumed: Bool
    /// Whether it dead-letters and has no TTL, as a delay queue for messages with their own expiration does.
    let mayBeDelayQueue: Bool
    /// Why it no longer dead-letters, if it never had a consumer and so was probably a delay queue.
    let displacement: DeadLetterFate?
    let hasLimit: Bool
    let forecast: Forecast?

    static func find(in facts: Facts) -> [Finding] {
        facts.queues.compactMap { queue in
            guard queue.record.consumerCount == 0, queue.latest.ready > 0, queue.role == .work, queue.isServing else {
                return nil
            }
            let visits = queue.history.map { $0.delivered + $0.emptyPolls }
            // Where nothing expires, a queue that gets shorter has had a consumer, also one that is not counted.
            let drained =
                queue.rules.messageTTL == nil && queue.rules.deadLetterExchange == nil
                ? queue.total.notFallenFor : .infinity
            let sinceConsumer = queue.record.consumedAt.map { queue.history.end - $0 } ?? .infinity
            let alone = min(queue.ready.duration { $0 > 0 }, visits.unchangedFor, sinceConsumer, drained)
            let usual = visits.usualPause { $0 > 0 }
            let hasPolledOnce = queue.latest.emptyPolls > 0 && queue.record.consumedAt == nil && usual == 0
            let least = facts.scaled(hasPolledOnce ? firstPollingPause : minTimeAlone)
            let earlier = facts.problem(kind, of: queue.object)
            // A look at its messages delivers them, and brings no consumer back.
            let lasts = earlier != nil && queue.settled.change(over: facts.patience) == 0
            guard lasts || alone >= max(least, Habit.pauseMargin * usual) else { return nil }
            let cause = Self(
                ready: queue.latest.ready,
                growthPerSecond: queue.ready.growth(over: min(alone, facts.periods.trend)) == nil
                    ? 0 : max(0, queue.growth),
                secondsAlone: max(alone, earlier.map { facts.now - $0.begin } ?? 0), wasConsumed: queue.wasConsumed,
                mayBeDelayQueue: !queue.wasConsumed && queue.rules.deadLetterExchange != nil
                    && queue.rules.messageTTL == nil,
                displacement: !queue.wasConsumed && queue.rules.deadLetterExchange == nil
                    && queue.deadLetterFate.isBroken ? queue.deadLetterFate : nil,
                hasLimit: queue.rules.limitsLength || queue.rules.messageTTL != nil, forecast: queue.forecast)
            // Messages that were put aside once, in a queue that never had a consumer, are no alarm.
            let isFed = queue.history.map { $0.published + $0.ready }.change(over: alone - facts.periods.recent) > 0
            let isAlarm = cause.wasConsumed || cause.mayBeDelayQueue || isFed || earlier?.severity == .warning
            return cause.finding(isAlarm ? .warning : .info, queue.object, lasted: alone, chart: (.ready, queue.ready))
        }
    }

    var summary: String {
        let backlog = "\(ready.grouped) ready" + (growthPerSecond > 0 ? ", \(growthPerSecond.asGrowth)/min" : "")
        if wasConsumed { return "its consumers have been gone for \(secondsAlone.asAge): \(backlog)" }
        if let displacement { return "no messages leave it: \(displacement.clause); \(backlog)" }
        if mayBeDelayQueue {
            return
                "no consumer, and nothing expires: a first message with a long TTL may hold back the others; \(backlog)"
        }
        return growthPerSecond > 0 ? "nothing reads it, and it keeps filling: \(backlog)" : "no consumer: \(backlog)"
    }

    var size: Double { growthPerSecond }

    var evidence: [String] {
        [
            "It has had no consumer and no delivery for \(secondsAlone.asAge).",
            wasConsumed
                ? "Before that, consumers took its messages."
                : "The broker has no record of a consumer since it last started.",
        ]
    }

    var outlook: String? {
        forecast?.sentence
            ?? (growthPerSecond > 0 && !hasLimit
                ? "It has no limit, so it grows until an alarm blocks all publishers." : nil)
    }

    var remedies: [Remedy] {
        if let remedy = displacement?.remedy {
            return [remedy, Remedy(.move, "Move the waiting messages to their target.")]
        }
        return wasConsumed
            ? [
                Remedy("Start its consumers again; their logs may say why they left."),
                Remedy(.move, "Move the messages to another queue."),
            ]
            : [
                Remedy(.browse, "Look at the messages to see what they are for."),
                Remedy(.deleteQueue, "Delete the queue if its application is retired. Otherwise start its consumers."),
            ]
    }
}
