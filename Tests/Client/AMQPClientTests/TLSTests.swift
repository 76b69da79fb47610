import Foundation
import NIOCore
import NIOPosix
import NIOSSL
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenAMQPServer

/// Terminates TLS and forwards all bytes to a broker, as a load balancer does. Clients need the tests' certificate.
struct Terminator {
    let port: Int
    private let listener: any Channel

    init(to broker: AMQPURI) async throws {
        var configuration = TLSConfiguration.makeServerConfiguration(
            certificateChain: try NIOSSLCertificate.fromPEMFile(Certificates.path("server.pem")).map {
                .certificate($0)
            },
            privateKey: .privateKey(try NIOSSLPrivateKey(file: Certificates.path("server.key"), format: .pem)))
        configuration.certificateVerification = .noHostnameVerification
        configuration.trustRoots = .file(Certificates.path("authority.pem"))
        let context = try NIOSSLContext(configuration: configuration)
        listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { client in
                client.eventLoop.makeCompletedFuture {
                    try client.pipeline.syncOperations.addHandlers(
                        NIOSSLServerHandler(context: context), Passage(host: broker.host, port: broker.port))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        port = listener.localAddress?.port ?? 0
    }

    func stop() async throws { try await listener.close() }

    /// Connects to the broker and forwards bytes in both directions.
    final class Passage: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer
        private let host: String
        private let port: Int
        private var broker: (any Channel)?
        private var early: [ByteBuffer] = []

        init(host: String, port: Int) {
            self.host = host
            self.port = port
        }

        func handlerAdded(context: ChannelHandlerContext) {
            let client = context.channel
            ClientBootstrap(group: context.eventLoop)
                .channelInitializer { broker in
                    broker.eventLoop.makeCompletedFuture {
                        try broker.pipeline.syncOperations.addHandler(Answers(client: client))
                    }
                }
                .connect(host: host, port: port).assumeIsolated().whenSuccess { broker in
                    self.broker = broker
                    for bytes in self.early { broker.writeAndFlush(bytes, promise: nil) }
                }
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let bytes = unwrapInboundIn(data)
            if let broker { broker.writeAndFlush(bytes, promise: nil) } else { early.append(bytes) }
        }

        func channelInactive(context: ChannelHandlerContext) { broker?.close(promise: nil) }
        func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
    }

    private final class Answers: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private let client: any Channel
        init(client: any Channel) { self.client = client }
        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            client.writeAndFlush(unwrapInboundIn(data), promise: nil)
        }
        func channelInactive(context: ChannelHandlerContext) { client.close(promise: nil) }
    }
}

/// Certificates that the tests' own authority has signed for `localhost`; they are good for a hundred years.
private enum Certificates {
    static func path(_ name: String) -> String {
        URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Certificates/\(name)").path
    }
}

@Suite("The client over TLS")
struct TLSTests {
    /// Connects with these URI query parameters; returns "connected" or the error's text.
    private func connect(_ query: String, host: String = "localhost") async throws -> String {
        let broker = try await RunningBroker.start()
        let terminator = try await Terminator(to: AMQPURI("amqp://\(try #require(broker.amqpAddress))"))
        var said = "connected"
        do throws(ClientError) {
            let connection = try await ClientConnection.open(AMQPURI("amqps://\(host):\(terminator.port)?\(query)"))
            try await connection.openChannel().call(QueueDeclare(queue: "q"))
            await connection.close()
        } catch {
            said = "\(error)"
        }
        try await terminator.stop()
        try await broker.stop()
        return said
    }

    static let authority = "cacertfile=\(Certificates.path("authority.pem"))"
    static let identity =
        "certfile=\(Certificates.path("client.pem"))&keyfile=\(Certificates.path("client.key"))"

    @Test("a private authority and a client's certificate open an encrypted connection")
    func mutual() async throws {
        #expect(try await connect("\(Self.authority)&\(Self.identity)") == "connected")
        #expect(try await connect("verify=verify_none&\(Self.identity)") == "connected")
    }

    @Test("a broker whose authority is not known is refused, with what to do")
    func unknownAuthority() async throws {
        #expect(try await connect(Self.identity).contains("specify its CA with cacertfile"))
    }

    @Test("a certificate for another host is refused")
    func otherHost() async throws {
        let said = try await connect("\(Self.authority)&\(Self.identity)", host: "127.0.0.1")
        #expect(said.contains("another host"))
        let named = "\(Self.authority)&\(Self.identity)&server_name_indication=localhost"
        #expect(try await connect(named, host: "127.0.0.1") == "connected")
    }

    @Test("without a certificate the broker that wants one ends the connection")
    func noIdentity() async throws {
        #expect(try await connect(Self.authority) != "connected")
    }

    @Test("a file that cannot be read is named before anything is connected")
    func missingFile() async throws {
        let said = try await connect("cacertfile=/nowhere.pem")
        #expect(said == "TLS cannot be used: cacertfile: the file does not exist (/nowhere.pem)")
    }

    @Test("URIs take RabbitMQ's query parameters for TLS, and refuse what they do not know")
    func uris() throws {
        let uri = try AMQPURI("amqps://mq.example/v?verify=verify_none&certfile=a&keyfile=b&heartbeat=10")
        #expect(uri.port == 5671 && uri.tls?.verifies == false && uri.tls?.certificate == "a" && uri.tls?.key == "b")
        #expect(try AMQPURI("amqps://mq.example?auth_mechanism=external").hasExternalLogin)
        for text in [
            "amqp://h?cacertfile=a", "amqps://h?verify=maybe", "amqps://h?cacert=a", "amqps://h?auth_mechanism=magic",
        ] {
            #expect(throws: ClientError.self) { try AMQPURI(text) }
        }
    }
}
