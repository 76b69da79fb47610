import Foundation
import Synchronization
import Testing
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenManagementClient

/// Login with a token.
@Suite(.timeLimit(.minutes(10))) struct BearerTokenTests {
    /// Gives tokens in order, and has a clock that the test sets.
    private final class Source: Sendable {
        struct Empty: Error, CustomStringConvertible { let description = "no token is left" }

        let left: Mutex<[String]>
        let time = Mutex(1_000.0)

        init(_ tokens: [String]) { left = Mutex(tokens) }

        func pass(_ seconds: Double) { time.withLock { $0 += seconds } }

        var token: BearerToken {
            BearerToken {
                guard let token = self.left.withLock({ $0.isEmpty ? nil : $0.removeFirst() }) else { throw Empty() }
                return token
            } now: {
                self.time.withLock { $0 }
            }
        }
    }

    private func webToken(expiring time: Int) -> String {
        let claims = Data(#"{"sub":"???>","exp":\#(time)}"#.utf8).base64EncodedString()
        return "e30." + claims.replacing("=", with: "").replacing("/", with: "_").replacing("+", with: "-") + ".c2ln"
    }

    @Test("a token is kept until shortly before it expires, and requests at the same time share one fetch")
    func expiry() async throws {
        let first = webToken(expiring: 1_100)
        let second = webToken(expiring: 1_200)
        let source = Source([first, second])
        let token = source.token
        async let one = token.value()
        async let other = token.value()
        #expect(try await [one, other] == [first, first])
        source.pass(89)
        #expect(try await token.value() == first)
        source.pass(2)
        #expect(try await token.value() == second)
    }

    @Test("a request whose token is refused is sent once more with a new token, and no more often")
    func refused() async throws {
        let server = try ScriptedServer { request in
            request.headers["authorization"] == "Bearer new"
                ? .json(#"{"product_name":"RabbitMQ"}"#) : .json(#"{"reason":"Not_Authorized"}"#, status: 401)
        }
        defer { server.stop() }
        let source = Source(["old", "new", "unused"])
        let endpoint = try RemoteEndpoint(
            EndpointURL(server.url), credentials: Credentials(token: source.token),
            limits: RemoteLimits(connectTimeout: .seconds(90), requestTimeout: .seconds(90)))
        await #expect(throws: EndpointError.unauthorized(server.url)) { try await endpoint.overview() }
        source.pass(60)
        #expect(try await endpoint.overview().productName == "RabbitMQ")
        #expect(server.requests.map { $0.headers["authorization"] } == ["Bearer old", "Bearer new"])
        #expect(source.left.withLock { $0 } == ["unused"])
    }

    @Test("a token that the broker has accepted and then refuses is replaced within the same request")
    func revoked() async throws {
        let isRevoked = Mutex(false)
        let server = try ScriptedServer { request in
            let isGood = request.headers["authorization"] == (isRevoked.withLock { $0 } ? "Bearer new" : "Bearer old")
            return .json("{}", status: isGood ? 200 : 401)
        }
        defer { server.stop() }
        let source = Source(["old", "new"])
        let endpoint = try RemoteEndpoint(
            EndpointURL(server.url), credentials: Credentials(token: source.token),
            limits: RemoteLimits(connectTimeout: .seconds(90), requestTimeout: .seconds(90)))
        _ = try await endpoint.overview()
        isRevoked.withLock { $0 = true }
        source.pass(60)
        _ = try await endpoint.overview()
        #expect(server.requests.map { $0.headers["authorization"] } == ["Bearer old", "Bearer old", "Bearer new"])
    }

    @Test(
        "a source that fails, or gives more than one word, is an error without the token, and is not asked at once again"
    )
    func failures() async throws {
        let source = Source(["s3cret\r\nHost: other"])
        let token = source.token
        let notAWord = EndpointError.notBegun(
            "the login", reason: "the token must be printable ASCII without spaces")
        await #expect(throws: notAWord) { try await token.value() }
        await #expect(throws: notAWord) { try await token.value() }
        source.pass(5)
        await #expect(throws: EndpointError.notBegun("the login", reason: "no token is left")) {
            try await token.value()
        }
    }

    @Test("no printing and no dump shows a token")
    func secret() async throws {
        let token = Source(["s3cret"]).token
        #expect(try await token.value() == "s3cret")
        var text = "\(token) \(Credentials(token: token))"
        dump(token, to: &text)
        #expect(!text.contains("s3cret"))
    }
}
