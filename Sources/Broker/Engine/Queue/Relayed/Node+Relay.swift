internal import WarrenAMQP

/// Accepts relays, the connections through which other nodes' clients use queues on this node.
extension Node {
    /// Opens a connection for a client of another node that uses queues here. That node has already authenticated the
    /// client.
    func acceptRelay(for client: RelayClient, in host: VirtualHost) -> Connection {
        lastConnection += 1
        // `isFromThisMachine` only restricts who may log in, and a relay does not log in.
        let connection = Connection(
            id: ConnectionID(lastConnection), node: self, peer: client.peer, local: client.local, virtualHost: host,
            isFromThisMachine: true, isRelay: true)
        // A relay has no handshake, so set what the handshake would have negotiated. A `channelMax` of 0 means no
        // limit.
        connection.user = client.user
        connection.frameMax = Limits.frameMax
        connection.channelMax = 0
        // Without this capability, the other node would not be told when a consumer is cancelled here.
        connection.clientProperties = ["capabilities": .table(["consumer_cancel_notify": .boolean(true)])]
        connection.phase = .open
        connections[connection.id] = connection
        watchDeliveryAcks()
        return connection
    }
}
