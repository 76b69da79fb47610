internal import DequeModule
internal import WarrenJournal

/// The deliveries of a quorum queue to one consumer of this node, or to the `basic.get`s of one channel.
final class QuorumSubscription {
    /// A delivery from the leader that has not been passed on to the client yet.
    struct Pending {
        let sequence: UInt64
        let count: UInt32
        let message: [UInt8]
    }

    /// The consumer's id in the queue.
    let id: UInt64
    /// A channel, or one request of the control plane.
    let owner: Origin
    /// The client's consumer; nil if the subscription is for `basic.get`.
    let consumer: Consumer?
    /// The sequence up to which all deliveries have been received from the leader.
    var received: UInt64 = 0
    var pending = Deque<Pending>()
    var pendingBytes = 0
    /// Whether the queue has confirmed that it knows the consumer.
    var isAttached = false
    /// Whether the consumer has started on its channel, so that it may get deliveries.
    var isStarted = false
    /// Whether deliveries may have been missed, so that the leader has to send them again.
    var isBehind = false
    /// Whether to ask the leader for missing deliveries. The request waits until the consumer is attached, because the
    /// leader may not know the consumer before then.
    var mustResume: Bool { isBehind && isAttached }
    /// Whether more deliveries arrived than `pending` can hold. The rest are requested when there is room.
    var isFull = false
    /// The `basic.get` requests that wait for their messages, by delivery sequence. `ready` is the number of ready
    /// messages left in the queue.
    var pendingGets: [UInt64: (origin: Origin, ready: Int, isAutomaticAck: Bool)] = [:]

    /// For `basic.get`: deliveries that came before the answer that says which request they are for.
    var earlyDeliveries: [UInt64: Pending] = [:]

    init(id: UInt64, owner: Origin, consumer: Consumer?) {
        self.id = id
        self.owner = owner
        self.consumer = consumer
    }

    /// Whether another delivery may be added to `pending`.
    var hasRoom: Bool {
        if pending.isEmpty { return true }
        return pending.count < Limits.quorumPending && pendingBytes < Limits.quorumPendingBytes
    }

    /// Keeps a copy of a delivery until the consumer's channel has room for it.
    func hold(_ sequence: UInt64, _ deliveryCount: UInt32, _ message: UnsafeRawBufferPointer) {
        pending.append(Pending(sequence: sequence, count: deliveryCount, message: Array(message)))
        pendingBytes += message.count
    }

    /// The sequence of the last delivery that was passed on to the client.
    var delivered: UInt64 { pending.first.map { $0.sequence - 1 } ?? received }

    func dropPending() {
        pending.removeAll()
        pendingBytes = 0
    }

    func popFirst() -> Pending? {
        guard let first = pending.popFirst() else { return nil }
        pendingBytes -= first.message.count
        return first
    }
}

/// A client's request that a quorum queue answers through the log.
struct QuorumRequest {
    enum Kind {
        case attach(QuorumSubscription)
        case get(QuorumSubscription, isAutomaticAck: Bool)
        case purge
        case prepare(Preparation)
        case count
    }

    let kind: Kind
    let origin: Origin
}
