public import ManagementModel

/// Whether a node may be stopped now, as for an upgrade.
public struct StopCheck: Hashable, Sendable {
    /// A member that has written fewer entries than the leader by more than this has not caught up. Under load every
    /// follower is a little behind.
    static let maxLag = 1_000

    /// What stopping the node would do. A member that has not caught up counts as missing.
    public let impact: FaultImpact
    /// Why ``impact`` may be worse than it seems; nil if the evidence is fresh and agrees.
    public let doubt: String?

    /// Checks the loaded queues. The logs of the members are known only for the watched ones.
    public init(of node: String, _ state: MonitorState) {
        impact = FaultImpact(
            of: .node(node, .crash), queues: Self.queues(state), nodes: state.clusterNodes,
            links: state.cutLinks)
        doubt = Self.doubt(state)
    }

    private static func doubt(_ state: MonitorState) -> String? {
        if !state.cutLinks.isEmpty || state.clusterNodes.contains(where: { [.cutOff, .minority].contains($0.state) }) {
            return "the nodes do not all reach each other"
        }
        if state.evidence.hasHangingLists { return "the broker answers no list while it waits for a node" }
        let samples = [state.queues.outline, state.nodes.outline]
        if state.status != .live || state.isPaused || samples.contains(where: { $0.isStale || $0.error != nil }) {
            return "the figures are not fresh"
        }
        let unknown = queues(state).first {
            ["quorum", "stream"].contains($0.type) ? $0.online == nil : $0.type == nil || $0.node == nil
        }
        return unknown.map { "the broker does not say where \($0.name) is stored" }
    }

    /// The replicated queues whose member on a node does not run or has not caught up.
    public static func behind(on node: String, _ state: MonitorState) -> [QueueID] {
        queues(state).filter { $0.members?.contains(node) == true && $0.online?.contains(node) == false }.map(\.id)
    }

    private static func queues(_ state: MonitorState) -> [QueueInfo] {
        let watched = Dictionary((state.leadership.value ?? []).map { ($0.id, $0) }) { $1 }
        // The list has every node that runs as online. If its members of the watched queues do not run, the others may not.
        let hollow = Set(watched.values.flatMap(\.replicas).filter { NodeSignal.Reach($0) == .stopped }.map(\.node))
        return (state.queues.value?.items ?? []).map { listed in
            var queue = listed
            guard let seen = watched[listed.id], !seen.replicas.isEmpty else {
                queue.online?.removeAll(where: hollow.contains)
                return queue
            }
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
