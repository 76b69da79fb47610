/// An endpoint that can list its stream queues, together with their stream-protocol clients.
package protocol StreamInspecting: Sendable {
    /// The streams of a vhost, or of all that the user may see; at most ``EndpointCapabilities/largestPage``.
    func streams(vhost: String?) async throws(EndpointError) -> [StreamInfo]
}

/// One stream: an item of `/api/queues`, with the clients that use it over RabbitMQ's stream protocol.
///
/// The first and last offsets are missing, because no broker reports them over HTTP (RabbitMQ 3.10.8 and 4.3.6, LavinMQ
/// 2.9.1).
package struct StreamInfo: Hashable, Sendable, Codable {
    /// The fields that a stream has in common with other queues.
    package var queue: QueueInfo
    /// The number of its segment files. RabbitMQ 3.10 and LavinMQ do not report it.
    package var segments: Int?
    /// Its consumers over the stream protocol; nil without the plugin `rabbitmq_stream_management`.
    package var readers: [StreamReader]?
    /// Its publishers over the stream protocol; nil without the plugin `rabbitmq_stream_management`.
    package var publishers: [StreamPublisher]?

    package init(_ queue: QueueInfo) { self.queue = queue }

    private enum CodingKeys: String, CodingKey {
        case segments
        case readers = "stream_consumers"
        case publishers = "stream_publishers"
    }

    /// Reads an item of `/api/queues` leniently. Such an item lists no stream clients, so ``readers`` and
    /// ``publishers`` stay nil.
    package init(from decoder: any Decoder) throws {
        queue = try QueueInfo(from: decoder)
        segments = try decoder.container(keyedBy: CodingKeys.self).count(.segments)
    }

    /// Writes the queue in RabbitMQ's shape, and adds the clients.
    package func encode(to encoder: any Encoder) throws {
        try queue.encode(to: encoder)
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encodeIfPresent(segments, forKey: .segments)
        try container.encodeIfPresent(readers, forKey: .readers)
        try container.encodeIfPresent(publishers, forKey: .publishers)
    }
}

/// A consumer over the stream protocol: an item of `/api/stream/consumers`.
package struct StreamReader: Hashable, Sendable, Codable {
    /// The stream that it reads.
    package var queue: ObjectID
    /// The consumer's connection. Despite the type, `name` holds the name of the connection, not of a channel.
    package var connection: ChannelDetails?
    /// The properties of its subscription, such as `name`.
    package var properties: [String: JSONValue]
    /// The offset of the last chunk that was sent to it.
    package var offset: Int?
    /// How far ``offset`` is behind the stream's last committed offset.
    package var lag: Int?
    /// How many more chunks it has asked for; at 0 the broker sends nothing.
    package var credits: Int?
    /// False while another consumer is the single active consumer.
    package var active: Bool?

    private enum CodingKeys: String, CodingKey {
        case queue, properties, offset, credits, active
        case connection = "connection_details"
        case lag = "offset_lag"
    }

    /// Reads the consumer leniently; only `queue`, which names its stream, is required.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        queue = try container.decode(ObjectID.self, forKey: .queue)
        connection = container.lenient(.connection)
        properties = container.table(.properties)
        offset = container.count(.offset)
        lag = container.count(.lag)
        credits = container.count(.credits)
        active = container.lenient(.active)
    }
}

/// A publisher over the stream protocol: an item of `/api/stream/publishers`.
package struct StreamPublisher: Hashable, Sendable, Codable {
    /// The stream that it writes.
    package var queue: ObjectID
    /// The publisher's connection. Despite the type, `name` holds the name of the connection, not of a channel.
    package var connection: ChannelDetails?
    /// The publisher's name, which the broker uses to deduplicate its messages.
    package var reference: String?
    package var published: Int?
    package var confirmed: Int?
    /// Messages that the broker has refused.
    package var errored: Int?

    private enum CodingKeys: String, CodingKey {
        case queue, reference, published, confirmed, errored
        case connection = "connection_details"
    }

    /// Reads the publisher leniently; only `queue`, which names its stream, is required.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        queue = try container.decode(ObjectID.self, forKey: .queue)
        connection = container.lenient(.connection)
        reference = container.text(.reference)
        published = container.count(.published)
        confirmed = container.count(.confirmed)
        errored = container.count(.errored)
    }
}
