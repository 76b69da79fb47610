/// The message counts of all queues added together (`queue_totals` of `/api/overview`).
package struct QueueTotals: Hashable, Sendable {
    /// Ready and unacknowledged together.
    package var messages: Measured?
    /// Messages waiting for a consumer.
    package var messagesReady: Measured?
    /// Messages delivered and not yet acknowledged.
    package var messagesUnacknowledged: Measured?

    package init(
        messages: Measured? = nil, messagesReady: Measured? = nil, messagesUnacknowledged: Measured? = nil
    ) {
        self.messages = messages
        self.messagesReady = messagesReady
        self.messagesUnacknowledged = messagesUnacknowledged
    }

    package func adding(_ other: QueueTotals) -> QueueTotals {
        QueueTotals(
            messages: .sum(messages, other.messages), messagesReady: .sum(messagesReady, other.messagesReady),
            messagesUnacknowledged: .sum(messagesUnacknowledged, other.messagesUnacknowledged))
    }
}

extension QueueTotals: Codable {
    /// Reads the object leniently; a fresh RabbitMQ gives `{}`.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: FieldName.self)
        messages = container.measured("messages")
        messagesReady = container.measured("messages_ready")
        messagesUnacknowledged = container.measured("messages_unacknowledged")
    }

    /// Writes the totals that are known, and omits the others.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: FieldName.self)
        try container.encode(messages, "messages")
        try container.encode(messagesReady, "messages_ready")
        try container.encode(messagesUnacknowledged, "messages_unacknowledged")
    }
}
