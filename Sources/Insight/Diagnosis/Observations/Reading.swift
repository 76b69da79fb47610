package import WarrenCluster
package import WarrenManagementModel

/// One answer of a broker. A list has all objects that the user may see; ``BrokerProfile`` says which those are.
package enum Reading: Sendable, Codable {
    case broker(BrokerProfile)
    /// Whether the broker answers; the text says why it does not.
    case contact(failure: String?)
    case nodes([NodeReport])
    /// The figures of the running nodes.
    case resources([NodeResources])
    /// The nodes that have an alarm, for a user who may not list the nodes.
    case alarms([NodeReport])
    /// The broker's own verdict on its nodes. A broker that is not asked for it has no such reading.
    case health(HealthChecks)
    /// Who has given the latest list of nodes, if that may be another cluster than before.
    case responder(Responder)
    case overview(Overview)
    case vhosts([VhostInfo])
    /// All queues with their statistics.
    case queues([QueueInfo])
    /// The counts of all queues, used when ``queues(_:)`` would cost too much. They only decide which queues to read
    /// individually.
    case counts([QueueCounts.Entry])
    /// All queues without statistics. This reading accompanies ``counts(_:)``.
    case settings([QueueOutline])
    /// The figures of the queues as the screen shows them. They replace all figures that this case supplied before.
    case backlogs([Backlog])
    case exchanges([ExchangeInfo])
    case bindings([BindingInfo])
    case policies([PolicyInfo])
    case consumers([ConsumerInfo])
    case channels([ChannelInfo])
    case connections([ConnectionInfo])
    case limits(vhosts: [LimitInfo], users: [LimitInfo])
    case shovels([ShovelInfo])
    case federationLinks([FederationLink])
    case streamReaders([StreamReader])
    case streamPublishers([StreamPublisher])
    case logins([RefusedLogins])
    /// The certificates that expire within ``Diagnosis/certificateNoticeDays``.
    case certificates([ExpiringCertificate])
    /// A list could not be read. The text says why, and what to do about it.
    case failed(Source, reason: String)
    /// All lists that the broker should have sent by now, and has not.
    case overdue([Source])
    /// The lists that are read less often than they should be, to spare the broker, with their intervals in seconds.
    case rationed([Source: Int])
    case intervention(Intervention)
    /// What the broker's log says. Without a log there is no such reading.
    case refusals(Refusals)

    /// This case and the next eight are the answers to a ``DetailRequest``. `past` is nil if the broker keeps no
    /// samples.
    case queue(QueueInfo, past: KeptCounters?)
    case channel(ChannelInfo)
    case channelPast(String, KeptCounters)
    case vhostPast(String, KeptCounters)
    case nodePast(String, KeptCounters)
    case writeAheadLog(node: String, WriteAheadLog)
    case userConnections(String, [ConnectionInfo])
    case channelCount(connection: String, Int)
    case links(connection: String, [Link])
    /// The answer to ``DetailRequest/nodeCounters``, without the nodes that provide none.
    case nodeCounters([NodeCounters])
    case clusterID(String)
    /// The broker refused a request, or its object is gone.
    case unanswered(DetailRequest)
    /// A request for a single object has failed, although the object may exist.
    case detailFailed(reason: String)

    /// The list that this reading contains; nil if it is not a list.
    package var source: Source? {
        switch self {
        case .nodes, .resources: .nodes
        case .alarms: .alarms
        case .overview: .overview
        case .vhosts: .vhosts
        case .queues, .counts: .queues
        case .settings: .settings
        case .exchanges: .exchanges
        case .bindings: .bindings
        case .policies: .policies
        case .consumers: .consumers
        case .channels: .channels
        case .connections: .connections
        case .limits: .limits
        case .shovels: .shovels
        case .federationLinks: .federationLinks
        case .streamReaders: .streamReaders
        case .streamPublishers: .streamPublishers
        case .logins: .logins
        case .certificates: .certificates
        case .health, .responder, .refusals: nil
        case .broker, .contact, .failed, .queue, .channel, .channelPast, .vhostPast, .nodePast, .writeAheadLog,
            .userConnections, .channelCount, .links, .unanswered, .backlogs, .overdue, .rationed, .detailFailed,
            .nodeCounters, .clusterID, .intervention:
            nil
        }
    }
}

/// A list that a diagnosis needs. The cases are in the order in which the lists should be read.
package enum Source: String, CaseIterable, Sendable, Codable {
    case overview, nodes, alarms, vhosts, queues, settings, policies, exchanges, bindings, connections, consumers,
        channels,
        limits
    case shovels
    case federationLinks = "federation links"
    case streamReaders = "stream readers"
    case streamPublishers = "stream publishers"
    case logins, certificates
}

/// What the rules must know about a broker as a product, and about the user.
package struct BrokerProfile: Hashable, Sendable, Codable {
    private let product: String
    private let version: String
    /// How often its statistics change.
    let statisticsInterval: Seconds
    /// Whether the user sees all vhosts, and the connections, channels and consumers of other users.
    package let seesAllClients: Bool

    /// Keeps only what the rules use, so that a recording stays small.
    package init(_ broker: EndpointCapabilities) {
        product = broker.product.name
        version = broker.version
        statisticsInterval = broker.has(.liveStatistics) ? 0 : broker.statisticsInterval / .seconds(1)
        seesAllClients = broker.user?.has(.monitoring) != false
    }

    /// Whether the alarms need a request of their own, because listing the nodes requires the `monitoring` tag.
    package var usesAlarmCheck: Bool { !seesAllClients && capabilities.has(.alarmCheck) }

    /// The product, its version and the interval of its statistics.
    package var capabilities: EndpointCapabilities {
        EndpointCapabilities(
            product: .init(name: product), version: version, statisticsInterval: .seconds(statisticsInterval))
    }
}

/// The state of one node.
package struct NodeReport: Hashable, Sendable, Codable {
    /// ``since`` counts as exact if the node's state changed at most this long before that time.
    private static let maxError: Milliseconds = 10_000

    /// The node's full name, such as "rabbit@mq-1".
    package var name: String
    /// The monitor's conclusion from the answers of all nodes.
    package var state: NodeState
    /// Since when it has been in that state; nil if that is not known.
    package var since: Seconds?
    /// The active alarms, "memory" or "disk"; nil if the broker does not report them.
    package var alarms: [String]?
    /// The running peers that this node cannot reach.
    package var unreachable: [String]

    /// Whether ``since`` is within seconds of the change. Nil means false.
    var isSinceExact: Bool?
    /// How the state is known, and the only node that reports it, if there is just one. See ``ClusterNode/evidence``
    /// and ``ClusterNode/seenFrom``.
    var evidence, seenFrom: String?
    /// Whether the cluster has a split brain, and whether its lists are stalled by an unidentified node. Nil means
    /// false. See ``Cluster/isSplit`` and ``Cluster/isWaitingForUnknownNode``.
    var isSplit, isWaiting: Bool?

    /// Reports on the nodes of a cluster, with their alarms taken from `listed`.
    ///
    /// - Parameter areDated: Whether the cluster's times are on the diagnosis's clock, so that ``since`` can be set.
    package static func all(in cluster: Cluster, listed: [NodeInfo], areDated: Bool) -> [NodeReport] {
        cluster.nodes.map { node in
            var report = NodeReport(
                listed.first { $0.name == node.name } ?? NodeInfo(name: node.name), state: node.state)
            // A cut link is added only to the report of the first of its two nodes.
            let cutOffPeers = cluster.cutLinks.filter { $0.between.first == node.name }.compactMap(\.between.last)
            report.unreachable = (report.unreachable + cutOffPeers).distinctNames
            if areDated, let since = node.since {
                report.since = since.inSeconds
                report.isSinceExact = node.notBefore.map { since - $0 < maxError }
            }
            report.evidence = node.evidence.isEmpty ? nil : node.evidence
            report.seenFrom = node.seenFrom
            report.isSplit = cluster.isSplit ? true : nil
            report.isWaiting = cluster.isWaitingForUnknownNode ? true : nil
            return report
        }
    }

    /// A node with the alarms and partitions that it reports. ``alarms`` is nil if it says nothing about them.
    package init(_ node: NodeInfo, state: NodeState, since: Seconds? = nil) {
        name = node.name
        self.state = state
        self.since = since
        unreachable = node.partitions
        guard node.reportsAlarms else { return }
        alarms = node.alarms
    }
}

/// One link of an AMQP 1.0 client. No counter of the management API includes its messages.
package struct Link: Hashable, Sendable, Codable {
    /// The numbers of its session and its handle, which identify it within its connection.
    let id: [Int]
    let isConsumer: Bool
    /// The queue that it consumes.
    let queue: String?
    let address: String?
    let credit: Int?
    let deliveryCount: Int
    /// The deliveries that its session has not settled, on any link.
    let unsettled: Int

    var session: Int? { id.first }

    /// The links of a connection's sessions. Each is identified by its session's number and its own handle.
    package static func all(in sessions: [SessionInfo]) -> [Link] {
        sessions.flatMap { session -> [Link] in
            let publishers = session.incoming.map { (link: $0, isConsumer: false) }
            let consumers = session.outgoing.map { (link: $0, isConsumer: true) }
            return (publishers + consumers).map { link, isConsumer in
                Link(
                    id: [session.number ?? 0, link.handle ?? 0], isConsumer: isConsumer, queue: link.queue,
                    address: link.address, credit: link.credit, deliveryCount: link.deliveryCount.asCount,
                    unsettled: session.unsettled.asCount)
            }
        }
    }
}
