import Testing
import WarrenAMQP
import WarrenJournal

@testable import WarrenEngine

@Suite("A backlog that lies on the disk alone")
struct ColdMessagesTests {
    /// A disk whose nodes drop synced messages from memory. With `delaysReads` it reads only in `answerReads`.
    private func coldDisk(delaysReads: Bool = false) -> CrashingDisk {
        let disk = CrashingDisk()
        disk.segmentBytes = 50_000
        disk.warmBytes = 0
        disk.delaysReads = delaysReads
        return disk
    }

    private func queue(_ name: String, of node: Node) throws -> Queue {
        try #require(node.topology.virtualHosts["/"]?.queuesByName[name])
    }

    @Test("messages leave memory when the disk has them, and come back in order, each once, with all their parts")
    func backlog() throws {
        let disk = coldDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2])
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.settle(disk)
        for number in 1...5_000 {
            client.publish("message \(number)", to: "", key: "q", persistent: true, 1)
            if number % 500 == 0 { client.settle(disk) }
        }
        for _ in 0..<10 { client.tick() }
        let queue = try queue("q", of: node)
        #expect(queue.coldReady == 5_000)
        #expect(node.store.memory.occupiedBytes <= VolatileSegments.segmentBytes)
        client.forgetFrames()
        client.send(BasicConsume(queue: "q", consumerTag: "c", noAck: true), 2)
        client.settle(disk)
        #expect(client.bodies == (1...5_000).map { "message \($0)" })
        #expect(disk.readCount == 5_000, "each was read back once")
        #expect(queue.coldReady == 0 && queue.readyCount == 0)
        #expect(try disk.afterCrash().start().found.messages == 0)
    }

    @Test("while the head is on its way others are served, and a get waits for it")
    func fetching() throws {
        let disk = coldDisk(delaysReads: true)
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2])
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.send(QueueDeclare(queue: "other"), 2)
        client.publish("cold", to: "", key: "q", persistent: true, 1)
        client.settle(disk)
        client.tick()
        #expect(try queue("q", of: node).coldReady == 1)
        client.forgetFrames()
        client.send(BasicGet(queue: "q"), 1)
        client.publish("warm", to: "", key: "other", persistent: false, 2)
        client.send(BasicGet(queue: "other", noAck: true), 2)
        client.tick()
        #expect(client.bodies == ["warm"])
        #expect(disk.answerReads())
        client.tick()
        #expect(client.bodies == ["warm", "cold"])
    }

    @Test("a queue that is purged or deleted while its head is on its way is empty or gone")
    func purgedMeanwhile() throws {
        let disk = coldDisk(delaysReads: true)
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2, 3])
        for name in ["p", "d"] {
            client.send(QueueDeclare(queue: name, durable: true), 1)
            client.publish("cold", to: "", key: name, persistent: true, 1)
        }
        client.settle(disk)
        client.tick()
        client.forgetFrames()
        client.send(BasicGet(queue: "p"), 2)
        client.send(BasicGet(queue: "d"), 3)
        client.tick()
        client.send(QueuePurge(queue: "p"), 1)
        client.send(QueueDelete(queue: "d"), 1)
        client.settle(disk)
        #expect(client.names.sorted() == ["basic.get-empty", "channel.close", "queue.delete-ok", "queue.purge-ok"])
        #expect(try disk.afterCrash().start().found.messages == 0)
    }

    @Test("what a client holds leaves memory too, and is whole when it comes back to its queue")
    func unacknowledged() throws {
        let disk = coldDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2])
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.settle(disk)
        client.send(BasicConsume(queue: "q", consumerTag: "c"), 1)
        for number in 1...50 { client.publish("\(number)", to: "", key: "q", persistent: true, 2) }
        client.settle(disk)
        #expect(client.bodies == (1...50).map { "\($0)" }, "they went out before the disk had them")
        for _ in 0..<12 { _ = node.tick(now: node.now.advanced(milliseconds: 200)) }
        client.settle(disk)
        var cold = 0
        _ = node.sortedConnections[0].sortedChannels[0].unacked.update(after: 0, limit: .max) { delivery, _ in
            cold += delivery.entry.isCold ? 1 : 0
            return nil
        }
        #expect(cold == 50)
        client.forgetFrames()
        client.send(ChannelClose(), 1)
        client.settle(disk)
        #expect(client.drain("q", 2) == (1...50).map { "\($0)" })
    }

    @Test("a large body lies on the disk in parts, is sent part by part and is whole after a crash")
    func largeBody() throws {
        let disk = coldDisk(delaysReads: true)
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2])
        client.send(ExchangeDeclare(exchange: "f", type: "fanout", durable: true), 1)
        for name in ["q", "r"] {
            client.send(QueueDeclare(queue: name, durable: true), 1)
            client.send(QueueBind(queue: name, exchange: "f"), 1)
        }
        client.settle(disk)
        let body = (0..<120_000).map { "\($0) " }.joined()
        #expect(body.utf8.count > 2 * Limits.chunkBytes)
        client.publish(body, to: "f", key: "", persistent: true, 1)
        client.settle(disk)
        client.tick()
        #expect(disk.byteCount < body.utf8.count + 10_000, "the body is written once for both queues")
        #expect(node.store.memory.occupiedBytes <= VolatileSegments.segmentBytes, "no part of it is in memory")
        client.forgetFrames()
        client.send(BasicGet(queue: "q", noAck: true), 2)
        client.settle(disk)
        #expect(client.bodies.joined() == body)
        let found = disk.afterCrash()
        let (again, summary) = try found.start()
        #expect(summary.messages == 1 && summary.unreadable == 0)
        let other = try WireClient(again, opening: [1])
        other.send(BasicGet(queue: "r", noAck: true), 1)
        other.settle(found)
        #expect(other.bodies.joined() == body)
        #expect(again.store.bodies.isEmpty && again.store.keptBytes == 0 && again.store.segmentUse.total == 0)
    }

    @Test("a channel that closes while a large body is read back sends the rest of it, and then says why it closes")
    func closedWhileReading() throws {
        let disk = coldDisk(delaysReads: true)
        let node = try disk.start { $0.deliveryAckTimeout = 10_000 }.node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.publish("held", to: "", key: "q", persistent: true, 1)
        client.publish(String(repeating: "x", count: 1_000_000), to: "", key: "q", persistent: true, 1)
        client.settle(disk)
        client.tick()
        client.send(BasicConsume(queue: "q"), 1)
        client.tick()
        while client.bodies.isEmpty, disk.answerReads() { client.tick() }
        #expect(client.bodies == ["held"])
        // The client acknowledges nothing in time.
        let start = node.now.nanoseconds
        for second: UInt64 in 1...30 { _ = node.tick(now: Instant(nanoseconds: start + second * 1_000_000_000)) }
        while disk.answerReads() { client.tick() }
        #expect(client.bodyBytes == 1_000_004 && client.names.last == "channel.close")
    }

    @Test("a large body of which the last part never came is nothing after a crash, and is given back before that")
    func halfABody() throws {
        let disk = coldDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.settle(disk)
        client.publishHalf(of: 700_000, to: "q", 1)
        client.settle(disk)
        #expect(node.store.segmentUse.total > 0)
        #expect(try disk.afterCrash().start().found == RecoverySummary(queues: 1))
        node.sortedConnections[0].transportClosed()
        _ = node.tick(now: node.now)
        #expect(node.store.segmentUse.total == 0 && node.store.keptBytes == 0)
    }

    @Test("a large body that began before others, in segments before theirs, is whole after a crash")
    func largeBodyFirst() throws {
        let disk = coldDisk()
        disk.segmentBytes = 4_000
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2])
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.settle(disk)
        let size = 600_000
        client.publishHalf(of: size, to: "q", 1)
        client.settle(disk)
        client.publish("small", to: "", key: "q", persistent: true, 2)
        client.settle(disk)
        client.publishRest(of: size, 1)
        client.settle(disk)
        // Recovery counts the large body's chunks late, after the small message, although their segment is older.
        let found = disk.afterCrash()
        let (again, summary) = try found.start()
        #expect(summary.messages == 2 && summary.unreadable == 0)
        let other = try WireClient(again, opening: [1])
        other.send(BasicConsume(queue: "q", consumerTag: "c", noAck: true), 1)
        other.settle(found)
        #expect(other.bodyBytes == size + 5 && again.store.segmentUse.total == 0)
    }

    @Test("a body that only half comes, a delivery of a deleted queue and one in an open transaction keep no segment")
    func heldForLong() throws {
        let disk = coldDisk()
        disk.segmentBytes = 4_000
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2, 3, 4])
        for name in ["half", "gone", "open", "busy"] { client.send(QueueDeclare(queue: name, durable: true), 1) }
        for name in ["gone", "open"] { client.publish(name, to: "", key: name, persistent: true, 1) }
        client.settle(disk)
        client.send(BasicGet(queue: "gone"), 2)
        client.send(TxSelect(), 3)
        client.send(BasicGet(queue: "open"), 3)
        client.settle(disk)
        client.send(QueueDelete(queue: "gone"), 1)
        client.send(BasicAck(deliveryTag: 1, multiple: false), 3)
        client.publishHalf(of: 700_000, to: "half", 4)
        client.settle(disk)
        let before = disk.segments.keys.max() ?? 0
        for number in 0..<9_000 {
            client.publish("\(number) \(String(repeating: "x", count: 200))", to: "", key: "busy", persistent: true, 1)
            client.send(QueuePurge(queue: "busy"), 1)
            if number % 20 == 0 { client.settle(disk) }
        }
        client.settle(disk)
        #expect((disk.segments.keys.min() ?? 0) > before)
        // Compaction has moved the acknowledged message: the commit must still remove it.
        client.send(TxCommit(), 3)
        client.settle(disk)
        #expect(client.names.last == "tx.commit-ok")
        #expect(try disk.afterCrash().start().found == RecoverySummary(queues: 3))
    }

    @Test("what must be kept moves to the journal's end whether it is in memory, cold, large, shared or held")
    func compaction() throws {
        let disk = coldDisk(delaysReads: true)
        disk.segmentBytes = 4_000
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2, 3])
        client.send(ExchangeDeclare(exchange: "f", type: "fanout", durable: true), 1)
        for name in ["a", "b", "busy"] { client.send(QueueDeclare(queue: name, durable: true), 1) }
        for name in ["a", "b"] { client.send(QueueBind(queue: name, exchange: "f"), 1) }
        client.settle(disk)
        let large = String(repeating: "large body ", count: 30_000)
        client.publish("shared", to: "f", key: "", persistent: true, 1)
        client.publish("held", to: "", key: "a", persistent: true, 1)
        client.publish(large, to: "f", key: "", persistent: true, 1)
        client.settle(disk)
        // The client holds two messages and requeues one of them.
        client.send(BasicGet(queue: "a"), 2)
        client.settle(disk)
        client.send(BasicGet(queue: "b"), 2)
        client.settle(disk)
        client.send(BasicReject(deliveryTag: 2, requeue: true), 2)
        client.settle(disk)
        let before = disk.segments.keys.min() ?? 0
        for number in 0..<8_000 {
            client.publish("\(number) \(String(repeating: "x", count: 100))", to: "", key: "busy", persistent: true, 1)
            client.send(BasicGet(queue: "busy", noAck: true), 3)
            if number % 20 == 0 { client.settle(disk) }
        }
        client.settle(disk)
        #expect((disk.segments.keys.min() ?? 0) > before + 10)
        #expect(disk.byteCount < 4 * (large.utf8.count + 10_000))
        let found = disk.afterCrash()
        let (again, summary) = try found.start()
        #expect(summary.messages == 5 && summary.unreadable == 0 && summary.discarded == 0)
        let other = try WireClient(again, opening: [1])
        func get(_ queue: String) -> String {
            other.forgetFrames()
            other.send(BasicGet(queue: queue, noAck: true), 1)
            other.settle(found)
            return other.bodies.joined()
        }
        #expect([get("a"), get("a"), get("a")] == ["shared", "held", large])
        #expect([get("b"), get("b")] == ["shared", large])
        #expect(again.store.segmentUse.total == 0 && again.store.keptBytes == 0)
    }

    @Test("transient messages leave memory too; they come back in order, and after a start they are nothing")
    func transient() throws {
        let disk = coldDisk(delaysReads: true)
        disk.segmentBytes = 4_000
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2])
        for (name, isDurable) in [("t", false), ("d", true), ("busy", true)] {
            client.send(QueueDeclare(queue: name, durable: isDurable), 1)
        }
        let large = String(repeating: "large body ", count: 30_000)
        for name in ["t", "d"] {
            for number in 1...300 { client.publish("\(number)", to: "", key: name, persistent: name == "t", 1) }
            client.publish(large, to: "", key: name, persistent: false, 1)
        }
        client.settle(disk)
        #expect(try queue("t", of: node).coldReady == 300 && queue("d", of: node).coldReady == 300)
        #expect(node.store.memory.occupiedBytes <= VolatileSegments.segmentBytes)
        // Make the node compact the journal around the transient messages.
        for number in 0..<6_000 {
            client.publish("\(number) \(String(repeating: "x", count: 200))", to: "", key: "busy", persistent: true, 1)
            client.send(QueuePurge(queue: "busy"), 1)
            if number % 20 == 0 { client.settle(disk) }
        }
        client.settle(disk)
        #expect(disk.byteCount < 4 * 2 * (large.utf8.count + 50_000))
        #expect(try disk.afterCrash().start().found == RecoverySummary(queues: 2))
        for name in ["t", "d"] {
            client.forgetFrames()
            client.send(BasicConsume(queue: name, consumerTag: name), 2)
            client.settle(disk)
            #expect(client.bodies.prefix(300) == (1...300).map { "\($0)" }[...])
            #expect(client.bodies.dropFirst(300).joined() == large)
        }
        client.send(BasicAck(deliveryTag: 0, multiple: true), 2)
        client.settle(disk)
        #expect(node.store.segmentUse.total == 0 && node.store.keptBytes == 0 && node.store.bodies.isEmpty)
    }

    @Test("transient messages that a client gives back leave memory, too")
    func givenBack() throws {
        let disk = coldDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2])
        client.send(QueueDeclare(queue: "q"), 1)
        client.send(BasicQos(prefetchCount: 50), 1)
        client.send(BasicConsume(queue: "q", consumerTag: "c"), 1)
        client.settle(disk)
        for number in 1...60 { client.publish("\(number)", to: "", key: "q", persistent: false, 2) }
        client.settle(disk)
        #expect(try queue("q", of: node).coldReady == 10)
        client.send(BasicCancel(consumerTag: "c"), 1)
        client.send(BasicNack(deliveryTag: 50, multiple: true, requeue: true), 1)
        // One pass notices the returned messages, and the next one starts again at the head.
        for _ in 0..<2 { client.settle(disk) }
        #expect(try queue("q", of: node).coldReady == 60)
        #expect(client.drain("q", 2) == (1...60).map { "\($0)" })
    }

    @Test("messages that are in several queues leave memory too", arguments: [true, false])
    func shared(isPersistent: Bool) throws {
        let disk = coldDisk(delaysReads: true)
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2])
        for (name, lifetime) in [("a", 60_000), ("b", 90_000)] as [(String, Int32)] {
            client.send(QueueDeclare(queue: name, durable: true, arguments: ["x-message-ttl": .int32(lifetime)]), 1)
            client.send(QueueBind(queue: name, exchange: "amq.fanout"), 1)
        }
        client.settle(disk)
        for number in 1...300 {
            client.publish("\(number)", to: "amq.fanout", key: "", persistent: isPersistent, 1)
        }
        client.settle(disk)
        #expect(try queue("a", of: node).coldReady == 300 && queue("b", of: node).coldReady == 300)
        for name in ["a", "b"] {
            client.forgetFrames()
            client.send(BasicConsume(queue: name, consumerTag: name, noAck: true), 2)
            client.settle(disk)
            #expect(client.bodies == (1...300).map { "\($0)" })
        }
        #expect(node.store.segmentUse.total == 0 && node.store.keptBytes == 0)
    }

    @Test("a message that cannot be read back ends the node's service and is given to nobody")
    func damaged() throws {
        let disk = coldDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.settle(disk)
        client.publish("cold", to: "", key: "q", persistent: true, 1)
        client.settle(disk)
        client.tick()
        let location = try #require(try queue("q", of: node).classic?.firstEntry?.location)
        disk.damage(location.segment, at: location.offset + 60)
        client.forgetFrames()
        client.send(BasicGet(queue: "q", noAck: true), 1)
        client.tick()
        #expect(client.names == ["connection.close"] && client.bodies == [])
        #expect(node.storageFailure?.description.contains("checksum of a record is wrong") == true)
    }
}
