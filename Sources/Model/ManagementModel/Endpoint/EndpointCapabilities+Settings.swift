/// Which settings a broker has, as observed on RabbitMQ 3.10.8 and 4.3.6 and on LavinMQ 2.9.1.
extension EndpointCapabilities {
    /// Whether the broker has topic permissions, which restrict a user's routing keys. LavinMQ has permissions only for
    /// the names of queues and exchanges.
    package var hasTopicPermissions: Bool { product != .lavinMQ }

    /// Whether the connections and channels of a user can be limited. LavinMQ limits only vhosts.
    package var hasUserLimits: Bool { product != .lavinMQ }

    /// Whether a vhost has a default queue type: RabbitMQ since 3.11. RabbitMQ 3.10 accepts the field and ignores it.
    package var hasDefaultQueueType: Bool {
        switch product {
        case .warren: true
        case .rabbitMQ: isAtLeast(3, 11)
        case .lavinMQ, .other: false
        }
    }

    /// Whether the description and the tags of an existing vhost can be changed. LavinMQ reports success (204) but
    /// keeps the old values.
    package var changesVhostDescriptions: Bool { product != .lavinMQ }

    /// The name that the default exchange has in permission checks. LavinMQ uses its real name, which is empty.
    package var defaultExchangeInPermissions: String { product == .lavinMQ ? "" : "amq.default" }
}
