/// An endpoint with shovels and federation: RabbitMQ with their plugins, and LavinMQ.
///
/// Every call throws an ``EndpointError``. Listing throws ``EndpointError/refused(_:reason:)`` with the plugin's name
/// if that plugin is not enabled.
package protocol Forwarding: Sendable {
    /// The shovels that the user may see, including those that are defined but report no status.
    func shovels() async throws(EndpointError) -> [ShovelInfo]

    /// Only what the nodes report of their shovels, for a caller that reads the runtime parameters anyway.
    func shovelReports() async throws(EndpointError) -> [ShovelInfo]

    /// Stops a dynamic shovel and starts it again.
    /// - Throws: ``EndpointError/notFound(_:)`` if no node reports it.
    func restartShovel(_ id: ObjectID) async throws(EndpointError)

    /// The federation links that the user may see.
    func federationLinks() async throws(EndpointError) -> [FederationLink]

    /// Stops a link and starts it again.
    /// - Throws: ``EndpointError/notFound(_:)`` if its node no longer has it.
    func restart(_ link: FederationLink) async throws(EndpointError)
}
