package import WarrenServerTLS

/// The host names, limits and callbacks of a management port.
package struct ManagementSettings: Sendable {
    /// Further names that clients may use for this machine, besides "localhost" and its host name.
    package var hostNames: [String]
    /// Called for each refused login, with the user name and the client's address.
    package var loginRefused: @Sendable (_ user: String, _ address: String) -> Void = { _, _ in }
    /// The text of `GET /api/logs`.
    package var recentLog: @Sendable () -> String = { "" }
    /// Limits the memory that the bodies of requests take.
    package var bodies: RequestBodies
    /// Whether the port answers only `/metrics`, and asks for no login, as RabbitMQ's port 15692 does.
    package var servesOnlyMetrics = false
    /// The open HTTP ports, which the overview lists. All copies of these settings share this object.
    let listeners = HTTPListeners()
    /// A connection without traffic is closed after this time: see ``ConnectionGuard``.
    var idleTimeout = Duration.seconds(60)
    /// How long the body of a request may take to arrive.
    var bodyTimeout: Duration { idleTimeout * 5 }
    /// The certificate of the encrypted ports. Plain ports need it too: they answer the health check for certificates.
    package var tls: ServerTLS?
    /// Called when a connection is closed because its client does not speak HTTP, with its address and the reason.
    package var connectionClosed: @Sendable (_ address: String, _ reason: String) -> Void = { _, _ in }
    /// Remembers who injected the last fault, for all ports that share these settings.
    let lastInjector = LastInjector()

    /// By default, only "localhost" and this machine's own name are accepted as host names.
    package init(hostNames: [String] = [], bodies: RequestBodies = RequestBodies()) {
        self.hostNames = hostNames
        self.bodies = bodies
    }
}
