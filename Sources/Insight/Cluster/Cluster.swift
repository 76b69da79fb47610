package import WarrenManagementModel

/// A node with its state. Times are on the clock of its ``ClusterLog``.
package struct ClusterNode: Hashable, Sendable, Codable {
    /// The node's full name, such as `rabbit@mq-1`.
    package var name: String
    package var state: NodeState
    /// The state has lasted at least since this time; nil if no event shows when it began.
    package var since: Milliseconds?
    /// The earliest time at which the state may have begun; nil if the node was already in it when first seen.
    package var notBefore: Milliseconds?
    /// If only one peer reports this state, the name of that peer. This node may then be healthy, and merely cut off
    /// from that peer. Empty if the peer is an unknown node behind a load balancer. Nil if there is other evidence.
    package var seenFrom: String?
    /// How the state is known, as the end of a sentence about the node; empty if there is nothing to explain.
    package var evidence = ""

    package init(name: String, state: NodeState) {
        self.name = name
        self.state = state
    }

    /// Whether the node is known to serve clients.
    package var isServing: Bool { state.isServing }
    /// Whether the node is known not to serve clients.
    package var isAway: Bool { state.isAway }

    /// Whether the node runs, but does not reach a majority of the nodes.
    package var isApart: Bool { state.isApart }
}

/// The current state of each node of a cluster, and which nodes can reach each other.
package struct Cluster: Hashable, Sendable, Codable {
    /// What one node has reported directly.
    package struct Contact: Hashable, Sendable, Codable {
        /// The result of the last heartbeat; nil if the console has no address for the node.
        package var heartbeat: Heartbeat?
        /// How long the last heartbeat took.
        package var replyTime: Milliseconds = 0
        /// Whether this node can reach each peer, by the peer's name. A peer that it has not reported on has no entry.
        package var reaches: [String: Bool] = [:]
    }

    /// Sorted by name.
    package var nodes: [ClusterNode] = []
    /// The links that are cut. For a remote cluster, only links between running nodes are included.
    package var cutLinks: [FaultState.Link] = []
    /// The pairs of serving nodes for which no recent response proves that they can reach each other.
    package var unconfirmedLinks: [[String]] = []
    /// The serving nodes for which there is no recent proof that they still have their data. Being listed as running is
    /// no proof, because peers also list a wiped node that way.
    package var unconfirmedNodes: [String] = []
    /// The keys are the names of the nodes.
    package var contacts: [String: Contact] = [:]
    /// Whether each node is polled individually, in addition to the list of nodes.
    package var isAsked = false
    /// False if the nodes are known only as members of quorum queues, so that there may be more.
    package var hasAllNodes = true
    /// Whether the nodes are waiting for one that does not respond. RabbitMQ then stalls every list that includes
    /// statistics.
    package var hasHangingLists = false
    /// Whether one address, such as a load balancer's, leads to nodes that contradict each other, so that no list can
    /// be trusted.
    package var isDivided = false
    /// Whether the sides of a partition have stayed apart after the network came back (split brain).
    package var isSplit = false
    /// Whether the console has just lost contact with all nodes, so that their states are only the last known ones.
    package var isOutOfContact: Bool {
        get { outOfContact == true }
        set { outOfContact = newValue ? true : nil }
    }
    /// The storage of `isOutOfContact`. It is optional so that recordings from before version 0.4 can be decoded.
    private var outOfContact: Bool?

    package init() {}

    package subscript(name: String) -> ClusterNode? { nodes.first { $0.name == name } }

    /// Whether at least half of the nodes are known to be unavailable. The metadata store then stops, because it needs
    /// a majority.
    package var lacksMajority: Bool {
        hasAllNodes && !nodes.isEmpty && quorum.isBlocked(by: nodes.count(where: \.isAway))
    }

    /// Whether most nodes are known to serve clients. While some are in an unknown or degraded state, neither this nor
    /// ``lacksMajority`` may be true.
    package var hasMajority: Bool { quorum.isMet(by: nodes.count(where: \.isServing)) }

    var quorum: Quorum { Quorum(of: nodes.count) }

    /// Whether the state of some node is not known.
    package var hasUnknownNodes: Bool { isOutOfContact || nodes.contains { $0.state == .unknown } }

    /// Whether the broker's lists are stalled by a silent node that no response identifies. This happens because
    /// RabbitMQ 3 lists a silent node as running.
    package var isWaitingForUnknownNode: Bool {
        hasHangingLists && cutLinks.isEmpty && !nodes.contains { [.silent, .cutOff, .minority].contains($0.state) }
    }

    /// The sides of a network partition, as groups of node names, the smallest first. Empty if there is no partition,
    /// or if its sides are not known.
    package var sides: [[String]] {
        func canReach(_ one: ClusterNode, _ other: ClusterNode) -> Bool {
            // Unless each node is asked individually, the cut links are the only evidence.
            guard isAsked else { return !cutLinks.contains { Set($0.between) == [one.name, other.name] } }
            guard one.isApart == other.isApart else { return false }
            // Two nodes of the majority reach each other. Two nodes that are both apart from the majority are assumed
            // to do so too, unless `one` reports that it cannot reach `other`.
            return !one.isApart || contacts[one.name]?.reaches[other.name] != false
        }
        // If only one observer reports that a node is apart, the link between those two may merely be cut.
        let restsOnOneObserver = nodes.contains { $0.isApart && $0.seenFrom != nil }
        guard nodes.contains(where: \.isApart), !restsOnOneObserver else { return [] }
        var sides: [[ClusterNode]] = []
        for node in nodes where node.isServing || node.isApart {
            let sideIndex = sides.firstIndex { side in side.allSatisfy { canReach($0, node) } }
            if let sideIndex { sides[sideIndex].append(node) } else { sides.append([node]) }
        }
        guard sides.count > 1 else { return [] }
        let namesBySide = sides.map { $0.map(\.name) }
        // Sides of equal size are sorted by the name of their first node.
        return namesBySide.sorted { ($0.count, $0[0]) < ($1.count, $1[0]) }
    }
}
