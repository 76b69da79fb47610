/// A node's objects, in an order that is the same in every run.
extension Node {
    /// Number of open connections, without relays.
    var openConnectionCount: Int {
        // order-free: a count is the same in any order.
        connections.values.count { $0.phase == .open && !$0.isRelay }
    }

    /// The connections of this node's own clients, oldest first.
    var clientConnections: [Connection] { sortedConnections.filter { !$0.isRelay } }

    /// All connections, including relays, oldest first.
    var sortedConnections: [Connection] { connections.values.sorted { $0.id < $1.id } }

    /// The channel that the reference names; nil if it has been closed since.
    func channel(_ reference: ChannelReference) -> Channel? {
        connections[reference.connection]?.channel(reference)
    }
}
