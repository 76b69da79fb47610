/// One exchange: an item of `/api/exchanges`.
package struct ExchangeInfo: Hashable, Sendable, Codable {
    package var vhost: String
    /// Its name within the vhost; empty for the default exchange.
    package var name: String
    /// "direct", "fanout", "topic", "headers" or a plugin's type.
    package var type: String?
    package var durable: Bool?
    /// Whether it is deleted with its last binding.
    package var autoDelete: Bool?
    /// Whether only other exchanges may publish to it.
    package var `internal`: Bool?
    package var arguments: [String: JSONValue]
    /// The name of the policy that applies to the exchange.
    package var policy: String?
    /// Messages published to the exchange (`publish_in`). Nil if the broker does not report them; RabbitMQ does not
    /// until the first message.
    package var publishIn: Measured?
    /// Messages that it routed to queues, counted once for each queue (`publish_out`).
    package var publishOut: Measured?

    /// Messages that it routed to no queue; nil if the broker does not count them for each exchange.
    package var unroutable: Measured?
    /// The alternate exchange, if the broker takes it from another argument than RabbitMQ does. The client sets it.
    package var aliasedAlternateExchange: String?

    package var id: ObjectID { ObjectID(vhost: vhost, name: name) }

    /// The exchange for messages that match no binding (argument `alternate-exchange`); one set by a policy is not seen
    /// here.
    package var alternateExchange: String? { aliasedAlternateExchange ?? arguments["alternate-exchange"]?.stringValue }

    /// An exchange of which only the identity is known.
    package init(vhost: String, name: String) {
        self.vhost = vhost
        self.name = name
        arguments = [:]
    }

    enum CodingKeys: String, CodingKey {
        case vhost, name, type, durable, `internal`, arguments, policy
        case autoDelete = "auto_delete"
        case messageStats = "message_stats"
    }

    /// - Throws: Unless the JSON is an object with vhost and name.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        vhost = try container.decode(String.self, forKey: .vhost)
        name = try container.decode(String.self, forKey: .name)
        type = container.text(.type)
        durable = container.lenient(.durable)
        autoDelete = container.lenient(.autoDelete)
        `internal` = container.lenient(.internal)
        arguments = container.table(.arguments)
        policy = container.text(.policy)
        if let stats = try? container.nestedContainer(keyedBy: FieldName.self, forKey: .messageStats) {
            publishIn = stats.measured("publish_in")
            unroutable = stats.measured("unroutable")
            publishOut = stats.measured("publish_out")
        }
    }

    /// Writes the exchange in RabbitMQ's shape.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(vhost, forKey: .vhost)
        try container.encode(name, forKey: .name)
        try container.encodeIfPresent(type, forKey: .type)
        try container.encodeIfPresent(durable, forKey: .durable)
        try container.encodeIfPresent(autoDelete, forKey: .autoDelete)
        try container.encodeIfPresent(`internal`, forKey: .internal)
        try container.encode(arguments, forKey: .arguments)
        try container.encodeIfPresent(policy, forKey: .policy)
        if publishIn != nil || publishOut != nil {
            var stats = container.nestedContainer(keyedBy: FieldName.self, forKey: .messageStats)
            try stats.encode(publishIn, "publish_in")
            try stats.encode(publishOut, "publish_out")
            try stats.encode(unroutable, "unroutable")
        }
    }
}

extension ExchangeInfo {
    /// The exchange to which RabbitMQ publishes its log, with `log.exchange = true`.
    package static let logName = "amq.rabbitmq.log"
}
