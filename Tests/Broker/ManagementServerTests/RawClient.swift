import NIOCore
import NIOPosix
import Synchronization
import WarrenTestSupport

/// A TCP connection on which the test supplies every byte.
final class RawClient: Sendable {
    private final class Collector: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer
        let text = Mutex("")

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            text.withLock { $0 += String(buffer: Self.unwrapInboundIn(data)) }
        }
    }

    let channel: any Channel
    private let collector: Collector

    /// Everything that has arrived.
    var received: String { collector.text.withLock { $0 } }
    /// The status of each answer that has begun to arrive.
    var statuses: [Int] { received.split(separator: "HTTP/1.1 ").compactMap { Int($0.prefix(3)) } }

    init(port: Int, reads: Bool = true) async throws {
        let collector = Collector()
        self.collector = collector
        channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .channelOption(.autoRead, value: reads)
            .channelInitializer { $0.pipeline.addHandler(collector) }
            .connect(host: "127.0.0.1", port: port).get()
    }

    deinit { channel.close(promise: nil) }

    /// Does not wait: the server may close or stop reading before it has everything.
    func send(_ text: String) { channel.writeAndFlush(ByteBuffer(string: text), promise: nil) }

    /// Waits for this many answers and returns their statuses.
    func answers(_ count: Int) async throws -> [Int] {
        try await eventually("\(count) answers") { statuses.count >= count ? statuses : nil }
    }

    /// Waits until the server has closed the connection, and returns the statuses of all answers.
    func answersUntilClosed() async throws -> [Int] {
        try await eventually("the connection to close", within: .seconds(45)) { channel.isActive ? nil : statuses }
    }
}
