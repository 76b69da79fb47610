internal import WarrenBasics
internal import WarrenRaft

/// Members of Raft groups that start here while the node runs: members that an operator has added, and members that
/// replace one that lost its data.
///
/// A node that has lost a member's data does not know which member that was. So it answers every message to the lost
/// member with the incarnation that a new member must have. This incarnation contains the number of the node's start,
/// so no earlier member can have had it. The leader then adds a member with that incarnation, and the member starts
/// here.
extension Node {
    /// The lowest incarnation of members that replace a lost one during this start of the node. Every other start has a
    /// range of its own. A member that an operator adds has an index of its log as its incarnation, which is far lower.
    var newIncarnations: UInt64 { 1 << 62 | incarnation << 8 }

    /// The member here that a message is for, started now if necessary; nil if there is none.
    func replica(for message: RaftMessage) -> RaftReplica? {
        guard message.to.node == number else { return nil }
        let replica = replicas[message.group]
        if let replica, replica.group.member == message.to, !replica.isLost { return replica }
        if let replica, !mayBegin(message.to, after: replica) {
            refuse(message, replica)
            return nil
        }
        // No member of a queue starts before the groups in the journal have been assigned.
        if message.group == RaftRecord.metadata {
            if replica?.isLost == true { cluster?.metadata.begin(as: message.to) }
        } else if !storedGroups.isHeld, let queue = quorum.queue(QuorumMember.queue(of: message.group)),
            replica != nil || message.to.incarnation > 0
        {
            begin(queue, as: message.to)
        }
        return replicas[message.group].flatMap { $0.group.member == message.to ? $0 : nil }
    }

    /// Whether a new member may replace the present one. A lost member is replaced only by an incarnation that this
    /// start has asked for.
    private func mayBegin(_ member: MemberID, after replica: RaftReplica) -> Bool {
        if replica.isLost {
            return member.incarnation >= newIncarnations && member.incarnation > replica.group.member.incarnation
        }
        return replica.group.id != RaftRecord.metadata && member > replica.group.member
    }

    /// Tells the sender that the member it wrote to is gone, and which incarnation a new member must have.
    private func refuse(_ message: RaftMessage, _ replica: RaftReplica) {
        let known = replica.group.member.incarnation
        let wanted = replica.isLost ? max(newIncarnations, known + 1) : known
        guard message.to.incarnation < wanted else { return }
        cluster?.send(
            MemberLoss(member: message.to.incarnation, wanted: wanted).encoded(), .memberLost, group: message.group,
            to: message.from.node)
    }
}

/// Says that a node no longer has a member.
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
