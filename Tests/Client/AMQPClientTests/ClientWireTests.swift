import NIOCore
import NIOEmbedded
import Testing

@testable import WarrenAMQPClient

@Suite("The frames that a client receives")
struct ClientWireTests {
    /// Tests a client's end of a connection without a socket.
    private func withWire(_ body: (EmbeddedChannel, ClientWire) throws -> Void) throws {
        let socket = EmbeddedChannel()
        defer { _ = try? socket.finish(acceptAlreadyClosed: true) }
        let uri = try AMQPURI("amqp://localhost")
        let wire = ClientWire(eventLoop: socket.eventLoop, uri: uri, heartbeatSeconds: 0)
        try socket.pipeline.syncOperations.addHandler(wire)
        try body(socket, wire)
    }

    @Test("half a frame takes little memory, however much was received before it")
    func half() throws {
        try withWire { socket, wire in
            let heartbeats = [[UInt8]](repeating: [8, 0, 0, 0, 0, 0, 0, 0xCE], count: 1_000).flatMap { $0 }
            try socket.writeInbound(ByteBuffer(bytes: heartbeats.prefix(4)))
            for _ in 1...100 {
                try socket.writeInbound(ByteBuffer(bytes: heartbeats.dropFirst(4) + heartbeats.prefix(4)))
            }
            let rest = try #require(wire.partialFrame)
            #expect(rest.readableBytes == 4 && rest.storageCapacity < 100_000)
        }
    }

    @Test("a frame of 4 GB is refused before it has come")
    func huge() throws {
        try withWire { socket, wire in
            let channel = wire.makeChannel()
            var reason: ClientError?
            channel.onEnd = { reason = $0 }
            try socket.writeInbound(ByteBuffer(bytes: [3, 0, 1, 0xFF, 0xFF, 0xFF, 0xFF]))
            #expect(reason == .protocolViolation("something that is not a frame"))
        }
    }
}
