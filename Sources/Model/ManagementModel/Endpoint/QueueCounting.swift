/// An endpoint that reports the message counts of all queues at once, at less cost than one sorted page of queues.
package protocol QueueCounting: Sendable {
    /// The counts of all queues in a vhost, or in all visible vhosts if `vhost` is nil. Returns nil if this broker
    /// offers nothing cheaper than ``Inspecting/queues(_:)``. An unresponsive node causes no error, but is listed in
    /// ``QueueCounts/missing``.
    func census(vhost: String?) async throws(EndpointError) -> QueueCounts?
}

/// The message counts of all queues at one moment, in no order.
package struct QueueCounts: Hashable, Sendable {
    /// The counts of one queue. It takes a sixth of the memory of a ``QueueInfo``. `nil` means "not provided".
    package struct Entry: Hashable, Sendable, Codable {
        package var id: QueueID
        /// "classic", "quorum", "stream" or a plugin's type.
        package var type: QueueType?
        /// The node that stores or leads the queue.
        package var node: String?
        /// Messages waiting for a consumer, 0 to ``QueueCounts/maxCount``.
        package var ready: Int?
        /// Messages delivered and not yet acknowledged, 0 to ``QueueCounts/maxCount``.
        package var unacknowledged: Int?
        /// All messages, 0 to ``QueueCounts/maxCount``. Besides the ready and unacknowledged ones, this includes the
        /// delayed messages and pending dead letters of a quorum queue.
        package var total: Int?
        /// The number of consumers, 0 to ``QueueCounts/maxCount``.
        package var consumers: Int?
        /// The number of deliveries to AMQP 0-9-1 clients so far. Prometheus reports it only from RabbitMQ 4.0 on, and
        /// only after the first delivery.
        package var delivered: Int?
        /// How many of the ``delivered`` messages were acknowledged or needed no acknowledgement.
        package var settled: Int?

        package init(
            _ id: QueueID, type: QueueType? = nil, node: String? = nil, ready: Int? = nil, unacknowledged: Int? = nil,
            consumers: Int? = nil
        ) {
            self.id = id
            self.type = type
            self.node = node
            self.ready = ready
            self.unacknowledged = unacknowledged
            self.consumers = consumers
        }
    }

    /// Where the counts come from.
    package enum Source: Hashable, Sendable {
        /// The Prometheus endpoints of these nodes. Their counts are newer than those of the management API.
        case prometheus(nodes: [String])
        /// The management API, with the reason why Prometheus is not used.
        case management(reason: String)
    }

    /// A node whose metrics could not be read. The counts of its queues come from the management API.
    package struct Missing: Hashable, Sendable {
        /// The node's name; its address if the name is not known.
        package var node: String
        package var reason: String

        package init(node: String, reason: String) {
            self.node = node
            self.reason = reason
        }
    }

    /// The maximum number of queues in `entries`.
    package static let maxSize = 1_000_000
    /// The largest count that is accepted. A larger one is treated as missing, so that the sum over all queues cannot
    /// overflow.
    package static let maxCount = 1 << 40
    /// How often the management API is polled for the queues on ``Missing`` nodes. The counts of those queues may
    /// therefore be older than the others by this much.
    package static let missingNodesInterval: Duration = .seconds(30)

    package var entries: [Entry]
    package var source: Source
    /// The nodes whose metrics could not be read, sorted by name.
    package var missing: [Missing]
    /// How long the slowest successful request took. It indicates how expensive the counting is for the broker.
    package var replyTime: Duration

    package init(entries: [Entry], source: Source, missing: [Missing] = [], replyTime: Duration = .zero) {
        self.entries = entries
        self.source = source
        self.missing = missing
        self.replyTime = replyTime
    }
}

extension QueueCounts.Entry {
    /// Copies the counts from a queue's statistics.
    package init(_ queue: QueueInfo) {
        self.init(
            queue.id, type: queue.type, ready: queue.messagesReady, unacknowledged: queue.messagesUnacknowledged,
            consumers: queue.consumers)
        total = queue.messages
        guard let stats = queue.messageStats else { return }
        delivered = stats.deliverGet?.value
        // A delivery that needs no acknowledgement is settled at once. The sum uses `&+`, so that it cannot trap on
        // whatever numbers a broker reports.
        let settledCounters = [stats.ack, stats.deliverNoAck, stats.getNoAck]
        settled = settledCounters.reduce(0) { sum, counter in sum &+ (counter?.value ?? 0) }
    }
}
