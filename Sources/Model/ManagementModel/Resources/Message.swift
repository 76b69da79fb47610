/// A message to publish through the management API (`POST /api/exchanges/VHOST/NAME/publish`).
package struct OutgoingMessage: Hashable, Sendable {
    package var routingKey: String
    package var payload: [UInt8]
    /// The basic properties by their AMQP names, `headers` and `delivery_mode` among them.
    package var properties: [String: JSONValue]

    /// Creates a message. It is transient unless `properties` sets `delivery_mode` to 2.
    package init(routingKey: String, payload: [UInt8], properties: [String: JSONValue] = [:]) {
        self.routingKey = routingKey
        self.payload = payload
        self.properties = properties
    }
}

/// A message read through the management API (`POST /api/queues/VHOST/NAME/get`).
package struct FetchedMessage: Hashable, Sendable {
    package var exchange: String
    package var routingKey: String
    package var redelivered: Bool
    /// The body, or only its beginning if the request limited the size.
    package var payload: [UInt8]
    /// The whole body's size, bytes.
    package var payloadBytes: Int
    /// The basic properties by their AMQP names.
    package var properties: [String: JSONValue]
    /// Messages that were left in the queue when this one was read.
    package var messagesLeft: Int?

    package init(
        exchange: String, routingKey: String, redelivered: Bool, payload: [UInt8], payloadBytes: Int,
        properties: [String: JSONValue] = [:], messagesLeft: Int? = nil
    ) {
        self.exchange = exchange
        self.routingKey = routingKey
        self.redelivered = redelivered
        self.payload = payload
        self.payloadBytes = payloadBytes
        self.properties = properties
        self.messagesLeft = messagesLeft
    }
}

/// What happens to messages after they were read through the management API.
package enum AckMode: String, Hashable, Sendable, Codable, CaseIterable {
    /// They are requeued and marked redelivered.
    case requeue = "ack_requeue_true"
    /// They are removed from the queue.
    case remove = "ack_requeue_false"
    /// They are rejected and requeued, marked redelivered.
    case rejectRequeue = "reject_requeue_true"
    /// They are rejected and not requeued: dead-lettered if the queue has a dead-letter exchange, otherwise dropped.
    case rejectRemove = "reject_requeue_false"
}
