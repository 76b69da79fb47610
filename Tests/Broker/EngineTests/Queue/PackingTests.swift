import Testing
import WarrenAMQP
import WarrenJournal

@testable import WarrenEngine

@Suite("Messages that stay while others go")
struct PackingTests {
    @Test(
        "they do not keep the memory of those that have gone, be they ready, shared, returned or held by a client",
        arguments: [(20_000_000, nil), (4_000_000_000, 1 << 20)])
    func packed(memoryLimit: Int, maxIdleBytes: Int?) throws {
        var configuration = NodeConfiguration(memoryLimit: memoryLimit, seed: 1)
        configuration.maxIdleBytes = maxIdleBytes
        let node = Node(configuration, now: Instant(nanoseconds: 0))
        let client = try WireClient(node, opening: [1, 2, 3])
        client.send(ExchangeDeclare(exchange: "both", type: "fanout"), 1)
        for queue in ["stays", "too"] {
            client.send(QueueDeclare(queue: queue), 1)
            client.send(QueueBind(queue: queue, exchange: "both"), 1)
        }
        client.send(QueueDeclare(queue: "goes"), 1)
        client.tick()
        var sent: [String] = []
        let rest = [UInt8](repeating: 0, count: 1_000)
        for round in 0..<80 {
            // Every twentieth body is so large that it is stored in chunks.
            let text = String(repeating: "x", count: round % 20 == 7 ? 300_000 : 100 + round)
            client.publish(text, to: round % 2 == 0 ? "both" : "", key: "stays", persistent: false, 1)
            sent.append(text)
            for _ in 0..<1_000 { client.publish(rest, to: "goes", 1) }
            // Keep some messages unacknowledged and requeue some of those.
            if round % 4 == 0 { client.send(BasicGet(queue: "stays"), 2) }
            if round % 8 == 0 { client.send(BasicRecover(requeue: true), 2) }
            client.send(QueuePurge(queue: "goes"), 1)
            client.tick(at: UInt64(round + 1) * 200_000_000)
            for _ in 0..<6 { client.tick() }
            #expect(
                client.connection.wantsReading,
                "round \(round): \(node.store.memory.occupiedBytes) of \(node.store.memory.liveBytes)")
        }
        for round: UInt64 in 100..<140 { client.tick(at: round * 200_000_000) }
        #expect(node.store.memory.liveBytes < 2_000_000)
        #expect(node.store.memory.occupiedBytes < 8_000_000, "a MiB for each of them otherwise")
        client.send(BasicRecover(requeue: true), 2)
        client.tick()
        #expect(client.drain("stays", 3) == sent)
        #expect(client.drain("too", 3).count == 40)
        #expect(node.store.memory.liveBytes == 0)
    }
}
