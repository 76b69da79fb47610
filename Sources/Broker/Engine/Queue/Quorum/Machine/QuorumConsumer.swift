/// A consumer of a quorum queue: a channel on some node that gets deliveries.
final class QuorumConsumer: Ranked {
    /// The node where the consumer's channel is, and that node's incarnation (a number that rises with each start).
    let node: UInt32
    let incarnation: UInt64
    /// The consumer's id, which its node has chosen.
    let id: UInt64
    let tag: [UInt8]
    /// The maximum number of unsettled deliveries; 0 means no limit.
    let prefetch: UInt32
    let isExclusive: Bool
    let isAutomaticAck: Bool
    let priority: Int32
    /// Whether this is a pseudo-consumer, which only holds deliveries for `basic.get` or for a prepared transaction and
    /// is never in the rotation.
    let isForGets: Bool

    @exclusivity(unchecked) var isCancelled = false
    /// Whether the consumer is in `QuorumMachine.rotation`.
    @exclusivity(unchecked) var isInRotation = false
    @exclusivity(unchecked) var nextSequence: UInt64 = 1
    @exclusivity(unchecked) var held = HeldDeliveries()

    init(
        node: UInt32, incarnation: UInt64, id: UInt64, tag: [UInt8] = [], prefetch: UInt32 = 0,
        isExclusive: Bool = false, isAutomaticAck: Bool, priority: Int32 = 0, isForGets: Bool = false
    ) {
        self.node = node
        self.incarnation = incarnation
        self.id = id
        self.tag = tag
        self.prefetch = prefetch
        self.isExclusive = isExclusive
        self.isAutomaticAck = isAutomaticAck
        self.priority = priority
        self.isForGets = isForGets
    }

    /// Whether this counts as one of the queue's consumers. Cancelled consumers and pseudo-consumers only hold
    /// deliveries.
    var isListed: Bool { !isCancelled && !isForGets }
    @inline(__always)
    var hasCredit: Bool { prefetch == 0 || held.count < Int(prefetch) }
}

/// The result of `QuorumMachine.redeliver`, which resends a consumer's unacknowledged deliveries.
enum Redelivery {
    /// The consumer does not exist: its deliveries have been requeued.
    case unknown
    /// The consumer holds more deliveries than were sent.
    case partial
    case whole
}

/// Why an unacknowledged delivery is requeued. Only `client` counts towards the delivery limit.
enum QuorumReturn {
    /// The client has requeued it, or has ended without settling it.
    case client
    /// The delivery may not have reached the client. The message is still marked as redelivered, because it may now
    /// arrive after messages that were published later.
    case lost
}
