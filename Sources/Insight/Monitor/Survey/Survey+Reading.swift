import WarrenDiagnosis
import WarrenManagementModel

extension Survey {
    /// After this time a round reads no more single objects, so that its answers reach the screen.
    private static let maxRequestTime = Duration.seconds(2)

    /// Reads the lists that are due and then the single objects, one after the other.
    /// - Throws: Only if the broker does not answer. A refusal is a reading too.
    func read(_ call: Query.Call, tick: Duration) async throws(EndpointError) -> Round {
        var (survey, round) = (self, Round())
        let (start, due) = (call.now(), due(at: call.now(), tick: tick))
        for source in Source.allCases {
            guard due.contains(source) || source == .settings && survey.isScreened && !isScreened else { continue }
            let began = call.now()
            do throws(EndpointError) {
                let reading = try await survey.read(source, at: call.endpoint)
                if case .overview(let overview)? = reading { survey.isScreened = overview.hasManyQueues }
                if reading == nil { round.absent.insert(source) }
                round.readings.append((reading ?? source.empty, call.now()))
            } catch let error where !error.isUnanswered && error != .cancelled {
                if source == .queues { round.queuesError = error }
                round.readings.append((.failed(source, reason: error.message), call.now()))
            }
            round.replyTimes[source] = call.now() - began
        }
        if let alarms = try await Self.alarms(at: call.endpoint) { round.readings.append((alarms, call.now())) }
        let deadline = max(start, call.now()) + Self.maxRequestTime
        for request in requests where call.now() < deadline {
            do throws(EndpointError) {
                round.readings.append((try await Self.answer(request, at: call.endpoint), call.now()))
            } catch let error where !error.isUnanswered && error != .cancelled {
                round.readings.append((.unanswered(request), call.now()))
            }
        }
        return round
    }

    /// Nil for a list that this broker does not have.
    private func read(_ source: Source, at endpoint: any Inspecting) async throws(EndpointError) -> Reading? {
        let broker = try await endpoint.capabilities()
        let rabbitMQ = broker.product == .rabbitMQ ? endpoint as? any Surveying : nil
        switch source {
        case .overview: return .overview(try await endpoint.overview())
        // The monitor's model of the cluster has them.
        case .nodes: return nil
        case .vhosts: return .vhosts(try await endpoint.vhosts())
        case .queues where !isScreened: return .queues(try await endpoint.everyQueue(vhost: nil, withStatistics: true))
        case .queues:
            if let counts = try await (endpoint as? any QueueCounting)?.census(vhost: nil) {
                return .counts(counts.entries)
            }
            return .counts(try await Self.counts(at: endpoint))
        case .settings: return .settings(try await endpoint.everyQueue(vhost: nil))
        case .policies: return .policies(try await endpoint.allPolicies(vhost: nil))
        case .exchanges: return .exchanges(try await endpoint.everyExchange(vhost: nil))
        case .bindings: return .bindings(try await endpoint.bindings(.all(vhost: nil)))
        case .connections: return .connections(try await endpoint.everyConnection(vhost: nil))
        case .consumers: return .consumers(try await endpoint.consumers(vhost: nil))
        case .channels: return .channels(try await endpoint.everyChannel(vhost: nil))
        case .limits:
            guard let settings = endpoint as? any Configuring else { return nil }
            let vhosts = try await settings.settings([.vhostLimit], vhost: nil, name: nil).vhostLimits
            // Only an administrator may read the limits of users.
            guard broker.hasUserLimits, broker.user?.has(.administrator) != false else {
                return .limits(vhosts: vhosts, users: [])
            }
            if let rabbitMQ { return .limits(vhosts: vhosts, users: try await rabbitMQ.userLimits()) }
            return .limits(
                vhosts: vhosts, users: try await settings.settings([.userLimit], vhost: nil, name: nil).userLimits)
        case .shovels:
            return try await Self.ofPlugin("shovel", at: endpoint) { plugin throws(EndpointError) in
                .shovels(try await plugin.shovels())
            }
        case .federationLinks:
            return try await Self.ofPlugin("federation-upstream", at: endpoint) { plugin throws(EndpointError) in
                .federationLinks(try await plugin.federationLinks())
            }
        case .streamReaders: return try await rabbitMQ?.streamReaders().map(Reading.streamReaders)
        case .streamPublishers: return try await rabbitMQ?.streamPublishers().map(Reading.streamPublishers)
        }
    }

    /// Nil if the list of nodes has them, or if the broker refuses them too: the nodes are reported as not checked then.
    private static func alarms(at endpoint: any Inspecting) async throws(EndpointError) -> Reading? {
        let broker = try await endpoint.capabilities()
        guard broker.product == .rabbitMQ, broker.user?.has(.monitoring) == false,
            let rabbitMQ = endpoint as? any Surveying
        else { return nil }
        do throws(EndpointError) {
            return .alarms(try await rabbitMQ.alarmedNodes().map { NodeReport($0, state: .running) })
        } catch let error where !error.isUnanswered {
            return nil
        }
    }

    /// A missing management plugin is a gap only if there are parameters for it.
    private static func ofPlugin(
        _ component: String, at endpoint: any Inspecting,
        _ read: (any Forwarding) async throws(EndpointError) -> Reading
    ) async throws(EndpointError) -> Reading? {
        let broker = try await endpoint.capabilities()
        guard broker.forwardsMessages, let plugin = endpoint as? any Forwarding else { return nil }
        do throws(EndpointError) {
            return try await read(plugin)
        } catch .refused(let resource, let reason) {
            guard broker.user?.has(.policymaker) != false,
                try await (endpoint as? any Configuring)?.runtimeParameters(vhost: nil).contains(where: {
                    $0.component == component
                }) == true
            else { return nil }
            throw .refused(resource, reason: reason)
        }
    }

    /// The counts of all queues from their pages, of which only one is in memory at a time.
    private static func counts(at endpoint: any Inspecting) async throws(EndpointError) -> [QueueCounts.Entry] {
        var entries: [QueueCounts.Entry] = []
        var request = QueuePageRequest(pageSize: EndpointCapabilities.largestPage)
        while true {
            let page = try await endpoint.queues(request)
            guard page.page == request.page else { return entries }
            entries += page.items.map { queue in
                var entry = QueueCounts.Entry(
                    queue.id, type: queue.type, ready: queue.messagesReady,
                    unacknowledged: queue.messagesUnacknowledged,
                    consumers: queue.consumers)
                let stats = queue.messageStats
                (entry.total, entry.delivered) = (queue.messages, stats?.deliverGet?.value)
                entry.settled = stats.map {
                    [$0.ack, $0.deliverNoAck, $0.getNoAck].reduce(0) { $0 &+ ($1?.value ?? 0) }
                }
                return entry
            }
            if page.items.isEmpty || entries.count >= page.filteredCount { return entries }
            request.page += 1
        }
    }

    private static func answer(_ request: Request, at endpoint: any Inspecting) async throws(EndpointError) -> Reading {
        guard try await endpoint.capabilities().product == .rabbitMQ, let rabbitMQ = endpoint as? any Surveying else {
            guard case .queue(let id) = request else { return .unanswered(request) }
            return .queue(try await endpoint.queue(vhost: id.vhost, name: id.name), past: nil)
        }
        switch request {
        case .queue(let id):
            let (queue, past) = try await rabbitMQ.queueWithPast(id)
            return .queue(queue, past: past)
        case .channelPast(let name): return .channelPast(name, try await rabbitMQ.past(ofChannel: name))
        case .vhostPast(let name): return .vhostPast(name, try await rabbitMQ.past(ofVhost: name))
        case .userConnections(let user): return .userConnections(user, try await rabbitMQ.connections(ofUser: user))
        case .links(let name): return .links(connection: name, Link.all(in: try await endpoint.sessions(of: name)))
        }
    }
}

extension Overview {
    /// Whether the queues fill more than one page.
    var hasManyQueues: Bool { objectTotals.queues ?? 0 > EndpointCapabilities.largestPage }
}

extension Source {
    /// The reading of a broker that does not have this list.
    fileprivate var empty: Reading {
        switch self {
        case .limits: .limits(vhosts: [], users: [])
        case .shovels: .shovels([])
        case .federationLinks: .federationLinks([])
        case .streamReaders: .streamReaders([])
        case .streamPublishers: .streamPublishers([])
        default: .failed(self, reason: "the broker does not provide this list")
        }
    }
}
