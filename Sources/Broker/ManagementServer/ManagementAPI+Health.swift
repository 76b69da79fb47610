internal import WarrenManagementModel

/// The health checks (https://www.rabbitmq.com/docs/monitoring#health-checks). A check answers 200 with
/// `{"status": "ok"}`, or 503 with `{"status": "failed", "reason": …}`. Most are about the node that answers.
extension ManagementAPI {
    // MARK: Alarms

    func checkAlarms(_ request: APIRequest) async throws -> APIReply {
        try await check { _ in .alarms(of: try await endpoint.nodes(), "There are alarms in effect in the cluster") }
    }

    func checkLocalAlarms(_ request: APIRequest) async throws -> APIReply {
        try await check { thisNode in
            .alarms(of: try await endpoint.nodes().filter { $0.name == thisNode.name }, HealthAnswer.alarmOnNode)
        }
    }

    /// The legacy check from before RabbitMQ 3.8.10. It passes if the node is running and has no alarm.
    func checkNode(_ request: APIRequest) async throws -> APIReply {
        try await check { thisNode in
            let node = try await node(named: request.parameters["name"] ?? thisNode.name)
            guard node.running == true else { return .failed("node \(node.name) is down") }
            if node.name == thisNode.name, !thisNode.isServing { return .notServing }
            return .alarms(of: [node], HealthAnswer.alarmOnNode)
        }
    }

    // MARK: Listeners

    func checkPortListener(_ request: APIRequest) async throws -> APIReply {
        guard let port = Int(try request.parameter("port")) else { throw APIFailure.bad("Invalid port") }
        return try await check { thisNode in
            let ports = try await listeners(of: thisNode).compactMap(\.port)
            if ports.contains(port) { return .ok(["port": .integer(port)]) }
            return .failed(
                "No active listener", ["missing": .integer(port), "ports": .array(ports.map { .integer($0) })])
        }
    }

    /// Checks that the node listens for each protocol that the path names. As in RabbitMQ 4, several protocols may be
    /// separated by commas.
    func checkProtocolListener(_ request: APIRequest) async throws -> APIReply {
        let names = try request.parameter("protocol").split(separator: ",", omittingEmptySubsequences: false)
        let requestedProtocols = names.map { Self.protocolAliases[$0.lowercased()] ?? $0.lowercased() }
        return try await check { thisNode in
            let openProtocols = try await listeners(of: thisNode).compactMap(\.protocol)
            let missingProtocols = requestedProtocols.filter { !openProtocols.contains($0) }
            if missingProtocols.isEmpty { return .ok(["protocol": .string(requestedProtocols.joined(separator: ","))]) }
            return .failed(
                "No active listener",
                [
                    "missing": .string(missingProtocols.joined(separator: ",")),
                    "protocols": .array(openProtocols.map { .string($0) }),
                ])
        }
    }

    /// Maps each alternative protocol name that RabbitMQ accepts to the name that a listener reports.
    private static let protocolAliases = [
        "amqp091": "amqp", "amqp0.9.1": "amqp", "amqp0-9-1": "amqp", "amqp0_9_1": "amqp", "amqps": "amqp/ssl",
        "http1": "http", "http1.1": "http", "http_api": "http", "management": "http",
    ]

    /// The node's open AMQP and HTTP ports, even if the user may not see them in the overview.
    private func listeners(of thisNode: NodeCondition) async throws -> [Listener] {
        try await unrestricted.overviewWithListeners().listeners.filter { $0.node == thisNode.name }
    }

    // MARK: Serving clients

    /// Passes if the node is serving. A node serves either all of its virtual hosts or none, so a failure lists them
    /// all.
    func checkVirtualHosts(_ request: APIRequest) async throws -> APIReply {
        try await check { thisNode in
            if thisNode.isServing { return .ok() }
            let names = try await endpoint.vhosts().map { JSONValue.string($0.name) }
            return .failed("Some virtual hosts are down", ["virtual-hosts": .array(names)])
        }
    }

    /// Passes if the node is serving. This also answers the metadata store checks, because a node serves as soon as its
    /// metadata has caught up.
    func checkInService(_ request: APIRequest) async throws -> APIReply {
        try await check { $0.isServing ? .ok() : .notServing }
    }

    func checkConnectionLimit(_ request: APIRequest) async throws -> APIReply {
        try await check { $0.isAtConnectionLimit ? .atConnectionLimit : .ok() }
    }

    /// Passes if the node is serving, has an open AMQP port, and is below its connection limit.
    func checkReadyForClients(_ request: APIRequest) async throws -> APIReply {
        try await check { thisNode in
            guard thisNode.isServing else { return .notServing }
            let hasAMQPPort = try await listeners(of: thisNode).contains { ["amqp", "amqp/ssl"].contains($0.protocol) }
            guard hasAMQPPort else { return .failed("no active listeners for AMQP/AMQPS") }
            return thisNode.isAtConnectionLimit ? .atConnectionLimit : .ok()
        }
    }

    /// Passes if every node of the cluster is running and is not partitioned from this node.
    func checkClusterSize(_ request: APIRequest) async throws -> APIReply {
        try await check { thisNode in
            let nodes = try await endpoint.nodes()
            let unreachableNodes = nodes.first { $0.name == thisNode.name }?.partitions ?? []
            let onlineCount = nodes.count { $0.running == true && !unreachableNodes.contains($0.name) }
            guard onlineCount < nodes.count else { return .ok() }
            return .failed(
                "target cluster size not reached: \(onlineCount) of \(nodes.count) nodes are online",
                ["online": .integer(onlineCount), "target": .integer(nodes.count)])
        }
    }

    /// Declares the queue "aliveness-test", publishes a message to it, and takes a message from it. The queue stays, as
    /// in RabbitMQ.
    func testAliveness(_ request: APIRequest) async throws -> APIReply {
        let vhost = try request.parameter("vhost")
        let queue = "aliveness-test"
        return try await check { _ in
            try await find(vhost: vhost)
            try await endpoint.declareQueue(vhost: vhost, name: queue, settings: QueueSettings(durable: false))
            let message = OutgoingMessage(routingKey: queue, payload: Array("test_message".utf8))
            _ = try await endpoint.publish(message, vhost: vhost, exchange: "")
            let messages = try await endpoint.getMessages(
                vhost: vhost, queue: queue, count: 1, mode: .remove, truncate: 0)
            return messages.isEmpty ? .failed("aliveness-test queue is empty") : .ok()
        }
    }

    // MARK: Replicated queues

    /// Fails if a quorum queue would have no majority without this node.
    func checkQuorumCritical(_ request: APIRequest) async throws -> APIReply {
        try await checkBeforeStop(
            "There are quorum queues that would lose their quorum if the target node is shut down"
        ) { queue, thisNode, runningNodes in
            guard let members = queue.members, members.contains(thisNode) else { return false }
            let remainingMembers = (queue.online ?? []).count { $0 != thisNode && runningNodes.contains($0) }
            let majority = members.count / 2 + 1
            return remainingMembers < majority
        }
    }

    /// Fails if this node leads a mirrored queue, and no mirror could take over with all messages.
    func checkMirrorSyncCritical(_ request: APIRequest) async throws -> APIReply {
        try await checkBeforeStop("There are classic mirrored queues without online synchronised mirrors") {
            queue, thisNode, runningNodes in
            // An exclusive queue ends with its connection, so no mirror has to take it over.
            guard queue.node == thisNode, queue.exclusive != true, let mirrors = queue.synchronisedMirrors else {
                return false
            }
            return !mirrors.contains(where: runningNodes.contains)
        }
    }

    /// Fails with `reason` if stopping this node would put any queue at risk. A single node always passes.
    private func checkBeforeStop(
        _ reason: String, _ isAtRisk: (QueueInfo, _ thisNode: String, _ runningNodes: [String]) -> Bool
    ) async throws -> APIReply {
        try await check { thisNode in
            let nodes = try await endpoint.nodes()
            guard nodes.count > 1 else { return .ok(["reason": "single node cluster"]) }
            let runningNodes = nodes.filter { $0.running == true }.map(\.name)
            let queuesAtRisk = try await unrestricted.allQueues(vhost: nil).filter {
                isAtRisk($0, thisNode.name, runningNodes)
            }
            return .failedIfAny(queuesAtRisk, reason, for: account)
        }
    }

    /// Fails if a quorum queue has no leader, or too few members online to keep one. The path may name a virtual host,
    /// and a regular expression for the queues' names.
    func checkQuorumLeaders(_ request: APIRequest) async throws -> APIReply {
        let pattern = try request.parameters["pattern"].map { try NameExpression($0) }
        return try await check { _ in
            let queues = try await unrestricted.allQueues(vhost: try await requestedVhost(request))
            let leaderlessQueues = queues.filter { queue in
                // A queue without members is not a quorum queue.
                guard let members = queue.members, let online = queue.online else { return false }
                let isLeaderOnline = online.contains { $0 == queue.leader }
                let hasMajority = online.count > members.count / 2
                return !isLeaderOnline || !hasMajority
            }
            let matchingQueues = try pattern?.filter(leaderlessQueues, name: \.name) ?? leaderlessQueues
            return .failedIfAny(matchingQueues, "Detected quorum queues without an elected leader", for: account)
        }
    }

    /// Runs a health check on the answering node, and replies with 200 if it passes or 503 if it fails. The check also
    /// fails if the node does not answer, or if one of the check's requests fails other than for lack of permission.
    private func check(_ judge: (_ thisNode: NodeCondition) async throws -> HealthAnswer) async throws -> APIReply {
        let verdict: HealthAnswer
        do {
            verdict = try await judge(try await ownNode().condition())
        } catch let error as EndpointError {
            // A missing permission says nothing about the broker's health.
            if case .forbidden = error { throw error }
            verdict = .failed(error.message)
        }
        let hasPassed = verdict.fields["status"] == "ok"
        return try .json(verdict.fields, status: hasPassed ? 200 : 503)
    }
}

/// The answer of a health check, in RabbitMQ's words.
private struct HealthAnswer {
    let fields: [String: JSONValue]

    static let alarmOnNode = "There are alarms in effect on the node"
    static let notServing = failed("this node is not currently available to serve")
    static let atConnectionLimit = failed("node connection limit is reached")

    static func ok(_ details: [String: JSONValue] = [:]) -> HealthAnswer {
        HealthAnswer(fields: details.merging(["status": "ok"]) { _, new in new })
    }

    static func failed(_ reason: String, _ details: [String: JSONValue] = [:]) -> HealthAnswer {
        HealthAnswer(fields: details.merging(["status": "failed", "reason": .string(reason)]) { _, new in new })
    }

    /// Returns a failed verdict if any of the nodes has an alarm, and a passing one otherwise.
    static func alarms(of nodes: [NodeInfo], _ reason: String) -> HealthAnswer {
        var alarms: [JSONValue] = []
        for node in nodes {
            if node.memAlarm == true { alarms.append(["node": .string(node.name), "resource": "memory"]) }
            if node.diskFreeAlarm == true { alarms.append(["node": .string(node.name), "resource": "disk"]) }
        }
        return alarms.isEmpty ? .ok() : .failed(reason, ["alarms": .array(alarms)])
    }

    /// Fails unless `queues` is empty. It names only the queues in virtual hosts that the user can see.
    static func failedIfAny(_ queues: [QueueInfo], _ reason: String, for account: Account?) -> HealthAnswer {
        let visibleQueues = queues.filter { account?.sees(vhost: $0.vhost) ?? true }.map { queue -> JSONValue in
            [
                "readable_name": .string("queue '\(queue.name)' in vhost '\(queue.vhost)'"),
                "name": .string(queue.name), "virtual_host": .string(queue.vhost),
                "type": .string(queue.type?.rawValue ?? ""),
            ]
        }
        return queues.isEmpty ? .ok() : .failed(reason, ["queues": .array(visibleQueues)])
    }
}
