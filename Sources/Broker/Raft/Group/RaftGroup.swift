internal import WarrenBasics

/// One member of one Raft group: a deterministic state machine without I/O, threads or clocks.
///
/// The owner (the code that hosts the group) reports events by calling methods, and collects the resulting work in a
/// reusable `RaftOutput`. It runs this loop once per batch of events, for any number of groups:
///
/// ```swift
/// for message in received { groups[message.group].step(message, now: now, into: &output) }
/// for command in commands { try groups[command.group].propose(command.payload) }
/// for write in synced { groups[write.group].persisted(write.ticket, now: now, into: &output) }
/// for group in overdue { groups[group].tick(now: now, into: &output) }         // nextDeadline has passed
/// for event in monitorOutput.events { /* peerUp or peerDown, for every group */ }
/// for group in touched { groups[group].flush(now: now, into: &output) }        // until !needsFlush
///
/// for write in output.writes { journal.append(write, output.entries(of: write)) } // reported when durable
/// for message in output.messages { links[message.to.node].send(message) }         // may overtake the writes
/// for apply in output.applies { for entry in output.entries(of: apply) { /* apply it */ } }
/// for read in output.reads { /* answer it */ }
/// output.removeAll()
/// ```
///
/// **Events and flush.** An event puts into the output at once what cannot wait: votes, refusals, statuses. The rest is
/// collected for the whole batch and comes out in `flush`: one write with one ticket, one append per follower, one
/// reply to the leader.
///
/// **Durability.** Persisting is asynchronous, and only messages that promise something wait for it. A vote, a
/// candidate's own vote and its vote requests are held back until the hard state they rely on is durable. A reply to
/// the leader acknowledges only durable entries. A leader counts its own copy of an entry only up to its own durable
/// index (thesis §10.2.1).
///
/// **Time.** There are no heartbeats per group. Instead, each pair of nodes exchanges heartbeats (`PeerMonitor`), and
/// the owner calls `peerDown` and `peerUp` on each group. A follower has no timer while its leader's node is up. A
/// leader has a timer only while it waits for a reply from a reachable member. So an idle group has no `nextDeadline`
/// and sends nothing, and the group reacts to a crash as soon as the node's links close.
///
/// **Peers.** Messages may be lost, delayed, duplicated and reordered, and may contain anything that decodes. A message
/// that no correct member could have sent is ignored. A mistake of the *owner* traps, with a sentence that explains it.
///
/// **Cost.** An idle group takes about 600 bytes plus its log, and has no timer. In a group of n members, an event
/// costs O(n) and does not allocate. An append allocates its array of entries, which followers at the same index share.
///
/// Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended Version)" (Raft §);
/// Ongaro, "Consensus: Bridging Theory and Practice" (thesis §).
public struct RaftGroup: Sendable {
    /// A member's part in the current term (Raft §5.1).
    public enum Role: Sendable {
        /// Follows a leader, or waits for one.
        case follower
        /// Asks whether it would win an election (thesis §9.6).
        case preCandidate
        /// Stands for election.
        case candidate
        /// Accepts proposals and replicates them to the other members.
        case leader
    }

    /// Distinguishes this group from other Raft groups. The code that creates the group chooses it.
    public let id: UInt64
    /// The identity of this member within the group.
    public let member: MemberID
    /// The timeouts and flow limits, which must be the same for all members.
    public let settings: RaftSettings

    /// Whether this member currently leads, follows or stands for election.
    public internal(set) var role = Role.follower
    /// The latest term that this member has seen.
    public internal(set) var term: UInt64
    /// The candidate that this member voted for in the current term, if any.
    public internal(set) var vote: MemberID?
    /// The leader of this term, as far as it is known.
    public internal(set) var leader: MemberID?
    /// The highest index known to be committed.
    public internal(set) var commitIndex: UInt64
    /// The highest index that has been passed to the owner to be applied.
    public internal(set) var appliedIndex: UInt64
    /// The highest index that the owner has reported as written to this member's disk.
    public internal(set) var durableIndex: UInt64
    /// The position and the membership of the newest snapshot here.
    package internal(set) var snapshot: SnapshotMark
    /// Whether an event has left something for `flush` to do.
    public internal(set) var needsFlush = false

    var log: RaftLog
    var memberships: MembershipHistory
    var random: SplitMix64
    #if PLANTED_FAULTS
        /// A deliberate bug, which only tests set.
        public var plantedFault: PlantedFault?
    #endif

    // Peers.
    /// The other nodes that are up, in ascending order.
    var upNodes: [UInt32]
    /// Whether the leader's node is up and the leader has sent a message since that node came up.
    var isLeaderConfirmed = false
    var electionDeadline: UInt64?
    /// The shortest wait before the next election, in nanoseconds. It begins short when the leader is known to be down,
    /// and doubles with each attempt, in case the attempts fail because disks are slow.
    var electionWait: UInt64

    /// Whether this member was removed while it led, and had to step down before a majority was known to have learned
    /// of that. It then keeps telling the voters that it no longer leads.
    var isRetiring = false
    /// Whether this member has applied a membership that contains it. If so, a later membership without it means that
    /// it was removed; otherwise it is just a new member that is catching up. Reset once the removal is reported.
    var hasAppliedOwnAddition: Bool

    // Durability.
    /// The ticket (sequence number) of the last write that was passed to the owner; 0 before the first.
    var lastTicket: UInt64 = 0
    /// The ticket of the last write that the owner has reported as durable.
    var durableTicket: UInt64 = 0
    /// The ticket of the write that contains the current hard state.
    var hardStateTicket: UInt64 = 0
    var isHardStateUnwritten = false
    /// The index of the first entry that has not been passed to the owner to be persisted.
    var firstUnwritten: UInt64?
    /// A snapshot has replaced the log, and the next write must replace the stored log too.
    var isLogResetUnwritten = false
    var pendingWrites: [PendingWrite] = []
    /// The messages that wait for a write to become durable.
    var heldMessages: [HeldMessage] = []
    var isApplyingHeld = false

    // As follower.
    /// The highest index up to which the log is known to match that of this term's leader.
    var verifiedIndex: UInt64
    /// The number of the latest leadership check (`Append.round`) received from the leader. Replies repeat this number.
    var leaderRound: UInt64 = 0
    /// Whether the leader gets a reply at the next flush.
    var isReplyDue = false
    /// Whether this follower has entries that are not durable yet, or that it has yet to acknowledge. If so, each
    /// completed write causes a reply to the leader.
    var hasUnacknowledgedEntries = false
    var incomingSnapshot: IncomingSnapshot?

    // As candidate.
    /// The members that have granted their vote or pre-vote.
    var grantingVoters: [MemberID] = []

    // As leader.
    /// The replication state of each peer, sorted by member; empty unless this member leads. A parameter `peer: Int` is
    /// an index into this array.
    var progress: [Progress] = []
    /// The index of the first entry of this leader's term.
    var termStart: UInt64 = 0
    var uncommittedBytes = 0
    /// The number of the latest leadership check. Before it answers a read, a leader checks that it still leads: it
    /// sends this number in its appends, and waits until a majority has replied with it.
    var round: UInt64 = 0
    /// Whether the appends for the latest leadership check have yet to be sent. Until they are, new reads can share
    /// that check.
    var isRoundUnsent = false
    var reads: [PendingRead] = []
    /// The pending leadership transfer. It is kept until the next leader is known, even after this member steps down.
    var transfer: Transfer?
    /// When the leader steps down because a majority is unreachable; nil while a majority is up.
    var quorumDeadline: UInt64?
    /// The time by which the leader must send its new commit index to the followers, even without new entries; nil if
    /// no such update is being delayed. See `RaftSettings.commitUpdateDelay`.
    var commitUpdateDeadline: UInt64?

    /// Starts a member from its persisted state.
    ///
    /// A member of a new group starts with the snapshot `SnapshotMark.beginning(_:)`, which must list the same voters
    /// on every member. A member that joins an existing group starts with `.beginning(.none)`, and receives the
    /// membership and the log from the leader.
    ///
    /// - Parameters:
    ///   - id: The group's number.
    ///   - member: This member's ID. The ID of a member that has lost its data must never be used again.
    ///   - stored: The persisted state. Its `damage` must be nil.
    ///   - upNodes: The nodes that are up now.
    ///   - settings: The timeouts and limits, which must be the same for all members.
    ///   - seed: The seed for the random election timeouts, which should differ between members.
    ///   - now: The current time, in nanoseconds.
    package init(
        id: UInt64, member: MemberID, stored: StoredState, upNodes: [UInt32] = [],
        settings: RaftSettings = RaftSettings(), seed: UInt64, now: UInt64
    ) {
        self.id = id
        self.member = member
        precondition(settings.isSensible, "group \(id) has settings that make no sense: \(settings)")
        if let damage = stored.damage { preconditionFailure("the stored log of group \(id) is damaged: \(damage)") }
        self.settings = settings
        electionWait = settings.electionTimeout
        self.upNodes = upNodes.sorted()
        random = SplitMix64(seed: seed)
        snapshot = stored.snapshot
        let base = stored.snapshot.position
        log = RaftLog(base: base)
        memberships = MembershipHistory(stored.snapshot.membership, at: base.index)
        let isLogReplaced = stored.isReplaced
        // Rebuild the log from the entries after the snapshot, unless the snapshot has made them obsolete.
        for entry in stored.entries where entry.index > base.index && !isLogReplaced {
            log.append(entry)
            if entry.kind == .membership, let membership = Membership(decoding: entry.payload.bytes) {
                memberships.append(membership, at: entry.index)
            }
        }
        // A snapshot may have been persisted before the hard state of its term, so the log's term may be higher.
        term = max(stored.hardState.term, log.last.term)
        let isStoredVoteCurrent = term == stored.hardState.term
        vote = isStoredVoteCurrent ? stored.hardState.vote : nil
        hasAppliedOwnAddition = stored.snapshot.membership.contains(member)
        // The commit index is not stored, so only the snapshot is known to be committed.
        commitIndex = base.index
        appliedIndex = base.index
        durableIndex = log.last.index
        verifiedIndex = base.index
        isHardStateUnwritten = term != stored.hardState.term
        // If the snapshot has replaced the stored entries, the next write must delete them. Otherwise the next start
        // would find them again and discard the new entries along with them.
        isLogResetUnwritten = isLogReplaced
        needsFlush = isHardStateUnwritten || isLogReplaced
        // A sole voter stands for election at once, because no other member can be the leader.
        if memberships.latest.voters == [member] { electionDeadline = now } else { updateElectionTimer(now: now) }
    }

    /// The members, as of the last entry of the log: a change is in force before it is committed (thesis §4.1).
    public var membership: Membership { memberships.latest }
    /// The membership that was in force at a log index, which must not be below `basePosition`.
    public func membership(at index: UInt64) -> Membership { memberships.membership(at: index) }
    /// The index and term of the log's last entry; `basePosition` if the log is empty.
    public var lastPosition: LogPosition { log.last }
    /// The position just before the oldest entry that is still in the log.
    public var basePosition: LogPosition { log.base }
    /// The total size of the inline payloads in the log, in bytes. Referenced bodies are not counted.
    public var logBytes: Int { log.byteCount }
    /// Whether this member leads and has applied the first entry of its term, and with it all entries that earlier
    /// leaders committed.
    public var hasCaughtUpAsLeader: Bool { role == .leader && termStart <= appliedIndex }
    /// Whether this member is a voter in the latest membership, even if that membership is not committed yet.
    public var isVoter: Bool { memberships.latest.isVoter(member) }
    /// The current term and vote, which may not be durable yet.
    package var hardState: HardState { HardState(term: term, vote: vote) }

    /// The term of the entry at an index; nil when the log does not hold it.
    public func term(at index: UInt64) -> UInt64? { log.term(at: index) }

    /// The entry at an index; nil when the log does not hold it.
    public func entry(at index: UInt64) -> RaftEntry? {
        guard index > log.base.index, index <= log.last.index else { return nil }
        return log[index]
    }

    /// The latest time at which `tick` must be called, in nanoseconds; nil if no timer is running. Read it after
    /// `flush`.
    public var nextDeadline: UInt64? {
        guard role == .leader else { return electionDeadline }
        var earliest = UInt64.max
        if let transfer { earliest = min(earliest, transfer.deadline) }
        if let quorumDeadline { earliest = min(earliest, quorumDeadline) }
        if let commitUpdateDeadline { earliest = min(earliest, commitUpdateDeadline) }
        for peer in progress where peer.isUp {
            if let retryAt = peer.retryAt { earliest = min(earliest, retryAt) }
        }
        return earliest == .max ? nil : earliest
    }
}
