internal import WarrenAMQP
internal import WarrenManagementModel

/// The permissions and limits of a connection's user. The client's own node checks them; a relay is not checked again.
extension Connection {
    /// What the user may do in the connection's vhost now.
    var rights: Rights {
        if let knownRights, knownRights.version == node.topology.settingsVersion { return knownRights }
        let rights = Rights(of: user, in: virtualHost, node: node)
        knownRights = rights
        return rights
    }

    /// Throws unless the user may open another connection to a vhost.
    func checkOpening(_ host: VirtualHost) throws(ProtocolException) {
        let refusal = "access to vhost '\(host.name)' refused for user '\(user)'"
        guard node.permission(of: user, in: host) != nil else { throw ProtocolException(.notAllowed, refusal) }
        if let limit = node.reachedLimit(ClientCounts.Key(.vhostConnections, host.name)) {
            throw ProtocolException(.notAllowed, "\(refusal): connection limit (\(limit)) is reached")
        }
        if let limit = node.reachedLimit(ClientCounts.Key(.userConnections, user)) {
            throw ProtocolException(
                .notAllowed, "connection refused for user '\(user)': user connection limit (\(limit)) is reached")
        }
    }

    /// Throws unless the user may open another channel.
    func checkChannelLimit() throws(ProtocolException) {
        // A relay's channels are checked by the client's own node.
        guard !isRelay, let limit = node.reachedLimit(ClientCounts.Key(.userChannels, user)) else { return }
        throw ProtocolException(
            .notAllowed,
            "number of channels opened for user '\(user)' has reached the maximum allowed user limit of (\(limit))")
    }

    /// Throws unless the user may publish with this exchange and routing key. To skip repeated checks, `route`
    /// remembers the last connection that passed, until the settings or the topology change.
    @inline(__always)
    func checkPublish(_ publish: PublishMethod, on route: CachedRoute?) throws(ProtocolException) {
        let isAlreadyAuthorized = route?.lastAuthorizedConnection == id
        // A relayed publish has been checked by the client's own node.
        if isAlreadyAuthorized || isRelay { return }
        let rights = rights
        if !rights.publishesAnywhere {
            try rights.checkPublish(
                to: String(decoding: publish.exchange, as: UTF8.self),
                key: String(decoding: publish.routingKey, as: UTF8.self))
        }
        route?.lastAuthorizedConnection = id
    }

    /// Throws unless the user may also publish with the routing keys in a message's `CC` and `BCC` headers.
    func checkPublish(copies: [[UInt8]], on route: CachedRoute) throws(ProtocolException) {
        try rights.checkPublish(to: route.exchange.name, copies: copies.map { String(decoding: $0, as: UTF8.self) })
    }

    /// Updates the node's counts of connections and channels, after this connection or one of its channels has opened
    /// or closed. `counted` holds what the connection has contributed to them so far.
    func recount(isOpen: Bool = true) {
        // A relay stands for a client of another node, which counts that client itself.
        guard !isRelay else { return }
        let current = isOpen ? (connections: 1, channels: channels.count) : (connections: 0, channels: 0)
        let connectionChange = current.connections - counted.connections
        node.count(connectionChange, for: ClientCounts.Key(.vhostConnections, virtualHost.name))
        node.count(connectionChange, for: ClientCounts.Key(.userConnections, user))
        node.count(current.channels - counted.channels, for: ClientCounts.Key(.userChannels, user))
        counted = current
    }
}
