internal import WarrenJournal

/// The messages of a classic queue in this node's store, and their delivery. On a mirror, this object holds the
/// mirror's copy and delivers nothing.
///
/// Each message has two numbers that never change. Its arrival number gives the order of enqueueing, and its sequence
/// gives the order of delivery. The two are equal unless the queue has priorities; see `QueueEntry.sequence`.
///
/// All sequences in `sorted` are lower than those in `ready`.
final class ClassicQueue {
    unowned let queue: Queue
    /// Unowned: the node outlives everything it owns.
    unowned(unsafe) let node: Node

    /// The highest priority that the queue supports; 0 if it has no priorities.
    let maxPriority: UInt8
    /// For each level of a queue with priorities, the highest sequence that has been taken out of the queue.
    private(set) var takenUpTo: [UInt64]

    /// Messages that were never delivered.
    @exclusivity(unchecked) var ready = EntryRing<QueueEntry>()
    /// Requeued messages, which are delivered before those in `ready`. A mirror and a queue with priorities keep all
    /// their messages here.
    @exclusivity(unchecked) var sorted = SortedEntries()
    /// Rejected messages that wait to be dead-lettered, and expired ones that would hold up consumers meanwhile.
    @exclusivity(unchecked) var rejected = SortedEntries()
    /// The sequence of the most recently enqueued message.
    @exclusivity(unchecked) var lastSequence: UInt64 = 0
    /// Bytes of the bodies of ready messages.
    @exclusivity(unchecked) private(set) var readyBytes = 0
    /// The part of `readyBytes` that belongs to persistent messages.
    @exclusivity(unchecked) private(set) var readyPersistentBytes = 0
    /// The number of ready messages that are cold, which means that they are only on disk.
    @exclusivity(unchecked) var coldReady = 0
    /// The messages that unfinished commits have put into the queue.
    @exclusivity(unchecked) var openCommits = OpenCommits()
    /// The highest arrival number of any message that was delivered or marked as redelivered since the node started. A
    /// mirror stores the number that its leader has reported.
    @exclusivity(unchecked) var deliveredUpTo: UInt64 = 0
    /// Messages up to this arrival number are delivered with the `redelivered` flag, because a client may have received
    /// them before a restart or from an earlier leader. Deliveries are not recorded durably, so it is unknown which of
    /// them were really delivered (RabbitMQ, "Reliability Guide").
    @exclusivity(unchecked) var markedUpTo: UInt64 = 0

    @exclusivity(unchecked) var rotation: ConsumerRotation
    /// Whether the queue is in the node's list of queues that have something to deliver.
    @exclusivity(unchecked) var isScheduled = false
    /// Whether the queue is in the node's list of queues that exceed their length limit.
    private(set) var isScheduledForTrimming = false
    /// Whether requeued messages have taken the queue over its length limit. A new message goes to a waiting consumer
    /// before the limit applies, but for a requeued one the limit applies first, as in RabbitMQ.
    @exclusivity(unchecked) private var isOverLengthByRequeue = false

    /// Set if this node leads a mirrored queue.
    @exclusivity(unchecked) var mirrorLeader: MirrorLeader?
    /// Set if this node mirrors the queue.
    var mirror: Mirror?

    var reading = ReadAhead()
    /// The progress of eviction, for each priority level.
    var eviction: [EvictionProgress]
    var deadLettering = DeadLetterWait()

    /// Whether the queue may hold messages with an expiry time. If not, all expiry checks are skipped.
    @exclusivity(unchecked) var hasExpiring = false
    /// The deadline of the timer for message expiry; nil if no such timer is set.
    var watchedExpiry: Instant?
    /// The time at which a message arrived in the empty queue while a consumer was waiting. Until that consumer has had
    /// its turn, expiry is judged by this time. Otherwise a message with a TTL of 0 would never be delivered.
    @exclusivity(unchecked) var arrivalForConsumer: Instant?
    /// When the queue was last used, which is when its `x-expires` countdown began.
    var lastUsed: Instant
    /// When the `expires` limit is checked next. A timer that fires before this time belongs to an old limit and is
    /// ignored.
    var watchedUse: Instant?

    init(_ queue: Queue) {
        self.queue = queue
        node = queue.node
        lastUsed = queue.node.now
        maxPriority = queue.settings.maxPriority
        takenUpTo = maxPriority == 0 ? [] : Array(repeating: 0, count: Int(maxPriority) + 1)
        eviction = Array(repeating: EvictionProgress(), count: Int(maxPriority) + 1)
        rotation = ConsumerRotation(isSingle: queue.settings.hasSingleActiveConsumer)
    }

    var limits: QueueLimits { queue.limits }
    /// The memory that the queue's entries take, in bytes, without the messages themselves.
    var residentBytes: Int { ready.residentBytes + sorted.residentBytes + rejected.residentBytes }
    var readyCount: Int { ready.count + sorted.count }
    var lastArrival: UInt64 { QueueEntry.arrival(of: lastSequence) }

    /// Makes sure that new messages get higher arrival numbers than the message with this sequence.
    func raiseLastSequence(to sequence: UInt64) { lastSequence = max(lastArrival, QueueEntry.arrival(of: sequence)) }

    /// Marks all messages enqueued so far as redelivered.
    func markAllRedelivered() { markedUpTo = lastArrival }

    /// Marks the most recently enqueued message as redelivered, and counts it as possibly delivered.
    func markLastRedelivered() {
        _ = update(lastSequence) { entry in
            var markedEntry = entry
            markedEntry.flags |= QueueEntry.redelivered
            return markedEntry
        }
        deliveredUpTo = lastArrival
    }

    @inline(__always)
    func addBytes(of entry: QueueEntry) {
        readyBytes &+= Int(entry.bodyBytes)
        readyPersistentBytes &+= entry.persistentBytes
    }

    @inline(__always)
    func subtractBytes(of entry: QueueEntry) {
        readyBytes &-= Int(entry.bodyBytes)
        readyPersistentBytes &-= entry.persistentBytes
    }

    // MARK: Messages in

    /// Appends a message. The caller must already have retained the record for this queue. Called by `Queue.enqueue`.
    @inline(__always)
    func append(_ record: RecordPosition, bodyBytes: UInt32, flags: UInt32, expiry: UInt64) {
        lastSequence = maxPriority == 0 ? lastSequence &+ 1 : nextSequence(byPriorityOf: record)
        let entry = QueueEntry(
            sequence: lastSequence, record: record, bodyBytes: bodyBytes, flags: flags, expiry: expiry)
        if maxPriority == 0 { ready.append(entry) } else { sorted.insert(entry) }
        addBytes(of: entry)
        if let mirrorLeader { mirrorLeader.enqueued(entry) }
        if expiry != QueueEntry.never { noteExpiring() }
        guard !isScheduled else { return }
        schedule()
        // The queue is scheduled only if a consumer is waiting. If this is the sole message, it goes to that consumer
        // even with a TTL of 0.
        if isScheduled, readyCount == 1 { arrivalForConsumer = node.now }
    }

    /// Makes a message that was taken out of the queue ready again, at its original position. Also rechecks the length
    /// limit and the expiry timer, and schedules deliveries.
    func putBack(_ entry: QueueEntry) {
        sorted.insert(entry)
        if let mirrorLeader { mirrorLeader.returned(entry) }
        addBytes(of: entry)
        if entry.isCold { coldReady += 1 } else { revisitForEviction(entry) }
        checkLengthLimit()
        // If the queue is now too long, `deliver` must drop its oldest messages before it delivers any.
        isOverLengthByRequeue = isScheduledForTrimming
        if entry.expiry != QueueEntry.never { noteExpiring() }
        if !isScheduled { schedule() }
    }

    // MARK: Limits

    /// Whether one more message would take the queue over its limit.
    func isFull(forBodyBytes bodyBytes: Int) -> Bool {
        limits.isOver(count: readyCount + 1, bytes: readyBytes &+ bodyBytes)
    }

    /// Whether the queue refuses a new message of this size because it is full (RabbitMQ, "Queue Length Limit":
    /// reject-publish).
    func refuses(bodyBytes: Int) -> Bool {
        guard limits.rejectsPublishes else { return false }
        let hasWaitingConsumers = rotation.activeCount != 0
        // Those consumers take the ready messages in this tick, so only the new message counts against the limit.
        if hasWaitingConsumers { return limits.isOver(count: 1, bytes: bodyBytes) }
        return isFull(forBodyBytes: bodyBytes)
    }

    /// Lets a full `reject-publish` queue deliver to its waiting consumers at once, instead of later in the tick.
    ///
    /// Call this before `refuses`, which assumes that waiting consumers will empty the queue. Delivering shows which of
    /// them have run out of credit. Otherwise they would all still count as waiting, and the full queue would accept
    /// every publish of one socket read.
    func makeRoom(forBodyBytes bodyBytes: Int) {
        guard limits.rejectsPublishes, isFull(forBodyBytes: bodyBytes) else { return }
        var budget = Limits.deliveriesPerTurn
        deliverWaiting(budget: &budget)
        // Drop messages with a TTL of 0 that no consumer has taken, so that they do not take up room.
        if hasExpiring, rotation.activeCount == 0 { _ = dropExpired(includingNow: true) }
    }

    /// Whether the oldest messages must be dropped to meet the length limit. Messages of unfinished commits do not
    /// count. Always false for a queue that rejects publishes instead, and for a mirror, whose leader does the
    /// dropping.
    private var isOverLength: Bool {
        !limits.rejectsPublishes && queue.isLocal
            && limits.isOver(count: readyCount - openCommits.count, bytes: readyBytes - openCommits.bytes)
    }

    /// Whether any messages are waiting to be dead-lettered: rejected ones, or ready ones up to `arrival` that have
    /// expired or exceed the length limit.
    func isDeadLettering(through arrival: UInt64) -> Bool {
        guard queue.deadLetters != nil else { return false }
        guard rejected.isEmpty else { return true }
        return mustDropHead(through: arrival)
    }

    /// Whether the first message has expired or exceeds the length limit, and arrived no later than `arrival`.
    func mustDropHead(through arrival: UInt64) -> Bool {
        guard let head = firstEntry, head.arrival <= arrival else { return false }
        return isOverLength || head.expiry < node.now.nanoseconds
    }

    /// The arrival number of the newest message that must be dead-lettered now, because it has expired or exceeds the
    /// length limit; 0 if there is none.
    var lastArrivalToDeadLetter: UInt64 {
        guard queue.deadLetters != nil else { return 0 }
        var highestArrival: UInt64 = 0
        var remainingCount = readyCount - openCommits.count
        var remainingBytes = readyBytes - openCommits.bytes
        /// Counts a message as removed if it must be dead-lettered. Returns false if it stays in the queue.
        func countIfDead(_ entry: QueueEntry) -> Bool {
            let dropsHead = !limits.rejectsPublishes
            let isSurplus = dropsHead && limits.isOver(count: remainingCount, bytes: remainingBytes)
            guard isSurplus || entry.expiry < node.now.nanoseconds else { return false }
            highestArrival = max(highestArrival, entry.arrival)
            remainingCount -= 1
            remainingBytes -= Int(entry.bodyBytes)
            return true
        }
        let areAllSortedDead = sorted.visit(limit: .max) { countIfDead($0) }
        guard areAllSortedDead else { return highestArrival }
        var index = 0
        while index < ready.count, countIfDead(ready[index]) { index += 1 }
        return highestArrival
    }

    /// If the queue exceeds its length limit, asks the node to drop the oldest messages after this tick's deliveries.
    @inline(never)
    func checkLengthLimit() {
        guard !isScheduledForTrimming, limits.limitsLength, isOverLength else { return }
        isScheduledForTrimming = true
        node.work.add(overLength: queue)
    }

    /// Drops or dead-letters the oldest messages until the queue is within its length limit. Each message reduces
    /// `budget` by one. Returns false if the budget ran out first, so that the caller must call again.
    func dropHead(budget: inout Int) -> Bool {
        while isOverLength, budget > 0 {
            // Stop if the first message cannot be dead-lettered yet. `checkLengthLimit` is called again once it can be.
            guard canDropHead() else { break }
            guard let entry = removeFirst() else { break }
            node.deadLetter(entry, of: queue, .maxLength)
            budget -= 1
        }
        // Update the timer, because the new head may expire earlier than the dropped messages.
        if hasExpiring { setTimerForHeadExpiry() }
        let hasRunOutOfBudget = isOverLength && budget <= 0
        if hasRunOutOfBudget { return false }
        isScheduledForTrimming = false
        isOverLengthByRequeue = false
        return true
    }

    // MARK: Messages out

    /// Removes and returns the next message to deliver, after dropping any expired ones before it. Returns nil if no
    /// message can be delivered now.
    func popFirst() -> QueueEntry? {
        if isHeldBack { return nil }
        if hasExpiring, !dropExpired() { return nil }
        if coldReady > 0, !ensureHeadIsLoaded() { return nil }
        guard var entry = removeFirst() else { return nil }
        #if PLANTED_FAULTS
            if node.plantedFault == .forgetMarks { markedUpTo = 0 }
        #endif
        // A client may have received this message before a restart, or from an earlier leader.
        if entry.arrival <= markedUpTo { entry.flags |= QueueEntry.redelivered }
        // Update the timer, because the new head may expire earlier than this message.
        if hasExpiring { setTimerForHeadExpiry() }
        return entry
    }

    /// The ready message that is next in line; nil if there is none.
    var firstEntry: QueueEntry? { sorted.first ?? (ready.isEmpty ? nil : ready.first) }

    /// Removes and returns the first ready message, even if it is cold or has expired. For a delivery, call this
    /// queue's `popFirst` instead.
    func removeFirst() -> QueueEntry? {
        let entry: QueueEntry
        if let sortedEntry = sorted.popFirst() {
            entry = sortedEntry
            // Record how far this priority level has been taken, so that requeued messages can be told from new ones.
            if maxPriority > 0 { takenUpTo[level(of: entry)] = max(takenUpTo[level(of: entry)], entry.sequence) }
        } else if !ready.isEmpty {
            entry = ready.first
            ready.removeFirst()
        } else {
            return nil
        }
        subtractBytes(of: entry)
        if entry.isCold { coldReady -= 1 }
        return entry
    }

    /// Removes all ready messages. The queue is empty at once, but their memory is freed over several ticks.
    func discardReady() {
        if queue.isDeleted {
            // A deleted queue also gives up the messages that still wait to be dead-lettered. A purge keeps them.
            dropRejected()
        } else {
            // The queue lives on, so its mirrors and the journal must learn of the purge.
            mirrorLeader?.purged(readyRanges, countThrough: { arrival in readyCount(through: arrival) })
            node.store.journalPurge(of: self)
        }
        var removed = RemovedEntries(ready: EntryRing(), sorted: SortedEntries())
        // Move the entries out without copying them, which leaves the queue empty.
        swap(&removed.ready, &ready)
        swap(&removed.sorted, &sorted)
        readyBytes = 0
        readyPersistentBytes = 0
        coldReady = 0
        if removed.count > 0 { node.scheduleTask(.release(PendingRelease(removed))) }
    }

    // MARK: Deliveries

    /// Puts a consumer back into the rotation, so that it gets deliveries again.
    func resume(_ consumer: Consumer) {
        let wasAdded = rotation.add(consumer)
        if wasAdded, !isScheduled { schedule() }
    }

    /// Called when a consumer has left the queue. Restarts the `x-expires` countdown. If it was the single active
    /// consumer, the oldest consumer with the highest priority takes over.
    func removed(_ consumer: Consumer) {
        touch()
        let wasSingleActive = rotation.removed(consumer)
        guard wasSingleActive else { return }
        func hasHigherPriority(_ left: Consumer, _ right: Consumer) -> Bool { left.priority > right.priority }
        // `min` returns the consumer that sorts first. In a tie, that is the oldest one.
        if let successor = queue.subscribed.min(by: hasHigherPriority) { resume(successor) }
    }

    /// Asks the node to call `deliver` in the next tick, if there are messages and consumers.
    @inline(never)
    func schedule() {
        guard rotation.activeCount > 0, readyCount > 0, !queue.isDeleted else { return }
        isScheduled = true
        node.schedule(queue)
    }

    /// Whether the queue must not deliver for now; see `MirrorLeader.isHoldingBack`.
    @inline(__always)
    var isHeldBack: Bool { mirrorLeader?.isHoldingBack ?? false }

    /// Delivers up to `budget` messages to the consumers in turn, until no message is left or no consumer has both
    /// credit and space in its connection's buffer. Returns what is left of the budget; 0 means that there may be more
    /// to do.
    func deliver(budget: Int) -> Int {
        defer { arrivalForConsumer = nil }
        if isHeldBack { return budget }
        var budget = budget
        // After a requeue, the length limit applies before any delivery, as in RabbitMQ.
        if isOverLengthByRequeue { _ = dropHead(budget: &budget) }
        // An expired message that cannot be dropped yet blocks the head. Deliveries resume once it is gone.
        if hasExpiring, !dropExpired() { return budget }
        while budget > 0, readyCount > 0, let consumer = rotation.next() {
            // Several consumers take turns with one message each. A sole consumer gets as many as it can take.
            let turnLength = rotation.activeCount == 1 ? budget : 1
            let deliveredCount = deliverRun(to: consumer, limit: turnLength)
            // Nothing was delivered, because dropping expired messages used up the tick's budget or the first message
            // is being read from disk. Deliveries resume later.
            if deliveredCount == 0 { break }
            budget -= deliveredCount
            rotation.advance()
        }
        return budget
    }

    /// Gives waiting consumers a turn ahead of the tick's deliveries, and subtracts the delivered messages from
    /// `budget`.
    func deliverWaiting(budget: inout Int) {
        guard isScheduled else { return }
        let share = min(budget, Limits.deliveriesPerTurn)
        let unusedShare = deliver(budget: share)
        budget -= share - unusedShare
        // If a consumer is still waiting, the next message must reach it even with a TTL of 0. Set the arrival time
        // for that message here, because `append` does not set it while the queue is scheduled.
        if readyCount == 0, rotation.activeCount > 0 { arrivalForConsumer = node.now }
    }

    /// Delivers up to `limit` messages to one consumer, for as long as it has credit and its channel can send. Updates
    /// the statistics, and returns the number of messages delivered.
    private func deliverRun(to consumer: Consumer, limit: Int) -> Int {
        // Each use of an unowned reference costs two atomic operations: read them once.
        let channel: Channel = consumer.channel
        let queue: Queue = queue
        var deliveredCount = 0
        while deliveredCount < limit, consumer.hasCredit(on: channel), channel.canTakeDelivery, let entry = popFirst() {
            channel.deliver(entry, from: queue, to: consumer)
            deliveredCount += 1
        }
        if deliveredCount > 0 {
            consumer.wasServed = true
            consumer.lastTag = channel.lastDeliveryTag
        }
        if consumer.isAutomaticAck {
            queue.counters.deliverNoAck &+= UInt64(deliveredCount)
        } else {
            queue.counters.deliver &+= UInt64(deliveredCount)
        }
        return deliveredCount
    }
}

/// Messages of a purged or deleted queue that are still to be released.
struct RemovedEntries: ~Copyable {
    var ready: EntryRing<QueueEntry>
    var sorted: SortedEntries

    var count: Int { ready.count + sorted.count }
}

extension Queue {
    /// Appends a message to a local queue. The caller must already have retained the record for this queue.
    @inline(__always)
    func enqueue(_ record: RecordPosition, bodyBytes: UInt32, flags: UInt32, expiry ownExpiry: UInt64) {
        guard let classic else { preconditionFailure("`Node.publish` gives only local queues a record") }
        counters.publish &+= 1
        let expiryWithQueueTTL = expiry(of: ownExpiry)
        classic.append(record, bodyBytes: bodyBytes, flags: flags, expiry: expiryWithQueueTTL)
        if limits.limitsLength { classic.checkLengthLimit() }
    }

    /// The expiry of a new message: the earlier of its own expiry and the end of the queue's message TTL.
    @inline(__always)
    func expiry(of expiry: UInt64) -> UInt64 {
        guard let lifetime = limits.messageTTL else { return expiry }
        return min(expiry, node.now.advanced(milliseconds: lifetime).nanoseconds)
    }
}
