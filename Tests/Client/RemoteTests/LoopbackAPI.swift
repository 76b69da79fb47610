import Foundation
import NIOCore
import NIOPosix
import NIOSSL
import Synchronization
import WarrenTestSupport

/// A server on a free loopback port that answers every request with the overview of a broker.
struct LoopbackAPI: Sendable {
    private static let certificates = Repository.root.appending(path: "Tests/Client/AMQPClientTests/Certificates").path
    /// The CA that has signed the server's certificate. That certificate names only `localhost`.
    static let authority = certificates + "/authority.pem"

    let port: Int
    private let listener: any Channel
    private let responder: Responder

    init(isEncrypted: Bool) async throws {
        let tls = isEncrypted ? try Self.makeTLSContext() : nil
        let responder = Responder()
        let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let tls { try channel.pipeline.syncOperations.addHandler(NIOSSLServerHandler(context: tls)) }
                    try channel.pipeline.syncOperations.addHandler(responder)
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        self.responder = responder
        self.listener = listener
        port = listener.localAddress?.port ?? 0
    }

    /// How many HTTP requests have arrived.
    var requestCount: Int { responder.requests.load(ordering: .sequentiallyConsistent) }

    func stop() { listener.close(promise: nil) }

    private static func makeTLSContext() throws -> NIOSSLContext {
        let chain = try NIOSSLCertificate.fromPEMFile(certificates + "/server.pem")
        let key = try NIOSSLPrivateKey(file: certificates + "/server.key", format: .pem)
        return try NIOSSLContext(
            configuration: .makeServerConfiguration(
                certificateChain: chain.map { .certificate($0) }, privateKey: .privateKey(key)))
    }

    private final class Responder: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer

        /// The first byte of a TLS handshake record (RFC 8446 §5.1).
        private static let handshakeRecord: UInt8 = 22
        private static let overview = #"{"rabbitmq_version": "4.3.0"}"#

        let requests = Atomic(0)

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let bytes = Self.unwrapInboundIn(data)
            if bytes.readableBytesView.first == Self.handshakeRecord {
                reply("400 Bad Request", body: "", context)
            } else if String(buffer: bytes).hasSuffix("\r\n\r\n") {
                requests.add(1, ordering: .sequentiallyConsistent)
                reply("200 OK", body: Self.overview, context)
            }
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

        private func reply(_ status: String, body: String, _ context: ChannelHandlerContext) {
            let text = "HTTP/1.1 \(status)\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)"
            context.writeAndFlush(NIOAny(ByteBuffer(string: text)), promise: nil)
        }
    }
}
