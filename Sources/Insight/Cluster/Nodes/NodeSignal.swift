package import WarrenManagementModel

/// One answer of one node about its cluster. Times are on the monitor's clock.
package struct NodeSignal: Hashable, Sendable, Codable {
    /// The state of a node as the answering node sees it.
    package enum Reach: String, Hashable, Sendable, Codable {
        /// The node answers.
        case up
        /// The node answers, but a quorum queue member that it hosts is not running. A list of nodes never shows this.
        case stopped
        /// The node is connected, but did not answer in time.
        case silent
        /// The node is not connected, or RabbitMQ does not run on it.
        case gone
    }

    /// The parts of a list of nodes that come only with statistics. Each node reports them about itself.
    package struct Statistics: Hashable, Sendable, Codable {
        /// For each node, the peers that it has not rejoined since a partition. This happens only with Mnesia.
        var partitions: [String: [String]] = [:]
        /// For each node, whether it has recently received traffic from each of its peers.
        var traffic: [String: [String: Bool]] = [:]
        /// The uptime of each node, in milliseconds.
        var uptimes: [String: Int] = [:]
        /// True if the broker lists only its leader, so that a list of one node is no sign of a stray.
        var listsOnlyLeader: Bool?
    }

    package enum Answer: Hashable, Sendable, Codable {
        /// The result of a heartbeat, which shows whether the node serves clients.
        case heartbeat(Heartbeat)
        /// The state of each node that hosts a member of the queried quorum queues. Empty if the request failed, as it
        /// does before RabbitMQ 4.3 when any member's node is gone.
        case members([String: Reach])
        /// The list of nodes, and those of them that are marked as drained.
        case list([String: Reach], drained: [String], statistics: Statistics? = nil)
    }

    /// The node that has answered; empty if that is not known, as behind a load balancer.
    package var node: String
    /// When the request was sent.
    package var from: Milliseconds
    /// When the answer came.
    package var to: Milliseconds
    package var answer: Answer

    package init(node: String, from: Milliseconds, to: Milliseconds, answer: Answer) {
        self.node = node
        self.from = from
        self.to = to
        self.answer = answer
    }
}

extension NodeSignal.Answer {
    /// Merges the member statuses that one node reported for several queues at the same time. A node counts as reached
    /// if any of its members was reached.
    ///
    /// - Parameter observer: The node that has answered; empty if that is not known.
    package init(_ statuses: [[ReplicaStatus]], by observer: String) {
        let bestFirst: [NodeSignal.Reach] = [.up, .stopped, .silent, .gone]
        // Ignore a queue whose reachable members are all stopped, because it may just be in the process of being
        // deleted.
        let usableStatuses = statuses.filter { members in
            members.contains(where: \.isUp) || members.allSatisfy { NodeSignal.Reach($0).isMiss }
        }
        // If that leaves no queue, use the ignored ones, because an empty result would mean that the request failed.
        guard !usableStatuses.isEmpty else {
            self = .members(Dictionary(statuses.joined().map { ($0.node, NodeSignal.Reach($0)) }) { $1 })
            return
        }
        var reaches = Dictionary(usableStatuses.joined().map { ($0.node, NodeSignal.Reach($0)) }) { one, other in
            bestFirst.first { $0 == one || $0 == other } ?? one
        }
        // The observer has answered, so it is up even if it hosts none of these members.
        if !observer.isEmpty, reaches[observer] == nil { reaches[observer] = .up }
        self = .members(reaches)
    }

    /// Summarises a list of nodes: which of them are running or drained, and their statistics if the list has any.
    package init(_ nodes: [NodeInfo]) {
        var statistics = NodeSignal.Statistics()
        for node in nodes {
            if !node.partitions.isEmpty { statistics.partitions[node.name] = node.partitions }
            // A node that does not run may still be listed with its last figures.
            guard node.running != false else { continue }
            statistics.uptimes[node.name] = node.uptime
            if node.followers != nil { statistics.listsOnlyLeader = true }
            // Keep only the traffic with peers that are in the list.
            statistics.traffic[node.name] = node.peerTraffic?.filter { peer in nodes.contains { $0.name == peer.key } }
        }
        self = .list(
            Dictionary(nodes.map { ($0.name, $0.running == false ? .gone : .up) }) { $1 },
            drained: nodes.filter { $0.beingDrained == true }.map(\.name),
            statistics: statistics == NodeSignal.Statistics() ? nil : statistics)
    }
}

extension NodeSignal.Reach {
    /// Classifies a member by its state, as RabbitMQ 3.13.7 to 4.3.6 spell it.
    package init(_ member: ReplicaStatus) {
        self =
            switch member.state {
            case "noproc": .stopped
            case "noconnection", "nodedown": .gone
            default: member.isUp ? .up : .silent
            }
    }

    /// Whether the answering node could not reach this node at all.
    package var isMiss: Bool { self == .silent || self == .gone }
}
