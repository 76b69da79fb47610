/// Which settings a broker has, as observed on RabbitMQ 3.10.8 and 4.3.6 and on LavinMQ 2.9.1.
extension EndpointCapabilities {
    /// Whether routing keys can be restricted for a user. LavinMQ has only permissions for names.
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

    /// Whether the description and the tags of an existing vhost can be changed. LavinMQ answers 204 and keeps them.
    package var changesVhostDescriptions: Bool { product != .lavinMQ }

    /// The name that permissions must match for the default exchange. LavinMQ matches its real name, which is empty.
    package var defaultExchangeInPermissions: String { product == .lavinMQ ? "" : "amq.default" }
}
