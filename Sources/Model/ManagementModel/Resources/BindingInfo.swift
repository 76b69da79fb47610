/// One binding: an item of `/api/bindings`.
package struct BindingInfo: Hashable, Sendable, Codable {
    /// What a binding can lead to.
    package enum Destination: String, Hashable, Sendable, Codable, CaseIterable {
        case queue
        case exchange
    }

    /// The vhost of both ends.
    package var vhost: String
    /// The exchange messages come from; empty for the default exchange, whose bindings cannot be changed.
    package var source: String
    /// The queue or exchange that messages go to.
    package var destination: String
    package var destinationType: Destination
    /// The routing key or topic pattern; empty where the exchange's type does not use it.
    package var routingKey: String
    /// The binding's arguments, `x-match` of a headers exchange among them.
    package var arguments: [String: JSONValue]
    /// The key by which the broker tells apart bindings with the same source and destination. The HTTP API requires it
    /// to delete the binding.
    package var propertiesKey: String?

    package init(
        vhost: String, source: String, destination: String, destinationType: Destination = .queue,
        routingKey: String = "", arguments: [String: JSONValue] = [:], propertiesKey: String? = nil
    ) {
        self.vhost = vhost
        self.source = source
        self.destination = destination
        self.destinationType = destinationType
        self.routingKey = routingKey
        self.arguments = arguments
        self.propertiesKey = propertiesKey
    }

    package var sourceID: ObjectID { ObjectID(vhost: vhost, name: source) }
    package var destinationID: ObjectID { ObjectID(vhost: vhost, name: destination) }

    /// The scope that lists all bindings with the same destination as this one.
    package var destinationScope: BindingScope {
        destinationType == .queue ? .toQueue(destinationID) : .toExchange(destinationID)
    }

    /// Compares all fields. The names and the routing key are compared by their bytes; see ``ExactName``.
    package static func == (left: BindingInfo, right: BindingInfo) -> Bool {
        left.names == right.names && left.destinationType == right.destinationType && left.arguments == right.arguments
            && left.propertiesKey == right.propertiesKey
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(names) }

    private var names: [ExactName] { [vhost.exact, source.exact, destination.exact, routingKey.exact] }

    enum CodingKeys: String, CodingKey {
        case vhost, source, destination, arguments
        case destinationType = "destination_type"
        case routingKey = "routing_key"
        case propertiesKey = "properties_key"
    }

    /// - Throws: If the JSON is not an object with a vhost, a source, a destination and its type.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        vhost = try container.decode(String.self, forKey: .vhost)
        source = try container.decode(String.self, forKey: .source)
        destination = try container.decode(String.self, forKey: .destination)
        destinationType = try container.decode(Destination.self, forKey: .destinationType)
        routingKey = container.lenient(.routingKey) ?? ""
        arguments = container.table(.arguments)
        propertiesKey = container.text(.propertiesKey)
    }
}

/// Which bindings to list.
package enum BindingScope: Hashable, Sendable {
    /// Bindings that lead to a queue.
    case toQueue(ObjectID)
    /// Bindings that lead from an exchange.
    case fromExchange(ObjectID)
    /// Bindings that lead to an exchange.
    case toExchange(ObjectID)
    /// All bindings of a vhost, or of every vhost that the user may see.
    case all(vhost: String?)
}
