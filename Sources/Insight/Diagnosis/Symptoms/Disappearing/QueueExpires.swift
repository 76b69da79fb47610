import WarrenBasics
import WarrenManagementModel

/// A queue will be deleted before its delayed messages are due. A queue with `expires` is deleted once it has been
/// unused for that long, even if it holds messages, and these are not dead-lettered (RabbitMQ, "Time-to-Live and
/// Expiration": queue TTL).
struct QueueExpires: ProblemRule {
    static let kind = Problem.Kind.queueExpires
    static let layer = Layer.symptom(.disappearing)

    let messages: Int
    let lifetime: Seconds
    let delay: Seconds

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard queue.record.consumerCount == 0, let expires = queue.rules.expires,
                let (messages, delay) = delayedMessages(of: queue), messages > 0, delay > expires
            else { return nil }
            // Each declaration and each `basic.get` restarts the expiry timer. If the queue has already outlived its
            // `expires`, a client must be renewing it.
            let lifetime = Seconds(milliseconds: expires)
            let nonEmptyFor = queue.total.duration { $0 > 0 }
            let unconsumedFor = min(queue.withoutConsumersFor, nonEmptyFor)
            let samplingDelay = facts.lag
            guard unconsumedFor <= lifetime + samplingDelay else { return nil }
            return Self(messages: messages, lifetime: lifetime, delay: Seconds(milliseconds: delay))
                .detection(.warning, queue.object, lasted: 0)
        }
    }

    /// How many delayed messages the queue holds, and their delay in milliseconds. The delay is the TTL of a delay
    /// queue, or else the minimum retry delay. Nil if that setting is missing.
    private static func delayedMessages(of queue: QueueFacts) -> (count: Int, delay: Int)? {
        if queue.role == .delay {
            guard let ttl = queue.rules.messageTTL else { return nil }
            return (count: queue.latest.ready, delay: ttl)
        }
        guard let retryDelay = queue.rules["delayed-retry-min"]?.integerValue else { return nil }
        return (count: queue.record.info?.messagesDelayed ?? 0, delay: retryDelay)
    }

    var summary: String {
        "it will expire with \(messages.counting("delayed message")): it is deleted after \(lifetime.asAge) without use, "
            + "and the delay is \(delay.asAge)"
    }

    var evidence: [String] { ["It has no consumer. Neither a publish nor a waiting message counts as use."] }
    var outlook: String? {
        "Unless a client consumes or declares it in time, its messages are deleted, and not dead-lettered."
    }
    var remedies: [Remedy] { [Remedy("Make \"expires\" longer than the delay, or remove it.")] }
}
