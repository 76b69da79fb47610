/// The members of a group: voters, and learners, which receive the log without counting for majorities (thesis §4.2.1).
///
/// The lists are sorted, so that nothing depends on the order in which members were named.
public struct Membership: Hashable, Sendable {
    /// The maximum number of members, including learners. A larger Raft group is slower and no safer.
    public static let maxMembers = 64

    /// The members whose votes and acknowledgements count for majorities.
    public private(set) var voters: [MemberID]
    /// The members that only receive the log.
    public private(set) var learners: [MemberID]

    /// The empty membership. A member that joins an existing group starts with it, until a leader sends the real
    /// membership.
    public static let none = Membership(voters: [])

    /// Makes a membership. Traps if a member is named twice, or if there are too many.
    public init(voters: [MemberID], learners: [MemberID] = []) {
        self.voters = voters.sorted()
        self.learners = learners.sorted()
        precondition(isValid, "a membership names each member once, and at most \(Self.maxMembers) of them")
    }

    /// Makes a membership from decoded lists; nil if they are not sorted, name a member twice or are too long.
    init?(sortedVoters: [MemberID], sortedLearners: [MemberID]) {
        voters = sortedVoters
        learners = sortedLearners
        guard isValid else { return nil }
    }

    /// Whether both lists are sorted, no member appears twice, and there are at most `maxMembers` in all.
    private var isValid: Bool {
        func isAscending(_ list: [MemberID]) -> Bool { zip(list, list.dropFirst()).allSatisfy { $0 < $1 } }
        guard voters.count + learners.count <= Self.maxMembers else { return false }
        guard isAscending(voters), isAscending(learners) else { return false }
        return !learners.contains { voters.contains($0) }
    }

    /// The smallest number of voters that is more than half of them.
    public var majority: Int { voters.count / 2 + 1 }

    /// Whether the member belongs to the group, as a voter or as a learner.
    public func contains(_ member: MemberID) -> Bool { voters.contains(member) || learners.contains(member) }

    /// False for a learner, and for a member that is not in the group.
    public func isVoter(_ member: MemberID) -> Bool { voters.contains(member) }

    /// The membership after one change; nil if the change is not valid for this membership.
    ///
    /// A change touches one voter at most, so that every majority before it and every majority after it share a member
    /// (thesis §4.1).
    func applying(_ change: MembershipChange) -> Membership? {
        var next = self
        switch change {
        case .addLearner(let member):
            guard !contains(member), voters.count + learners.count < Self.maxMembers else { return nil }
            next.learners = (learners + [member]).sorted()
        case .promote(let member):
            guard learners.contains(member) else { return nil }
            next.learners.removeAll { $0 == member }
            next.voters = (voters + [member]).sorted()
        case .remove(let member):
            // The last voter cannot be removed.
            guard contains(member), voters != [member] else { return nil }
            next.learners.removeAll { $0 == member }
            next.voters.removeAll { $0 == member }
        }
        return next
    }
}

/// One step from a membership to the next.
public enum MembershipChange: Hashable, Sendable {
    /// A new member receives the log, and does not vote yet.
    case addLearner(MemberID)
    /// A learner that has caught up begins to vote.
    case promote(MemberID)
    /// A voter or a learner is removed.
    case remove(MemberID)
}

extension Membership: CustomStringConvertible {
    /// The voters, and then the learners after a plus sign, such as "1,2,3+4".
    public var description: String {
        let names = voters.map(\.description).joined(separator: ",")
        return learners.isEmpty ? names : names + "+" + learners.map(\.description).joined(separator: ",")
    }
}
