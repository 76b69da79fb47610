import WarrenDiagnosis
package import WarrenManagementModel

/// Whether a node may be stopped now, as for an upgrade.
package struct StopCheck: Hashable, Sendable {
    /// What stopping the node would do. A member that has not caught up counts as missing.
    package let impact: FaultImpact
    /// Why ``impact`` may be worse than it seems; nil if the evidence is complete, fresh and agrees.
    package let doubt: String?

    /// How old the list of queues may be, however seldom it is read.
    private static let maxAge = Duration.seconds(20)

    /// Checks the loaded queues. The logs of the members are known only for the watched ones.
    package init(of node: String, _ state: MonitorState) {
        let queues = Self.queues(state)
        // A node that starts or joins may never serve.
        let nodes = state.cluster.nodes.map { $0.state == .starting ? ClusterNode(name: $0.name, state: .down) : $0 }
        impact = FaultImpact(
            of: .node(node, .crash), queues: queues, nodes: nodes, links: state.cluster.cutLinks)
        doubt = Self.doubt(about: node, queues, state)
    }

    private static func doubt(about node: String, _ queues: [QueueInfo], _ state: MonitorState) -> String? {
        let cluster = state.cluster
        if !cluster.cutLinks.isEmpty || cluster.isSplit
            || cluster.nodes.contains(where: { [.cutOff, .minority].contains($0.state) })
        {
            return "some nodes cannot reach each other"
        }
        if let other = cluster.nodes.first(where: { [.unknown, .degraded, .stray].contains($0.state) }) {
            return other.state == .unknown
                ? "the state of \(other.name) is not known" : "\(other.name) is \(other.state.rawValue)"
        }
        if cluster.lacksMajority { return "the cluster has no majority now" }
        if cluster.hasHangingLists { return "the broker cannot list objects while it waits for a node" }
        let samples = [state.queues.outline, state.nodes.outline]
        // A list shows a change of the nodes some seconds late.
        let changedAt = state.clusterLog.isPolled ? cluster.nodes.compactMap(\.since).max() : nil
        if state.status != .live || state.isPaused || samples.contains(where: { $0.isStale || $0.error != nil })
            || state.time - (state.queues.sampledAt ?? .zero) > maxAge
            || changedAt.map({ state.queues.sampledAt ?? .zero < .milliseconds($0) + .seconds(5) }) == true
        {
            return "the data is out of date"
        }
        if let link = cluster.unconfirmedLinks.first(where: { !$0.contains(node) }) {
            return "it is not known whether \(link[0]) and \(link[1]) can reach each other"
        }
        if let other = cluster.unconfirmedNodes.first(where: { $0 != node }) {
            return "it is not known whether \(other) has its data; add its address"
        }
        let unknown = queues.first {
            $0.type?.needsMajority == true ? $0.online == nil : $0.type == nil || $0.node == nil
        }
        return unknown.map { "the broker does not report where \($0.name) is stored" }
    }

    /// The replicated queues whose member on a node does not run or has not caught up.
    package static func behind(on node: String, _ state: MonitorState) -> [QueueID] {
        queues(state).filter { $0.members?.contains(node) == true && $0.online?.contains(node) == false }.map(\.id)
    }

    private static func queues(_ state: MonitorState) -> [QueueInfo] {
        let watched = Dictionary((state.leadership.value ?? []).map { ($0.id, $0) }) { $1 }
        // The list has every node that runs as online. If one of its watched members is behind, the others may be.
        let behind = Set(watched.values.flatMap { Set($0.replicas.map(\.node)).subtracting($0.caughtUp) })
        return (state.queues.value?.items ?? []).map { listed in
            var queue = listed
            guard let seen = watched[listed.id], !seen.replicas.isEmpty else {
                queue.online?.removeAll(where: behind.contains)
                return queue
            }
            (queue.leader, queue.members, queue.online) = (seen.leader, seen.members, seen.caughtUp)
            return queue
        }
    }
}
