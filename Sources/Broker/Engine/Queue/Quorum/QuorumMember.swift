internal import WarrenRaft

/// This node's member of a quorum queue's group. It holds the queue's state, and on the leader it sends the effects of
/// each entry: confirms, answers and deliveries.
final class QuorumMember: ReplicatedMachine {
    /// This bit is set in the ids of the queues' Raft groups, and not in that of the metadata group.
    private static let groupBit: UInt64 = 1 << 62
    /// The maximum size of the log, as a multiple of the size of the queue's state. A snapshot is due when the log
    /// exceeds it.
    private static let maxLogToStateRatio = 2
    /// The maximum memory of the log batches that hold the messages, as a multiple of the messages' own size. Beyond
    /// it, the messages are copied into new, compact batches.
    private static let maxBatchToMessageRatio = 4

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
    private var tickedUpTo: UInt64 = 0
    /// When to propose a `tick` command again after the log has refused one.
    private var tickRetryAt: UInt64 = 0
    /// Nodes that have come back, and the index that their members must reach to have caught up.
    private var catchingUp: [(node: UInt32, index: UInt64)] = []
    /// The limits that were last proposed in this term.
    private var proposedLimits: QuorumLimits?
    private var proposedLimitsTerm: UInt64 = 0
    /// When to check again whether the queue's limits are final, in nanoseconds on the node's clock. Nil if the last
    /// check found that the limits are final.
    private var limitAgainAt: UInt64?
    /// When to ask nodes again about the outcome of their transactions, in nanoseconds on the node's clock. If
    /// nil, they are asked at the next opportunity.
    var askAgainAt: UInt64?
    /// The progress in publishing this queue's dead letters.
    var deadLettering = DeadLettering()
    /// How long the queue has been unused.
    var lease: QuorumLease
    /// The number of log entries that could not be read, because another version wrote them.
    private(set) var unreadableEntryCount = 0

    /// Starts the member on this node from its records in the journal.
    init(
        queue: UInt64, member: MemberID, beginning: Membership, stored: StoredGroup, floor: UInt64,
        limits: QuorumLimits, node: Node
    ) throws(GroupUnreadable) {
        self.queue = queue
        self.node = node
        let state = try stored.state(beginning: beginning)
        var limits = limits
        // Dead-lettering starts only with a log entry that turns it on, so that replaying the log of an earlier version
        // does not repeat dead letters; see `QuorumLimits.switches`.
        limits.deadLetters = false
        machine = QuorumMachine(limits: limits)
        if let (_, bytes) = stored.snapshot {
            guard let machine = try? Self.read(bytes) else {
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

    private static func read(_ snapshot: [UInt8]) throws(SnapshotUnreadable) -> QuorumMachine {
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

    /// Accepts a batch of a node's commands. A follower redirects the node to the leader instead.
    func receive(_ batch: [UInt8], from origin: UInt32, incarnation: UInt64) {
        guard replica.isLeader else { return redirect(origin, incarnation) }
        guard let header = batch.withUnsafeBytes({ QuorumBatchHeader($0) }) else { return }
        if logged.term != replica.group.term { logged = LoggedCommands(term: replica.group.term) }
        let expectedNumber = machine.nextNumber(of: header.node, incarnation: header.incarnation)
        // Ignore a resent batch that is in the log but not applied yet, because its answers are still to come. A batch
        // that has been applied is logged again, because its answers may have been lost.
        let isApplied = header.end <= (expectedNumber ?? 1)
        if !isApplied, logged.contains(header) { return }
        // Applying a restarted node's first batch would end its old consumers as if their clients had requeued their
        // messages. A restart must not count towards the delivery limit, so end these consumers first with `nodeDown`.
        let isNewIncarnation = expectedNumber == nil
        if isNewIncarnation, header.incarnation > 1 { endConsumers(on: header.node, through: header.incarnation - 1) }
        // If the log refuses the batch now, the node sends it again, because it gets no answer.
        if propose(batch) { logged.add(header) }
    }

    /// Puts a batch into the log; false if that is not possible now.
    func propose(_ batch: [UInt8]) -> Bool {
        proposeLimits(beforeBatch: true)
        return stampAndPropose(batch)
    }

    /// The queue's limits have changed, so the leader must put the new ones into the log.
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

    /// Puts the queue's limits into the log if they differ from those in the log. Limits that are not final yet are
    /// proposed only ahead of a batch, and are marked as suspended.
    private func proposeLimits(beforeBatch: Bool) {
        guard var wantedLimits = node.quorum.queue(queue)?.limits else { return }
        limitAgainAt = nil
        if !areLimitsFinal {
            limitAgainAt = node.now.advanced(milliseconds: Limits.heldLimitsMilliseconds).nanoseconds
            guard beforeBatch, machine.limits.metadataIndex <= metadataIndex else { return }
            // Expired and rejected messages stay in the log until it is known where they go.
            wantedLimits.isSuspended = true
            wantedLimits.deadLetters = true
        }
        forgetOutdatedProposal()
        let loggedLimits = proposedLimits ?? machine.limits
        // Entries of an earlier leader that are not applied yet may have other limits.
        let mayLogDiffer = beforeBatch && proposedLimits == nil && !replica.group.hasCaughtUpAsLeader
        // Leave the metadata index out of the comparison.
        wantedLimits.metadataIndex = loggedLimits.metadataIndex
        guard wantedLimits != loggedLimits || mayLogDiffer else { return }
        wantedLimits.metadataIndex = metadataIndex
        appendToLog(wantedLimits)
    }

    private func appendToLog(_ limits: QuorumLimits) {
        // Do not stamp this batch with the time. The queue's clock then stands still, so messages that have expired
        // since the last batch are dropped under the new limits.
        var batch = QuorumBatch.ofLeader()
        batch.limit(limits)
        // If the log refuses them now, they are tried again at the next event.
        guard (try? replica.propose(batch.finish())) != nil else { return }
        proposedLimitsTerm = replica.group.term
        proposedLimits = limits
    }

    /// Forgets the proposed limits if they may never take effect.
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

    /// Resends the deliveries that a consumer holds, because some may have been lost.
    func resume(_ resume: QuorumResume) {
        guard replica.isLeader else { return redirect(resume.node, resume.incarnation) }
        resumes.append(resume)
        replica.wake()
    }

    // MARK: Leading

    func prepareFlush() {
        if node.alarms.isMemoryShort {
            let hasMemoryToFree = replica.snapshots.count > 1 || replica.group.logBytes > Limits.quorumKeptBytes
            if hasMemoryToFree { replica.dropCoveredEntries() }
        }
        guard replica.isLeader else {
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

    /// The state machine has no clock, so expiring a message takes a log entry that carries the current time.
    private func proposeTickIfHeadHasExpired() {
        guard let expiry = machine.nextExpiry, expiry <= node.wallMilliseconds else { return }
        let isAlreadyProposed = tickedUpTo >= expiry
        guard !isAlreadyProposed, tickRetryAt <= node.wallMilliseconds else { return }
        tickRetryAt = node.wallMilliseconds + Limits.quorumRetryMilliseconds
        var batch = QuorumBatch.ofLeader()
        batch.tick()
        if propose(batch.finish()) {
            tickedUpTo = node.wallMilliseconds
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

    /// A node is up again. If it goes down once more, its consumers must be ended again.
    func peerUp(_ peer: UInt32) {
        endedIncarnations[peer] = nil
        askAgainAt = nil
        catchingUp.removeAll { $0.node == peer }
        if replica.isLeader { catchingUp.append((peer, replica.group.commitIndex)) }
        replica.wake()
    }

    private func noteWhoHasCaughtUp() {
        guard !catchingUp.isEmpty else { return }
        catchingUp.removeAll { node, index in
            let hasCaughtUp = replica.group.hasReplicated(index, to: node)
            if hasCaughtUp { self.node.noteCaughtUp(node, of: self) }
            return hasCaughtUp
        }
    }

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

    func apply(_ entry: RaftEntry) {
        loggedBytes += entry.payload.bytes.count
        guard entry.kind == .command else { return }
        node.quorum.activity &+= 1
        let hadConsumers = machine.consumerCount > 0
        if !machine.apply(entry.payload.bytes, effects: &effects) { unreadableEntryCount += 1 }
        lease.applied(to: machine, hadConsumers: hadConsumers, node.now)
    }

    func applied() {
        emitEffects()
        deleteIfUnused()
        guard replica.isLeader else { return }
        // An earlier leader may have put other limits into the log.
        var wantedLimits = node.quorum.queue(queue)?.limits
        wantedLimits?.metadataIndex = machine.limits.metadataIndex
        if wantedLimits != machine.limits || !machine.deadLetters.isEmpty { replica.wake() }
    }

    func leaderChanged() {
        tickedUpTo = 0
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

    func removed() {
        replica.markLost()
        machine = QuorumMachine(limits: machine.limits)
        effects.removeAll()
        node.quorum.removeMember(queue)
    }

    var nextDeadline: UInt64? {
        guard replica.isLeader else { return nil }
        let unusedDeadline = lifetime.map { lease.deadline($0).nanoseconds }
        let deadlines = [unusedDeadline, askAgainAt, limitAgainAt, deadLettering.retryAt]
        let earliestDeadline = deadlines.compactMap { $0 }.min()
        guard let expiry = machine.nextExpiry, tickedUpTo < expiry else { return earliestDeadline }
        let tickDeadline = node.nanoseconds(ofWall: max(expiry, tickRetryAt))
        return min(tickDeadline, earliestDeadline ?? .max)
    }

    func isLogTooLong(_ group: borrowing RaftGroup) -> Bool {
        let logToStateRatio = node.alarms.isMemoryShort ? 1 : Self.maxLogToStateRatio
        let allowedBytes = max(spareBytes, logToStateRatio * machine.liveBytes)
        guard loggedBytes > allowedBytes || isWasteful else { return false }
        // A snapshot helps only if entries have been applied since the last one.
        return group.appliedIndex > group.snapshot.position.index
    }

    /// How many bytes the log, or batches that mostly hold removed messages, may occupy before a snapshot is due. An
    /// idle queue holds on to this memory, so the allowance is small while publishers wait for memory.
    private var spareBytes: Int {
        node.alarms.isMemoryShort ? Limits.snapshotPieceBytes : node.configuration.quorumLogBytes
    }
    /// Whether a few messages keep much memory alive, because a batch stays as long as any of its messages does. True
    /// only for queues that are small enough to be repacked in one tick.
    private var isWasteful: Bool {
        machine.messageBytes < Limits.rewritingPendingBytes
            && machine.batches.heldBytes > Self.maxBatchToMessageRatio * machine.messageBytes + spareBytes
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

    func snapshot(at index: UInt64) -> SnapshotSlices {
        loggedBytes = 0
        var writer = QuorumSnapshotWriter()
        return { [unowned self] bytes, limit in writer.write(machine, atMost: limit, to: &bytes) }
    }

    func snapshotWritten(_ snapshot: [UInt8]) {
        // Reading the snapshot puts the messages that are left into new batches.
        guard isWasteful, let repackedMachine = try? Self.read(snapshot) else { return }
        machine = repackedMachine
        #if PLANTED_FAULTS
            machine.plantedFault = node.plantedFault
        #endif
    }

    func install(_ snapshot: [UInt8]) throws(SnapshotUnreadable) {
        machine = try Self.read(snapshot)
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
        for place in effects.gaps { sendReply(to: place.node, incarnation: place.incarnation) { $0.gap(place.number) } }
        for answer in effects.answers {
            sendReply(to: answer.place.node, incarnation: answer.place.incarnation) { $0.answer(answer) }
        }
        for place in effects.confirmed {
            let refusals = machine.refusals(before: place)
            sendReply(to: place.node, incarnation: place.incarnation) {
                for number in refusals { $0.refused(number) }
                $0.confirmed(place.number)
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

    /// Sends a reply to a node: to this node at once, to others together with the other replies of this tick.
    func sendReply(to origin: UInt32, incarnation: UInt64, _ write: (inout QuorumReply) -> Void) {
        if origin == node.number {
            var reply = QuorumReply(to: origin, incarnation: incarnation)
            write(&reply)
            guard incarnation == node.incarnation else { return }
            reply.bytes.withUnsafeBytes { _ = node.quorum.queue(queue)?.receive($0, from: origin) }
            return
        }
        if let place = replies.firstIndex(where: { $0.node == origin && $0.incarnation == incarnation }) {
            write(&replies[place])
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
