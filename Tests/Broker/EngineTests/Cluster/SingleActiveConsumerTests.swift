import Testing
import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

@Suite("A single active consumer in a cluster")
struct SingleActiveConsumerTests {
    @Test(
        "when the node of the active consumer crashes, the next one gets its messages",
        arguments: ["classic", "quorum"])
    func failover(type: String) throws {
        let cluster = try TestCluster()
        #expect(cluster.settle())
        let publisher = try cluster.client(1)
        let arguments: FieldTable = ["x-queue-type": .string(type), "x-single-active-consumer": .boolean(true)]
        #expect(
            cluster.ask(publisher, QueueDeclare(queue: "m", durable: true, arguments: arguments)) == "queue.declare-ok")
        let consumers = try [3, 2, 1].map(cluster.client)
        for consumer in consumers {
            #expect(cluster.ask(consumer, BasicConsume(queue: "m", consumerTag: "c")) == "basic.consume-ok")
        }
        publisher.publish(3)
        #expect(cluster.run { consumers[0].bodies.count == 3 })
        let listed = try cluster.node(1).info(of: cluster.queue("m", on: 1)).consumerDetails ?? []
        #expect(listed.compactMap(\.activityStatus).sorted() == ["single_active", "waiting", "waiting"])
        cluster.crash(3)
        #expect(cluster.run(20_000) { consumers[1].bodies == ["m0", "m1", "m2"] })
        #expect(consumers[2].bodies.isEmpty)
    }

    @Test("a snapshot of a quorum queue keeps which consumer is active, and which follows it")
    func snapshot() throws {
        let queue = TestQuorumQueue(QuorumLimits(hasSingleActiveConsumer: true))
        for node: UInt32 in [2, 3, 1] { _ = queue.send(node) { $0.attach(7, prefetch: 1) } }
        _ = queue.send { $0.enqueue("a", "b") }
        #expect(queue.deliveries == ["2.7#1 a"])
        try queue.restore()
        _ = queue.send(2) { $0.detach(7) }
        #expect(queue.deliveries == ["3.7#1 b"])
    }

    @Test("a snapshot of a quorum queue keeps the priorities of its consumers")
    func priorities() throws {
        let queue = TestQuorumQueue()
        _ = queue.send { $0.attach(1, tag: "low".utf8, prefetch: 0, priority: -1) }
        _ = queue.send { $0.attach(2, tag: "high".utf8, prefetch: 2, priority: 1) }
        try queue.restore()
        _ = queue.send { $0.enqueue("a", "b", "c") }
        #expect(queue.deliveries == ["1.2#1 a", "1.2#2 b", "1.1#1 c"])
    }
}
