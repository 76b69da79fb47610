import NIOCore
import NIOPosix
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenAMQPServer
import WarrenProxy

/// Answers each expected message of a client, and then passes all bytes on. Any other message ends the connection.
private final class ScriptedProxy: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias Script = [(asked: [UInt8], answer: [UInt8])]
    private var script: Script

    init(_ script: Script) { self.script = script }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !script.isEmpty else { return context.fireChannelRead(data) }
        let step = script.removeFirst()
        guard Array(buffer: unwrapInboundIn(data)) == step.asked else { return context.close(promise: nil) }
        context.writeAndFlush(NIOAny(ByteBuffer(bytes: step.answer)), promise: nil)
    }
}

@Suite("The client behind a proxy")
struct ProxyTunnelTests {
    private static func http(_ status: Int) -> ScriptedProxy.Script {
        let request = "CONNECT mq:80 HTTP/1.1\r\nHost: mq:80\r\nProxy-Authorization: Basic eDp5\r\n\r\n"
        return [(Array(request.utf8), Array("HTTP/1.0 \(status) X\r\n\r\n".utf8))]
    }

    private static func socks(_ reply: UInt8) -> ScriptedProxy.Script {
        [([5, 1, 0], [5, 0]), ([5, 1, 0, 3, 2, 109, 113, 0, 80], [5, reply, 0, 1, 0, 0, 0, 0, 0, 0])]
    }

    /// Declares a queue at `mq:80`, which only the proxy can reach. Returns "connected" or the error's text.
    private func connect(
        _ scheme: String, _ script: ScriptedProxy.Script, to port: Int, uri: String = "amqp://mq:80"
    ) async throws -> String {
        let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { client in
                client.eventLoop.makeCompletedFuture {
                    try client.pipeline.syncOperations.addHandlers(
                        ScriptedProxy(script), Terminator.Passage(host: "127.0.0.1", port: port))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        defer { listener.close(promise: nil) }
        var uri = try AMQPURI(uri)
        uri.proxy = try ProxyServer("\(scheme)127.0.0.1:\(try #require(listener.localAddress?.port))")
        do throws(ClientError) {
            let connection = try await ClientConnection.open(uri)
            try await connection.openChannel().call(QueueDeclare(queue: "q"))
            await connection.close()
            return "connected"
        } catch {
            return "\(error)"
        }
    }

    @Test("AMQP goes through CONNECT and SOCKS, and TLS is spoken with the broker, not with the proxy")
    func tunnels() async throws {
        let broker = try await RunningBroker.start()
        let address = try AMQPURI("amqp://\(try #require(broker.amqpAddress))")
        let terminator = try await Terminator(to: address)
        let encrypted = "amqps://mq:80?\(TLSTests.authority)&\(TLSTests.identity)"
        for (scheme, script) in [("http://x:y@", Self.http(200)), ("socks5h://", Self.socks(0))] {
            #expect(try await connect(scheme, script, to: address.port) == "connected")
            let named = encrypted + "&server_name_indication=localhost"
            #expect(try await connect(scheme, script, to: terminator.port, uri: named) == "connected")
            #expect(try await connect(scheme, script, to: terminator.port, uri: encrypted).contains("another host"))
        }
        try await terminator.stop()
        try await broker.stop()
    }

    @Test("a proxy that opens no tunnel is named, with what to do")
    func refusals() async throws {
        let refusals: [(String, ScriptedProxy.Script, String)] = [
            ("http://x:y@", Self.http(403), "forbids a tunnel to port 80; allow that port in the proxy"),
            ("http://x:y@", Self.http(407), "requires a login; put"),
            ("http://x:y@", Self.http(502), "answers with status 502"),
            ("http://x:y@", Self.socks(0), "closed the connection; check that the proxy can reach the broker"),
            ("socks5://", [([5, 1, 0], [4, 0])], "gave no valid answer"),
            ("socks5://", Self.socks(5), "reports that port 80 is closed"),
            ("socks5://", [([5, 1, 0], [5, 255])], "requires a login, which is not supported"),
        ]
        for (scheme, script, words) in refusals {
            let said = try await connect(scheme, script, to: 1)
            #expect(said.hasPrefix("no connection: mq:80: the proxy ") && said.contains(words) && !said.contains("x:y"))
        }
    }

    @Test("if the proxy is down, the client does not go around it")
    func down() async throws {
        let broker = try await RunningBroker.start()
        var uri = try AMQPURI("amqp://\(try #require(broker.amqpAddress))")
        uri.proxy = try ProxyServer("http://127.0.0.1:1")
        let words = "\(uri): the proxy http://127.0.0.1:1 does not answer: Connection refused"
        let proxied = uri
        await #expect(throws: ClientError.proxyFailed(words)) { try await ClientConnection.open(proxied) }
        try await broker.stop()
    }
}
