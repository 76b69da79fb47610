/// A node's objects, in an order that is the same in every run.
extension Node {
    /// Number of open connections, without relays.
    var openConnectionCount: Int {
        connections.values.reduce(0) { $0 + ($1.phase == .open && !$1.isRelay ? 1 : 0) }  // order-free: a sum
    }

    /// Virtual hosts in the order of their names.
    var sortedVirtualHosts: [VirtualHost] { virtualHosts.sortedValues }

    /// Connections of clients of this node, from the oldest to the youngest.
    var clientConnections: [Connection] { sortedConnections.filter { !$0.isRelay } }

    /// Connections from the oldest to the youngest.
    var sortedConnections: [Connection] { connections.values.sorted { $0.id < $1.id } }

    /// The vhost of a connection until `connection.open` chooses one. If "/" is deleted, an empty one stands in that no
    /// client can open.
    var defaultVirtualHost: VirtualHost { virtualHosts["/"] ?? VirtualHost(name: "/") }

    /// The channel that the reference names; nil if it has been closed since.
    func channel(_ reference: ChannelReference) -> Channel? {
        connections[reference.connection]?.channel(reference)
    }
}
