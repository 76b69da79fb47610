import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// A delivery is close to the consumer timeout, or has exceeded it and was delivered again (RabbitMQ, "Consumers":
/// delivery acknowledgement timeout).
struct ConsumerTimeout: ProblemRule {
    static let kind = Problem.Kind.consumerTimeout
    static let layer = Layer.symptom(.nearingLimit)
    static let explains = StuckConsumer.explains.union([.redeliveryLoop, .workRepeats])

    /// A delivery is close to the timeout once it has been held for this share of it.
    private static let nearShare = 0.6
    /// A wait for an ack, or a pause between two redeliveries, counts as a timeout if it lasts this share of the
    /// timeout. The shares are below 1 because sampling makes both look shorter than they are.
    private static let observedShare = (ofWait: 0.9, ofPause: 0.8)
    /// The number of samples per timeout that may show no unacked message, because the message is briefly back in the
    /// queue before it is redelivered.
    private static let samplesBetweenDeliveries = 2
    /// Before 4.3, RabbitMQ looks for timeouts once in this time (`channel_tick_interval`).
    private static let checkInterval: Seconds = 60

    let client: Client?
    let heldSeconds: Seconds
    let timeoutSeconds: Seconds
    let hasTimedOut: Bool
    /// Whether a consumer has the message now.
    private(set) var isHeld: Bool

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            // Keep the earlier problem open between a timeout and the next delivery, when no consumer holds a message.
            let earlierCause = facts.problem(kind, of: queue.object)?.cause as? Self
            let staysOpen = earlierCause != nil && isBetweenDeliveries(queue, in: facts)
            let continuedCause = staysOpen ? earlierCause : nil
            guard var cause = Self(queue) ?? continuedCause else { return nil }
            if queue.latest.unacked == 0 { cause.isHeld = false }
            return cause.detection(
                .warning, queue.object, lasted: cause.heldSeconds, chart: (.unacked, queue.history.map(\.unacked)))
        }
    }

    /// Whether a queue seems to be between a timeout and the next delivery. It has messages, none were settled lately,
    /// and its unacked count has just fallen to 0 or risen from 0.
    private static func isBetweenDeliveries(_ queue: QueueFacts, in facts: Facts) -> Bool {
        guard queue.latest.total > 0, queue.settled.change(over: facts.patience) == 0 else { return false }
        let hasUnackedOverTime = queue.history.map { $0.unacked > 0 }
        return hasUnackedOverTime.unchangedFor < facts.patience
    }

    /// Nil unless a consumer has held a message for most of its timeout, or the broker has already taken it back.
    init?(_ queue: QueueFacts) {
        guard queue.latest.total > 0, queue.isCounted else { return nil }
        let stall = queue.stalls.first
        // A consumer that has timed out may be reconnecting.
        let consumer = stall?.consumer ?? queue.consumers.first
        guard let timeout = queue.timeout(of: consumer) else { return nil }
        // After a timeout the same message is delivered again, so the count of deliveries no longer tells its age.
        let secondsWithoutAck = min(queue.settled.unchangedFor, queue.total.duration { $0 > 0 })
        let redelivered = queue.history.map(\.redelivered)
        let wasRedelivered =
            secondsWithoutAck >= Self.observedShare.ofWait * timeout && redelivered.change(over: secondsWithoutAck) > 0
        let lastAckAt = redelivered.end - secondsWithoutAck
        let hadLongPause = redelivered.rows.contains { pause in
            pause.until - pause.time >= Self.observedShare.ofPause * timeout && pause.until > lastAckAt
        }
        let unheldSamples = queue.history.values(from: secondsWithoutAck).count { $0.unacked == 0 }
        let timeoutsBegun = Int(secondsWithoutAck / timeout + 1)
        let wasAlwaysHeld = unheldSamples <= Self.samplesBetweenDeliveries * timeoutsBegun
        // A message that was held almost without a break, and redelivered after about one timeout, was taken back by
        // the broker. A consumer that requeues or crashes would cause quicker redeliveries.
        hasTimedOut =
            wasRedelivered
            && ((hadLongPause && wasAlwaysHeld) || Self.isEachHold(in: queue, about: timeout, over: secondsWithoutAck))
        let stalledFor = stall?.seconds ?? 0
        let isNearTimeout = stalledFor >= Self.nearShare * timeout
        guard hasTimedOut || isNearTimeout else { return nil }
        // After a timeout the message may have gone to any of the consumers.
        let isIdentified = !hasTimedOut || queue.record.consumers?.count == 1
        client = isIdentified ? consumer?.client : nil
        isHeld = stall != nil
        heldSeconds = hasTimedOut ? secondsWithoutAck : stalledFor
        timeoutSeconds = timeout
    }

    /// Whether each of several deliveries was held for about as long as the timeout allows. That shows a timeout which is
    /// too short for the samples, or after which the consumer stays away for a while.
    private static func isEachHold(in queue: QueueFacts, about timeout: Seconds, over period: Seconds) -> Bool {
        let held = stride(from: 0, to: min(period, Balance.span), by: 1).compactMap(queue.history.value).map(\.unacked)
        let deliveries = queue.delivered.change(over: Seconds(held.count))
        guard deliveries >= Timeline<Int>.minChangesForTrend else { return false }
        let meanHold = Double(held.reduce(0, +)) / Double(deliveries)
        return (observedShare.ofPause * timeout...timeout + checkInterval).contains(meanHold)
    }

    var clients: [Client] { client.map { [$0] } ?? [] }

    var summary: String {
        let name = client?.name ?? "a consumer"
        let timeout = "the consumer timeout of \(timeoutSeconds.asAge)"
        guard isHeld else { return "\(name) has finished nothing within \(timeout)" }
        if hasTimedOut { return "\(name) exceeded \(timeout), and the same message was delivered again" }
        return "\(name) has held a message for \(heldSeconds.asAge), "
            + (isOverdue ? "beyond" : "and is about to exceed") + " \(timeout)"
    }

    private var isOverdue: Bool { heldSeconds >= timeoutSeconds }

    var figure: String {
        guard isHeld, !hasTimedOut else { return "timed out after \(timeoutSeconds.asAge)" }
        return "\(isOverdue ? "beyond" : "close to") the \(timeoutSeconds.asAge) timeout"
    }

    var evidence: [String] {
        ["Nothing was acknowledged for \(heldSeconds.asAge)."]
            + (hasTimedOut ? ["A message was delivered again after the timeout."] : [])
    }

    var outlook: String? {
        if hasTimedOut {
            return "If the job needs longer than the timeout, it starts again and again and never finishes."
        }
        let time = isOverdue ? "Within a minute" : "In \((timeoutSeconds - heldSeconds).asAge)"
        return "\(time) the broker takes the message back, and the job starts again."
    }

    var remedies: [Remedy] {
        [
            Remedy(
                "If the job needs this long, raise consumer-timeout with a policy, or split the job. Otherwise restart the worker."
            )
        ]
    }
}

extension QueueFacts {
    /// The consumer's acknowledgement timeout; nil if it has none, or if the broker does not report it.
    func timeout(of consumer: Consumer?) -> Seconds? {
        if facts.observed.traits.has(.classicIgnoresConsumerTimeout), record.type == .classic { return nil }
        let milliseconds = consumer?.info.consumerTimeout ?? rules["consumer-timeout"]?.integerValue
        return milliseconds.flatMap { $0 > 0 ? Seconds(milliseconds: $0) : nil }
    }
}
