internal import WarrenAuth
internal import WarrenManagementModel

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// `/api/nodes`, feature flags and extensions.
extension ManagementAPI {
    func nodes(_ request: APIRequest) async throws -> APIReply {
        try .json(addingProcessStatistics(to: try await endpoint.nodes()).map(ServedNode.init))
    }

    func node(_ request: APIRequest) async throws -> APIReply {
        let info = try await node(named: try request.parameter("name"))
        return try .json(ServedNode(node: addingProcessStatistics(to: [info])[0]))
    }

    /// Reports only a node's total memory, because RabbitMQ's breakdown is specific to Erlang. For a node that is down,
    /// the reply is an empty object with status 200, because Telegraf would otherwise not record that the node is down.
    func memory(_ request: APIRequest) async throws -> APIReply {
        let usedBytes = try await node(named: try request.parameter("name")).memUsed
        guard let usedBytes else { return try .json([String: JSONValue]()) }
        return try .json(["memory": ["total": ["allocated": usedBytes]]])
    }

    /// Returns the node with this name, or throws 404. The answering node can also be named "rabbit@" followed by its
    /// host, because Nagios checks can ask for no other name.
    func node(named name: String) async throws -> NodeInfo {
        let atSignAndHost = endpoint.address.drop { $0 != "@" }
        let isAlias = name == "rabbit" + atSignAndHost
        return try await endpoint.nodes().first { node in
            let matchesAlias = isAlias && node.name == endpoint.address
            return node.name == name || matchesAlias
        }.orNotFound()
    }

    /// The node that answers the request, which health checks and metrics inspect. Throws 404 if the endpoint is not a
    /// node of this process.
    func ownNode() throws(APIFailure) -> any NodeInspecting { try (endpoint as? any NodeInspecting).orNotFound() }

    /// Adds the process's statistics, such as its open files, to each running node. They are the same for all nodes,
    /// because the nodes of a cluster share one process.
    func addingProcessStatistics(to nodes: [NodeInfo]) -> [NodeInfo] {
        // This process's statistics say nothing about nodes that run elsewhere.
        let areNodesInThisProcess = endpoint is any NodeInspecting
        guard areNodesInThisProcess else { return nodes }
        let openFileCount = OpenFiles.count
        let limits = OpenFiles.maxCounts
        return nodes.map { node in
            guard node.running == true else { return node }
            var node = node
            node.fdUsed = openFileCount
            node.fdTotal = limits?.files
            node.socketsTotal = limits?.sockets
            node.processors = ProcessInfo.processInfo.activeProcessorCount
            node.processID = String(ProcessInfo.processInfo.processIdentifier)
            return node
        }
    }

    // MARK: Feature flags and extensions

    /// The feature flags of RabbitMQ 3.10 whose features Warren has, with the part of RabbitMQ that provides them.
    private static let features: [(name: String, text: String, provider: String)] = [
        ("drop_unroutable_metric", "Unroutable messages that are dropped are counted", "rabbitmq_management_agent"),
        ("empty_basic_get_metric", "basic.get on an empty queue is counted", "rabbitmq_management_agent"),
        ("implicit_default_bindings", "Bindings of the default exchange are not stored", "rabbit"),
        ("quorum_queue", "Queues of type quorum", "rabbit"),
        ("user_limits", "Limits for the connections and channels of a user", "rabbit"),
        ("virtual_host_metadata", "Virtual hosts have a description and tags", "rabbit"),
    ]

    func featureFlags(_ request: APIRequest) async throws -> APIReply {
        try .json(
            Self.features.map {
                [
                    "name": $0.name, "desc": $0.text, "doc_url": "", "state": "enabled", "stability": "stable",
                    "provided_by": $0.provider,
                ]
            })
    }

    /// Succeeds for any known feature flag without changing anything, because all of them are always enabled.
    func enableFeatureFlag(_ request: APIRequest) async throws -> APIReply {
        let name = try request.parameter("name")
        guard Self.features.contains(where: { $0.name == name }) else { throw APIFailure.bad("unsupported") }
        return .done
    }

    /// An empty list, for the kinds of object that Warren never has: web UI extensions and federation links.
    func emptyList(_ request: APIRequest) async throws -> APIReply { try .json([JSONValue]()) }
}

/// A node as the API serves it, with extra fields that `rabbitmqadmin` 2 requires. Their values are constants.
private struct ServedNode: Encodable {
    let node: NodeInfo

    private enum CodingKeys: String, CodingKey {
        case processLimit = "proc_total"
        case ratesMode = "rates_mode"
        case plugins = "enabled_plugins"
    }

    /// Encodes the node. A running node also gets the fields that `rabbitmqadmin` 2 requires, with defaults where
    /// Warren has no value.
    func encode(to encoder: any Encoder) throws {
        guard node.running == true else { return try node.encode(to: encoder) }
        var node = node
        node.runQueue = node.runQueue ?? 0
        node.beingDrained = node.beingDrained ?? false
        // The limit is nil for a node that stores nothing on disk.
        node.diskFreeLimit = node.diskFreeLimit ?? 0
        try node.encode(to: encoder)
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encode(0, forKey: .processLimit)
        try fields.encode("basic", forKey: .ratesMode)
        try fields.encode([String](), forKey: .plugins)
    }
}
