import Foundation
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import Synchronization
import Testing
import WarrenManagementModel
import WarrenProxy
import WarrenTestSupport

@testable import WarrenManagementClient

/// The HTTP client below a remote endpoint: connections, framing and TLS.
@Suite(.timeLimit(.minutes(10))) struct HTTPTransportTests {
    private static let certificates = Repository.root.appending(path: "Tests/Client/AMQPClientTests/Certificates").path
    private static let patient = RemoteLimits(connectTimeout: .seconds(90), requestTimeout: .seconds(90))

    private func transport(
        _ url: String, limits: RemoteLimits = patient, authorities: NIOSSLTrustRoots = .default,
        proxy: ProxyServer? = nil
    ) throws -> HTTPTransport {
        var tls = TLSConfiguration.makeClientConfiguration()
        tls.trustRoots = authorities
        return try HTTPTransport(
            EndpointURL(url), credentials: Credentials(user: "u", password: "p"), limits: limits, tls: tls,
            proxy: proxy)
    }

    private func withTransport(
        path: String = "", limits: RemoteLimits = patient,
        _ answer: @escaping @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply,
        _ body: (HTTPTransport, ScriptedServer) async throws -> Void
    ) async throws {
        let server = try ScriptedServer(answer)
        defer { server.stop() }
        let transport = try transport(server.url + path, limits: limits)
        defer { transport.shutdown() }
        try await body(transport, server)
    }

    /// Occupies every connection for reads with a request for `/hang`, so that the next read must wait.
    private func occupyConnections(
        of transport: HTTPTransport, _ server: ScriptedServer
    ) async throws -> [Task<String, any Error>] {
        let count = transport.limits.connections
        let calls = (0..<count).map { _ in Task { try await transport.text("/hang") } }
        try await eventually("a request on each connection") { server.requests.count == count ? true : nil }
        return calls
    }

    @Test("requests that follow each other use one connection")
    func reuse() async throws {
        try await withTransport({ .json($0.line) }) { transport, server throws in
            for path in ["/a", "/b", "/c"] { #expect(try await transport.text(path) == "GET \(path)") }
            #expect(server.connectionCount == 1)
        }
    }

    @Test("after a pause a read keeps its connection, but a change takes a new one")
    func idle() async throws {
        for (method, connections) in [(HTTPMethod.GET, 1), (.POST, 2)] {
            try await withTransport({ _ in .json("") }) { transport, server in
                _ = try await transport.text("/", method: method)
                if method == .GET {
                    // Time is the subject here.
                    try await Task.sleep(for: .milliseconds(1_500))
                } else {
                    try await eventually("the close", within: .seconds(25)) {
                        server.openConnectionCount == 0 ? true : nil
                    }
                }
                _ = try await transport.text("/", method: method)
                #expect(server.connectionCount == connections)
            }
        }
    }

    @Test("a kept connection that the server has closed is replaced by a new one")
    func stale() async throws {
        try await withTransport({ .json($0.line) }) { transport, server in
            #expect(try await transport.text("/a") == "GET /a")
            server.hangUp()
            try await eventually("the client to close too") { server.openConnectionCount == 0 ? true : nil }
            #expect(try await transport.text("/b") == "GET /b")
        }
    }

    @Test("a GET that meets the server's close of an idle connection is sent again on a new connection")
    func closedMeanwhile() async throws {
        let count = Atomic(0)
        let answer: @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply = {
            count.add(1, ordering: .relaxed).newValue == 2 ? .sendAndClose("") : .json($0.line)
        }
        try await withTransport(answer) { transport, server throws in
            for path in ["/a", "/b"] { #expect(try await transport.text(path) == "GET \(path)") }
            #expect(server.requests.map(\.line) == ["GET /a", "GET /b", "GET /b"])
            #expect(server.connectionCount == 2)
        }
    }

    @Test(
        "a GET is sent again only once, and not after a part of its reply",
        arguments: [("", 2), ("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\no", 1)])
    func oneRetry(reply: String, attempts: Int) async throws {
        try await withTransport({ $0.line == "GET /a" ? .json("") : .sendAndClose(reply) }) { transport, server in
            _ = try await transport.text("/a")
            await #expect(throws: EndpointError.unreachable(server.url, reason: .connectionClosed)) {
                try await transport.text("/b")
            }
            #expect(server.requests.count { $0.line == "GET /b" } == attempts)
        }
    }

    @Test("a change whose connection closes without a reply is not sent again")
    func noRetry() async throws {
        try await withTransport({ $0.line == "GET /a" ? .json("") : .sendAndClose("") }) { transport, server in
            _ = try await transport.text("/a")
            await #expect(throws: EndpointError.unreachable(server.url, reason: .connectionClosed)) {
                try await transport.text("/b", method: .POST)
            }
            #expect(server.requests.map(\.line) == ["GET /a", "POST /b"])
        }
    }

    @Test(
        "a connection is not used again after Connection: close, or after a reply too many",
        arguments: [
            "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok",
            "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nokHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nno",
        ])
    func notReused(reply: String) async throws {
        try await withTransport({ _ in .send(reply) }) { transport, server throws in
            for _ in 0..<2 { #expect(try await transport.text("/") == "ok") }
            #expect(server.connectionCount == 2)
        }
    }

    @Test("a reply may come in chunks, and after 100 Continue")
    func framing() async throws {
        let chunks = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\no\r\n1\r\nk\r\n0\r\n\r\n"
        try await withTransport({ _ in .send("HTTP/1.1 100 Continue\r\n\r\n" + chunks) }) { transport, _ throws in
            #expect(try await transport.text("/") == "ok")
        }
    }

    @Test("an endless error page gives its status without being read to the end")
    func endlessErrorPage() async throws {
        let page = "HTTP/1.1 502 X\r\n\r\n" + String(repeating: " ", count: RemoteLimits.maxErrorBodySize)
        try await withTransport({ _ in .drip(page) }) { transport, _ in
            await #expect(throws: EndpointError.server(status: 502, reason: "status 502")) {
                try await transport.text("/")
            }
        }
        #expect(EndpointError.server(status: 502, reason: "").message.hasPrefix("a proxy in front of the broker"))
    }

    @Test("a request names the host, keeps the URL's path, and states its length where a body is usual")
    func headers() async throws {
        try await withTransport(path: "/mq%20a/", { _ in .json("") }) { transport, server in
            for method in [HTTPMethod.GET, .PUT] { _ = try await transport.text("/api/vhosts/%2F", method: method) }
            let common = [
                "host": "127.0.0.1:\(server.port)", "authorization": "Basic dTpw", "user-agent": "warren",
                "accept-encoding": "gzip",
            ]
            #expect(server.requests.map(\.line) == ["GET /mq%20a/api/vhosts/%2F", "PUT /mq%20a/api/vhosts/%2F"])
            #expect(server.requests.map(\.headers) == [common, common.merging(["content-length": "0"]) { $1 }])
        }
    }

    @Test(
        "odd names reach the server as they were encoded",
        arguments: ["/", "%2F", "a/../b", "...", "ü 😀+?#&;", "e\u{301}"])
    func oddNames(name: String) async throws {
        let path = "/api/queues/\(name.percentEncoded)?columns=a,b.c&name=\(name.percentEncoded)"
        try await withTransport({ .json($0.line) }) { transport, _ throws in
            #expect(try await transport.text(path) == "GET \(path)")
        }
    }

    @Test("a reply in gzip is unpacked, and the limit holds for its unpacked size")
    func gzip() async throws {
        // 2,000 spaces and "ok".
        let packed = try #require(Data(base64Encoded: "H4sIAAAAAAACA1NQGAWjYBSMglEwCkbBUAf52QDXbwZt0gcAAA=="))
        let head = "HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: \(packed.count)\r\n\r\n"
        let reply = ScriptedServer.Reply.sendBytes(Array(head.utf8) + Array(packed))
        var limits = Self.patient
        limits.maxReplySize = 2_002
        try await withTransport(limits: limits, { _ in reply }) { transport, _ throws in
            for _ in 0..<2 { #expect(try await transport.text("/") == String(repeating: " ", count: 2_000) + "ok") }
        }
        limits.maxReplySize = 2_001
        try await withTransport(limits: limits, { _ in reply }) { transport, _ in
            await #expect(throws: EndpointError.malformed("it is larger than 2001 bytes")) {
                try await transport.text("/")
            }
        }
        try await withTransport({ _ in .json("plain", headers: "Content-Encoding: gzip\r\n") }) { transport, _ in
            await #expect(throws: EndpointError.malformed("it is not valid gzip")) { try await transport.text("/") }
        }
    }

    @Test(
        "a redirect names its whole address, and the address to give instead",
        arguments: [
            ("https://mq.example/mq/api/nodes", "https://mq.example/mq/api/nodes; use https://mq.example/mq"),
            ("http://mq.example/api/nodes", "http://mq.example:80/api/nodes; use http://mq.example:80"),
            ("/login?session=1", "HERE/login; use that address"),
        ])
    func redirect(location: String, words: String) async throws {
        try await withTransport({ _ in .json("", status: 301, headers: "Location: \(location)\r\n") }) {
            transport, server in
            let reason = "it redirects to \(words.replacing("HERE", with: server.url)) if that is correct"
            await #expect(throws: EndpointError.server(status: 301, reason: reason)) {
                try await transport.text("/api/nodes?page=1")
            }
        }
    }

    @Test("a request waits for a free connection for longer than the connect timeout")
    func longWait() async throws {
        var limits = Self.patient
        limits.connectTimeout = .seconds(2)
        try await withTransport(limits: limits, { $0.line == "GET /hang" ? .hang : .json("ok") }) { transport, server in
            let running = try await occupyConnections(of: transport, server)
            let waiting = Task { try await transport.text("/waits") }
            // Time is the subject here.
            try await Task.sleep(for: limits.connectTimeout * 2.5)
            #expect(server.requests.count == running.count)
            running[0].cancel()
            #expect(try await waiting.value == "ok")
            #expect(server.requests.count == running.count + 1)
        }
    }

    @Test("a cancelled request closes its connection and leaves its place to the next; one that waits is never sent")
    func cancellation() async throws {
        try await withTransport({ $0.line == "GET /hang" ? .hang : .json("ok") }) { transport, server in
            let running = try await occupyConnections(of: transport, server)
            for call in [Task { try await transport.text("/waits") }] + running {
                call.cancel()
                await #expect(throws: EndpointError.cancelled) { try await call.value }
            }
            try await eventually("the connections to close") { server.openConnectionCount == 0 ? true : nil }
            #expect(try await transport.text("/next") == "ok")
            #expect(server.requests.map(\.line) == running.map { _ in "GET /hang" } + ["GET /next"])
        }
    }

    @Test("shutting down cancels the running request and closes every connection")
    func shutdown() async throws {
        try await withTransport({ $0.line == "GET /hang" ? .hang : .json("") }) { transport, server in
            let call = Task { try await transport.text("/hang") }
            try await eventually("the request") { server.requests.first }
            _ = try await transport.text("/other")
            transport.shutdown()
            await #expect(throws: EndpointError.cancelled) { try await call.value }
            try await eventually("both connections to close") { server.openConnectionCount == 0 ? true : nil }
        }
    }

    // MARK: TLS

    /// Answers each request with "ok", and counts the requests.
    private final class Responder: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer
        let requests = Atomic(0)

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard String(buffer: Self.unwrapInboundIn(data)).hasSuffix("\r\n\r\n") else { return }
            requests.add(1, ordering: .relaxed)
            let reply = ByteBuffer(string: "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
            context.writeAndFlush(NIOAny(reply), promise: nil)
        }
    }

    /// Grants the tunnel that the first message asks for.
    private final class Tunnel: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private var isOpen: Bool

        init(isOpen: Bool) { self.isOpen = isOpen }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard !isOpen else { return context.fireChannelRead(data) }
            isOpen = true
            context.writeAndFlush(NIOAny(ByteBuffer(string: "HTTP/1.1 200 OK\r\n\r\n")), promise: nil)
        }
    }

    @Test(
        "over TLS a request is sent only to a server whose certificate is trusted and names the host",
        arguments: [false, true])
    func tls(isProxied: Bool) async throws {
        let context = try NIOSSLContext(
            configuration: .makeServerConfiguration(
                certificateChain: NIOSSLCertificate.fromPEMFile(Self.certificates + "/server.pem").map {
                    .certificate($0)
                },
                privateKey: .privateKey(NIOSSLPrivateKey(file: Self.certificates + "/server.key", format: .pem))))
        let responder = Responder()
        let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers(
                        Tunnel(isOpen: !isProxied), NIOSSLServerHandler(context: context), responder)
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        defer { server.close(promise: nil) }
        let port = try #require(server.localAddress?.port)
        let authority = NIOSSLTrustRoots.file(Self.certificates + "/authority.pem")
        let proxy = isProxied ? try ProxyServer("127.0.0.1:\(port)") : nil
        let refusals: [(HTTPTransport, UnreachableReason)] = [
            (try transport("https://localhost:\(port)", proxy: proxy), .certificate(.untrusted)),
            (
                try transport("https://127.0.0.1:\(port)", authorities: authority, proxy: proxy),
                .certificate(.wrongHost)
            ),
        ]
        for (transport, reason) in refusals {
            await #expect(throws: EndpointError.unreachable(transport.address, reason: reason)) {
                try await transport.text("/")
            }
        }
        let trusting = try transport("https://localhost:\(port)", authorities: authority, proxy: proxy)
        for _ in 0..<2 { #expect(try await trusting.text("/") == "ok") }
        trusting.shutdown()
        let requests = responder.requests.load(ordering: .relaxed)
        #expect(requests == 2)
    }

    @Test("a TLS handshake without an answer ends at the connect timeout")
    func silentHandshake() async throws {
        let server = try ScriptedServer { _ in .hang }
        defer { server.stop() }
        var limits = Self.patient
        limits.connectTimeout = .seconds(2)
        let transport = try transport("https://127.0.0.1:\(server.port)", limits: limits)
        await #expect(throws: EndpointError.unreachable(transport.address, reason: "TLS handshake timeout")) {
            try await transport.text("/")
        }
    }
}

extension HTTPTransport {
    /// The body of a successful reply.
    fileprivate func text(_ path: String, method: HTTPMethod = .GET) async throws -> String {
        String(buffer: try await perform(Request(method: method, path: path, resource: "it")).body)
    }
}
