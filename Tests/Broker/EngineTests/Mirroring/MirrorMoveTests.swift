import Testing
import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

@Suite("Mirrored queues whose leader changes while all nodes run")
struct MirrorMoveTests {
    /// A cluster whose queue "m" is led by `old`. The next leader also leads the metadata, so `far` hears of the change
    /// even while `old` is slow.
    private func cluster() throws -> (TestCluster, old: Int, next: Int, far: Int) {
        let cluster = try TestCluster()
        let next = try #require(cluster.leader)
        let others = cluster.numbers.filter { $0 != next }
        try cluster.mirror(["ha-mode": .string("all")])
        let owner = try cluster.client(others[0])
        #expect(cluster.ask(owner, QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        #expect(cluster.settle())
        return (cluster, others[0], next, others[1])
    }

    /// Makes a mirror the leader, and waits until another node knows it.
    private func promote(_ next: Int, in cluster: TestCluster, knownTo far: Int) throws {
        try cluster.promote(next, through: next)
        #expect(cluster.run { (try? cluster.queue("m", on: far).home?.node) == UInt32(next) })
    }

    @Test("a consumer that starts meanwhile gets messages from the next leader")
    func starts() throws {
        let (cluster, old, next, far) = try cluster()
        let consumer = try cluster.client(far)
        cluster.delay(old, to: far, 300)
        consumer.send(BasicConsume(queue: "m", consumerTag: "c"), 1)
        cluster.run(10)
        try promote(next, in: cluster, knownTo: far)
        #expect(consumer.names.isEmpty)
        #expect(cluster.run { consumer.names == ["basic.consume-ok"] })
        try cluster.client(next).publish(1)
        #expect(cluster.run { consumer.bodies == ["m0"] })
    }

    @Test("a consumer that asks the old leader, because its node does not know the next one yet, gets messages")
    func asksTheOldLeader() throws {
        let (cluster, old, next, far) = try cluster()
        let consumer = try cluster.client(far)
        cluster.delay(next, to: far, 300)
        try promote(next, in: cluster, knownTo: old)
        #expect(cluster.ask(consumer, BasicConsume(queue: "m", consumerTag: "c")) == "basic.consume-ok")
        try cluster.client(next).publish(1)
        #expect(cluster.run { consumer.bodies == ["m0"] })
    }

    @Test("a request that the old leader turns away is answered although the client's own node leads by then")
    func comesHome() throws {
        let (cluster, old, other, next) = try cluster()
        let client = try cluster.client(next)
        // The old leader's answer arrives after the news.
        cluster.delay(other, to: next, 300)
        cluster.delay(old, to: next, 600)
        try promote(next, in: cluster, knownTo: old)
        #expect(cluster.ask(client, BasicGet(queue: "m")) == "basic.get-empty")
    }

    @Test("a deletion is answered although the leader crashes before its answer arrives")
    func deleted() throws {
        let (cluster, old, _, far) = try cluster()
        let node = try cluster.node(far)
        let client = try cluster.client(far)
        cluster.delay(old, to: far, 300)
        client.send(QueueDelete(queue: "m"), 1)
        #expect(cluster.run { node.topology.virtualHosts["/"]?.queuesByName["m"] == nil })
        #expect(client.names.isEmpty)
        cluster.crash(old)
        #expect(cluster.run { client.names == ["queue.delete-ok"] })
    }

    @Test("a message that the control plane publishes to the old leader is not reported as routed")
    func publishedToTheOldLeader() throws {
        let (cluster, old, next, far) = try cluster()
        cluster.delay(next, to: far, 300)
        try promote(next, in: cluster, knownTo: old)
        let message = try EncodedMessage(
            OutgoingMessage(routingKey: "m", payload: [1]), exchange: "", about: "the exchange")
        var results: [Result<Bool, EndpointError>] = []
        try cluster.node(far).publish(message, vhost: "/", exchange: "", about: "the exchange") { results.append($0) }
        cluster.run { !results.isEmpty }
        #expect(results == [.failure(.refused("the exchange", reason: ProtocolException.queueIsFull.explanation))])
    }

    @Test("a consumer that starts while the lead goes away and comes back gets messages")
    func awayAndBack() throws {
        let (cluster, old, next, far) = try cluster()
        let consumer = try cluster.client(far)
        cluster.delay(old, to: far, 1_000)
        consumer.send(BasicConsume(queue: "m", consumerTag: "c"), 1)
        cluster.run(10)
        try promote(next, in: cluster, knownTo: far)
        #expect(cluster.run { (try? cluster.inSync("m", on: next).contains(old)) == true })
        try promote(old, in: cluster, knownTo: far)
        #expect(consumer.names.isEmpty)
        #expect(cluster.run { consumer.names == ["basic.consume-ok"] })
        try cluster.client(old).publish(1)
        #expect(cluster.run { consumer.bodies == ["m0"] })
    }

    @Test("messages on their way to a consumer with automatic acknowledgement arrive")
    func automatic() throws {
        let (cluster, old, next, far) = try cluster()
        let consumer = try cluster.client(far)
        #expect(
            cluster.ask(consumer, BasicConsume(queue: "m", consumerTag: "c", noAck: true)) == "basic.consume-ok")
        cluster.delay(old, to: far, 300)
        try cluster.client(old).publish(5)
        cluster.run(20)
        try promote(next, in: cluster, knownTo: far)
        #expect(consumer.bodies.isEmpty)
        #expect(cluster.run { consumer.bodies == (0..<5).map { "m\($0)" } })
    }

    @Test("messages on their way to a consumer in transaction mode do not close its channel")
    func transactional() throws {
        let (cluster, old, next, far) = try cluster()
        let consumer = try cluster.client(far)
        #expect(cluster.ask(consumer, TxSelect()) == "tx.select-ok")
        #expect(cluster.ask(consumer, BasicConsume(queue: "m", consumerTag: "c")) == "basic.consume-ok")
        cluster.delay(old, to: far, 300)
        try cluster.client(old).publish(5)
        cluster.run(20)
        try promote(next, in: cluster, knownTo: far)
        cluster.run(1_500)
        #expect(!consumer.names.contains("channel.close"))
        #expect(consumer.bodies == (0..<5).map { "m\($0)" })
    }

    @Test("a consumer that is cancelled while it moves can start again at once under the same tag")
    func cancelled() throws {
        let (cluster, _, next, far) = try cluster()
        let client = try cluster.client(far)
        #expect(cluster.ask(client, BasicConsume(queue: "m", consumerTag: "c")) == "basic.consume-ok")
        try promote(next, in: cluster, knownTo: far)
        client.forgetFrames()
        client.send(BasicCancel(consumerTag: "c"), 1)
        client.send(BasicConsume(queue: "m", consumerTag: "c"), 1)
        #expect(cluster.run { client.names == ["basic.cancel-ok", "basic.consume-ok"] }, "\(client.names)")
        try cluster.client(next).publish(1)
        #expect(cluster.run { client.bodies == ["m0"] })
    }

    @Test("a message that a client gets while a long body goes out comes from the next leader, which forgets it then")
    func got() throws {
        let (cluster, old, next, far) = try cluster()
        let client = try WireClient(cluster.node(old), opening: Array(1...302))
        #expect(cluster.ask(client, QueueDeclare(queue: "long")) == "queue.declare-ok")
        #expect(cluster.ask(client, BasicConsume(queue: "long", noAck: true)) == "basic.consume-ok")
        client.publish(1)
        cluster.run(50)
        client.stopTaking()
        // One tick does not carry out so many requests: the long body begins before the message is got.
        for channel: UInt16 in 3...302 { client.send(QueueDeclare(queue: "long", passive: true), channel) }
        client.send(BasicGet(queue: "m"), 1)
        client.publish([UInt8](repeating: 7, count: 1_000_000), to: "long", 2)
        client.tick()
        try promote(next, in: cluster, knownTo: far)
        cluster.run(50)
        client.drainTransport()
        #expect(cluster.run { client.bodies.last == "m0" })
        client.send(BasicAck(deliveryTag: 2), 1)
        cluster.run(50)
        for number in [old, next] {
            let queue = try cluster.queue("m", on: number)
            #expect(queue.storedReadyCount == 0 && queue.unackedCount == 0 && queue.relayedUnacked == 0)
        }
    }

    @Test("a leader that learns of its lead from a snapshot, before its mirror knows of it, is followed by the mirror")
    func leadsBySnapshot() throws {
        let cluster = try TestCluster()
        let old = try #require(cluster.leader)
        let others = cluster.numbers.filter { $0 != old }
        let next = others[0]
        let mirror = others[1]
        try cluster.mirror(["ha-mode": .string("all")])
        #expect(cluster.ask(try cluster.client(old), QueueDeclare(queue: "m", durable: true)) == "queue.declare-ok")
        #expect(cluster.settle())
        cluster.delay(old, to: next, 300)
        cluster.delay(old, to: mirror, 600)
        try cluster.promote(next, through: old)
        #expect(cluster.run { (try? cluster.queue("m", on: old).home?.node) == UInt32(next) })
        #expect(try cluster.queue("m", on: mirror).home?.node == UInt32(old))
        let source = try cluster.node(old)
        let snapshot = MetadataSnapshot(
            index: source.topology.index, applied: try #require(source.cluster).metadata.applied,
            changes: source.wholeTopology, mirrorings: source.allMirrorings)
        try cluster.node(next).install(snapshot)
        let client = try cluster.client(next)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.publish(1)
        #expect(cluster.run { client.confirmed.acks == [1] })
        #expect(try cluster.sequences("m", on: mirror).count == 1)
    }

    @Test("a message that a client holds does not return if another client has acknowledged it since")
    func heldForLong() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(1)
        client.publish(1)
        #expect(cluster.ask(client, BasicGet(queue: "m")) == "basic.get-ok")
        cluster.run(50)
        func move(to node: Int) throws {
            try cluster.mirror(on: [node])
            #expect(cluster.run { cluster.mirrorLeader(of: "m") == node })
        }
        try move(to: 2)
        #expect(try cluster.drain(cluster.client(2), "m") == ["m0"])
        cluster.run(50)
        // Node 1 leads for the third time in the end.
        for node in [1, 2, 1] { try move(to: node) }
        client.connection.transportClosed()
        cluster.run(50)
        #expect(cluster.ask(try cluster.client(1), BasicGet(queue: "m")) == "basic.get-empty")
    }

    @Test("a message that another client has acknowledged does not return when an earlier leader compacts its journal")
    func heldWhileCompacted() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(1)
        client.publish(1)
        #expect(cluster.ask(client, BasicGet(queue: "m")) == "basic.get-ok")
        cluster.run(50)
        try cluster.mirror(on: [2])
        #expect(cluster.run { cluster.mirrorLeader(of: "m") == 2 })
        #expect(try cluster.drain(cluster.client(2), "m") == ["m0"])
        // Node 1 joins as an empty mirror.
        try cluster.mirror(on: [1, 2])
        #expect(cluster.run { (try? cluster.inSync("m", on: 2)) == [1] })
        #expect(cluster.ask(client, QueueDeclare(queue: "other", durable: true)) == "queue.declare-ok")
        // Each fills a segment: the one with the held message is written again.
        for _ in 1...2 {
            client.publish(String(repeating: "x", count: 30_000), to: "", key: "other", persistent: true, 1)
            cluster.run(20)
        }
        try cluster.node(1).store.space.compact(always: true)
        cluster.run(100)
        for number in 1...2 { cluster.crash(number) }
        try cluster.start(1)
        #expect(cluster.run { cluster.mirrorLeader(of: "m") == 1 })
        #expect(cluster.ask(try cluster.client(3), BasicGet(queue: "m")) == "basic.get-empty")
    }
}
