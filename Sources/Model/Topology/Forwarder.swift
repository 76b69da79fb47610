import Foundation
package import WarrenManagementModel

/// A shovel or a federation link: a client inside the broker that consumes at one end and publishes at the other.
package struct Forwarder: Hashable, Sendable {
    package enum Kind: Sendable { case shovel, exchangeLink, queueLink }

    /// The queue or exchange at one end.
    package struct End: Hashable, Sendable {
        /// The host in this end's URI; nil if the URI has none, which means this broker. A named host could also be
        /// this broker, but the management API cannot tell.
        package var host: String?
        package var id: ObjectID
        package var isQueue: Bool
        /// If this end is an exchange, the routing key that is used there; nil if each message keeps its own.
        package var key: String?

        /// Whether it is known to be on this broker.
        package var isLocal: Bool { host == nil }

        /// For example "queue orders" or "exchange events on mq.example".
        package var title: String { "\(isQueue ? "queue" : "exchange") \(id.name)" + (host.map { " on \($0)" } ?? "") }
    }

    package let kind: Kind
    /// The vhost and name of the shovel, or of the federation link's upstream. The vhost is empty for a static shovel.
    package let id: ObjectID
    /// The ID of the federation link, which is made from its two ends (``FederationLink/identity``). Nil for a shovel,
    /// and for a link that the broker does not list.
    package private(set) var linkIdentity: ObjectID?
    /// The ends that it consumes from and publishes to. Each is nil if the broker does not report it.
    package let source: End?
    package let destination: End?
    /// Whether it is connected at both ends; nil if its state is not known.
    package let isConnected: Bool?
    /// The value of the runtime parameter that defines it, without passwords; nil if the user may not read that.
    private let definition: [String: JSONValue]?

    /// Creates the forwarder of a shovel that the broker lists, or that a parameter defines.
    package init(_ shovel: ShovelInfo) {
        kind = .shovel
        id = ObjectID(vhost: shovel.vhost ?? "", name: shovel.name)
        source = End(shovel.source)
        destination = End(shovel.destination)
        let connectedStates = ["running", "flow", "blocked"]
        isConnected = shovel.state.map { connectedStates.contains($0) }
        definition = shovel.definition
    }

    /// Creates the forwarder of a federation link. `upstream` is the value of the upstream's parameter.
    package init(_ link: FederationLink, upstream: [String: JSONValue]? = nil) {
        let isQueue = link.type == "queue"
        kind = isQueue ? .queueLink : .exchangeLink
        id = ObjectID(vhost: link.vhost, name: link.upstream)
        source = link.uri.flatMap {
            End(link.upstreamResource ?? link.resource, isQueue: isQueue, at: $0, defaultVhost: link.vhost)
        }
        destination = End(id: ObjectID(vhost: link.vhost, name: link.resource), isQueue: isQueue)
        linkIdentity = link.identity
        isConnected = link.status.map { $0 == "running" }
        definition = upstream
    }

    /// Creates the federation link that an exchange's policy implies, for a broker that does not list its links.
    init(federating exchange: ObjectID, from name: String, upstream: [String: JSONValue]?) {
        kind = .exchangeLink
        id = ObjectID(vhost: exchange.vhost, name: name)
        source = nil
        destination = End(id: exchange, isQueue: false)
        isConnected = nil
        definition = upstream
    }

    /// For example "shovel bridge" or "federation link from lyon to exchange events".
    package var title: String {
        kind == .shovel ? "shovel \(id.name)" : "federation link from \(id.name) to \(destination?.title ?? "")"
    }

    /// "on-confirm", "on-publish" or "no-ack"; nil if its definition is not known.
    package var ackMode: String? { definition.map { $0["ack-mode"]?.stringValue ?? "on-confirm" } }

    /// The protocol with which a shovel publishes: "amqp091", "amqp10" or "local". Nil if its definition is not known.
    package var destinationProtocol: String? { definition.map { $0["dest-protocol"]?.stringValue ?? "amqp091" } }

    /// Whether this shovel declares the queue at `end` if it is missing. It does unless its definition marks that end
    /// as predeclared. False if the end is an exchange.
    package func declares(_ end: End) -> Bool {
        let predeclaredKey = end == source ? "src-predeclared" : "dest-predeclared"
        return end.isQueue && definition?[predeclaredKey] != true
    }

    /// Whether its backlog is deleted when it stops gracefully; nil if that is not known.
    ///
    /// A forwarder that reads from an exchange uses a queue of its own. A shovel's queue is exclusive, and a link
    /// deletes its queue unless the upstream says otherwise (RabbitMQ, "Federation Reference":
    /// `resource-cleanup-mode`).
    package var deletesBacklog: Bool? {
        switch kind {
        case .shovel: source.map { !$0.isQueue }
        case .queueLink: false
        case .exchangeLink: definition.map { $0["resource-cleanup-mode"] != "never" }
        }
    }

    /// Whether it is known to publish directly to a queue or an exchange of this broker.
    package func publishes(to id: ObjectID, isQueue: Bool) -> Bool {
        guard let destination else { return false }
        return destination.isLocal && destination.id == id && destination.isQueue == isQueue
    }

    /// Whether it is known to consume a queue of this broker.
    package func consumes(_ queue: QueueID) -> Bool {
        guard let source, source.isLocal else { return false }
        if source.isQueue { return source.id == queue }
        // The source is an exchange. A federation link consumes from a queue of its own in that exchange's vhost.
        let upstream = source.id
        guard kind == .exchangeLink, let downstream = destination?.id else { return false }
        guard queue.vhost.exact == upstream.vhost.exact else { return false }
        // RabbitMQ names the queue after both exchanges, with the cluster's name between them.
        return queue.name.hasPrefix("federation: \(upstream.name) -> ") && queue.name.hasSuffix(":\(downstream.name)")
    }
}

extension Forwarder.End {
    /// Creates an end whose host and vhost come from a URI of the form `scheme://user:password@host/vhost`. Returns nil
    /// if the URI cannot be parsed.
    fileprivate init?(_ name: String, isQueue: Bool, at uri: String, defaultVhost: String) {
        // If there are several URIs, they are nodes of one cluster, so the first is enough.
        guard let parts = uri.prefixMatch(of: #/\w+://(?:[^/]*@)?(?<host>[^/?,]*)(?:/(?<vhost>[^?,]+))?/#) else {
            return nil
        }
        let vhost = parts.vhost?.removingPercentEncoding ?? defaultVhost
        self.init(
            host: parts.host.isEmpty ? nil : String(parts.host), id: ObjectID(vhost: vhost, name: name),
            isQueue: isQueue)
    }

    /// Converts one end of a shovel. Returns nil if it lacks a valid URI, or names neither a queue nor an exchange.
    fileprivate init?(_ end: ShovelInfo.End) {
        var end = end
        // An AMQP 1.0 address is /queues/NAME, /exchanges/NAME or /exchanges/NAME/KEY (RabbitMQ, "AMQP 1.0").
        let address = (end.address ?? "").split(separator: "/").compactMap(\.removingPercentEncoding)
        if address.count == 2, address[0] == "queues" { end.queue = address[1] }
        if address.count >= 2, address[0] == "exchanges" {
            end.exchange = address[1]
            end.key = address.dropFirst(2).first
        }
        // The default exchange delivers to the queue that the key names.
        if end.exchange == "", end.queue == nil { end.queue = end.key }
        guard let name = end.queue ?? end.exchange, let uri = end.uri else { return nil }
        // If the URI names no vhost, a shovel uses "/" and not its own vhost, unlike a federation link
        // (docs/findings/shovel-uri-ignores-its-vhost.sh).
        self.init(name, isQueue: end.queue != nil, at: uri, defaultVhost: "/")
        key = isQueue ? nil : end.key
    }
}

extension FederationLink {
    /// An ID that is made from the link's two ends, because a link has no name. It stays the same when the link moves
    /// to another node.
    package var identity: ObjectID {
        var upstreamSuffix = ""
        if let upstreamResource, upstreamResource != resource { upstreamSuffix = " (\(upstreamResource))" }
        return ObjectID(vhost: vhost, name: "\(type) \(resource) from \(upstream)\(upstreamSuffix)")
    }
}

extension RoutingTable {
    /// The queues that a forwarder's messages reach. Nil if its destination is on another broker, is a missing
    /// exchange, or is in a vhost that this table does not have.
    package func route(of forwarder: Forwarder) -> Route? {
        guard let end = forwarder.destination, end.isLocal else { return nil }
        // A forwarder publishes to a queue through the default exchange, with the queue's name as the key.
        let exchange = end.isQueue ? ObjectID(vhost: end.id.vhost, name: "") : end.id
        let key = end.isQueue ? end.id.name : end.key
        guard exchanges[exchange] != nil else { return nil }
        // Without a fixed key, each message keeps its own, so any key is possible.
        guard let key else { return route(from: exchange, keys: nil) }
        return route(from: exchange, keys: [RoutingKey(key.utf8)])
    }
}
