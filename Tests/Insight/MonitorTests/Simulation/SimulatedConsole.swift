import WarrenBasics
import WarrenDiagnosis
import WarrenManagementModel

@testable import WarrenCluster
@testable import WarrenMonitor

/// The monitor of a console on a simulated cluster, with its network and its clock. Times are seconds of the history.
struct SimulatedConsole: CustomStringConvertible {
    enum Addresses: Equatable {
        case all
        /// With `reachesOthers`, the addresses in the overview's listeners work too.
        case one(Int, reachesOthers: Bool)
        /// Round robin, in which other clients take some of the turns.
        case balancer
    }

    /// A time in which the console hears nothing.
    struct Gap {
        enum Kind: CaseIterable { case dropped, refused, suspended }

        let kind: Kind
        let times: Range<Double>
    }

    typealias Reply = TrueHistory.Reply

    let history: TrueHistory
    let addresses: Addresses
    let start: Double
    let gap: Gap?
    /// Without the tag "monitoring", a user may not list the nodes.
    let isMonitoring: Bool
    let hasPrometheus: Bool
    private(set) var core: MonitorCore
    private(set) var now: Double
    /// The last state that the monitor has passed on to the screen.
    private(set) var published: MonitorState?

    private var random: SplitMix64
    private var pending: [(at: Double, event: MonitorCore.Event)] = []
    private var wakeAt: Double?
    /// What the monitor has requested while it held the lists.
    private(set) var sentWhileHeld: Set<Query> = []
    /// How often the monitor has requested the capabilities.
    private(set) var capabilityRequests = 0
    /// Replaces the version of every node in the list of nodes.
    var nodeVersion: String?
    private var turn = 0

    init(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        func chance(_ oneIn: Int) -> Bool { Int.random(in: 0..<oneIn, using: &random) == 0 }
        let history = TrueHistory(&random)
        self.history = history
        addresses =
            if chance(3) {
                .all
            } else if chance(2) {
                .balancer
            } else {
                .one(.random(in: history.nodes, using: &random), reachesOthers: chance(2))
            }
        start =
            chance(3)
            ? history.faults[0].start + .random(in: 1...15, using: &random) : .random(in: 0...5, using: &random)
        let from = Double.random(in: start + 5...max(start + 5, history.end - 90), using: &random)
        let length = Double.random(in: 1...45, using: &random)
        gap =
            chance(4)
            ? Gap(kind: Gap.Kind.allCases[.random(in: 0..<3, using: &random)], times: from..<from + length) : nil
        isMonitoring = !chance(6)
        hasPrometheus = !chance(3)
        core = MonitorCore(
            addresses: (0..<(addresses == .all ? history.nodes.count : 1)).map { "http://mq\($0)" },
            interval: .seconds(1),
            visible: [.overview, .nodes, .queues], queues: QueuePageRequest(), asksNodes: true,
            diagnosis: DiagnosisOptions(), wallClock: start)
        now = start
        self.random = random
        pending = [(start, .started)]
    }

    var description: String {
        "\(history); console on \(addresses) from \(Int(start))"
            + (gap.map { ", \($0.kind) \(Int($0.times.lowerBound))–\(Int($0.times.upperBound))" } ?? "")
            + (isMonitoring ? "" : ", management only") + (hasPrometheus ? "" : ", no Prometheus")
    }

    /// The time of the history for milliseconds of the monitor.
    func time(_ logged: Milliseconds) -> Double { start + logged.inSeconds }

    /// Runs until a time, or for a number of events.
    mutating func run(until end: Double, events: Int = .max) {
        for _ in 0..<events {
            let place = pending.indices.min { pending[$0].at < pending[$1].at }
            var next = [place.map { pending[$0].at }, wakeAt].compactMap { $0 }.min() ?? .infinity
            let due = next
            if let gap, gap.kind == .suspended, gap.times.contains(next) { next = gap.times.upperBound }
            guard next <= end else { return }
            var event = MonitorCore.Event.woken
            if let place, pending[place].at == due {
                event = pending.remove(at: place).event
            }
            now = max(now, next)
            perform(core.apply(event, at: .microseconds(Int(((now - start) * 1e6).rounded(.up)))))
        }
    }

    private mutating func perform(_ output: MonitorCore.Output) {
        if output.publishes { published = core.state }
        wakeAt = output.wakeAt.map { start + $0 / .seconds(1) + 0.001 }
        for request in output.requests {
            if core.cluster.precautions.suspendsLists { sentWhileHeld.insert(request.query) }
            if request.query == .capabilities { capabilityRequests += 1 }
            let reply = answer(request.query)
            pending.append((reply.at, .finished(request.id, reply.result)))
        }
        for question in output.questions {
            let reply = answer(question)
            switch reply.result {
            case .success(let answer): pending.append((reply.at, .heard(question, answer)))
            case .failure(let error): pending.append((reply.at, .heard(question, .failed(error))))
            }
        }
    }

    private var capabilities: EndpointCapabilities {
        var broker = EndpointCapabilities(product: .rabbitMQ, version: history.release.version, listsAllNodes: true)
        broker.user = EndpointUser(name: "ops", tags: [isMonitoring ? .monitoring : .management])
        return broker
    }

    private func forbidden<Value>(_: Int, _ time: Double) -> Reply<Value> {
        Reply(at: time, result: .failure(.forbidden("the list of nodes", tagNeeded: "monitoring")))
    }

    private mutating func answer(_ query: Query) -> Reply<Answer> {
        let history = history
        let broker = capabilities
        let node = node(behind: core.contact.endpoint)
        switch query {
        case .capabilities: return send(to: node, history.overview).map { _ in .capabilities(broker) }
        case .overview: return send(to: node, history.overview).map(Answer.overview)
        case .nodes:
            let reply = send(to: node, isMonitoring ? history.nodesWithStatistics : forbidden)
            return reply.map { [nodeVersion] nodes in
                var nodes = nodes
                for index in nodes.indices { nodes[index].version = nodeVersion ?? nodes[index].version }
                return .nodes(nodes)
            }
        case .queues: return send(to: node, history.queues).map { .queues(Page(whole: $0)) }
        case .leadership(let ids):
            return send(to: node, history.queues).map { listed in
                .leadership(listed.filter { ids.contains($0.id) }.map { QueueLeadership($0) }, of: ids)
            }
        case .survey(let source): return send(to: node, history.overview).map { _ in .absent(source) }
        case .exchanges: return send(to: node, history.overview).map { _ in .exchanges(Page(whole: [])) }
        case .connections: return send(to: node, history.overview).map { _ in .connections(Page(whole: [])) }
        case .channels: return send(to: node, history.overview).map { _ in .channels(Page(whole: [])) }
        case .object(let request):
            return send(to: node, history.overview).map { _ in .readings([.unanswered(request)]) }
        default: return send(to: node, history.overview).map { _ in .vhosts([]) }
        }
    }

    private mutating func answer(_ question: NodeWatch.Question) -> Reply<NodeWatch.Answer> {
        func atOnce(_: Int, _ time: Double) -> Reply<Void> { Reply(at: time, result: .success(())) }
        let history = history
        let broker = capabilities
        let none = Reply<NodeWatch.Answer>(at: now + 0.01, result: .success(.failed(nil)))
        switch question.kind {
        case .terms, .depths: return none
        case .health: return Reply(at: now + 0.01, result: .success(.health(HealthChecks())))
        case .identity: return send(to: node(behind: question.endpoint), limit: 8, atOnce).map { .identity(broker) }
        case .site:
            let reachesOthers =
                addresses == .all || addresses == .one(node(behind: 0, takesTurn: false), reachesOthers: true)
            return send(to: node(behind: question.endpoint), history.overview).map { [isMonitoring] overview in
                let others = history.nodes.map(history.name).filter { $0 != overview.node }
                return .site(node: overview.node, neighbours: reachesOthers && isMonitoring ? others : [])
            }
        case .heartbeat(let neighbour):
            let node = history.nodes.first { history.name($0) == neighbour } ?? node(behind: question.endpoint)
            let reply = send(to: node, limit: Heartbeat.limit / .seconds(1), needsLogin: false, atOnce)
            let heartbeat: Heartbeat =
                switch reply.result {
                case .success: .answers
                case .failure(.timedOut): .silent
                case .failure(.server): .outOfService
                case .failure: .refused
                }
            return Reply(at: reply.at, result: .success(.heartbeat(heartbeat)))
        case .nodes:
            return send(to: node(behind: question.endpoint), limit: 28, isMonitoring ? history.bareNodes : forbidden)
                .map(NodeWatch.Answer.nodes)
        case .members:
            let named = history.queues.filter { question.queues.map(\.name).contains($0.name) }
            let found = history.queues.filter { $0.type == .quorum && $0.members.count > 1 && hasPrometheus }.prefix(1)
            let replies = (named.isEmpty ? Array(found) : named).map { queue in
                let reply = send(to: node(behind: question.endpoint), limit: history.release == .v4_3 ? 8 : 28) {
                    history.members(of: queue, at: $0, $1)
                }
                return (id: QueueID(vhost: "/", name: queue.name), reply: reply)
            }
            guard let end = replies.map(\.reply.at).max() else { return none }
            let joined = Result { () throws(EndpointError) in
                try NodeWatch.Answer(joining: replies.map { ($0.id, $0.reply.result) })
            }
            return Reply(at: end, result: joined)
        }
    }

    private mutating func node(behind endpoint: Int, takesTurn: Bool = true) -> Int {
        switch addresses {
        case .all: return endpoint
        case .one(let node, _): return node
        case .balancer:
            guard takesTurn else { return turn }
            // Its health check opens a connection, so it misses a frozen node, and takes 3 s to notice a dead one.
            let pool = history.nodes.filter {
                [.running, .frozen, .stray].contains(history.phase($0, at: now - 3))
            }
            guard !pool.isEmpty else { return 0 }
            turn += Int.random(in: 0..<4, using: &random) == 0 ? 2 : 1
            return pool[turn % pool.count]
        }
    }

    /// Sends a request over the console's network.
    private mutating func send<Value>(
        to node: Int, limit: Double = 20, needsLogin: Bool = true, _ serve: (Int, Double) -> Reply<Value>
    ) -> Reply<Value> {
        let latency = Double.random(in: 0.005...0.05, using: &random)
        let history = history
        let timeout = Reply<Value>(at: now + limit, result: .failure(.timedOut("mq", after: .seconds(limit))))
        let refusal = Reply<Value>(at: now + latency, result: .failure(.unreachable("mq", reason: "refused")))
        if let gap, gap.kind != .suspended, gap.times.contains(now) { return gap.kind == .dropped ? timeout : refusal }
        guard
            let time = stride(from: now, to: now + limit, by: 0.1).first(where: {
                history.phase(node, at: $0) != .frozen
            })
        else { return timeout }
        guard [.running, .stray].contains(history.phase(node, at: time)) else {
            return addresses == .balancer
                ? Reply(at: refusal.at, result: .failure(.server(status: 503, reason: ""))) : refusal
        }
        // An emptied node knows only the default user.
        if needsLogin, !isMonitoring, history.phase(node, at: time) == .stray {
            return Reply(at: refusal.at, result: .failure(.unauthorized("mq")))
        }
        var reply = serve(node, time)
        reply.at += latency
        let isLost = gap.map { $0.kind != .suspended && $0.times.contains(reply.at) } == true
        return reply.at > now + limit || isLost || history.phase(node, at: reply.at) == .frozen ? timeout : reply
    }
}
