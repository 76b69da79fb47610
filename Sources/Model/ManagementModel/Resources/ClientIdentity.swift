/// What an operator needs to find the application behind a connection.
package struct ClientIdentity: Hashable, Sendable {
    /// The broker's name for the connection.
    package let connection: String
    /// The name that the client has given its connection, or else its library.
    package let name: String?
    package let user: String?
    package let host: String?

    package init(_ connection: ConnectionInfo) {
        self.connection = connection.name
        name = connection.client.given ?? connection.client.product
        user = connection.user
        host = connection.peerHost
    }

    /// Identifies the client of a channel. Returns nil if the broker does not know the channel's connection yet.
    package init?(_ channel: ChannelDetails?, among connections: [ConnectionInfo]) {
        guard let channel, let connection = channel.connectionName ?? channel.name else { return nil }
        if let listedConnection = connections.first(where: { $0.name == connection }) {
            self.init(listedConnection)
        } else {
            self.init(connection, of: channel)
        }
    }

    private init(_ connection: String, of channel: ChannelDetails) {
        self.connection = connection
        name = nil
        user = channel.user
        host = channel.peerHost
    }

    /// The identity for display: "billing (user app on 10.0.0.5, connection 10.0.0.5:41234 -> 10.0.0.1:5672)".
    package var words: String {
        "\(name ?? "unnamed client") (user \(user ?? "unknown") on \(host ?? "an unknown host"), connection \(connection))"
    }
}
