package import WarrenManagementModel

/// The endpoint's own node, for health checks and metrics.
extension EmbeddedEndpoint: NodeInspecting {
    /// Whether the node is serving clients, and whether it has reached its connection limit.
    /// - Throws: `unreachable` if the node has stopped.
    package func condition() async throws(EndpointError) -> NodeCondition {
        try await ask(evenStarting: true) { node, reply in
            var isAtLimit = false
            if let limit = node.configuration.connectionLimit { isAtLimit = node.openConnectionCount >= limit }
            let isServing = node.isServing && node.storageFailure == nil
            reply(NodeCondition(name: node.configuration.name, isServing: isServing, isAtConnectionLimit: isAtLimit))
        }
    }

    /// The node's metrics, optionally including those of each queue and each client. Queues and clients are read a few
    /// per tick, so that the node's loop is not blocked.
    /// - Throws: `unreachable` if the node has stopped.
    package func figures(ofQueues: Bool, ofClients: Bool) async throws(EndpointError) -> NodeFigures {
        var figures: NodeFigures = try await ask(evenStarting: true) { node, reply in
            var figures = NodeFigures(overview: node.overview(QueueSums()), node: node.nodeInfo())
            // The overview was made without visiting the queues, so report their totals as unknown instead of 0.
            figures.overview.queueTotals = QueueTotals()
            figures.overview.objectTotals.queues = nil
            figures.overview.objectTotals.consumers = nil
            node.addTotals(to: &figures)
            guard ofQueues else { return reply(figures) }
            figures.queues.reserveCapacity(node.topology.queues.slots.count)
            node.visitQueues({ node.add($0, to: &figures) }, finished: { reply(figures) })
        }
        // With no other nodes to add, `combined` only fills in the listeners.
        figures.overview = combined(figures.overview, [])
        guard ofClients else { return figures }
        try await addClients(to: &figures)
        return figures
    }

    private func addClients(to figures: inout NodeFigures) async throws(EndpointError) {
        figures.connections = try await ask(evenStarting: true) { node, reply in
            var infos: [ConnectionInfo] = []
            node.visitConnections({ infos.append(node.info(of: $0)) }, finished: { reply(infos) })
        }
        figures.channels = try await ask(evenStarting: true) { node, reply in
            var infos: [ChannelInfo] = []
            node.visitChannels({ infos.append(node.info(of: $0, withConsumers: false)) }, finished: { reply(infos) })
        }
    }
}

extension EmbeddedEndpoint: NodeCounting {
    /// The counters of all nodes that are running.
    package func nodeCounters() async -> [NodeCounters] {
        let answers: [NodeCounters]? = try? await askAll(evenStarting: true) { node, reply in reply(node.counters) }
        return answers ?? []
    }
}

extension Node {
    fileprivate var counters: NodeCounters {
        var figures = NodeFigures(overview: overview(QueueSums()), node: nodeInfo())
        addTotals(to: &figures)
        var counters = NodeCounters(node: configuration.name)
        counters.uptime = figures.node.uptime
        counters.drops = figures.classicDrops.merging(figures.quorumDrops, uniquingKeysWith: +)
        counters.handled = figures.overview.messageStats.publish?.value ?? 0
        counters.received = counters.handled + figures.refusedPublishes
        counters.channelsClosed = figures.channelsOpened - (figures.overview.objectTotals.channels ?? 0)
        return counters
    }

    /// Adds a queue's metrics if this node hosts or leads the queue. Every member of a quorum queue also adds its Raft
    /// status.
    fileprivate func add(_ queue: Queue, to figures: inout NodeFigures) {
        var row = NodeFigures.Queue(QueueID(vhost: queue.virtualHost.name, name: queue.name))
        switch queue.contents {
        case .relayed: return
        case .classic(let classic):
            row.ready = classic.readyCount
            row.readyBytes = classic.readyBytes
            row.unacked = queue.unackedCount
            row.unackedBytes = queue.unackedBytes
            row.consumers = queue.consumers.count
            row.memory = classic.residentBytes
            row.published = Int(clamping: queue.counters.publish)
        case .quorum(let quorum):
            if let status = replicaStatus(of: queue) { figures.replicas.append((row.id, status)) }
            guard let member = quorum.member, member.replica.isLeader else { return }
            row.ready = member.machine.readyCount
            row.readyBytes = member.machine.readyBytes
            row.unacked = member.machine.unackedCount
            row.unackedBytes = member.machine.unackedBytes
            row.deadLetters = member.machine.keptCount
            row.consumers = member.machine.consumerCount
            row.memory = member.machine.residentBytes
            row.published = Int(clamping: member.counters.publish)
        }
        figures.queues.append(row)
    }
}
