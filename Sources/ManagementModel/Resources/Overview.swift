/// The broker at a glance: `/api/overview`.
public struct Overview: Hashable, Sendable, Codable {
    /// The RabbitMQ whose behaviour Warren keeps. Warren gives that as its product and version, because clients choose
    /// features by them: kombu, for example, sets the prefetch of a Celery worker otherwise.
    public static let compatibleVersion = "3.10.8"

    /// The node that answered.
    public var node: String?
    /// The name of the cluster.
    public var clusterName: String?
    /// "RabbitMQ", also from Warren; LavinMQ does not give it.
    public var productName: String?
    /// The product's own version.
    public var productVersion: String?
    /// The RabbitMQ version; for other products the one they claim to be compatible with.
    public var rabbitmqVersion: String?
    /// The version of RabbitMQ's management plugin.
    public var managementVersion: String?
    /// LavinMQ's version, given by LavinMQ only.
    public var lavinmqVersion: String?
    /// Warren's version, given by Warren only.
    public var warrenVersion: String?
    /// "none", "basic" or "detailed": whether the broker computes rates.
    public var ratesMode: String?
    /// True where the operator has switched statistics off.
    public var statisticsDisabled: Bool?
    /// Messages over all queues.
    public var queueTotals: QueueTotals
    /// Objects of each kind.
    public var objectTotals: ObjectTotals
    /// Message counters of the whole broker.
    public var messageStats: MessageStats
    /// How many connections were opened since the nodes started, and how many per second.
    public var connectionsCreated: Measured? { churn?.connectionsCreated }
    private var churn: Churn?
    /// Where the broker listens.
    public var listeners: [Listener]

    /// Whether the reply names a product or a version; otherwise it does not come from a broker.
    public var namesBroker: Bool { productName != nil || rabbitmqVersion != nil || lavinmqVersion != nil }

    /// An overview in which nothing is provided yet.
    public init() {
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
        case queueTotals = "queue_totals"
        case objectTotals = "object_totals"
        case messageStats = "message_stats"
        case churn = "churn_rates"
        case listeners
    }

    private struct Churn: Hashable, Sendable, Codable {
        let connectionsCreated: Measured?

        init(from decoder: any Decoder) throws {
            connectionsCreated = try decoder.container(keyedBy: FieldName.self).measured("connection_created")
        }

        func encode(to encoder: any Encoder) throws {
            var container = encoder.container(keyedBy: FieldName.self)
            try container.encode(connectionsCreated, "connection_created")
        }
    }

    /// - Throws: If the JSON is no object. Every field may be missing.
    public init(from decoder: any Decoder) throws {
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
        queueTotals = container.lenient(.queueTotals) ?? QueueTotals()
        objectTotals = container.lenient(.objectTotals) ?? ObjectTotals()
        messageStats = container.lenient(.messageStats) ?? MessageStats()
        churn = container.lenient(.churn)
        listeners = container.lenient(.listeners) ?? []
    }
}

/// One listening socket of a node (`listeners` of `/api/overview`).
public struct Listener: Hashable, Sendable, Codable {
    /// The node it belongs to.
    public var node: String?
    /// "amqp", "amqp/ssl", "http", "clustering" …
    public var `protocol`: String?
    /// The bound address.
    public var ipAddress: String?
    /// The bound port.
    public var port: Int?

    /// A listener.
    public init(node: String? = nil, protocol: String? = nil, ipAddress: String? = nil, port: Int? = nil) {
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

    /// - Throws: If the JSON is no object. Every field may be missing.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        node = container.text(.node)
        `protocol` = container.text(.protocol)
        ipAddress = container.text(.ipAddress)
        port = container.count(.port)
    }
}
