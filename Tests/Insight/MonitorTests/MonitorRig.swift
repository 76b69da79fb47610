import WarrenDiagnosis
import WarrenManagementModel

@testable import WarrenCluster
@testable import WarrenMonitor

extension EndpointCapabilities {
    static let rabbit = EndpointCapabilities(product: .rabbitMQ, version: "4.3.6", sortsAndFilters: true)
    static let ownEngine = EndpointCapabilities.embedded(version: "1")
}

extension QueueInfo {
    init(_ name: String, in vhost: String = "/", ready: Int) {
        self.init(vhost: vhost, name: name)
        self.messages = ready
        self.messagesReady = ready
        self.messagesUnacknowledged = 0
        self.consumers = 0
    }
}

/// A monitor with a simulated clock, network and broker. Times are seconds.
struct MonitorRig {
    static let page = Query.queues(QueuePageRequest())
    private static let timeout = 20.0

    var queues: [QueueInfo] = []
    /// Replaces the usual answer to a query at an endpoint.
    var script: (Query, _ endpoint: Int) -> Result<Answer, EndpointError>? = { _, _ in nil }
    var roundTrip = 0.0
    /// How long the broker works on a query.
    var work: (Query) -> Double = { _ in 0 }
    /// Whether it works on one request at a time.
    var isSerial = false

    private(set) var core: MonitorCore
    private(set) var now = Duration.zero
    private(set) var sent: [(query: Query, at: Double, endpoint: Int)] = []
    private(set) var mostInFlight = 0
    private(set) var published: [MonitorState] = []
    private let broker: EndpointCapabilities
    private var pending: [(at: Duration, event: MonitorCore.Event)] = [(.zero, .started)]
    private var wakeAt: Duration?
    private var idleAt = Duration.zero

    init(
        _ broker: EndpointCapabilities, endpoints: Int = 1, visible: Set<Resource> = [.overview, .nodes, .queues],
        diagnosis: DiagnosisOptions? = nil
    ) {
        self.broker = broker
        core = MonitorCore(
            addresses: (0..<endpoints).map { "mq\($0)" }, interval: .seconds(1), visible: visible,
            queues: QueuePageRequest(), diagnosis: diagnosis)
    }

    /// The state that was published last.
    var state: MonitorState { published.last ?? core.state }

    func times(of query: Query) -> [Double] { sent.filter { $0.query == query }.map(\.at) }

    mutating func fail(_ failing: Query?, with error: EndpointError) {
        script = { query, _ in (failing ?? query) == query ? .failure(error) : nil }
    }

    mutating func repair() { script = { _, _ in nil } }

    /// Returns the queries that the command has caused at once.
    @discardableResult mutating func send(_ command: MonitorCommand) -> [Query] {
        pending.append((now, .command(command)))
        return run(until: now)
    }

    /// Returns the queries that were sent meanwhile.
    @discardableResult mutating func run(until seconds: Double) -> [Query] { run(until: Self.time(seconds)) }

    private mutating func run(until end: Duration) -> [Query] {
        let before = sent.count
        while let next = (pending.map(\.at) + [wakeAt].compactMap { $0 }).min(), next <= end {
            now = next
            let event = pending.firstIndex { $0.at == next }.map { pending.remove(at: $0).event }
            let output = core.apply(event ?? .woken, at: now)
            precondition(output.wakeAt.map { $0 > now } ?? true, "the monitor would spin at \(now)")
            wakeAt = output.wakeAt
            if output.publishes { published.append(core.state) }
            for request in output.requests { serve(request) }
            mostInFlight = max(mostInFlight, core.scheduler.inFlight.count)
        }
        now = end
        return sent[before...].map(\.query)
    }

    private static func time(_ seconds: Double) -> Duration { .milliseconds(Int((seconds * 1_000).rounded())) }

    private mutating func serve(_ request: Scheduler.Request) {
        let endpoint = core.contact.endpoint
        sent.append((request.query, (now / .milliseconds(1)).rounded() / 1_000, endpoint))
        guard work(request.query) < Self.timeout else {
            let limit = Self.time(Self.timeout)
            return pending.append((now + limit, .finished(request.id, .failure(.timedOut("mq", after: limit)))))
        }
        idleAt = (isSerial ? max(idleAt, now) : now) + Self.time(work(request.query))
        let end = idleAt + Self.time(roundTrip)
        let result = script(request.query, endpoint) ?? Result { () throws(EndpointError) in try answer(request.query) }
        pending.append((end, .finished(request.id, result, replyTimes: broker.isEmbedded ? [] : [end - now])))
    }

    private func answer(_ query: Query) throws(EndpointError) -> Answer {
        switch query {
        case .capabilities: return .capabilities(broker)
        case .overview:
            var overview = Overview()
            overview.objectTotals.queues = queues.count
            return .overview(overview)
        case .nodes:
            var node = NodeInfo(name: "mq")
            node.running = true
            node.memAlarm = false
            return .nodes([node])
        case .vhosts: return .vhosts(["/", "shop"].map { VhostInfo(name: $0) })
        case .queues(let request): return .queues(try request.page(of: queues))
        case .queue(let id): return .queue(try queue(id))
        case .exchanges: return .exchanges(Page(whole: []))
        case .connections: return .connections(Page(whole: []))
        case .channels: return .channels(Page(whole: []))
        case .detail(let target): return .detail(Detail(target: target))
        case .timeline(let watched):
            return .timeline(ClusterTimeline(now: Milliseconds(now), wallClock: 0), watching: watched)
        case .leadership(let ids):
            return .leadership(
                ids.compactMap { id in queues.first { $0.id == id }.map { QueueLeadership($0) } }, of: ids)
        case .survey(.queues): return .readings([.counts(queues.map { QueueCounts.Entry($0) })])
        case .survey(.settings): return .readings([.settings(queues.map { QueueOutline($0) })])
        case .survey(.policies): return .readings([.policies([])])
        case .survey(.bindings): return .readings([.bindings([])])
        case .survey(.consumers): return .readings([.consumers([])])
        case .survey(let source): return .absent(source)
        case .object(.queue(let id)): return .readings([Self.history(of: try queue(id))])
        case .histories(let ids): return .readings(queues.filter { ids.contains($0.id) }.map(Self.history))
        default: throw .notFound("the answer")
        }
    }

    private func queue(_ id: QueueID) throws(EndpointError) -> QueueInfo {
        guard let queue = queues.first(where: { $0.id == id }) else { throw .notFound("the queue") }
        return queue
    }

    /// Every queue has grown by a message a second.
    private static func history(of queue: QueueInfo) -> Reading {
        let levels = (0...60).map { max(0, (queue.messagesReady ?? 0) - 5 - 10 * $0) }
        return .queue(queue, past: KeptCounters(figures: ["messages": levels, "messages_ready": levels]))
    }
}
