/// One session of an AMQP 1.0 connection: an item of `/api/connections/NAME/sessions` (RabbitMQ 4.1 and later).
package struct SessionInfo: Hashable, Sendable, Decodable {
    /// The session's channel number on its connection.
    package var number: Int?
    /// Deliveries that the client has not settled, over all links. The broker does not report them per link.
    package var unsettled: Int?
    /// The links on which the client publishes.
    package var incoming: [Link]
    /// The links on which the client consumes.
    package var outgoing: [Link]

    /// A one-way route for messages within a session.
    package struct Link: Hashable, Sendable, Decodable {
        /// The link's number in its session. For an outgoing link, the broker also uses it as the consumer tag.
        package var handle: Int?
        package var name: String?
        /// The target of an incoming link, or the source of an outgoing one. Nil if each message names its own target.
        package var address: String?
        /// The queue that an outgoing link consumes.
        package var queue: String?
        /// How many more messages the sender may send.
        package var credit: Int?
        /// The link's delivery count (AMQP 1.0 §2.6.7): the messages sent, plus any credit that was drained.
        package var deliveryCount: Int?
        /// Messages of an incoming link that their queues have not confirmed yet.
        package var unconfirmed: Int?
        /// Whether the client has kept a delivery for longer than the consumer timeout.
        package var hasTimedOut: Bool?

        /// - Throws: If the JSON is not an object. Every field may be missing.
        package init(from decoder: any Decoder) throws {
            let container = try decoder.container(keyedBy: FieldName.self)
            handle = container.count(FieldName("handle"))
            name = container.text(FieldName("link_name"))
            address = container.text(FieldName("target_address")) ?? container.text(FieldName("source_address"))
            queue = container.text(FieldName("queue_name"))
            credit = container.count(FieldName("credit"))
            deliveryCount = container.count(FieldName("delivery_count"))
            unconfirmed = container.count(FieldName("unconfirmed_messages"))
            hasTimedOut = container.lenient(FieldName("consumer_timeout"))
        }
    }

    /// - Throws: If the JSON is not an object. Every field may be missing.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: FieldName.self)
        number = container.count(FieldName("channel_number"))
        unsettled = container.count(FieldName("outgoing_unsettled_deliveries"))
        incoming = container.lenient(FieldName("incoming_links")) ?? []
        outgoing = container.lenient(FieldName("outgoing_links")) ?? []
    }
}

extension ConnectionInfo {
    /// Whether the client speaks AMQP 1.0, also over WebSocket. RabbitMQ writes "AMQP 1-0".
    package var hasSessions: Bool { ["AMQP 1-0", "AMQP 1.0"].contains { `protocol`?.hasSuffix($0) == true } }
}

extension ConsumerInfo {
    /// Whether this consumer is an AMQP 1.0 link. RabbitMQ lists such a consumer with empty `channel_details`, and with
    /// the link's handle (a number) as its tag. Its prefetch is reported as 0, although the link's credit limits it.
    package var isLink: Bool { channelDetails == ChannelDetails() && UInt32(consumerTag) != nil }
}
