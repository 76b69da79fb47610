internal import WarrenRaft

/// This node's member of a quorum queue's group. It holds the queue's state, and on the leader it sends the effects of
/// each entry: confirms, answers and deliveries.
final class QuorumMember: ReplicatedMachine {
    /// The id of a queue's Raft group is the queue's id with this bit set, which distinguishes it from the metadata
    /// group.
    private static let groupBit: UInt64 = 1 << 62
    /// The maximum size of the log, as a multiple of the size of the queue's state. A snapshot is due when the log
    /// exceeds it.
    private static let maxLogToStateRatio = 2
    /// The maximum memory of the log batches that hold the messages, as a multiple of the messages' own size. Beyond
    /// it, the messages are copied into new, compact batches.
    private static let maxBatchToMessageRatio = 4

    /// The id of a queue's Raft group. `queue(of:)` is the inverse.
    static func group(of queue: UInt64) -> UInt64 { queue | groupBit }
    static func queue(of group: UInt64) -> UInt64 { group & ~groupBit }

    let queue: UInt64
    /// Unowned: the node outlives everything it owns.
    unowned(unsafe) let node: Node
    // swift-format-ignore: NeverUseImplicitlyUnwrappedOptionals
    private(set) var replica: RaftReplica!  // set before it is used
    private(set) var machine: QuorumMachine
    private var effects = QuorumEffects()
    /// The replies to other nodes that have been collected during this tick.
    private var replies: [QuorumReply] = []
    /// Consumers that have asked for their deliveries again. They wait until this leader has applied everything that
    /// was committed before its term.
    private var resumes: [QuorumResume] = []
    /// Bytes of entries that were applied since the last snapshot.
    private var loggedBytes = 0
    /// The commands that have been put into the log in this term.
    private var logged = LoggedCommands(term: 0)
    /// For each node, the latest incarnation for which this leader has proposed a `nodeDown` command in this term.
    private var endedIncarnations: [UInt32: UInt64] = [:]
    private var endedIncarnationsTerm: UInt64 = 0
    /// The time of the last `tick` command that was proposed. That command drops the messages that have expired by
    /// then.
    private var lastTickTime: UInt64 = 0
    /// When to propose a `tick` command again after the log has refused one.
    private var tickRetryAt: UInt64 = 0
    /// The nodes that have reconnected. Each one's member counts as caught up once it has replicated the log up to
    /// `index`.
    private var catchingUp: [(node: UInt32, index: UInt64)] = []
    /// The limits that were last proposed in this term.
    private var proposedLimits: QuorumLimits?
    private var proposedLimitsTerm: UInt64 = 0
    /// While the limits are not final, the time at which to check them again, in nanoseconds on the node's clock.
    private var recheckLimitsAt: UInt64?
    /// When to ask nodes again about the outcome of their transactions, in nanoseconds on the node's clock. If
    /// nil, they are asked at the next opportunity.
    var askAgainAt: UInt64?
    var deadLettering = DeadLettering()
    var lease: QuorumLease
    /// The number of log entries that could not be read, because another version wrote them.
    private(set) var unreadableEntryCount = 0

    /// Starts the member on this node from its records in the journal.
    ///
    /// - Parameters:
    ///   - beginning: The group's initial membership, or `.none` for a member that joins a running group.
    ///   - floor: The first segment that the journal must keep for the group.
    ///   - limits: The limits that the log begins with. A stored snapshot replaces them.
    /// - Throws: `GroupUnreadable` if the records or their snapshot cannot be read.
    init(
        queue: UInt64, member: MemberID, beginning: Membership, stored: StoredGroup, floor: UInt64,
        limits: QuorumLimits, node: Node
    ) throws(GroupUnreadable) {
        self.queue = queue
        self.node = node
        let state = try stored.state(beginning: beginning)
        var limits = limits
        // Dead-lettering starts only with a log entry that turns it on, so that replaying the log of an earlier version
        // does not repeat dead letters; see `QuorumLimits.booleanSettings`.
        limits.deadLetters = false
        machine = QuorumMachine(limits: limits)
        if let (_, bytes) = stored.snapshot {
            guard let machine = try? Self.restoreMachine(from: bytes) else {
                throw GroupUnreadable("the snapshot cannot be read")
            }
            self.machine = machine
        }
        lease = QuorumLease(of: machine, from: node.now)
        #if PLANTED_FAULTS
            machine.plantedFault = node.plantedFault
        #endif
        replica = RaftReplica(
            id: Self.group(of: queue), member: member, stored: state, floor: floor, machine: self, node: node)
        if let (mark, bytes) = stored.snapshot { replica.snapshots = [(mark.position.index, bytes)] }
        node.replicas.add(replica)
    }

    private static func restoreMachine(from snapshot: [UInt8]) throws(SnapshotUnreadable) -> QuorumMachine {
        do throws(QuorumSnapshotError) {
            return try QuorumMachine(snapshot: snapshot)
        } catch {
            throw SnapshotUnreadable()
        }
    }

    /// The node of the leader, as far as is known here.
    var leader: UInt32? { replica.group.leader?.node }

    /// Stands for election at once if the group is new.
    func campaignIfNew() {
        guard replica.group.lastPosition.index == 0, replica.group.term == 0 else { return }
        replica.campaign()
    }

    // MARK: Commands

    /// Puts a batch of commands from the node `origin` into the log. A follower redirects the node to the leader
    /// instead. `incarnation` is the number of that node's current start.
    func receive(_ batch: [UInt8], from origin: UInt32, incarnation: UInt64) {
        guard replica.isLeader else { return redirect(origin, incarnation) }
        guard let header = batch.withUnsafeBytes({ QuorumBatchHeader($0) }) else { return }
        if logged.term != replica.group.term { logged = LoggedCommands(term: replica.group.term) }
        // Each incarnation of a node numbers its commands from 1. This is nil for an unknown incarnation.
        let expectedNumber = machine.nextNumber(of: header.node, incarnation: header.incarnation)
        // Ignore a resent batch that is in the log but not applied yet, because its answers are still to come. A batch
        // that has been applied is logged again, because its answers may have been lost.
        let firstUnappliedNumber = expectedNumber ?? 1
        let isApplied = header.end <= firstUnappliedNumber
        if !isApplied, logged.contains(header) { return }
        // If the node has restarted, end its old consumers with a `nodeDown` command first. The batch itself would end
        // them too, but their requeued messages would then count towards the delivery limit.
        let isNewIncarnation = expectedNumber == nil
        let mayHaveRunBefore = header.incarnation > 1
        if isNewIncarnation, mayHaveRunBefore { endConsumers(on: header.node, through: header.incarnation - 1) }
        // If the log refuses the batch now, the node sends it again, because it gets no answer.
        if propose(batch) { logged.add(header) }
    }

    /// Puts a batch into the log, after any change of the limits, so that the batch is applied under the current
    /// limits. Returns false if the log cannot take the batch now.
    func propose(_ batch: [UInt8]) -> Bool {
        proposeLimits(beforeBatch: true)
        return stampAndPropose(batch)
    }

    /// Called when a policy has changed the queue's limits. Restarts the `expires` countdown, and wakes the leader so
    /// that it puts the new limits into the log.
    func limitsChanged() {
        lease.renew(node.now)
        if replica.isLeader { replica.wake() }
    }

    /// Whether this node knows the queue's final limits and dead-letter target. It does not if the limits in the log
    /// come from newer metadata than this node has applied.
    var areLimitsFinal: Bool { node.areLimitsFinal && machine.limits.metadataIndex <= metadataIndex }

    /// The metadata index to store with the limits. It is always 0 on a single node, whose own index can decrease
    /// because it also counts changes that a restart forgets.
    private var metadataIndex: UInt64 { node.cluster == nil ? 0 : node.topology.index }

    /// Puts the queue's limits into the log if they differ from those in the log.
    ///
    /// - Parameter beforeBatch: Whether a batch is about to be proposed. Only then are limits proposed that are not
    ///   final yet. They are marked as suspended, so that the batch drops no message because of them.
    private func proposeLimits(beforeBatch: Bool) {
        guard var wantedLimits = node.quorum.queue(queue)?.limits else { return }
        recheckLimitsAt = nil
        if !areLimitsFinal {
            recheckLimitsAt = node.now.advanced(milliseconds: Limits.heldLimitsMilliseconds).nanoseconds
            // The machine would ignore limits from older metadata than its own, so there is no use in proposing them.
            let isLogAheadOfMetadata = machine.limits.metadataIndex > metadataIndex
            guard beforeBatch, !isLogAheadOfMetadata else { return }
            wantedLimits.isSuspended = true
            // Keep expired and rejected messages as dead letters until it is known where they go.
            wantedLimits.deadLetters = true
        }
        forgetOutdatedProposal()
        let latestLimits = proposedLimits ?? machine.limits
        // A new leader has not applied all earlier entries yet, and these may change the limits. Propose the limits to
        // be sure that the batch is applied under the right ones.
        let mayLogDiffer = beforeBatch && proposedLimits == nil && !replica.group.hasCaughtUpAsLeader
        // Copy the metadata index, so that a difference in it alone does not count as a change.
        wantedLimits.metadataIndex = latestLimits.metadataIndex
        guard wantedLimits != latestLimits || mayLogDiffer else { return }
        wantedLimits.metadataIndex = metadataIndex
        appendToLog(wantedLimits)
    }

    /// Proposes a `limit` command, and remembers the limits so that they are not proposed again in this term.
    private func appendToLog(_ limits: QuorumLimits) {
        // Do not stamp this batch with the time. A new time would drop the expired messages before the command is
        // applied, and so under the old limits.
        var batch = QuorumBatch.ofLeader()
        batch.limit(limits)
        let isAccepted = (try? replica.propose(batch.finish())) != nil
        // If the log refuses the command, the next call of `proposeLimits` tries again.
        guard isAccepted else { return }
        proposedLimitsTerm = replica.group.term
        proposedLimits = limits
    }

    /// Forgets the proposed limits if they are from an earlier term, whose entries may have been lost, or if the state
    /// machine would ignore them.
    private func forgetOutdatedProposal() {
        // The machine ignores limits that come from older metadata than its current limits.
        let isProposalOutdated = (proposedLimits?.metadataIndex ?? 0) < machine.limits.metadataIndex
        if proposedLimitsTerm != replica.group.term || isProposalOutdated { proposedLimits = nil }
    }

    /// Stamps a batch with the current time and appends it to the log. Returns false if that is not possible now.
    private func stampAndPropose(_ batch: [UInt8]) -> Bool {
        var batch = batch
        guard QuorumBatch.stampTime(node.wallMilliseconds, in: &batch) else { return false }
        let isAccepted = (try? replica.propose(batch)) != nil
        #if PLANTED_FAULTS
            // This fault confirms the batch up to its last command before it is committed. The leader's own batches
            // have node 0, and are never confirmed.
            if node.plantedFault == .answerFromLog, let header = batch.withUnsafeBytes({ QuorumBatchHeader($0) }),
                header.node > 0
            {
                sendReply(to: header.node, incarnation: header.incarnation) { $0.confirmed(header.end - 1) }
                sendReplies()
            }
        #endif
        return isAccepted
    }

    private func redirect(_ origin: UInt32, _ incarnation: UInt64) {
        // The local `QuorumQueue` needs no redirect, because it reads the leader directly from this member.
        guard origin != node.number else { return }
        sendReply(to: origin, incarnation: incarnation) { $0.redirect(to: leader) }
        sendReplies()
    }

    /// Accepts a node's request to resend a consumer's deliveries, because some may have been lost. `processResumes`
    /// answers it at the next flush. A follower redirects the node to the leader instead.
    func resume(_ resume: QuorumResume) {
        guard replica.isLeader else { return redirect(resume.node, resume.incarnation) }
        resumes.append(resume)
        replica.wake()
    }

    // MARK: Leading

    /// Called before each flush of the group. Any member frees log memory if memory is short. The leader then proposes
    /// the entries that are due (limits, failed nodes, expiry), looks after the other members, and sends what is
    /// waiting for other nodes and queues.
    func prepareFlush() {
        if node.alarms.isMemoryShort {
            let hasOutdatedSnapshots = replica.snapshots.count > 1
            let hasMemoryToFree = hasOutdatedSnapshots || replica.group.logBytes > Limits.quorumKeptBytes
            if hasMemoryToFree { replica.dropCoveredEntries() }
        }
        guard replica.isLeader else {
            // Only a leader can act on these, so discard any that are left from this member's time as the leader.
            resumes.removeAll()
            catchingUp.removeAll()
            return
        }
        proposeLimits(beforeBatch: false)
        endConsumersOfFailedNodes()
        replica.promoteLearners()
        noteWhoHasCaughtUp()
        proposeTickIfHeadHasExpired()
        askAboutTransactions()
        probeIfUnused()
        processResumes()
        emitEffects()
        handOverDeadLetters()
    }

    /// Proposes a `tick` command once the first ready message has expired. The state machine has no clock, so it drops
    /// the message only when a log entry carries the current time.
    private func proposeTickIfHeadHasExpired() {
        guard let expiry = machine.nextExpiry, expiry <= node.wallMilliseconds else { return }
        let isAlreadyProposed = lastTickTime >= expiry
        guard !isAlreadyProposed, tickRetryAt <= node.wallMilliseconds else { return }
        // This pause applies only if the log refuses the command.
        tickRetryAt = node.wallMilliseconds + Limits.quorumRetryMilliseconds
        var batch = QuorumBatch.ofLeader()
        batch.tick()
        if propose(batch.finish()) {
            lastTickTime = node.wallMilliseconds
            tickRetryAt = 0
        }
    }

    /// Proposes to end the consumers whose node is down, or has restarted since they subscribed.
    private func endConsumersOfFailedNodes() {
        for origin in machine.origins where !origin.consumers.isEmpty {
            if origin.node == node.number {
                let hasRestarted = origin.incarnation < node.incarnation
                if hasRestarted { endConsumers(on: origin.node, through: origin.incarnation) }
            } else if !node.replicas.upNodes.contains(origin.node) {
                endConsumers(on: origin.node, through: origin.incarnation)
            } else if let currentIncarnation = node.replicas.incarnation(of: origin.node) {
                // A restart has ended the consumers of every incarnation before the current one.
                let hasRestarted = origin.incarnation < currentIncarnation
                if hasRestarted { endConsumers(on: origin.node, through: currentIncarnation - 1) }
            }
        }
    }

    /// Proposes a `nodeDown` command, which ends the consumers that a node had in `lastIncarnation` or any earlier
    /// incarnation. Does nothing if this leader has already proposed such a command in the current term.
    private func endConsumers(on origin: UInt32, through lastIncarnation: UInt64) {
        if endedIncarnationsTerm != replica.group.term {
            // Proposals from an earlier term may have been lost, so forget them.
            endedIncarnationsTerm = replica.group.term
            endedIncarnations = [:]
        }
        let isAlreadyProposed = lastIncarnation <= (endedIncarnations[origin] ?? 0)
        if isAlreadyProposed { return }
        var batch = QuorumBatch.ofLeader()
        batch.nodeDown(origin, incarnation: lastIncarnation)
        if propose(batch.finish()) { endedIncarnations[origin] = lastIncarnation }
    }

    /// Called when a node has reconnected. Forgets the `nodeDown` that was proposed for it, so that another one is
    /// proposed if it goes down again. The leader also asks it at once about its open transactions, and starts to watch
    /// its member catch up.
    func peerUp(_ peer: UInt32) {
        endedIncarnations[peer] = nil
        askAgainAt = nil
        catchingUp.removeAll { $0.node == peer }
        if replica.isLeader { catchingUp.append((peer, replica.group.commitIndex)) }
        replica.wake()
    }

    /// Records on the cluster's timeline each member in `catchingUp` that has reached its index, and stops watching it.
    private func noteWhoHasCaughtUp() {
        guard !catchingUp.isEmpty else { return }
        catchingUp.removeAll { peer, index in
            let hasCaughtUp = replica.group.hasReplicated(index, to: peer)
            if hasCaughtUp { node.noteCaughtUp(peer, of: self) }
            return hasCaughtUp
        }
    }

    /// Answers the waiting requests to resend deliveries. A new leader must first apply everything that was committed
    /// before its term, because only then does it know what each consumer holds.
    private func processResumes() {
        guard !resumes.isEmpty, replica.group.hasCaughtUpAsLeader else { return }
        let requests = resumes
        resumes.removeAll()
        // Send the effects of earlier entries before the redeliveries.
        emitEffects()
        for resume in requests { redeliver(resume) }
    }

    /// Sends a consumer its deliveries again, and tells its node whether the consumer is gone or there are more.
    private func redeliver(_ resume: QuorumResume) {
        let redelivery = machine.redeliver(
            node: resume.node, incarnation: resume.incarnation, consumer: resume.consumer, after: resume.after,
            limit: Limits.quorumResumed, effects: &effects)
        emitEffects()
        sendReply(to: resume.node, incarnation: resume.incarnation) { reply in
            guard redelivery != .unknown else { return reply.gone(resume.consumer) }
            reply.resumed(resume.consumer)
            // The node asks for the rest when the consumer has room.
            if redelivery == .partial { reply.more(resume.consumer) }
        }
        sendReplies()
    }

    // MARK: Replication

    /// Applies a committed entry to the queue. Its effects are collected, and `applied` sends them.
    func apply(_ entry: RaftEntry) {
        loggedBytes += entry.payload.bytes.count
        guard entry.kind == .command else { return }
        // This makes the node measure its quorum queues' memory again.
        node.quorum.activity &+= 1
        let hadConsumers = machine.consumerCount > 0
        if !machine.apply(entry.payload.bytes, effects: &effects) { unreadableEntryCount += 1 }
        // Every member applies the entry, and does so again after a restart. Only the leader that wrote it counts.
        if let drops = machine.newDrops.take(), replica.isLeader, entry.term == replica.group.term {
            node.statistics.quorumDrops.add(drops)
        }
        lease.applied(to: machine, hadConsumers: hadConsumers, node.now)
    }

    /// Called after entries were applied. Sends their effects, deletes the queue if they confirm that it is unused, and
    /// wakes the leader if it has limits to propose or dead letters to hand over.
    func applied() {
        emitEffects()
        deleteIfUnused()
        guard replica.isLeader else { return }
        // An earlier leader may have put other limits into the log. Copy the metadata index before comparing, so that a
        // difference in it alone does not count.
        var wantedLimits = node.quorum.queue(queue)?.limits
        wantedLimits?.metadataIndex = machine.limits.metadataIndex
        if wantedLimits != machine.limits || !machine.deadLetters.isEmpty { replica.wake() }
    }

    /// Called when the group has a new leader, or none. Forgets the work that was under way as leader, because its
    /// entries may have been lost, and tells this node's `QuorumQueue` about the change.
    func leaderChanged() {
        lastTickTime = 0
        tickRetryAt = 0
        deadLettering = DeadLettering()
        askAgainAt = nil
        lease.leaderChanged()
        node.quorum.queue(queue)?.leaderChanged()
        node.noteLeader(of: self)
        if replica.isLeader { announceLeadership() }
    }

    /// Tells the other nodes that use the queue that this member leads now. A node without a member of this queue would
    /// not notice otherwise, and its consumers would wait for deliveries that were lost with the change.
    private func announceLeadership() {
        for origin in machine.origins where origin.node != node.number {
            sendReply(to: origin.node, incarnation: origin.incarnation) { $0.redirect(to: node.number) }
        }
        sendReplies()
    }

    func membershipChanged() { replica.wake() }

    /// Called when this member has been removed from the group. Gives up its log and its messages. The node's clients
    /// can still use the queue through the leader.
    func removed() {
        replica.markLost()
        machine = QuorumMachine(limits: machine.limits)
        effects.removeAll()
        node.quorum.removeMember(queue)
    }

    /// When the leader must be woken next, in nanoseconds on the node's clock: to check whether the queue is unused, to
    /// retry something, or to expire the first message. Nil on a follower, or if nothing is due.
    var nextDeadline: UInt64? {
        guard replica.isLeader else { return nil }
        let unusedDeadline = lifetime.map { lease.deadline($0).nanoseconds }
        let deadlines = [unusedDeadline, askAgainAt, recheckLimitsAt, deadLettering.retryAt]
        let earliestDeadline = deadlines.compactMap { $0 }.min()
        // The expiry needs no deadline if a `tick` command that covers it has been proposed already.
        guard let expiry = machine.nextExpiry, lastTickTime < expiry else { return earliestDeadline }
        let tickDeadline = node.nanoseconds(ofWall: max(expiry, tickRetryAt))
        return min(tickDeadline, earliestDeadline ?? .max)
    }

    /// Whether a snapshot is due, because the log has outgrown the state or a few messages keep many batches in memory.
    /// The log's limit is lower while memory is short.
    func isLogTooLong(_ group: borrowing RaftGroup) -> Bool {
        let logToStateRatio = node.alarms.isMemoryShort ? 1 : Self.maxLogToStateRatio
        let allowedBytes = max(allowedOverheadBytes, logToStateRatio * machine.liveBytes)
        guard loggedBytes > allowedBytes || needsRepacking else { return false }
        // A snapshot helps only if entries have been applied since the last one.
        return group.appliedIndex > group.snapshot.position.index
    }

    /// How many bytes may be spent on the log, or on removed messages in batches, before a snapshot is due. An idle
    /// queue never frees this memory, so the allowance is small while memory is short.
    private var allowedOverheadBytes: Int {
        node.alarms.isMemoryShort ? Limits.snapshotPieceBytes : node.configuration.quorumLogBytes
    }
    /// Whether the batches take much more memory than the messages that are left in them. That can happen because a
    /// batch stays in memory as long as any of its messages does. True only for queues that are small enough to be
    /// repacked in one tick.
    private var needsRepacking: Bool {
        guard machine.messageBytes < Limits.rewritingPendingBytes else { return false }
        let allowedBatchBytes = Self.maxBatchToMessageRatio * machine.messageBytes + allowedOverheadBytes
        return machine.batches.heldBytes > allowedBatchBytes
    }

    var entriesKept: UInt64 { Limits.quorumEntriesKept }
    var snapshotBytes: Int { machine.liveBytes }
    /// The memory that the member's messages, log and snapshots use, in bytes. The log and the queue share the newest
    /// messages, so only the larger of the two counts. The log entries that are always kept for lagging members are
    /// left out, because nothing would free their memory.
    var residentBytes: Int {
        let logBytes = max(loggedBytes, replica.group.logBytes - Limits.quorumKeptBytes)
        return max(machine.residentBytes, logBytes) + replica.residentBytes
    }

    /// Begins a snapshot, and returns the function that writes its next part.
    func snapshot(at index: UInt64) -> SnapshotSlices {
        loggedBytes = 0
        var writer = QuorumSnapshotWriter()
        return { [unowned self] bytes, limit in writer.write(machine, atMost: limit, to: &bytes) }
    }

    /// Repacks the messages if their batches waste memory. Restoring the machine from the snapshot does that, because
    /// it copies the remaining messages into new batches.
    func snapshotWritten(_ snapshot: [UInt8]) {
        guard needsRepacking, let repackedMachine = try? Self.restoreMachine(from: snapshot) else { return }
        machine = repackedMachine
        #if PLANTED_FAULTS
            machine.plantedFault = node.plantedFault
        #endif
    }

    func install(_ snapshot: [UInt8]) throws(SnapshotUnreadable) {
        machine = try Self.restoreMachine(from: snapshot)
        // The snapshot may cover uses of the queue that this member never saw, so restart the idle timer.
        lease.renew(node.now)
        #if PLANTED_FAULTS
            machine.plantedFault = node.plantedFault
        #endif
        loggedBytes = 0
        effects.removeAll()
    }

    // MARK: Effects

    /// Sends the effects of the applied entries if this member leads. Followers discard them.
    private func emitEffects() {
        guard !effects.isEmpty else { return }
        defer { effects.removeAll() }
        guard replica.isLeader else { return }
        // The order matters: refusals go before confirms, and answers before the deliveries that belong to them.
        for gap in effects.gaps {
            sendReply(to: gap.node, incarnation: gap.incarnation) { $0.gap(gap.number) }
        }
        for answer in effects.answers {
            sendReply(to: answer.place.node, incarnation: answer.place.incarnation) { $0.answer(answer) }
        }
        for lastApplied in effects.confirmed {
            let refusals = machine.refusals(before: lastApplied)
            sendReply(to: lastApplied.node, incarnation: lastApplied.incarnation) { reply in
                for number in refusals { reply.refused(number) }
                reply.confirmed(lastApplied.number)
            }
        }
        // order-free: `effects.ended` is an array.
        for ended in effects.ended {
            sendReply(to: ended.node, incarnation: ended.incarnation) { $0.gone(ended.consumer) }
        }
        emitDeliveries()
        sendReplies()
    }

    /// Passes the deliveries in `effects` to their nodes. The bytes for each other node are limited, and consumers past
    /// the limit are told to ask for the rest.
    private func emitDeliveries() {
        var sentBytesByNode: [UInt32: Int] = [:]
        var heldBackConsumers: [(node: UInt32, incarnation: UInt64, consumer: UInt64)] = []
        for delivery in effects.deliveries {
            if delivery.node == node.number {
                deliverLocally(delivery)
            } else if sentBytesByNode[delivery.node, default: 0] > Limits.quorumDeliveredBytes {
                let isListed = heldBackConsumers.contains {
                    $0.node == delivery.node && $0.consumer == delivery.consumer
                }
                if !isListed { heldBackConsumers.append((delivery.node, delivery.incarnation, delivery.consumer)) }
            } else {
                sentBytesByNode[delivery.node, default: 0] += Int(delivery.message.byteCount)
                effects.withBytes(of: delivery.message) { bytes in
                    sendReply(to: delivery.node, incarnation: delivery.incarnation) { $0.delivery(delivery, bytes) }
                }
            }
        }
        for (node, incarnation, consumer) in heldBackConsumers {
            sendReply(to: node, incarnation: incarnation) { $0.more(consumer) }
        }
    }

    /// Hands a delivery to a consumer of this node, unless the consumer is from before the node's restart.
    @inline(__always)
    private func deliverLocally(_ delivery: QuorumEffects.Delivery) {
        guard delivery.incarnation == node.incarnation, let queue = node.quorum.queue(queue) else { return }
        effects.withBytes(of: delivery.message) {
            queue.receive(delivery.consumer, delivery.sequence, count: delivery.deliveryCount, $0)
        }
    }

    /// Lets `write` add to the reply for a node. This node gets its reply at once, unless the reply is for an
    /// incarnation from before its restart. Replies to other nodes are collected until `sendReplies` is called.
    func sendReply(to origin: UInt32, incarnation: UInt64, _ write: (inout QuorumReply) -> Void) {
        if origin == node.number {
            var reply = QuorumReply(to: origin, incarnation: incarnation)
            write(&reply)
            guard incarnation == node.incarnation else { return }
            reply.bytes.withUnsafeBytes { _ = node.quorum.queue(queue)?.receive($0, from: origin) }
            return
        }
        if let index = replies.firstIndex(where: { $0.node == origin && $0.incarnation == incarnation }) {
            write(&replies[index])
        } else {
            replies.append(QuorumReply(to: origin, incarnation: incarnation))
            write(&replies[replies.count - 1])
        }
    }

    func sendReplies() {
        for reply in replies {
            node.cluster?.send(reply.bytes, .quorumReply, group: replica.group.id, to: reply.node)
        }
        replies.removeAll(keepingCapacity: true)
    }
}
