import Testing
import WarrenAMQP
import WarrenJournal
import WarrenManagementModel
import WarrenRaft

@testable import WarrenEngine

@Suite("What a node alone finds of its quorum queues when it starts")
struct QuorumRecoveryTests {
    private static let quorum: FieldTable = ["x-queue-type": .string("quorum")]

    @Test("a node starts although a vhost with a quorum queue was deleted, and a part of the queue's log with it")
    func deletedVhost() throws {
        let disk = CrashingDisk()
        disk.segmentBytes = 10_000
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "kept", durable: true), 1)
        node.change(.declareVirtualHost(name: "v")) { _ in }
        let settings = QueueDefinition(isDurable: true, arguments: Self.quorum)
        node.change(.declareQueue(virtualHost: "v", name: "q", settings: settings)) { _ in }
        client.settle(disk)
        func publish(bytes: Int) throws {
            let message = OutgoingMessage(routingKey: "q", payload: [UInt8](repeating: 1, count: bytes))
            node.publish(
                try EncodedMessage(message, exchange: "", about: "q"), vhost: "v", exchange: "", about: "q"
            ) { _ in }
        }
        // Each fills a segment. Then the node writes the whole topology again, in a later one.
        for _ in 1...2 {
            try publish(bytes: 20_000)
            client.settle(disk)
        }
        // The last entry of the queue's log follows the topology.
        try publish(bytes: 1)
        node.change(.deleteVirtualHost(name: "v")) { _ in }
        client.settle(disk)
        client.publish("m", to: "", key: "kept", persistent: true, 1)
        client.settle(disk)
        #expect(disk.segments[1] == nil, "the first segment is still there")
        let again = try disk.afterCrash().start().node
        #expect(try WireClient(again, opening: [1]).drain("kept", 1) == ["m"])
    }

    @Test("a node whose quorum queue has lost a part of its log does not start, and says which queue it is")
    func incompleteLog() throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true, arguments: Self.quorum), 1)
        client.settle(disk)
        let queue = try #require(node.topology.virtualHosts["/"]?.queuesByName["q"])
        // The entries before this one are missing.
        let entry = RaftEntry(index: 100, term: 100, kind: .command, payload: RaftPayload())
        node.store.appendRecords {
            RaftRecord.append(
                group: QuorumMember.group(of: queue.id), hardState: nil, firstIndex: 100, [entry], to: &$0)
        }
        client.settle(disk)
        let error = #expect(throws: StorageError.self) { try disk.afterCrash().start() }
        #expect(error?.description.hasPrefix("queue 'q' in vhost '/': the log is damaged") == true)
    }
}
