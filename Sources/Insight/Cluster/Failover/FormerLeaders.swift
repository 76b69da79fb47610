package import WarrenManagementModel

/// Completes the list of nodes of a broker that lists only its leader, so that a failover does not look like a switch
/// to another cluster.
///
/// A leader that was replaced counts as down until a follower appears that it did not have itself. Followers have no
/// names, so that is the only sign of its return.
package struct FormerLeaders: Sendable {
    /// For each node that has led, the followers that it has had.
    private var followersByLeader: [String: Set<NodeInfo.Follower>] = [:]

    package init() {}

    /// Returns the listed leader, followed by the former ones.
    package mutating func adding(to nodes: [NodeInfo]) -> [NodeInfo] {
        guard nodes.count == 1, let followers = nodes[0].followers else { return nodes }
        let leader = nodes[0].name
        followersByLeader[leader, default: []].formUnion(followers)
        // A node that never had a follower cannot have been replaced by one.
        let formerLeaders = followersByLeader.filter { $0.key != leader && !$0.value.isEmpty }
        var unclaimed = Set(followers)
        return nodes
            + formerLeaders.sorted { $0.key < $1.key }.map { name, itsFollowers in
                // Each follower can be only one of the former leaders.
                let match = followers.first { unclaimed.contains($0) && !itsFollowers.contains($0) }
                if let match { unclaimed.remove(match) }
                var node = NodeInfo(name: name)
                node.running = match != nil
                return node
            }
    }
}
