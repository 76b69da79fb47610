public import ManagementModel

/// Whether a node may be stopped now, as for an upgrade.
public struct StopCheck: Hashable, Sendable {
    /// A member that has written fewer entries than the leader by more than this has not caught up. Under load every
    /// follower is a little behind.
    static let maxLag = 1_000

    /// What stopping the node would do. A member that has not caught up counts as missing.
    public let impact: FaultImpact

    /// Checks the loaded queues. The logs of the members are known only for the watched ones.
    public init(of node: String, _ state: MonitorState) {
        impact = FaultImpact(
            of: .node(node, .crash), queues: Self.queues(state), nodes: state.clusterNodes,
            links: state.faults.value?.links ?? [])
    }

    /// The replicated queues whose member on a node does not run or has not caught up.
    public static func behind(on node: String, _ state: MonitorState) -> [QueueID] {
        queues(state).filter { $0.members?.contains(node) == true && $0.online?.contains(node) == false }.map(\.id)
    }

    private static func queues(_ state: MonitorState) -> [QueueInfo] {
        let watched = Dictionary((state.leadership.value ?? []).map { ($0.id, $0) }) { $1 }
        return (state.queues.value?.items ?? []).map { listed in
            guard let seen = watched[listed.id], !seen.replicas.isEmpty else { return listed }
            var queue = listed
            (queue.leader, queue.members, queue.online) = (seen.leader, seen.members, seen.caughtUp)
            return queue
        }
    }
}

extension QueueLeadership {
    /// The members that run, vote and have the leader's log.
    var caughtUp: [String] {
        let lagging = lag.filter { $0.entries > StopCheck.maxLag }.map(\.node)
        return online.filter { node in
            !lagging.contains(node) && replicas.first { $0.node == node }?.membership ?? "voter" == "voter"
        }
    }
}
