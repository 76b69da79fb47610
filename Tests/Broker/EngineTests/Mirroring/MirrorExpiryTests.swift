import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Expiry in mirrored queues")
struct MirrorExpiryTests {
    @Test("a mirror that has led its queue before lets nothing expire, and dead-letters it when it leads again")
    func formerLeader() throws {
        let policy: FieldTable = [
            "ha-mode": .string("nodes"), "ha-sync-mode": .string("automatic"),
            "ha-params": .array([.string("warren1@localhost"), .string("warren2@localhost")]),
        ]
        let cluster = try TestCluster.mirroring(
            policy, ["x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string("dead")])
        #expect(cluster.ask(try cluster.client(3), QueueDeclare(queue: "dead", durable: true)) == "queue.declare-ok")
        #expect(cluster.settle())
        let publisher = try cluster.client(1)
        publisher.publish("m", key: "m", BasicProperties(deliveryMode: 2, expiration: "8000"), 1)
        cluster.run(50)
        cluster.isolate(1)
        #expect(cluster.run(3_000) { (try? cluster.queue("m", on: 2).home?.node) == 2 })
        cluster.heal()
        #expect(cluster.settle())
        #expect(cluster.run(1_000) { (try? cluster.inSync("m", on: 2)) == [1] })
        // A client holds the message when its time is over.
        let reader = try cluster.client(2)
        #expect(cluster.ask(reader, BasicGet(queue: "m")) == "basic.get-ok")
        cluster.run(8_000)
        cluster.crash(2)
        #expect(cluster.run(3_000) { cluster.mirrorLeader(of: "m") == 1 })
        #expect(cluster.run(1_000) { (try? cluster.queue("dead", on: 3).storedReadyCount) == 1 })
    }
}
