import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Dead letters of mirrored queues")
struct MirrorDeadLetterTests {
    /// A cluster whose mirrored queue "m" dead-letters into another queue; node 1 leads both.
    private func cluster(deadLettersTo target: String, _ more: FieldTable = [:]) throws -> (TestCluster, WireClient) {
        var arguments = more
        arguments["x-dead-letter-exchange"] = .string("")
        arguments["x-dead-letter-routing-key"] = .string(target)
        let cluster = try TestCluster.mirroring(["ha-mode": .string("all")], arguments)
        let client = try cluster.client(1)
        #expect(cluster.ask(client, QueueDeclare(queue: target, durable: true)) == "queue.declare-ok")
        #expect(cluster.settle())
        return (cluster, client)
    }

    @Test("messages that expire when the leader crashes are in their queue or are dead letters")
    func expired() throws {
        let (cluster, client) = try cluster(deadLettersTo: "mdead", ["x-message-ttl": .int64(200)])
        // More bytes than may be on their way to a mirror. The size tells the messages apart.
        let sizes = 100_000..<100_050
        for size in sizes {
            client.publish(String(repeating: "x", count: size), to: "", key: "m", persistent: false, 1)
        }
        cluster.run(100)
        #expect(try cluster.sequences("m", on: 2).count == sizes.count)
        for mirror in 2...3 { cluster.delay(mirror, to: 1, 200) }
        #expect(cluster.run { (try? cluster.queue("m", on: 1).storedReadyCount) == 0 })
        cluster.run(10)
        cluster.crash(1)
        #expect(cluster.run { ["m", "mdead"].allSatisfy { cluster.mirrorLeader(of: $0) == 2 } })
        #expect(cluster.run { (try? cluster.queue("m", on: 2).storedReadyCount) == 0 })
        let bodies = try cluster.drain(cluster.client(2), "mdead")
        #expect(Set(bodies.map(\.utf8.count)) == Set(sizes))
    }

    @Test("a rejected message stays with the mirrors until the dead letter is on the leader's disk")
    func notOnDisk() throws {
        let (cluster, client) = try cluster(deadLettersTo: "plain")
        client.publish(1)
        #expect(cluster.ask(client, BasicGet(queue: "m")) == "basic.get-ok")
        cluster.run(50)
        cluster.isSyncDue = { false }
        client.send(BasicReject(deliveryTag: 1, requeue: false), 1)
        cluster.run(50)
        cluster.crash(1)
        cluster.isSyncDue = { true }
        #expect(cluster.run { cluster.mirrorLeader(of: "m") == 2 })
        #expect(try cluster.drain(cluster.client(3), "m") == ["m0"])
    }

    @Test(
        "a message that was rejected just before its node is stopped in order is a dead letter and nothing else",
        arguments: ["mdead", "plain"])
    func stopped(target: String) throws {
        let (cluster, client) = try cluster(deadLettersTo: target)
        client.publish(1)
        #expect(cluster.ask(client, BasicGet(queue: "m")) == "basic.get-ok")
        cluster.run(50)
        client.send(BasicReject(deliveryTag: 1, requeue: false), 1)
        cluster.stop(1)
        #expect(cluster.run { cluster.mirrorLeader(of: "m") == 2 })
        try cluster.start(1)
        #expect(cluster.settle())
        let reader = try cluster.client(3)
        #expect(cluster.drain(reader, "m").isEmpty)
        #expect(cluster.drain(reader, target) == ["m0"])
    }

    @Test("a dead letter whose queue gets another leader on the way arrives there, and the message is gone everywhere")
    func moved() throws {
        let cluster = try TestCluster()
        // The next leader also leads the metadata, so all nodes hear of the change though the old leader is slow.
        let next = try #require(cluster.leader)
        let old = try #require(cluster.numbers.first { $0 != next })
        try cluster.mirror(["ha-mode": .string("all")])
        let client = try cluster.client(old)
        let arguments: FieldTable = [
            "x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string("mdead"),
        ]
        #expect(
            cluster.ask(client, QueueDeclare(queue: "m", durable: true, arguments: arguments)) == "queue.declare-ok")
        #expect(cluster.ask(client, QueueDeclare(queue: "mdead", durable: true)) == "queue.declare-ok")
        #expect(cluster.settle())
        client.publish(1)
        #expect(cluster.ask(client, BasicGet(queue: "m")) == "basic.get-ok")
        cluster.run(50)
        for other in cluster.numbers where other != old { cluster.delay(old, to: other, 300) }
        client.send(BasicReject(deliveryTag: 1, requeue: false), 1)
        cluster.run(20)
        let target = try cluster.queue("mdead", on: next)
        let epoch = try #require(target.mirroring?.epoch)
        let member = try #require(cluster.node(next).cluster)
        member.metadata.propose(mirrors: [
            MirrorChange(queue: target.id, epoch: epoch, kind: .promoted(member.home))
        ])
        #expect(cluster.run { cluster.mirrorLeader(of: "mdead") == next })
        #expect(cluster.run { (try? cluster.sequences("m", on: next)) == [] })
        #expect(cluster.mirrorLeader(of: "m") == old)
        #expect(try cluster.drain(cluster.client(next), "mdead") == ["m0"])
    }

    @Test("a dead letter from another node that only the leader has when it crashes reaches the next leader")
    func leaderCrashes() throws {
        let cluster = try TestCluster()
        try cluster.mirror(["ha-mode": .string("all")])
        let client = try cluster.client(1)
        let arguments: FieldTable = [
            "x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string("mdead"),
        ]
        #expect(
            cluster.ask(client, QueueDeclare(queue: "plain", durable: true, arguments: arguments)) == "queue.declare-ok"
        )
        #expect(cluster.ask(try cluster.client(2), QueueDeclare(queue: "mdead", durable: true)) == "queue.declare-ok")
        #expect(cluster.settle())
        client.publish("letter", to: "", key: "plain", persistent: true, 1)
        #expect(cluster.ask(client, BasicGet(queue: "plain")) == "basic.get-ok")
        // The others hear of nothing that node 2 does from here on.
        for other in [1, 3] { cluster.delay(2, to: other, 300) }
        client.send(BasicReject(deliveryTag: 1, requeue: false), 1)
        #expect(cluster.run(200) { (try? cluster.queue("mdead", on: 2).storedReadyCount) == 1 })
        cluster.run(10)
        cluster.crash(2)
        for other in [1, 3] { cluster.delay(2, to: other, 0) }
        #expect(cluster.run { cluster.mirrorLeader(of: "mdead").map { $0 != 2 } == true })
        try cluster.start(2)
        #expect(cluster.settle() && cluster.run { cluster.isRolledForward })
        #expect(try cluster.drain(cluster.client(3), "mdead") == ["letter"])
    }

    @Test("after a commit that rejects a message the next leader has the dead letter and not the message")
    func committed() throws {
        let (cluster, client) = try cluster(deadLettersTo: "mdead")
        client.publish(1)
        #expect(cluster.ask(client, TxSelect()) == "tx.select-ok")
        #expect(cluster.ask(client, BasicGet(queue: "m")) == "basic.get-ok")
        cluster.run(50)
        client.send(BasicReject(deliveryTag: 1, requeue: false), 1)
        for mirror in 2...3 { cluster.delay(1, to: mirror, 30) }
        #expect(cluster.ask(client, TxCommit()) == "tx.commit-ok")
        cluster.crash(1)
        #expect(cluster.run { ["m", "mdead"].allSatisfy { cluster.mirrorLeader(of: $0) == 2 } })
        let reader = try cluster.client(3)
        #expect(cluster.drain(reader, "m").isEmpty)
        #expect(cluster.drain(reader, "mdead") == ["m0"])
    }
}
