import Testing
import WarrenAMQP
import WarrenAMQPServer
import WarrenPOSIX
import WarrenTestSupport

@testable import WarrenEngine

@Suite("A client that does not read", .timeLimit(.minutes(10)))
struct UnreadBytesTests {
    @Test("what its socket cannot send counts as memory of its connection")
    func counted() async throws {
        let broker = try await RunningBroker.start()
        let publisher = try await EmbeddedConnection.open(on: broker.loop)
        try await publisher.declareQueue("q", durable: false)
        let client = connectedSocket(to: try #require(broker.amqpPort), receiveBytes: 8_192)
        defer { close(client) }
        sendConsume(from: "q", on: client)
        // More than the system's buffers take.
        let body = [UInt8](repeating: 1, count: 100_000)
        for _ in 0..<150 { try await publisher.publish(body, routingKey: "q", persistent: false) }
        try await eventually("memory of the connection") {
            let bytes: Int = await withCheckedContinuation { done in
                broker.loop.perform { done.resume(returning: $0?.clientConnections.map(\.memory).max() ?? 0) }
            }
            return bytes > 200_000 ? bytes : nil
        }
        // Otherwise the broker would give the client time for the last bytes.
        shutdown(client, Int32(SHUT_RDWR))
        try await broker.stop()
    }

    /// Logs in and consumes with automatic acks, without waiting for any answer.
    private func sendConsume(from queue: String, on client: Int32) {
        var writer = WireWriter()
        ProtocolHeader.bytes.withUnsafeBytes { writer.write($0) }
        writer.writeMethodFrame(
            ConnectionStartOK(mechanism: "PLAIN", response: Array("\0guest\0guest".utf8), locale: "en_US"), channel: 0)
        writer.writeMethodFrame(ConnectionTuneOK(channelMax: 2047, frameMax: 131_072, heartbeat: 0), channel: 0)
        writer.writeMethodFrame(ConnectionOpen(virtualHost: "/"), channel: 0)
        writer.writeMethodFrame(ChannelOpen(), channel: 1)
        writer.writeMethodFrame(BasicConsume(queue: queue, noAck: true), channel: 1)
        #expect(send(client, writer.bytes.baseAddress, writer.bytes.count, 0) == writer.bytes.count)
    }
}
