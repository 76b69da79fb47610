import Testing
import WarrenAMQP
import WarrenBasics
import WarrenJournal

@testable import WarrenEngine

@Suite("Large dead letters that a full queue refuses")
struct LargeDeadLetterTests {
    private let body = (0..<120_000).map { "\($0) " }.joined()

    /// Declares a queue that dead-letters its messages to another one.
    private func declare(_ name: String, to target: String, _ more: FieldTable, _ client: WireClient) {
        var arguments = more
        arguments["x-dead-letter-exchange"] = .string("")
        arguments["x-dead-letter-routing-key"] = .string(target)
        client.send(QueueDeclare(queue: name, durable: true, arguments: arguments), 1)
    }

    private let refusing: FieldTable = ["x-max-length": .int32(0), "x-overflow": .string("reject-publish-dlx")]

    @Test("a large message that expires after a restart, and is refused by the next queue, is whole in the last one")
    func diesTwice() throws {
        let disk = CrashingDisk()
        let client = try WireClient(try disk.start().node, opening: [1])
        client.send(QueueDeclare(queue: "last", durable: true), 1)
        declare("full", to: "last", refusing, client)
        declare("orders", to: "full", ["x-message-ttl": .int32(1_000)], client)
        client.settle(disk)
        client.publish(body, to: "", key: "orders", persistent: true, 1)
        client.settle(disk)
        let left = disk.afterCrash()
        left.delaysReads = true
        let node = try left.start().node
        let reader = try WireClient(node, opening: [1])
        reader.tick(at: node.now.nanoseconds + 3_000_000_000)
        reader.settle(left)
        left.delaysReads = false
        #expect(reader.drain("last", 1) == [body])
    }

    @Test("a refused large message that leaves memory before its dead-lettering is whole afterwards")
    func waits() throws {
        let disk = CrashingDisk()
        disk.warmBytes = 0
        disk.delaysReads = true
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        for queue in ["letters", "other"] { client.send(QueueDeclare(queue: queue, durable: true), 1) }
        declare("full", to: "letters", refusing, client)
        for queue in ["full", "other"] { client.send(QueueBind(queue: queue, exchange: "amq.fanout"), 1) }
        client.settle(disk)
        // Dead letters must wait: for the next tick, and then as long as a mirror is behind.
        node.deadLetters.messages = 0
        client.publish(body, to: "amq.fanout", key: "", persistent: true, 1)
        node.isMirrorBehind = true
        client.settle(disk)
        node.isMirrorBehind = false
        client.settle(disk)
        disk.delaysReads = false
        for queue in ["letters", "other"] { #expect(client.drain(queue, 1) == [body]) }
    }

    @Test("a large message that an old journal has in one piece is whole after its dead-lettering")
    func inOnePiece() throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "last", durable: true), 1)
        declare("orders", to: "last", [:], client)
        client.settle(disk)
        // As format 1 wrote it: nothing in chunks, and an expiry a second after the node's start.
        let queue = try #require(node.topology.virtualHosts["/"]?.queuesByName["orders"])
        var key = WireWriter()
        key.writeShortString("")
        key.writeShortString("orders")
        var header = WireWriter()
        ContentHeader(bodySize: UInt64(body.utf8.count), properties: BasicProperties(deliveryMode: 2))
            .encode(into: &header)
        let count = MessageRecord.byteCount(
            key: key.bytes.count, header: header.bytes.count, body: body.utf8.count, isChunked: false)
        let record = UnsafeMutableRawBufferPointer.allocate(byteCount: count, alignment: 8)
        defer { record.deallocate() }
        let start = try #require(record.baseAddress)
        let end = MessageRecord.begin(
            start, key: key.bytes, header: header.bytes, bodyBytes: body.utf8.count, isChunked: false)
        UnsafeMutableRawBufferPointer(start: end, count: body.utf8.count).copyBytes(from: body.utf8)
        let message = UnsafeRawBufferPointer(rebasing: record[MessageRecord.memoryBytes...])
        var writer = node.store.append(
            .publish, byteCount: PublishRecord.headerBytes + MessageName.byteCount + message.count)
        PublishRecord.writeHeader(to: &writer, wallExpiry: 2_000_000_000, names: 1, messageBytes: message.count)
        MessageName(queue: queue.id, sequence: 1).write(to: &writer)
        writer.write(message)
        client.settle(disk)
        let left = disk.afterCrash()
        let (again, found) = try left.start()
        #expect(found.messages == 1)
        let reader = try WireClient(again, opening: [1])
        reader.tick(at: again.now.nanoseconds + 3_000_000_000)
        reader.settle(left)
        #expect(reader.drain("last", 1) == [body])
    }
}
