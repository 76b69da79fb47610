import Testing
import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

@Suite("Reading messages by the control plane")
struct ControlGetTests {
    /// The answer, once it is there.
    private final class Reply {
        var result: Result<[FetchedMessage], ProtocolException>?
        var bodies: [String]? { try? result?.get().map { String(decoding: $0.payload, as: UTF8.self) } }
    }

    /// Begins to take messages out of a classic queue.
    private func read(_ queue: ClassicQueue, count: Int = 10, _ node: Node) -> Reply {
        let reply = Reply()
        ClassicFetch(queue, count: count, mode: .remove, truncate: nil).begin(in: node) { reply.result = $0 }
        return reply
    }

    @Test("messages behind very many expired ones are found")
    func behindExpired() throws {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 1_000_000_000))
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q"), 1)
        client.publish("first", to: "", key: "q", persistent: false, 1)
        for _ in 0..<10_000 { client.publish("expired", key: "q", BasicProperties(expiration: "10"), 1) }
        client.publish("last", to: "", key: "q", persistent: false, 1)
        client.tick()
        node.advance(to: node.now.advanced(milliseconds: 20))
        let reply = read(try #require(node.topology.virtualHosts["/"]?.queuesByName["q"]?.classic), node)
        client.tick()
        #expect(reply.bodies == ["first", "last"])
    }

    @Test("reading counts as use of a queue that goes when it is unused")
    func use() throws {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 1_000_000_000))
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", arguments: ["x-expires": .int64(1_000)]), 1)
        client.tick()
        let start = node.now.nanoseconds
        func isThere(after milliseconds: UInt64) -> Bool {
            client.tick(at: start + milliseconds * 1_000_000)
            return node.topology.virtualHosts["/"]?.queuesByName["q"] != nil
        }
        #expect(isThere(after: 800))
        let reply = read(try #require(node.topology.virtualHosts["/"]?.queuesByName["q"]?.classic), node)
        client.tick()
        #expect(reply.bodies == [])
        #expect(isThere(after: 1_500))
        #expect(!isThere(after: 1_900))
    }

    @Test("a queue that is being copied to a new mirror is not reported as empty: its messages come afterwards")
    func copied() throws {
        let cluster = try TestCluster()
        let client = try cluster.client(1)
        #expect(cluster.ask(client, QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        client.publish(1)
        cluster.run(20)
        try cluster.mirror(["ha-mode": .string("all"), "ha-sync-mode": .string("automatic")])
        let queue = try #require(cluster.queue("m", on: 1).classic)
        #expect(cluster.run { queue.isHeldBack })
        let reply = read(queue, try cluster.node(1))
        #expect(cluster.run { reply.result != nil })
        #expect(reply.bodies == ["m0"])
    }

    @Test("what was taken from a quorum queue is returned although the queue is deleted before the next message comes")
    func deletedMeanwhile() throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true, arguments: ["x-queue-type": .string("quorum")]), 1)
        for body in ["taken", "left"] { client.publish(body, to: "", key: "q", persistent: true, 1) }
        client.settle(disk)
        let queue = try #require(node.topology.virtualHosts["/"]?.queuesByName["q"]?.quorum)
        let reply = Reply()
        QuorumFetch(queue, count: 2, mode: .remove, truncate: nil).begin(in: node) { reply.result = $0 }
        client.tick()
        // Each message comes when the disk has written the request for it.
        while queue.counts.messages == 2, disk.sync() { client.tick() }
        #expect(reply.result == nil)
        client.send(QueueDelete(queue: "q"), 1)
        client.tick()
        #expect(reply.bodies == ["taken"])
    }
}
