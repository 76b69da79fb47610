import Testing
import WarrenClientTLS
import WarrenConfig
import WarrenManagementClient
import WarrenManagementModel
import WarrenProxy
import WarrenRemote

/// In these tests the user has typed `mq.example`. Requests to that host are sent to two servers on loopback instead.
@Suite("Choosing between HTTPS and plain HTTP", .timeLimit(.minutes(10)))
struct ConnectorTests {
    private static let limits = RemoteLimits(connectTimeout: .seconds(90), requestTimeout: .seconds(90))
    private static let closedPort = "https://127.0.0.1:1"

    private func withServers(_ body: (_ encrypted: LoopbackAPI, _ plain: LoopbackAPI) async throws -> Void) async throws
    {
        let encrypted = try await LoopbackAPI(isEncrypted: true)
        defer { encrypted.stop() }
        let plain = try await LoopbackAPI(isEncrypted: false)
        defer { plain.stop() }
        try await body(encrypted, plain)
    }

    /// Returns the URLs that the connector chooses. Its HTTPS requests go to `https`, and its HTTP requests to `plain`.
    private func find(
        https: String, plain: LoopbackAPI, trusting authority: String? = nil, allowsInsecure: Bool = true
    ) async throws -> [String] {
        let address = try BrokerAddress("mq.example", allowsInsecure: allowsInsecure)
        let connector = Connector(
            [address], user: nil, ask: nil, say: { _ in },
            knock: { url, _ in
                let endpoint = try RemoteEndpoint(
                    EndpointURL(url.hasPrefix("https:") ? https : "http://127.0.0.1:\(plain.port)"),
                    credentials: Credentials(user: "ops", password: "secret"), limits: Self.limits,
                    tls: ClientTLSFiles(authorities: authority), proxies: .direct)
                _ = try await endpoint.capabilities()
            })
        return try await connector.find().urls
    }

    @Test(
        "a certificate error never leads to plain HTTP, even with --insecure",
        arguments: [
            ("localhost", false, "its certificate is not trusted"),
            ("127.0.0.1", true, "its certificate is for another host"),
        ])
    func certificateError(host: String, trustsAuthority: Bool, reason: String) async throws {
        try await withServers { encrypted, plain in
            let authority = trustsAuthority ? LoopbackAPI.authority : nil
            let failure = await #expect(throws: Connector.NotFound.self) {
                try await find(https: "https://\(host):\(encrypted.port)", plain: plain, trusting: authority)
            }
            #expect(plain.requestCount == 0)
            #expect(encrypted.requestCount == 0)
            #expect(
                failure?.description == """
                    no management API answers at mq.example
                      https://mq.example:15671: \(reason)
                    Use --cacertfile for a private CA, and --certfile and --keyfile for a client certificate.
                    """)
        }
    }

    @Test("a node with a certificate error is not given a plain URL because another node answers over HTTP")
    func certificateErrorOfOneNode() async throws {
        let addresses = try ["a.example", "b.example"].map { try BrokerAddress($0, allowsInsecure: true) }
        let (plainAnswers, plainHasAnswered) = AsyncStream.makeStream(of: Void.self)
        let connector = Connector(
            addresses, user: nil, ask: nil, say: { _ in },
            knock: { url, _ in
                if url.hasPrefix("http://b.") { return plainHasAnswered.finish() }
                if url.hasPrefix("https://b.") { throw EndpointError.unreachable(url, reason: "connection refused") }
                for await _ in plainAnswers {}
                throw EndpointError.unreachable(url, reason: .certificate(.untrusted))
            })
        let failure = await #expect(throws: Connector.NotFound.self) { try await connector.find().urls }
        #expect(failure?.description.contains("https://a.example:15671: its certificate is not trusted") == true)
    }

    @Test("HTTPS is used if the certificate is trusted and names the host")
    func trusted() async throws {
        try await withServers { encrypted, plain in
            let urls = try await find(
                https: "https://localhost:\(encrypted.port)", plain: plain, trusting: LoopbackAPI.authority)
            #expect(urls == ["https://mq.example:15671"])
            #expect(encrypted.requestCount > 0)
            #expect(plain.requestCount == 0)
        }
    }

    @Test(
        "with --insecure, plain HTTP is used if the HTTPS port is closed or does not speak TLS",
        arguments: [false, true])
    func fallback(isPortOpen: Bool) async throws {
        try await withServers { _, plain in
            let https = isPortOpen ? "https://127.0.0.1:\(plain.port)" : Self.closedPort
            let urls = try await find(https: https, plain: plain, trusting: LoopbackAPI.authority)
            #expect(urls == ["http://mq.example:15672"])
            #expect(plain.requestCount > 0)
        }
    }

    @Test("without --insecure, plain HTTP is not tried at another machine")
    func noFallback() async throws {
        try await withServers { _, plain in
            let failure = await #expect(throws: Connector.NotFound.self) {
                try await find(
                    https: Self.closedPort, plain: plain, trusting: LoopbackAPI.authority, allowsInsecure: false)
            }
            #expect(plain.requestCount == 0)
            #expect(failure?.description.hasSuffix("so it is tried only with --insecure.") == true)
        }
    }
}
