import WarrenManagementModel

/// A series of `/metrics/detailed`, and the figure that it stands for. A new figure takes one row in ``all``.
///
/// - Source: measured on RabbitMQ 3.13.7 and 4.3.6
struct Series: Sendable {
    typealias Path<Root, Value> = any WritableKeyPath<Root, Value?> & Sendable

    /// The raw values are those of the query parameter `family`.
    enum Family: String, CaseIterable {
        case depths = "queue_coarse_metrics"
        case consumerCounts = "queue_consumer_count"
        case queues = "queue_metrics"
        case queueDeliveries = "queue_delivery_metrics"
        case queueArrivals = "queue_exchange_metrics"
        case exchanges = "exchange_metrics"
        case channels = "channel_metrics"
        case channelDeliveries = "channel_queue_metrics"
        case channelArrivals = "channel_queue_exchange_metrics"
        case channelPublishes = "channel_exchange_metrics"
        case nodeUsage = "node_coarse_metrics"
        case nodeLimits = "node_metrics"
        case churn = "connection_churn_metrics"
        case raft = "ra_metrics"

        /// The families that count the messages and consumers of all queues.
        static let counts: [Family] = [.depths, .consumerCounts, .queueDeliveries]

        /// The families that replace the management statistics. No message may be counted twice for a queue.
        static func statistics(on broker: BrokerTraits) -> [Family] {
            let arrivals: [Family] =
                broker.has(.metricsByQueue) ? [.queueDeliveries, .queueArrivals, .exchanges] : [.channelArrivals]
            return [
                .depths, .queues, .channels, .channelDeliveries, .channelPublishes, .nodeUsage, .nodeLimits, .churn,
            ]
                + arrivals
        }
    }

    enum Figure: Sendable {
        case queue(Path<QueueInfo, Int>)
        case channel(Path<ChannelInfo, Int>)
        case node(Path<NodeInfo, Int>)
        /// A counter of messages. It is added to each of these statistics of the objects that its labels name.
        case messages(Flow, [Path<MessageStats, Measured>])
        case connectionsCreated
        /// Its labels have the type of a queue, and say whether this node leads it.
        case queueRole
        case raftTerm, logSize, maxLogSize
    }

    /// The step on a message's way that a counter counts.
    enum Flow: Sendable {
        /// From a client into an exchange.
        case published
        /// From an exchange into a queue.
        case routed
        /// From a queue to a client.
        case delivered
    }

    /// The name without the prefix `rabbitmq_detailed_`.
    let name: String
    let figure: Figure

    private init(_ name: String, _ figure: Figure) {
        self.name = name
        self.figure = figure
    }

    static let all: [Series] =
        [
            Series("queue_messages_ready", .queue(\.messagesReady)),
            Series("queue_messages_unacked", .queue(\.messagesUnacknowledged)),
            Series("queue_messages", .queue(\.messages)),
            Series("queue_consumers", .queue(\.consumers)),
            Series("queue_messages_bytes", .queue(\.messageBytes)),
            Series("queue_messages_ready_bytes", .queue(\.messageBytesReady)),
            Series("queue_messages_unacked_bytes", .queue(\.messageBytesUnacknowledged)),
            Series("queue_process_memory_bytes", .queue(\.memory)),
            Series("queue_info", .queueRole),
            Series("channel_consumers", .channel(\.consumerCount)),
            Series("channel_messages_unacked", .channel(\.messagesUnacknowledged)),
            Series("channel_messages_unconfirmed", .channel(\.messagesUnconfirmed)),
            Series("channel_messages_uncommitted", .channel(\.messagesUncommitted)),
            Series("channel_acks_uncommitted", .channel(\.acksUncommitted)),
            Series("consumer_prefetch", .channel(\.prefetchCount)),
            Series("process_resident_memory_bytes", .node(\.memUsed)),
            Series("resident_memory_limit_bytes", .node(\.memLimit)),
            Series("disk_space_available_bytes", .node(\.diskFree)),
            Series("disk_space_available_limit_bytes", .node(\.diskFreeLimit)),
            Series("process_open_fds", .node(\.fdUsed)),
            Series("process_max_fds", .node(\.fdTotal)),
            Series("connections_opened_total", .connectionsCreated),
            Series("queue_exchange_messages_published_total", .messages(.routed, [\.publish])),
            Series("queue_messages_published_total", .messages(.routed, [\.publish])),
            Series("raft_term", .raftTerm),
            Series("raft_term_total", .raftTerm),
            Series("raft_current_file_size", .logSize),
            Series("raft_max_file_size", .maxLogSize),
        ]
        + counters(
            .published, of: "exchange",
            [
                "messages_published": [\.publish], "messages_confirmed": [\.confirm],
                "messages_unroutable_dropped": [\.dropUnroutable], "messages_unroutable_returned": [\.returnUnroutable],
            ])
        + counters(
            .delivered, of: "queue",
            [
                "messages_delivered_ack": [\.deliver, \.deliverGet],
                "messages_delivered": [\.deliverNoAck, \.deliverGet],
                "get_ack": [\.get, \.deliverGet], "get": [\.getNoAck, \.deliverGet], "get_empty": [\.getEmpty],
                "messages_redelivered": [\.redeliver], "messages_acked": [\.ack],
            ])

    /// Each of these counters exists once for a queue or an exchange, and once for each of its channels.
    private static func counters(
        _ flow: Flow, of object: String, _ table: KeyValuePairs<String, [Path<MessageStats, Measured>]>
    ) -> [Series] {
        table.flatMap { name, paths in
            [object, "channel"].map { Series("\($0)_\(name)_total", .messages(flow, paths)) }
        }
    }
}
