/// The broker at a glance: `/api/overview`.
package struct Overview: Hashable, Sendable, Codable {
    /// The RabbitMQ version that Warren is compatible with. Warren claims to be this version of RabbitMQ, because
    /// clients enable features by product and version. For example, kombu would otherwise set a Celery worker's
    /// prefetch differently.
    package static let compatibleVersion = "3.10.8"

    /// The node that answered.
    package var node: String?
    package var clusterName: String?
    /// The product's name. Warren reports "RabbitMQ", and a RabbitMQ can be given any name.
    package var productName: String?
    package var productVersion: String?
    /// The RabbitMQ version; for other products the one they claim to be compatible with.
    package var rabbitmqVersion: String?
    /// The version of RabbitMQ's management plugin.
    package var managementVersion: String?
    /// LavinMQ's version, given by LavinMQ only.
    package var lavinmqVersion: String?
    /// Warren's version, given by Warren only.
    package var warrenVersion: String?
    /// "none", "basic" or "detailed": whether the broker computes rates.
    package var ratesMode: String?
    /// Whether the operator has turned statistics off.
    package var statisticsDisabled: Bool?
    /// Set if the figures come from the Prometheus metrics of all nodes, because statistics are off. Counters may be
    /// compared only while it stays the same.
    package var counterSource: Int?
    /// Why the metrics cannot replace the statistics, as a clause. No broker sends this field or the one above.
    package var metricsProblem: String?
    package var queueTotals: QueueTotals
    /// How many connections, channels, exchanges, queues and consumers the broker has.
    package var objectTotals: ObjectTotals
    /// Message counters of the whole broker.
    package var messageStats: MessageStats
    /// How many connections were opened since the nodes started, and how many per second.
    package var connectionsCreated: Measured? {
        get { churn?.connectionsCreated }
        set { churn = Churn(connectionsCreated: newValue) }
    }
    /// How many channels were closed since the nodes started, and how many per second.
    package var channelsClosed: Measured? { churn?.channelsClosed }
    private var churn: Churn?
    package var listeners: [Listener]

    /// Whether the reply names a product or a version; otherwise it does not come from a broker.
    package var namesBroker: Bool { productName != nil || rabbitmqVersion != nil || lavinmqVersion != nil }

    package init() {
        queueTotals = QueueTotals()
        objectTotals = ObjectTotals()
        messageStats = MessageStats()
        listeners = []
    }

    enum CodingKeys: String, CodingKey {
        case node
        case clusterName = "cluster_name"
        case productName = "product_name"
        case productVersion = "product_version"
        case rabbitmqVersion = "rabbitmq_version"
        case managementVersion = "management_version"
        case lavinmqVersion = "lavinmq_version"
        case warrenVersion = "warren_version"
        case ratesMode = "rates_mode"
        case statisticsDisabled = "disable_stats"
        case counterSource = "counter_source"
        case metricsProblem = "metrics_problem"
        case queueTotals = "queue_totals"
        case objectTotals = "object_totals"
        case messageStats = "message_stats"
        case churn = "churn_rates"
        case listeners
    }

    /// The part of `churn_rates` that Warren uses. That object counts how often things are created and closed.
    private struct Churn: Hashable, Sendable, Codable {
        let connectionsCreated: Measured?
        private(set) var channelsClosed: Measured?

        init(connectionsCreated: Measured?) { self.connectionsCreated = connectionsCreated }

        init(from decoder: any Decoder) throws {
            let container = try decoder.container(keyedBy: FieldName.self)
            connectionsCreated = container.measured("connection_created")
            channelsClosed = container.measured("channel_closed")
        }

        func encode(to encoder: any Encoder) throws {
            var container = encoder.container(keyedBy: FieldName.self)
            try container.encode(connectionsCreated, "connection_created")
            try container.encode(channelsClosed, "channel_closed")
        }
    }

    /// - Throws: If the JSON is not an object. Every field may be missing.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        node = container.text(.node)
        clusterName = container.text(.clusterName)
        productName = container.text(.productName)
        productVersion = container.text(.productVersion)
        rabbitmqVersion = container.text(.rabbitmqVersion)
        managementVersion = container.text(.managementVersion)
        lavinmqVersion = container.text(.lavinmqVersion)
        warrenVersion = container.text(.warrenVersion)
        ratesMode = container.text(.ratesMode)
        statisticsDisabled = container.lenient(.statisticsDisabled)
        counterSource = container.lenient(.counterSource)
        metricsProblem = container.text(.metricsProblem)
        queueTotals = container.lenient(.queueTotals) ?? QueueTotals()
        objectTotals = container.lenient(.objectTotals) ?? ObjectTotals()
        messageStats = container.lenient(.messageStats) ?? MessageStats()
        churn = container.lenient(.churn)
        listeners = container.lenient(.listeners) ?? []
    }
}

/// One listening socket of a node (`listeners` of `/api/overview`).
package struct Listener: Hashable, Sendable, Codable {
    package var node: String?
    /// "amqp", "amqp/ssl", "http", "clustering" …
    package var `protocol`: String?
    package var ipAddress: String?
    package var port: Int?

    package init(node: String? = nil, protocol: String? = nil, ipAddress: String? = nil, port: Int? = nil) {
        self.node = node
        self.protocol = `protocol`
        self.ipAddress = ipAddress
        self.port = port
    }

    enum CodingKeys: String, CodingKey {
        case node
        case `protocol`
        case ipAddress = "ip_address"
        case port
    }

    /// - Throws: If the JSON is not an object. Every field may be missing.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        node = container.text(.node)
        `protocol` = container.text(.protocol)
        ipAddress = container.text(.ipAddress)
        port = container.count(.port)
    }
}

extension Overview {
    /// Whether the statistics are off, and no metrics replace them.
    package var lacksFigures: Bool { statisticsDisabled == true && counterSource == nil }

    /// Whether queues, exchanges and channels come with message counters and rates.
    package var countsMessages: Bool { !lacksFigures && ratesMode != "none" }
}
