/// What a client checks and sends after the broker has sent `connection.start`.
package struct ClientGreeting: Sendable {
    /// The name under which the broker lists the connection (RabbitMQ, "Connections": client-provided name).
    let connectionName: String?
    /// Whether to log in at a broker that announces this cluster name. Otherwise the password is not sent.
    let acceptsCluster: @Sendable (String) -> Bool

    /// By default the connection has no name, and logs in at any broker.
    package init(connectionName: String? = nil, acceptsCluster: @escaping @Sendable (String) -> Bool = { _ in true }) {
        self.connectionName = connectionName
        self.acceptsCluster = acceptsCluster
    }
}
