/// An endpoint that runs in the same process as its node. Health checks and metrics cover only this node, not its
/// cluster.
///
/// Every call throws ``EndpointError/unreachable(_:reason:)`` if the node has stopped.
package protocol NodeInspecting: Sendable {
    /// Whether the node accepts clients.
    func condition() async throws(EndpointError) -> NodeCondition

    /// The node's metrics. Per-queue and per-client metrics are collected only if `ofQueues` or `ofClients` is true.
    func figures(ofQueues: Bool, ofClients: Bool) async throws(EndpointError) -> NodeFigures
}

/// Whether a node accepts clients.
package struct NodeCondition: Hashable, Sendable {
    package var name: String
    /// False while a clustered node cannot reach a majority or has not caught up, and after a disk failure.
    package var isServing: Bool
    package var isAtConnectionLimit: Bool

    package init(name: String, isServing: Bool, isAtConnectionLimit: Bool) {
        self.name = name
        self.isServing = isServing
        self.isAtConnectionLimit = isAtConnectionLimit
    }
}

/// The figures of one node. Each queue and each client is counted on one node only, so adding up all nodes gives the
/// totals of the cluster.
package struct NodeFigures: Sendable {
    /// The figures of a queue: a small part of its ``QueueInfo``, and much faster to collect.
    package struct Queue: Sendable {
        package var id: QueueID
        package var ready = 0
        package var unacked = 0
        /// Dead letters that a quorum queue keeps until their target confirms them.
        package var deadLetters = 0
        /// Size of the bodies of the ready messages, bytes.
        package var readyBytes = 0
        /// Size of the bodies of the unacknowledged messages, bytes.
        package var unackedBytes = 0
        package var consumers = 0
        /// Memory of the queue's entries, bytes.
        package var memory = 0
        /// The number of messages that have been published to the queue.
        package var published = 0

        package init(_ id: QueueID) { self.id = id }
    }

    /// The overview of this node alone: its message counters and object totals cover only its own clients. The queue
    /// totals are not filled in.
    package var overview: Overview
    /// Memory, disk and alarms.
    package var node: NodeInfo
    /// Client connections accepted since the node started.
    package var connectionsOpened = 0
    /// Channels that clients have opened since the node started.
    package var channelsOpened = 0
    /// The queue declarations that the node has received since it started, including those of existing queues.
    package var queuesDeclared = 0
    /// Queues that were created since the node started.
    package var queuesCreated = 0
    /// Queues that were deleted since the node started.
    package var queuesDeleted = 0
    /// Open channels that have published.
    package var publishers = 0
    /// Messages published in confirm mode since the node started.
    package var publishedWithConfirm = 0
    /// Copies of messages that the node has routed to queues since it started.
    package var routed = 0
    /// The publishes that were refused before they reached an exchange, since the node started.
    package var refusedPublishes = 0
    /// The messages that classic and quorum queues have dropped since the node started; see ``NodeCounters/drops``.
    package var classicDrops: [DropCause: Int] = [:]
    package var quorumDrops: [DropCause: Int] = [:]
    /// The queues that live on the node, or that it leads.
    package var queues: [Queue] = []
    /// The node's members of quorum queues, including followers.
    package var replicas: [(queue: QueueID, status: ReplicaStatus)] = []
    package var connections: [ConnectionInfo] = []
    package var channels: [ChannelInfo] = []

    /// The figures of a node without queues and clients.
    package init(overview: Overview, node: NodeInfo) {
        self.overview = overview
        self.node = node
    }
}
