import Testing
import WarrenAMQP
import WarrenJournal

@testable import WarrenEngine

@Suite("How large the journal is, and how often it is written again")
struct JournalSizeTests {
    /// Publishes small messages one by one to a queue; returns how many batches the disk wrote for them.
    private func batches(for count: Int, to queue: String, _ client: WireClient, on disk: CrashingDisk) -> Int {
        let before = disk.batches
        for _ in 0..<count {
            client.publish("small", to: "", key: queue, persistent: true, 1)
            client.settle(disk)
        }
        return disk.batches - before
    }

    @Test("messages with long headers and short bodies are not copied again and again")
    func headers() throws {
        let disk = CrashingDisk()
        let client = try WireClient(try disk.start().node, opening: [1])
        for queue in ["events", "other"] { client.send(QueueDeclare(queue: queue, durable: true), 1) }
        client.settle(disk)
        let properties = BasicProperties(
            headers: ["context": .string(String(repeating: "x", count: 400))], deliveryMode: 2)
        for number in 1...60 {
            client.publish("m", key: "events", properties, 1)
            if number % 5 == 0 { client.settle(disk) }
        }
        #expect(batches(for: 10, to: "other", client, on: disk) < 60)
        #expect(try disk.afterCrash().start().found.messages == 70)
    }

    @Test("declarations that take several segments are not written again and again")
    func declarations() throws {
        let disk = CrashingDisk()
        let client = try WireClient(try disk.start().node, opening: [1])
        let arguments: FieldTable = ["note": .string(String(repeating: "x", count: 500))]
        for number in 1...20 {
            client.send(QueueDeclare(queue: "q\(number)", durable: true, arguments: arguments), 1)
        }
        client.settle(disk)
        client.publish("taken", to: "", key: "q1", persistent: true, 1)
        client.send(BasicGet(queue: "q1", noAck: true), 1)
        client.settle(disk)
        #expect(batches(for: 10, to: "q1", client, on: disk) < 60)
        #expect(try disk.afterCrash().start().found == RecoverySummary(queues: 20, messages: 10))
    }

    @Test("on a short disk what is not needed any more goes, so that publishers are read again")
    func shortDisk() throws {
        let disk = CrashingDisk()
        disk.freeBytes = 1 << 40
        let node = try disk.start { $0.diskFreeLimit = 40_000 }.node
        let client = try WireClient(node, opening: [1])
        for queue in ["kept", "taken"] { client.send(QueueDeclare(queue: queue, durable: true), 1) }
        client.settle(disk)
        let body = String(repeating: "x", count: 200)
        for _ in 1...40 {
            for queue in ["kept", "taken"] { client.publish(body, to: "", key: queue, persistent: true, 1) }
            client.send(BasicGet(queue: "taken", noAck: true), 1)
            client.settle(disk)
        }
        let size = 60_000
        #expect(size - disk.byteCount < 40_000, "the disk is short")
        for _ in 0..<60 {
            disk.freeBytes = size - disk.byteCount
            _ = node.tick(now: node.now.advanced(milliseconds: 100))
            client.tick()
            _ = disk.sync()
        }
        client.send(ConfirmSelect(), 1)
        client.publish("new", to: "", key: "kept", persistent: true, 1)
        client.settle(disk)
        #expect(client.names.last == "basic.ack")
        #expect(try disk.afterCrash().start().found.messages == 41)
    }

    @Test("on a nearly full disk the journal of a quorum queue goes when the queue needs little of it")
    func nearlyFullDisk() throws {
        let disk = CrashingDisk()
        disk.segmentBytes = 40_000
        disk.freeBytes = 1 << 40
        let client = try WireClient(try disk.start { $0.diskFreeLimit = 0 }.node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true, arguments: ["x-queue-type": .string("quorum")]), 1)
        let body = String(repeating: "x", count: 2_000)
        for _ in 1...100 { client.publish(body, to: "", key: "q", persistent: true, 1) }
        client.settle(disk)
        #expect(disk.byteCount > 200_000)
        // Less than a segment.
        disk.freeBytes = 20_000
        client.send(QueuePurge(queue: "q"), 1)
        for _ in 1...10 {
            client.publish("small", to: "", key: "q", persistent: true, 1)
            client.settle(disk)
        }
        #expect(disk.byteCount < 100_000)
    }

    @Test("publishers stop a tenth of a second after the disk has run short")
    func shortSoon() throws {
        let disk = CrashingDisk()
        disk.freeBytes = 1 << 40
        let client = try WireClient(try disk.start().node, opening: [1])
        func wait() { client.tick(at: client.node.now.nanoseconds + 100_000_000) }
        for _ in 1...3 { wait() }
        disk.freeBytes = 0
        wait()
        client.publishIgnoringRest([1], to: "q", 1)
        client.tick()
        #expect(client.names == ["connection.blocked"])
    }

    @Test("publishers stop, and the journal is not compacted, before nodes that share a disk fill it together")
    func sharedDisk() throws {
        for (nodes, isShort) in [(1, false), (3, true)] {
            let disk = CrashingDisk()
            disk.freeBytes = 300_000_000
            let node = try disk.start { $0.nodesOnDisk = nodes }.node
            let client = try WireClient(node, opening: [1])
            client.tick(at: node.now.nanoseconds + 100_000_000)
            client.publishIgnoringRest([1], to: "q", 1)
            client.tick()
            #expect(client.names == (isShort ? ["connection.blocked"] : []))
            #expect(node.store.space.mayCopy(150_000_000) == !isShort)
        }
    }

    @Test("quorum queues write snapshots only where the disk has room for them, and publishers leave them that room")
    func snapshots() throws {
        let disk = CrashingDisk()
        disk.freeBytes = 1 << 40
        let node = try disk.start {
            $0.diskFreeLimit = 0
            $0.snapshotSliceBytes = 10_000
        }.node
        let client = try WireClient(node, opening: [1])
        for queue in ["a", "b"] {
            client.send(QueueDeclare(queue: queue, durable: true, arguments: ["x-queue-type": .string("quorum")]), 1)
            // A snapshot of each has some more than 60,000 bytes.
            let body = String(repeating: "x", count: 2_000)
            for _ in 1...30 { client.publish(body, to: "", key: queue, persistent: true, 1) }
        }
        client.settle(disk)
        let replicas = node.replicas.all
        func snapshotsBegun() -> [Bool] {
            for replica in replicas { replica.writeSnapshot() }
            return replicas.map { $0.snapshotInProgress != nil }
        }
        disk.freeBytes = 50_000
        #expect(snapshotsBegun() == [false, false])
        disk.freeBytes = 100_000
        #expect(snapshotsBegun() == [true, false], "there is room for one of them")
        disk.freeBytes = 20_000
        client.tick(at: node.now.nanoseconds + 100_000_000)
        client.publishIgnoringRest([1], to: "a", 1)
        client.tick()
        #expect(client.names.last == "connection.blocked")
    }
}
