package import WarrenAMQPClient
package import WarrenManagementModel

/// The broker that drills run on, and what they may do to it.
package struct DrillTarget: Sendable {
    package typealias Endpoint = any Inspecting & Administering

    /// The AMQP address of each node, all with the same vhost; never empty.
    package let nodes: [AMQPURI]
    /// The management APIs of one or more nodes. If this is empty, steps that need a policy are skipped.
    package var management: [Endpoint]
    /// Crashes and restarts nodes. Without it, steps that need a crash are skipped.
    package var control: (any NodeControl)?
    /// The reason that a report gives for steps that are skipped because ``control`` is nil.
    package var whyNoCrashes = "no way to crash a node was given"
    /// The broker's timeout for consumer acks. It is set only if it is short enough for a drill to wait until it
    /// expires.
    package var ackTimeout: Duration?

    /// Creates a target. `nodes` must not be empty.
    package init(nodes: [AMQPURI], management: [Endpoint] = [], control: (any NodeControl)? = nil) {
        precondition(!nodes.isEmpty, "a drill needs a node")
        self.nodes = nodes
        self.management = management
        self.control = control
    }
}

/// A node of a ``DrillTarget``.
package struct DrillNode: Hashable, Sendable {
    /// The node's index in ``DrillTarget/nodes``.
    package let index: Int
    /// The node's name in the management API, such as rabbit@mq-1, or "HOST:PORT" if that API is not available.
    package let name: String
    package let uri: AMQPURI
}

/// Crashes nodes and starts them again. Several restarts may run at once.
package protocol NodeControl: Sendable {
    /// Whether a crash also loses what the operating system has not written to the disk.
    var cutsPower: Bool { get }

    /// Kills a node without a graceful shutdown.
    func crash(_ node: DrillNode) async throws

    /// Starts a crashed node. It need not accept clients yet when this returns.
    func restart(_ node: DrillNode) async throws
}

/// Crashes the nodes of Warren's own cluster by simulating a power failure.
package struct PowerSwitch: NodeControl {
    private let cluster: any FaultInjecting

    package init(_ cluster: any FaultInjecting) { self.cluster = cluster }

    /// Always true, because a crash drops unsynced writes.
    package var cutsPower: Bool { true }

    /// Kills the node and discards the writes that it has not synced.
    package func crash(_ node: DrillNode) async throws { try await cluster.inject(.node(node.name, .powerLoss)) }

    /// Starts the node from its files.
    package func restart(_ node: DrillNode) async throws { try await cluster.inject(.node(node.name, .restart)) }
}
