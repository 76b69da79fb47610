import AMQPServer
import Broker
import Management
import Testing

@testable import ManagementServer

@Suite struct RouteTests {
    /// A request that the route takes: ":name" stands for itself.
    private func request(_ method: APIRequest.Method, _ route: Route) throws -> APIRequest {
        try #require(APIRequest(method: method, target: route.path, body: Array("{}".utf8)))
    }

    @Test("each route takes its own path, and no other route stands before it")
    func own() throws {
        for route in ManagementAPI.routes {
            let (found, _) = try ManagementAPI.routes.find(try request(route.method, route))
            #expect(found.path == route.path && found.method == route.method)
        }
    }

    @Test("a path without the method is refused with 405, an unknown path with 404")
    func refusals() throws {
        for route in ManagementAPI.routes {
            #expect(throws: APIFailure.notAllowed) { try ManagementAPI.routes.find(try request(.options, route)) }
        }
        let unknown = try #require(APIRequest(method: .get, target: "/api/queues/%2F/orders/none"))
        #expect(throws: APIFailure.notFound) { try ManagementAPI.routes.find(unknown) }
    }

    @Test("HEAD is answered wherever GET is")
    func head() throws {
        for route in ManagementAPI.routes where route.method == .get {
            #expect(try ManagementAPI.routes.find(try request(.head, route)).0.path == route.path)
        }
    }

    @Test("every route answers without an error of the server's own")
    func answers() async throws {
        let broker = try await RunningBroker.start(port: nil)
        let api = ManagementAPI(endpoint: broker.endpoint)
        let guest = try #require(try await broker.endpoint.account(of: "guest"))
        for route in ManagementAPI.routes {
            let reply = await api.reply(to: try request(route.method, route), from: guest)
            #expect(
                reply.status != 500,
                "\(route.method.rawValue) \(route.path): \(String(decoding: reply.body, as: UTF8.self))")
        }
        try await broker.stop()
    }
}
