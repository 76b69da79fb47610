import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Connections within the process")
struct EmbeddedWireTests {
    /// The loop of a node that has stopped; the test acknowledges nothing.
    private struct StoppedLoop: NodeLoop {
        func perform(_ work: @escaping @Sendable (Node?) -> Void) { work(nil) }
    }

    private func bodies(_ stream: AsyncThrowingStream<EmbeddedDelivery, any Error>) async throws -> [String] {
        var bodies: [String] = []
        for try await delivery in stream { bodies.append(String(decoding: delivery.body, as: UTF8.self)) }
        return bodies
    }

    @Test("two consumers that start at once get the messages of their own queues, each up to its own prefetch limit")
    func twoAtOnce() async throws {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 0))
        let client = try WireClient(node, opening: [1])
        for queue in ["a", "b"] {
            client.send(QueueDeclare(queue: queue), 1)
            for number in 1...3 { client.publish("\(queue)\(number)", to: "", key: queue, persistent: false, 1) }
        }
        let wire = EmbeddedWire()
        wire.connect(to: node, user: "guest", password: "guest") { _ in }
        client.tick()
        let (first, firstEnd) = AsyncThrowingStream.makeStream(of: EmbeddedDelivery.self)
        let (second, secondEnd) = AsyncThrowingStream.makeStream(of: EmbeddedDelivery.self)
        wire.consume("a", prefetch: 1, loop: StoppedLoop(), firstEnd) { _ in }
        wire.consume("b", prefetch: 2, loop: StoppedLoop(), secondEnd) { _ in }
        client.tick()
        wire.close()
        // A sequence that the connection has lost would never end.
        firstEnd.finish()
        secondEnd.finish()
        #expect(try await bodies(first) == ["a1"])
        #expect(try await bodies(second) == ["b1", "b2"])
    }
}
