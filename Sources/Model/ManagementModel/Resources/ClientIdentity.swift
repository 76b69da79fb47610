/// What an operator needs to find the application behind a connection.
package struct ClientIdentity: Hashable, Sendable {
    /// The broker's name for the connection.
    package let connection: String
    /// The name that the client has given its connection. Without one, this is the name of its client library.
    package let name: String?
    package let user: String?
    package let host: String?

    package init(_ connection: ConnectionInfo) {
        self.connection = connection.name
        name = connection.client.given ?? connection.client.product
        user = connection.user
        host = connection.peerHost
    }

    /// Identifies the client of a channel by finding its connection in `connections`. If the connection is not listed,
    /// the channel's own details are used. Returns nil if the broker does not know the channel's connection yet.
    package init?(_ channel: ChannelDetails?, among connections: [ConnectionInfo]) {
        guard let channel, let connection = channel.connectionName ?? channel.name else { return nil }
        if let listedConnection = connections.first(where: { $0.name == connection }) {
            self.init(listedConnection)
        } else {
            self.init(connection, of: channel)
        }
    }

    /// Identifies a client whose connection is not listed, by the user and host of its channel. It gets no name.
    private init(_ connection: String, of channel: ChannelDetails) {
        self.connection = connection
        name = nil
        user = channel.user
        host = channel.peerHost
    }

    /// The identity for display: "billing (user app on 10.0.0.5, connection 10.0.0.5:41234 -> 10.0.0.1:5672)".
    package var words: String {
        let clientName = name ?? "unnamed client"
        let userName = user ?? "unknown"
        let hostName = host ?? "an unknown host"
        return "\(clientName) (user \(userName) on \(hostName), connection \(connection))"
    }
}
