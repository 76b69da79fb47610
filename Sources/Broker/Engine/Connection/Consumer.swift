internal import WarrenAMQP

/// One subscription: deliveries of a queue to a channel, and how many of them may be unacknowledged at once.
final class Consumer: Ranked {
    let tag: String
    /// The tag as the short string that `basic.deliver` carries.
    let encodedTag: [UInt8]
    unowned let channel: Channel
    unowned let queue: Queue
    let isAutomaticAck: Bool
    let isExclusive: Bool
    private let consumesDirectReplies: Bool
    let arguments: FieldTable
    let priority: Int32
    /// The maximum number of unacknowledged deliveries, or 0 for no limit (RabbitMQ, "Consumer Prefetch").
    let prefetch: Int
    @exclusivity(unchecked) var unacked = 0
    /// The id under which a quorum queue knows this consumer; 0 for a classic queue.
    var subscription: UInt64 = 0
    /// Whether the consumer is in its classic queue's `ConsumerRotation`.
    @exclusivity(unchecked) var isInRotation = false
    @exclusivity(unchecked) var isCancelled = false
    /// Whether the consumer is in its connection's list of consumers that wait for room in the outbound buffer.
    @exclusivity(unchecked) var isStalled = false
    /// Whether the consumer has received a delivery since it last waited for room in the outbound buffer.
    @exclusivity(unchecked) var wasServed = false
    /// The delivery tag of the consumer's last message from a classic queue on this node; 0 before the first.
    @exclusivity(unchecked) var lastTag: UInt64 = 0
    /// The consumer's positions in the consumer lists of its queue and of its channel.
    var queuePosition = 0
    var channelPosition = 0

    init(_ consume: BasicConsume, channel: Channel, queue: Queue, prefetch: Int) {
        tag = consume.consumerTag
        encodedTag = [UInt8(truncatingIfNeeded: tag.utf8.count)] + Array(tag.utf8)
        self.channel = channel
        self.queue = queue
        isAutomaticAck = consume.noAck
        isExclusive = consume.exclusive
        consumesDirectReplies = queue.isForReplies
        self.prefetch = prefetch
        arguments = consume.arguments
        priority = Int32(clamping: arguments[ConsumerArguments.priority]?.integer ?? 0)
    }

    /// The size of the deliveries that a quorum queue has sent to this node for the consumer, and that wait for room in
    /// its connection. It is 0 for a classic queue.
    var waitingBytes: Int {
        // A cancelled consumer may have outlived its queue.
        guard !isCancelled, let quorum = queue.quorum else { return 0 }
        return quorum.subscriptions[subscription]?.pendingBytes ?? 0
    }

    /// Whether the prefetch limits of the consumer and its channel allow another delivery. As in RabbitMQ, a consumer
    /// with automatic acks uses no credit, but still waits while the channel has none. A consumer of direct replies
    /// does not wait, because a worker may need a reply before it can acknowledge its job.
    @inline(__always)
    func hasCredit(on channel: Channel) -> Bool {
        guard prefetch == 0 || unacked < prefetch else { return false }
        return channel.hasChannelCredit || consumesDirectReplies
    }
}
