/// The settings and the state of a queue, without its statistics. It takes a seventh of the memory of a ``QueueInfo``.
package struct QueueOutline: Hashable, Sendable, Codable {
    /// The value of the HTTP API's `columns` parameter that requests only the fields of an outline.
    package static let columns =
        "vhost,name,type,state,exclusive,auto_delete,arguments,policy,operator_policy,effective_policy_definition"

    package let id: QueueID
    private let type: QueueType?
    private let state: String?
    private let policy: String?
    private let operatorPolicy: String?
    private let arguments: [String: JSONValue]
    private let effectivePolicyDefinition: [String: JSONValue]?
    private let exclusive: Bool?
    private let autoDelete: Bool?

    package init(_ queue: QueueInfo) {
        id = queue.id
        type = queue.type
        state = queue.state
        policy = queue.policy
        operatorPolicy = queue.operatorPolicy
        arguments = queue.arguments
        effectivePolicyDefinition = queue.effectivePolicyDefinition
        exclusive = queue.exclusive
        autoDelete = queue.autoDelete
    }

    /// Reads an item of `/api/queues`.
    package init(from decoder: any Decoder) throws { self.init(try QueueInfo(from: decoder)) }

    package func encode(to encoder: any Encoder) throws { try queue.encode(to: encoder) }

    /// A ``QueueInfo`` in which only the fields of this outline are set.
    package var queue: QueueInfo {
        var queue = QueueInfo(vhost: id.vhost, name: id.name)
        queue.type = type
        queue.state = state
        queue.policy = policy
        queue.operatorPolicy = operatorPolicy
        queue.arguments = arguments
        queue.effectivePolicyDefinition = effectivePolicyDefinition
        queue.exclusive = exclusive
        queue.autoDelete = autoDelete
        return queue
    }
}
