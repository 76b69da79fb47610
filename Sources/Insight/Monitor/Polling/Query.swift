import WarrenCluster
import WarrenDiagnosis
import WarrenManagementModel

/// One question to an endpoint. If a panel and the diagnosis need equal queries, the broker is asked once.
indirect enum Query: Hashable, Sendable {
    /// Asks which product the broker is and what it supports. This is the first query sent to every endpoint.
    case capabilities
    case overview, nodes, vhosts, faults
    case queues(QueuePageRequest)
    /// The message counts of all queues, from which a page of queues is built. In every case, a nil vhost means all
    /// vhosts.
    case counts(vhost: String?)
    case queue(QueueID)
    /// The first page of a list.
    case exchanges(vhost: String?), connections(vhost: String?), channels(vhost: String?)
    case wiring(vhost: String?)
    /// A list that only one panel needs, such as the users. Its key knows how to fetch it; see ``PolledList``.
    case declared(ListKey, vhost: String?)
    case detail(DetailTarget)
    /// The past samples that the broker has kept for a chart.
    case keptSamples(ChartSubject)
    /// The cluster's timeline. `watching` has the queues that the endpoint should watch; nil leaves its watch list as
    /// it is.
    case timeline(watching: [QueueID]?)
    case leadership([QueueID])
    /// The recent traffic of a watched queue.
    case flow(QueueID)

    /// A complete list that spans all vhosts, for the diagnosis.
    case survey(Source)
    /// One object, for the diagnosis.
    case object(DetailRequest)
    /// Several queues in one request, with their samples if the broker keeps any.
    case histories([QueueID])

    /// The query for all queues, on a broker whose queues fit on one page.
    static let allQueues = Query.queues(QueuePageRequest(pageSize: EndpointCapabilities.largestPage))

    /// Whether it reads all connections, channels or exchanges of a broker that has more than one page of them. Shorter
    /// lists have other queries.
    var isLongList: Bool {
        switch self {
        case .survey(.connections), .survey(.channels), .survey(.exchanges): true
        default: false
        }
    }
}

/// What an endpoint has answered to a ``Query``.
indirect enum Answer: Sendable {
    case capabilities(EndpointCapabilities)
    case overview(Overview)
    case nodes([NodeInfo])
    case vhosts([VhostInfo])
    case faults(FaultState)
    case queues(Page<QueueInfo>)
    /// The counts of all queues; nil if the broker has no way to count them that is cheaper than listing a page.
    case counts(CountedQueues?)
    case queue(QueueInfo)
    case exchanges(Page<ExchangeInfo>)
    case connections(Page<ConnectionInfo>)
    case channels(Page<ChannelInfo>)
    case wiring(Wiring)
    case declared(ListKey.Delivery)
    case detail(Detail)
    case keptSamples([KeptSample], of: ChartSubject)
    case timeline(ClusterTimeline, watching: [QueueID]?)
    case leadership([QueueLeadership], of: [QueueID])
    case flow(FlowReading)
    case readings([Reading])
    /// The broker does not provide this list, for example because a plugin is not enabled.
    case absent(Source)
}

extension Query {
    /// What a request needs besides its query.
    struct Call: Sendable {
        let endpoint: any Inspecting
        let timeline: TimelineReader
        /// How long ago the most recently stored timeline was requested; nil if the monitor has stored no timeline from
        /// this endpoint.
        let sinceTimeline: Duration?
        /// Whether to correct the message counts with a second request, because the statistics may count a queue twice.
        let recounts: Bool
        /// How far back the traffic of a queue has to be read.
        var flowSpan = FlowWatch.retention
    }

    /// Sends the query, in one request or in several.
    func ask(_ call: Call) async throws(EndpointError) -> Answer {
        let endpoint = call.endpoint
        let shouldRecount = call.recounts
        switch self {
        case .capabilities: return .capabilities(try await endpoint.capabilities())
        case .overview:
            let overview = try await endpoint.overview()
            return .overview(shouldRecount ? try await overview.recounted(at: endpoint) : overview)
        case .nodes: return .nodes(try await endpoint.nodes())
        case .vhosts: return .vhosts(try await endpoint.reader.vhosts().sorted { $0.name < $1.name })
        case .faults:
            guard let injector = endpoint as? any FaultInjecting else {
                throw .refused("faults", reason: "\(endpoint.address) does not support fault injection")
            }
            return .faults(try await injector.faults())
        case .queues(let request):
            let page = try await endpoint.queues(request)
            return .queues(shouldRecount ? try await page.recounted(request, at: endpoint) : page)
        case .counts(let vhost):
            let census = try await (endpoint as? any QueueCounting)?.census(vhost: vhost)
            return .counts(census.map(CountedQueues.init))
        case .queue(let id):
            var queue = try await endpoint.queue(vhost: id.vhost, name: id.name)
            if shouldRecount, queue.type == .quorum {
                queue.recount(by: try await endpoint.reader.queue(id, with: .counts))
            }
            return .queue(queue)
        case .exchanges(let vhost): return .exchanges(try await endpoint.exchanges(ListRequest(vhost: vhost)))
        case .connections(let vhost): return .connections(try await endpoint.connections(ListRequest(vhost: vhost)))
        case .channels(let vhost): return .channels(try await endpoint.channels(ListRequest(vhost: vhost)))
        case .wiring(let vhost): return .wiring(try await Wiring.read(endpoint, vhost: vhost))
        case .declared(let key, let vhost): return .declared(try await key.fetch(key, endpoint, vhost))
        case .detail(let target): return .detail(try await Detail.ask(endpoint, for: target))
        case .keptSamples(let subject):
            let samples = try await (endpoint as? any HistoryKeeping)?.keptSamples(of: subject) ?? []
            return .keptSamples(samples, of: subject)
        case .timeline(let queues):
            let timeline = try await call.timeline.read(endpoint, watching: queues, since: call.sinceTimeline)
            return .timeline(timeline, watching: queues)
        case .leadership(let queues):
            return .leadership(try await QueueLeadership.ask(endpoint, about: queues), of: queues)
        case .flow(let id): return .flow(try await FlowReading.ask(endpoint, about: id, span: call.flowSpan))
        case .survey(let source):
            guard let reading = try await source.read(at: endpoint) else { return .absent(source) }
            return .readings([reading])
        case .object(let request): return .readings([try await request.read(at: endpoint)])
        case .histories(let ids):
            let readings: [(queue: QueueInfo, past: KeptCounters?)]
            if try await endpoint.capabilities().has(.keptCounters), let source = endpoint as? any Surveying {
                readings = try await source.queuesWithPast(ids)
            } else {
                readings = try await endpoint.reader.noting(ListGaps()).queues(ids, with: .statistics).map { ($0, nil) }
            }
            // Leave out exclusive queues, so that they are then read individually. A batch does not name their owners.
            return .readings(readings.filter { $0.queue.exclusive != true }.map { .queue($0.queue, past: $0.past) })
        }
    }
}

extension Overview {
    /// The overview with its message totals summed from the queues' own counts, because the statistics may count a
    /// queue twice. It is returned unchanged if the queues do not fit on one page.
    fileprivate func recounted(at endpoint: any Inspecting) async throws(EndpointError) -> Self {
        let size = EndpointCapabilities.largestPage
        guard let queueCount = objectTotals.queues, queueCount <= size else { return self }
        let queues = try await endpoint.reader.firstQueues(size, in: nil, with: .counts).items
        func sum(_ count: (QueueInfo) -> Int?) -> Int { queues.compactMap(count).reduce(0, &+) }
        var overview = self
        overview.queueTotals.messages?.value = sum(\.messages)
        overview.queueTotals.messagesReady?.value = sum(\.messagesReady)
        overview.queueTotals.messagesUnacknowledged?.value = sum(\.messagesUnacknowledged)
        return overview
    }
}

extension Page<QueueInfo> {
    /// The page with each quorum queue's own message counts in place of those from the statistics, which may count a
    /// queue twice.
    fileprivate func recounted(_ request: QueuePageRequest, at endpoint: any Inspecting) async throws(EndpointError)
        -> Self
    {
        var plainRequest = request
        plainRequest.withStatistics = false
        var page = self
        let plainPage = try await endpoint.queues(plainRequest)
        let plainQueues = Dictionary(plainPage.items.map { ($0.id, $0) }) { _, last in last }
        // `recount` leaves queues of other types as they are.
        for (index, queue) in items.enumerated() { page.items[index].recount(by: plainQueues[queue.id]) }
        return page
    }
}

extension QueueInfo {
    /// Replaces a quorum queue's message counts with those of `own`, the same queue as listed without statistics.
    fileprivate mutating func recount(by own: QueueInfo?) {
        guard self.type == .quorum, let own, own.messages != nil else { return }
        self.messages = own.messages
        self.messagesReady = own.messagesReady
        self.messagesUnacknowledged = own.messagesUnacknowledged
    }
}
