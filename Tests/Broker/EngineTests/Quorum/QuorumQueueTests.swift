import Testing
import WarrenAMQP
import WarrenRaft

@testable import WarrenEngine

@Suite("Quorum queues")
struct QuorumQueueTests {
    static let quorum: FieldTable = ["x-queue-type": .string("quorum")]

    /// A cluster with a quorum queue "q", declared on a node.
    private func cluster(declaredOn number: Int = 1, _ more: [(String, FieldValue)] = []) throws -> TestCluster {
        let cluster = try TestCluster()
        let client = try cluster.client(number)
        var arguments = Self.quorum
        for (name, value) in more { arguments[name] = value }
        #expect(
            cluster.ask(client, QueueDeclare(queue: "q", durable: true, arguments: arguments)) == "queue.declare-ok")
        #expect(cluster.converge())
        #expect(cluster.run { cluster.leader(of: "q") != nil })
        return cluster
    }

    /// A client whose channel 1 is in confirm mode.
    private func publisher(_ cluster: TestCluster, _ number: Int) throws -> WireClient {
        let client = try cluster.client(number)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.forgetFrames()
        return client
    }

    private func consumer(_ cluster: TestCluster, _ number: Int, prefetch: UInt16 = 0) throws -> WireClient {
        let client = try cluster.client(number)
        #expect(cluster.ask(client, BasicQos(prefetchCount: prefetch)) == "basic.qos-ok")
        #expect(cluster.ask(client, BasicConsume(queue: "q", consumerTag: "c")) == "basic.consume-ok")
        return client
    }

    @Test("a queue that is deleted while its consumers' channel waits for it fails that channel, and no more")
    func deletedWhileAsked() throws {
        var failed = 0
        for delay in 0..<6 {
            let cluster = try cluster()
            let client = try consumer(cluster, 1)
            let other = try cluster.client(2)
            client.forgetFrames()
            other.forgetFrames()
            other.send(QueueDelete(queue: "q"), 1)
            cluster.run(delay)
            client.send(BasicGet(queue: "q"), 1)
            #expect(cluster.run { !other.names.isEmpty && !client.names.isEmpty })
            if client.closing?.code == 404 { failed += 1 }
            cluster.run(500)
            #expect(try cluster.node(1).isServing && cluster.queues(1).isEmpty)
        }
        #expect(failed > 0)
    }

    @Test("a node alone has what was confirmed after its crash, and after the next")
    func alone() throws {
        var disk = CrashingDisk()
        var node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true, arguments: Self.quorum), 1)
        client.send(ConfirmSelect(), 1)
        client.publish("m", to: "", key: "q", persistent: true, 1)
        client.settle(disk)
        #expect(client.confirmed.acks == [1])
        for start: UInt64 in 2...3 {
            disk = disk.afterCrash()
            node = try disk.start { $0.incarnation = start }.node
            let client = try WireClient(node, opening: [1])
            client.settle(disk)
            client.send(BasicGet(queue: "q"), 1)
            client.settle(disk)
            #expect(client.bodies == ["m"], "\(client.frames)")
        }
    }

    @Test("a node alone goes on with its queues although its clock was set back, once and again")
    func clockSetBack() throws {
        var disk = CrashingDisk()
        for (start, time) in ([1_000, 7, 7, 500] as [UInt64]).enumerated() {
            let node = try disk.start { $0.incarnation = time }.node
            let client = try WireClient(node, opening: [1])
            client.send(QueueDeclare(queue: "q", durable: true, arguments: Self.quorum), 1)
            client.send(ConfirmSelect(), 1)
            client.publish("\(start)", to: "", key: "q", persistent: true, 1)
            client.settle(disk)
            #expect(client.declared?.messageCount == UInt32(start))
            #expect(client.confirmed.acks == [1])
            if start == 1 {
                // The next start finds the queue's state in a snapshot, the others find it in the log.
                try #require(node.quorum.sortedMembers.first).replica.writeSnapshot()
                client.settle(disk)
            }
            disk = disk.afterCrash()
        }
    }

    @Test("what is acknowledged just before a node stops is gone; the rest comes again, however often the node stops")
    func stopped() throws {
        var disk = CrashingDisk()
        var arguments = Self.quorum
        arguments["x-delivery-limit"] = .int32(1)
        for start in 1...4 {
            let node = try disk.start { $0.incarnation = UInt64(start) }.node
            let client = try WireClient(node, opening: [1])
            client.send(QueueDeclare(queue: "q", durable: true, arguments: arguments), 1)
            if start == 1 { for number in 1...4 { client.publish("\(number)", to: "", key: "q", persistent: true, 1) } }
            client.send(BasicConsume(queue: "q", consumerTag: "c"), 1)
            client.settle(disk)
            #expect(client.bodies == (start...4).map { "\($0)" })
            client.send(BasicAck(deliveryTag: 1), 1)
            node.shutDown(now: node.now)
            while disk.sync() {}
            disk = disk.afterCrash()
        }
    }

    @Test("while much waits for queues without a majority, other queues take publishes and dead letters")
    func othersAreStuck() throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true, arguments: Self.quorum), 1)
        let arguments: FieldTable = [
            "x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string("q"),
        ]
        client.send(QueueDeclare(queue: "classic", durable: true, arguments: arguments), 1)
        client.settle(disk)
        node.quorum.backlogChanged(by: Limits.quorumBacklogBytes + 1)
        client.publish("published", to: "", key: "q", persistent: true, 1)
        client.publish("dead", to: "", key: "classic", persistent: true, 1)
        client.send(BasicGet(queue: "classic"), 1)
        client.settle(disk)
        client.send(BasicReject(deliveryTag: 1, requeue: false), 1)
        client.settle(disk)
        #expect(client.drain("q", 1) == ["published", "dead"])
    }

    /// Memory that something else in the process takes.
    private final class Elsewhere: @unchecked Sendable { var bytes = 0 }

    @Test("the log of an empty queue counts as memory in use, and goes before publishers must wait for it")
    func emptied() throws {
        let elsewhere = Elsewhere()
        let disk = CrashingDisk()
        disk.segmentBytes = 64 << 20
        let node = try disk.start { $0.memoryElsewhere = { elsewhere.bytes } }.node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true, arguments: Self.quorum), 1)
        client.settle(disk)
        let body = String(repeating: "x", count: 250_000)
        for _ in 1...20 {
            client.publish(body, to: "", key: "q", persistent: true, 1)
            client.settle(disk)
            client.send(BasicGet(queue: "q", noAck: true), 1)
            client.settle(disk)
        }
        #expect(node.quorum.residentBytes > 4_000_000)
        elsewhere.bytes = 2 << 30
        for _ in 1...3 {
            client.tick(at: node.now.nanoseconds + 200_000_000)
            client.settle(disk)
        }
        #expect(node.quorum.residentBytes < 1_000_000)
    }

    @Test("publishers go on when the queue that has filled the memory is deleted")
    func deletedWhileShort() throws {
        let disk = CrashingDisk()
        disk.segmentBytes = 64 << 20
        let node = try disk.start { $0.memoryLimit = 3_000_000 }.node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true, arguments: Self.quorum), 1)
        client.settle(disk)
        let body = String(repeating: "x", count: 250_000)
        for _ in 1...16 { client.publish(body, to: "", key: "q", persistent: true, 1) }
        client.settle(disk)
        client.tick(at: node.now.nanoseconds + 200_000_000)
        client.settle(disk)
        client.forgetFrames()
        client.publishIgnoringRest([1], to: "q", 1)
        client.tick()
        #expect(client.names == ["connection.blocked"])
        let other = try WireClient(node, opening: [1])
        other.send(QueueDelete(queue: "q"), 1)
        other.settle(disk)
        other.tick(at: node.now.nanoseconds + 200_000_000)
        #expect(client.names == ["connection.blocked", "connection.unblocked"])
    }

    @Test("small messages that stay do not keep the memory of large ones that came with them")
    func smallRest() throws {
        let disk = CrashingDisk()
        disk.segmentBytes = 64 << 20
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", durable: true, arguments: Self.quorum), 1)
        client.send(BasicConsume(queue: "q", consumerTag: "c"), 1)
        client.settle(disk)
        let body = String(repeating: "x", count: 250_000)
        for number in 1...45 {
            client.forgetFrames()
            client.publish("\(number)", to: "", key: "q", persistent: true, 1)
            client.publish(body, to: "", key: "q", persistent: true, 1)
            client.settle(disk)
            #expect(client.deliveries.count == 2)
            client.send(BasicAck(deliveryTag: 2 * UInt64(number)), 1)
            client.settle(disk)
        }
        #expect(node.quorum.residentBytes < 6_000_000)
        client.connection.transportClosed()
        client.settle(disk)
        #expect(try WireClient(node, opening: [1]).drain("q", 1) == (1...45).map { "\($0)" })
    }

    @Test("a publish through any node is confirmed and reaches a consumer on any other", arguments: 1...3, 1...3)
    func anyNode(_ publishing: Int, _ consuming: Int) throws {
        let cluster = try cluster()
        let publisher = try publisher(cluster, publishing)
        for number in 1...5 { publisher.publish("m\(number)", to: "", key: "q", persistent: true, 1) }
        #expect(cluster.run { publisher.confirmedUpTo == 5 })
        let consumer = try consumer(cluster, consuming)
        #expect(cluster.run { consumer.bodies.count == 5 })
        #expect(consumer.bodies == (1...5).map { "m\($0)" })
        consumer.send(BasicAck(deliveryTag: 5, multiple: true), 1)
        #expect(cluster.run { cluster.members.allSatisfy { $0.member("q")?.machine.unackedCount == 0 } })
        #expect(cluster.members.allSatisfy { $0.member("q")?.machine.readyCount == 0 })
    }

    @Test(
        "the node that leads crashes: nothing confirmed is lost, nothing comes twice, publishers go on",
        arguments: 1...3)
    func leaderCrashes(_ leader: Int) throws {
        let cluster = try cluster(declaredOn: leader)
        #expect(cluster.leader(of: "q") == leader)
        let publisher = try publisher(cluster, leader % 3 + 1)
        let consumer = try consumer(cluster, (leader + 1) % 3 + 1, prefetch: 3)
        for number in 1...20 { publisher.publish("m\(number)", to: "", key: "q", persistent: true, 1) }
        cluster.run(2)
        cluster.crash(leader)
        for number in 21...40 { publisher.publish("m\(number)", to: "", key: "q", persistent: true, 1) }
        #expect(cluster.run { publisher.confirmedUpTo == 40 })
        #expect(publisher.names.allSatisfy { $0 == "basic.ack" })
        var acked = 0
        #expect(
            cluster.run {
                while acked < consumer.bodies.count {
                    acked += 1
                    consumer.send(BasicAck(deliveryTag: UInt64(acked), multiple: false), 1)
                }
                return acked >= 40
            })
        #expect(consumer.bodies == (1...40).map { "m\($0)" })
        #expect(consumer.redelivered == [Bool](repeating: false, count: 40))
        try cluster.start(leader)
        #expect(cluster.converge())
        #expect(cluster.run { cluster.members.allSatisfy { $0.member("q")?.machine.readyCount == 0 } })
        #expect(cluster.run { cluster.members.allSatisfy { $0.member("q")?.machine.unackedCount == 0 } })
    }
}

extension TestCluster {
    /// The node that leads a quorum queue in "/"; nil without a leader.
    func leader(of queue: String) -> Int? {
        let leaders = members.filter { $0.member(queue)?.replica.isLeader == true }
        return leaders.max { ($0.member(queue)?.replica.group.term ?? 0) < ($1.member(queue)?.replica.group.term ?? 0) }
            .map { Int($0.number) }
    }
}

extension TestCluster.Member {
    /// This node's member of a quorum queue in "/".
    func member(_ queue: String) -> QuorumMember? {
        guard let node, let id = node.topology.virtualHosts["/"]?.queuesByName[queue]?.id else { return nil }
        return node.quorum.member(id)
    }
}

extension WireClient {
    /// The publish number up to which all publishes are confirmed.
    var confirmedUpTo: UInt64 {
        var single: Set<UInt64> = []
        var last: UInt64 = 0
        for frame in frames {
            guard case .method(_, .basicAck(let ack)) = frame else { continue }
            if ack.multiple { last = max(last, ack.deliveryTag) } else { single.insert(ack.deliveryTag) }
        }
        while single.contains(last + 1) { last += 1 }
        return last
    }

    /// The redelivered flag of each delivery.
    var redelivered: [Bool] {
        frames.compactMap { if case .method(_, .basicDeliver(let deliver)) = $0 { deliver.redelivered } else { nil } }
    }
}
