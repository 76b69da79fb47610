import WarrenBasics
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTopology

/// Where the messages of a queue come from, and where its dead letters go.
struct QueuePath: Sendable {
    /// The maximum number of queues on a broker for which paths are shown. Finding a path reads every queue and binding
    /// of the vhost, which costs too much on a larger broker.
    static let maxQueues = 2_000
    static let interval = Duration.seconds(60)
    fileprivate static let maxDepth = 4
    fileprivate static let maxBranches = 12
    /// The maximum number of branches that are shown at each level after the first. The first level shows
    /// `maxBranches`.
    private static let maxNestedBranches = 3

    private static func branchLimit(atDepth depth: Int) -> Int { depth == 0 ? maxBranches : maxNestedBranches }

    private(set) var lines: [ObjectDetail.Line] = []
    private let topology: VhostTopology
    /// The channels that publish to each exchange, if the broker reports them.
    private let publishers: [ExactName: [ChannelDetails]]
    private let forwarders: Forwarders
    /// The exchanges that lead to the queue, the nearest first.
    private(set) var sources: [String] = []

    init(
        of name: String, in topology: VhostTopology, publishers: [ExactName: [ChannelDetails]] = [:],
        consumers: [ConsumerInfo] = [], forwarders: Forwarders = Forwarders()
    ) {
        self.topology = topology
        self.publishers = publishers
        self.forwarders = forwarders
        addSources(of: name, isQueue: true, depth: 0, ancestors: [])
        for source in topology.deadLetterSources(of: name).prefix(Self.maxBranches) {
            add("← dead letters of \(source)\(delayText(in: source))", opens: source, isQueue: true)
        }
        if lines.isEmpty { lines = [.row("← only the default exchange, by the queue's name", .dim, nil)] }
        if !sources.isEmpty, publishers.values.allSatisfy(\.isEmpty) {
            lines.append(
                .row("  No publishers are reported. RabbitMQ reports them only with rates_mode = detailed.", .dim, nil))
        }
        add("→ consumer", consumers.compactMap(\.channelDetails), depth: 0)
        addForwarders(consuming: name)
        addFailures(of: name, depth: 0, ancestors: [name])
        if let gap = forwarders.gap {
            lines.append(
                .row("  Shovels and federation links may be missing: \(gap).", .dim, nil))
        }
    }

    private mutating func addForwarders(consuming name: String) {
        let consumingForwarders = forwarders.all.filter { $0.consumes(QueueID(vhost: topology.vhost, name: name)) }
        for forwarder in consumingForwarders.prefix(Self.maxBranches) {
            add("→", forwarder, "to", forwarder.destination, depth: 0)
        }
    }

    private mutating func add(
        _ text: String, depth: Int = 0, _ role: ThemeRole = .text, opens name: String, isQueue: Bool
    ) {
        let id = ObjectID(vhost: topology.vhost, name: name)
        lines.append(
            .row(
                String(repeating: "  ", count: depth) + text, role,
                ObjectDetail.Link(opens: isQueue ? .queue(id) : .exchange(id))))
    }

    private mutating func add(
        _ arrow: String, _ forwarder: Forwarder, _ direction: String, _ end: Forwarder.End?, depth: Int
    ) {
        let name = (forwarder.kind == .shovel ? "shovel " : "federation upstream ") + forwarder.id.name
        let state = forwarder.isConnected == false ? ", not running" : ""
        let link = end.flatMap { end -> ObjectDetail.Link? in
            guard end.isLocal else { return nil }
            return ObjectDetail.Link(opens: end.isQueue ? .queue(end.id) : .exchange(end.id))
        }
        let text = "\(arrow) \(name), \(direction) \(end?.title ?? "an unknown end")\(state)"
        lines.append(.row(String(repeating: "  ", count: depth) + text, state.isEmpty ? .text : .warning, link))
    }

    private func delayText(in queue: String) -> String {
        topology.rules(of: queue)?.messageTTL.map { ", after \(Figures.wholeAge(.milliseconds($0)))" } ?? ""
    }

    private mutating func add(_ label: String, _ channels: [ChannelDetails], depth: Int) {
        let indent = String(repeating: "    ", count: depth)
        for channel in channels.prefix(Self.maxBranches) {
            let client = [channel.clientTitle, channel.user.map { "as \($0)" }].compactMap { $0 }.joined(separator: " ")
            lines.append(
                .row("\(indent)\(label) \(client)", .text, channel.name.map { ObjectDetail.Link(opens: .channel($0)) }))
        }
        if channels.count > Self.maxBranches {
            lines.append(.row("\(indent)  and \((channels.count - Self.maxBranches).grouped) more", .dim, nil))
        }
    }

    private mutating func addSources(of name: String, isQueue: Bool, depth: Int, ancestors: [String]) {
        addForwarders(publishingTo: name, isQueue: isQueue, depth: depth)
        let bindings = topology.bindings(to: name, isQueue: isQueue)
        for binding in bindings.prefix(Self.branchLimit(atDepth: depth)) where !ancestors.contains(binding.source) {
            add(
                "← exchange \(binding.source)  \(binding.condition)", depth: depth, opens: binding.source,
                isQueue: false)
            if !sources.contains(name: binding.source) {
                sources.append(binding.source)
                add("← publisher", publishers[binding.source.exact] ?? [], depth: depth + 1)
            }
            if depth < Self.maxDepth {
                addSources(
                    of: binding.source, isQueue: false, depth: depth + 1, ancestors: ancestors + [binding.source])
            }
        }
        let hiddenCount = bindings.count - Self.branchLimit(atDepth: depth)
        if hiddenCount > 0 {
            lines.append(
                .row(String(repeating: "  ", count: depth) + "← " + hiddenCount.counting("more binding"), .dim, nil))
        }
    }

    private mutating func addForwarders(publishingTo name: String, isQueue: Bool, depth: Int) {
        let publishingForwarders = forwarders.all.filter {
            $0.publishes(to: ObjectID(vhost: topology.vhost, name: name), isQueue: isQueue)
        }
        for forwarder in publishingForwarders.prefix(Self.maxBranches) {
            add("←", forwarder, "from", forwarder.source, depth: depth)
        }
    }

    private mutating func addFailures(of name: String, depth: Int, ancestors: [String]) {
        guard let (exchange, routes) = topology.deadLetterRoutes(of: name) else {
            if depth == 0 {
                lines.append(.row("→ no dead-letter exchange: rejected and expired messages are dropped", .dim, nil))
            }
            return
        }
        let targets = routes.flatMap(\.queues).map(\.wrappedValue).distinctNames
        let through = exchange.isEmpty ? "" : " through \(exchange)"
        if targets.isEmpty {
            let isKnown = routes.allSatisfy(\.isComplete)
            add(
                "→ dead letters\(through) " + (isKnown ? "reach no queue and are dropped" : "take an unknown route"),
                depth: depth, isKnown ? .warning : .dim, opens: exchange, isQueue: false)
        }
        for target in targets.prefix(Self.branchLimit(atDepth: depth)) {
            let verb = routes.contains { $0.certainQueues.contains(target.exact) } ? "go" : "may go"
            add(
                "→ dead letters \(verb) to \(target)\(through)\(depth > 0 ? delayText(in: name) : "")", depth: depth,
                opens: target, isQueue: true)
            if depth < Self.maxDepth, !ancestors.contains(target) {
                addFailures(of: target, depth: depth + 1, ancestors: ancestors + [target])
            }
        }
    }
}

struct ReadPath: PanelRequest {
    let queue: QueueID
    let consumers: [ConsumerInfo]

    private func read(_ endpoint: any Inspecting) async throws(EndpointError) -> QueuePath {
        let topology = try await VhostTopology.read(queue.vhost, at: endpoint)
        var publishers: [ExactName: [ChannelDetails]] = [:]
        for name in QueuePath(of: queue.name, in: topology).sources.prefix(QueuePath.maxBranches) {
            publishers[name.exact] = try await (endpoint as? any PublisherListing)?.publishers(
                to: ObjectID(vhost: queue.vhost, name: name))
        }
        return QueuePath(
            of: queue.name, in: topology, publishers: publishers, consumers: consumers,
            forwarders: try await .read(at: endpoint))
    }

    func send(_ context: BrokerServices) {
        Task {
            let result: Result<[ObjectDetail.Line], EndpointError>
            do throws(EndpointError) { result = .success(try await read(context.endpoint).lines) } catch {
                result = .failure(error)
            }
            context.post([QueuesPanel.change { if $0.path?.queue == queue { $0.path?.lines = result } }])
        }
    }
}
