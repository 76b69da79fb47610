import Testing
import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

@Suite("Mirrored queues when something goes wrong")
struct MirrorFailureTests {
    private let down =
        "NOT_FOUND - home node 'warren1@localhost' of durable queue 'm' in vhost '/' is down or inaccessible"

    /// A cluster whose queue has mirrors that are not in sync.
    private func unsynchronised(_ definition: FieldTable) throws -> TestCluster {
        let cluster = try TestCluster()
        let client = try cluster.client(1)
        #expect(cluster.ask(client, QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        client.publish(2, as: "old")
        cluster.run(20)
        try cluster.mirror(definition)
        #expect(cluster.run { (try? cluster.unsynchronised("m", on: 1)) == [2, 3] })
        client.publish(2, as: "new")
        #expect(cluster.settle())
        cluster.run(50)
        return cluster
    }

    /// A cluster where neither the queue's leader nor its future mirror leads the metadata.
    private func apart() throws -> (TestCluster, metadata: Int, leader: Int, mirror: Int) {
        let cluster = try TestCluster()
        let metadata = try #require(cluster.leader)
        let others = cluster.numbers.filter { $0 != metadata }
        let client = try cluster.client(others[0])
        #expect(cluster.ask(client, QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        return (cluster, metadata, others[0], others[1])
    }

    @Test("where no mirror in sync is left the queue is down with its leader, and is back with it")
    func noneInSync() throws {
        let cluster = try unsynchronised(["ha-mode": .string("all")])
        cluster.crash(1)
        cluster.run(3_000)
        #expect(cluster.mirrorLeader(of: "m") == 1)
        let client = try cluster.client(2)
        #expect(cluster.ask(client, BasicGet(queue: "m")) == "channel.close")
        #expect(client.closing?.text == down)
        try cluster.start(1)
        #expect(cluster.settle())
        #expect(try cluster.drain(cluster.client(2), "m") == ["old0", "old1", "new0", "new1"])
    }

    @Test("a mirror that is not in sync leads only where the policy says so, and that is on the timeline")
    func promotedUnsynchronised() throws {
        let cluster = try unsynchronised(
            ["ha-mode": .string("all"), "ha-promote-on-failure": .string("always")])
        cluster.crash(1)
        #expect(cluster.run(3_000) { cluster.mirrorLeader(of: "m") == 2 })
        #expect(try cluster.drain(cluster.client(2), "m") == ["new0", "new1"])
        #expect(
            cluster.promotions(on: 2) == [
                "it was not in sync: messages may be lost; 0 unacked requeued"
            ])
        #expect(cluster.run { (try? cluster.inSync("m", on: 2)) == [3] })
    }

    @Test("while a node that was stopped in order is away its queues wait for it, unless the policy says otherwise")
    func stoppedInOrder() throws {
        let always: FieldValue = .string("always")
        var cluster = try unsynchronised(["ha-mode": .string("all"), "ha-promote-on-failure": always])
        cluster.stop(1)
        cluster.run(3_000)
        #expect(cluster.mirrorLeader(of: "m") == 1)
        try cluster.start(1)
        #expect(cluster.settle())
        #expect(try cluster.drain(cluster.client(2), "m") == ["old0", "old1", "new0", "new1"])

        cluster = try unsynchronised(["ha-mode": .string("all"), "ha-promote-on-shutdown": always])
        cluster.stop(1)
        #expect(cluster.run(3_000) { cluster.mirrorLeader(of: "m") == 2 })
        #expect(try cluster.drain(cluster.client(2), "m") == ["new0", "new1"])

        cluster = try unsynchronised(["ha-mode": .string("all"), "ha-promote-on-shutdown": always])
        cluster.crash(1)
        cluster.run(3_000)
        #expect(cluster.mirrorLeader(of: "m") == 1, "it was not stopped in order")
    }

    @Test("a leader's node that is stopped in order loses nothing to a mirror in sync")
    func stoppedInSync() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(1)
        client.publish(3, persistent: false)
        cluster.run(30)
        cluster.stop(1)
        #expect(cluster.run(3_000) { cluster.mirrorLeader(of: "m") == 2 })
        #expect(try cluster.drain(cluster.client(3), "m") == ["m0", "m1", "m2"])
    }

    @Test("what a client asks just before or after the leader crashes is answered by the next one", arguments: 0..<5)
    func askedMeanwhile(_ milliseconds: Int) throws {
        let cluster = try TestCluster.mirroring()
        try cluster.client(1).publish(2)
        cluster.run(30)
        let client = try cluster.client(3)
        client.send(BasicConsume(queue: "m", consumerTag: "c"), 1)
        cluster.run(milliseconds)
        cluster.crash(1)
        let other = try cluster.client(3)
        #expect(cluster.ask(other, QueueDeclare(queue: "m", passive: true)) == "queue.declare-ok")
        #expect(cluster.run { Set(client.bodies) == ["m0", "m1"] })
        #expect(!client.names.contains("channel.close"))
    }

    @Test("a leader in a minority confirms nothing, and what it took is not there when it is back")
    func minority() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(1)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.publish(1, as: "before")
        #expect(cluster.run { client.confirmed.acks == [1] })
        cluster.cut(1, 2)
        client.publish(1, as: "during")
        cluster.cut(1, 3)
        #expect(cluster.run(3_000) { (try? cluster.queue("m", on: 2).home?.node) == 2 })
        let other = try cluster.client(3)
        #expect(cluster.ask(other, ConfirmSelect()) == "confirm.select-ok")
        other.publish(1, as: "other")
        #expect(cluster.run { other.confirmed.acks == [1] })
        #expect(client.confirmed.acks == [1])
        cluster.heal()
        #expect(cluster.settle())
        cluster.run(500)
        #expect(cluster.mirrorLeader(of: "m") == 2)
        let bodies = try cluster.drain(cluster.client(1), "m")
        #expect(bodies.first == "before0" && bodies.last == "other0")
        for number in 1...3 { #expect(try cluster.queue("m", on: number).heldCount == 0) }
        #expect(cluster.run { (try? cluster.inSync("m", on: 2)) == [1, 3] })
    }

    @Test("when the power fails everywhere the last leader leads again, and its mirrors hold what it holds")
    func power() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(1)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.publish(6)
        #expect(cluster.run { client.confirmed.acks.count == 6 })
        cluster.crash(1)
        #expect(cluster.run(3_000) { cluster.mirrorLeader(of: "m") == 2 })
        let reader = try cluster.client(2)
        #expect(cluster.ask(reader, BasicGet(queue: "m", noAck: true)) == "basic.get-ok")
        cluster.run(100)
        for number in 2...3 { cluster.crash(number) }
        for number in 1...3 { try cluster.start(number) }
        #expect(cluster.settle())
        cluster.run(500)
        #expect(cluster.mirrorLeader(of: "m") == 2)
        #expect(try cluster.inSync("m", on: 1) == [3])
        #expect(try cluster.sequences("m", on: 3) == cluster.sequences("m", on: 2))
        #expect(try cluster.drain(cluster.client(1), "m") == (1..<6).map { "m\($0)" })
    }

    @Test("a mirror that goes while it is being said to be in sync is waited for until it is said not to be")
    func goneWhileJoining() throws {
        let (cluster, metadata, leader, mirror) = try apart()
        let client = try cluster.client(leader)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        try cluster.mirror(on: [leader, mirror])
        // The queue's leader learns of metadata changes 300 ms late.
        cluster.delay(metadata, to: leader, 300)
        #expect(cluster.run { (try? cluster.inSync("m", on: metadata)) == [mirror] })
        #expect(try cluster.inSync("m", on: leader) == [])
        cluster.cut(leader, mirror)
        client.publish(1)
        cluster.run(100)
        #expect(client.confirmed.acks.isEmpty)
        cluster.delay(metadata, to: leader, 0)
        #expect(cluster.run { client.confirmed.acks == [1] })
        #expect(try cluster.inSync("m", on: metadata) == [])
    }

    @Test("a mirror is said to be in sync only when it has what was confirmed without it")
    func joinsWithEverything() throws {
        let (cluster, metadata, leader, mirror) = try apart()
        let client = try cluster.client(leader)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.publish(1, as: "old")
        #expect(cluster.run { client.confirmed.acks == [1] })
        try cluster.mirror(on: [leader, mirror])
        #expect(cluster.run { (try? cluster.unsynchronised("m", on: leader)) == [mirror] })
        cluster.run(20)
        cluster.delay(leader, to: mirror, 200)
        client.publish(1, as: "new")
        #expect(cluster.run { client.confirmed.acks == [1, 2] })
        // Consume the message that the mirror lacks: now the mirror can be in sync.
        let consumer = try cluster.client(leader)
        #expect(cluster.ask(consumer, BasicGet(queue: "m")) == "basic.get-ok")
        consumer.send(BasicAck(deliveryTag: 1, multiple: false), 1)
        #expect(cluster.run { (try? cluster.inSync("m", on: metadata)) == [mirror] })
        cluster.crash(leader)
        #expect(cluster.run(3_000) { cluster.mirrorLeader(of: "m") == mirror })
        #expect(try cluster.drain(cluster.client(metadata), "m") == ["new0"])
    }

    /// A queue with messages and a new mirror whose node does not learn that it is one: its link to the metadata's leader
    /// is cut. The client publishes with confirms.
    private func unaware(messages: Int) throws -> (TestCluster, WireClient, metadata: Int, mirror: Int) {
        let (cluster, metadata, leader, mirror) = try apart()
        let client = try cluster.client(leader)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.publish(messages, as: "old")
        #expect(cluster.run { client.confirmed.acks.count == messages })
        cluster.cut(metadata, mirror)
        let definition: FieldTable = [
            "ha-mode": .string("nodes"), "ha-sync-mode": .string("automatic"),
            "ha-params": .array([leader, mirror].map { .string("warren\($0)@localhost") }),
        ]
        let policy = Policy(name: "ha", pattern: "^m", definition: definition)
        try cluster.change(metadata, .setPolicy(virtualHost: "/", policy))
        #expect(cluster.run { (try? cluster.unsynchronised("m", on: leader)) == [mirror] })
        cluster.run(200)
        return (cluster, client, metadata, mirror)
    }

    @Test("a mirror that has not answered yet holds up neither confirms nor deliveries", arguments: [0, 1])
    func unansweredBeginning(messages: Int) throws {
        let (cluster, client, metadata, mirror) = try unaware(messages: messages)
        client.publish(1, as: "new")
        #expect(cluster.run { client.confirmed.acks.count == messages + 1 })
        #expect(try cluster.inSync("m", on: metadata) == [])
        #expect(cluster.ask(client, BasicGet(queue: "m", noAck: true)) == "basic.get-ok")
        cluster.heal()
        #expect(cluster.run { (try? cluster.inSync("m", on: metadata)) == [mirror] })
    }

    @Test("confirms do not wait for ever for a mirror that does not learn of its new queue")
    func unawareOfNewQueue() throws {
        let cluster = try TestCluster()
        let metadata = try #require(cluster.leader)
        let others = cluster.numbers.filter { $0 != metadata }
        let leader = others[0]
        let mirror = others[1]
        try cluster.mirror(on: [leader, mirror])
        #expect(cluster.converge())
        cluster.cut(metadata, mirror)
        let client = try cluster.client(leader)
        #expect(cluster.ask(client, QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        #expect(try cluster.inSync("m", on: leader) == [mirror])
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.publish(1)
        #expect(cluster.run(15_000) { client.confirmed.acks == [1] })
        #expect(try cluster.inSync("m", on: metadata) == [])
        cluster.heal()
        #expect(cluster.ask(client, BasicGet(queue: "m", noAck: true)) == "basic.get-ok")
        #expect(cluster.run { (try? cluster.inSync("m", on: metadata)) == [mirror] })
    }

    @Test("publishers do not wait for a mirror that has never answered, however much they publish")
    func unansweredBacklog() throws {
        let (cluster, client, metadata, mirror) = try unaware(messages: 0)
        let body = String(repeating: "x", count: 100_000)
        let count = Limits.mirrorBacklogBytes / 100_000 * 5 / 4
        for _ in 0..<count {
            client.publish(body, to: "", key: "m", persistent: false, 1)
            cluster.run(1)
        }
        #expect(cluster.run { client.confirmed.acks.count == count })
        #expect(cluster.ask(client, QueuePurge(queue: "m")) == "queue.purge-ok")
        cluster.heal()
        #expect(cluster.run { (try? cluster.inSync("m", on: metadata)) == [mirror] })
    }

    @Test("a mirror that comes back without its data before the leader does not lead")
    func backWithoutData() throws {
        let cluster = try TestCluster(nodes: 5)
        let others = cluster.numbers.filter { $0 != cluster.leader }
        let leader = others[0]
        let mirror = others[1]
        try cluster.mirror(on: [leader, mirror])
        let client = try cluster.client(leader)
        #expect(cluster.ask(client, QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.publish(3)
        #expect(cluster.run { client.confirmed.acks.count == 3 })
        #expect(try cluster.inSync("m", on: leader) == [mirror])
        cluster.crash(leader)
        cluster.loseDisk(mirror)
        cluster.run(50)
        try cluster.start(mirror, isGone: true)
        cluster.run(500)
        try cluster.start(leader)
        #expect(cluster.converge())
        #expect(try cluster.drain(cluster.client(leader), "m") == ["m0", "m1", "m2"])
    }

    @Test("that a queue goes on without a mirror, and has it again, is on the timeline")
    func lostMirrorOnTimeline() throws {
        let cluster = try TestCluster.mirroring()
        try cluster.mirror(["ha-mode": .string("all")])
        #expect(cluster.run { (try? cluster.inSync("m", on: 1)) == [2, 3] })
        func events() -> [String] {
            cluster.recorders[0].reading(from: Instant(nanoseconds: 0), to: cluster.now).events.map(\.event)
                .filter { $0.queue == "m" }.map { "\($0.kind.rawValue) \($0.node)" }
        }
        let before = events()
        cluster.crash(3)
        #expect(cluster.run { (try? cluster.inSync("m", on: 1)) == [2] })
        #expect(events().dropFirst(before.count) == ["mirror_lost warren3@localhost"])
        try cluster.start(3)
        #expect(cluster.run { (try? cluster.inSync("m", on: 1)) == [2, 3] })
        #expect(events().last == "caught_up warren3@localhost")
        // A mirror that a policy removes is not reported as lost.
        try cluster.mirror(on: [1, 2])
        #expect(cluster.run { (try? cluster.inSync("m", on: 1)) == [2] })
        #expect(events().last == "caught_up warren3@localhost")
    }

    @Test("a mirror that is sent what its leader had before a restart has it on its own disk")
    func copiedAfterRestart() throws {
        let cluster = try TestCluster()
        let client = try cluster.client(1)
        #expect(cluster.ask(client, QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        client.publish(2)
        cluster.run(50)
        cluster.crash(1)
        try cluster.start(1)
        #expect(cluster.settle())
        try cluster.mirror(["ha-mode": .string("all"), "ha-sync-mode": .string("automatic")])
        #expect(cluster.run { (try? cluster.inSync("m", on: 2)) == [2, 3] })
        cluster.crash(1)
        #expect(cluster.run(3_000) { cluster.mirrorLeader(of: "m") == 2 })
        for number in 2...3 { cluster.crash(number) }
        for number in 1...3 { try cluster.start(number) }
        #expect(cluster.settle())
        #expect(cluster.mirrorLeader(of: "m") == 2)
        #expect(try cluster.drain(cluster.client(3), "m") == ["m0", "m1"])
    }

    @Test("a write that a slow disk finishes after a failover does not count for the new leader")
    func slowDiskDuringFailover() throws {
        // With five nodes, the others can promote a mirror without the slow one.
        let cluster = try TestCluster(nodes: 5)
        // Node 2 first opens one session for another queue. Its next session, with node 3, then has the same number as
        // the one that node 1 has with node 3.
        try cluster.mirror(on: [2, 4])
        #expect(cluster.ask(try cluster.client(2), QueueDeclare(queue: "more", durable: true)) == "queue.declare-ok")
        #expect(cluster.settle())
        let placement: FieldTable = [
            "ha-mode": .string("nodes"), "ha-params": .array((1...3).map { .string("warren\($0)@localhost") }),
        ]
        let policy = Policy(name: "own", pattern: "^m$", priority: 1, definition: placement)
        try cluster.change(1, .setPolicy(virtualHost: "/", policy))
        let oldClient = try cluster.client(1)
        #expect(cluster.ask(oldClient, QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        #expect(cluster.settle())

        cluster.stalledDisk = 3
        oldClient.publish(20)
        cluster.run(20)
        cluster.crash(1)
        #expect(cluster.run { (try? cluster.queue("m", on: 2).home?.node) == 2 })
        cluster.run(50)
        cluster.stalledDisk = nil
        cluster.run(200)
        #expect(try cluster.inSync("m", on: 2) == [3])

        let client = try cluster.client(2)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.forgetFrames()
        cluster.stalledDisk = 3
        client.publish(1)
        cluster.run(50)
        #expect(client.confirmed.acks.isEmpty)
        cluster.stalledDisk = nil
        #expect(cluster.run(50) { client.confirmed.acks == [1] })
    }

    @Test("what does not survive a node survives in a mirror")
    func transient() throws {
        let cluster = try TestCluster.mirroring(durable: false)
        let client = try cluster.client(1)
        client.publish(3, persistent: false)
        cluster.run(30)
        cluster.crash(1)
        #expect(cluster.run(3_000) { cluster.mirrorLeader(of: "m") == 2 })
        try cluster.start(1)
        #expect(cluster.settle())
        #expect(try cluster.drain(cluster.client(1), "m") == ["m0", "m1", "m2"])
        cluster.crash(2)
        cluster.crash(3)
        for number in 2...3 { try cluster.start(number) }
        cluster.run(2_500)
        // If node 1 was in sync, the queue lives on; otherwise it was deleted. All nodes must agree.
        #expect(cluster.settle())
        let names = try (1...3).map { try cluster.queues($0)["m"] }
        #expect(Set(names).count == 1)
    }

    @Test("a consumer that does not want to outlive the leader is told that it has ended")
    func cancelled() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(3)
        let wish: FieldTable = ["x-cancel-on-ha-failover": .boolean(true)]
        #expect(cluster.ask(client, BasicConsume(queue: "m", consumerTag: "c", arguments: wish)) == "basic.consume-ok")
        cluster.crash(1)
        #expect(cluster.run(100) { client.names.contains("basic.cancel") })
    }

    @Test(
        "a leader that is alone with its node hears that it does not lead any more, and serves nobody with what it has")
    func deposed() throws {
        let cluster = try TestCluster.mirroring()
        let local = try cluster.client(1)
        let far = try cluster.client(3)
        for client in [local, far] {
            #expect(cluster.ask(client, BasicQos(prefetchCount: 1)) == "basic.qos-ok")
            #expect(cluster.ask(client, BasicConsume(queue: "m", consumerTag: "c")) == "basic.consume-ok")
        }
        local.publish(4)
        #expect(cluster.run { local.deliveries.count == 1 && far.deliveries.count == 1 })
        // The policy moves the queue away from node 1, which keeps running.
        try cluster.mirror(on: [2, 3])
        #expect(cluster.run(3_000) { cluster.mirrorLeader(of: "m") == 2 })
        cluster.run(200)
        for client in [local, far] { client.send(BasicAck(deliveryTag: client.deliveries[0].deliveryTag), 1) }
        var bodies: Set<String> = []
        for _ in 0..<20 {
            cluster.run(50)
            for client in [local, far] {
                bodies.formUnion(client.bodies)
                for delivery in client.deliveries where delivery.deliveryTag > 1 {
                    client.send(BasicAck(deliveryTag: delivery.deliveryTag), 1)
                }
                #expect(!client.names.contains("channel.close") && !client.names.contains("basic.cancel"))
                client.forgetFrames()
            }
        }
        #expect(bodies == ["m0", "m1", "m2", "m3"])
        for number in 1...3 {
            let queue = try cluster.queue("m", on: number)
            #expect(queue.storedReadyCount == 0 && queue.unackedCount == 0 && queue.relayedUnacked == 0)
        }
    }
}
