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
    /// How often the path of the open queue is read again.
    static let interval = Duration.seconds(60)
    fileprivate static let maxDepth = 4
    fileprivate static let maxBranches = 12
    /// The path is drawn as a tree. Its first level shows up to `maxBranches` branches, and deeper levels this many.
    private static let maxNestedBranches = 3

    private static func branchLimit(atDepth depth: Int) -> Int { depth == 0 ? maxBranches : maxNestedBranches }

    private(set) var lines: [ObjectDetail.Line] = []
    private let topology: VhostTopology
    /// The channels that publish to each exchange, if the broker reports them.
    private let publishers: [ExactName: [ChannelDetails]]
    private let forwarders: Forwarders
    /// The exchanges that lead to the queue, the nearest first.
    private(set) var sources: [String] = []

    /// Builds the lines of the path of the queue `name`. First comes what leads to the queue ("←"): exchanges,
    /// publishers and the dead letters of other queues. Then comes what leaves it ("→"): consumers, shovels, federation
    /// links and its own dead letters.
    init(
        of name: String, in topology: VhostTopology, publishers: [ExactName: [ChannelDetails]] = [:],
        consumers: [ConsumerInfo] = [], forwarders: Forwarders = Forwarders()
    ) {
        self.topology = topology
        self.publishers = publishers
        self.forwarders = forwarders
        addSources(of: name, isQueue: true, depth: 0, ancestors: [])
        for source in topology.deadLetterSources(of: name).prefix(Self.maxBranches) {
            addLine("← dead letters of \(source)\(ttlSuffix(in: source))", opens: source, isQueue: true)
        }
        if lines.isEmpty { lines = [.row("← only the default exchange, by the queue's name", .dim, nil)] }
        if !sources.isEmpty, publishers.values.allSatisfy(\.isEmpty) {
            lines.append(
                .row(
                    "  RabbitMQ names publishers only with rates_mode = detailed. The messages' app_id may.", .dim, nil)
            )
        }
        addClients("→ consumer", consumers.compactMap(\.channelDetails), depth: 0)
        addForwarders(consuming: name)
        addDeadLetterRoutes(of: name, depth: 0, ancestors: [name])
        if let gap = forwarders.gap {
            lines.append(
                .row("  Shovels and federation links may be missing: \(gap).", .dim, nil))
        }
    }

    private mutating func addForwarders(consuming name: String) {
        let consumingForwarders = forwarders.all.filter { $0.consumes(QueueID(vhost: topology.vhost, name: name)) }
        for forwarder in consumingForwarders.prefix(Self.maxBranches) {
            addForwarder(forwarder, arrow: "→", preposition: "to", otherEnd: forwarder.destination, depth: 0)
        }
    }

    /// Adds a line, indented by `depth`, that links to the queue or exchange `name`.
    private mutating func addLine(
        _ text: String, depth: Int = 0, _ role: ThemeRole = .text, opens name: String, isQueue: Bool
    ) {
        let id = ObjectID(vhost: topology.vhost, name: name)
        lines.append(
            .row(
                String(repeating: "  ", count: depth) + text, role,
                ObjectDetail.Link(opens: isQueue ? .queue(id) : .exchange(id))))
    }

    /// Adds a line for a shovel or a federation link, such as "→ shovel backup, to …". The line links to the other end
    /// if that is on this broker.
    private mutating func addForwarder(
        _ forwarder: Forwarder, arrow: String, preposition: String, otherEnd end: Forwarder.End?, depth: Int
    ) {
        let name = (forwarder.kind == .shovel ? "shovel " : "federation upstream ") + forwarder.id.name
        let isStopped = forwarder.isConnected == false
        let state = isStopped ? ", not running" : ""
        let link = end.flatMap { end -> ObjectDetail.Link? in
            guard end.isLocal else { return nil }
            return ObjectDetail.Link(opens: end.isQueue ? .queue(end.id) : .exchange(end.id))
        }
        let text = "\(arrow) \(name), \(preposition) \(end?.title ?? "an unknown end")\(state)"
        lines.append(.row(String(repeating: "  ", count: depth) + text, isStopped ? .warning : .text, link))
    }

    /// How long messages wait in a queue until they expire, such as ", after 30s"; empty if it has no message TTL.
    private func ttlSuffix(in queue: String) -> String {
        topology.rules(of: queue)?.messageTTL.map { ", after \(Figures.wholeAge(.milliseconds($0)))" } ?? ""
    }

    /// Adds a line for the client of each channel, up to ``maxBranches``, and then one that counts the rest.
    private mutating func addClients(_ label: String, _ channels: [ChannelDetails], depth: Int) {
        let indent = String(repeating: "    ", count: depth)
        for channel in channels.prefix(Self.maxBranches) {
            let client = [channel.clientTitle, channel.user.map { "as \($0)" }].compactMap { $0 }.joined(separator: " ")
            lines.append(
                .row("\(indent)\(label) \(client)", .text, channel.name.map { ObjectDetail.Link(opens: .channel($0)) }))
        }
        if channels.count > Self.maxBranches {
            lines.append(.row(Figures.andMore(channels.count - Self.maxBranches, before: indent + "  "), .dim, nil))
        }
    }

    /// Adds the exchanges that are bound to the queue or exchange `name`, and recursively whatever leads to those.
    /// `ancestors` holds the exchanges on the current branch, so that a cycle of bindings is not followed.
    private mutating func addSources(of name: String, isQueue: Bool, depth: Int, ancestors: [String]) {
        addForwarders(publishingTo: name, isQueue: isQueue, depth: depth)
        let bindings = topology.bindings(to: name, isQueue: isQueue)
        for binding in bindings.prefix(Self.branchLimit(atDepth: depth)) where !ancestors.contains(binding.source) {
            addLine(
                "← exchange \(binding.source)  \(binding.condition)", depth: depth, opens: binding.source,
                isQueue: false)
            // An exchange may appear on several branches, but its publishers are listed only once.
            if !sources.contains(name: binding.source) {
                sources.append(binding.source)
                addClients("← publisher", publishers[binding.source.exact] ?? [], depth: depth + 1)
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
            addForwarder(forwarder, arrow: "←", preposition: "from", otherEnd: forwarder.source, depth: depth)
        }
    }

    /// Adds the queues that receive the dead letters of the queue `name`, and recursively those that receive theirs.
    /// `ancestors` holds the queues on the current branch, so that a retry cycle is shown only once.
    private mutating func addDeadLetterRoutes(of name: String, depth: Int, ancestors: [String]) {
        guard let (exchange, routes) = topology.deadLetterRoutes(of: name) else {
            if depth == 0 {
                lines.append(.row("→ no dead-letter exchange: rejected and expired messages are dropped", .dim, nil))
            }
            return
        }
        let reachableNames = routes.flatMap(\.queues).map(\.wrappedValue)
        let targets = reachableNames.distinctNames
        let through = exchange.isEmpty ? "" : " through \(exchange)"
        if targets.isEmpty {
            let isKnown = routes.allSatisfy(\.isComplete)
            addLine(
                "→ dead letters\(through) " + (isKnown ? "reach no queue and are dropped" : "take an unknown route"),
                depth: depth, isKnown ? .warning : .dim, opens: exchange, isQueue: false)
        }
        for target in targets.prefix(Self.branchLimit(atDepth: depth)) {
            let isCertain = routes.contains { $0.certainQueues.contains(target.exact) }
            let verb = isCertain ? "go" : "may go"
            // For a queue further along the path, also say how long the dead letters wait in it.
            let delay = depth > 0 ? ttlSuffix(in: name) : ""
            addLine("→ dead letters \(verb) to \(target)\(through)\(delay)", depth: depth, opens: target, isQueue: true)
            if depth < Self.maxDepth, !ancestors.contains(target) {
                addDeadLetterRoutes(of: target, depth: depth + 1, ancestors: ancestors + [target])
            }
        }
    }
}

/// Reads a queue's ``QueuePath`` from the broker, and stores its lines in the Queues panel.
struct ReadPath: PanelRequest {
    let queue: QueueID
    let consumers: [ConsumerInfo]

    private func read(_ endpoint: any Inspecting) async throws(EndpointError) -> QueuePath {
        let topology = try await endpoint.reader.topology(of: queue.vhost)
        var publishers: [ExactName: [ChannelDetails]] = [:]
        // Build the path once without publishers, to learn which exchanges to request them for.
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
            // Drop the answer if another queue's path has been requested meanwhile.
            context.post([QueuesPanel.change { if $0.path?.queue == queue { $0.path?.lines = result } }])
        }
    }
}
