internal import WarrenAMQP

/// A queue as this node knows it: its name, arguments and limits, and the consumers of this node's clients.
///
/// Every node of a cluster has a `Queue` for every queue. The messages are in its `contents`.
final class Queue {
    /// What holds a queue's messages. The contents do not retain their `Queue`, so code that stores them for later must
    /// also retain the `Queue`, or check that it has not been deleted.
    enum Contents {
        /// The messages are on this node.
        case classic(ClassicQueue)
        /// The messages are in a classic queue on another node, the queue's home.
        case relayed(RelayedQueue)
        /// The messages are in the log of a Raft group.
        case quorum(QuorumQueue)
    }

    /// Metadata index of the declaration. A queue that is deleted and declared again gets a new id.
    let id: UInt64
    let name: String
    /// The virtual host also refers to its queues. The cycle is broken when a queue is deleted or the node shuts down.
    let virtualHost: VirtualHost
    let settings: QueueDefinition
    /// Unowned: the node outlives everything it owns.
    unowned(unsafe) let node: Node
    // swift-format-ignore: NeverUseImplicitlyUnwrappedOptionals
    @exclusivity(unchecked) private var currentContents: Contents!  // set by the initialiser

    /// Limits from the queue's arguments and its policy.
    @exclusivity(unchecked) var limits: QueueLimits
    var policyChoice = PolicyChoice()
    /// The policy that `limits` and the dead-letter target come from.
    var appliedPolicy: Policy?
    /// Dead-letter exchange and routing key from the arguments and the policy; nil without an exchange.
    var deadLetterTarget: DeadLetterTarget?
    /// Leader and mirrors according to the metadata; nil if the queue has never had mirrors.
    @exclusivity(unchecked) var mirroring: QueueMirroring?

    private(set) var consumers = SlotList<Consumer>(\.queuePosition)
    private var hadConsumer = false
    /// The number of unacknowledged deliveries on this node's channels, excluding those counted in `relayedUnacked`.
    @exclusivity(unchecked) var unackedCount = 0
    @exclusivity(unchecked) var unackedBytes = 0
    @exclusivity(unchecked) var unackedPersistentBytes = 0
    /// The number of unacknowledged deliveries that were made by another node or are stale; see `isStale`.
    @exclusivity(unchecked) var relayedUnacked = 0
    /// The flag that this node sets on its deliveries: 0 or `QueueEntry.oddTerm`. It flips whenever the node stops
    /// leading the queue, so that `isStale` can recognise earlier deliveries.
    @exclusivity(unchecked) var termFlag: UInt32 = 0
    /// Messages that were taken for a `basic.get` or for the management API, and have not been handed to a client yet.
    var pendingGets = 0

    /// Requests that cannot be answered yet, because they wait for the message at the head of the queue, for
    /// dead-lettering, or for the next leader.
    private var postponed: [PendingRequest] = []
    /// Requests to delete the queue that its home node has already carried out. They are answered once this node has
    /// applied the deletion too.
    var deletionsAwaited: [(origin: Origin, answer: NodeAnswer)] = []

    @exclusivity(unchecked) var counters = MessageCounters()
    var samples = CounterSamples(MessageCounters())
    var growth = QueueGrowth()
    @exclusivity(unchecked) var isDeleted = false
    /// The queue's index in the node's list of queues.
    var listPosition = 0

    /// Creates an empty queue. Its contents depend on its type and, for a classic queue, on whether this node is its
    /// home. The policy is not applied yet; see `applyPolicy`.
    init(id: UInt64, name: String, virtualHost: VirtualHost, settings: QueueDefinition, node: Node) {
        self.id = id
        self.name = name
        self.virtualHost = virtualHost
        self.settings = settings
        self.node = node
        // The arguments were checked when the queue was declared.
        limits = (try? QueueLimits(settings.arguments, queue: name, virtualHost: virtualHost.name)) ?? .none
        let target = try? DeadLetterTarget(settings.arguments, queue: name, virtualHost: virtualHost.name)
        deadLetterTarget = target
        if settings.isQuorum {
            let settings = QuorumSettings(settings, limits, deadLetters: target)
            currentContents = .quorum(QuorumQueue(self, settings, deadLetters: target, node: node))
        } else if let home = settings.home, home.node != node.cluster?.configuration.node {
            currentContents = .relayed(RelayedQueue(self, on: home.node, copy: nil))
        } else {
            currentContents = .classic(ClassicQueue(self))
        }
    }

    /// Whether the queue and its persistent messages survive a restart. An exclusive queue ends with its connection.
    var isDurable: Bool { settings.isDurable && settings.exclusiveOwner == nil }

    /// Where this node sends the queue's dead letters. Nil if the messages are on another node, because only the home
    /// node dead-letters them. Also nil if the queue is deleted, because its messages are discarded with it.
    var deadLetters: DeadLetterTarget? { isLocal && !isDeleted ? deadLetterTarget : nil }

    // MARK: Contents

    @inline(__always)
    var contents: Contents { currentContents }
    @inline(__always)
    var classic: ClassicQueue? { if case .classic(let classic) = contents { classic } else { nil } }
    var relayed: RelayedQueue? { if case .relayed(let relayed) = contents { relayed } else { nil } }
    var quorum: QuorumQueue? { if case .quorum(let quorum) = contents { quorum } else { nil } }

    /// Whether it is a classic queue whose messages are on this node.
    @inline(__always)
    var isLocal: Bool { if case .classic = contents { true } else { false } }

    /// The queue's messages in this node's store: the contents, or a mirror's copy of them.
    @inline(__always)
    var stored: ClassicQueue? {
        switch contents {
        case .classic(let classic): classic
        case .relayed(let relayed): relayed.copy
        case .quorum: nil
        }
    }

    /// Returns `stored`, first creating an empty copy if there is none yet. Nil for a quorum queue.
    func storedOrNew() -> ClassicQueue? {
        if let relayed, relayed.copy == nil { relayed.copy = ClassicQueue(self) }
        return stored
    }

    /// Switches a mirrored queue to a new leader, which is this node or another one. The stored messages are kept.
    func switchLeader(to leader: UInt32) {
        if leader == node.number {
            currentContents = .classic(stored ?? ClassicQueue(self))
        } else {
            currentContents = .relayed(RelayedQueue(self, on: leader, copy: stored))
        }
        // Cached routes know which queues are local.
        node.topology.invalidateRoutes()
    }

    /// The number of ready messages. For a relayed queue or a quorum queue, this is the count last reported to this
    /// node.
    var readyCount: Int {
        switch contents {
        case .classic(let classic): classic.readyCount
        case .relayed(let relayed): relayed.readyCount
        case .quorum(let quorum): quorum.readyCount
        }
    }

    // MARK: Requests

    /// Carries out a declaration of the existing queue, a deletion, a purge, a `basic.consume` or a `basic.get`.
    /// Returns nil if the answer comes later, through `Node.answer`.
    ///
    /// - Throws: The error for the client if the request is refused, for example because the queue is in exclusive use
    ///   or its home node is down.
    func carryOut(_ request: NodeRequest, from origin: Origin) throws(ProtocolException) -> NodeAnswer? {
        switch contents {
        case .classic(let classic): try classic.carryOut(request, from: origin)
        case .relayed(let relayed): try relayed.carryOut(request, from: origin)
        case .quorum(let quorum): try quorum.carryOut(request, from: origin)
        }
    }

    /// Keeps a request until `retryPostponed` is called.
    func postpone(_ request: NodeRequest, from origin: Origin) {
        postpone(PendingRequest(request: request, origin: origin, virtualHost: virtualHost))
    }

    func postpone(_ pending: PendingRequest) { postponed.append(pending) }

    /// Submits the postponed requests to the node again, in their original order.
    func retryPostponed() {
        let requests = postponed
        postponed = []
        for request in requests { node.submit(request) }
    }

    // MARK: Messages

    /// Whether a connection must not publish for now, because too many messages are on their way to this queue.
    func isBackedUp(for connection: Connection) -> Bool {
        switch contents {
        case .classic: false
        case .relayed(let relayed): relayed.isBackedUp(for: connection)
        case .quorum(let quorum): quorum.isBackedUp
        }
    }

    /// Sends an ack, requeue or discard to the queue's home node or leader. The local bookkeeping is done separately,
    /// by `Node.settle`. Returns false if the queue has forgotten the delivery, so that the settlement has no effect.
    @inline(__always) @discardableResult
    func forward(_ settlement: Settlement, of delivery: UnackedDelivery, on channel: Channel) -> Bool {
        switch contents {
        case .classic:
            // The queue is on this node, so there is nothing to send, unless it is mirrored and its leader has changed.
            guard mirroring != nil else { return true }
            let wasDeliveredHere = !delivery.entry.isRelayed
            if wasDeliveredHere { return !isStale(delivery.entry) }
            // The previous leader made the delivery, so settling it there does not affect this node's messages.
            _ = channel.settleRelayed(delivery, settlement)
            return false
        case .relayed(let relayed):
            let deliveringNode = channel.settleRelayed(delivery, settlement)
            // The settlement takes effect only if the node that made the delivery still leads the queue.
            return deliveringNode == relayed.home
        case .quorum(let quorum): return quorum.settle(delivery, settlement)
        }
    }

    /// Commits the settlements that a channel's transaction has forwarded. Returns whether the result comes later,
    /// through `TransactionEnd.partEnded`.
    func commit(_ end: TransactionEnd, of channel: Channel) -> Bool {
        switch contents {
        case .classic: false
        case .relayed(let relayed): relayed.commit(end, of: channel)
        case .quorum(let quorum): quorum.commit(end)
        }
    }

    /// Requeues a delivery (RabbitMQ, "Negative Acknowledgements": "its original position, if possible").
    func requeue(_ entry: QueueEntry) {
        var entry = entry
        // `oddTerm` has a meaning only while the message is unacknowledged.
        entry.flags = (entry.flags & ~QueueEntry.oddTerm) | QueueEntry.redelivered
        putBack(entry)
    }

    /// Puts a message back at its position, without marking it redelivered.
    func putBack(_ entry: QueueEntry) {
        // Only a classic queue on this node takes a message back, provided that it still exists and made the delivery
        // itself. Otherwise just release the message. If another node delivered it, that node requeues it.
        guard let classic, !isDeleted, !entry.isRelayed else {
            if mirroring == nil { return node.drop(entry, of: self) }
            // In a mirrored queue the current leader may still have the message, so only free it, without reporting a
            // removal to the journal or the mirrors.
            return node.store.forget(entry)
        }
        classic.putBack(entry)
    }

    // MARK: Consumers

    /// The consumers that are not cancelled. A cancelled consumer stays in `consumers` for a few ticks, and its channel
    /// may be gone by then.
    var subscribed: [Consumer] { consumers.all.filter { !$0.isCancelled } }

    /// An exclusive consumer is always the only one, so only the first needs to be checked.
    var hasExclusiveConsumer: Bool { consumers.count == 1 && consumers.first?.isExclusive == true }

    /// Whether unacknowledged deliveries or consumers refer to the queue. These references do not retain the queue, so
    /// the node must keep a deleted queue in memory until they are gone.
    @inline(__always)
    var isReferenced: Bool { unackedCount + relayedUnacked > 0 || !consumers.isEmpty }

    /// Whether an auto-delete queue has lost its last consumer (AMQP 0-9-1, `queue.declare` auto-delete).
    var isAbandoned: Bool { settings.isAutoDelete && hadConsumer && consumers.isEmpty && !isDeleted && isLocal }

    /// Whether the queue has been unused for as long as `expires` allows. Only the queue's home node or leader can
    /// tell, so this is false on every other node.
    var isUnusedTooLong: Bool {
        switch contents {
        case .classic(let classic): classic.isUnusedTooLong
        case .relayed: false
        case .quorum(let quorum): quorum.member?.isUnusedTooLong ?? false
        }
    }

    func add(_ consumer: Consumer) {
        consumers.append(consumer)
        hadConsumer = true
        resume(consumer)
    }

    /// Lets a consumer take deliveries again, once it has credit again or its connection has room.
    func resume(_ consumer: Consumer) {
        switch contents {
        case .classic(let classic): classic.resume(consumer)
        case .relayed(let relayed): relayed.resume(consumer)
        case .quorum(let quorum): quorum.resume(consumer)
        }
    }

    /// Tells the queue's home node or leader that a consumer has been cancelled while its channel stays open.
    func forwardCancel(of consumer: Consumer) {
        switch contents {
        case .classic: break
        case .relayed(let relayed): relayed.stopped(consumer)
        case .quorum(let quorum): quorum.stopped(consumer)
        }
    }

    /// Stops deliveries to a consumer. The caller removes it afterwards.
    func cancel(_ consumer: Consumer) {
        consumer.isCancelled = true
        classic?.rotation.cancelled(consumer)
    }

    func remove(_ consumer: Consumer) {
        consumers.remove(consumer)
        classic?.removed(consumer)
    }
}
