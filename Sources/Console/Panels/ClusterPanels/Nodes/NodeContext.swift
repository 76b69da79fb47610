import WarrenCluster
import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
import WarrenReports

/// What the console knows about nodes besides their own statistics: their state, the queues that they lead or
/// replicate, their replication lag, and their faulty links.
package struct NodeContext: Hashable, Sendable {
    /// How many queues a node leads or replicates, counted among the loaded queues.
    package struct Roles: Hashable, Sendable {
        /// Queues that have this node as their leader or home node.
        package var leaders = 0
        /// Replicated queues that have a follower on this node.
        var followers = 0
        /// Mirrored classic queues that have a mirror on this node.
        var mirrors = 0
        /// How many of those mirrors are synchronised.
        var inSync = 0
    }

    private var nodes: [String: ClusterNode] = [:]
    /// A description of which nodes are on each side of a network partition; nil if there is no partition.
    package private(set) var partition: String?
    private(set) var health = HealthChecks()
    /// Nil until the queues are loaded.
    private var queues: [QueueInfo]?
    /// Each node's largest replication lag, in log entries.
    private var lags: [String: Int] = [:]
    /// The links that may be cut or slow; nil if nothing is known about the links.
    private var faults: [FaultState.Link]?
    package private(set) var injectsFaults = false
    /// The nodes that have a link that is not known to work.
    private var nodesWithUnconfirmedLinks: Set<String> = []
    /// Whether all queues were counted: no filter and no missing permission hides any.
    package private(set) var countsAllQueues = true

    init() {}

    package init(_ monitor: MonitorState) {
        let cluster = monitor.cluster
        for node in cluster.nodes { nodes[node.name] = node }
        partition = cluster.partition
        health.refusals = monitor.health.refusals
        queues = monitor.queues.value?.items
        countsAllQueues = monitor.loadedReplicas.value?.omission == nil
        for queue in monitor.leadership.value ?? [] {
            for (node, entries) in queue.lag { lags[node] = max(lags[node] ?? 0, entries) }
        }
        injectsFaults = monitor.injectsFaults
        // Warren's own cluster reports its links. For other clusters, cut links are known only from polling each node.
        if injectsFaults {
            faults = monitor.faults.value?.links
        } else if cluster.isAsked {
            faults = cluster.cutLinks
        }
        nodesWithUnconfirmedLinks = Set(cluster.unconfirmedLinks.joined()).union(
            cluster.nodes.filter { !$0.isServing }.map(\.name))
    }

    /// The state of a node as the monitor has determined it, or else as the node's own entry reports it; nil if neither
    /// is known.
    package func state(of node: NodeInfo) -> NodeState? {
        if let knownNode = nodes[node.name] { return knownNode.state }
        return node.running == nil ? nil : node.state
    }

    /// The evidence for a node's state, worded to follow "it"; nil if the state needs no explanation.
    package func evidence(of node: String) -> String? {
        nodes[node].flatMap { $0.evidence.isEmpty ? nil : $0.evidence }
    }

    /// Whether a node's state is known only from another node's report.
    func isHearsay(_ node: String) -> Bool { nodes[node]?.seenFrom != nil }

    /// Whether any loaded queue has mirrors, as none has on RabbitMQ 4.
    var hasMirroredQueues: Bool { queues?.contains { $0.mirrors?.isEmpty == false } == true }

    /// Counts the queues that a node leads, follows or mirrors; nil if no queues are loaded.
    package func roles(of node: String) -> Roles? {
        guard let queues else { return nil }
        var roles = Roles()
        for index in queues.indices {
            let leaderOrHomeNode = queues[index].leader ?? queues[index].node
            if leaderOrHomeNode == node {
                roles.leaders += 1
            } else if queues[index].members?.contains(node) == true {
                roles.followers += 1
            }
            guard queues[index].mirrors?.contains(node) == true else { continue }
            roles.mirrors += 1
            if queues[index].synchronisedMirrors?.contains(node) == true { roles.inSync += 1 }
        }
        return roles
    }

    /// The node's largest lag behind the leader of a watched quorum queue, in log entries; nil if it is unknown.
    package func lag(of node: String) -> Int? { lags[node] }

    /// Its links that are cut or slow, as text; empty if there are none, nil if that is unknown.
    func faultyLinks(of node: String) -> [String]? {
        guard let links = faults else { return nil }
        return links.filter { $0.between.contains(node) && $0.isCutOrSlow }.map { link in
            let other = link.between.first { $0 != node } ?? node
            return link.isCut ? "cut \(other)" : "slow \(other)"
        }
    }

    /// Describes the node's links for display: the faulty ones if there are any, and otherwise "ok", or "down" if the
    /// node is down. Nil if the state of the links is unknown.
    func linkWords(of node: NodeInfo) -> String? {
        guard let links = faultyLinks(of: node.name) else { return nil }
        guard links.isEmpty else { return links.joined(separator: ", ") }
        // Only Warren's own cluster reports every link. Elsewhere, "ok" requires that all links were seen to work.
        let isOwnCluster = injectsFaults
        guard isOwnCluster else { return nodesWithUnconfirmedLinks.contains(node.name) ? nil : "ok" }
        return node.running == false ? "down" : "ok"
    }
}
