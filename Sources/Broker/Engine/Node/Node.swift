internal import WarrenAMQP
internal import WarrenAuth
internal import WarrenBasics
package import WarrenJournal

/// A broker node: a synchronous state machine for one event loop.
///
/// Connections take bytes in (`Connection.receive`); then `tick` carries out what they asked for, delivers, and tells
/// the transports what to send. Time comes in as an argument; nothing in here waits, locks, or reads a clock.
/// Not thread-safe: everything happens on the loop that drives it.
package final class Node {
    let configuration: NodeConfiguration
    /// The number of this start of the node: higher than at every earlier start.
    @exclusivity(unchecked) var incarnation: UInt64
    /// The current time, as the caller last passed it in with a tick or with received bytes.
    @exclusivity(unchecked) package internal(set) var now: Instant
    let startedAt: Instant

    // Runtime exclusivity checks are off for these properties, because they are used for every message. This is safe
    // because their methods never call back into the node.
    @exclusivity(unchecked) var topology: Topology
    @exclusivity(unchecked) var alarms: Alarms
    @exclusivity(unchecked) var statistics = NodeStatistics()
    @exclusivity(unchecked) var work = WorkLists()

    let store: MessageStore
    var router = Router()
    private var random: SplitMix64

    /// The transaction whose commit is executing at this moment. A long commit takes several steps, and this is nil
    /// between them.
    @exclusivity(unchecked) var committing: TransactionEnd?
    var failedLogins = FailedLogins()
    /// Channels whose publishes wait for the disk, by the publisher number in `MessageRecord`.
    @exclusivity(unchecked) var publishers = Publishers()
    var isShuttingDown = false
    /// Called once when the disk fails. The node cannot be used afterwards.
    package var onStorageFailure: ((StorageError) -> Void)?

    var clientCounts: ClientCounts
    let policyRollout = PolicyRollout()

    /// The node's members of Raft groups.
    let replicas = Replicas()
    let quorum = QuorumQueues()
    /// Delivers committed transactions to queues on other nodes and to quorum queues.
    let rollForward = RollForward()
    /// Raft groups found in the journal that the node has not joined yet.
    var storedGroups = StoredGroups()
    /// The node's membership in its cluster; nil for a single node.
    private(set) var cluster: ClusterMember?
    /// Whether a mirror is so far behind that publishers must wait.
    @exclusivity(unchecked) var isMirrorBehind = false
    private(set) lazy var firehose = Firehose(node: self)
    private(set) lazy var waitingReplies = WaitingReplies(node: self)
    /// Records the confirms of watched queues for the failover timeline; nil for a single node.
    let recorder: TimelineRecorder?

    var connections: [ConnectionID: Connection] = [:]
    var lastConnection: UInt64 = 0

    @exclusivity(unchecked) var deadLetters = DeadLetterTurn()
    var timers = Timers()
    var controlAnswers = ControlAnswers()
    private(set) var isTicking = false
    var isWatchingDeliveryAcks = false

    #if PLANTED_FAULTS
        /// A deliberate bug, which only tests set, to show that their checks find it.
        package var plantedFault: PlantedFault?
    #endif

    /// Called to request a tick, when an event outside a tick has created work.
    package var wake: (() -> Void)?

    /// Creates a node with an empty virtual host "/". `now` is the current time on the node's clock.
    package init(_ configuration: NodeConfiguration, now: Instant) {
        self.configuration = configuration
        incarnation = configuration.cluster?.incarnation ?? configuration.incarnation
        self.now = now
        startedAt = now
        recorder = configuration.cluster?.recorder
        topology = Topology(hasGuest: configuration.users.hasGuest)
        alarms = Alarms(memoryLimit: configuration.memoryLimit, now: now)
        clientCounts = ClientCounts(isShared: configuration.cluster != nil)
        store = MessageStore(configuration)
        random = SplitMix64(seed: configuration.seed)
        store.attach(to: self)
        if let cluster = configuration.cluster { self.cluster = ClusterMember(cluster, node: self) }
    }

    deinit {
        // order-free: each element is handled independently of the others.
        for connection in connections.values { connection.breakReferenceCycles() }
        // order-free: each element is handled independently of the others.
        for host in topology.virtualHosts.values { host.dissolve() }
    }

    // MARK: Connections

    /// Moves the node's clock forward. Call this before using the node outside a tick.
    package func advance(to now: Instant) { self.now = max(self.now, now) }

    /// Accepts a client's connection. `peer` is the client's address and `local` is the address that it connected to,
    /// both as "ADDRESS:PORT".
    ///
    /// The connection is returned already closed if the disk has failed or the node is not serving clients.
    package func accept(peer: String, local: String = "", isFromThisMachine: Bool = true, now: Instant) -> Connection {
        self.now = now
        lastConnection += 1
        statistics.connectionOpened()
        // The virtual host is chosen by `connection.open`; until then nothing uses it.
        let connection = Connection(
            id: ConnectionID(lastConnection), node: self, peer: peer, local: local,
            virtualHost: topology.defaultVirtualHost,
            isFromThisMachine: isFromThisMachine)
        connections[connection.id] = connection
        // After a disk failure nothing could be stored; without a majority the node's metadata may be out of date.
        if storageFailure != nil || !isServing { connection.close() }
        watch(connection)
        watchDeliveryAcks()
        return connection
    }

    /// Passes bytes from the client to its connection, and returns how many were consumed. See `Connection.receive`.
    package func receive(_ bytes: UnsafeRawBufferPointer, on connection: Connection, now: Instant) -> Int {
        self.now = now
        let used = connection.receive(bytes)
        connection.byteCounts.received &+= UInt64(used)
        return used
    }

    /// Forgets a connection whose transport has closed.
    func remove(_ connection: Connection) {
        connections[connection.id] = nil
        alarms.removePaused { $0 === connection }
    }

    /// Called when a connection's channels have been closed. Stops counting the connection against the limits of its
    /// user and vhost, closes its relays and deletes its exclusive queues.
    func connectionEnded(_ connection: Connection) {
        connection.recount(isOpen: false)
        for relay in connection.sortedRelays { relay.close() }
        connection.relays = [:]
        let exclusiveQueueIDs = topology.removeOwner(connection.id)
        for id in exclusiveQueueIDs {
            submit(.reap(queueID: id), from: .node, in: connection.virtualHost)
        }
    }

    /// Notes that the connection has something to send, so that it is flushed at the end of the tick.
    @inline(__always)
    func noteDirty(_ connection: Connection) {
        let isNewlyDirty = work.add(dirty: connection)
        if isNewlyDirty { alarms.noteWork() }
    }

    // MARK: Queues

    func queue(id: UInt64) -> Queue? { topology.queue(id: id) }

    /// Puts a newly declared queue into service. `retire` is the opposite.
    func register(_ queue: Queue) {
        topology.add(queue)
        if countsChurn(of: queue) { statistics.queueCreated() }
        recorder?.declared(queue.id, vhost: queue.virtualHost.name, name: queue.name)
        if let quorum = queue.quorum { return add(quorum) }
        guard let classic = queue.classic else { return }
        // Start the countdown for a queue that expires when it is unused.
        classic.watchUse()
        tieToOwnerIfExclusive(queue)
    }

    /// Makes sure that an exclusive queue on this node is deleted with the connection that owns it.
    private func tieToOwnerIfExclusive(_ queue: Queue) {
        guard let owner = queue.settings.exclusiveOwner else { return }
        // A connection id means something only on the node that issued it, and only until that node restarts.
        guard queue.settings.home == cluster?.home else { return }
        // The owner may have disconnected before the declaration was applied.
        let isOwnerGone = connections[owner]?.isFinished ?? true
        if isOwnerGone {
            submit(.reap(queueID: queue.id), from: .node, in: queue.virtualHost)
        } else {
            topology.addExclusive(queue, of: owner)
        }
    }

    /// Takes a deleted queue out of service; returns how many ready messages it had.
    func retire(_ queue: Queue) -> Int {
        if countsChurn(of: queue) { statistics.queueDeleted() }
        topology.remove(queue)
        let readyCount = queue.quorum?.counts.messages ?? queue.stored?.readyCount ?? 0
        queue.stored?.discardReady()
        notifyConsumers(ofDeleted: queue)
        // Retry the postponed requests so that they fail, now that the queue no longer exists.
        queue.retryPostponed()
        // End the queue's replication: its Raft group, the transactions that are on their way to it, and its mirrors.
        // Each step does nothing if it does not apply to the queue.
        quorum.remove(queue.id)
        if let replica = replicas[QuorumMember.group(of: queue.id)] { replicas.remove(replica) }
        queue.quorum?.deleted()
        rollForward.queueDeleted(queue.id)
        queue.endMirroring()
        return readyCount
    }

    /// Gives the queue a turn to deliver messages, in this tick or the next.
    func schedule(_ queue: Queue) {
        work.schedule(queue)
        alarms.noteWork()
    }

    // MARK: Ticks

    /// Shuts the node down: it closes its clients' connections with 320 (`CONNECTION_FORCED`), as RabbitMQ does, fails
    /// the control plane's pending requests, and accepts nothing more.
    package func shutDown(now: Instant) {
        self.now = now
        isShuttingDown = true
        for connection in sortedConnections {
            // Let the transport send `connection.close`, and then close without waiting for the client's answer.
            connection.fail(.brokerStops)
            connection.transport?.update(connection)
            connection.close()
            connection.transport?.update(connection)
        }
        failRequests()
        // Resume dead-lettering, because refused messages may still be waiting for the disk or for other nodes.
        retryDeadLetterWork()
        finishEssentialTasks()
        // The clients' last acknowledgements may not have gone to their quorum queues yet.
        advanceGroups()
        // Record how far each queue has delivered, so that the next start marks only those messages as redelivered.
        store.journalStop()
        // Hands the last records to the storage; if a batch is being written, they follow it.
        store.flush()
        // Other nodes must get the last acknowledgements too, for their queues and their mirrors.
        cluster?.flushBeforeStop()
    }

    /// Runs to completion the tasks that a caller, a commit or an acknowledgement depends on. Each step returns true
    /// when its task is finished. Other tasks are dropped, because they only concern messages in memory.
    private func finishEssentialTasks() {
        while let task = work.nextTask() {
            switch task {
            case .control(let step):
                while !step(self) {}
            case .endTransaction(let end):
                while !end.proceed(in: self) {}
            case .giveBack(let deliveries):
                // Settle the deliveries that the client had already acked or rejected. The others need not be requeued.
                while deliveries.hasDecided {
                    let isFinished = deliveries.continueReturning(in: self)
                    if isFinished { break }
                }
            case .release, .settle:
                break
            }
        }
    }

    /// Carries out what has been asked for since the last tick, within this tick's limits. Returns whether another tick
    /// is needed at once, and when the next timer is due.
    package func tick(now: Instant) -> TickOutcome {
        // A transport may call this again from within a tick. Ticks do not nest, so leave the work to the next one.
        guard !isTicking else { return TickOutcome(hasMore: true, nextDeadline: nil) }
        self.now = now
        isTicking = true
        work.beginTick()
        deadLetters.begin(messages: sliceLimit(Limits.deadLettersPerTick))
        fireTimers()
        checkMemory()
        // First change the state: requests, committed transactions, Raft groups and long tasks.
        carryOutRequests()
        if rollForward.isDue { rollForward.proceed() }
        advanceGroups()
        carryOutTasks()
        // Deliver before dropping or evicting, so that a message that a consumer can take now is not affected.
        deliverFromScheduledQueues()
        dropOverLength()
        let hasMoreToEvict = store.evictSome()
        // Finally, hand this tick's output to the disk, the clients and the other nodes, in one batch each.
        store.flush()
        for connection in work.dequeueDirty() { flush(connection) }
        cluster?.sendRelayed()
        isTicking = false
        noteActivity()
        return TickOutcome(hasMore: hasMoreToEvict || hasPendingWork, nextDeadline: earliestDeadline)
    }

    /// Whether there is work that another tick could do at once.
    private var hasPendingWork: Bool {
        if work.hasRequests, takesRequests { return true }
        if work.hasOtherWork || quorum.isBusy || rollForward.isDue { return true }
        if let cluster, cluster.mirrors.isBusy { return true }
        return alarms.queueScan.isRunning
    }

    /// Requests a tick, unless one is running.
    func wakeUnlessTicking() { if !isTicking { wake?() } }

    /// Hands the clients' commands to the quorum queues, and does the work of the Raft groups.
    private func advanceGroups() {
        quorum.flush()
        if let cluster { cluster.advance() } else { replicas.advance(now: now.nanoseconds) }
    }

    /// Gives each scheduled queue one turn to deliver, until the tick's budget of deliveries is used up. A queue that
    /// is scheduled meanwhile has its turn in the next tick.
    private func deliverFromScheduledQueues() {
        var budget = sliceLimit(Limits.deliveriesPerTick)
        // `work.scheduled` grows during the loop, so `turnsLeft` limits the turns to the queues that are in it now.
        var turnsLeft = work.scheduled.count
        var servedCount = 0
        while servedCount < work.scheduled.count, turnsLeft > 0, budget > 0 {
            let queue = work.scheduled[servedCount]
            servedCount += 1
            turnsLeft -= 1
            let share = min(budget, Limits.deliveriesPerTurn)
            guard let classic = queue.stored else { continue }
            let unusedShare = classic.deliver(budget: share)
            budget -= share - unusedShare
            // A queue that has used its whole share may have more to deliver, so it gets another turn.
            if unusedShare == 0 {
                work.schedule(queue)
            } else {
                classic.isScheduled = false
            }
        }
        work.endTurns(servedCount)
    }

    /// Hands the connection's confirms and other output to its transport. If the outbound buffer then has room, this
    /// resumes the consumers and the large bodies that waited for it.
    private func flush(_ connection: Connection) {
        connection.isDirty = false
        sendConfirms(of: connection)
        connection.transport?.update(connection)
        guard connection.hasRoom else { return }
        connection.resumeStalled()
        continueBodies(of: connection)
        // Any bytes that are in the buffer now are sent in the next tick.
        if connection.outbound.count > 0 { noteDirty(connection) }
    }

    private func sendConfirms(of connection: Connection) {
        for channel in connection.confirming {
            channel.hasConfirmsToSend = false
            channel.sendConfirms()
        }
        connection.confirming.removeAll(keepingCapacity: true)
    }

    /// Writes more of the large message bodies that are sent in chunks, and resumes each channel whose body is
    /// complete.
    private func continueBodies(of connection: Connection) {
        for channel in connection.sendingBodies {
            let isBodyComplete = channel.continueBody()
            guard isBodyComplete else { continue }
            connection.sendingBodies.removeAll { $0 === channel }
            // Confirms had to wait, because no other frame of a channel may come between the frames of a body.
            if channel.confirms.hasUnsent { channel.noteConfirms() }
            channel.bodySent()
        }
    }

    // MARK: Tasks in slices

    /// Returns how many items a long task may handle in one step: `size`, unless `NodeConfiguration.maxSlice` is lower.
    @inline(__always)
    func sliceLimit(_ size: Int) -> Int { min(size, configuration.maxSlice) }

    func scheduleTask(_ task: SliceTask) {
        work.add(task: task)
        alarms.noteWork()
    }

    /// Runs one step of the next long task. While many tasks are waiting it also runs further ones, within a budget of
    /// queue entries, because clients may create hundreds of short tasks in one tick.
    private func carryOutTasks() {
        var budget = Limits.sliceEntries
        let extraTasks = work.taskCount / Limits.waitingTasksPerExtraTask
        for _ in 0...extraTasks {
            guard budget > 0, let task = work.nextTask() else { return }
            budget -= task.sliceSize
            let isFinished = carryOut(task)
            // An unfinished task goes to the back of the list, and no further task runs in this tick.
            guard isFinished else { return work.add(task: task) }
        }
    }

    /// Does the next part of a task, and returns whether the task is finished.
    private func carryOut(_ task: SliceTask) -> Bool {
        switch task {
        case .release(let removed):
            return removed.releaseSome(in: self)
        case .giveBack(let returning):
            return returning.continueReturning(in: self)
        case .settle(let reference):
            channel(reference)?.continueSettling()
            return true
        case .endTransaction(let end):
            return end.proceed(in: self)
        case .control(let step):
            return step(self)
        }
    }

    /// A random number from 0 up to, but not including, `end`.
    func randomNumber(below end: Int) -> Int { Int(random.next() % UInt64(max(end, 1))) }

    /// A unique name: the prefix and 22 random characters of RabbitMQ's alphabet (`rabbit_guid`).
    func uniqueName(prefix: String) -> String {
        let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8)
        let letters = (0..<22).map { _ in alphabet[randomNumber(below: alphabet.count)] }
        return prefix + String(decoding: letters, as: UTF8.self)
    }
}
