import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Messages wait in a queue because it has no active consumer.
struct NoConsumer: ProblemRule {
    static let kind = Problem.Kind.noConsumer
    static let layer = Layer.cause
    static let explains: Set<Problem.Kind> = [
        .workWaits, .queueFull, .messagesExpire, .messagesDisappear, .deadLettersArriving, .queueExpires,
    ]

    let ready: Int
    let growthPerSecond: Double
    /// For how long the queue has been without an active consumer and has finished nothing.
    let unattendedSeconds: Seconds
    let wasConsumed: Bool
    /// Whether the queue looks like a delay queue for messages with per-message TTLs: it never had a consumer, and has
    /// a dead-letter exchange but no TTL of its own.
    let mayBeDelayQueue: Bool
    /// Names the policy that would give the queue a dead-letter exchange, if another policy did not outrank it. Set
    /// only if the queue never had a consumer, and so is probably a delay queue.
    let displacement: DeadLetterFate?
    /// The number of consumers, all of which are inactive; 0 if the queue has no consumers.
    let inactiveConsumers: Int
    /// Whether the queue holds Celery task results, which only the task's caller would read.
    let holdsResults: Bool
    let hasLimit: Bool
    let forecast: Forecast?

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let standstill = queue.waitingSymptom?.standstill else { return nil }
            guard hasNoReader(queue, facts) else { return nil }
            let unattendedSeconds =
                queue.hasConsumers ? standstill.seconds : min(standstill.seconds, queue.withoutConsumersFor)
            let isGrowing = queue.ready.growth(over: min(unattendedSeconds, facts.periods.trend)) != nil
            // Only one policy applies to a queue. If another policy outranks the one with the dead-letter exchange, a
            // delay queue stops passing its messages on. A queue that never had a consumer is probably a delay queue.
            let isDisplaced = !queue.wasConsumed && queue.hasOutrankedDeadLetterPolicy
            // A queue that was declared again has no record of its former consumers.
            let hasLostConsumers = facts.absences[queue.id]?.contains { $0.kind == .consumers } == true
            return Self(
                ready: queue.latest.ready, growthPerSecond: isGrowing ? max(0, queue.growth) : 0,
                unattendedSeconds: unattendedSeconds,
                wasConsumed: queue.wasConsumed || hasLostConsumers, mayBeDelayQueue: queue.mayBeDelayQueue,
                displacement: isDisplaced ? queue.deadLetterFate : nil,
                inactiveConsumers: queue.record.consumerCount ?? 0, holdsResults: queue.holdsResults,
                hasLimit: queue.rules.limitsLength || queue.rules.messageTTL != nil, forecast: queue.forecast
            ).detection(
                standstill.isAlarm ? .warning : .info, queue.object, lasted: unattendedSeconds,
                chart: (.ready, queue.ready))
        }
    }

    /// Whether nobody takes the queue's messages: all its consumers are inactive, or it has had neither a consumer nor
    /// a polling client for long enough.
    private static func hasNoReader(_ queue: QueueFacts, _ facts: Facts) -> Bool {
        if queue.hasConsumers { return queue.hasOnlyInactiveConsumers }
        // Require a time without consumers and without deliveries. Consumers that keep reconnecting and finish
        // nothing are a different problem.
        let unattendedFor = min(queue.withoutConsumersFor, queue.delivered.unchangedFor)
        let areConsumersGone = unattendedFor >= facts.scaled(Standstill.minTime) || facts.isOpen(kind, queue.object)
        // Unacked messages without a consumer mean that a client has fetched them with `basic.get` and is still
        // there.
        return areConsumersGone && queue.latest.unacked == 0
    }

    var summary: String {
        let backlog = "\(ready.grouped) ready" + (growthPerSecond > 0 ? ", \(growthPerSecond.asGrowth)/min" : "")
        if inactiveConsumers > 0 {
            let age = unattendedSeconds.asAge
            return "none of its consumers is active, and nothing has been finished for \(age): \(backlog)"
        }
        if holdsResults { return "task results pile up, because their caller does not read them: \(backlog)" }
        if wasConsumed { return "its consumers have been gone for \(unattendedSeconds.asAge): \(backlog)" }
        if let displacement { return "no messages leave it: \(displacement.clause); \(backlog)" }
        if mayBeDelayQueue {
            return "no consumer: \(backlog); if it is a delay queue, a long TTL at its head may hold back the others"
        }
        return growthPerSecond > 0 ? "nothing reads it, and it keeps filling: \(backlog)" : "no consumer: \(backlog)"
    }

    var figure: String { ready.asBacklog(growing: growthPerSecond) }

    var size: Double { growthPerSecond }

    var evidence: [String] {
        if inactiveConsumers > 0 {
            return [
                "It has \(inactiveConsumers.counting("consumer")), which the broker lists as waiting.",
                "A consumer becomes inactive when it exceeds the consumer timeout.",
            ]
        }
        return [
            "It has had no consumer and no delivery for \(unattendedSeconds.asAge).",
            wasConsumed
                ? "Before that, consumers took its messages."
                : "The broker has no record of a consumer since it last started.",
        ]
    }

    var outlook: String? {
        if let forecast { return forecast.sentence }
        guard growthPerSecond > 0, !hasLimit else { return nil }
        return "It has no limit, so it grows until an alarm blocks all publishers."
    }

    var remedies: [Remedy] {
        if inactiveConsumers > 0 {
            return [
                Remedy(
                    "Restart the consumer, or start another one. Raise consumer-timeout if jobs take longer than that.")
            ]
        }
        if holdsResults { return [Remedy("Set ignore_result for these tasks, or make the caller read their results.")] }
        if let remedy = displacement?.remedy {
            return [remedy, Remedy(.move, "Move the waiting messages to their target.")]
        }
        return wasConsumed
            ? [
                Remedy("Start its consumers again; their logs may say why they left."),
                Remedy(.move, "Move the messages to another queue."),
            ]
            : [
                Remedy(.browse, "Browse the messages to see what they are for."),
                Remedy("Start its consumers, or correct the name of the queue that they read."),
                Remedy(.deleteQueue, "If its application is retired, delete the queue. Its messages are then lost."),
            ]
    }
}

extension QueueFacts {
    /// Whether a policy would give the queue a dead-letter exchange, if another policy did not outrank it.
    fileprivate var hasOutrankedDeadLetterPolicy: Bool {
        guard rules.deadLetterExchange == nil, case .displaced = deadLetterFate else { return false }
        return true
    }

    fileprivate var hasOnlyInactiveConsumers: Bool {
        guard let listedConsumers = record.consumers, !listedConsumers.isEmpty else { return false }
        return listedConsumers.allSatisfy { $0.active == false }
    }

    /// Whether the queue holds Celery task results. The `rpc://` backend creates an expiring queue for each caller,
    /// with a UUID as its name.
    fileprivate var holdsResults: Bool {
        guard rules.expires != nil, let pattern = NamePattern(id.name), pattern.isRandom, pattern.text == "*" else {
            return false
        }
        // The name alone proves little, so also require one of Celery's exchanges in the vhost.
        return sharesVhostWithTaskFramework
    }
}
