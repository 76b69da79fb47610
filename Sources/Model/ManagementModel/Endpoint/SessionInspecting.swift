/// An endpoint that shows the sessions and links of AMQP 1.0 clients.
package protocol SessionInspecting: Sendable {
    /// The sessions of a connection.
    /// - Throws: ``EndpointError/notFound(_:)`` if it is closed, and ``EndpointError/refused(_:reason:)`` if it speaks
    ///   another protocol.
    func sessions(connection: String) async throws(EndpointError) -> [SessionInfo]
}
