/// One consumer of a queue: an item of `/api/consumers`, or of `consumer_details` of a queue or a channel.
package struct ConsumerInfo: Hashable, Sendable, Codable {
    /// The tag is unique only within its channel.
    package var consumerTag: String
    package var queue: ObjectID?
    /// How many deliveries it may hold unacknowledged; 0 means without limit.
    package var prefetchCount: Int?
    /// False if the consumer uses automatic acknowledgement (`no-ack`).
    package var ackRequired: Bool?
    /// Whether it is the only consumer allowed on the queue.
    package var exclusive: Bool?
    /// False while another consumer is the single active consumer.
    package var active: Bool?
    /// "up", "waiting", "suspected_down" …
    package var activityStatus: String?
    /// The arguments of its `basic.consume`.
    package var arguments: [String: JSONValue]?
    /// How long it may hold a delivery without an acknowledgement, milliseconds. Warren sends 0 for no limit.
    package var consumerTimeout: Int?
    /// The channel it is on; `nil` where the broker does not know it.
    package var channelDetails: ChannelDetails?

    /// A consumer of which only the tag is known.
    package init(consumerTag: String) { self.consumerTag = consumerTag }

    enum CodingKeys: String, CodingKey {
        case exclusive, active, queue, arguments
        case consumerTimeout = "consumer_timeout"
        case consumerTag = "consumer_tag"
        case prefetchCount = "prefetch_count"
        case ackRequired = "ack_required"
        case activityStatus = "activity_status"
        case channelDetails = "channel_details"
    }

    /// - Throws: Unless the JSON is an object with the tag.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        consumerTag = try container.decode(String.self, forKey: .consumerTag)
        queue = container.lenient(.queue)
        prefetchCount = container.count(.prefetchCount)
        ackRequired = container.lenient(.ackRequired)
        exclusive = container.lenient(.exclusive)
        active = container.lenient(.active)
        activityStatus = container.text(.activityStatus)
        arguments = container.lenient(.arguments)
        consumerTimeout = container.count(.consumerTimeout)
        channelDetails = container.lenient(.channelDetails)
    }
}

extension ConsumerInfo {
    /// Whether it is known only from the metrics, and has had no delivery that would show its channel.
    package var hasHadNoDelivery: Bool { channelDetails?.isUntraceable == true && channelDetails?.name == nil }

    /// Whether its node is gone. RabbitMQ 4.4 lists such a consumer for over a minute, without its channel.
    package var isSuspectedDown: Bool { activityStatus == "suspected_down" }

    /// Whether the broker lists it as the single active consumer of its queue.
    package var isSingleActive: Bool { activityStatus == "single_active" }

    /// Returns this consumer marked as waiting if its queue reports a different consumer as the active one. This is
    /// needed because RabbitMQ 4.3 can keep listing a replaced consumer as the single active consumer.
    package func corrected(activeTag: String?) -> ConsumerInfo {
        guard isSingleActive, let activeTag, activeTag != consumerTag else { return self }
        var consumer = self
        consumer.active = false
        consumer.activityStatus = "waiting"
        return consumer
    }
}

/// Which channel a consumer is on (`channel_details`).
package struct ChannelDetails: Hashable, Sendable, Codable {
    /// "HOST:PORT -> HOST:PORT (NUMBER)".
    package var name: String?
    /// The channel's number on its connection.
    package var number: Int?
    package var connectionName: String?
    /// The user it authenticated as.
    package var user: String?
    package var node: String?
    package var peerHost: String?
    package var peerPort: Int?
    /// How the client identifies itself. The management API has no such field, so the endpoint copies it from the
    /// connection.
    package var client = ClientName()

    /// Whether this is a channel from the metrics, which do not show its connection.
    package var isUntraceable: Bool { number != nil && connectionName == nil }

    package init(
        name: String? = nil, number: Int? = nil, connectionName: String? = nil, user: String? = nil,
        node: String? = nil, peerHost: String? = nil, peerPort: Int? = nil
    ) {
        self.name = name
        self.number = number
        self.connectionName = connectionName
        self.user = user
        self.node = node
        self.peerHost = peerHost
        self.peerPort = peerPort
    }

    enum CodingKeys: String, CodingKey {
        case name, number, user, node
        case connectionName = "connection_name"
        case peerHost = "peer_host"
        case peerPort = "peer_port"
    }

    /// - Throws: If the JSON is not an object. Every field may be missing.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        name = container.text(.name)
        // The broker reports the number 0 for a protocol without channels, such as MQTT.
        number = container.count(.number).flatMap { $0 == 0 ? nil : $0 }
        connectionName = container.text(.connectionName)
        node = container.word(.node)
        peerHost = container.word(.peerHost)
        // A shovel or a federation link inside the broker has no peer host, and reports "none" as its user, which
        // `word` turns into nil. For other clients, "none" could be a real user, so `text` keeps it.
        user = peerHost == nil ? container.word(.user) : container.text(.user)
        peerPort = container.count(.peerPort)
    }
}
