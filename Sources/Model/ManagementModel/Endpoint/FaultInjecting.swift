/// An endpoint that can inject faults into its cluster. Only Warren can, either embedded or started with `--faults`.
///
/// Every call throws an ``EndpointError``: ``EndpointError/notFound(_:)`` if the cluster has no such node, and
/// ``EndpointError/refused(_:reason:)`` if the node's state does not allow the fault.
package protocol FaultInjecting: Sendable {
    /// The faults that are active now.
    func faults() async throws(EndpointError) -> FaultState

    /// Injects a fault into a node or a link, or heals it; returns when that is done.
    func inject(_ fault: Fault) async throws(EndpointError)
}

/// Starts or ends a fault of a node or of a link: the body of `POST /api/warren/faults`.
public enum Fault: Hashable, Sendable {
    /// A fault of one node, by its name.
    case node(String, NodeFault)
    /// A fault of the link between two nodes, by their names.
    case link(String, String, LinkFault)

    /// The fault as users see it, such as "crash warren1@localhost".
    package var description: String {
        switch self {
        case .node(let name, let fault): "\(fault.rawValue) \(name)"
        case .link(let one, let other, let fault): "\(fault.rawValue) the link \(one) – \(other)"
        }
    }
}

/// Starts or ends a fault of a node.
public enum NodeFault: String, Hashable, Sendable, Codable, CaseIterable {
    /// The node's process dies: data that it had not written to the operating system is lost.
    case crash
    /// The node's machine loses power: data that it had not synced to disk is lost. The last batch of writes may be
    /// lost only in part.
    case powerLoss = "power-loss"
    /// The node freezes, like a process after SIGSTOP.
    case pause
    /// The node continues after `pause`.
    case resume
    /// All of the node's links to other nodes are cut.
    case isolate
    /// All of the node's links work again, at full speed.
    case heal
    /// The node starts again after `crash` or `powerLoss`; a running node is shut down first.
    case restart
}

/// Starts or ends a fault of a link.
public enum LinkFault: String, Hashable, Sendable, Codable, CaseIterable {
    /// The link carries no data.
    case cut
    /// The link delays all data by ``slowMilliseconds``.
    case slow
    /// The link works again, at full speed.
    case heal

    /// The extra delay on a slow link, in milliseconds. It is short enough that followers still answer the leader in
    /// time.
    package static let slowMilliseconds = 50
}

/// The current faults of a cluster: the answer to `GET /api/warren/faults`.
package struct FaultState: Hashable, Sendable, Codable {
    package struct Node: Hashable, Sendable, Codable {
        package var name: String
        package var state: NodeState

        package init(name: String, state: NodeState) {
            self.name = name
            self.state = state
        }
    }

    package struct Link: Hashable, Sendable, Codable {
        /// The names of the two nodes that the link connects, in the order of ``FaultState/nodes``.
        package var between: [String]
        package var isCut: Bool
        /// Extra delay on the link, milliseconds; 0 at full speed.
        package var slowMilliseconds: Int

        package init(between: [String], isCut: Bool = false, slowMilliseconds: Int = 0) {
            self.between = between
            self.isCut = isCut
            self.slowMilliseconds = slowMilliseconds
        }

        enum CodingKeys: String, CodingKey {
            case between = "link"
            case isCut = "cut"
            case slowMilliseconds = "slow_ms"
        }
    }

    /// All nodes, in the cluster's order.
    package var nodes: [Node]
    /// All links, in the order of the nodes at their ends.
    package var links: [Link]

    package init(nodes: [Node], links: [Link]) {
        self.nodes = nodes
        self.links = links
    }
}

extension Fault: Codable {
    enum CodingKeys: String, CodingKey {
        case node, link, fault
    }

    /// Reads `{"node": NAME, "fault": …}` or `{"link": [NAME, NAME], "fault": …}`.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        if let name = try container.decodeIfPresent(String.self, forKey: .node) {
            self = .node(name, try container.decode(NodeFault.self, forKey: .fault))
            return
        }
        let ends = try container.decode([String].self, forKey: .link)
        guard ends.count == 2 else {
            throw DecodingError.dataCorruptedError(
                forKey: .link, in: container, debugDescription: "a link has two ends, not \(ends.count)")
        }
        self = .link(ends[0], ends[1], try container.decode(LinkFault.self, forKey: .fault))
    }

    /// Writes `{"node": NAME, "fault": …}` or `{"link": [NAME, NAME], "fault": …}`.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        switch self {
        case .node(let name, let fault):
            try container.encode(name, forKey: .node)
            try container.encode(fault, forKey: .fault)
        case .link(let one, let other, let fault):
            try container.encode([one, other], forKey: .link)
            try container.encode(fault, forKey: .fault)
        }
    }
}
