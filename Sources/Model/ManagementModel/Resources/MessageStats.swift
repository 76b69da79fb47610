/// Message counters and rates of a queue or of the whole broker (`message_stats`).
///
/// RabbitMQ counts confirms for the whole broker, for vhosts and for channels, but not for queues, so a queue's
/// `confirm` is `nil`.
package struct MessageStats: Hashable, Sendable {
    package var publish: Measured?
    package var confirm: Measured?
    /// Deliveries to consumers that acknowledge.
    package var deliver: Measured?
    /// Deliveries to consumers that do not acknowledge.
    package var deliverNoAck: Measured?
    /// Messages delivered by `basic.get` with acknowledgement.
    package var get: Measured?
    /// Messages delivered by `basic.get` without acknowledgement.
    package var getNoAck: Measured?
    /// `basic.get` requests that found the queue empty.
    package var getEmpty: Measured?
    /// The sum of `deliver`, `deliver_no_ack`, `get` and `get_no_ack`.
    package var deliverGet: Measured?
    package var ack: Measured?
    /// The part of `deliverGet` that had been delivered before.
    package var redeliver: Measured?
    /// Mandatory messages returned because no queue was bound.
    package var returnUnroutable: Measured?
    /// Messages dropped because no queue was bound.
    package var dropUnroutable: Measured?

    /// Creates statistics in which every counter is nil.
    package init() {}
}

extension MessageStats: Codable {
    /// Each counter's name in the HTTP API, with the property that stores it.
    private static var fields: [(String, WritableKeyPath<MessageStats, Measured?>)] {
        [
            ("publish", \.publish), ("confirm", \.confirm), ("deliver", \.deliver),
            ("deliver_no_ack", \.deliverNoAck), ("get", \.get), ("get_no_ack", \.getNoAck),
            ("get_empty", \.getEmpty), ("deliver_get", \.deliverGet), ("ack", \.ack), ("redeliver", \.redeliver),
            ("return_unroutable", \.returnUnroutable), ("drop_unroutable", \.dropUnroutable),
        ]
    }

    /// Every counter, in an order that recordings rely on.
    package static var counters: [WritableKeyPath<MessageStats, Measured?>] { fields.map(\.1) }

    /// Reads the object leniently: a counter that is missing or not a number is `nil`.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: FieldName.self)
        for (name, path) in Self.fields {
            self[keyPath: path] = container.measured(name)
        }
    }

    /// The sum of these counters and `other`'s, for example to add up the nodes of a cluster.
    package func adding(_ other: MessageStats) -> MessageStats {
        var sum = self
        for (_, path) in Self.fields {
            sum[keyPath: path] = Measured.sum(self[keyPath: path], other[keyPath: path])
        }
        return sum
    }

    /// Writes every counter that is provided.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: FieldName.self)
        for (name, path) in Self.fields {
            try container.encode(self[keyPath: path], name)
        }
    }
}
