import Testing
import WarrenAMQP
import WarrenJournal

@testable import WarrenEngine

@Suite("Priorities of messages")
struct PriorityTests {
    private static let arguments: FieldTable = ["x-max-priority": .int32(4)]
    private let disk = CrashingDisk()

    /// A client with channels 1 and 2 of a new node with the queue "q".
    private func client() throws -> WireClient {
        let client = try WireClient(try disk.start().node, opening: [1, 2])
        client.send(QueueDeclare(queue: "q", durable: true, arguments: Self.arguments), 1)
        client.settle(disk)
        return client
    }

    private func afterCrash() throws -> WireClient { try WireClient(try disk.afterCrash().start().node, opening: [1]) }

    /// The order in which `publish(numbers:)` comes out.
    private func ordered(_ numbers: some Sequence<Int>) -> [String] {
        numbers.sorted { ($1 % 5, $0) < ($0 % 5, $1) }.map { "\($0)" }
    }

    @Test("a backlog of all priorities leaves memory, and is read back once and in order", arguments: [true, false])
    func backlog(isPersistent: Bool) throws {
        disk.segmentBytes = 50_000
        disk.warmBytes = 0
        let client = try client()
        for start in stride(from: 1, to: 3_000, by: 500) {
            client.publish(numbers: start...start + 499, to: "q", isPersistent: isPersistent)
            for _ in 0..<3 { client.settle(disk) }
        }
        #expect(client.node.topology.virtualHosts["/"]?.queuesByName["q"]?.coldReady == 3_000)
        client.forgetFrames()
        client.send(BasicConsume(queue: "q", consumerTag: "c", noAck: true), 2)
        client.settle(disk)
        #expect(client.bodies == ordered(1...3_000))
        #expect(disk.readCount == 3_000)
    }

    @Test("after a restart new messages stand behind the old ones of their priority")
    func restart() throws {
        let client = try client()
        // The last message has the lowest sequence of its round.
        client.publish(numbers: 1...9, to: "q")
        client.settle(disk)
        let later = try afterCrash()
        later.publish(numbers: 10...20, to: "q")
        #expect(later.drain("q", 1) == ordered(1...20))
    }

    @Test("a purge is one short record, and spares what a client holds and what comes later")
    func purge() throws {
        disk.segmentBytes = 1_000_000
        let client = try client()
        client.publish(numbers: 1...1_000, to: "q")
        for _ in 1...3 { client.send(BasicGet(queue: "q"), 2) }
        client.send(BasicReject(deliveryTag: 2, requeue: true), 2)
        client.settle(disk)
        let before = disk.byteCount
        client.send(QueuePurge(queue: "q"), 1)
        client.settle(disk)
        #expect(disk.byteCount - before < 500)
        client.publish(numbers: 1_001...1_005, to: "q")
        client.settle(disk)
        #expect(try afterCrash().drain("q", 1) == ordered([4, 14] + Array(1_001...1_005)))
    }

    @Test("a message that was delivered before an orderly stop is marked, and one that came later is not")
    func redelivered() throws {
        let client = try client()
        client.publish(numbers: 5...5, to: "q")
        client.send(BasicGet(queue: "q"), 2)
        client.settle(disk)
        client.publish(numbers: 9...9, to: "q")
        client.settle(disk)
        client.node.shutDown(now: client.node.now)
        while disk.sync() {}
        let found = disk.afterCrash()
        let later = try WireClient(try found.start().node, opening: [1])
        later.send(BasicConsume(queue: "q", consumerTag: "c"), 1)
        later.settle(found)
        #expect(later.bodies == ["9", "5"])
        #expect(later.deliveries.map(\.redelivered) == [false, true])
    }

    @Test("a mirror that joins late gets all priorities, and keeps their order as the leader")
    func lateMirror() throws {
        let cluster = try TestCluster()
        let client = try cluster.client(1)
        #expect(
            cluster.ask(client, QueueDeclare(queue: "m", durable: true, arguments: Self.arguments))
                == "queue.declare-ok")
        client.publish(numbers: 1...12, to: "m")
        try cluster.mirror(["ha-mode": .string("all"), "ha-sync-mode": .string("automatic")])
        client.publish(numbers: 13...20, to: "m")
        #expect(cluster.run { (try? cluster.inSync("m", on: 2)) == [2, 3] })
        cluster.crash(1)
        #expect(cluster.run(20_000) { cluster.mirrorLeader(of: "m").map { $0 != 1 } ?? false })
        let later = try cluster.client(2)
        later.publish(numbers: 21...25, to: "m")
        #expect(cluster.drain(later, "m") == ordered(1...25))
    }
}

extension WireClient {
    /// Publishes numbers on channel 1. A number's priority is its remainder by 5.
    fileprivate func publish(numbers: ClosedRange<Int>, to queue: String, isPersistent: Bool = true) {
        for number in numbers {
            publish(
                "\(number)", key: queue,
                BasicProperties(deliveryMode: isPersistent ? 2 : 1, priority: UInt8(number % 5)), 1)
        }
    }
}
