package import WarrenManagementModel

/// One answer of one node about its cluster. Times are milliseconds on the monitor's clock.
package struct NodeSignal: Hashable, Sendable, Codable {
    /// How the answering node finds a node.
    package enum Reach: String, Hashable, Sendable, Codable {
        /// It answers.
        case up
        /// It answers, and its member of the queue does not run.
        case stopped
        /// It is connected, and did not answer in time.
        case silent
        /// It is not connected, or RabbitMQ does not run on it.
        case gone
    }

    /// The parts of a list of nodes that come only with statistics. Each node reports them about itself.
    package struct Statistics: Hashable, Sendable, Codable {
        /// The nodes from which each one has stayed apart since a partition. Only Mnesia does that.
        var partitions: [String: [String]] = [:]
        /// The peers that each one has lately heard from (true), or has not (false).
        var traffic: [String: [String: Bool]] = [:]
        /// Milliseconds since each one started.
        var uptimes: [String: Int] = [:]
    }

    package enum Answer: Hashable, Sendable, Codable {
        /// Whether it serves.
        case heartbeat(Heartbeat)
        /// The members of one or more quorum queues. Before 4.3, RabbitMQ names none if the node of one is gone.
        case members([String: Reach])
        /// The list of nodes, and those of them that are marked as drained.
        case list([String: Reach], drained: [String], statistics: Statistics? = nil)
    }

    /// The node that has answered; empty if that is not known, as behind a load balancer.
    package var node: String
    /// When it was asked.
    package var from: Double
    /// When the answer came.
    package var to: Double
    package var answer: Answer

    package init(node: String, from: Double, to: Double, answer: Answer) {
        self.node = node
        self.from = from
        self.to = to
        self.answer = answer
    }
}

extension NodeSignal.Answer {
    /// Joins what one node has answered at the same time about several queues. A node counts as reached if any of its members is.
    ///
    /// - Parameter observer: The node that has answered; empty if that is not known.
    package init(_ statuses: [[ReplicaStatus]], by observer: String) {
        let bestFirst: [NodeSignal.Reach] = [.up, .stopped, .silent, .gone]
        // A queue that is being deleted has stopped all its members.
        let telling = statuses.filter { $0.contains(where: \.isUp) || $0.allSatisfy { NodeSignal.Reach($0).isMiss } }
        var reaches = Dictionary(telling.joined().map { ($0.node, NodeSignal.Reach($0)) }) { one, other in
            bestFirst.first { $0 == one || $0 == other } ?? one
        }
        if !observer.isEmpty, reaches[observer] == nil { reaches[observer] = .up }
        // No members at all would mean that the request has failed.
        self = .members(
            telling.isEmpty ? Dictionary(statuses.joined().map { ($0.node, NodeSignal.Reach($0)) }) { $1 } : reaches)
    }

    package init(_ nodes: [NodeInfo]) {
        var statistics = NodeSignal.Statistics()
        for node in nodes {
            if !node.partitions.isEmpty { statistics.partitions[node.name] = node.partitions }
            // A node that does not run may still be listed with its last figures.
            guard node.running != false else { continue }
            statistics.uptimes[node.name] = node.uptime
            statistics.traffic[node.name] = node.peerTraffic?.filter { peer in nodes.contains { $0.name == peer.key } }
        }
        self = .list(
            Dictionary(nodes.map { ($0.name, $0.running == false ? .gone : .up) }) { $1 },
            drained: nodes.filter { $0.beingDrained == true }.map(\.name),
            statistics: statistics == NodeSignal.Statistics() ? nil : statistics)
    }
}

extension NodeSignal.Reach {
    /// The words are those of RabbitMQ 3.13.7 to 4.3.6.
    package init(_ member: ReplicaStatus) {
        self =
            switch member.state {
            case "noproc": .stopped
            case "noconnection", "nodedown": .gone
            default: member.isUp ? .up : .silent
            }
    }

    package var isMiss: Bool { self == .silent || self == .gone }
}
