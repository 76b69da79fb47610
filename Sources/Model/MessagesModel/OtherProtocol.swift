import Foundation
import WarrenAMQP
internal import WarrenManagementModel
import WarrenTopology

/// A protocol whose messages lose fields when they are read over AMQP 0-9-1, as seen on RabbitMQ 4.3 (RabbitMQ,
/// "Inter-protocol Property Conversions").
package enum OtherProtocol: CaseIterable, Sendable {
    case amqp10, mqtt, stream

    /// A sentence that tells the user which fields a message of this protocol loses when it is moved or saved.
    var warning: String {
        // Stream clients encode their messages as AMQP 1.0.
        let fields =
            self == .mqtt
            ? "its expiry time and repeated user properties"
            : "subject, to, absolute-expiry-time, group-sequence, reply-to-group-id, the types of its ids and the "
                + "milliseconds of its timestamps"
        let name =
            switch self {
            case .mqtt: "MQTT"
            case .amqp10: "AMQP 1.0"
            case .stream: "the stream protocol"
            }
        return "A message that was published over \(name) loses \(fields)."
    }

    /// The traces that RabbitMQ leaves in a converted message: prefixes of header names, or of the property `type`.
    static let markers: [(text: String, origin: OtherProtocol)] = [
        ("x-amqp-1.0", .amqp10), ("amqp-1.0", .amqp10), ("x-opt-", .amqp10), ("x-mqtt-", .mqtt),
        ("x-reply-to-topic", .mqtt),
    ]

    /// Detects the protocol that a message was published with from its ``markers``. Most converted messages have no
    /// marker, and give nil.
    init?(of message: ReadMessage) {
        // Any client may schedule a message, so that header is no marker.
        let headers = message.properties.headers?.pairs.map(\.name).filter { $0 != ReadMessage.deliveryTimeHeader }
        let names = (headers ?? []) + [message.properties.type ?? ""]
        guard let marker = Self.markers.first(where: { marker in names.contains { $0.hasPrefix(marker.text) } }) else {
            return nil
        }
        self = marker.origin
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
    static func usedByClients(
        feeding sources: [String], in vhost: String, areQueues: Bool, at endpoint: any Inspecting,
        known: VhostTopology? = nil
    ) async throws(EndpointError) -> Set<OtherProtocol> {
        guard try await endpoint.capabilities().has(.convertsOtherProtocols) else { return [] }
        let connections = try await connectionsOfOtherProtocols(in: vhost, at: endpoint)
        func isMQTTQueue(_ name: String) -> Bool { QueueInfo(vhost: vhost, name: name).mqttClient != nil }
        guard !connections.isEmpty else {
            // The queue of an MQTT subscriber can hold messages even if no MQTT client is connected now.
            let includesMQTTQueue = areQueues && sources.contains(where: isMQTTQueue)
            return includesMQTTQueue ? [.mqtt] : []
        }
        let topology = if let known { known } else { try await VhostTopology.read(vhost, at: endpoint) }
        let upstream = topology.upstream(of: sources, areQueues: areQueues)
        var protocols: Set<OtherProtocol> = []
        // The management API does not report which exchange MQTT clients use, so it may be any topic exchange.
        let hasTopic = upstream.exchanges.contains { topology.exchange($0.wrappedValue)?.type == "topic" }
        let hasMQTTQueue = upstream.queues.contains { isMQTTQueue($0.wrappedValue) }
        let mayHaveMQTTPublisher = hasTopic && connections.contains(where: \.isMQTT)
        if hasMQTTQueue || mayHaveMQTTPublisher { protocols.insert(.mqtt) }
        let hasStreamClient = connections.contains { $0.protocol == "stream" }
        if hasStreamClient, sources.contains(where: { topology.behaviour(of: $0.exact)?.queue.type == .stream }) {
            protocols.insert(.stream)
        }
        if try await hasLink(of: connections.filter(\.hasSessions), to: upstream, at: endpoint) {
            protocols.insert(.amqp10)
        }
        return protocols
    }

    /// The AMQP 1.0, MQTT and stream connections of a vhost.
    private static func connectionsOfOtherProtocols(in vhost: String, at endpoint: any Inspecting)
        async throws(EndpointError) -> [ConnectionInfo]
    {
        do throws(EndpointError) {
            return try await endpoint.everyConnection(vhost: vhost).filter {
                $0.hasSessions || $0.isMQTT || $0.protocol == "stream"
            }
        } catch let error where error.isRefusal {
            // The user may not list connections. The messages themselves are still checked.
            return []
        }
    }

    /// Whether one of these AMQP 1.0 connections may have a link to an upstream queue or exchange. If their links
    /// cannot be read, or there are too many connections to ask, such a link is assumed.
    private static func hasLink(
        of connections: [ConnectionInfo], to upstream: (queues: Set<ExactName>, exchanges: Set<ExactName>),
        at endpoint: any Inspecting
    ) async throws(EndpointError) -> Bool {
        let answerIfUnknown = !connections.isEmpty
        guard let inspecting = endpoint as? any SessionInspecting, try await endpoint.capabilities().has(.sessions)
        else { return answerIfUnknown }
        guard connections.count <= maxAskedConnections else { return answerIfUnknown }
        func leadsHere(_ link: SessionInfo.Link) -> Bool { mayLead(link, to: upstream) }
        for connection in connections {
            do throws(EndpointError) {
                let sessions = try await inspecting.sessions(connection: connection.name)
                if sessions.contains(where: { ($0.incoming + $0.outgoing).contains(where: leadsHere) }) { return true }
            } catch .notFound {
                // The connection has closed since it was listed.
            } catch let error where error.isRefusal {
                return true
            }
        }
        return false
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
