import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Consumers that wait for room")
struct StalledConsumersTests {
    @Test("each waits once, whatever a client that reads nothing sends, and all go on when it reads")
    func onlyOnce() throws {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 0))
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q"), 1)
        for _ in 0..<10 { client.publish([1], to: "q", 1) }
        client.tick()
        client.fillTransport()
        for number in 0..<10 {
            client.send(BasicConsume(queue: "q", consumerTag: "c\(number)", noWait: true), 1)
        }
        client.tick()
        for _ in 0..<50 {
            client.send(BasicQos(global: true), 1)
            _ = node.tick(now: node.now)
        }
        #expect(client.connection.stalledCount == 10)
        for _ in 0..<500 {
            client.send(BasicConsume(queue: "q", consumerTag: "short", noWait: true), 1)
            _ = node.tick(now: node.now)
            client.send(BasicCancel(consumerTag: "short", noWait: true), 1)
        }
        #expect(client.connection.stalledCount <= Limits.stalledConsumers)
        client.drainTransport()
        #expect(client.deliveries.map(\.consumerTag).sorted() == (0..<10).map { "c\($0)" })
    }

    /// How many deliveries come before the first one of a consumer.
    private func deliveries(before tag: String, to client: WireClient) throws -> Int {
        try #require(client.deliveries.firstIndex { $0.consumerTag == tag })
    }

    @Test("a long backlog of one queue leaves the next queue on the same connection its turn")
    func backlog() throws {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 0))
        let client = try WireClient(node, opening: [1])
        for name in ["long", "short"] { client.send(QueueDeclare(queue: name), 1) }
        client.tick()
        for _ in 0..<1_500 { client.publish([UInt8](repeating: 1, count: 1_000), to: "long", 1) }
        client.publish([2], to: "short", 1)
        client.fillTransport()
        for name in ["long", "short"] { client.send(BasicConsume(queue: name, consumerTag: name), 1) }
        client.tick()
        client.drainTransport()
        #expect(client.deliveries.count == 1_501)
        #expect(try deliveries(before: "short", to: client) < 500)
    }

    @Test(
        "a long backlog of a quorum queue leaves the next queue its turn, and counts as memory until it is read",
        arguments: [(900, 1_000), (30, 65_536)])
    func quorumBacklog(count: Int, bodyBytes: Int) throws {
        let disk = CrashingDisk()
        disk.segmentBytes = 64 << 20
        let client = try WireClient(disk.start().node, opening: [1])
        client.send(QueueDeclare(queue: "long", durable: true, arguments: QuorumQueueTests.quorum), 1)
        client.send(QueueDeclare(queue: "short"), 1)
        client.settle(disk)
        for _ in 0..<count { client.publish([UInt8](repeating: 1, count: bodyBytes), to: "long", 1) }
        client.publish([2], to: "short", 1)
        client.settle(disk)
        client.fillTransport()
        for name in ["long", "short"] { client.send(BasicConsume(queue: name, consumerTag: name), 1) }
        client.settle(disk)
        #expect(client.connection.memory > 900_000)
        client.drainTransport()
        #expect(client.deliveries.count == count + 1)
        #expect(try deliveries(before: "short", to: client) < count * 5 / 9)
    }

    @Test("a long backlog of a queue on another node leaves the queues of the client's node their turn")
    func backlogElsewhere() throws {
        let cluster = try TestCluster()
        let owner = try cluster.client(1)
        let client = try cluster.client(2)
        #expect(cluster.ask(owner, QueueDeclare(queue: "long")) == "queue.declare-ok")
        #expect(cluster.ask(client, QueueDeclare(queue: "short")) == "queue.declare-ok")
        #expect(cluster.settle())
        for _ in 0..<600 { owner.publish([UInt8](repeating: 1, count: 1_000), to: "long", 1) }
        client.publish([2], to: "short", 1)
        client.fillTransport()
        for name in ["long", "short"] { client.send(BasicConsume(queue: name, consumerTag: name), 1) }
        cluster.run(50)
        client.drainTransport()
        #expect(client.deliveries.count == 601)
        #expect(try deliveries(before: "short", to: client) < 300)
    }
}
