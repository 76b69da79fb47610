import Testing
import WarrenAMQP
import WarrenJournal
import WarrenTestSupport

@testable import WarrenEngine

@Suite("What mirrors hold")
struct MirrorContentsTests {
    /// Lets node 1 crash and node 2 lead.
    private func failOver(_ cluster: TestCluster) {
        cluster.run(30)
        cluster.crash(1)
        #expect(cluster.run(3_000) { cluster.mirrorLeader(of: "m") == 2 })
        cluster.run(200)
    }

    @Test("a purge empties the mirrors too, and spares what clients hold")
    func purged() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(1)
        client.publish(5)
        #expect(cluster.ask(client, BasicGet(queue: "m")) == "basic.get-ok")
        #expect(cluster.ask(client, QueuePurge(queue: "m")) == "queue.purge-ok")
        cluster.run(20)
        for number in 2...3 { #expect(try cluster.queue("m", on: number).storedReadyCount == 1) }
        failOver(cluster)
        #expect(try cluster.drain(cluster.client(3), "m") == ["m0"])
    }

    @Test("a purge of a queue with gaps takes a mirror hardly longer than one without")
    func purgedWithGaps() throws {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 0))
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q"), 1)
        client.tick()
        client.publish("m", to: "", key: "q", persistent: false, 1)
        client.tick()
        let queue = try #require(node.topology.virtualHosts["/"]?.queuesByName["q"]?.classic)
        let record = try #require(queue.firstEntry).record
        let numbers: ClosedRange<UInt64> = 1...20_000
        func time(every step: UInt64) throws -> Duration {
            // The fastest of several runs: other load on the machine only adds time.
            let times = (0..<3).map { _ in
                node.store.memory.retain(record, by: UInt32(numbers.count))
                for number in numbers {
                    queue.restoreCopy(
                        QueueEntry(
                            sequence: 1 + number * step, record: record, bodyBytes: 1, flags: 0,
                            expiry: QueueEntry.never))
                }
                let ranges = queue.sorted.sequenceRuns
                return processorTime { for range in ranges { queue.endCopies(in: range) } }
            }
            #expect(queue.readyCount == 1)
            return try #require(times.min())
        }
        let whole = try time(every: 1)
        let gaps = try time(every: 2)
        #expect(gaps < whole * 20, "without gaps \(whole), with gaps \(gaps)")
    }

    @Test("messages that are purged while the leader reads them for a mirror are gone everywhere, and from memory")
    func purgedWhileReading() throws {
        let cluster = try TestCluster(warmBytes: 0)
        try cluster.mirror(["ha-mode": .string("all")])
        let client = try cluster.client(1)
        #expect(cluster.ask(client, QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        cluster.run(50)
        let node = try cluster.node(1)
        let queue = try cluster.queue("m", on: 1)
        let before = node.store.memory.liveBytes
        client.publish(1, as: "cold")
        cluster.run(200)
        // The disk does not get the second message: it stays in memory.
        cluster.isSyncDue = { false }
        client.publish(1, as: "warm")
        cluster.run(20)
        #expect(queue.coldReady == 1 && queue.storedReadyCount == 2)
        // A mirror says that it lacks both.
        let leader = try #require(queue.mirrorLeader)
        let session = try #require(leader.session(2))
        let header = MirrorHeader(epoch: leader.epoch, session: session.number, index: session.index)
        var missing: [UInt8] = []
        header.encode(into: &missing)
        MirrorRanges.encode(queue.heldRanges, into: &missing)
        cluster.members[0].disk.delaysReads = true
        session.phase = .comparing
        try missing.withUnsafeBytes { bytes in
            try leader.receive(ClusterFrame(kind: .mirrorMissing, group: queue.id, payload: bytes), header, from: 2)
        }
        client.send(QueuePurge(queue: "m"), 1)
        client.tick()
        #expect(cluster.members[0].disk.answerReads())
        cluster.isSyncDue = { true }
        cluster.run(100)
        for number in 1...3 { #expect(try cluster.queue("m", on: number).storedReadyCount == 0) }
        #expect(node.store.memory.liveBytes == before)
    }

    @Test("a mirror keeps a backlog on its disk and not in memory, and delivers all of it when it leads")
    func backlog() throws {
        let cluster = try TestCluster(warmBytes: 0)
        let client = try cluster.client(1)
        #expect(cluster.ask(client, QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        client.publish(20, as: "old")
        cluster.run(50)
        try cluster.mirror(["ha-mode": .string("all")])
        #expect(cluster.run { (try? cluster.unsynchronised("m", on: 1)) == [2, 3] })
        cluster.run(50)
        client.publish(20, as: "new")
        client.publish(20, as: "transient", persistent: false)
        cluster.run(200)
        for number in 2...3 { #expect(try cluster.queue("m", on: number).coldReady == 40) }
        // Now the mirrors are sent the old ones too.
        try cluster.mirror(["ha-mode": .string("all"), "ha-sync-mode": .string("automatic")])
        #expect(cluster.run { (try? cluster.inSync("m", on: 1)) == [2, 3] })
        cluster.run(200)
        for number in 2...3 { #expect(try cluster.queue("m", on: number).coldReady == 60) }
        failOver(cluster)
        let bodies = ["old", "new", "transient"].flatMap { prefix in (0..<20).map { "\(prefix)\($0)" } }
        #expect(try cluster.drain(cluster.client(2), "m") == bodies)
    }

    @Test("a deleted queue is gone from its mirrors")
    func deleted() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(2)
        client.publish(3)
        #expect(cluster.ask(client, QueueDelete(queue: "m")) == "queue.delete-ok")
        #expect(cluster.settle())
        cluster.run(50)
        for number in 1...3 {
            #expect(try cluster.node(number).topology.virtualHosts["/"]?.queuesByName["m"] == nil)
            #expect(try cluster.node(number).store.keptBytes == 0)
        }
    }

    @Test("a queue can be deleted while a mirror's disk still writes its messages")
    func deletedBeforeWritten() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(1)
        // The metadata must go on without this disk.
        let mirror = cluster.leader == 3 ? 2 : 3
        let disk = cluster.members[mirror - 1].disk
        disk.crashAfter = 0
        client.publish(3)
        cluster.run(10)
        #expect(cluster.ask(client, QueueDelete(queue: "m")) == "queue.delete-ok")
        #expect(cluster.run { (try? cluster.queues(mirror)["m"]) == nil })
        disk.crashAfter = .max
        cluster.run(20)
        #expect(cluster.ask(try cluster.client(mirror), QueueDeclare(queue: "other")) == "queue.declare-ok")
    }

    @Test("a queue can be deleted while messages are on their way to its mirrors")
    func deletedWhilePublishing() throws {
        let cluster = try TestCluster()
        // Not the leader of the metadata: a mirror then gets messages and the deletion in one tick.
        let home = cluster.leader == 1 ? 2 : 1
        try cluster.mirror(["ha-mode": .string("all")])
        let publisher = try cluster.client(home)
        let client = try cluster.client(home)
        #expect(cluster.ask(client, QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        #expect(cluster.settle())
        client.send(QueueDelete(queue: "m"), 1)
        let isGone = cluster.run(100) {
            publisher.publish(1, persistent: false)
            return cluster.numbers.allSatisfy { (try? cluster.queues($0)["m"]) == nil }
        }
        #expect(isGone)
        #expect(cluster.ask(try cluster.client(home), QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
    }

    @Test("what expires, or is too much, ends at the mirrors when the leader says so, and only that dead-letters it")
    func dropped() throws {
        let cluster = try TestCluster.mirroring(
            ["ha-mode": .string("all")],
            [
                "x-message-ttl": .int64(300), "x-max-length": .int64(3), "x-dead-letter-exchange": .string(""),
                "x-dead-letter-routing-key": .string("mdead"),
            ])
        let client = try cluster.client(1)
        #expect(cluster.ask(client, QueueDeclare(queue: "mdead", durable: true)) == "queue.declare-ok")
        client.publish(5)
        cluster.run(50)
        #expect(try cluster.sequences("m", on: 2).count == 3)
        #expect(try cluster.sequences("mdead", on: 3).count == 2)
        cluster.run(400)
        for number in 1...3 {
            #expect(try cluster.queue("m", on: number).storedReadyCount == 0)
            #expect(try cluster.queue("mdead", on: number).storedReadyCount == 5)
        }
    }

    @Test("a message goes on to expire where a mirror leads")
    func expiresLater() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(1)
        client.publish("short", key: "m", BasicProperties(deliveryMode: 2, expiration: "5000"), 1)
        client.publish("long", key: "m", BasicProperties(deliveryMode: 2), 1)
        failOver(cluster)
        #expect(try cluster.queue("m", on: 2).storedReadyCount == 2)
        cluster.run(5_000)
        #expect(try cluster.queue("m", on: 2).storedReadyCount == 1)
        #expect(try cluster.queue("m", on: 3).storedReadyCount == 1)
    }

    @Test("a message of many chunks is copied whole")
    func large() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(1)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.forgetFrames()
        client.publishHalf(of: 6_000_000, to: "m", 1)
        client.publishRest(of: 6_000_000, 1)
        #expect(cluster.run { client.confirmed.acks == [1] })
        failOver(cluster)
        let reader = try cluster.client(2)
        reader.send(BasicGet(queue: "m"), 1)
        #expect(cluster.run { reader.bodyBytes == 6_000_000 })
        let body = reader.frames.flatMap { if case .body(_, let bytes) = $0 { bytes } else { [UInt8]() } }
        #expect(body.prefix(3_000_000).allSatisfy { $0 == 1 } && body.suffix(3_000_000).allSatisfy { $0 == 2 })
    }

    @Test("a transaction is committed when the mirrors have what it published")
    func transaction() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(1)
        #expect(cluster.ask(client, TxSelect()) == "tx.select-ok")
        client.publish(3)
        cluster.silence(3)
        client.forgetFrames()
        client.send(TxCommit(), 1)
        cluster.run(40)
        #expect(client.names.isEmpty, "a mirror that may have gone is waited for")
        #expect(cluster.run(3_000) { client.names == ["tx.commit-ok"] })
        #expect(try cluster.inSync("m", on: 1) == [2])
        cluster.heal()
        #expect(cluster.settle())
        failOver(cluster)
        #expect(try cluster.queue("m", on: 2).storedReadyCount == 3)
    }

    @Test("mirrors compare what they hold when another one leads: what one of them lacks it is sent, the rest goes")
    func compared() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(1)
        client.publish(2)
        cluster.run(20)
        // Node 3 misses the next messages, node 2 gets them.
        cluster.silence(3)
        client.publish(2, as: "late")
        cluster.run(5)
        #expect(try cluster.sequences("m", on: 2).count == 4)
        #expect(try cluster.sequences("m", on: 3).count == 2)
        cluster.crash(1)
        cluster.heal()
        #expect(cluster.run(3_000) { cluster.mirrorLeader(of: "m") == 2 })
        cluster.run(100)
        #expect(try cluster.inSync("m", on: 2) == [3])
        #expect(try cluster.sequences("m", on: 3) == cluster.sequences("m", on: 2))
        #expect(try cluster.drain(cluster.client(3), "m") == ["m0", "m1", "late0", "late1"])
    }

    @Test("nothing of a deleted queue stays in memory once its deliveries are settled", arguments: [true, false])
    func forgotten(isMirrored: Bool) throws {
        let cluster = try TestCluster.mirroring(isMirrored ? ["ha-mode": .string("all")] : ["max-length": .int64(9)])
        let client = try cluster.client(2)
        let publisher = try cluster.client(2)
        publisher.publish(3)
        #expect(cluster.ask(client, BasicConsume(queue: "m", consumerTag: "c")) == "basic.consume-ok")
        #expect(cluster.run { client.bodies.count == 3 })
        // Routes are cached and keep a queue in memory: in a channel the last one, in a node's router the recent ones.
        #expect(cluster.ask(publisher, ChannelClose(replyCode: 200)) == "channel.close-ok")
        let queues = try (1...3).map { Glimpse(try cluster.queue("m", on: $0)) }
        let mirrors = Glimpse(try cluster.queue("m", on: 1).mirrorLeader)
        let copy = Glimpse(try cluster.queue("m", on: 3).mirror)
        let stand = Glimpse(try cluster.queue("m", on: 2).relayed)
        #expect(!stand.isGone && mirrors.isGone != isMirrored && copy.isGone != isMirrored)
        #expect(cluster.ask(try cluster.client(3), QueueDelete(queue: "m")) == "queue.delete-ok")
        #expect(cluster.converge())
        client.send(BasicAck(deliveryTag: 0, multiple: true), 1)
        cluster.run(500)
        for number in 1...3 { try cluster.node(number).router = Router() }
        #expect((queues + [mirrors, copy, stand]).allSatisfy { $0.isGone })
    }
}
