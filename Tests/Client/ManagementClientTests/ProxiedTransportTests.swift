import Foundation
import NIOSSL
import Testing
import WarrenManagementModel
import WarrenProxy
import WarrenTestSupport

@testable import WarrenManagementClient

/// One scripted server plays the proxy first, and then the broker behind it.
@Suite(.timeLimit(.minutes(10))) struct ProxiedTransportTests {
    /// Asks for the overview. Returns the error's message, or "answered".
    private func ask(_ url: String, through proxy: String, connectTimeout: Duration = .seconds(90)) async throws
        -> String
    {
        let endpoint = try RemoteEndpoint(
            EndpointURL(url), credentials: Credentials(user: "u", password: "p"),
            limits: RemoteLimits(connectTimeout: connectTimeout, requestTimeout: .seconds(90)), allowInsecure: true,
            proxies: .always(ProxyServer(proxy)))
        do {
            _ = try await endpoint.overview()
            return "answered"
        } catch {
            #expect(error.isUnanswered && !error.leavesResultUnknown)
            return error.message
        }
    }

    @Test(
        "a request goes through a tunnel and names the host, and each login reaches only its owner",
        arguments: [
            ("http://mq.example:80", "mq.example:80", "mq.example"), ("http://[::1]", "[::1]:15672", "[::1]:15672"),
        ])
    func tunnel(url: String, target: String, host: String) async throws {
        let server = try ScriptedServer {
            $0.line.hasPrefix("CONNECT") ? .send("HTTP/1.0 200 OK\r\n\r\n") : .json("{}")
        }
        defer { server.stop() }
        #expect(try await ask(url, through: "http://x:y@127.0.0.1:\(server.port)") == "answered")
        #expect(server.requests.map(\.line) == ["CONNECT \(target)", "GET /api/overview"])
        #expect(server.requests.map { $0.headers["proxy-authorization"] } == ["Basic eDp5", nil])
        #expect(server.requests.map { $0.headers["authorization"] } == [nil, "Basic dTpw"])
        #expect(server.requests.last?.headers["host"] == host)
    }

    @Test(
        "a SOCKS proxy gets the broker's name, and its refusal is named as the proxy's",
        arguments: [(0, "answered"), (2, "forbids a tunnel to port 80;"), (5, "reports that port 80 is closed;")])
    func socks(reply: Int, words: String) async throws {
        let handshake: [(asked: [UInt8], answer: [UInt8])] = [
            ([5, 1, 0], [5, 0]), ([5, 1, 0, 3, 2, 109, 113, 0, 80], [5, UInt8(reply), 0, 1, 0, 0, 0, 0, 0, 0]),
        ]
        let server = try ScriptedServer(handshake: handshake) { _ in .json("{}") }
        defer { server.stop() }
        #expect(try await ask("http://mq:80", through: "socks5h://127.0.0.1:\(server.port)").contains(words))
    }

    @Test(
        "a proxy that opens no tunnel is named, with what to do and without its password",
        arguments: [
            (
                "HTTP/1.1 502 X\r\n\r\n",
                "did not open a tunnel to port 443; check that the proxy allows CONNECT to that port"
            ),
            ("HTTP/1.1 407 X\r\n\r\n", "requires a login"), ("", "closed the connection; check that"),
        ])
    func refusal(reply: String, words: String) async throws {
        let server = try ScriptedServer { _ in .sendAndClose(reply) }
        defer { server.stop() }
        let message = try await ask("https://mq", through: "http://x:s3cret@127.0.0.1:\(server.port)")
        #expect(message.hasPrefix("https://mq:443 cannot be reached: the proxy \(server.url) \(words)"))
        #expect(!message.contains("s3cret"))
    }

    @Test("a proxy that is down or silent is named, and the broker is not asked directly")
    func absent() async throws {
        let server = try ScriptedServer { _ in .hang }
        defer { server.stop() }
        let down = try await ask(server.url, through: "socks5://127.0.0.1:1")
        #expect(down.hasSuffix("the proxy socks5://127.0.0.1:1 does not answer: connection refused"))
        #expect(server.connectionCount == 0)
        let silent = try await ask("http://mq", through: server.url, connectTimeout: .milliseconds(200))
        #expect(silent.hasSuffix("the proxy \(server.url) did not connect to the broker in time"))
    }

    @Test("the metrics take the proxy too, also after a host that no proxy can be asked for")
    func metrics() async throws {
        let server = try ScriptedServer { _ in .sendAndClose("") }
        defer { server.stop() }
        let json =
            #"{"node": "rabbit@a", "listeners": [{"node": "rabbit@a+b", "protocol": "http/prometheus", "port": 2}]}"#
        let overview = try JSONDecoder().decode(Overview.self, from: Data(json.utf8))
        let management = try EndpointURL("https://mq")
        try #require(MetricsAddresses.listeners.targets(overview, from: management).first?.urls.count == 2)
        let scraper = MetricsScraper(
            .listeners, management: management, tls: .makeClientConfiguration(),
            proxies: .always(try ProxyServer(server.url)))
        await #expect(throws: MetricsScraper.Failure.self) { try await scraper.scrape([.depths], overview, vhosts: []) }
        #expect(Set(server.requests.map(\.line)) == ["CONNECT mq:2"])
    }

    @Test("plain http to localhost needs to be allowed if the proxy is another machine")
    func insecure() throws {
        let url = try EndpointURL("http://localhost")
        let proxy = try ProxyServer("http://proxy.example")
        #expect(throws: ConfigurationError.insecure(address: url.address)) {
            try RemoteEndpoint(url, credentials: Credentials(user: "u", password: "p"), proxies: .always(proxy))
        }
    }
}
