import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Dead letters and their routing keys")
struct BlindCopyTests {
    private let properties = BasicProperties(headers: ["BCC": .array([.string("blind")])], deliveryMode: 2)
    private let arguments: FieldTable = ["x-dead-letter-exchange": .string("amq.direct")]
    private let bind = QueueBind(queue: "dead", exchange: "amq.direct", routingKey: "blind")

    @Test(
        "a dead letter goes to the keys of BCC, wherever its queue is, and no consumer sees them",
        arguments: ["classic", "quorum"], [false, true])
    func cluster(type: String, isTransaction: Bool) throws {
        let cluster = try TestCluster()
        #expect(cluster.settle())
        let publisher = try cluster.client(1)
        let owner = try cluster.client(2)
        let consumer = try cluster.client(3)
        var arguments = arguments
        arguments["x-queue-type"] = .string(type)
        #expect(cluster.ask(owner, QueueDeclare(queue: "m", durable: true, arguments: arguments)) == "queue.declare-ok")
        #expect(cluster.ask(consumer, QueueDeclare(queue: "dead")) == "queue.declare-ok")
        #expect(cluster.ask(consumer, bind) == "queue.bind-ok")
        #expect(cluster.ask(consumer, BasicConsume(queue: "dead")) == "basic.consume-ok")
        #expect(cluster.ask(consumer, BasicConsume(queue: "m")) == "basic.consume-ok")
        if isTransaction { #expect(cluster.ask(publisher, TxSelect()) == "tx.select-ok") }
        publisher.publish("order", key: "m", properties, 1)
        if isTransaction { publisher.send(TxCommit(), 1) }
        #expect(cluster.run { consumer.bodies.count == 1 })
        consumer.send(BasicReject(deliveryTag: 1, requeue: false), 1)
        #expect(cluster.run { consumer.bodies == ["order", "order"] })
        #expect(consumer.deliveries.map { [$0.exchange, $0.routingKey] } == [["", "m"], ["amq.direct", "m"]])
        for case .header(_, let header) in consumer.frames {
            var writer = WireWriter()
            header.encode(into: &writer)
            #expect(!String(decoding: Array(writer.bytes), as: UTF8.self).contains("blind"))
        }
    }

    @Test("a message keeps the keys of BCC through a crash", arguments: [1, 2 * Limits.chunkBytes])
    func crash(bodyBytes: Int) throws {
        let disk = CrashingDisk()
        let client = try WireClient(try disk.start().node, opening: [1])
        let body = String(repeating: "x", count: bodyBytes)
        client.send(QueueDeclare(queue: "m", durable: true, arguments: arguments), 1)
        client.send(QueueDeclare(queue: "dead", durable: true), 1)
        client.send(bind, 1)
        client.settle(disk)
        client.publish(body, key: "m", properties, 1)
        client.settle(disk)

        let later = disk.afterCrash()
        let again = try WireClient(try later.start().node, opening: [1])
        again.send(BasicGet(queue: "m"), 1)
        again.settle(later)
        #expect(again.names.first == "basic.get-ok")
        again.send(BasicReject(deliveryTag: 1, requeue: false), 1)
        again.settle(later)
        #expect(try #require(again.node.topology.virtualHosts["/"]?.queuesByName["dead"]).readyCount == 1)
    }

    @Test("a dead letter that reaches no queue, such as a copy that a tail skips, is not counted as a publish")
    func unroutable() throws {
        let client = try WireClient(Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 0)), opening: [1])
        var arguments = arguments
        arguments["x-max-length"] = .int64(1)
        client.send(QueueDeclare(queue: "m", arguments: arguments), 1)
        client.tick()
        client.publish(5, persistent: false)
        client.tick()
        #expect(client.drain("m", 1) == ["m4"])
        #expect(client.node.statistics.messages.publish == 5 && client.node.statistics.messages.dropUnroutable == 0)
    }
}
