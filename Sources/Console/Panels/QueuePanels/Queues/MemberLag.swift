import WarrenManagementModel

/// A member of a quorum queue that does not keep up with the leader.
struct MemberLag: Hashable, Sendable {
    /// A member lags if it is at least this many entries behind. Smaller gaps are normal under load, because the broker
    /// queries the members one after another.
    static let leastEntries = 1_000

    let node: String
    /// How many committed entries the member has yet to write; nil if it is down or does not report its log.
    let entries: Int?

    /// The members that lag: first those that do not answer, then those that are furthest behind. Empty if no leader
    /// reports a commit index to compare with.
    static func all(_ replicas: [ReplicaStatus]) -> [MemberLag] {
        guard let commitIndex = replicas.first(where: { $0.state == "leader" })?.commitIndex else { return [] }
        let lags = replicas.compactMap { replica -> MemberLag? in
            guard replica.isUp, let lastWritten = replica.lastWritten else {
                return MemberLag(node: replica.node, entries: nil)
            }
            // A broker may report any number. Without negative ones, the subtraction cannot overflow.
            let entries = max(0, commitIndex) - max(0, lastWritten)
            return entries >= leastEntries ? MemberLag(node: replica.node, entries: entries) : nil
        }
        return lags.sorted { ($0.entries ?? .max) > ($1.entries ?? .max) }
    }

    var words: String {
        entries.map { "\(node) is \($0.grouped) log entries behind" } ?? "\(node) does not answer"
    }

    /// Describes the lagging members, and what they mean for confirms in a queue of `members` members.
    static func sentence(_ lags: [MemberLag], members: Int) -> String {
        let tolerableFailures = Quorum(of: members).spare(among: members - lags.count)
        let outlook =
            switch tolerableFailures {
            case ..<0: "Confirms wait until a majority has caught up."
            case 0: "If one more member fails, confirms stop."
            default: "A majority keeps up."
            }
        return "Member \(lags.map(\.words).joined(separator: ", ")). \(outlook)"
    }
}
