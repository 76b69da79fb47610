internal import AMQP
internal import DequeModule
internal import Journal

/// A queue and its consumers, which are served in turn.
///
/// A message keeps its sequence for life. `ready` holds messages that were never delivered, `returned` those that came
/// back. `returned` is delivered first: its sequences are lower than all in `ready`.
final class ClassicQueue {
    /// Metadata index of the declaration. A queue that is deleted and declared again gets a new id.
    let id: UInt64
    let name: String
    /// Refers to its queues, too, until they are deleted or the node ends.
    let virtualHost: VirtualHost
    let settings: QueueDefinition
    /// Limits from the queue's arguments and its policy.
    var limits: QueueLimits
    var policyChoice = PolicyChoice()
    /// Dead-letter exchange and routing key, also if the contents are on another node; nil without an exchange.
    var deadLetterTarget: DeadLetterTarget?
    /// The same, but nil if the contents are elsewhere, because only the home node dead-letters, or if the queue is
    /// deleted: its messages end with it.
    var deadLetters: DeadLetterTarget? { isRemote || isDeleted ? nil : deadLetterTarget }
    /// Rejected messages that wait to be dead-lettered.
    @exclusivity(unchecked) var dying = SortedEntries()
    /// When to retry dead-lettering.
    var deathDeadline: Instant?
    /// What a deletion waits for: the dead letters up to a sequence, but only until a deadline.
    var deletionWait: (sequence: UInt64, deadline: Instant)?
    var isFetchingDying = false
    /// Whether `goOnDying` will be called once a chunk has been read.
    var isReadingChunks = false
    /// Whether the contents are on another node or in a quorum queue. Then this object holds only the name, the
    /// bindings and the consumers of this node's clients.
    private(set) var isRemote: Bool
    /// Gives access to contents that are not in this object; nil if they are.
    @exclusivity(unchecked) private(set) var distant: (any DistantQueue)?
    /// Leader and mirrors according to the metadata; nil if the queue has never had mirrors.
    var mirroring: QueueMirroring?
    /// State of the leader, if this node leads a mirrored queue.
    @exclusivity(unchecked) var mirrors: MirrorLeader?
    /// State of the mirror, if this node mirrors the queue.
    var copy: MirrorCopy?
    /// Unacknowledged deliveries of this node's clients that this queue does not count: another node delivered them, or
    /// this node did when it led the queue before.
    @exclusivity(unchecked) var foreignUnacked = 0
    /// Flag for deliveries of this node's current term as leader: 0 or `QueueEntry.oddTerm`. It changes when the node
    /// stops leading.
    @exclusivity(unchecked) var termFlag: UInt32 = 0
    /// Messages for `basic.get` whose answer waits for a long body on the client's channel, and messages that the
    /// control plane reads and puts back.
    var heldGets = 0
    /// Deletions that the home node has carried out, answered once this node applies them too.
    var deletionsAwaited: [(origin: Origin, answer: Answer)] = []
    /// Unowned: the node outlives everything it owns.
    unowned(unsafe) let node: Node

    @exclusivity(unchecked) var ready = EntryRing<QueueEntry>()
    @exclusivity(unchecked) var returned = SortedEntries()
    @exclusivity(unchecked) var lastSequence: UInt64 = 0
    /// Bytes of the bodies of ready messages.
    @exclusivity(unchecked) var readyBytes = 0
    /// Cold ready messages: on disk, not in memory.
    @exclusivity(unchecked) var coldReady = 0
    /// Messages up to this sequence have been checked for reading back.
    var lookedUpTo: UInt64 = 0
    /// Most messages to read back in the next run.
    var fetchCount = Limits.fetchedFirst
    var isFetching = false
    /// Requests that wait until the first message can be delivered, and deletions that wait for dead letters.
    var waitingForHead: [(request: Request, origin: Origin)] = []
    /// Messages up to this sequence have been checked for cooling.
    var cooledUpTo: UInt64 = 0
    /// `lastSequence` when everything that can be cooled was; nothing to do until it changes.
    var cooledWith: UInt64?
    /// Messages up to this sequence are in the journal, if they can be.
    var spilledUpTo: UInt64 = 0
    /// Bytes of messages that came back to the queue, or came late to a mirror, when later ones had already been checked.
    /// If they are many, `spilledUpTo` and `cooledUpTo` go back to the head.
    var lateBytes = 0
    /// Messages in `ready` up to this sequence need not be checked again then: the late ones are all in `returned`.
    var readyCooledUpTo: UInt64 = 0
    /// Highest delivered sequence of a message that survives a restart.
    @exclusivity(unchecked) var deliveredUpTo: UInt64 = 0
    /// Whether that sequence is still to be journaled.
    @exclusivity(unchecked) var isDeliveryNoted = false
    /// Deliveries that channels hold unacknowledged.
    @exclusivity(unchecked) var unackedCount = 0
    @exclusivity(unchecked) var unackedBytes = 0
    @exclusivity(unchecked) var counters = MessageCounters()
    var readings = Readings(MessageCounters())

    private(set) var consumers = SlotList<Consumer>(\.queuePosition)
    /// Consumers with credit, in round-robin order.
    @exclusivity(unchecked) private var round = Deque<Consumer>()
    /// Cancelled consumers that are still in `round`.
    @exclusivity(unchecked) private var cancelledInRound = 0
    /// The consumers that get deliveries. A cancelled consumer stays in `consumers` for some ticks, and its channel may be
    /// gone by then.
    var activeConsumers: [Consumer] { consumers.all.filter { !$0.isCancelled } }
    /// Whether the only consumer subscribed as exclusive.
    var hasExclusiveConsumer: Bool { consumers.count == 1 && consumers.first?.isExclusive == true }
    /// Whether unacknowledged deliveries or consumers name the queue. They do not keep it alive.
    @inline(__always)
    var isNamed: Bool { unackedCount + foreignUnacked > 0 || !consumers.isEmpty }
    /// Consumers in the round, cancelled ones included; for tests.
    var roundLength: Int { round.count }
    private var isAnyoneReady: Bool { round.count > cancelledInRound }
    private var hadConsumer = false

    /// Whether there may be messages that expire; without any, expiry costs nothing.
    @exclusivity(unchecked) var hasExpiring = false
    var watchedExpiry: Instant?

    var lastUsed: Instant
    /// When the `expires` limit is checked next. An earlier timer belongs to an old limit and is ignored.
    var watchedUse: Instant?
    /// In the node's list of queues that are over their length.
    private var isNotedOverLength = false
    /// What commits that are not complete have put into the queue.
    @exclusivity(unchecked) var openCommits = OpenCommits()
    /// In the node's list of queues that have something to deliver.
    @exclusivity(unchecked) var isScheduled = false
    @exclusivity(unchecked) var isDeleted = false
    /// Its place in the node's list of queues.
    var listPosition = 0

    init(id: UInt64, name: String, virtualHost: VirtualHost, settings: QueueDefinition, node: Node) {
        self.id = id
        self.name = name
        self.virtualHost = virtualHost
        self.settings = settings
        // The arguments were checked when the queue was declared.
        limits = (try? QueueLimits(settings.arguments, queue: name, virtualHost: virtualHost.name)) ?? .none
        self.node = node
        isRemote = settings.isQuorum || settings.home.map { $0.node != node.cluster?.configuration.node } ?? false
        deadLetterTarget = try? DeadLetterTarget(settings.arguments, queue: name, virtualHost: virtualHost.name)
        lastUsed = node.now
        if settings.isQuorum {
            let target = deadLetterTarget
            distant = QuorumQueue(
                self, QuorumSettings(settings, limits, deadLetters: target), deadLetters: target, node: node)
        } else if isRemote, let home = settings.home {
            distant = RelayedQueue(self, on: home.node, node: node)
        }
    }

    /// Switches this node to holding the contents, or to relaying to the home node.
    func setRole(leads: Bool) {
        isRemote = !leads
        distant = leads ? nil : home.map { RelayedQueue(self, on: $0.node, node: node) }
        node.topologyVersion += 1
    }

    /// Whether the queue and its persistent messages survive a restart. An exclusive queue ends with its connection.
    var isDurable: Bool { settings.isDurable && settings.exclusiveOwner == nil }

    /// Memory of its entries, in bytes.
    var residentBytes: Int { ready.residentBytes + returned.residentBytes + dying.residentBytes }
    var readyCount: Int { ready.count + returned.count }

    // MARK: Messages in

    /// Appends a message whose record already counts this queue's reference.
    @inline(__always)
    func enqueue(_ record: RecordPosition, bodyBytes: UInt32, flags: UInt32, expiry: UInt64) {
        lastSequence &+= 1
        let expiry = self.expiry(of: expiry)
        ready.append(
            QueueEntry(
                sequence: lastSequence, record: record, bodyBytes: bodyBytes, flags: flags, expiry: expiry))
        readyBytes &+= Int(bodyBytes)
        counters.publish &+= 1
        if let mirrors { mirrors.enqueued(ready[ready.count - 1]) }
        if expiry != QueueEntry.never { noteExpiring() }
        if limits.limitsLength { noteLength() }
        if !isScheduled { schedule() }
    }

    /// When a message that arrives now expires: at its own time or after the queue's message TTL, whichever is earlier.
    @inline(__always)
    func expiry(of expiry: UInt64) -> UInt64 {
        guard let lifetime = limits.messageTTL else { return expiry }
        return min(expiry, node.now.advanced(milliseconds: lifetime).nanoseconds)
    }

    // MARK: Limits

    /// Whether a message of so many bytes is refused: no consumer waits for it, and with it the queue would be over
    /// its limit (RabbitMQ, "Queue Length Limit": reject-publish).
    func refuses(bodyBytes: Int) -> Bool {
        limits.rejectsPublishes && !isAnyoneReady
            && limits.isOver(count: readyCount + 1, bytes: readyBytes &+ bodyBytes)
    }

    /// Whether the oldest messages must go. A queue that refuses publishes keeps them, also when commits and requeued
    /// messages have made it longer than its limit. A mirror leaves that to its leader.
    private var isOverLength: Bool {
        !limits.rejectsPublishes && !isRemote
            && limits.isOver(count: readyCount - openCommits.count, bytes: readyBytes - openCommits.bytes)
    }

    /// Whether rejected messages wait to be dead-lettered, or expired and surplus ones up to a sequence.
    func isDeadLettering(through last: UInt64) -> Bool {
        guard deadLetters != nil else { return false }
        guard dying.isEmpty else { return true }
        guard let head = firstEntry, head.sequence <= last else { return false }
        return isOverLength || head.expiry < node.now.nanoseconds
    }

    /// The last of the expired and surplus messages at the head that wait to be dead-lettered; 0 if there are none.
    var lastDead: UInt64 {
        guard deadLetters != nil else { return 0 }
        var last: UInt64 = 0
        var count = readyCount - openCommits.count
        var bytes = readyBytes - openCommits.bytes
        func isDead(_ entry: QueueEntry) -> Bool {
            let isSurplus = !limits.rejectsPublishes && limits.isOver(count: count, bytes: bytes)
            guard isSurplus || entry.expiry < node.now.nanoseconds else { return false }
            last = entry.sequence
            count -= 1
            bytes -= Int(entry.bodyBytes)
            return true
        }
        guard returned.visit(limit: .max, { isDead($0) }) else { return last }
        var place = 0
        while place < ready.count, isDead(ready[place]) { place += 1 }
        return last
    }

    @inline(never)
    func noteLength() {
        guard !isNotedOverLength, isOverLength else { return }
        isNotedOverLength = true
        node.noteOverLength(self)
    }

    /// Drops the oldest messages until the queue is within its length, at most `budget` of them; returns whether it is.
    func dropHead(budget: inout Int) -> Bool {
        while isOverLength, budget > 0 {
            // The first message cannot be dead-lettered yet. The queue is noted again when it can.
            guard mayHeadDie() else { break }
            guard let entry = removeFirst() else { break }
            node.die(entry, of: self, .maxLength)
            budget -= 1
        }
        // The next message may expire earlier than the dropped ones.
        if hasExpiring { watchHead() }
        guard !isOverLength || budget > 0 else { return false }
        isNotedOverLength = false
        return true
    }

    /// Requeues a delivery (RabbitMQ, "Negative Acknowledgements": "its original position, if possible").
    func requeue(_ entry: QueueEntry) {
        var entry = entry
        entry.flags = entry.flags & ~QueueEntry.oddTerm | QueueEntry.redelivered
        putBack(entry)
    }

    // MARK: Messages out

    /// The next message in order, if any. Expired ones before it are dropped.
    func takeFirst() -> QueueEntry? {
        if isHeldBack { return nil }
        if hasExpiring, !dropExpired() { return nil }
        if coldReady > 0, !prepareHead() { return nil }
        let entry = removeFirst()
        // The next message may expire earlier than this one.
        if hasExpiring { watchHead() }
        return entry
    }

    var firstEntry: QueueEntry? { returned.first ?? (ready.isEmpty ? nil : ready.first) }

    func removeFirst() -> QueueEntry? {
        let entry: QueueEntry
        if let back = returned.popFirst() {
            entry = back
        } else if !ready.isEmpty {
            entry = ready.first
            ready.removeFirst()
        } else {
            return nil
        }
        readyBytes &-= Int(entry.bodyBytes)
        if entry.isCold { coldReady -= 1 }
        return entry
    }

    /// Puts a message back at its position, without marking it redelivered.
    func putBack(_ entry: QueueEntry) {
        // Another node requeues its own deliveries, and a deleted queue takes none: release the message.
        guard !isDeleted, distant == nil, !entry.isRelayed else {
            return mirroring == nil ? node.drop(entry, of: self) : node.store.forget(entry)
        }
        returned.insert(entry)
        if let mirrors { mirrors.returned(entry) }
        readyBytes += Int(entry.bodyBytes)
        if entry.isCold { coldReady += 1 } else { noteLate(entry) }
        if limits.limitsLength { noteLength() }
        if entry.expiry != QueueEntry.never { noteExpiring() }
        if !isScheduled { schedule() }
    }

    /// Empties the queue of its ready messages and hands them over to be released in slices.
    func takeAllReady() -> QueueRemains {
        var remains = QueueRemains(ready: EntryRing(), returned: SortedEntries())
        swap(&remains.ready, &ready)
        swap(&remains.returned, &returned)
        readyBytes = 0
        coldReady = 0
        return remains
    }

    // MARK: Consumers

    func add(_ consumer: Consumer) {
        consumers.append(consumer)
        hadConsumer = true
        enterRound(consumer)
    }

    /// Stops deliveries to a consumer. The caller removes it afterwards.
    func cancel(_ consumer: Consumer) {
        consumer.isCancelled = true
        guard consumer.isInRound else { return }
        // The consumer leaves the round at its next turn, or earlier if many are cancelled.
        cancelledInRound += 1
        if cancelledInRound > 64, cancelledInRound > round.count / 2 {
            round.removeAll { $0.isCancelled }
            cancelledInRound = 0
        }
    }

    func remove(_ consumer: Consumer) {
        consumers.remove(consumer)
        touch()
    }

    /// Whether an auto-delete queue has lost its last consumer (AMQP 0-9-1, `queue.declare` auto-delete).
    var isAbandoned: Bool {
        settings.isAutoDelete && hadConsumer && consumers.isEmpty && !isDeleted && distant == nil
    }

    /// Lets a consumer take deliveries again, after its credit or its connection's room came back.
    func enterRound(_ consumer: Consumer) {
        if let distant { return distant.resume(consumer) }
        guard !consumer.isInRound, !consumer.isCancelled else { return }
        consumer.isInRound = true
        round.append(consumer)
        if !isScheduled { schedule() }
    }

    /// Removes all consumers from the round: this node no longer leads the queue.
    func endRound() {
        for consumer in round { consumer.isInRound = false }
        round.removeAll()
        cancelledInRound = 0
    }

    /// Resumes deliveries after a pause.
    func resume() {
        if !isScheduled { schedule() }
    }

    @inline(never)
    func schedule() {
        guard !isDeleted, isAnyoneReady, readyCount > 0 else { return }
        isScheduled = true
        node.schedule(self)
    }

    /// Delivers up to `budget` messages, consumers in turn, until messages, credit or room end.
    /// Returns what is left of the budget; 0 means that there may be more to do.
    func deliver(budget: Int) -> Int {
        if isHeldBack { return budget }
        var budget = budget
        if hasExpiring, !dropExpired() { return budget }
        while budget > 0, let consumer = round.first, readyCount > 0 {
            if consumer.isCancelled {
                round.removeFirst()
                cancelledInRound -= 1
                continue
            }
            guard consumer.hasCredit, consumer.channel.canTakeDelivery else {
                round.removeFirst()
                consumer.isInRound = false
                if !consumer.channel.canTakeDelivery { consumer.channel.connection.noteStalled(consumer) }
                continue
            }
            let delivered = deliverRun(to: consumer, limit: round.count - cancelledInRound == 1 ? budget : 1)
            // Expired messages took the slice, or the first message is being read back. Deliveries resume later.
            if delivered == 0 { break }
            budget -= delivered
            if round.count > 1 { round.append(round.removeFirst()) }
        }
        return budget
    }

    private func deliverRun(to consumer: Consumer, limit: Int) -> Int {
        let channel = consumer.channel
        var delivered = 0
        while delivered < limit, consumer.hasCredit, channel.canTakeDelivery, let entry = takeFirst() {
            channel.deliver(entry, to: consumer)
            delivered += 1
        }
        if delivered > 0 { consumer.wasServed = true }
        if consumer.isAutomaticAck {
            counters.deliverNoAck &+= UInt64(delivered)
        } else {
            counters.deliver &+= UInt64(delivered)
        }
        return delivered
    }
}

/// Messages of a purged or deleted queue that are still to be released.
struct QueueRemains: ~Copyable {
    var ready: EntryRing<QueueEntry>
    var returned: SortedEntries

    var count: Int { ready.count + returned.count }
}
