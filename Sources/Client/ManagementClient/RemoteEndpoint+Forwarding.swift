import NIOHTTP1
package import WarrenManagementModel

/// Shovels and federation links. Their lists are never requested for a single vhost, so that a 404 always means a
/// missing plugin and never a missing vhost.
extension RemoteEndpoint: Forwarding {
    /// Lists the shovels. A user without the tag "policymaker" gets their status, but not their definitions.
    /// - Throws: `forbidden` without the tag monitoring (on LavinMQ, policymaker), `refused` if the plugin is missing.
    package func shovels() async throws(EndpointError) -> [ShovelInfo] {
        // Read the definitions before the status. In the other order, a shovel created between the two requests would
        // seem to be defined but not running.
        var parameters: [ParameterInfo] = []
        do throws(EndpointError) {
            parameters = try await get("/api/parameters/shovel", "the definitions of shovels", tag: "policymaker")
        } catch .forbidden {
            // Continue without the definitions. A shovel's detail view tells the user which tag is missing.
        }
        return ShovelInfo.list(reports: try await shovelReports(), parameters: parameters)
    }

    package func shovelReports() async throws(EndpointError) -> [ShovelInfo] {
        let tag = try await capabilities().shovelTag.rawValue
        return try await list("/api/shovels", "the list of shovels", plugin: "rabbitmq_shovel_management", tag: tag)
    }

    /// Restarts a dynamic shovel. LavinMQ has no such request.
    /// - Throws: `notFound` if no node reports the shovel.
    package func restartShovel(_ id: ObjectID) async throws(EndpointError) {
        try await restart(Self.path("shovels/vhost", id), Self.title("shovel", id))
    }

    /// - Throws: `forbidden` without the tag monitoring.
    package func federationLinks() async throws(EndpointError) -> [FederationLink] {
        try await list(
            "/api/federation-links", "the list of federation links", plugin: "rabbitmq_federation_management",
            tag: "monitoring")
    }

    /// Restarts a link. LavinMQ has no such request.
    package func restart(_ link: FederationLink) async throws(EndpointError) {
        guard let id = link.id, let node = link.node else {
            throw .notBegun("the restart", reason: "the broker does not report the link's id and node")
        }
        try await restart(
            "/api/federation-links/vhost/" + [link.vhost, id, node].map(\.percentEncoded).joined(separator: "/"),
            "the link from upstream '\(link.upstream)' on \(node)")
    }

    private func restart(_ path: String, _ resource: String) async throws(EndpointError) {
        try await send(
            HTTPTransport.Request(
                method: .DELETE, path: path + "/restart", resource: resource, doing: "restarting",
                tagNeeded: "policymaker"))
    }

    /// Reads a list that a plugin provides. A 404 becomes an error that tells the user to enable `plugin`.
    private func list<Item: Decodable & Sendable>(
        _ path: String, _ resource: String, plugin: String, tag: String
    ) async throws(EndpointError) -> [Item] {
        do throws(EndpointError) {
            return try await get(path, resource, tag: tag)
        } catch .notFound {
            throw .refused(
                resource, reason: "a plugin is missing. Run on every node: rabbitmq-plugins enable \(plugin)")
        }
    }
}
