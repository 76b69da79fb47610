public import ManagementModel

/// One poll of a cluster: the leaders of the watched queues, then the nodes.
public struct ClusterPoll: Hashable, Sendable {
    /// The watched queues.
    var queues: [QueueLeadership]
    /// The nodes.
    var nodes: [NodeInfo]
}

/// The leader of a queue and the state of its members at one moment.
public struct QueueLeadership: Hashable, Sendable, Codable {
    /// Which queue.
    public var id: QueueID
    /// "classic", "quorum" or "mirrored".
    public var type: String
    /// The leader's node; nil while the queue has no leader.
    public var leader: String?
    /// The nodes that hold the queue's contents.
    public var members: [String]
    /// The members that are up.
    public var online: [String]
    /// The leader's term; nil if unknown.
    public var term: Int?
    /// The state that each member reports of itself; empty if the broker does not tell.
    public var replicas: [ReplicaStatus] = []

    /// Combines the queue's own state and that of its members.
    public init(_ queue: QueueInfo, replicas: [ReplicaStatus] = []) {
        id = queue.id
        let mirrors = queue.mirrors ?? []
        type = mirrors.isEmpty ? queue.type ?? "classic" : "mirrored"
        members = queue.members ?? ([queue.node].compactMap { $0 } + mirrors)
        leader = queue.isDown ? nil : queue.leader ?? queue.node
        online = queue.online ?? (queue.isDown ? [] : members)
        apply(replicas)
    }

    /// Takes what the members report of themselves; nothing if there are no reports.
    mutating func apply(_ replicas: [ReplicaStatus]) {
        self.replicas = replicas
        if !replicas.isEmpty {
            let leading = replicas.filter { $0.state == "leader" }.max { ($0.term ?? 0) < ($1.term ?? 0) }
            (leader, term) = (leading?.node, leading?.term)
            // The queue's own lists are older, and count the stopped member of a drained node as online.
            (members, online) = (replicas.map(\.node), replicas.filter(\.isUp).map(\.node))
        }
        // The last leader goes on calling itself the leader, but can confirm nothing.
        if isInMinority { leader = nil }
    }

    /// Whether the queue needs a majority of its members, and fewer are up.
    var isInMinority: Bool { Self.isMinority(type: type, online: online, of: members) }

    static func isMinority(type: String, online: [String], of members: [String]) -> Bool {
        ["quorum", "stream"].contains(type) && members.count > 1 && online.count * 2 <= members.count
    }

    /// Whether several nodes hold the queue's contents.
    var isReplicated: Bool { type != "classic" || members.count > 1 }

    /// The same without the nodes that are down: brokers still report them for a while, and for classic queues
    /// permanently.
    func without(_ down: Set<String>) -> QueueLeadership {
        var queue = self
        if let leader, down.contains(leader) { queue.leader = nil }
        queue.online.removeAll(where: down.contains)
        if queue.isInMinority { queue.leader = nil }
        return queue
    }

    /// How many log entries each member is behind the leader. Members that do not report their log are left out.
    public var lag: [(node: String, entries: Int)] {
        let newest = replicas.first { $0.node == leader }?.lastLogIndex ?? replicas.compactMap(\.lastLogIndex).max()
        guard let newest else { return [] }
        return replicas.compactMap { replica in
            (replica.lastWritten ?? replica.lastLogIndex).map { (replica.node, max(0, newest.saturating(minus: $0))) }
        }
    }

}

extension ClusterPoll {
    /// Requests the queues one after the other and then the nodes, so that a leader that dies in between is down in the
    /// same poll. A deleted queue is left out. Throws any other error.
    static func ask(_ endpoint: any Inspecting, about queues: [QueueID]) async throws(EndpointError) -> ClusterPoll {
        var answers: [QueueLeadership] = []
        for id in queues {
            do throws(EndpointError) {
                let queue = try await endpoint.queue(vhost: id.vhost, name: id.name)
                answers.append(QueueLeadership(queue, replicas: try await replicas(of: queue, endpoint)))
            } catch .notFound {
                continue
            }
        }
        return ClusterPoll(queues: answers, nodes: try await endpoint.nodes())
    }

    private static func replicas(
        of queue: QueueInfo, _ endpoint: any Inspecting
    ) async throws(EndpointError) -> [ReplicaStatus] {
        guard queue.type == "quorum", try await endpoint.capabilities().changesReplicas,
            let endpoint = endpoint as? any ReplicaInspecting
        else { return [] }
        do throws(EndpointError) {
            return try await endpoint.replicas(vhost: queue.vhost, queue: queue.name)
        } catch .notFound {
            // The broker has no list of replicas: use the leader that the queue itself reports.
            return []
        } catch .refused {
            return []
        } catch .forbidden {
            return []
        } catch .server(500, _) {
            // RabbitMQ 3.13.7 and 4.2.5 answer so while the node of a member is away.
            return []
        }
    }
}

extension QueueInfo {
    /// Whether the state says that the queue serves no clients.
    public var isDown: Bool { ["down", "stopped", "crashed", "minority"].contains(self.state) }
}

extension Int {
    func saturating(minus other: Int) -> Int {
        let (result, overflows) = subtractingReportingOverflow(other)
        return overflows ? (other > 0 ? .min : .max) : result
    }
}
