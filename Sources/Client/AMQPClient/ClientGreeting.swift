/// What a client checks and sends after the broker has sent `connection.start`.
package struct ClientGreeting: Sendable {
    /// The name under which the broker lists the connection (RabbitMQ, "Connections": client-provided name).
    let connectionName: String?
    /// Called with the cluster name that the broker announces. If it returns false, the client does not log in, so the
    /// password is never sent.
    let acceptsCluster: @Sendable (String) -> Bool

    /// By default the connection is called "warren", and accepts a broker of any cluster.
    package init(connectionName: String? = nil, acceptsCluster: @escaping @Sendable (String) -> Bool = { _ in true }) {
        self.connectionName = connectionName
        self.acceptsCluster = acceptsCluster
    }
}
