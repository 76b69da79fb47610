import Foundation
package import WarrenManagementModel
import WarrenTopology

/// Tells whether any node has let a client log in over AMQP 1.0 since it started.
package protocol LoginCounting: Sendable {
    /// False also if the user may not ask.
    func hasHadAMQP10Logins() async throws(EndpointError) -> Bool
}

/// Finds out from a queue's clients over which protocols its messages were published. Most messages do not show it.
extension OtherProtocol {
    struct Use: Hashable, Sendable {
        /// The protocols that cannot be ruled out.
        var suspected: Set<OtherProtocol> = []
        /// Those of them for which there is evidence, so that the messages stay unless the user accepts the lost fields.
        var evident: Set<OtherProtocol> = []

        mutating func add(_ found: OtherProtocol, isEvident: Bool) {
            suspected.insert(found)
            if isEvident { evident.insert(found) }
        }
    }

    /// What AMQP 1.0 connections have to do with some queues and exchanges.
    private enum Links { case none, possible, publishing }

    /// At most this many queues are asked whether they have had an AMQP 0-9-1 client.
    private static let maxAskedQueues = 20
    private static let statisticsPollInterval: Duration = .seconds(1)

    /// Like ``use(feeding:in:areQueues:at:known:)``, but it also thinks of AMQP 1.0 clients that have gone.
    static func use(ofQueue id: QueueID, at endpoint: any Inspecting, known: VhostTopology?) async throws(EndpointError)
        -> Use
    {
        guard try await endpoint.capabilities().has(.convertsOtherProtocols) else { return Use() }
        var (found, hasHadLogins) = try await concurrently { () throws(EndpointError) in
            try await use(feeding: [id.name], in: id.vhost, areQueues: true, at: endpoint, known: known)
        } and: { () throws(EndpointError) in
            try await (endpoint as? any LoginCounting)?.hasHadAMQP10Logins() ?? false
        }
        guard hasHadLogins, !found.evident.contains(.amqp10) else { return found }
        let topology = if let known { known } else { try await endpoint.reader.topology(of: id.vhost) }
        if try await hasMessagesOfUnknownClients(id, in: topology, at: endpoint) { found.add(.amqp10, isEvident: true) }
        return found
    }

    /// Whether a queue has messages, although no AMQP 0-9-1 client is known of it or of the queues that feed it.
    private static func hasMessagesOfUnknownClients(
        _ id: QueueID, in topology: VhostTopology, at endpoint: any Inspecting
    )
        async throws(EndpointError) -> Bool
    {
        let broker = try await endpoint.capabilities()
        let origins = topology.upstream(of: [id.name], areQueues: true).queues.subtracting([id.name.exact]).sorted()
        let ids = [id] + origins.prefix(maxAskedQueues).map { QueueID(vhost: id.vhost, name: $0.wrappedValue) }
        // The statistics count a publish before they count its message, and both within two intervals.
        let deadline = ContinuousClock.now + broker.refreshInterval * 2
        while true {
            let answers = await SharedReads.use(nil) {
                await ids.mapAtOnce { id throws(EndpointError) in
                    try await endpoint.reader.existingQueue(id, with: .statistics)
                }
            }
            let queues = try answers.map { answer throws(EndpointError) in try answer.get() }
            if queues.contains(where: { $0?.hasKnownAMQP091Client == true }) { return false }
            if queues[0]?.messages ?? 0 > 0 { return try await endpoint.overview().countsMessages }
            let isEmpty = try await endpoint.reader.queue(id, with: .counts).messages == 0
            let isCountCurrent = queues[0]?.type == .classic
            if isEmpty && isCountCurrent { return false }
            guard .now < deadline else { return false }
            do { try await Task.sleep(for: statisticsPollInterval) } catch { throw .cancelled }
        }
    }

    /// The maximum number of AMQP 1.0 connections whose links are fetched. If there are more, Warren assumes that one
    /// of them feeds the queue or exchange in question.
    private static let maxAskedConnections = 20

    /// The protocols other than AMQP 0-9-1 over which messages may have reached these queues or exchanges. They are
    /// inferred from the clients that use them, or that use any queue or exchange upstream of them. Only RabbitMQ is
    /// checked; for another broker the result is empty.
    ///
    /// - Parameters:
    ///   - areQueues: Whether `sources` are the names of queues, rather than of exchanges.
    ///   - known: The vhost's topology, if the caller has already read it.
    static func use(
        feeding sources: [String], in vhost: String, areQueues: Bool, at endpoint: any Inspecting,
        known: VhostTopology? = nil
    ) async throws(EndpointError) -> Use {
        guard try await endpoint.capabilities().has(.convertsOtherProtocols) else { return Use() }
        let connections = try await connectionsOfOtherProtocols(in: vhost, at: endpoint)
        func isMQTTQueue(_ name: String) -> Bool { QueueInfo(vhost: vhost, name: name).mqttClient != nil }
        var found = Use()
        // The queue of an MQTT subscriber can hold messages even if no MQTT client is connected now.
        if areQueues, sources.contains(where: isMQTTQueue) { found.add(.mqtt, isEvident: true) }
        guard !connections.isEmpty else { return found }
        let topology = if let known { known } else { try await endpoint.reader.topology(of: vhost) }
        let upstream = topology.upstream(of: sources, areQueues: areQueues)
        // The management API does not report which exchange MQTT clients use, so it may be any topic exchange.
        let hasTopic = upstream.exchanges.contains { topology.exchange($0.wrappedValue)?.type == "topic" }
        let hasMQTTQueue = upstream.queues.contains { isMQTTQueue($0.wrappedValue) }
        let mayHaveMQTTPublisher = hasTopic && connections.contains(where: \.isMQTT)
        if hasMQTTQueue || mayHaveMQTTPublisher { found.add(.mqtt, isEvident: false) }
        let hasStreamClient = connections.contains { $0.protocol == "stream" }
        if hasStreamClient, sources.contains(where: { topology.behaviour(of: $0.exact)?.queue.type == .stream }) {
            found.add(.stream, isEvident: false)
        }
        let links = try await links(of: connections.filter(\.hasSessions), to: upstream, at: endpoint)
        if links != .none { found.add(.amqp10, isEvident: links == .publishing) }
        return found
    }

    /// The AMQP 1.0, MQTT and stream connections of a vhost.
    private static func connectionsOfOtherProtocols(in vhost: String, at endpoint: any Inspecting)
        async throws(EndpointError) -> [ConnectionInfo]
    {
        do throws(EndpointError) {
            return try await endpoint.reader.connections(in: vhost).filter {
                $0.hasSessions || $0.isMQTT || $0.protocol == "stream"
            }
        } catch let error where error.isRefusal {
            // The user may not list connections. The messages themselves are still checked.
            return []
        }
    }

    /// Whether one of these AMQP 1.0 connections has a link to an upstream queue or exchange. If their links cannot be
    /// read, or there are too many connections to ask, such a link is possible.
    private static func links(
        of connections: [ConnectionInfo], to upstream: (queues: Set<ExactName>, exchanges: Set<ExactName>),
        at endpoint: any Inspecting
    ) async throws(EndpointError) -> Links {
        if connections.isEmpty { return .none }
        guard let inspecting = endpoint as? any SessionInspecting, try await endpoint.capabilities().has(.sessions),
            connections.count <= maxAskedConnections
        else { return .possible }
        var links = Links.none
        for connection in connections {
            do throws(EndpointError) {
                let sessions = try await inspecting.sessions(connection: connection.name)
                let publishers = sessions.flatMap(\.incoming).filter { mayLead($0, to: upstream) }
                // A link without an address may lead anywhere, so it is no evidence.
                if publishers.contains(where: { !mayLead($0, to: ([], [])) }) { return .publishing }
                let hasConsumer = sessions.flatMap(\.outgoing).contains { mayLead($0, to: upstream) }
                if hasConsumer || !publishers.isEmpty { links = .possible }
            } catch .notFound {
                // The connection has closed since it was listed.
            } catch let error where error.isRefusal {
                return .possible
            }
        }
        return links
    }

    /// Whether a link may be attached to one of the `upstream` queues or exchanges. Its address is normally
    /// /queues/NAME or /exchanges/NAME (RabbitMQ, "AMQP 1.0"). A link with any other address, or with none, may lead
    /// anywhere.
    private static func mayLead(
        _ link: SessionInfo.Link, to upstream: (queues: Set<ExactName>, exchanges: Set<ExactName>)
    ) -> Bool {
        if let queue = link.queue { return upstream.queues.contains(queue.exact) }
        let parts = (link.address ?? "").split(separator: "/", omittingEmptySubsequences: false)
        // The address begins with a slash, so the first part is empty.
        guard parts.count > 2, let name = String(parts[2]).removingPercentEncoding, !name.isEmpty else { return true }
        switch parts[1] {
        case "queues": return upstream.queues.contains(name.exact)
        case "exchanges": return upstream.exchanges.contains(name.exact)
        default: return true
        }
    }
}

extension QueueInfo {
    /// RabbitMQ counts only the publishes of AMQP 0-9-1, and only its consumers have a channel.
    fileprivate var hasKnownAMQP091Client: Bool {
        if self.messageStats?.publish?.value ?? 0 > 0 { return true }
        return (self.consumerDetails ?? []).contains { consumer in
            consumer.channelDetails?.name?.isEmpty == false && !consumer.isWarrensOwn
        }
    }
}
