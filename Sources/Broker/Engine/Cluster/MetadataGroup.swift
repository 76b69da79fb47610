internal import DequeModule
internal import WarrenAMQP
internal import WarrenJournal
internal import WarrenManagementModel
internal import WarrenRaft

/// The replicated metadata: one Raft group of all nodes, whose commands are `MetadataCommand`s.
///
/// A node sends each proposal to the leader, and again to each new leader, until the node has applied the proposal or
/// the proposal times out. `AppliedProposals` makes sure that a proposal is applied only once. The proposing node
/// answers its client when all nodes have applied the proposal; see `sendAnswer`.
final class MetadataGroup: ReplicatedMachine {
    /// A proposal of this node that has not been applied here yet.
    struct Outstanding {
        let number: UInt64
        let command: [UInt8]
        let origin: Origin
        /// What the proposal does, for the error when it times out.
        let purpose: String
        let proposedAt: UInt64
        /// The id of the unused queue that the proposal deletes, if any. The proposal is dropped if the queue is used
        /// again.
        let unusedQueue: UInt64?
        /// When to send the proposal again, in nanoseconds; nil if it has not been sent to the current leader yet.
        var retryAt: UInt64?
    }

    private static let nanosecondsPerMillisecond: UInt64 = 1_000_000

    let configuration: ClusterConfiguration
    /// Unowned: the node outlives everything it owns.
    unowned(unsafe) let node: Node
    // swift-format-ignore: NeverUseImplicitlyUnwrappedOptionals
    /// This node's member of the Raft group.
    private(set) var replica: RaftReplica!  // set before it is used
    /// This node's proposals that have not been applied here yet, in the order of their numbers.
    private(set) var outstanding: [Outstanding] = []
    /// Answers that wait for other nodes, oldest first.
    var pendingAnswers = Deque<PendingAnswer>()
    /// The applied index that each other node has reported. Nodes that are not serving clients do not report one.
    var appliedByPeers: [UInt32: UInt64] = [:]
    private var lastNumber: UInt64 = 0
    /// Whether the node has lost a part of its journal and has not caught up since.
    var hasLostData = false
    /// The number of the latest `nodeStarted` proposal: when it is applied here, this node has caught up.
    private var startProposalNumber: UInt64 = 0
    var applied = AppliedProposals()
    /// When the last leader was lost, in nanoseconds. Only meaningful while no leader is known.
    private var leaderlessSince: UInt64
    /// The number of log entries that could not be read, because another version wrote them.
    private(set) var unreadable = 0

    init(_ configuration: ClusterConfiguration, node: Node) {
        self.configuration = configuration
        self.node = node
        leaderlessSince = node.now.nanoseconds
        join(StoredState(snapshot: .beginning(Self.voters(configuration))))
        proposeStart()
    }

    private static func voters(_ configuration: ClusterConfiguration) -> Membership {
        Membership(voters: (1...UInt32(configuration.names.count)).map { MemberID(node: $0) })
    }

    /// Replaces this node's member of the group with one that starts from `stored`. `member` defaults to the identity
    /// that the node had when the cluster was formed. `floor` is the first journal segment that may hold the member's
    /// records.
    private func join(_ stored: StoredState, as member: MemberID? = nil, floor: UInt64? = nil) {
        if let replica { node.replicas.remove(replica) }
        replica = RaftReplica(
            id: RaftRecord.metadata, member: member ?? MemberID(node: configuration.node), stored: stored,
            floor: floor ?? node.store.topology.floor, machine: self, node: node)
        node.replicas.add(replica)
    }

    /// The Raft state (term, role and log) of this node's member.
    var group: RaftGroup { replica.group }

    /// Restarts the member from its records in the journal; throws if they are incomplete.
    func restart(_ stored: StoredGroup) throws(GroupUnreadable) {
        guard !stored.isLost else { return markLost(areOthersLost: stored.areOthersLost) }
        // A member that was added later learns the membership from the leader.
        let initialMembership = stored.isNewcomer ? .none : Self.voters(configuration)
        let state = try stored.state(beginning: initialMembership)
        if let snapshot = stored.snapshot {
            do throws(SnapshotUnreadable) {
                try restore(snapshot.bytes)
            } catch {
                throw GroupUnreadable("the snapshot cannot be read")
            }
        }
        join(state, as: stored.member(on: configuration.node))
        replica.areOthersLost = stored.areOthersLost
        if let (mark, bytes) = stored.snapshot { replica.snapshots = [(mark.position.index, bytes)] }
    }

    /// Marks this node's member of the metadata group as having lost its data. It then waits for the leader to replace
    /// it. Pass `areOthersLost` if the node's members of quorum queues may have lost data too.
    func markLost(areOthersLost: Bool) {
        let emptyState = StoredState(snapshot: .beginning(.none))
        // An empty member has no records in earlier segments of the journal.
        join(emptyState, floor: node.store.journal.segment)
        replica.areOthersLost = areOthersLost
        replica.markLost()
    }

    /// Replaces a lost member with a new, empty one, which has the identity that the leader has chosen.
    func begin(as member: MemberID) {
        // `join` replaces `replica`, which must keep its record of whether the node's other Raft groups lost data.
        let areOthersLost = replica.areOthersLost
        let emptyState = StoredState(snapshot: .beginning(.none))
        join(emptyState, as: member, floor: node.store.journal.segment)
        replica.areOthersLost = areOthersLost
        replica.journalBeginning()
        resendProposals()
    }

    private func restore(_ snapshot: [UInt8]) throws(SnapshotUnreadable) {
        guard let decodedSnapshot = try? MetadataSnapshot(snapshot) else { throw SnapshotUnreadable() }
        node.install(decodedSnapshot)
        applied = decodedSnapshot.applied
    }

    /// Proposes a `nodeStarted` entry. Once it is applied here, this node has caught up with the cluster.
    private func proposeStart() {
        propose(.nodeStarted(up: [], hasLostData: hasLostData), from: .node, purpose: "start")
        startProposalNumber = lastNumber
    }

    /// Proposes `nodeStarted` again to find out what has been committed, after the node has rejoined a majority or lost
    /// data. The earlier proposal is dropped, because it does not cover what was committed meanwhile.
    func catchUp() {
        outstanding.removeAll { $0.number == startProposalNumber }
        proposeStart()
    }

    // MARK: Proposing

    /// Proposes a change. For a new queue it also chooses the home node, and the nodes for its mirrors or quorum
    /// members.
    func propose(_ proposal: Proposal, in member: ClusterMember) {
        var change = proposal.change
        if case .declareQueue(let host, let name, var settings) = change {
            settings.home = member.home(of: settings, in: node)
            settings.mirrors = member.mirrors.initialMirrors(for: settings, named: name, in: host)
            if settings.isQuorum {
                settings.members = node.quorumMembers(settings, in: configuration)
                // The home of a quorum queue is its first leader, which must be one of these members.
                settings.home = member.firstLeader(of: settings, in: node)
            }
            change = .declareQueue(virtualHost: host, name: name, settings: settings)
        }
        propose(.change(change), from: proposal.origin, purpose: change.purpose, unusedQueue: proposal.unused)
    }

    /// Proposes that a node is down. Unlike `nodeStarted`, this proposal times out, because the node may come back.
    func proposeNodeDown(_ home: QueueHome) {
        propose(.nodeDown(home), from: .check, purpose: "note that node \(home.node) is down")
    }

    /// Proposes changes of the leaders and mirrors of mirrored queues. `Mirrors` proposes them again as long as they
    /// are needed.
    func propose(mirrors changes: [MirrorChange]) {
        propose(.mirrors(changes), from: .check, purpose: "change mirrored queues")
    }

    /// Whether the deletion of an unused queue is proposed and not applied yet.
    func isDeletionProposed(ofUnused queue: UInt64) -> Bool { outstanding.contains { $0.unusedQueue == queue } }

    /// Queues a proposal, which the next flush sends to the leader. `purpose` is for the error if it times out.
    /// `unusedQueue` is the id of the expired queue that it deletes, if any.
    private func propose(
        _ command: MetadataCommand, from origin: Origin, purpose: String, unusedQueue: UInt64? = nil
    ) {
        lastNumber += 1
        outstanding.append(
            Outstanding(
                number: lastNumber, command: command.encoded(), origin: origin, purpose: purpose,
                proposedAt: node.now.nanoseconds, unusedQueue: unusedQueue))
    }

    /// Sends the leader all proposals that it has not received yet, and repeats those that are not applied after a
    /// while.
    private func sendDueProposals() {
        guard !outstanding.isEmpty, let leader = replica.group.leader else { return }
        dropObsoleteDeletions()
        let now = node.now.nanoseconds
        // The lowest number that this node still waits for. All nodes may forget its proposals below that.
        let floor = outstanding.first?.number ?? 0
        for position in outstanding.indices {
            if let retryAt = outstanding[position].retryAt, retryAt > now { continue }
            let header = MetadataProposal(
                node: configuration.node, incarnation: configuration.incarnation, number: outstanding[position].number,
                floor: floor)
            let proposal = header.encoded(outstanding[position].command)
            outstanding[position].retryAt = now + Limits.proposalRetryMilliseconds * Self.nanosecondsPerMillisecond
            if replica.isLeader {
                // This node is the leader, so it appends the proposal as if another node had forwarded it.
                receiveForwarded(proposal)
            } else {
                node.cluster?.forward(proposal, to: leader.node)
            }
        }
    }

    /// Drops the proposals to delete an unused queue if the queue has been used again or is already gone.
    private func dropObsoleteDeletions() {
        outstanding.removeAll { proposal in
            guard let queueID = proposal.unusedQueue else { return false }
            guard let queue = node.queue(id: queueID) else { return true }
            return !queue.isUnusedTooLong
        }
    }

    /// Appends a proposal from any node to the log. A member that is not the leader ignores it, and the proposing node
    /// sends it to the next leader.
    func receiveForwarded(_ proposal: [UInt8]) {
        guard replica.isLeader else { return }
        // If the group refuses it now, the proposing node sends it again.
        try? replica.propose(withNodesUp(proposal))
    }

    /// Completes a `nodeStarted` proposal with a list of the nodes that are up, other than the one that has started.
    /// Any other proposal is returned unchanged.
    private func withNodesUp(_ proposal: [UInt8]) -> [UInt8] {
        guard let member = node.cluster else { return proposal }
        let command = proposal.dropFirst(MetadataProposal.headerBytes)
        // The flag is nil for any command other than `nodeStarted`.
        guard let hasLostData = MetadataCommand.hasLostData(command) else { return proposal }
        guard let header = proposal.withUnsafeBytes({ MetadataProposal($0) }) else { return proposal }
        var upHomes = (member.upHomes + [member.home]).filter { $0.node != header.node }
        // A mirror may take over from a node that has lost its data. But the mirror's node may have restarted and lost
        // its data too, so list only the nodes whose own `nodeStarted` has been applied.
        if hasLostData { upHomes.removeAll { !applied.hasStarted($0) } }
        return header.encoded(MetadataCommand.nodeStarted(up: upHomes, hasLostData: hasLostData).encoded())
    }

    /// Fails the proposals that have waited too long. The error is a timeout, because they may still be applied.
    private func failTimedOutProposals() {
        guard !outstanding.isEmpty else { return }
        let now = node.now.nanoseconds
        failProposals { proposal in
            guard let deadline = self.deadline(of: proposal) else { return false }
            return deadline <= now
        }
    }

    /// Drops the proposals that meet a condition, and answers each with a timeout error.
    private func failProposals(where shouldFail: (Outstanding) -> Bool) {
        let failedProposals = outstanding.filter(shouldFail)
        guard !failedProposals.isEmpty else { return }
        outstanding.removeAll(where: shouldFail)
        for proposal in failedProposals {
            sendAnswer(to: proposal.origin, .failed(.metadataTimeout(proposal.purpose, node.configuration.name)))
        }
    }

    /// Called after a disk failure. Sends the answers that wait for other nodes, and fails the proposals of the
    /// management API and of periodic checks. AMQP clients get no answer, because their connections close.
    func abandon() {
        // With no peers left to wait for, every pending answer is ready.
        appliedByPeers = [:]
        sendReadyAnswers()
        failProposals { $0.origin.control != nil || $0.origin == .check }
    }

    /// The time at which a proposal times out, or nil if it never does. It times out sooner while there is no leader.
    private func deadline(of proposal: Outstanding) -> UInt64? {
        // The node's own housekeeping, such as announcing its start, is retried until it succeeds.
        if case .node = proposal.origin { return nil }
        let usualDeadline = proposal.proposedAt + Limits.proposalMilliseconds * Self.nanosecondsPerMillisecond
        guard replica.group.leader == nil else { return usualDeadline }
        let leaderlessWaitStart = max(proposal.proposedAt, leaderlessSince)
        return min(usualDeadline, leaderlessWaitStart + Limits.leaderlessMilliseconds * Self.nanosecondsPerMillisecond)
    }

    // MARK: Events

    /// Called when a peer can be reached again. If the peer is the leader, all proposals are sent to it again, because
    /// the old link may have lost them.
    func peerUp(_ peer: UInt32) {
        if replica.group.leader?.node == peer { resendProposals() }
    }

    /// Makes all outstanding proposals due, so that the next flush sends them to the leader.
    private func resendProposals() {
        for position in outstanding.indices { outstanding[position].retryAt = nil }
        replica.wake()
    }

    /// When the next answer or proposal times out, or a proposal must be sent, in nanoseconds; nil if nothing waits.
    var nextDeadline: UInt64? {
        var earliest = pendingAnswers.first?.deadline ?? .max
        for proposal in outstanding {
            if let deadline = deadline(of: proposal) { earliest = min(earliest, deadline) }
            // A proposal that the current leader has not received is due at once.
            if replica.group.leader != nil { earliest = min(earliest, proposal.retryAt ?? 0) }
        }
        return earliest == .max ? nil : earliest
    }

    /// Times out old proposals, and wakes the replica if other proposals are due to be sent again.
    func advance() {
        stopWaitingForSlowPeers()
        guard !outstanding.isEmpty else { return }
        failTimedOutProposals()
        if let due = nextDeadline, due <= node.now.nanoseconds { replica.wake() }
    }

    // MARK: Applying

    /// Applies a committed entry, unless it repeats a proposal that was applied before. If this node made the proposal,
    /// it also answers the request behind it.
    func apply(_ entry: RaftEntry) {
        node.topology.move(to: entry.index)
        guard entry.kind == .command else { return }
        entry.payload.bytes.withUnsafeBytes { bytes in
            guard let proposal = MetadataProposal(bytes),
                let command = try? MetadataCommand.decode(bytes.dropFirst(MetadataProposal.headerBytes)).command
            else {
                unreadable += 1
                return
            }
            guard applied.admit(proposal) else { return }
            let answer = apply(command, of: proposal, at: entry.index)
            let isOwnProposal = proposal.node == configuration.node && proposal.incarnation == configuration.incarnation
            guard isOwnProposal else { return }
            // The node has caught up once its latest `nodeStarted` is applied; an earlier one does not count.
            if case .nodeStarted = command, proposal.number == startProposalNumber { node.cluster?.caughtUp() }
            answerOwnProposal(proposal.number, command, with: answer, at: entry.index)
        }
    }

    /// Removes an applied proposal from `outstanding`, and answers the request that it was made for.
    private func answerOwnProposal(
        _ number: UInt64, _ command: MetadataCommand, with answer: NodeAnswer, at index: UInt64
    ) {
        guard let position = outstanding.firstIndex(where: { $0.number == number }) else { return }
        let origin = outstanding.remove(at: position).origin
        // After a bind, the channel may handle further binds while the answer waits for the other nodes.
        var bindingChannel: Channel?
        if case .change(.bind) = command, case .channel(let reference) = origin {
            bindingChannel = node.channel(reference)
        }
        bindingChannel?.bindWasApplied()
        sendAnswer(to: origin, answer, onceAppliedTo: index)
        bindingChannel?.handleHeldFrames()
    }

    /// Changes this node's copy of the metadata, and returns the answer for the request behind the proposal.
    private func apply(_ command: MetadataCommand, of proposal: MetadataProposal, at index: UInt64) -> NodeAnswer {
        // A change may add to the lists of auto-deleted exchanges, which only a node without a cluster needs.
        defer { node.clearDeletedExchanges() }
        switch command {
        case .change(let change):
            return node.apply(change, index: index)
        case .nodeStarted(let up, let hasLostData):
            let startedHome = QueueHome(node: proposal.node, incarnation: proposal.incarnation)
            // Mirrors take over first, so that a mirrored transient queue is not removed with its old leader.
            node.mirrorsStarted(on: startedHome, up: up, hasLostData: hasLostData, at: index)
            node.removeTransientQueues(of: proposal.node, before: proposal.incarnation)
            node.policyRollout.endImports(of: proposal.node)
            return .done
        case .nodeDown(let home):
            node.mirrorsEnded(on: home, at: index)
            let nextIncarnation = home.incarnation &+ 1
            node.removeTransientQueues(of: home.node, before: nextIncarnation)
            return .done
        case .mirrors(let changes):
            for change in changes { node.apply(change, at: index) }
            return .done
        }
    }

    // MARK: Replication

    /// Sends the proposals that are due. The leader also gives a vote to new members that have caught up.
    func prepareFlush() {
        sendDueProposals()
        if replica.isLeader { replica.promoteLearners() }
    }

    /// Records the new leader on the timeline, and schedules a review of where mirrors are placed. The outstanding
    /// proposals are sent again, because the old leader may have lost them.
    func leaderChanged() {
        if replica.group.leader == nil { leaderlessSince = node.now.nanoseconds }
        recordLeaderChange(to: replica.group.leader, term: replica.group.term)
        node.cluster?.mirrors.scheduleReview()
        resendProposals()
    }

    func membershipChanged() { replica.wake() }

    func isLogTooLong(_ group: borrowing RaftGroup) -> Bool {
        let entryCount = group.lastPosition.index - group.basePosition.index
        let hasAppliedSinceSnapshot = group.appliedIndex > group.snapshot.position.index
        return entryCount > UInt64(configuration.snapshotEntries) && hasAppliedSinceSnapshot
    }

    /// The number of log entries that are kept after a snapshot. A member that lags only slightly can catch up from
    /// them without the snapshot.
    var entriesKept: UInt64 { UInt64(configuration.snapshotEntries / 4) }
    var snapshotBytes: Int { replica.snapshots.last?.bytes.count ?? 0 }

    func snapshot(at index: UInt64) -> SnapshotSlices {
        let snapshot = MetadataSnapshot(
            index: index, applied: applied, changes: node.wholeTopology, mirrorings: node.allMirrorings
        ).encoded()
        // The metadata is written in one piece, so the snapshot is complete after the first call.
        return { bytes, _ in
            bytes = snapshot
            return true
        }
    }

    func install(_ snapshot: [UInt8]) throws(SnapshotUnreadable) {
        try restore(snapshot)
        // The snapshot may show that a node has started, in which case its mirrors can now be promoted.
        node.cluster?.mirrors.scheduleReview()
        failProposalsInSnapshot()
    }

    /// Fails this node's outstanding proposals that an installed snapshot already includes. A snapshot holds no
    /// answers, so their outcome is unknown here.
    private func failProposalsInSnapshot() {
        // A snapshot that includes this node's `nodeStarted` has brought the node up to date.
        if isOwnProposalApplied(startProposalNumber) { node.cluster?.caughtUp() }
        failProposals { isOwnProposalApplied($0.number) }
    }

    private func isOwnProposalApplied(_ number: UInt64) -> Bool {
        applied.contains(node: configuration.node, incarnation: configuration.incarnation, number: number)
    }
}

extension ProtocolException {
    /// The error for a change that no majority has confirmed in time. The change may still be applied later. The text
    /// is that of RabbitMQ since 3.13 with Khepri in a minority (rabbitmq-server, pull request 11980). Mnesia in 3.10
    /// reports success instead, and loses the changes of one side.
    static func metadataTimeout(_ purpose: String, _ node: String) -> ProtocolException {
        ProtocolException(
            .internalError, "Could not \(purpose) on node '\(node)' because the metadata store operation timed out")
    }
}

extension TopologyChange {
    /// What the change does, in RabbitMQ's words.
    var purpose: String {
        switch self {
        case .declareVirtualHost(let name): "create vhost '\(name)'"
        case .deleteVirtualHost(let name): "delete vhost '\(name)'"
        case .declareExchange(let host, let name, _): "declare exchange '\(name)' in vhost '\(host)'"
        case .deleteExchange(let host, let name, _): "delete exchange '\(name)' in vhost '\(host)'"
        case .declareQueue(let host, let name, _): "declare queue '\(name)' in vhost '\(host)'"
        case .deleteQueue(let host, let name, _): "delete queue '\(name)' in vhost '\(host)'"
        case .bind(let host, let exchange, _): "bind to exchange '\(exchange)' in vhost '\(host)'"
        case .unbind(let host, let exchange, _): "unbind from exchange '\(exchange)' in vhost '\(host)'"
        case .setPolicy(let host, let policy): "set policy '\(policy.name)' in vhost '\(host)'"
        case .clearPolicy(let host, let name): "clear policy '\(name)' in vhost '\(host)'"
        case .setSetting(let setting): "set \(setting.id)"
        case .clearSetting(let id): "clear \(id)"
        case .importing: "import definitions"
        }
    }
}
