import Testing
import WarrenAMQP
import WarrenJournal
import WarrenRaft
import WarrenTestSupport

@testable import WarrenEngine

@Suite("Snapshots of quorum queues that take long")
struct LongSnapshotTests {
    private static let count = 200

    /// A cluster with 400 kB in the queue "q", ten times a snapshot slice, and an empty queue "other".
    private func cluster() throws -> TestCluster {
        let cluster = try TestCluster(snapshotSliceBytes: 40_000)
        let client = try cluster.client(1)
        for queue in ["q", "other"] {
            #expect(
                cluster.ask(
                    client, QueueDeclare(queue: queue, durable: true, arguments: ["x-queue-type": .string("quorum")]))
                    == "queue.declare-ok")
        }
        #expect(
            cluster.converge() && cluster.run { cluster.leader(of: "q") == 1 && cluster.leader(of: "other") != nil })
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.forgetFrames()
        for number in 1...Self.count { client.publish(body(number), to: "", key: "q", persistent: true, 1) }
        #expect(cluster.run { client.confirmedUpTo == UInt64(Self.count) })
        #expect(cluster.run { cluster.members.allSatisfy { $0.member("q")?.machine.readyCount == Self.count } })
        return cluster
    }

    private func body(_ number: Int) -> String { "\(number) " + String(repeating: "x", count: 2000) }

    private func replica(_ cluster: TestCluster, _ number: Int) throws -> RaftReplica {
        try #require(cluster.members[number - 1].member("q")?.replica)
    }

    private func drained(_ cluster: TestCluster, through number: Int) throws -> [String] {
        let consumer = try cluster.client(number)
        #expect(cluster.ask(consumer, BasicConsume(queue: "q", consumerTag: "c", noAck: true)) == "basic.consume-ok")
        cluster.run { consumer.bodies.count >= Self.count }
        return consumer.bodies.map { String($0.prefix { $0 != " " }) }
    }

    @Test("while one is written its queue waits and others go on; afterwards it goes on as if nothing had been")
    func others() throws {
        let cluster = try cluster()
        let leader = try replica(cluster, 1)
        leader.writeSnapshot()
        #expect(leader.snapshotInProgress != nil)
        let waiting = try cluster.client(2)
        let other = try cluster.client(2)
        for client in [waiting, other] {
            #expect(cluster.ask(client, ConfirmSelect(), 1) == "confirm.select-ok")
            client.forgetFrames()
        }
        waiting.publish("late", to: "", key: "q", persistent: true, 1)
        other.publish("soon", to: "", key: "other", persistent: true, 1)
        #expect(cluster.run { other.confirmedUpTo == 1 })
        #expect(leader.snapshotInProgress != nil && waiting.confirmedUpTo == 0)
        #expect(cluster.run(200) { waiting.confirmedUpTo == 1 })
        #expect(leader.snapshotInProgress == nil)
        #expect(cluster.run { leader.snapshots.last.map { $0.bytes.count > 400_000 } ?? false })
        #expect(try drained(cluster, through: 3) == (1...Self.count).map { "\($0)" } + ["late"])
    }

    /// Stops the disk of node 1, with 9 MB of messages to another queue waiting for it.
    private func stopDisk(_ cluster: TestCluster) throws {
        let client = try cluster.client(1)
        #expect(cluster.ask(client, QueueDeclare(queue: "filler", durable: true)) == "queue.declare-ok")
        cluster.members[0].disk.crashAfter = 0
        let body = String(repeating: "x", count: 100_000)
        for _ in 1...90 { client.publish(body, to: "", key: "filler", persistent: true, 1) }
        let pendingBytes = try cluster.node(1).store.journal.pendingBytes
        #expect(pendingBytes > Limits.rewritingPendingBytes)
    }

    @Test("one that waits for the disk holds nothing that came later: what was confirmed survives a restart")
    func slowDisk() throws {
        let cluster = try cluster()
        let leader = try replica(cluster, 1)
        try stopDisk(cluster)
        leader.writeSnapshot()
        let policy = Policy(name: "p", pattern: "^q$", definition: ["max-length": .int64(1)])
        try cluster.change(2, .setPolicy(virtualHost: "/", policy))
        #expect(cluster.run { cluster.members[0].member("q")?.machine.readyCount == 1 })
        try cluster.change(2, .clearPolicy(virtualHost: "/", name: "p"))
        #expect(cluster.run { cluster.members[0].member("q")?.machine.limits.limitsLength == false })
        let client = try cluster.client(2)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.forgetFrames()
        for number in 1...50 { client.publish("\(number)", to: "", key: "q", persistent: true, 1) }
        #expect(cluster.run { client.confirmedUpTo == 50 })
        cluster.members[0].disk.crashAfter = .max
        #expect(cluster.run { leader.snapshotInProgress == nil && !leader.isSnapshotPending })
        for number in 1...3 { cluster.crash(number) }
        for number in 1...3 { try cluster.start(number) }
        #expect(cluster.converge())
        #expect(cluster.run { cluster.members.allSatisfy { $0.member("q")?.machine.readyCount == 51 } })
    }

    @Test("one goes on while other queues keep the disk busy")
    func busyDisk() throws {
        let cluster = try cluster()
        let leader = try replica(cluster, 1)
        try stopDisk(cluster)
        leader.writeSnapshot()
        #expect(cluster.run(200) { leader.snapshotInProgress == nil })
    }

    @Test("a slice holds no more than it should, also where consumers hold all messages")
    func unacknowledged() {
        let queue = TestQuorumQueue()
        queue.send { $0.attach(1) }
        for number in 1...100 { queue.send { $0.enqueue("\(number) " + String(repeating: "x", count: 200)) } }
        var writer = QuorumSnapshotWriter()
        var bytes: [UInt8] = []
        let isWhole = writer.write(queue.machine, atMost: 1_000, to: &bytes)
        #expect(!isWhole)
        #expect(bytes.count < 2_000)
    }

    @Test("a member may crash at any moment while it writes one", arguments: 0..<20)
    func crashes(_ moment: Int) throws {
        let cluster = try cluster()
        try replica(cluster, 1).writeSnapshot()
        cluster.run(moment)
        cluster.crash(1, torn: moment * 4001)
        try cluster.start(1)
        #expect(cluster.settle())
        // Without node 2 the majority needs node 1, so its data must be complete.
        cluster.crash(2)
        #expect(cluster.run { cluster.members[0].member("q")?.machine.readyCount == Self.count })
        #expect(try drained(cluster, through: 1) == (1...Self.count).map { "\($0)" })
    }

    @Test("what the log keeps for a member that is sent one counts as memory, and can be freed when the member has it")
    func keptForAnother() throws {
        let cluster = try cluster()
        let leader = try replica(cluster, 1)
        let member = try #require(cluster.members[0].member("q"))
        let client = try cluster.client(1)
        cluster.crash(3)
        // More entries than the log keeps for members that lag a little.
        for _ in 0...Limits.quorumEntriesKept + 50 {
            #expect(cluster.ask(client, QueueDeclare(queue: "q", passive: true)) == "queue.declare-ok")
        }
        leader.writeSnapshot()
        #expect(cluster.run { leader.group.basePosition.index > 0 })
        try cluster.start(3)
        #expect(cluster.run { (try? cluster.node(1))?.cluster?.isUp(3) == true })
        // The snapshot takes long to arrive. Meanwhile 3 MB come and go.
        cluster.delay(1, to: 3, 300)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.forgetFrames()
        let body = String(repeating: "x", count: 100_000)
        for _ in 1...30 { client.publish(body, to: "", key: "q", persistent: true, 1) }
        #expect(cluster.run(200) { client.confirmedUpTo == 30 })
        #expect(cluster.ask(client, QueuePurge(queue: "q")) == "queue.purge-ok")
        let index = leader.group.appliedIndex
        leader.writeSnapshot()
        #expect(cluster.run(200) { leader.group.snapshot.position.index >= index })
        #expect(member.residentBytes > 1_500_000)
        cluster.delay(1, to: 3, 0)
        #expect(
            cluster.run {
                cluster.members[2].member("q")?.replica.group.appliedIndex == leader.group.appliedIndex
            })
        cluster.run(100)
        leader.dropCoveredEntries()
        #expect(member.residentBytes < 500_000)
    }

    @Test("who was away gets one that is written in slices", .long)
    func sends() throws {
        let cluster = try cluster()
        cluster.crash(3)
        let client = try cluster.client(1)
        #expect(cluster.ask(client, BasicGet(queue: "q", noAck: true)) == "basic.get-ok")
        // More entries than the log keeps for members that lag a little.
        for _ in 0...Limits.quorumEntriesKept {
            #expect(cluster.ask(client, QueueDeclare(queue: "q", passive: true)) == "queue.declare-ok")
        }
        for number in 1...2 { try replica(cluster, number).writeSnapshot() }
        #expect(cluster.run { (1...2).allSatisfy { (try? replica(cluster, $0).group.basePosition.index > 0) == true } })
        cluster.loseDisk(3)
        try cluster.start(3, isGone: true)
        #expect(cluster.run(20_000) { cluster.members[2].member("q")?.replica.group.isVoter == true })
        #expect(cluster.run { cluster.members[2].member("q")?.machine.readyCount == Self.count - 1 })
        #expect(try cluster.node(3).quorum.residentBytes > 400_000)
        cluster.crash(1)
        #expect(try drained(cluster, through: 3) == (2...Self.count).map { "\($0)" })
    }
}
