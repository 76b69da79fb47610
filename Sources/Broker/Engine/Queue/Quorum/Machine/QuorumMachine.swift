internal import DequeModule

/// The contents and consumers of a quorum queue as a function of its log: the same entries in the same order produce
/// the same state, and the same effects, on every member.
///
///     var machine = QuorumMachine(limits: limits)
///     guard machine.apply(entry.payload.bytes, effects: &effects) else { … }   // no batch: nothing changed
///     if isLeader { carryOut(effects) }
///     effects.removeAll()
///
/// It has no clock (a batch carries the leader's time) and does not know who leads. A consumer keeps its deliveries
/// when the leader changes; the new leader resends those that may have been lost (`redeliver`).
///
/// After each command waiting consumers get messages, so the result does not depend on how commands are divided into
/// batches, except for the time that a batch carries. The order is that of RabbitMQ 3.10: messages that come back from
/// consumers go before all messages that were never delivered, in the order in which they came back. In a queue without
/// a delivery limit, messages that a client requeues go to the end ("Quorum Queues": repeated requeues).
struct QuorumMachine: ~Copyable {
    var limits: QuorumLimits

    /// Messages that were never delivered, or were requeued to the end.
    var ready = EntryRing<QuorumEntry>()
    /// Messages that came back from consumers. They are delivered first.
    var returned = EntryRing<QuorumEntry>()
    /// Dropped messages that have not yet reached the queues behind the dead-letter exchange, oldest first. Dead
    /// letters are numbered consecutively, and `deadLettersTaken` is the number of the last one that has arrived.
    var deadLetters = EntryRing<QuorumEntry>()
    var deadLettersTaken: UInt64 = 0
    var batches = QuorumBatchTable()
    /// The state of each node that has sent commands, sorted by node number.
    var origins: ContiguousArray<QuorumOrigin> = []
    /// Consumers with credit, by priority and in round-robin order, and how many of them have been cancelled since.
    var rotation: Deque<QuorumConsumer> = []
    var cancelledInRotation = 0
    /// If the queue has a single active consumer, that consumer followed by the others in the order in which they
    /// subscribed.
    var succession: Deque<QuorumConsumer> = []
    /// The queue's clock: the latest time that any applied batch has carried, in milliseconds.
    var now: UInt64 = 0

    /// The total size of the bodies of ready messages, and of dead letters, in bytes.
    var readyBytes = 0
    var deadLetterBytes = 0
    var unackedCount = 0
    var unackedBytes = 0
    /// The total size of all messages in bytes, including unacknowledged ones and dead letters.
    var messageBytes = 0
    /// The number of consumers that are not cancelled, and how many of them are exclusive.
    var consumerCount = 0
    var exclusiveCount = 0
    var totals = QuorumTotals()
    /// The drops that the member has yet to add to its node's statistics. They are not part of a snapshot.
    var newDrops: DropCounts?
    /// Whether the queue may hold messages with an expiry time. If not, all expiry checks are skipped.
    var hasExpiring = false
    #if PLANTED_FAULTS
        var plantedFault: PlantedFault?
    #endif

    init(limits: QuorumLimits) { self.limits = limits }

    var readyCount: Int { ready.count + returned.count }

    /// When the first ready message expires, in milliseconds; nil if it never does. The message is dropped by the first
    /// batch whose time is at or after this.
    var nextExpiry: UInt64? {
        guard hasExpiring, let head, head.expiry != QuorumEntry.never else { return nil }
        return head.expiry
    }

    /// The approximate size of a snapshot, in bytes.
    var liveBytes: Int {
        var bytes = messageBytes + (readyCount + unackedCount + deadLetters.count) * QuorumSnapshot.entryBytes
        for origin in origins {
            bytes += QuorumSnapshot.originBytes + origin.storedAnswers.count * QuorumSnapshot.answerBytes
            bytes += (origin.consumers.count + origin.prepared.count) * QuorumSnapshot.consumerBytes
        }
        return bytes
    }

    /// Memory of messages and entries, in bytes.
    var residentBytes: Int {
        var bytes = ready.residentBytes + returned.residentBytes + deadLetters.residentBytes + batches.heldBytes
        for origin in origins {
            for consumer in origin.consumers + origin.prepared { bytes += consumer.held.residentBytes }
        }
        return bytes
    }

    // MARK: Origins

    func origin(_ node: UInt32) -> QuorumOrigin? { origins.first { $0.node == node } }

    /// The command numbers of a node's refused publishes, up to and including the command at `place`. The leader
    /// repeats them with each confirm until the node reports that it has received them, because an earlier reply may
    /// have been lost.
    func refusals(before place: QuorumEffects.Place) -> [UInt64] {
        guard let origin = origin(place.node), origin.incarnation == place.incarnation else { return [] }
        return origin.storedAnswers.filter { $0.isRefusedPublish && $0.number <= place.number }.map(\.number)
    }

    /// Returns the state of the node that sent a batch, after resetting it if the incarnation is new. Returns nil if
    /// the batch is from an earlier incarnation.
    mutating func registerSender(of header: QuorumBatchHeader, effects: inout QuorumEffects) -> QuorumOrigin? {
        guard let knownOrigin = origin(header.node) else {
            let newOrigin = QuorumOrigin(node: header.node, incarnation: header.incarnation)
            let sortedIndex = origins.firstIndex { $0.node > header.node } ?? origins.count
            origins.insert(newOrigin, at: sortedIndex)
            return newOrigin
        }
        guard header.incarnation >= knownOrigin.incarnation else { return nil }
        if header.incarnation > knownOrigin.incarnation {
            // The node has restarted, so its consumers are gone and their deliveries can go to others.
            endConsumers(of: knownOrigin)
            knownOrigin.begin(header.incarnation)
            serve(effects: &effects)
        }
        return knownOrigin
    }

    // MARK: Messages

    /// The message that is delivered next. Messages that came back from consumers go first.
    var head: QuorumEntry? {
        if !returned.isEmpty { return returned.first }
        return ready.isEmpty ? nil : ready.first
    }

    /// The number of dead letters that count towards the queue's length; see `QuorumLimits.keepsDeadLetters`.
    var keptCount: Int { limits.keepsDeadLetters ? deadLetters.count : 0 }

    /// Whether the queue refuses one more message. With `needsRoom` a full queue refuses it even if it would normally
    /// drop its oldest message.
    @inline(__always)
    func refuses(bodyBytes: Int, needsRoom: Bool = false) -> Bool {
        guard limits.rejectsPublishes || needsRoom else { return false }
        #if PLANTED_FAULTS
            if plantedFault == .promiseRoomTwice, needsRoom { return false }
        #endif
        // A waiting consumer would take the message at once, so it needs no room. That does not hold while dead letters
        // are being kept, because the consumer could reject the message and add to them.
        let waitingConsumerCount = rotation.count &- cancelledInRotation
        let hasWaitingConsumer = waitingConsumerCount != 0
        if hasWaitingConsumer, keptCount == 0 { return false }
        let keptBytes = limits.keepsDeadLetters ? deadLetterBytes : 0
        return limits.isOver(count: readyCount + keptCount + 1, bytes: readyBytes &+ keptBytes &+ bodyBytes)
    }

    /// Removes and returns `head`; nil if no message is ready.
    @inline(__always)
    mutating func removeHead() -> QuorumEntry? {
        let entry: QuorumEntry
        if !returned.isEmpty {
            entry = returned.first
            returned.removeFirst()
        } else if !ready.isEmpty {
            entry = ready.first
            ready.removeFirst()
        } else {
            return nil
        }
        readyBytes &-= Int(entry.bodyBytes)
        return entry
    }

    /// Frees a message that has left the queue permanently.
    @inline(__always)
    mutating func release(_ entry: QuorumEntry) {
        messageBytes &-= Int(entry.byteCount)
        batches.release(entry.batch)
    }

    /// Removes a message that was not acknowledged. It becomes a dead letter if the queue has a dead-letter exchange,
    /// and is freed otherwise.
    mutating func drop(_ entry: QuorumEntry, _ reason: QuorumDropReason) {
        totals.dropped &+= 1
        guard limits.deadLetters else {
            var drops = newDrops ?? DropCounts()
            drops.count(DeathReason(reason))
            newDrops = drops
            return release(entry)
        }
        deadLetters.append(entry.dropped(reason))
        deadLetterBytes &+= Int(entry.bodyBytes)
    }

    /// Frees the dead letters up to `number`, because they have reached their target queues.
    mutating func deadLettersTaken(upTo number: UInt64) {
        while deadLettersTaken < number, !deadLetters.isEmpty {
            deadLetterBytes &-= Int(deadLetters.first.bodyBytes)
            release(deadLetters.first)
            deadLetters.removeFirst()
            deadLettersTaken += 1
        }
    }

    /// Requeues a message that a consumer did not acknowledge: at the back of the queue if `toEnd` is set, otherwise
    /// ahead of the undelivered messages. Only returns caused by a client count towards the delivery limit, and a
    /// message over that limit is dropped instead, unless the limits are suspended because they may still change.
    mutating func takeBack(_ entry: QuorumEntry, toEnd: Bool, _ cause: QuorumReturn = .client) {
        var entry = entry
        switch cause {
        case .client:
            if entry.deliveryCount < .max { entry.deliveryCount += 1 }
            if let limit = limits.deliveryLimit, entry.deliveryCount > limit, !limits.isSuspended {
                return drop(entry, .deliveryLimit)
            }
        // A count of at least 1 marks the next delivery as redelivered.
        case .lost: entry.deliveryCount = max(entry.deliveryCount, 1)
        }
        if toEnd { ready.append(entry) } else { returned.append(entry) }
        readyBytes &+= Int(entry.bodyBytes)
    }

    /// Drops expired messages from the head of the queue, and stops at the first one that has not expired.
    @inline(never)
    mutating func dropExpired() {
        while let head, head.expiry <= now, let entry = removeHead() { drop(entry, .expired) }
        if readyCount == 0, unackedCount == 0 { hasExpiring = false }
    }

    /// Drops messages from the head until the queue is within its length limit, but no more than `count`.
    @inline(never)
    mutating func dropOverLength(atMost count: Int = .max) {
        var remaining = count
        while remaining > 0, limits.isOver(count: readyCount, bytes: readyBytes), let entry = removeHead() {
            drop(entry, .maxLength)
            remaining -= 1
        }
    }
}
