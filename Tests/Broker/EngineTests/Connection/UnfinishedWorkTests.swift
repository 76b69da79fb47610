import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Memory that only a client can free")
struct UnfinishedWorkTests {
    private let node = Node(NodeConfiguration(memoryLimit: 3_000_000, seed: 1), now: Instant(nanoseconds: 0))

    /// Checks that a client that has filled the memory is closed, and that a blocked publisher can go on then.
    private func expectEnd(of greedy: WireClient) throws {
        let publisher = try WireClient(node, opening: [1])
        publisher.publishIgnoringRest([1], to: "q", 1)
        publisher.tick()
        #expect(publisher.names == ["connection.blocked"])
        for step: UInt64 in 1...5 { publisher.tick(at: step * 100_000_000) }
        #expect(greedy.closing?.code == 506)
        #expect(publisher.names == ["connection.blocked", "connection.unblocked"])
        publisher.publish([1], to: "q", 1)
        publisher.tick()
        #expect(node.topology.virtualHosts["/"]?.queuesByName["q"]?.readyCount == 1)
    }

    @Test("a transaction larger than the memory, whose commit would wait behind a publish, blocks nobody for ever")
    func transaction() throws {
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q"), 1)
        client.send(TxSelect(), 1)
        client.tick()
        for _ in 0..<4 { client.publish([UInt8](repeating: 1, count: 1_000_000), to: "q", 1) }
        try expectEnd(of: client)
    }

    @Test("a transaction counts with all that its commit would put into queues: a small message may go to very many")
    func manyQueues() throws {
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q"), 1)
        client.bindQueues(100, 1)
        client.send(TxSelect(), 1)
        client.tick()
        for _ in 0..<1_500 { client.offer(1) }
        client.tick(at: 100_000_000)
        try expectEnd(of: client)
    }

    @Test("messages that are announced on many channels and never come block nobody for ever")
    func announced() throws {
        let client = try WireClient(node, opening: Array(1...30))
        client.send(QueueDeclare(queue: "q"), 1)
        client.tick()
        // Too small for `publishHalf` to send any of the body.
        for channel: UInt16 in 1...30 { client.publishHalf(of: 199_999, to: "q", channel) }
        try expectEnd(of: client)
    }
}
