/// What a load generator does to one broker in one round.
package struct LoadPlan: Hashable, Sendable, Codable {
    /// The number of publishing connections.
    package var publishers = 1
    /// The number of consuming connections. With 0, the round only publishes.
    package var consumers = 1
    /// The number of queues. Publishers publish to each of them in turn, and every queue has a consumer.
    package var queues = 1
    /// The queues' `x-queue-type`, such as "quorum"; nil declares them without one.
    package var queueType: String?
    /// The size of each message body.
    package var bodyBytes = 100
    /// Whether messages are persistent and the queue durable.
    package var isPersistent = false
    /// Maximum number of unconfirmed publishes of each publisher; 0 publishes without confirms.
    package var confirmWindow = 0
    /// Whether a publisher sends a full confirm window, and then waits for all those confirms before it sends more.
    package var confirmsInBatches = false
    /// The number of publishes in each transaction, or 0 for no transactions.
    package var transactionSize = 0
    /// The number of deliveries that each ack covers, or 0 for automatic acknowledgement.
    package var ackBatch = 0
    /// Maximum number of unacknowledged deliveries of each consumer; 0 means no limit.
    package var prefetch: UInt16 = 0
    /// The messages per second that each publisher sends, evenly spaced. With 0 it sends as fast as the broker accepts
    /// them.
    package var publishRate = 0.0
    /// The most messages per second that each consumer acknowledges while the publishers run, or 0 for no limit.
    package var consumeRate = 0.0
    /// How long the publishers run, in seconds.
    package var seconds = 5.0

    /// A body of at least this size starts with the time at which it was published.
    static let timestampBytes = MemoryLayout<UInt64>.size

    private static let maxQueues = 10_000
    /// The range of rates that can be set, in messages per second.
    private static let rates = 0.01...10_000_000

    /// Creates the default plan: one publisher, one consumer and one queue, with transient messages, no confirms and
    /// automatic acks.
    package init() {}

    /// Why the plan cannot be run; nil if it can.
    package var problem: String? {
        if !(1...64).contains(publishers) { return "publishers: use 1 to 64, not \(publishers)" }
        if !(0...64).contains(consumers) { return "consumers: use 0 to 64, not \(consumers)" }
        if !(1...Self.maxQueues).contains(queues) { return "queues: use 1 to \(Self.maxQueues), not \(queues)" }
        if !(0...(16 << 20)).contains(bodyBytes) { return "size: use 0 to 16777216 bytes, not \(bodyBytes)" }
        if !(0...1_000_000).contains(confirmWindow) { return "confirms: use 0 to 1000000, not \(confirmWindow)" }
        if !(0...100_000).contains(transactionSize) { return "tx: use 0 to 100000, not \(transactionSize)" }
        if transactionSize > 0, confirmWindow > 0 { return "a channel can use transactions or confirms, not both" }
        if !(0...100_000).contains(ackBatch) { return "ack batch: use 0 to 100000, not \(ackBatch)" }
        if ackBatch > 0, prefetch > 0, Int(prefetch) < ackBatch {
            return "prefetch \(prefetch) is below the ack batch of \(ackBatch): nothing would ever be acknowledged"
        }
        for (name, rate) in [("rate", publishRate), ("consume rate", consumeRate)]
        where rate != 0 && !Self.rates.contains(rate) {
            return "\(name): use 0.01 to 10000000 messages per second, or 0 for no limit, not \(rate)"
        }
        let canHoldBackDeliveries = ackBatch != 0 && prefetch != 0
        if consumeRate > 0, !canHoldBackDeliveries {
            return "a consume rate requires an ack batch and a prefetch; otherwise the broker sends at full speed"
        }
        if !(0.1...86_400).contains(seconds) { return "duration: use 0.1 to 86400 seconds, not \(seconds)" }
        return nil
    }
}
