internal import WarrenManagementModel

/// The metrics of RabbitMQ's Prometheus plugin that Warren can provide, grouped into the families that
/// `/metrics/detailed?family=…` accepts (https://www.rabbitmq.com/docs/prometheus#detailed-endpoint).
///
/// There are no Erlang, disk I/O or authentication metrics. `rabbitmq_message_size_bytes` and
/// `rabbitmq_raft_commit_latency_seconds` are also left out, because measuring them would slow down every message.
enum MetricFamilies {
    typealias Family<Subject> = (name: String, metrics: [Metric<Subject>])

    static let ofNode: [Family<NodeFigures>] = [
        (
            "connection_churn_metrics",
            [
                Metric("connections_opened_total", "Connections opened") { $0.connectionsOpened },
                Metric("connections_closed_total", "Connections closed") { figures in
                    figures.overview.objectTotals.connections.map { figures.connectionsOpened - $0 }
                },
                Metric("channels_opened_total", "Channels opened") { $0.channelsOpened },
                Metric("channels_closed_total", "Channels closed") { figures in
                    figures.overview.objectTotals.channels.map { figures.channelsOpened - $0 }
                },
                Metric("queues_declared_total", "Declarations of queues") { $0.queuesDeclared },
                Metric("queues_created_total", "Queues created") { $0.queuesCreated },
                Metric("queues_deleted_total", "Queues deleted") { $0.queuesDeleted },
            ]
        ),
        (
            "node_coarse_metrics",
            [
                Metric("process_open_fds", "Open file descriptors of the process") { $0.node.fdUsed },
                Metric("process_open_tcp_sockets", "Sockets of AMQP clients") { $0.node.socketsUsed },
                Metric("process_resident_memory_bytes", "Memory that counts against the limit") { $0.node.memUsed },
                Metric("disk_space_available_bytes", "Free space on the disk of the data") { $0.node.diskFree },
            ]
        ),
        (
            "node_metrics",
            [
                Metric("process_max_fds", "Most file descriptors of the process") { $0.node.fdTotal },
                Metric("process_max_tcp_sockets", "Most sockets of clients") { $0.node.socketsTotal },
                Metric("resident_memory_limit_bytes", "Memory above which publishers are blocked") { $0.node.memLimit },
                Metric("disk_space_available_limit_bytes", "Free space below which publishers are blocked") {
                    $0.node.diskFreeLimit
                },
                Metric("erlang_uptime_seconds", "Time since the node started", isInMilliseconds: true) {
                    $0.node.uptime
                },
            ]
        ),
    ]

    /// Node totals that belong to no family, so `/metrics/detailed` omits them.
    static let totals: [Metric<NodeFigures>] = [
        Metric("alarms_memory_used_watermark", "1 while memory is short") { $0.node.memAlarm == true ? 1 : 0 },
        Metric("alarms_free_disk_space_watermark", "1 while the disk is full") {
            $0.node.diskFreeAlarm == true ? 1 : 0
        },
        Metric("connections", "Open connections") { $0.overview.objectTotals.connections },
        Metric("channels", "Open channels") { $0.overview.objectTotals.channels },
        Metric("consumers", "Consumers of the node's clients", consumers),
        Metric("queues", "Queues that live on the node or that it leads") { $0.queues.count },
    ]

    /// RabbitMQ's `global_…` metrics. Their message counters cover the node's whole uptime, so they do not fall when a
    /// channel closes.
    static let global: [Metric<NodeFigures>] =
        onlyGlobal
        + messageCounts.compactMap { count in
            count.global.map { name in
                Metric("global_messages_\(name)_total", count.help) { count.value($0.overview.messageStats)?.value }
            }
        }

    /// The messages that the queues of one type have dropped, by cause. RabbitMQ reports them as dead letters whose
    /// strategy is "disabled".
    static let drops: [Metric<(queueType: String, counts: [DropCause: Int])>] = DropCause.allCases.map { cause in
        Metric(cause.metricName, "Messages dropped without a dead-letter exchange") { $0.counts[cause] }
    }

    /// The global metrics that have no per-channel counterpart in `messageCounts`.
    private static let onlyGlobal: [Metric<NodeFigures>] = [
        Metric("global_consumers", "Consumers of the node's clients", consumers),
        Metric("global_publishers", "Open channels that have published") { $0.publishers },
        Metric("global_messages_received_total", "Messages published, including refused ones") { figures in
            figures.overview.messageStats.publish.map { $0.value + figures.refusedPublishes }
        },
        Metric("global_messages_received_confirm_total", "Messages published in confirm mode") {
            $0.publishedWithConfirm
        },
        Metric("global_messages_routed_total", "Copies of messages routed to queues") { $0.routed },
        Metric("global_messages_delivered_total", "Messages delivered in any way") {
            $0.overview.messageStats.deliverGet?.value
        },
    ]

    private static let consumers: @Sendable (NodeFigures) -> Int? = { figures in
        figures.channels.reduce(0) { sum, channel in sum + (channel.consumerCount ?? 0) }
    }

    static let ofQueues: [Family<NodeFigures.Queue>] = [
        (
            "queue_coarse_metrics",
            [
                Metric("queue_messages_ready", "Messages that wait for a consumer") { $0.ready },
                Metric("queue_messages_unacked", "Messages delivered and not yet acknowledged") { $0.unacked },
                Metric("queue_messages", "Ready and unacknowledged messages, and kept dead letters") {
                    $0.ready + $0.unacked + $0.deadLetters
                },
            ]
        ),
        ("queue_consumer_count", [queueConsumers]),
        (
            "queue_metrics",
            [
                queueConsumers,
                Metric("queue_process_memory_bytes", "Memory of the queue's entries") { $0.memory },
                Metric("queue_messages_bytes", "Bodies of ready and unacknowledged messages") {
                    $0.readyBytes + $0.unackedBytes
                },
                Metric("queue_messages_ready_bytes", "Bodies of ready messages") { $0.readyBytes },
                Metric("queue_messages_unacked_bytes", "Bodies of unacknowledged messages") { $0.unackedBytes },
            ]
        ),
    ]

    private static let queueConsumers = Metric<NodeFigures.Queue>("queue_consumers", "Consumers") { $0.consumers }

    /// Metrics of publishes into a queue. They are separate from `ofQueues` because their vhost label is `queue_vhost`.
    static let ofPublishing: [Family<NodeFigures.Queue>] = [
        (
            "channel_queue_exchange_metrics",
            [Metric("queue_messages_published_total", "Messages published into queues") { $0.published }]
        )
    ]

    static let ofReplicas: [Family<(queue: QueueID, status: ReplicaStatus)>] = [
        (
            "ra_metrics",
            [
                Metric("raft_term_total", "Raft term") { $0.status.term },
                Metric("raft_log_snapshot_index", "Last entry in the snapshot") { $0.status.snapshotIndex },
                Metric("raft_log_last_applied_index", "Last entry that is applied") { $0.status.lastApplied },
                Metric("raft_log_commit_index", "Last entry that is committed") { $0.status.commitIndex },
                Metric("raft_log_last_written_index", "Last entry on the disk") { $0.status.lastWritten },
                // The same values under the names of RabbitMQ 4.3, which that version's dashboards read.
                Metric("raft_term", "Raft term") { $0.status.term },
                Metric("raft_snapshot_index", "Last entry in the snapshot") { $0.status.snapshotIndex },
                Metric("raft_last_applied", "Last entry that is applied") { $0.status.lastApplied },
                Metric("raft_commit_index", "Last entry that is committed") { $0.status.commitIndex },
                Metric("raft_last_written_index", "Last entry on the disk") { $0.status.lastWritten },
            ]
        )
    ]

    static let ofConnections: [Family<ConnectionInfo>] = [
        (
            "connection_coarse_metrics",
            [
                Metric("connection_incoming_bytes_total", "Bytes received") { $0.received?.value },
                Metric("connection_outgoing_bytes_total", "Bytes sent") { $0.sent?.value },
            ]
        ),
        ("connection_metrics", [Metric("connection_channels", "Open channels") { $0.channels }]),
    ]

    static let ofChannels: [Family<ChannelInfo>] = [
        (
            "channel_metrics",
            [
                Metric("channel_consumers", "Consumers") { $0.consumerCount },
                Metric("channel_messages_unacked", "Deliveries not yet acknowledged") { $0.messagesUnacknowledged },
                Metric("channel_messages_unconfirmed", "Publishes not yet confirmed") { $0.messagesUnconfirmed },
                Metric("channel_messages_uncommitted", "Publishes of open transactions") { $0.messagesUncommitted },
                Metric("channel_acks_uncommitted", "Acknowledgements of open transactions") { $0.acksUncommitted },
                Metric("consumer_prefetch", "Prefetch of each consumer") { $0.prefetchCount },
                Metric("channel_prefetch", "Prefetch of the whole channel") { $0.globalPrefetchCount },
            ]
        )
    ]

    /// The message counts of a channel, or of all channels that the node ever had.
    static let ofMessages: [Family<(channel: String, counts: MessageStats)>] = [
        ("channel_exchange_metrics", publishCounts), ("channel_queue_metrics", deliveryCounts),
    ].map { name, counts in
        (
            name,
            counts.map { count in Metric("channel_\(count.channel)_total", count.help) { count.value($0.counts)?.value }
            }
        )
    }

    /// A message counter, with its name as a per-channel metric and its name as a global metric.
    private struct Count: Sendable {
        let channel: String
        /// Nil if the global metric counts something else.
        let global: String?
        let help: String
        let value: @Sendable (MessageStats) -> Measured?

        init(
            _ channel: String, _ global: String?, _ help: String,
            _ value: @escaping @Sendable (MessageStats) -> Measured?
        ) {
            self.channel = channel
            self.global = global
            self.help = help
            self.value = value
        }
    }

    private static var messageCounts: [Count] { publishCounts + deliveryCounts }

    private static let publishCounts = [
        Count("messages_published", nil, "Messages published") { $0.publish },
        Count("messages_confirmed", "confirmed", "Publishes confirmed") { $0.confirm },
        Count("messages_unroutable_returned", "unroutable_returned", "Unroutable, returned") { $0.returnUnroutable },
        Count("messages_unroutable_dropped", "unroutable_dropped", "Unroutable, dropped") { $0.dropUnroutable },
    ]

    private static let deliveryCounts = [
        Count("get_ack", "delivered_get_manual_ack", "Taken by basic.get, to be acknowledged") { $0.get },
        Count("get", "delivered_get_auto_ack", "Taken by basic.get, acknowledged automatically") { $0.getNoAck },
        Count("get_empty", "get_empty", "basic.get that found the queue empty") { $0.getEmpty },
        Count("messages_delivered_ack", "delivered_consume_manual_ack", "Delivered, to be acknowledged") { $0.deliver },
        Count("messages_delivered", "delivered_consume_auto_ack", "Delivered, acknowledged automatically") {
            $0.deliverNoAck
        },
        Count("messages_redelivered", "redelivered", "Messages delivered again") { $0.redeliver },
        Count("messages_acked", "acknowledged", "Messages acknowledged") { $0.ack },
    ]
}
