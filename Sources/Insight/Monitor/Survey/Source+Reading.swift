import WarrenDiagnosis
import WarrenManagementModel

extension Source {
    /// Reads all pages of the list. Returns nil if this broker does not have it.
    func read(at endpoint: any Inspecting) async throws(EndpointError) -> Reading? {
        let broker = try await endpoint.capabilities()
        let rabbitMQ = broker.has(.keptCounters) ? endpoint as? any Surveying : nil
        switch self {
        case .overview: return .overview(try await endpoint.overview())
        // The nodes are not read here, because the diagnosis gets them from the monitor's model of the cluster.
        case .nodes: return nil
        case .alarms:
            let nodes = try await (endpoint as? any Surveying)?.alarmedNodes()
            return nodes.map { nodes in .alarms(nodes.map { NodeReport($0, state: .running) }) }
        case .vhosts: return .vhosts(try await endpoint.reader.vhosts())
        case .queues:
            let census = try await (endpoint as? any QueueCounting)?.census(vhost: nil)
            if let census {
                let entriesSortedByID = CountedQueues(census).counts.entries
                return .counts(entriesSortedByID)
            }
            return .counts(try await endpoint.reader.noting(ListGaps()).queueCounts())
        case .settings: return .settings(try await endpoint.reader.noting(ListGaps()).queueOutlines())
        case .policies: return .policies(try await endpoint.reader.policies(in: nil))
        case .exchanges: return .exchanges(try await endpoint.reader.noting(ListGaps()).exchanges(in: nil))
        case .bindings: return .bindings(try await endpoint.reader.bindings(.all(vhost: nil)))
        case .connections: return .connections(try await endpoint.reader.noting(ListGaps()).connections(in: nil))
        case .consumers: return .consumers(try await endpoint.reader.consumers(in: nil))
        case .channels: return .channels(try await endpoint.reader.noting(ListGaps()).channels(in: nil))
        case .limits: return try await Self.readLimits(at: endpoint, broker, rabbitMQ: rabbitMQ)
        case .shovels:
            return try await Self.readPluginList("shovel", at: endpoint) { plugin throws(EndpointError) in
                .shovels(try await plugin.shovels())
            }
        case .federationLinks:
            return try await Self.readPluginList("federation-upstream", at: endpoint) { plugin throws(EndpointError) in
                .federationLinks(try await plugin.federationLinks())
            }
        case .streamReaders: return try await rabbitMQ?.streamReaders().map(Reading.streamReaders)
        case .streamPublishers: return try await rabbitMQ?.streamPublishers().map(Reading.streamPublishers)
        case .logins: return try await rabbitMQ?.refusedLogins().map(Reading.logins)
        case .certificates:
            return try await rabbitMQ?.certificates(expiringWithinDays: Diagnosis.certificateNoticeDays).map(
                Reading.certificates)
        }
    }

    /// Reads the limits of the vhosts, and those of the users if this user may. Returns nil if the endpoint has no
    /// settings.
    private static func readLimits(
        at endpoint: any Inspecting, _ broker: EndpointCapabilities, rabbitMQ: (any Surveying)?
    ) async throws(EndpointError) -> Reading? {
        guard let settings = endpoint as? any Configuring else { return nil }
        let vhosts = try await settings.settings([.vhostLimit], vhost: nil, name: nil).vhostLimits
        // Only an administrator may read the limits of users. A user whose tags are unknown may try.
        let mayBeAdministrator = broker.user?.has(.administrator) ?? true
        guard broker.has(.userLimits), mayBeAdministrator else {
            return .limits(vhosts: vhosts, users: [])
        }
        if let rabbitMQ { return .limits(vhosts: vhosts, users: try await rabbitMQ.userLimits()) }
        return .limits(
            vhosts: vhosts, users: try await settings.settings([.userLimit], vhost: nil, name: nil).userLimits)
    }

    /// Reads a list that a plugin provides. Returns nil if the broker does not have the plugin's API and does not
    /// appear to use the plugin.
    ///
    /// - Parameter component: The component of the runtime parameters that configure the plugin.
    /// - Throws: If the request fails, or if the API is missing although such parameters exist.
    private static func readPluginList(
        _ component: String, at endpoint: any Inspecting,
        _ read: (any Forwarding) async throws(EndpointError) -> Reading
    ) async throws(EndpointError) -> Reading? {
        let capabilities = try await endpoint.capabilities()
        guard capabilities.has(.forwarders), let plugin = endpoint as? any Forwarding else { return nil }
        do throws(EndpointError) {
            return try await read(plugin)
        } catch .refused(let resource, let reason) {
            // The plugin's API is missing. That is an error only if runtime parameters show that the plugin is in use,
            // and listing those requires the `policymaker` tag.
            let isKnownToLackTag = capabilities.user?.has(.policymaker) == false
            if isKnownToLackTag { return nil }
            let parameters = try await (endpoint as? any Configuring)?.runtimeParameters(vhost: nil) ?? []
            guard parameters.contains(where: { $0.component == component }) else { return nil }
            throw .refused(resource, reason: reason)
        }
    }
}

extension DetailRequest {
    /// Reads the object for the diagnosis. Brokers other than RabbitMQ can only be asked for their nodes' counters, and
    /// for a queue without its past samples. Any other request to them yields `unanswered`.
    func read(at endpoint: any Inspecting) async throws(EndpointError) -> Reading {
        if self == .nodeCounters { return .nodeCounters(await (endpoint as? any NodeCounting)?.nodeCounters() ?? []) }
        if try await endpoint.capabilities().has(.keptCounters), let rabbitMQ = endpoint as? any Surveying,
            let reading = try await read(atRabbitMQ: rabbitMQ, endpoint)
        {
            return reading
        }
        guard case .queue(let id) = self else { return .unanswered(self) }
        return .queue(try await endpoint.queue(vhost: id.vhost, name: id.name), past: nil)
    }

    /// Reads the object with RabbitMQ's own API. Returns nil if that API has no answer, so that the caller falls back
    /// to the generic request.
    private func read(atRabbitMQ rabbitMQ: any Surveying, _ endpoint: any Inspecting) async throws(EndpointError)
        -> Reading?
    {
        switch self {
        case .queue(let id):
            guard try await endpoint.capabilities().keepsHistory else { return nil }
            let (queue, past) = try await rabbitMQ.queueWithPast(id)
            return .queue(queue, past: past)
        case .channel(let name): return .channel(try await endpoint.channel(name: name))
        case .channelPast(let name): return .channelPast(name, try await rabbitMQ.past(ofChannel: name))
        case .vhostPast(let name): return .vhostPast(name, try await rabbitMQ.past(ofVhost: name))
        case .nodePast(let name): return .nodePast(name, try await rabbitMQ.past(ofNode: name))
        case .writeAheadLog(let name):
            return await rabbitMQ.writeAheadLog(ofNode: name).map { .writeAheadLog(node: name, $0) }
        case .userConnections(let user): return .userConnections(user, try await rabbitMQ.connections(ofUser: user))
        case .channelCount(let name):
            return try await rabbitMQ.channelCount(ofConnection: name).map { .channelCount(connection: name, $0) }
        case .nodeCounters: return nil
        case .clusterID: return await Self.clusterID(at: endpoint).map(Reading.clusterID)
        case .links(let name): return .links(connection: name, Link.all(in: try await endpoint.sessions(of: name)))
        }
    }

    /// Nil if the ID cannot be read, whatever the reason: the diagnosis then recognises the cluster by other signs.
    static func clusterID(at endpoint: any Inspecting) async -> String? {
        // RabbitMQ logs a warning for each request that it refuses.
        guard (try? await endpoint.capabilities())?.user?.has(.policymaker) == true else { return nil }
        let name = GlobalParameter.clusterID
        let settings = try? await (endpoint as? any Configuring)?.settings([.globalParameter], vhost: nil, name: name)
        guard case .string(let id)? = settings?.globalParameters.first?.value else { return nil }
        return id
    }
}

extension Source {
    /// The reading that stands in for this list if the broker does not provide it: an empty list for an optional
    /// feature, and a failure for anything else.
    var empty: Reading {
        switch self {
        case .limits: .limits(vhosts: [], users: [])
        case .shovels: .shovels([])
        case .federationLinks: .federationLinks([])
        case .streamReaders: .streamReaders([])
        case .streamPublishers: .streamPublishers([])
        case .logins: .logins([])
        case .certificates: .certificates([])
        default: .failed(self, reason: "the broker does not provide this list")
        }
    }
}
