import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// A queue will be deleted with its messages. A queue with `expires` is deleted once it has been unused for that long,
/// even if it holds messages, and these are not dead-lettered (RabbitMQ, "Time-to-Live and Expiration": queue TTL).
struct QueueExpires: ProblemRule {
    static let kind = Problem.Kind.queueExpires
    static let layer = Layer.symptom(.disappearing)

    /// The warning about waiting messages comes at most this long before the queue is deleted.
    private static let notice: Seconds = 1_800

    let messages: Int
    let lifetime: Seconds
    /// For how long the queue has held messages without being read. It may have been unused for longer.
    let unusedFor: Seconds
    /// How long its messages are delayed; nil if they are ready.
    let delay: Seconds?

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard queue.record.consumerCount == 0, let expires = queue.rules.expires else { return nil }
            // Each declaration and each `basic.get` restarts the expiry timer. If the queue has already outlived its
            // `expires`, a client must be renewing it.
            let lifetime = Seconds(milliseconds: expires)
            let unconsumedFor = min(queue.withoutConsumersFor, queue.history.duration { $0.stored > 0 })
            let samplingDelay = facts.lag
            guard unconsumedFor <= lifetime + samplingDelay else { return nil }
            if let (messages, delay) = delayedMessages(of: queue), messages > 0, delay > lifetime {
                return Self(messages: messages, lifetime: lifetime, unusedFor: unconsumedFor, delay: delay)
                    .detection(.warning, queue.object, lasted: 0)
            }
            let unusedFor = min(unconsumedFor, queue.history.map { $0.delivered + $0.emptyPolls }.unchangedFor)
            guard losesWaitingMessages(queue, after: lifetime, unusedFor: unusedFor) else { return nil }
            return Self(messages: queue.latest.ready, lifetime: lifetime, unusedFor: unusedFor, delay: nil)
                .detection(.warning, queue.object, lasted: unusedFor, chart: (.ready, queue.ready))
        }
    }

    /// Whether the queue will soon be deleted with ready messages that are meant to be read.
    private static func losesWaitingMessages(_ queue: QueueFacts, after lifetime: Seconds, unusedFor: Seconds) -> Bool {
        let facts = queue.facts
        guard queue.latest.ready > 0, queue.latest.unacked == 0, queue.isServing, facts.hasCounters else {
            return false
        }
        // A deployment may interrupt the consumers, and a job may be due to empty the queue as it has before.
        let allowedPause = max(
            min(lifetime / 2, facts.scaled(Standstill.minTime)), facts.comparableTime,
            queue.total.longestEarlierTimeAboveZero + facts.lag)
        guard unusedFor >= allowedPause, lifetime - unusedFor <= notice else { return false }
        // Messages that expire before the queue does are not lost by its deletion.
        if let ttl = queue.rules.messageTTL, Seconds(milliseconds: ttl) <= lifetime { return false }
        return [.work, .deadLetters].contains(queue.role) && !isDisposable(queue)
    }

    /// Whether the queue belongs to one run of a client, and is meant to go with it, like those for replies and events.
    private static func isDisposable(_ queue: QueueFacts) -> Bool {
        let record = queue.record
        if record.isExclusive || record.isAutoDelete || record.info?.durable == false { return true }
        if NamePattern(queue.id.name)?.isRandom == true { return true }
        let bindings = queue.facts.routing?.bindingsToQueue[queue.id]
        return bindings?.allSatisfy { Purpose.optionalEvents.matches($0.source) } == true
    }

    /// How many delayed messages the queue holds, and their delay: the TTL of a delay queue, the time until the last
    /// scheduled message is due, or the minimum retry delay. Nil if that is not known.
    private static func delayedMessages(of queue: QueueFacts) -> (count: Int, delay: Seconds)? {
        if queue.role == .delay { return queue.ttl.map { (queue.latest.ready, $0) } }
        if queue.latest.scheduled > 0 { return queue.longestDelay.map { (queue.latest.scheduled, $0) } }
        guard let retryDelay = queue.rules["delayed-retry-min"]?.integerValue else { return nil }
        return (count: queue.record.info?.messagesDelayed ?? 0, delay: Seconds(milliseconds: retryDelay))
    }

    var summary: String {
        guard let delay else {
            let timeLeft = lifetime > unusedFor ? "within \((lifetime - unusedFor).asAge)" : "at any moment"
            return "it will expire with \(messages.counting("message")) \(timeLeft): "
                + "it is deleted after \(lifetime.asAge) without use"
        }
        return
            "it will expire with \(messages.counting("delayed message")): it is deleted after \(lifetime.asAge) without use, "
            + "and the delay is \(delay.asAge)"
    }

    var figure: String { "with \(messages.brief("message"))" }

    var evidence: [String] { ["It has no consumer. Neither a publish nor a waiting message counts as use."] }
    var outlook: String? {
        "Unless a client consumes or declares it in time, its messages are deleted, and not dead-lettered."
    }

    var remedies: [Remedy] {
        guard delay == nil else { return [Remedy("Make \"expires\" longer than the delay, or remove it.")] }
        return [
            Remedy("Start its consumers, or remove \"expires\" from its policy."),
            Remedy(.move, "Move the messages to a queue that does not expire."),
        ]
    }
}
