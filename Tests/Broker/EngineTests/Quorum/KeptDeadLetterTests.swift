import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Quorum queues that dead-letter at least once")
struct KeptDeadLetterTests {
    private let cluster: TestCluster
    private let client: WireClient

    /// The queue "m" on node 1 holds three messages at most, and has three dead letters for the queue "dead".
    init() throws {
        let cluster = try TestCluster()
        #expect(cluster.settle())
        let arguments: FieldTable = [
            "x-queue-type": .string("quorum"), "x-dead-letter-strategy": .string("at-least-once"),
            "x-overflow": .string("reject-publish"), "x-max-length": .int32(3), "x-message-ttl": .int32(1),
            "x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string("dead"),
        ]
        let declare = QueueDeclare(queue: "m", durable: true, arguments: arguments)
        #expect(cluster.ask(try cluster.client(1), declare) == "queue.declare-ok")
        client = try cluster.client(2)
        client.publish(3)
        self.cluster = cluster
        #expect(cluster.run { kept == 3 })
    }

    private var kept: Int? { cluster.members[1].member("m")?.machine.keptCount }

    @Test("dead letters wait until their queue exists, also through a change of the leader")
    func noQueueYet() throws {
        cluster.run(2_500)
        cluster.crash(1)
        #expect(cluster.ask(client, QueueDeclare(queue: "dead", durable: true)) == "queue.declare-ok")
        #expect(cluster.run(20_000) { kept == 0 })
        #expect(cluster.drain(client, "dead") == ["m0", "m1", "m2"])
    }

    @Test(
        "dead letters wait while their queue is full, whatever its type, its overflow mode and its node",
        arguments: ["classic", "quorum"],
        [("reject-publish", 1), ("reject-publish", 3), ("drop-head", 1), ("drop-head", 3)])
    func fullQueue(type: String, target: (overflow: String, node: Int)) throws {
        var limits: FieldTable = [
            "x-queue-type": .string(type), "x-max-length": .int32(2), "x-overflow": .string(target.overflow),
        ]
        if type == "quorum" { limits["x-quorum-initial-group-size"] = .int32(1) }
        let declare = QueueDeclare(queue: "dead", durable: true, arguments: limits)
        #expect(cluster.ask(try cluster.client(target.node), declare) == "queue.declare-ok")
        cluster.run(3_500)
        #expect(kept == 1)
        var bodies = cluster.drain(client, "dead")
        #expect(cluster.run { kept == 0 })
        bodies += cluster.drain(client, "dead")
        #expect(bodies == ["m0", "m1", "m2"])
    }

    @Test("a waiting consumer makes room for one dead letter, not for all", arguments: ["reject-publish", "drop-head"])
    func waitingConsumer(overflow: String) throws {
        let limits: FieldTable = [
            "x-queue-type": .string("quorum"), "x-max-length": .int32(1), "x-overflow": .string(overflow),
        ]
        let consumer = try cluster.client(3)
        consumer.send(QueueDeclare(queue: "dead", durable: true, arguments: limits), 1)
        consumer.send(BasicQos(prefetchCount: 1), 1)
        consumer.send(BasicConsume(queue: "dead", consumerTag: "c"), 1)
        cluster.run(3_500)
        #expect(consumer.bodies == ["m0"] && kept == 1)
        for tag in 1...2 {
            consumer.send(BasicAck(deliveryTag: UInt64(tag)), 1)
            #expect(cluster.run { consumer.bodies.count > tag })
        }
        #expect(consumer.bodies == ["m0", "m1", "m2"])
    }

    @Test("kept dead letters count for the length limit until a purge drops them")
    func lengthLimit() throws {
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.publish(1)
        #expect(cluster.run { client.confirmed.nacks == [1] })
        #expect(cluster.ask(client, QueuePurge(queue: "m")) == "queue.purge-ok")
        client.publish(1)
        #expect(cluster.run { client.confirmed.acks.contains(2) })
    }
}
