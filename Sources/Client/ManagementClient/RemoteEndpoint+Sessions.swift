package import WarrenManagementModel

extension RemoteEndpoint: SessionInspecting {
    /// The sessions of an AMQP 1.0 connection: RabbitMQ 4.1 and later.
    /// - Throws: `notFound` if the connection is closed, `refused` if it speaks another protocol, `forbidden` without
    ///   the tag monitoring.
    package func sessions(connection: String) async throws(EndpointError) -> [SessionInfo] {
        try await get(
            "/api/connections/\(connection.percentEncoded)/sessions", "connection '\(connection)'", tag: "monitoring")
    }
}
