internal import WarrenBasics
internal import WarrenRaft

/// Starts new members of Raft groups on a running node: members that an operator has added, and members that replace a
/// member that lost its data.
///
/// A node that has lost a member's data has also lost that member's identity. So the node answers every message for the
/// lost member with the incarnation that a replacement must have. That incarnation is derived from the node's own
/// incarnation, so no earlier member can have had it. The leader then adds a member with that incarnation, and this
/// node starts the member.
extension Node {
    /// The lowest incarnation that this node, during its current run, asks for when a lost Raft member is replaced. It
    /// is far above the incarnation of any member that an operator adds, which is a log index.
    ///
    /// Setting bit 62 makes the number that high. Shifting the node's incarnation by 8 bits gives each run of the node
    /// its own range of 256 numbers.
    var firstReplacementIncarnation: UInt64 { (1 << 62) | (incarnation << 8) }

    /// Returns the replica that a Raft message is addressed to, and starts it first if it is a new member. Returns nil
    /// if there is none. If the addressed member is lost or was replaced, the sender is told so.
    func replica(for message: RaftMessage) -> RaftReplica? {
        guard message.to.node == number else { return nil }
        let replica = replicas[message.group]
        if let replica, replica.group.member == message.to, !replica.isLost { return replica }
        if let replica, !mayReplace(replica, with: message.to) {
            replyMemberLost(to: message, replica)
            return nil
        }
        beginMemberIfNeeded(for: message, replacing: replica)
        guard let currentReplica = replicas[message.group], currentReplica.group.member == message.to else {
            return nil
        }
        return currentReplica
    }

    /// Starts the member that a message is addressed to, if it replaces an earlier member or was added to the group.
    private func beginMemberIfNeeded(for message: RaftMessage, replacing replica: RaftReplica?) {
        if message.group == RaftRecord.metadata {
            if replica?.isLost == true { cluster?.metadata.begin(as: message.to) }
        } else if !storedGroups.isHeld, let queue = quorum.queue(QuorumMember.queue(of: message.group)) {
            // While `storedGroups.isHeld`, the Raft records from the journal have not been assigned to their queues
            // yet, so no member of a queue may start.
            let replacesMember = replica != nil
            // The members that a queue was declared with have incarnation 0, and are not started by a message.
            let wasAddedLater = message.to.incarnation > 0
            if replacesMember || wasAddedLater { begin(queue, as: message.to) }
        }
    }

    /// Whether `member` may take the place of this node's current member of a Raft group. A lost member is replaced
    /// only by an incarnation that this node has asked for since it last started.
    private func mayReplace(_ replica: RaftReplica, with member: MemberID) -> Bool {
        if replica.isLost {
            let isFromCurrentRun = member.incarnation >= firstReplacementIncarnation
            return isFromCurrentRun && member.incarnation > replica.group.member.incarnation
        }
        // A member that is not lost may be replaced by a later incarnation only in a quorum queue, never in the
        // metadata group.
        return replica.group.id != RaftRecord.metadata && member > replica.group.member
    }

    /// Tells the sender that the member it wrote to is gone, and which incarnation a new member must have.
    private func replyMemberLost(to message: RaftMessage, _ replica: RaftReplica) {
        let currentIncarnation = replica.group.member.incarnation
        // If the member here is not lost, it is itself the replacement, and the sender only has to learn of it.
        let wantedIncarnation =
            replica.isLost ? max(firstReplacementIncarnation, currentIncarnation + 1) : currentIncarnation
        // A replacement must have a higher incarnation than the member that it replaces.
        guard message.to.incarnation < wantedIncarnation else { return }
        let loss = MemberLoss(member: message.to.incarnation, wanted: wantedIncarnation)
        cluster?.send(loss.encoded(), .memberLost, group: message.group, to: message.from.node)
    }
}

/// The payload of a `memberLost` frame, which reports that a Raft member no longer exists on the sending node.
///
///     0   member           8 bytes   its incarnation
///     8   wanted           8 bytes   the incarnation of the member that may replace it
struct MemberLoss: Equatable {
    let member: UInt64
    let wanted: UInt64

    func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendNumber(member)
        bytes.appendNumber(wanted)
        return bytes
    }
}

extension MemberLoss {
    /// Nil if the bytes are malformed.
    init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = ByteReader(bytes)
        guard let member = reader.uint64(), let wanted = reader.uint64(), reader.remaining == 0, member < wanted
        else { return nil }
        self.init(member: member, wanted: wanted)
    }
}
