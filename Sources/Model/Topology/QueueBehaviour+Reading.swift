package import WarrenManagementModel

extension QueueBehaviour {
    /// Reads a queue that messages are taken from, with the releases of its members.
    ///
    /// `topology` is that of the queue's virtual host. If it is nil, the topology is read only when it is needed: if
    /// the queue has a dead-letter exchange, or if incoming dead letters could exceed its delivery limit.
    /// - Throws: ``EndpointError/notFound(_:)`` if there is no such queue, or the error of any other failed request.
    package static func read(
        _ id: QueueID, at endpoint: any Inspecting, in topology: VhostTopology? = nil
    ) async throws(EndpointError) -> QueueBehaviour {
        let broker = try await endpoint.capabilities()
        var queue: QueueInfo
        if let listedBehaviour = topology?.behaviour(of: id.name.exact) {
            queue = listedBehaviour.queue
        } else {
            queue = try await readWithEffectivePolicy(id, at: endpoint, on: broker)
        }
        queue = try await ReadingPolicy.ignored(in: queue, at: endpoint)
        let rules = QueueRules(queue, on: broker.traits)
        // The hazards of overflow and deletion depend on the number of consumers, which only statistics include.
        let needsConsumerCount = rules.dropsHead || rules.expires != nil || queue.autoDelete == true
        if queue.consumers == nil, needsConsumerCount {
            queue.consumers = try await endpoint.reader.queue(id, with: .statistics).consumers
        }
        // Only the counts show the delayed messages, which no action can read.
        let mayDelay = broker.has(.scheduledMessages) || rules["delayed-retry-type"] != nil
        if queue.messages == nil, queue.type == .quorum, mayDelay {
            let counted = try await endpoint.reader.queue(id, with: .counts)
            queue.messages = counted.messages
            queue.messagesReady = counted.messagesReady
            queue.messagesUnacknowledged = counted.messagesUnacknowledged
        }
        let nodes = try await nodesWithVersions(for: queue, at: endpoint)
        let behaviour = QueueBehaviour(queue, on: broker, nodes: nodes, in: topology)
        guard topology == nil else { return behaviour }
        // Brokers that count only lost connections towards the delivery limit, such as RabbitMQ 4.3, keep the delivery
        // count of a dead letter, so it can arrive already over this queue's limit. Only the topology tells whether
        // dead letters are routed here.
        let mayGetDeadLettersOverLimit = behaviour.deliveryLimit?.counting == .lostConnections
        let needsTopology = behaviour.hasDeadLetterExchange || mayGetDeadLettersOverLimit
        guard needsTopology else { return behaviour }
        return QueueBehaviour(queue, on: broker, nodes: nodes, in: try await endpoint.reader.topology(of: id.vhost))
    }

    /// Reads a queue, and works out its effective policy if the broker does not report that.
    static func readWithEffectivePolicy(
        _ id: QueueID, at endpoint: any Inspecting, on broker: EndpointCapabilities
    ) async throws(EndpointError) -> QueueInfo {
        let queue = try await endpoint.reader.queue(id, with: .settings)
        guard queue.effectivePolicyDefinition == nil else { return queue }
        return PolicyIndex(try await endpoint.reader.policies(in: id.vhost), on: broker).applied(to: queue)
    }

    /// The cluster's nodes, with their versions where these are known. They tell which releases a quorum queue's
    /// members run. Empty if the queue is not a RabbitMQ quorum queue, or the broker has only one node.
    fileprivate static func nodesWithVersions(for queue: QueueInfo, at endpoint: any Inspecting)
        async throws(EndpointError)
        -> [NodeInfo]
    {
        let broker = try await endpoint.capabilities()
        guard broker.has(.independentNodes), let members = queue.members, queue.type == .quorum else { return [] }
        do throws(EndpointError) {
            let nodes = try await endpoint.nodes()
            if nodes.count == 1 { return [] }
            // Without statistics the list has no releases.
            if nodes.contains(where: { $0.version != nil }) { return nodes }
        } catch .forbidden {
            // Listing nodes requires the tag "monitoring". Without it, continue as if the list had no releases.
        }
        // Only the release of the node that serves the management API is known.
        let answeringNode = try await endpoint.overview().node
        return members.map { name in
            var node = NodeInfo(name: name)
            if name == answeringNode { node.version = broker.version }
            return node
        }
    }
}

extension VhostTopology {
    /// Like ``VhostTopology/behaviour(of:)`` for queues that are emptied, with the releases of their members. Those that do not exist
    /// are left out.
    package func behaviours(ofSources names: [String], at endpoint: any Inspecting) async throws(EndpointError)
        -> [ExactName: QueueBehaviour]
    {
        var nodesByMembers: [Set<String>: [NodeInfo]] = [:]
        var behaviours: [ExactName: QueueBehaviour] = [:]
        for queue in names.compactMap({ view.queues[QueueID(vhost: vhost, name: $0)] }) {
            let members = Set(queue.members ?? [])
            if nodesByMembers[members] == nil {
                nodesByMembers[members] = try await QueueBehaviour.nodesWithVersions(for: queue, at: endpoint)
            }
            behaviours[queue.name.exact] = QueueBehaviour(
                queue, on: view.broker, nodes: nodesByMembers[members] ?? [], in: self)
        }
        return behaviours
    }
}
