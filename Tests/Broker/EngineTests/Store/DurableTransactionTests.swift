import Testing
import WarrenAMQP
import WarrenJournal

@testable import WarrenEngine

@Suite("Transactions and crashes")
struct DurableTransactionTests {
    /// Commits `count` publishes to two queues and `count` acks of a third, and crashes after each batch, with the next
    /// batch torn at several places.
    @Test("a crash at any moment of a commit leaves all of it or nothing", arguments: [1, 3, 1_500])
    func allOrNothing(count: Int) throws {
        var sawAll = false
        var sawNothing = false
        var crash = 0
        while true {
            let disk = CrashingDisk()
            let (node, _) = try disk.start()
            let client = try WireClient(node, opening: [1, 2])
            for queue in ["a", "b", "c", "other"] { client.send(QueueDeclare(queue: queue, durable: true), 1) }
            for _ in 0..<count { client.publish("old", to: "", key: "c", persistent: true, 1) }
            client.settle(disk)
            disk.crashAfter = disk.batches + crash
            client.send(ConfirmSelect(), 1)
            client.send(TxSelect(), 2)
            client.send(BasicConsume(queue: "c", consumerTag: "c"), 2)
            client.tick()
            for number in 0..<count {
                client.publish("\(number)", to: "", key: "a", persistent: true, 2)
                client.publish("\(number)", to: "", key: "b", persistent: true, 2)
            }
            client.send(BasicAck(deliveryTag: UInt64(count), multiple: true), 2)
            client.tick()
            client.forgetFrames()
            client.send(TxCommit(), 2)
            // Publishes on another channel make the disk sync between the slices of the commit.
            for _ in 0..<8 {
                client.publish("x", to: "", key: "other", persistent: true, 1)
                _ = node.tick(now: node.now)
                _ = disk.sync()
            }
            client.settle(disk)
            let isAnswered = client.names.contains("tx.commit-ok")
            for torn in [0, disk.pendingBytes / 3, max(0, disk.pendingBytes - 8), disk.pendingBytes] {
                let copy = CrashingDisk()
                copy.restore(disk, torn: torn)
                let (again, found) = try copy.start()
                let host = try #require(again.topology.virtualHosts["/"])
                let counts = ["a", "b", "c"].map { host.queuesByName[$0]?.readyCount ?? -1 }
                let isAll = counts == [count, count, 0]
                let isNothing = counts == [0, 0, count]
                #expect(isAll || isNothing, "\(counts) after \(crash) batches, \(torn) bytes of the next")
                #expect(!isAnswered || isAll, "commit-ok was sent")
                #expect(found.unreadable == 0)
                sawAll = sawAll || isAll
                sawNothing = sawNothing || isNothing
            }
            if isAnswered { break }
            crash += 1
        }
        #expect(sawAll && sawNothing)
    }

    @Test(
        "what a large commit pushes out of a queue is still there if a crash comes before its end",
        arguments: [true, false])
    func pushedOut(isDeadLettered: Bool) throws {
        let old = 5
        let new = 5_000
        var crash = 0
        var isAnswered = false
        while !isAnswered {
            let disk = CrashingDisk()
            let node = try disk.start().node
            let client = try WireClient(node, opening: [1, 2])
            var arguments: FieldTable = ["x-max-length": .int32(Int32(old))]
            if isDeadLettered {
                arguments["x-dead-letter-exchange"] = .string("")
                arguments["x-dead-letter-routing-key"] = .string("dead")
            }
            client.send(QueueDeclare(queue: "q", durable: true, arguments: arguments), 1)
            for queue in ["dead", "other"] { client.send(QueueDeclare(queue: queue, durable: true), 1) }
            for _ in 0..<old { client.publish("old", to: "", key: "q", persistent: true, 1) }
            client.settle(disk)
            client.send(ConfirmSelect(), 1)
            client.send(TxSelect(), 2)
            client.tick()
            for _ in 0..<new { client.publish("new", to: "", key: "q", persistent: true, 2) }
            disk.crashAfter = disk.batches + crash
            client.send(TxCommit(), 2)
            // Publishes on another channel make the disk sync between the slices of the commit.
            for _ in 0..<8 {
                client.publish("x", to: "", key: "other", persistent: true, 1)
                _ = node.tick(now: node.now)
                _ = disk.sync()
            }
            isAnswered = client.names.contains("tx.commit-ok")
            let again = try disk.afterCrash().start().node
            let left = ["q", "dead"].reduce(0) {
                $0 + (again.topology.virtualHosts["/"]?.queuesByName[$1]?.readyCount ?? 0)
            }
            let isCommitted = isDeadLettered ? left == old + new : left >= old
            let isRolledBack = left == old && !isAnswered
            #expect(isCommitted || isRolledBack, "\(left) after \(crash) batches")
            crash += 1
            try #require(crash < 50, "it is answered at last")
        }
    }

    @Test("a full queue that refuses publishes takes those of a commit and loses nothing; others need room")
    func fullQueue() throws {
        let disk = CrashingDisk()
        let client = try WireClient(try disk.start().node, opening: [1, 2])
        let arguments: FieldTable = ["x-max-length": .int32(2), "x-overflow": .string("reject-publish")]
        client.send(QueueDeclare(queue: "q", durable: true, arguments: arguments), 1)
        for number in 1...3 { client.publish("\(number)", to: "", key: "q", persistent: true, 1) }
        client.settle(disk)
        client.send(TxSelect(), 2)
        client.publish("committed", to: "", key: "q", persistent: true, 2)
        client.send(TxCommit(), 2)
        client.settle(disk)
        #expect(client.names.last == "tx.commit-ok")
        client.publish("refused", to: "", key: "q", persistent: true, 1)
        client.settle(disk)
        #expect(client.drain("q", 1) == ["1", "2", "committed"])
        client.publish("later", to: "", key: "q", persistent: true, 1)
        client.settle(disk)
        #expect(client.drain("q", 1) == ["later"])
    }

    @Test("commit-ok waits for the disk; a rollback leaves the deliveries unacknowledged and writes nothing")
    func waits() throws {
        let disk = CrashingDisk()
        let (node, _) = try disk.start()
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.settle(disk)
        client.send(TxSelect(), 1)
        client.publish("one", to: "", key: "q", persistent: true, 1)
        client.tick()
        client.forgetFrames()
        client.send(TxCommit(), 1)
        client.tick()
        #expect(client.names == [])
        #expect(disk.sync())
        client.tick()
        #expect(client.names == ["tx.commit-ok"])
        client.send(BasicGet(queue: "q"), 1)
        client.tick()
        // Let the journal record the delivery before the batches are counted.
        client.settle(disk)
        client.send(BasicAck(deliveryTag: 1, multiple: false), 1)
        let batches = disk.batches
        client.send(TxRollback(), 1)
        client.settle(disk)
        #expect(client.names.last == "tx.rollback-ok" && disk.batches == batches)
        let (again, _) = try disk.afterCrash().start()
        #expect(again.topology.virtualHosts["/"]?.queuesByName["q"]?.readyCount == 1)
    }

    @Test("a rejected message that only the disk has is dead-lettered with its commit", arguments: [3, 600_000])
    func coldReject(bodyBytes: Int) throws {
        let disk = CrashingDisk()
        disk.warmBytes = 0
        disk.delaysReads = true
        let client = try WireClient(try disk.start().node, opening: [1])
        for queue in ["letters", "receipts"] { client.send(QueueDeclare(queue: queue, durable: true), 1) }
        let arguments: FieldTable = [
            "x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string("letters"),
        ]
        client.send(QueueDeclare(queue: "jobs", durable: true, arguments: arguments), 1)
        client.settle(disk)
        client.publish(String(repeating: "x", count: bodyBytes), to: "", key: "jobs", persistent: true, 1)
        client.settle(disk)
        client.send(BasicGet(queue: "jobs"), 1)
        client.settle(disk)
        client.send(TxSelect(), 1)
        client.publish("receipt", to: "", key: "receipts", persistent: true, 1)
        client.send(BasicReject(deliveryTag: 1, requeue: false), 1)
        client.send(TxCommit(), 1)
        for _ in 0..<100 where !client.names.contains("tx.commit-ok") {
            client.tick()
            // The disk reads later than it writes.
            if !disk.sync() { disk.answerReads() }
        }
        #expect(client.names.last == "tx.commit-ok")
        let (again, _) = try disk.afterCrash().start()
        let counts = ["jobs", "letters", "receipts"].map {
            again.topology.virtualHosts["/"]?.queuesByName[$0]?.readyCount
        }
        #expect(counts == [0, 1, 1])
    }

    @Test("an empty commit needs no disk")
    func empty() throws {
        let disk = CrashingDisk()
        let (node, _) = try disk.start()
        let client = try WireClient(node, opening: [1])
        client.send(TxSelect(), 1)
        client.tick()
        client.forgetFrames()
        client.send(TxCommit(), 1)
        client.tick()
        #expect(client.names == ["tx.commit-ok"])
    }
}
