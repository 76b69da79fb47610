public import ManagementModel

/// A node with its state. Times are milliseconds of the monitor.
public struct ClusterNode: Hashable, Sendable, Codable {
    /// The state of a node.
    public typealias State = FaultState.State

    /// Such as `rabbit@mq-1`.
    public var name: String
    /// Running, or why not.
    public var state: State
    /// The state has lasted at least since this time; nil if the nodes are not asked, or if it is older than the monitor.
    public var since: Double?
    /// The last time at which the node was seen in its previous state.
    public var notBefore: Double?
    /// How the state is known, as the end of a sentence about the node; empty if there is nothing to explain.
    public var evidence = ""

    /// Whether the node serves clients.
    public var isServing: Bool { state.isServing }
}

/// The one model of a cluster: the state of each node, who sees whom, and who has a majority.
///
/// An injected fault counts most, then what the nodes have answered one by one, then the list of nodes.
public struct Cluster: Sendable {
    /// By name.
    public let nodes: [ClusterNode]
    private let evidence: NodeEvidence
    private let links: [FaultState.Link]?

    init(listed: [NodeInfo], faults: FaultState?, evidence: NodeEvidence) {
        self.evidence = evidence
        links = faults?.links
        nodes = Set(listed.map(\.name)).union(faults?.nodes.map(\.name) ?? []).sorted().map { name in
            if let fault = faults?.nodes.first(where: { $0.name == name && $0.state != .running }) {
                return ClusterNode(name: name, state: fault.state)
            }
            return evidence.nodes[name]
                ?? ClusterNode(name: name, state: listed.first { $0.name == name }?.state ?? .running)
        }
    }

    /// The node of a name.
    public subscript(name: String) -> ClusterNode? { nodes.first { $0.name == name } }

    /// Whether more than half of the nodes serve, as the metadata store needs.
    public var hasMajority: Bool { nodes.count(where: \.isServing) * 2 > nodes.count }

    /// Whether the nodes are asked one by one, so that their states do not depend on the list of nodes.
    public var isAsked: Bool { !evidence.nodes.isEmpty }

    /// Whether the nodes wait for one that does not answer them. RabbitMQ then answers no list with statistics.
    public var hasHangingLists: Bool { evidence.hasHangingLists }

    /// A node's last heartbeat and how long it took, in milliseconds; nil if the console has no address of the node.
    public func heartbeat(of node: String) -> (answer: Heartbeat, time: Double)? {
        evidence.pulses[node].map { ($0.answer, $0.time) }
    }

    /// Whether a node reaches another, by its own report; nil if it has made none.
    public func sees(_ observer: String, _ other: String) -> Bool? {
        guard let links else { return evidence.views[observer]?[other].map { !$0.isMiss } }
        func runs(_ name: String) -> Bool { self[name].map { $0.isServing || $0.state == .minority } == true }
        guard runs(observer) else { return nil }
        return runs(other) && !links.contains { $0.isCut && Set($0.between) == [observer, other] }
    }

    /// The groups of nodes that reach each other, the smallest first; empty without a partition.
    public var sides: [[String]] {
        guard nodes.contains(where: { $0.state == .cutOff || $0.state == .minority }) else { return [] }
        var sides: [[String]] = []
        for node in nodes where node.isServing || node.state == .cutOff || node.state == .minority {
            let place = sides.firstIndex { side in
                side.allSatisfy { links == nil ? evidence.reaches($0, node.name) : sees($0, node.name) == true }
            }
            if let place { sides[place].append(node.name) } else { sides.append([node.name]) }
        }
        return sides.count > 1 ? sides.sorted { ($0.count, $0[0]) < ($1.count, $1[0]) } : []
    }
}

extension MonitorState {
    /// What is known of the cluster.
    public var cluster: Cluster {
        Cluster(listed: nodes.value ?? [], faults: injectsFaults ? faults.value : nil, evidence: evidence)
    }

    /// The links that are cut, on purpose or by the reports of the nodes. RabbitMQ 3 lists a partition until a restart
    /// has healed it.
    public var cutLinks: [FaultState.Link] {
        if injectsFaults { return faults.value?.links.filter(\.isCut) ?? [] }
        let listed = (nodes.value ?? []).flatMap { node in node.partitions.map { [node.name, $0] } }
        return (evidence.cutLinks + listed).map { FaultState.Link(between: $0, isCut: true) }
    }

    /// The releases that the nodes run, sorted as texts; more than one during an upgrade.
    public var releases: [String] { Set((nodes.value ?? []).compactMap(\.version)).sorted() }

    /// All nodes by name.
    public var clusterNodes: [ClusterNode] { cluster.nodes }
}
