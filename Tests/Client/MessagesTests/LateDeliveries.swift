import NIOCore
import NIOPosix
import WarrenAMQPClient

/// A way to a broker on which the first deliveries are late: an answer to `queue.declare` overtakes them, and they come
/// when the client sends something again.
struct LateDeliveries {
    let port: Int
    private let listener: any Channel

    init(from broker: AMQPURI) async throws {
        listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { client in
                client.eventLoop.makeCompletedFuture {
                    try client.pipeline.syncOperations.addHandler(Requests(host: broker.host, port: broker.port))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        port = listener.localAddress?.port ?? 0
    }

    func stop() async throws { try await listener.close() }

    /// Connects to the broker and passes on what the client sends.
    private final class Requests: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer
        private let host: String
        private let port: Int
        private var broker: (any Channel)?
        private var answers: Answers?
        private var early: [ByteBuffer] = []

        init(host: String, port: Int) {
            self.host = host
            self.port = port
        }

        func handlerAdded(context: ChannelHandlerContext) {
            let answers = Answers(client: context.channel)
            self.answers = answers
            ClientBootstrap(group: context.eventLoop)
                .channelInitializer { broker in
                    broker.eventLoop.makeCompletedFuture {
                        try broker.pipeline.syncOperations.addHandler(answers)
                    }
                }
                .connect(host: host, port: port).assumeIsolated().whenSuccess { broker in
                    self.broker = broker
                    for bytes in self.early { broker.writeAndFlush(bytes, promise: nil) }
                }
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            answers?.release()
            let bytes = unwrapInboundIn(data)
            if let broker { broker.writeAndFlush(bytes, promise: nil) } else { early.append(bytes) }
        }

        func channelInactive(context: ChannelHandlerContext) { broker?.close(promise: nil) }
        func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
    }

    /// Passes on what the broker sends. Used only on the event loop of both connections.
    private final class Answers: ChannelInboundHandler, @unchecked Sendable {
        typealias InboundIn = ByteBuffer
        /// Class and method, which begin the payload of a method frame.
        private static let deliver: [UInt8] = [0, 60, 0, 60]
        private static let declareOK: [UInt8] = [0, 50, 0, 11]
        private let client: any Channel
        private var received: [UInt8] = []
        private var late: [UInt8] = []
        private var isOvertaken = false
        private var isOver = false

        init(client: any Channel) { self.client = client }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            received += unwrapInboundIn(data).readableBytesView
            var passing: [UInt8] = []
            // A frame has a 7-byte header that ends with the payload's size, then the payload and the frame-end octet.
            while received.count >= 8 {
                let size = received[3..<7].reduce(0) { $0 << 8 | Int($1) } + 8
                guard received.count >= size else { break }
                let frame = Array(received.prefix(size))
                received.removeFirst(size)
                let method = frame[0] == 1 ? Array(frame[7...].prefix(4)) : []
                let followsDelivery = !late.isEmpty && method != Self.declareOK
                if !isOver, method == Self.deliver || followsDelivery {
                    late += frame
                } else {
                    isOvertaken = !late.isEmpty
                    passing += frame
                }
            }
            client.writeAndFlush(ByteBuffer(bytes: passing), promise: nil)
        }

        func channelInactive(context: ChannelHandlerContext) { client.close(promise: nil) }

        /// The client has sent something: sends it the deliveries if an answer has overtaken them.
        func release() {
            guard isOvertaken, !isOver else { return }
            isOver = true
            client.writeAndFlush(ByteBuffer(bytes: late), promise: nil)
            late = []
        }
    }
}
