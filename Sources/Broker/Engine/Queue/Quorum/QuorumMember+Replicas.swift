internal import WarrenRaft

/// Changes of a quorum queue's members (RabbitMQ, "Quorum Queues": managing replicas). Only the leader can make them.
extension QuorumMember {
    /// Why a change of the members was refused.
    enum Refusal: Error {
        case notLeader
        case isMember, isNotMember, isLast
        /// The member's node cannot be reached, or it has not caught up.
        case isDown, isLearner
        /// Another membership change or a leadership transfer is under way.
        case isBusy

        var text: String {
            switch self {
            case .notLeader: "it has no leader now, or another one: ask again"
            case .isMember: "it has a member there already"
            case .isNotMember: "it has no member there"
            case .isDown: "its member's node there is down"
            case .isLearner: "its member there has not caught up yet: ask again"
            case .isLast: "its last member cannot go"
            case .isBusy: "another change is under way: ask again"
            }
        }
    }

    /// Adds a member on `node`. The member is a learner, without a vote, until it has caught up.
    func addReplica(on node: UInt32) throws(Refusal) {
        guard memberID(on: node) == nil else { throw .isMember }
        // The new member needs an incarnation number that no earlier member on that node has had. Use the next log
        // index, because the log only grows. If the node has had a higher incarnation after all, it replies with the
        // one that it needs.
        try change(.addLearner(MemberID(node: node, incarnation: replica.group.lastPosition.index + 1)))
    }

    func removeReplica(on node: UInt32) throws(Refusal) {
        guard let member = memberID(on: node) else { throw .isNotMember }
        let membership = replica.group.membership
        // A node has two members while a new one is replacing one that has lost its data. Wait for that to finish.
        let allMembers = membership.voters + membership.learners
        let hasSecondMember = allMembers.contains { $0.node == node && $0 != member }
        if hasSecondMember { throw .isBusy }
        try change(.remove(member))
    }

    /// Transfers the leadership to the member on a node. Does nothing if that is this member.
    func transferLeader(to node: UInt32) throws(Refusal) {
        guard let member = memberID(on: node) else { throw .isNotMember }
        guard replica.isLeader else { throw .notLeader }
        guard node != self.node.number else { return }
        guard self.node.replicas.upNodes.contains(node) else { throw .isDown }
        guard replica.group.membership.isVoter(member) else { throw .isLearner }
        do throws(RaftRefusal) {
            try replica.transfer(to: member)
        } catch {
            throw Self.refusal(error)
        }
    }

    private func memberID(on node: UInt32) -> MemberID? {
        let membership = replica.group.membership
        // While a member that has lost its data is being replaced, its node has two members. Return the newer one.
        return (membership.voters + membership.learners).filter { $0.node == node }.max()
    }

    private func change(_ change: MembershipChange) throws(Refusal) {
        do throws(RaftRefusal) {
            try replica.change(change)
        } catch {
            throw Self.refusal(error)
        }
    }

    /// Translates Raft's refusal into the reason that the user sees.
    private static func refusal(_ refusal: RaftRefusal) -> Refusal {
        switch refusal {
        case .notLeader: .notLeader
        case .transferring, .overloaded, .changePending, .learnerBehind: .isBusy
        // The callers have ruled out the other impossible requests, which leaves removing the last voter.
        case .meaningless: .isLast
        }
    }
}
