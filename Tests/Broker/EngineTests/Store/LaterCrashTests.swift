import Testing
import WarrenAMQP

@testable import WarrenEngine
@testable import WarrenJournal

/// Faults that the simulator found: crashes long after a record was written.
@Suite("What survives a crash long afterwards")
struct LaterCrashTests {
    @Test("the time that a queue gives its messages goes on after a crash")
    func queueLifetime() throws {
        let disk = CrashingDisk()
        let client = try WireClient(try disk.start().node, opening: [1])
        client.send(QueueDeclare(queue: "kept", durable: true), 1)
        client.send(QueueDeclare(queue: "fleeting", durable: true, arguments: ["x-message-ttl": .int32(1000)]), 1)
        client.send(ExchangeDeclare(exchange: "e", type: "fanout", durable: true), 1)
        for queue in ["kept", "fleeting"] { client.send(QueueBind(queue: queue, exchange: "e"), 1) }
        client.settle(disk)
        client.publish("one", to: "e", key: "", persistent: true, 1)
        client.settle(disk)
        let (again, found) = try disk.afterCrash().start()
        #expect(found.messages == 2)
        let later = try WireClient(again, opening: [1])
        _ = again.tick(now: again.now.advanced(milliseconds: 1500))
        #expect(later.drain("fleeting", 1) == [])
        #expect(later.drain("kept", 1) == ["one"])
    }

    @Test("who asks for what is on its way to the disk already is answered once it is there, too")
    func askedTwice() throws {
        let disk = CrashingDisk()
        let client = try WireClient(try disk.start().node, opening: [1, 2])
        func answered(_ ask: (UInt16) -> Void) -> (before: [String], after: [String]) {
            client.forgetFrames()
            ask(1)
            client.tick()
            ask(2)
            client.tick()
            let before = client.names
            client.settle(disk)
            return (before, client.names)
        }
        let declared = answered { client.send(QueueDeclare(queue: "q", durable: true), $0) }
        #expect(declared == ([], ["queue.declare-ok", "queue.declare-ok"]))
        let deleted = answered { client.send(QueueDelete(queue: "q"), $0) }
        #expect(deleted == ([], ["queue.delete-ok", "queue.delete-ok"]))
    }

    @Test("a commit that waits for a return to go out is all there after a crash, or nothing of it")
    func heldCommit() throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.settle(disk)
        client.send(TxSelect(), 1)
        client.publish("one", to: "", key: "q", persistent: true, 1)
        client.publish([UInt8](repeating: 1, count: 1 << 20), to: "nowhere", 1, isMandatory: true)
        client.publish("two", to: "", key: "q", persistent: true, 1)
        client.send(TxCommit(), 1)
        var found = 0
        for _ in 0..<20 {
            _ = node.tick(now: node.now)
            _ = disk.sync()
            let copy = CrashingDisk()
            copy.restore(disk, torn: 0)
            found = try copy.start().found.messages
            #expect(found == 0 || found == 2)
        }
        #expect(found == 2)
    }

    @Test("a change of the topology while the whole of it is written down again survives the segments before it")
    func changeMeanwhile() throws {
        let disk = CrashingDisk()
        disk.segmentBytes = 600
        let client = try WireClient(try disk.start().node, opening: [1])
        client.send(ExchangeDeclare(exchange: "e", type: "direct", durable: true), 1)
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.settle(disk)
        let changes = 40
        for number in 0..<changes {
            // Emptied segments make the node write the whole topology again, before or after the next binding.
            client.publish(String(repeating: "x", count: 200), to: "", key: "q", persistent: true, 1)
            client.send(BasicGet(queue: "q", noAck: true), 1)
            client.settle(disk)
            client.publish("last", to: "", key: "q", persistent: true, 1)
            client.send(BasicGet(queue: "q", noAck: true), 1)
            client.tick()
            _ = disk.sync()
            client.send(QueueBind(queue: "q", exchange: "e", routingKey: "\(number)"), 1)
            client.tick()
        }
        client.settle(disk)
        #expect(disk.segments[1] == nil, "the first segment is still there")
        let (again, _) = try disk.afterCrash().start()
        #expect(again.topology.virtualHosts["/"]?.exchanges["e"]?.bindingCount == changes)
    }

    @Test("what is deleted and declared again while the whole topology is written down comes back as it was last")
    func declaredAgainMeanwhile() throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2, 3])
        client.send(ConfirmSelect(), 1)
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        node.change(.declareVirtualHost(name: "v")) { _ in }
        let settings = QueueDefinition(isDurable: true)
        // More than the node writes in one tick.
        for number in 1...200 {
            node.change(.declareQueue(virtualHost: "/", name: "\(number)", settings: settings)) { _ in }
        }
        client.settle(disk)
        for _ in 0..<100 where !node.store.topology.isRewriting {
            // An emptied segment makes the node write the whole topology again.
            client.publish(String(repeating: "x", count: 2_000), to: "", key: "q", persistent: true, 1)
            client.send(BasicGet(queue: "q", noAck: true), 1)
            client.tick()
            _ = disk.sync()
        }
        #expect(node.store.topology.isRewriting)
        client.send(QueueBind(queue: "q", exchange: "amq.direct", routingKey: "k"), 1)
        client.send(QueueDelete(queue: "q"), 2)
        client.send(QueueDeclare(queue: "q", durable: true), 3)
        for change: TopologyChange in [
            .deleteVirtualHost(name: "v"), .declareVirtualHost(name: "v"),
            .declareQueue(virtualHost: "v", name: "r", settings: settings),
        ] {
            node.change(change) { _ in }
        }
        _ = node.tick(now: node.now)
        client.settle(disk)
        let again = try disk.afterCrash().start().node
        let reader = try WireClient(again, opening: [1])
        reader.publish("m", to: "amq.direct", key: "k", persistent: false, 1)
        #expect(reader.drain("q", 1) == [], "the binding went with the first queue")
        let queue = try #require(again.topology.virtualHosts["v"]?.queuesByName["r"])
        let isInService = again.queue(id: queue.id) === queue
        #expect(isInService)
    }

    @Test("a large message that a mirror has got a second time is whole after its journal was compacted")
    func largeMessageAgain() throws {
        let disk = CrashingDisk()
        // Both bodies begin in the first segment.
        disk.segmentBytes = 1_000_000
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.settle(disk)
        let body = (0..<120_000).map { "\($0) " }.joined()
        client.publish(body, to: "", key: "q", persistent: true, 1)
        client.settle(disk)
        // The queue begins anew and gets the message again, as a mirror does.
        let queue = try #require(node.topology.virtualHosts["/"]?.queuesByName["q"]?.classic)
        let first = try #require(queue.firstEntry)
        let old = UnsafeRawPointer(node.store.memory.bytes(of: first.record))
        let message = UnsafeRawBufferPointer(
            start: old + MessageRecord.memoryBytes, count: MessageRecord.shape(of: old).journaledBytes - 8)
        let stored = node.store.allocate(mirrored: message)
        let (record, shape) = try #require(stored)
        for index in 0..<shape.chunkCount {
            let memory = try #require(MessageRecord.chunk(index, of: old, shape).memory)
            node.store.memory.retain(memory)
            MessageRecord.setChunk(
                index, to: MessageRecord.Chunk(memory: memory), of: node.store.memory.bytes(of: record), shape)
        }
        queue.beginCopyAnew()
        _ = queue.addCopy(
            record, shape,
            MirrorOperation.Message(
                sequence: first.sequence, wallExpiry: QueueEntry.never, flags: UInt8(QueueEntry.persistent),
                size: message.count))
        client.settle(disk)
        for number in 1...6 {
            client.publish("\(number)", to: "", key: "q", persistent: true, 1)
            client.settle(disk)
            if number == 1 { node.store.space.compact(always: true) }
        }
        #expect(disk.segments[1] == nil, "the first segment is still there")
        let (again, found) = try disk.afterCrash().start()
        #expect(found.messages == 7 && found.unreadable == 0)
        #expect(try WireClient(again, opening: [1]).drain("q", 1) == [body] + (1...6).map { "\($0)" })
    }

    @Test("a large message for two queues survives in one, though it left the other while the journal was compacted")
    func largeMessageOfTwoQueues() throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2])
        for queue in ["held", "taken"] {
            client.send(QueueDeclare(queue: queue, durable: true), 1)
            client.send(QueueBind(queue: queue, exchange: "amq.fanout"), 1)
        }
        client.settle(disk)
        let body = (0..<120_000).map { "\($0) " }.joined()
        client.publish(body, to: "amq.fanout", key: "", persistent: true, 1)
        client.settle(disk)
        // The next segment begins, so that the message's one is compacted.
        client.send(QueueDeclare(queue: "other", durable: true), 1)
        client.settle(disk)
        func needed() -> Int { node.store.segmentUse.count(in: 1) }
        func compact(until isSo: () -> Bool) {
            for _ in 0..<100 where !isSo() { _ = node.tick(now: node.now) }
        }
        #expect(needed() == 5, "three chunks, and the message in two queues")
        node.store.space.compact(always: true)
        compact { needed() < 5 }
        // The compaction has looked for deliveries already: it misses this one, and writes the message for "taken" alone.
        client.send(BasicGet(queue: "held", noAck: false), 1)
        compact { needed() == 1 }
        client.send(BasicGet(queue: "taken", noAck: true), 2)
        client.settle(disk)
        for _ in 1...6 {
            client.publish("m", to: "", key: "other", persistent: true, 1)
            client.settle(disk)
        }
        #expect(disk.segments[1] == nil, "the first segment is still there")
        let (again, found) = try disk.afterCrash().start()
        #expect(found.messages == 7 && found.unreadable == 0)
        let reader = try WireClient(again, opening: [1])
        #expect(reader.drain("held", 1) == [body])
        #expect(reader.drain("other", 1).count == 6 && again.store.segmentUse.total == 0)
    }

    @Test("what the disk has not taken yet is not read back when the journal is written anew")
    func slowDisk() throws {
        let disk = CrashingDisk()
        disk.segmentBytes = 600
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.settle(disk)
        func step() {
            client.tick()
            _ = node.tick(now: node.now.advanced(milliseconds: 11))
        }
        let large = String(repeating: "x", count: 20_000)
        client.publish(large, to: "", key: "q", persistent: true, 1)
        client.settle(disk)
        // The batch with these two is not on the disk. Most of it is consumed next; "last" goes to the next segment.
        for body in [large, "small"] { client.publish(body, to: "", key: "q", persistent: true, 1) }
        step()
        for _ in 1...2 { client.send(BasicGet(queue: "q", noAck: true), 1) }
        client.publish("last", to: "", key: "q", persistent: true, 1)
        step()
        let unread = node.store.journal.readable.segment + 1
        #expect(disk.segments[unread] == nil && node.store.journal.segment > unread)
        #expect(node.store.segmentUse.count(in: unread) == 1)
        node.store.space.compact()
        for _ in 0..<20 { step() }
        #expect(node.storageFailure == nil)
        client.settle(disk)
        #expect(client.drain("q", 1) == ["small", "last"])
    }
}
