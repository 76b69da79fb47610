/// What an endpoint is and what it can do. The console hides unsupported actions and says why.
package struct EndpointCapabilities: Hashable, Sendable {
    /// The broker behind the endpoint.
    package enum Product: Hashable, Sendable {
        case rabbitMQ
        case lavinMQ
        /// A Warren broker, either remote or embedded in this process.
        case warren
        /// Another product, by the name that it reports.
        case other(String)

        /// The inverse of ``name``.
        package init(name: String) {
            self = [Product.rabbitMQ, .lavinMQ, .warren].first { $0.name == name } ?? .other(name)
        }

        package var name: String {
            switch self {
            case .rabbitMQ: "RabbitMQ"
            case .lavinMQ: "LavinMQ"
            case .warren: "Warren"
            case .other(let name): name
            }
        }
    }

    package var product: Product { didSet { traits = BrokerTraits(product, version: version) } }
    /// The product's version, such as "3.10.8"; empty if the broker does not report it.
    package var version: String { didSet { traits = BrokerTraits(product, version: version) } }
    /// How this product behaves in this version.
    package private(set) var traits: BrokerTraits
    /// True for the engine in this process. Its requests are cheap, so it is polled every second without backing off.
    package var isEmbedded: Bool
    /// How often queues and channels report their depths and other levels (`collect_statistics_interval`). It is the
    /// product's default until the endpoint has observed it, which it does when it lists the nodes.
    package var statisticsInterval: Duration
    /// How often the broker has anything new. RabbitMQ's counters, and the counts of its quorum queues, change every
    /// 5 s however long the ``statisticsInterval`` is.
    package var refreshInterval: Duration { min(statisticsInterval, Self.usualInterval) }
    /// By how much the figures of one reply can differ in age: a level waits for its report, and then to be collected.
    package var statisticsLag: Duration { statisticsInterval + refreshInterval }
    /// The largest page size that ``Inspecting/queues(_:)`` accepts.
    package var maximumPageSize: Int
    /// Whether ``Inspecting/queues(_:)`` sorts and filters the whole list before it cuts out a page.
    package var sortsAndFilters: Bool
    /// Whether a queue list without statistics can be asked for
    /// (`disable_stats` and `enable_queue_totals`, RabbitMQ 3.10 and later).
    package var listsWithoutStatistics: Bool
    /// The number of queues when the capabilities were read; `nil` if the endpoint cannot count them all at once
    /// (``QueueCounting``).
    package var countableQueues: Int?
    /// How many objects the broker had when the capabilities were read, so that long lists are known from the start.
    package var initialTotals = ObjectTotals()
    /// Whether the broker keeps past samples of its statistics (``HistoryKeeping``).
    package var keepsHistory = false
    /// Whether ``Inspecting/nodes()`` lists the whole cluster. LavinMQ lists only the node that answers.
    package var listsAllNodes: Bool
    /// Whether the broker supports policies (``Administering/setPolicy(_:)``).
    package var hasPolicies: Bool
    /// Whether faults can be injected into its nodes and links (``FaultInjecting``).
    package var injectsFaults: Bool
    /// Whether the broker records what happens to its cluster (``TimelineRecording``).
    package var recordsTimeline: Bool
    /// The user that the console is logged in as. Nil if the broker does not report it. Also nil for the embedded
    /// broker, which allows everything.
    package var user: EndpointUser?

    /// The product and its version for display: "RabbitMQ 4.3.6".
    package var productTitle: String { version.isEmpty ? product.name : "\(product.name) \(version)" }

    /// RabbitMQ's maximum page size (`pagination` in its HTTP API help).
    package static let largestPage = 500
    /// The default interval of the statistics in RabbitMQ and LavinMQ.
    package static let usualInterval = Duration.seconds(5)

    /// The capabilities of the engine in this process.
    package static func embedded(version: String) -> EndpointCapabilities {
        EndpointCapabilities(
            product: .warren, version: version, isEmbedded: true, statisticsInterval: .zero,
            sortsAndFilters: true, listsWithoutStatistics: true, listsAllNodes: true, hasPolicies: true)
    }

    /// Creates capabilities. The defaults are those that every endpoint has.
    package init(
        product: Product, version: String, isEmbedded: Bool = false,
        statisticsInterval: Duration = EndpointCapabilities.usualInterval,
        maximumPageSize: Int = EndpointCapabilities.largestPage,
        sortsAndFilters: Bool = false, listsWithoutStatistics: Bool = false, listsAllNodes: Bool = false,
        hasPolicies: Bool = false, injectsFaults: Bool = false, recordsTimeline: Bool = false
    ) {
        self.product = product
        self.version = version
        traits = BrokerTraits(product, version: version)
        self.isEmbedded = isEmbedded
        self.statisticsInterval = statisticsInterval
        self.maximumPageSize = maximumPageSize
        self.sortsAndFilters = sortsAndFilters
        self.listsWithoutStatistics = listsWithoutStatistics
        self.listsAllNodes = listsAllNodes
        self.hasPolicies = hasPolicies
        self.injectsFaults = injectsFaults
        self.recordsTimeline = recordsTimeline
    }
}
