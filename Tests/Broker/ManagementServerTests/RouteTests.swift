import Foundation
import HTTPTypes
import Hummingbird
import HummingbirdCore
import Testing
import WarrenAMQPServer
import WarrenEngine
import WarrenManagementModel

@testable import WarrenManagementServer

@Suite struct RouteTests {
    private static let routes = ManagementAPI.routes

    /// The API's routes, each of which only tells its path and its parameters.
    private static let echo = APIRouter(
        routes.map { route in
            APIRoute(route.method, route.path) { _ in
                { request in try .json(request.parameters.merging(["route": route.path]) { $1 }) }
            }
        })

    private func withAPI(_ body: (ManagementAPI) async throws -> Void) async throws {
        let broker = try await RunningBroker.start(port: nil)
        try await body(ManagementAPI(endpoint: broker.endpoint))
        try await broker.stop()
    }

    /// The parameters of a request, and as "route" the path of the route that takes it.
    private func routed(_ line: String, _ api: ManagementAPI) async throws -> [String: String] {
        let request = try Request(line)
        let parsed = try #require(APIRequest(target: request.uri.string))
        let context = APIContext(source: .init(api: api, request: parsed))
        let reply = try await APIReply(try await Self.echo.respond(to: request, context: context))
        return try JSONDecoder().decode([String: String].self, from: Data(reply.body))
    }

    @Test("each route takes its own path, with HEAD too wherever it has GET")
    func own() async throws {
        try await withAPI { api throws in
            for route in Self.routes {
                for method in route.method == .get ? [.get, .head] : [route.method] {
                    #expect(try await routed("\(method) \(route.path)", api)["route"] == route.path)
                }
            }
        }
    }

    @Test("a name may be empty, odd, or the word that another route has in its place")
    func names() async throws {
        let odd = ["": "", "%2F": "/", "~": "~", "~a+b%20%25": "~a+b %", "%2B%CC%81": "+\u{301}", "*": "*", "..": ".."]
        let paths = Self.routes.map { $0.path.split(separator: "/").map(String.init) }
        try await withAPI { api throws in
            for (route, parts) in zip(Self.routes, paths) {
                for (place, part) in parts.enumerated() where part.hasPrefix(":") {
                    let words = paths.filter { $0.starts(with: parts[..<place]) }.compactMap {
                        $0.dropFirst(place).first
                    }
                    for (text, name) in odd.merging(words.map { ($0, $0) }, uniquingKeysWith: { $1 }) {
                        var named = parts
                        named[place] = text
                        let isWord = zip(Self.routes, paths).contains { other, path in
                            guard other.method == route.method, path.count == named.count, path[place] == text else {
                                return false
                            }
                            return zip(path, named).allSatisfy { $0 == $1 || $0.hasPrefix(":") }
                        }
                        if isWord { continue }
                        let line = "\(route.method) /\(named.joined(separator: "/"))/"
                        let found = try await routed(line, api)
                        #expect(found["route"] == route.path && found[String(part.dropFirst())] == name, "\(line)")
                    }
                }
            }
        }
    }

    @Test("a path without the method is refused with 405 and its methods, an unknown path with 404")
    func refusals() async throws {
        try await withAPI { api throws in
            for route in Self.routes where !route.path.hasSuffix("bulk-delete") {
                let reply = try await api.reply(to: "OPTIONS \(route.path)")
                #expect(reply.status == 200 && reply.headers[.allow]?.contains(route.method.rawValue) == true)
            }
            let refused = try await api.reply(to: "POST /api/queues/%2F/orders")
            #expect(refused.status == 405 && refused.headers[.allow] == "HEAD, GET, PUT, DELETE, OPTIONS")
            #expect(try await api.reply(to: "PATCH /api/overview").status == 405)
            for path in ["/api/queues/%2F/orders/none", "/api//overview", "/api/health", "/api/Overview"] {
                let reply = try await api.reply(to: "GET \(path)")
                #expect(reply.status == 404 && reply.body == APIFailure.notFound.reply.body, "\(path)")
            }
        }
    }

    @Test("every route answers without an error of the server's own")
    func answers() async throws {
        try await withAPI { api throws in
            for route in Self.routes {
                let reply = try await api.reply(to: "\(route.method) \(route.path)", body: "{}")
                #expect(
                    reply.status != 500 && reply.status != 401,
                    "\(route.method) \(route.path): \(String(decoding: reply.body, as: UTF8.self))")
            }
        }
    }
}
