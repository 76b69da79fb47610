/// An endpoint that can read the message counters that each node keeps for itself.
package protocol NodeCounting: Sendable {
    /// The counters of the nodes that provide them. RabbitMQ has them only in its Prometheus metrics, so the result is
    /// empty without those.
    func nodeCounters() async -> [NodeCounters]
}

/// Why a queue has dropped a message.
package enum DropCause: String, CaseIterable, Sendable, Codable, CodingKeyRepresentable {
    case expired
    /// The queue was over its length limit.
    case overflowed
    /// A consumer rejected the message without requeueing it.
    case rejected
    case deliveryLimit

    /// The name of the metric that counts these messages, without the prefix `rabbitmq_`.
    package var metricName: String {
        let reason =
            switch self {
            case .expired: "expired"
            case .overflowed: "maxlen"
            case .rejected: "rejected"
            case .deliveryLimit: "delivery_limit"
            }
        return "global_messages_dead_lettered_\(reason)_total"
    }
}

/// What one node has counted since it started, in all virtual hosts.
package struct NodeCounters: Hashable, Sendable, Codable {
    /// The publishes that a node's exchanges have received. They are read before and after the node's other counters.
    package struct Exchanges: Hashable, Sendable, Codable {
        /// The counts of the second reading. A deleted exchange stays for up to two minutes.
        package var published: [ObjectID: Int]
        /// How many publishes were counted between the two readings.
        package var publishedMeanwhile: Int

        package init(published: [ObjectID: Int], publishedMeanwhile: Int = 0) {
            self.published = published
            self.publishedMeanwhile = publishedMeanwhile
        }
    }

    package var node: String
    /// Milliseconds since the node started; nil if it does not say.
    package var uptime: Int?
    /// The messages that queues have dropped because they have no dead-letter exchange, or because it does not exist.
    /// This covers all protocols. A dead letter that its exchange routes to no queue is not counted.
    package var drops: [DropCause: Int] = [:]
    /// The publishes of AMQP 0-9-1 clients, including refused ones and those in transactions.
    package var received = 0
    /// An upper bound on how many of `received` have reached an exchange. RabbitMQ counts a message once for each queue
    /// that it is routed to.
    package var handled = 0
    /// Nil unless the node counts the publishes of each exchange.
    package var exchanges: Exchanges?
    package var channelsClosed = 0
    /// How long the node took to answer, in seconds.
    package var replyTime = 0.0

    package init(node: String) { self.node = node }
}
