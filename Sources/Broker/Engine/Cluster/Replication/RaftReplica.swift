internal import WarrenRaft

/// The state machine of a Raft group on one node, which applies the entries.
protocol ReplicatedMachine: AnyObject {
    /// Applies one committed entry. All entries come in order, including those that are not commands.
    func apply(_ entry: RaftEntry)
    /// Returns a function that produces the next part of a snapshot each time it is called. `index` is the entry that
    /// was applied last. No entry is applied until the last part has been written.
    func snapshot(at index: UInt64) -> SnapshotSlices
    /// Called when the last part of a snapshot has been written. No entry has been applied since the snapshot began.
    func snapshotWritten(_ snapshot: [UInt8])
    /// Replaces the state with a snapshot of another member.
    func install(_ snapshot: [UInt8]) throws(SnapshotUnreadable)
    /// Called when the leader has changed, or has been lost.
    func leaderChanged()
    func membershipChanged()
    /// Called when this member has been removed from the group, and the others no longer need it.
    func removed()
    /// Called before each flush of the group.
    func prepareFlush()
    func applied()
    /// When the machine must be called even if nothing happens, in nanoseconds.
    var nextDeadline: UInt64? { get }
    /// Whether the log is long enough to take a snapshot.
    func isLogTooLong(_ group: borrowing RaftGroup) -> Bool
    /// The approximate size of a snapshot.
    var snapshotBytes: Int { get }
    /// How many entries before a snapshot are kept for members that lag behind.
    var entriesKept: UInt64 { get }
}

extension ReplicatedMachine {
    func snapshotWritten(_ snapshot: [UInt8]) {}
    func removed() {}
    func applied() {}
    var nextDeadline: UInt64? { nil }
}

/// A function that appends the next part of a snapshot to `bytes`, roughly `limit` bytes at most. It returns whether
/// the snapshot is complete.
typealias SnapshotSlices = (_ bytes: inout [UInt8], _ limit: Int) -> Bool

struct SnapshotUnreadable: Error {}

/// This node's member of one Raft group: the Raft state machine, its records in the node's journal, and its messages on
/// the node's links. The `machine` applies the entries.
final class RaftReplica {
    /// Unowned: the node outlives everything it owns.
    unowned(unsafe) let node: Node
    /// The state machine, which owns this replica. Weak, because the machine may be freed first, with its queue or its
    /// node.
    private(set) weak var machine: (any ReplicatedMachine)?
    var group: RaftGroup
    var output = RaftOutput()
    /// The buffer that `carryOutOutput` swaps with `output`, so that both allocations are reused.
    private var spareOutput = RaftOutput()
    /// Whether `carryOutOutput` is running. No snapshot may start meanwhile, because the machine is between two log
    /// indexes.
    private(set) var isCarryingOut = false
    /// The ticket (a write's sequence number) of the last write that the journal has synced, and the last such ticket
    /// that was reported to the group.
    private var persistedTicket: UInt64 = 0
    private var reportedTicket: UInt64 = 0
    /// Durable snapshots, oldest first. The last one is current, but a follower may still need an earlier one.
    var snapshots: [(index: UInt64, bytes: [UInt8])] = []
    /// Whether a snapshot that this node has taken is waiting to become durable.
    var isSnapshotPending = false
    /// Whether a snapshot from the leader is waiting to become durable, possibly queued behind one of this node's own.
    var isInstalling = false
    /// The snapshot that is being written, one part per tick. Meanwhile no entry is applied.
    var snapshotInProgress: SnapshotWriting?
    /// The bytes received so far of a snapshot that the leader is sending.
    var incomingSnapshot: [UInt8] = []
    /// The first segment that the journal must keep for the group.
    var floor: UInt64
    /// Whether `Replicas` has this replica in its list of replicas with work to do.
    var isAwake = false
    /// The deadlines of this replica's timers in `Replicas`, in nanoseconds. The earliest is last.
    var alarms: [UInt64] = []
    /// Whether the replica was removed, because its queue was deleted or another member has taken its place.
    var hasEnded = false
    /// Whether this member was removed from the group or has lost its data. A lost member must not run again, because
    /// it no longer knows how it voted (Raft §5.2). It only tells senders that it is lost, so that a new member can
    /// take its place (Raft thesis §4.2.1).
    private(set) var isLost = false
    /// Only for the metadata group: whether the node's members of other groups may have lost data and still need to be
    /// marked as lost.
    var areOthersLost = false

    /// - Parameter floor: The first segment that may hold records of the group.
    init(id: UInt64, member: MemberID, stored: StoredState, floor: UInt64, machine: any ReplicatedMachine, node: Node) {
        self.node = node
        self.machine = machine
        self.floor = floor
        // The large odd multipliers give each group and each node its own sequence of random numbers.
        group = RaftGroup(
            id: id, member: member, stored: stored, upNodes: node.replicas.upNodes,
            seed: node.configuration.seed &+ id &* 0x9E37_79B9_7F4A_7C15 &+ UInt64(member.node) &* 0x9E37_79B9
                &+ node.incarnation,
            now: node.now.nanoseconds)
    }

    var isLeader: Bool { group.role == .leader }
    /// About how many bytes it takes to rewrite the group in the journal: a snapshot and the entries not yet applied.
    var neededBytes: Int {
        let unappliedEntries = Int(clamping: group.lastPosition.index - group.appliedIndex)
        let estimatedEntryBytes = Limits.fetchedOverhead
        return (machine?.snapshotBytes ?? 0) + unappliedEntries * estimatedEntryBytes
    }

    /// About how many bytes of the snapshot in progress have yet to be written to the journal.
    var unwrittenBytes: Int {
        guard let journaledBytes = snapshotInProgress?.journaled else { return 0 }
        return max(0, neededBytes - journaledBytes)
    }

    /// The memory that this replica's snapshots use, in bytes.
    var residentBytes: Int {
        // order-free: a sum is the same in any order.
        snapshots.reduce(snapshotInProgress?.bytes.count ?? 0) { $0 + $1.bytes.count }
    }

    /// Marks this member as lost, frees its log and snapshots, and records the loss in the journal.
    func markLost() {
        isLost = true
        snapshotInProgress = nil
        snapshots = []
        incomingSnapshot = []
        group.forgetLog()
        journalLoss()
    }

    // MARK: Events

    /// Asks the node to call `advance`, because the replica has work to do.
    func wake() { node.replicas.wake(self) }

    /// Passes a message from another member to the Raft group. A lost member ignores it.
    func step(_ message: RaftMessage) {
        guard !isLost else { return }
        group.step(message, now: node.now.nanoseconds, into: &output)
        wake()
    }

    /// Starts an election at once, without waiting for the election timeout.
    func campaign() {
        group.campaign(now: node.now.nanoseconds, into: &output)
        wake()
    }

    func peerDown(_ peer: UInt32) {
        guard !isLost else { return }
        group.peerDown(peer, now: node.now.nanoseconds, into: &output)
        wake()
    }

    func peerUp(_ peer: UInt32) {
        guard !isLost else { return }
        group.peerUp(peer, now: node.now.nanoseconds, into: &output)
        wake()
    }

    /// Appends a command to the log of a leader; throws if that is not possible now.
    func propose(_ command: [UInt8]) throws(RaftRefusal) {
        _ = try group.propose(RaftPayload(command))
        wake()
    }

    /// Starts a change of the members, on the leader; throws if that is not possible now.
    func change(_ change: MembershipChange) throws(RaftRefusal) {
        _ = try group.changeMembership(change, now: node.now.nanoseconds)
        wake()
    }

    /// Transfers the leadership to another member; throws if that is not possible now.
    func transfer(to member: MemberID) throws(RaftRefusal) {
        try group.transferLeadership(to: member, now: node.now.nanoseconds)
        wake()
    }

    /// Tries to make one learner a voter. The group refuses this until the learner has caught up. If the learner
    /// replaces a member that has lost its data, this call removes the lost member, and a later call promotes the
    /// learner.
    func promoteLearners() {
        let membership = group.membership
        for learner in membership.learners {
            let allMembers = membership.voters + membership.learners
            // The member that a learner replaces is on the same node, and has a lower incarnation.
            let lostMember = allMembers.first { $0.node == learner.node && $0 < learner }
            let nextChange: MembershipChange = if let lostMember { .remove(lostMember) } else { .promote(learner) }
            do throws(RaftRefusal) {
                try change(nextChange)
                // Only one membership change may be in progress at a time.
                return
            } catch {
                // Try the next learner. The refused change is tried again at the next flush.
                continue
            }
        }
    }

    /// On the leader, adds a replacement for a lost member, with the incarnation that the member's node has asked for.
    /// The new member starts as a learner, so that it has no vote before it has caught up.
    func replace(_ lostMember: MemberID, by incarnation: UInt64) {
        let members = group.membership.voters + group.membership.learners
        guard isLeader, members.contains(lostMember), lostMember.incarnation < incarnation else { return }
        let isAlreadyReplaced = members.contains { $0.node == lostMember.node && lostMember < $0 }
        guard !isAlreadyReplaced else { return }
        // If the group refuses the change now, the lost member's node asks again.
        try? change(.addLearner(MemberID(node: lostMember.node, incarnation: incarnation)))
    }

    /// Notes that the writes up to `ticket` are durable. The group is told in the next tick.
    func markDurable(upTo ticket: UInt64) {
        persistedTicket = max(persistedTicket, ticket)
        wake()
    }

    /// When `advance` must be called even if nothing happens, in nanoseconds; 0 if there is work to do right now.
    var nextDeadline: UInt64? {
        let hasWorkNow = persistedTicket > reportedTicket || group.needsFlush || !output.isEmpty
        if hasWorkNow { return 0 }
        if snapshotInProgress != nil { return node.now.nanoseconds + Limits.snapshotPauseNanoseconds }
        guard let machineDeadline = machine?.nextDeadline else { return group.nextDeadline }
        return min(machineDeadline, group.nextDeadline ?? machineDeadline)
    }

    // MARK: Ticks

    /// Tells the group about durable writes and expired timers, carries out what it asks for, and then continues or
    /// begins a snapshot if one is needed.
    func advance() {
        guard let machine else { return }
        let now = node.now.nanoseconds
        if persistedTicket > reportedTicket {
            reportedTicket = persistedTicket
            group.persisted(persistedTicket, now: now, into: &output)
        }
        if let due = group.nextDeadline, due <= now { group.tick(now: now, into: &output) }
        // A flush produces a limited amount of output, and the results may need another flush. The rest waits for the
        // next tick.
        for _ in 0..<Limits.flushesPerTick {
            machine.prepareFlush()
            group.flush(now: now, into: &output)
            guard !output.isEmpty else { break }
            carryOutOutput(for: machine)
            // Carrying out the output may have ended this member, for example by applying its removal.
            guard !hasEnded, !isLost else { return }
        }
        if snapshotInProgress != nil { continueSnapshot() } else if machine.isLogTooLong(group) { writeSnapshot() }
    }

    /// Carries out the group's output, in the order that `RaftOutput` asks for.
    private func carryOutOutput(for machine: any ReplicatedMachine) {
        isCarryingOut = true
        defer { isCarryingOut = false }
        // The calls below may produce new output, so work on the swapped-out buffer while `output` collects that.
        swap(&output, &spareOutput)
        for write in spareOutput.writes { journal(write, spareOutput.entries(of: write)) }
        for message in spareOutput.messages { node.cluster?.send(message) }
        for request in spareOutput.snapshotReads { supplySnapshotPiece(request) }
        for piece in spareOutput.snapshotPieces { receive(piece) }
        for apply in spareOutput.applies {
            for entry in spareOutput.entries(of: apply) { machine.apply(entry) }
        }
        if !spareOutput.applies.isEmpty { machine.applied() }
        reportNotices(to: machine)
        spareOutput.removeAll()
    }

    private func reportNotices(to machine: any ReplicatedMachine) {
        for notice in spareOutput.notices {
            switch notice.kind {
            case .leader: machine.leaderChanged()
            case .membership: machine.membershipChanged()
            case .removed: machine.removed()
            case .transferAborted: break
            }
        }
    }
}
