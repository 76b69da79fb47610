import Testing
import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

/// A message without the mark has never been delivered (RabbitMQ, "Reliability Guide").
@Suite("The mark `redelivered` over restarts")
struct RedeliveredTests {
    /// A node on a disk, and its client.
    private struct Life {
        let disk: CrashingDisk
        let client: WireClient

        init(on disk: CrashingDisk) throws {
            self.disk = disk
            client = try WireClient(try disk.start().node, opening: [1])
        }

        /// A node with four messages on its disk.
        init() throws {
            try self.init(on: CrashingDisk())
            client.send(QueueDeclare(queue: "q", durable: true), 1)
            publish(4)
        }

        func publish(_ count: Int) {
            for _ in 0..<count { client.publish("m", to: "", key: "q", persistent: true, 1) }
            client.settle(disk)
        }

        /// Consumes, while the disk writes nothing.
        func consume(prefetch: UInt16 = 0, noAck: Bool = false) {
            client.send(BasicQos(prefetchCount: prefetch), 1)
            client.send(BasicConsume(queue: "q", consumerTag: "c", noAck: noAck), 1)
            client.tick()
        }

        /// Consumes everything, and returns the marks.
        func marks() -> [Bool] {
            consume()
            client.settle(disk)
            return client.deliveries.map(\.redelivered)
        }

        func crashed() throws -> Life { try Life(on: disk.afterCrash()) }

        func stopped() throws -> Life {
            client.node.shutDown(now: client.node.now)
            while disk.sync() {}
            return try crashed()
        }
    }

    @Test(
        "after a crash right behind a delivery all messages are marked, and new ones are not", arguments: [false, true])
    func crash(noAck: Bool) throws {
        let first = try Life()
        first.consume(prefetch: 2, noAck: noAck)
        #expect(first.client.deliveries.count >= 2)
        let second = try first.crashed()
        second.publish(1)
        #expect(second.marks() == [true, true, true, true, false])
    }

    @Test("after an orderly stop only what was delivered is marked, also after a second stop")
    func stop() throws {
        let first = try Life()
        first.consume(prefetch: 2)
        #expect(try first.stopped().stopped().marks() == [true, true, false, false])
    }

    @Test("an orderly stop keeps the mark of a message that was read over the management API")
    func managementGet() throws {
        let first = try Life()
        let node = first.client.node
        let queue = try #require(node.topology.defaultVirtualHost.queuesByName["q"]?.classic)
        ClassicFetch(queue, count: 1, mode: .requeue, truncate: nil).begin(in: node) { _ in }
        first.client.tick()
        #expect(try first.stopped().marks() == [true, false, false, false])
    }

    @Test("an orderly stop keeps the marks of an earlier crash")
    func stopAfterCrash() throws {
        let second = try Life().crashed()
        second.publish(1)
        #expect(try second.stopped().marks() == [true, true, true, true, false])
    }

    @Test("nothing is delivered while the disk still says that the node was stopped in order")
    func start() throws {
        let second = try Life().stopped()
        second.consume()
        #expect(second.client.deliveries.isEmpty)
        second.client.settle(second.disk)
        #expect(second.client.deliveries.map(\.redelivered) == [false, false, false, false])
        #expect(try second.crashed().marks() == [true, true, true, true])
    }

    @Test("a transaction that its home has delivered and then lost in a crash comes again with the mark")
    func handedOverAgain() throws {
        let cluster = try TestCluster()
        try cluster.declareAll()
        let consumer = try cluster.client(1)
        #expect(cluster.ask(consumer, BasicConsume(queue: "q1", consumerTag: "c")) == "basic.consume-ok")
        let publisher = try cluster.transactional(3)
        let disk = cluster.members[0].disk
        disk.crashAfter = disk.batches
        publisher.publish("m", to: "", key: "q1", persistent: true, 1)
        publisher.send(TxCommit(), 1)
        #expect(cluster.run { consumer.deliveries.map(\.redelivered) == [false] })
        cluster.crash(1)
        try cluster.recover()
        #expect(cluster.run { publisher.names == ["tx.commit-ok"] })
        publisher.publish("n", to: "", key: "q1", persistent: true, 1)
        #expect(cluster.ask(publisher, TxCommit()) == "tx.commit-ok")
        let next = try cluster.client(1)
        next.send(BasicConsume(queue: "q1", consumerTag: "c"), 1)
        #expect(cluster.run { next.bodies == ["m", "n"] })
        #expect(next.deliveries.map(\.redelivered) == [true, false])
    }

    @Test("a transaction that may be repeated marks no other message of its queue")
    func onlyItself() throws {
        let cluster = try TestCluster()
        try cluster.declareAll()
        try cluster.client(1).publish("waiting", to: "", key: "q1", persistent: true, 1)
        cluster.cut(1, 3)
        cluster.run(500)
        let publisher = try cluster.transactional(3)
        publisher.publish("m", to: "", key: "q1", persistent: true, 1)
        publisher.send(TxCommit(), 1)
        cluster.run(500)
        cluster.crash(3)
        try cluster.recover()
        let consumer = try cluster.client(1)
        consumer.send(BasicConsume(queue: "q1", consumerTag: "c"), 1)
        #expect(cluster.run { consumer.bodies == ["waiting", "m"] })
        #expect(consumer.deliveries.map(\.redelivered) == [false, true])
    }
}
