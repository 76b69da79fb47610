import Testing
import WarrenManagementClient
import WarrenManagementModel
import WarrenTestSupport

/// The names of clients come from the list of connections.
@Suite(.timeLimit(.minutes(10))) struct ClientNameTests {
    private static let consumers = """
        [{"consumer_tag": "a", "channel_details": {"connection_name": "one"}},
         {"consumer_tag": "b", "channel_details": {"connection_name": "two"}}]
        """
    private static let connections = """
        [{"name": "one", "client_properties": {"connection_name": "billing", "product": "Pika"}},
         {"name": "two", "client_properties": {"connection_name": "", "product": "Bunny"}}]
        """

    /// Asks twice for the consumers. Returns the clients of the second answer, and the requests for connections.
    private func clients(connections: ScriptedServer.Reply) async throws -> ([ClientName?], requests: Int) {
        let server = try ScriptedServer { $0.line == "GET /api/consumers" ? .json(Self.consumers) : connections }
        defer { server.stop() }
        let url = try EndpointURL("http://a:b@127.0.0.1:\(server.port)/")
        let endpoint = try RemoteEndpoint(url, credentials: Credentials(for: url, environment: [:]))
        _ = try await endpoint.consumers(vhost: nil)
        let consumers = try await endpoint.consumers(vhost: nil)
        await endpoint.shutdown()
        return (consumers.map(\.channelDetails?.client), server.requests.count { $0.line.contains("/api/connections") })
    }

    @Test("consumers get the names of their clients, and known names are not asked for again")
    func named() async throws {
        let (names, requests) = try await clients(connections: .json(Self.connections))
        #expect(names == [ClientName(given: "billing", product: "Pika"), ClientName(product: "Bunny")])
        #expect(requests == 1)
    }

    @Test(
        "consumers are listed without names if the connections are refused or do not come",
        arguments: [ScriptedServer.Reply.json("{}", status: 403), .hang])
    func unnamed(connections: ScriptedServer.Reply) async throws {
        let (names, requests) = try await clients(connections: connections)
        #expect(names == [ClientName(), ClientName()] && requests == 1)
    }
}
