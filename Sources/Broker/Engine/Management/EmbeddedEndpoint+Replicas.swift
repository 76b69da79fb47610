package import WarrenManagementModel

/// The members of quorum queues.
extension EmbeddedEndpoint: ReplicaInspecting {
    /// The members of a quorum queue, each as it describes itself. For an unreachable member, only the node's name is
    /// filled in.
    /// - Throws: `notFound` if there is no such queue; `refused` if the queue is not a quorum queue.
    package func replicas(vhost: String, queue: String) async throws(EndpointError) -> [ReplicaStatus] {
        let resource = Self.title(queue: queue, vhost)
        let info: QueueInfo = try await self.queue(vhost: vhost, name: queue)
        guard info.type == .quorum else {
            throw .refused(resource, reason: "it is not a quorum queue")
        }
        let answers: [ReplicaStatus?] = try await askAll { node, reply in
            let knownQueue = node.topology.virtualHosts[vhost]?.queuesByName[queue]
            // A plain nil would mean that the node has stopped, so a missing status is wrapped in `.some`.
            reply(.some(knownQueue.flatMap(node.replicaStatus)))
        }
        let statuses = answers.compactMap { $0 }
        let unreachableNodes = (info.members ?? []).filter { name in !statuses.contains { $0.node == name } }
        return (statuses + unreachableNodes.map { ReplicaStatus(node: $0) }).sorted { $0.node < $1.node }
    }

    /// Adds a member of the quorum queue on the node called `node`.
    /// - Throws: If there is no such quorum queue, or its leader refuses the change or cannot be reached.
    package func addReplica(vhost: String, queue: String, node: String) async throws(EndpointError) {
        try await changeOnLeader(vhost, queue, node) { member, number throws(QuorumMember.Refusal) in
            try member.addReplica(on: number)
        }
    }

    /// Removes the quorum queue's member from the node called `node`.
    /// - Throws: If there is no such quorum queue, or its leader refuses the change or cannot be reached.
    package func removeReplica(vhost: String, queue: String, node: String) async throws(EndpointError) {
        try await changeOnLeader(vhost, queue, node) { member, number throws(QuorumMember.Refusal) in
            try member.removeReplica(on: number)
        }
    }

    /// Transfers the leadership of the quorum queue to its member on the node called `node`.
    /// - Throws: If there is no such quorum queue, or its leader refuses the change or cannot be reached.
    package func transferLeader(vhost: String, queue: String, to node: String) async throws(EndpointError) {
        try await changeOnLeader(vhost, queue, node) { member, number throws(QuorumMember.Refusal) in
            try member.transferLeader(to: number)
        }
    }

    /// Spreads the leaders of quorum queues evenly over the nodes, using only members that are online. A failed move
    /// does not stop the others; the first error is thrown at the end.
    /// - Throws: The error of the first move that failed.
    package func rebalanceLeaders() async throws(EndpointError) {
        // Each leader reports its own queues: a node need not be a member of every queue.
        let reports: [(number: UInt32, name: String, queues: [LedQueue])] = try await askAll { node, reply in
            let queues = Self.queuesLed(by: node)
            reply((node.number, node.configuration.name, queues))
        }
        // A deposed leader may still report the queue as its own, so keep the report with the highest term.
        let reportsByQueue = Dictionary(grouping: reports.flatMap(\.queues), by: \.balance.id)
        let queues = reportsByQueue.compactMapValues { queueReports in queueReports.max { $0.term < $1.term } }
        let nodeNames = Dictionary(uniqueKeysWithValues: reports.map { ($0.number, $0.name) })
        var firstFailure: EndpointError?
        let balances = queues.values.map(\.balance).sorted { $0.id < $1.id }
        for move in LeaderBalance.moves(balances, nodes: nodeNames.keys.sorted()) {
            guard let id = queues[move.id]?.id, let name = nodeNames[move.to] else { continue }
            do throws(EndpointError) {
                try await transferLeader(vhost: id.vhost, queue: id.name, to: name)
            } catch {
                firstFailure = firstFailure ?? error
            }
        }
        if let firstFailure { throw firstFailure }
    }

    /// A quorum queue as its leader reports it.
    private typealias LedQueue = (id: QueueID, balance: LeaderBalance.Queue, term: UInt64)

    /// The quorum queues that a node leads, each with the members that are online.
    private static func queuesLed(by node: Node) -> [LedQueue] {
        let upNodes = [node.number] + node.replicas.upNodes
        return node.quorum.sorted.compactMap { quorumQueue -> LedQueue? in
            let queue: Queue = quorumQueue.queue
            guard case .leader(let term) = node.knowledge(of: queue) else { return nil }
            let onlineMembers = node.quorumHolders(of: queue).filter(upNodes.contains)
            let balance = LeaderBalance.Queue(id: queue.id, leader: node.number, online: onlineMembers)
            return (id: QueueID(vhost: queue.virtualHost.name, name: queue.name), balance: balance, term: term)
        }
    }

    /// Runs `work` on the leader of a quorum queue, passing the number of the node called `name`.
    private func changeOnLeader(
        _ vhost: String, _ queue: String, _ name: String,
        _ work: @escaping @Sendable (QuorumMember, UInt32) throws(QuorumMember.Refusal) -> Void
    ) async throws(EndpointError) {
        let resource = Self.title(queue: queue, vhost)
        let leader = try await home(of: queue, vhost)
        let outcome: Result<Void, EndpointError> = try await ask(leader) { node, reply in
            guard let number = node.number(of: name) else {
                return reply(.failure(.notFound("node '\(name)' in the cluster")))
            }
            guard let targetQueue = node.topology.virtualHosts[vhost]?.queuesByName[queue] else {
                return reply(.failure(.notFound(resource)))
            }
            guard targetQueue.settings.isQuorum else {
                return reply(.failure(.refused(resource, reason: "it is not a quorum queue")))
            }
            guard let member = node.quorum.member(targetQueue.id) else {
                return reply(.failure(.refused(resource, reason: QuorumMember.Refusal.notLeader.text)))
            }
            do throws(QuorumMember.Refusal) {
                try work(member, number)
                reply(.success(()))
            } catch {
                reply(.failure(.refused(resource, reason: error.text)))
            }
        }
        try outcome.get()
    }
}

extension Node {
    /// The number of the node with this name, counting from 1; nil if there is no such node.
    fileprivate func number(of name: String) -> UInt32? {
        guard let names = cluster?.configuration.names else { return name == configuration.name ? 1 : nil }
        return names.firstIndex(of: name).map { UInt32($0 + 1) }
    }
}
