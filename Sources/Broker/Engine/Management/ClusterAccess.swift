package import WarrenManagementModel

/// The running cluster, as the management endpoints of its nodes use it.
package protocol ClusterAccess: FaultInjecting, TimelineRecording {
    /// All nodes in the cluster's order, with their current state.
    var members: [ClusterMemberAccess] { get }
    var injectsFaults: Bool { get }
}

/// A node of a cluster, as a management endpoint reaches it.
package struct ClusterMemberAccess: Sendable {
    package let name: String
    package let loop: any NodeLoop
    /// Whether the node is running and answers requests.
    package let isReachable: Bool
    /// Whether the node is reachable and its metadata has caught up since it started.
    package let knowsObjects: Bool
    /// Where clients connect; empty while the node's port is closed.
    package let listeners: [Listener]

    package init(name: String, loop: any NodeLoop, isReachable: Bool, knowsObjects: Bool, listeners: [Listener]) {
        self.name = name
        self.loop = loop
        self.isReachable = isReachable
        self.knowsObjects = knowsObjects
        self.listeners = listeners
    }
}

extension Node {
    /// Describes a queue's type, leader and members for the failover timeline, without any recorded confirms. Returns
    /// nil if the queue does not exist.
    package func timelineQueue(_ id: QueueID) -> ClusterTimeline.Queue? {
        guard let queue = topology.virtualHosts[id.vhost]?.queuesByName[id.name] else { return nil }
        if queue.settings.isQuorum { return quorumTimeline(of: queue, id) }
        let home = homeName(of: queue)
        let mirrors = queue.mirroring?.mirrors.map { nodeName($0.node) } ?? []
        return ClusterTimeline.Queue(
            vhost: id.vhost, name: id.name, type: mirrors.isEmpty ? .classic : .mirrored, leader: home,
            members: [home] + mirrors)
    }
}
