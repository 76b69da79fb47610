import Testing
import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

@Suite("The firehose")
struct FirehoseTests {
    private let bind = QueueBind(queue: "tap", exchange: Firehose.exchange, routingKey: "#")

    @Test(
        "in a cluster each publish and delivery is copied once, wherever the queues are",
        arguments: ["classic", "quorum"])
    func cluster(type: String) throws {
        let cluster = try TestCluster()
        #expect(cluster.settle())
        try cluster.change(1, .setSetting(.tracing(vhost: "/")))
        let client = try cluster.client(1)
        let tap = try cluster.client(3)
        let arguments: FieldTable = ["x-queue-type": .string(type)]
        for (name, owner) in [("m", try cluster.client(2)), ("tap", tap)] {
            #expect(
                cluster.ask(owner, QueueDeclare(queue: name, durable: true, arguments: arguments)) == "queue.declare-ok"
            )
        }
        #expect(cluster.ask(tap, bind) == "queue.bind-ok")
        #expect(cluster.ask(tap, BasicConsume(queue: "tap", noAck: true)) == "basic.consume-ok")
        #expect(cluster.ask(client, BasicConsume(queue: "m", noAck: true)) == "basic.consume-ok")
        client.publish(1)
        cluster.run(500)
        #expect(tap.deliveries.map(\.routingKey) == ["publish.", "deliver.m"])
        #expect(tap.bodies == ["m0", "m0"])
    }

    @Test("the copy of a delivery has the whole of a large body that had left memory")
    func largeBody() throws {
        let disk = CrashingDisk()
        disk.warmBytes = 0
        disk.delaysReads = true
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        let tap = try WireClient(node, opening: [1])
        let body = String(repeating: "x", count: 3 * Limits.chunkBytes)
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.publish(body, to: "", key: "q", persistent: true, 1)
        tap.send(QueueDeclare(queue: "tap"), 1)
        tap.send(bind, 1)
        tap.send(BasicConsume(queue: "tap", noAck: true), 1)
        node.change(.setSetting(.tracing(vhost: "/"))) { _ in }
        client.settle(disk)
        client.send(BasicGet(queue: "q", noAck: true), 1)
        client.settle(disk)
        #expect(disk.readCount > 0)
        #expect(client.bodies.joined() == body)
        #expect(tap.bodies.joined() == body)
    }
}
