public import ManagementModel

/// One answer of a node about the cluster, with its times in milliseconds of the monitor.
public struct NodeSignal: Hashable, Sendable, Codable {
    /// How one node finds another.
    public enum Reach: String, Hashable, Sendable, Codable {
        /// It answers.
        case up
        /// It answers, and its member of the queue does not run.
        case stopped
        /// It is connected, and did not answer in time.
        case silent
        /// It is not connected.
        case gone
    }

    /// What a node has answered.
    public enum Answer: Hashable, Sendable, Codable {
        /// Whether it serves.
        case heartbeat(Heartbeat)
        /// The members of a quorum queue.
        case members([String: Reach])
        /// The list of nodes, and those of them that are marked as drained.
        case list([String: Reach], drained: [String])
    }

    /// The node that was asked; empty if that is not known, as behind a load balancer.
    public var node: String
    /// When it was asked.
    public var from: Double
    /// When the answer came.
    public var to: Double
    /// The answer.
    public var answer: Answer
}

extension NodeSignal.Answer {
    init(_ members: [ReplicaStatus]) {
        self = .members(Dictionary(members.map { ($0.node, NodeSignal.Reach($0)) }) { $1 })
    }

    init(_ nodes: [NodeInfo]) {
        self = .list(
            Dictionary(nodes.map { ($0.name, $0.running == false ? .gone : .up) }) { $1 },
            drained: nodes.filter { $0.beingDrained == true }.map(\.name))
    }
}

extension NodeSignal.Reach {
    /// The words are those of RabbitMQ 4.3.6.
    init(_ member: ReplicaStatus) {
        self =
            switch member.state {
            case "noproc": .stopped
            case "noconnection", "nodedown": .gone
            default: member.isUp ? .up : .silent
            }
    }

    var isMiss: Bool { self == .silent || self == .gone }
}

extension NodeSignal.Answer {
    /// How the answering node finds each node; empty for a heartbeat.
    var reaches: [String: NodeSignal.Reach] {
        switch self {
        case .heartbeat: [:]
        case .members(let reaches), .list(let reaches, _): reaches
        }
    }

    var hasMiss: Bool { reaches.values.contains(where: \.isMiss) }
}
