/// One virtual host: an item of `/api/vhosts`.
package struct VhostInfo: Hashable, Sendable, Codable {
    package var name: String
    package var description: String?
    package var tags: [String]?
    /// Whether its messages are traced (RabbitMQ, "Firehose Tracer").
    package var tracing: Bool?
    /// The type of the queues that are declared without one; nil if the vhost names none.
    package var defaultQueueType: String?
    /// Whether the broker refuses to delete it (RabbitMQ 4).
    package var isProtected: Bool?
    /// The ready and unacknowledged messages of all queues in the vhost.
    package var messages: Int?
    package var messagesReady: Int?
    package var messagesUnacknowledged: Int?
    package var messageStats: MessageStats?
    /// Its state on each node: "running", "stopped", or "nodedown" if the node itself is.
    package var clusterState: [String: String]?
    /// Whether the user has no permissions in this vhost, and therefore cannot see its queues, exchanges and policies.
    package var isClosed = false

    package init(name: String) { self.name = name }

    /// The nodes on which it is stopped, sorted by name.
    package var stoppedOn: [String] { (clusterState ?? [:]).filter { $0.value == "stopped" }.keys.sorted() }

    enum CodingKeys: String, CodingKey {
        case name, description, tags, tracing, messages
        case clusterState = "cluster_state"
        case defaultQueueType = "default_queue_type"
        case isProtected = "protected_from_deletion"
        case messagesReady = "messages_ready"
        case messagesUnacknowledged = "messages_unacknowledged"
        case messageStats = "message_stats"
    }

    /// Reads the vhost leniently; only the name is required.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        name = try container.decode(String.self, forKey: .name)
        description = container.text(.description)
        clusterState = container.lenient(.clusterState)
        tags = container.lenient(.tags)
        tracing = container.lenient(.tracing)
        let type = container.text(.defaultQueueType)
        // RabbitMQ writes "undefined" for none.
        defaultQueueType = type == "undefined" ? nil : type
        isProtected = container.lenient(.isProtected)
        messages = container.count(.messages)
        messagesReady = container.count(.messagesReady)
        messagesUnacknowledged = container.count(.messagesUnacknowledged)
        messageStats = container.lenient(.messageStats)
    }
}
