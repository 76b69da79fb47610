import Testing
import WarrenAMQP
import WarrenJournal
import WarrenRaft

@testable import WarrenEngine

@Suite("Quorum queues when something goes wrong")
struct QuorumFailureTests {
    private func cluster(_ more: [(String, FieldValue)] = [], nodes: Int = 3) throws -> TestCluster {
        let cluster = try TestCluster(nodes: nodes)
        let client = try cluster.client(1)
        var arguments: FieldTable = ["x-queue-type": .string("quorum")]
        for (name, value) in more { arguments[name] = value }
        #expect(
            cluster.ask(client, QueueDeclare(queue: "q", durable: true, arguments: arguments)) == "queue.declare-ok")
        #expect(cluster.converge())
        #expect(cluster.run { cluster.leader(of: "q") == 1 })
        return cluster
    }

    private func publisher(_ cluster: TestCluster, _ number: Int) throws -> WireClient {
        let client = try cluster.client(number)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.forgetFrames()
        return client
    }

    @Test("a consumer without prefetch on another node gets every message, however many wait")
    func long() throws {
        let cluster = try cluster()
        let publisher = try publisher(cluster, 1)
        // More bytes than the leader sends at once, then more messages than it sends again at once.
        let count = 40 + 3 * Limits.quorumResumed
        for number in 1...count {
            publisher.publish(
                number <= 40 ? String(repeating: "x", count: 120_000) : "m\(number)", to: "", key: "q",
                persistent: true, 1)
            if number % 40 == 0 { cluster.run(5) }
        }
        #expect(cluster.run { publisher.confirmedUpTo == UInt64(count) })
        let consumer = try cluster.client(2)
        #expect(cluster.ask(consumer, BasicConsume(queue: "q", consumerTag: "c", noAck: false)) == "basic.consume-ok")
        #expect(cluster.run { consumer.bodies.count == count })
        #expect(consumer.bodies.last == "m\(count)")
    }

    @Test("publishes that wait for slow disks are written once, however long they wait", arguments: [1, 2])
    func slowDisks(_ node: Int) throws {
        let cluster = try cluster()
        let publisher = try publisher(cluster, node)
        cluster.isSyncDue = { false }
        for number in 1...5 { publisher.publish("m\(number)", to: "", key: "q", persistent: true, 1) }
        cluster.run(50)
        let pendingBytes = { cluster.members.map { $0.node?.store.journal.pendingBytes } }
        let before = pendingBytes()
        // Longer than a node waits before it sends its commands again.
        cluster.run(1_000)
        #expect(pendingBytes() == before)
        cluster.isSyncDue = { true }
        #expect(cluster.run { publisher.confirmedUpTo == 5 })
        #expect(cluster.run { cluster.members.allSatisfy { $0.member("q")?.machine.readyCount == 5 } })
    }

    @Test("messages that come at the same moment go to the leader in parts, which fit into a frame")
    func parts() throws {
        let cluster = try cluster()
        let publisher = try publisher(cluster, 2)
        let body = String(repeating: "x", count: 120_000)
        for _ in 1...20 { publisher.publish(body, to: "", key: "q", persistent: true, 1) }
        #expect(cluster.run { publisher.confirmedUpTo == 20 })
        let log = try #require(cluster.members[0].member("q")).replica.group
        let sizes = (1...log.lastPosition.index).compactMap { log.entry(at: $0)?.payload.bytes.count }
        #expect(sizes.reduce(0, +) > 2_400_000)
        #expect(sizes.allSatisfy { $0 < QuorumBatch.fullBytes + 130_000 })
    }

    @Test("a consumer goes on although its node was taken for dead, and is back before the others know")
    func buriedLate() throws {
        let cluster = try cluster()
        let publisher = try publisher(cluster, 1)
        let consumer = try cluster.client(2)
        #expect(cluster.ask(consumer, BasicConsume(queue: "q", consumerTag: "c")) == "basic.consume-ok")
        // The leader's entry about node 2 waits for the disks.
        cluster.isSyncDue = { false }
        cluster.cut(1, 2)
        cluster.run(20)
        cluster.heal()
        cluster.run(200)
        cluster.isSyncDue = { true }
        cluster.run(50)
        publisher.publish("m", to: "", key: "q", persistent: true, 1)
        #expect(cluster.run { consumer.bodies == ["m"] })
    }

    @Test("a consumer on a node without a member of the queue goes on after the link to the leader was cut")
    func cutOffWithoutMember() throws {
        let cluster = try cluster([("x-quorum-initial-group-size", .int32(3))], nodes: 5)
        let far = try #require(cluster.numbers.first { cluster.members[$0 - 1].member("q") == nil })
        let publisher = try publisher(cluster, 1)
        let consumer = try cluster.client(far)
        #expect(cluster.ask(consumer, BasicConsume(queue: "q", consumerTag: "c")) == "basic.consume-ok")
        for round in 1...3 {
            cluster.cut(1, far)
            #expect(cluster.run { cluster.members[0].member("q")?.machine.consumerCount == 0 })
            cluster.heal()
            publisher.publish("m\(round)", to: "", key: "q", persistent: true, 1)
            #expect(cluster.run { consumer.bodies.count == round })
            consumer.send(BasicAck(deliveryTag: UInt64(round)), 1)
            cluster.run(50)
        }
        #expect(consumer.bodies == ["m1", "m2", "m3"])
    }

    @Test("a consumer on a node without a member gets a message although the leader goes before it has delivered it")
    func leaderIsRemoved() throws {
        let cluster = try cluster([("x-quorum-initial-group-size", .int32(3))], nodes: 5)
        let far = try #require(cluster.numbers.first { cluster.members[$0 - 1].member("q") == nil })
        let publisher = try publisher(cluster, 1)
        let consumer = try cluster.client(far)
        #expect(cluster.ask(consumer, BasicConsume(queue: "q", consumerTag: "c")) == "basic.consume-ok")
        let leader = try #require(cluster.members[0].member("q"))
        // The leader applies nothing for now, as while it writes a snapshot.
        leader.replica.group.setApplyingHeld(true)
        publisher.publish("m", to: "", key: "q", persistent: true, 1)
        #expect(cluster.run { leader.replica.group.commitIndex > leader.replica.group.appliedIndex })
        try leader.removeReplica(on: 1)
        #expect(cluster.run { cluster.leader(of: "q").map { $0 != 1 } ?? false })
        leader.replica.group.setApplyingHeld(false)
        leader.replica.wake()
        #expect(cluster.run { consumer.bodies == ["m"] })
        #expect(cluster.run { publisher.confirmedUpTo == 1 })
        #expect(cluster.members[0].member("q") == nil)
    }

    @Test("a declaration is answered although the link to the leader breaks before the answer has come")
    func answerForgotten() throws {
        let cluster = try cluster()
        let client = try cluster.client(2)
        // The leader forgets its answers to a node that is down only if the node had consumers.
        #expect(cluster.ask(client, BasicConsume(queue: "q", consumerTag: "c")) == "basic.consume-ok")
        client.forgetFrames()
        cluster.delay(1, to: 2, 300)
        client.send(QueueDeclare(queue: "q", passive: true), 1)
        cluster.run(100)
        #expect(client.names.isEmpty)
        cluster.cut(1, 2)
        #expect(cluster.run { cluster.members[0].member("q")?.machine.consumerCount == 0 })
        cluster.delay(1, to: 2, 0)
        cluster.heal()
        #expect(cluster.run { !client.names.isEmpty })
        #expect(client.names == ["queue.declare-ok"])
    }

    @Test("the first delivery comes although the leader has crashed with it")
    func firstDelivery() throws {
        let cluster = try cluster()
        let publisher = try publisher(cluster, 1)
        for number in 1...3 { publisher.publish("m\(number)", to: "", key: "q", persistent: true, 1) }
        #expect(cluster.run { publisher.confirmedUpTo == 3 })
        let consumer = try cluster.client(2)
        #expect(cluster.ask(consumer, BasicQos(prefetchCount: 1)) == "basic.qos-ok")
        consumer.forgetFrames()
        cluster.delay(1, to: 2, 300)
        consumer.send(BasicConsume(queue: "q", consumerTag: "c"), 1)
        #expect(cluster.run(200) { cluster.members[2].member("q")?.machine.unackedCount == 1 })
        #expect(consumer.names.isEmpty)
        cluster.crash(1)
        #expect(cluster.run { consumer.bodies == ["m1"] })
    }

    @Test("deliveries that were lost with the leader come, although the client publishes when the next leader is found")
    func publishMeanwhile() throws {
        let cluster = try cluster()
        let publisher = try publisher(cluster, 1)
        let consumer = try cluster.client(2)
        #expect(cluster.ask(consumer, BasicQos(prefetchCount: 2)) == "basic.qos-ok")
        #expect(cluster.ask(consumer, BasicConsume(queue: "q", consumerTag: "c")) == "basic.consume-ok")
        cluster.delay(1, to: 2, 300)
        for number in 1...2 { publisher.publish("m\(number)", to: "", key: "q", persistent: true, 1) }
        #expect(cluster.run(200) { cluster.members[2].member("q")?.machine.unackedCount == 2 })
        cluster.crash(1)
        #expect(cluster.run { cluster.members[2].member("q")?.replica.isLeader == true })
        // The publish and the new leader's first message are handled in the same tick.
        #expect(cluster.members[1].member("q")?.leader == nil)
        consumer.publish("next", to: "", key: "q", persistent: true, 1)
        #expect(cluster.run { consumer.bodies == ["m1", "m2"] })
    }

    @Test("deliveries that were lost with a link come, although confirms keep coming")
    func confirmsMeanwhile() throws {
        let cluster = try cluster()
        let other = try publisher(cluster, 1)
        let client = try publisher(cluster, 2)
        #expect(cluster.ask(client, BasicQos(prefetchCount: 2)) == "basic.qos-ok")
        #expect(cluster.ask(client, BasicConsume(queue: "q", consumerTag: "c")) == "basic.consume-ok")
        cluster.silence(2)
        for number in 1...2 { other.publish("m\(number)", to: "", key: "q", persistent: true, 1) }
        #expect(cluster.run(100) { other.confirmedUpTo == 2 })
        cluster.heal()
        let queue = try #require(cluster.queue("q", on: 2).quorum)
        let publish = { client.publish("more", to: "", key: "q", persistent: true, 1) }
        #expect(
            cluster.run {
                publish()
                return client.confirmedUpTo > 20
            })
        #expect(client.bodies.isEmpty)
        // The next confirm comes before the node's next tick.
        queue.peerUp(1)
        #expect(
            cluster.run(200) {
                publish()
                return client.bodies == ["m1", "m2"]
            })
    }

    @Test("the delivery limit does not count what has reached no client, nor the failures of nodes")
    func unseen() throws {
        let cluster = try cluster([("x-delivery-limit", .int32(1))])
        let publisher = try publisher(cluster, 1)
        for number in 1...5 { publisher.publish("m\(number)", to: "", key: "q", persistent: true, 1) }
        #expect(cluster.run { publisher.confirmedUpTo == 5 })
        let counts = { cluster.members[0].member("q").map { [$0.machine.readyCount, $0.machine.unackedCount] } }
        for node in 1...3 {
            let consumer = try cluster.client(node)
            consumer.fillTransport()
            consumer.send(BasicConsume(queue: "q", consumerTag: "c"), 1)
            #expect(cluster.run { counts() == [0, 5] })
            consumer.connection.transportClosed()
            #expect(cluster.run { counts() == [5, 0] })
        }
        let unlucky = try cluster.client(2)
        #expect(cluster.ask(unlucky, BasicConsume(queue: "q", consumerTag: "c")) == "basic.consume-ok")
        for _ in 1...3 {
            #expect(cluster.run { counts() == [0, 5] })
            cluster.cut(1, 2)
            #expect(cluster.run { counts() == [5, 0] })
            cluster.heal()
        }
        #expect(cluster.run { counts() == [0, 5] })
    }

    @Test("the delivery limit does not count the crashes of a node, however soon its clients are back")
    func soonBack() throws {
        var disk = CrashingDisk()
        for start in 1...4 {
            let node = try disk.start { $0.incarnation = UInt64(start) }.node
            let client = try WireClient(node, opening: [1])
            let arguments: FieldTable = ["x-queue-type": .string("quorum"), "x-delivery-limit": .int32(1)]
            client.send(QueueDeclare(queue: "q", durable: true, arguments: arguments), 1)
            if start == 1 { client.publish("m", to: "", key: "q", persistent: true, 1) }
            client.send(BasicConsume(queue: "q", consumerTag: "c"), 1)
            client.settle(disk)
            #expect(client.bodies == ["m"], "start \(start)")
            disk = disk.afterCrash()
        }
    }

    @Test("a delivery limit of -1 is none")
    func endless() throws {
        let cluster = try cluster([("x-delivery-limit", .int32(-1))])
        let client = try publisher(cluster, 2)
        client.publish("m", to: "", key: "q", persistent: true, 1)
        #expect(cluster.run { client.confirmedUpTo == 1 })
        for tag in 1...5 as ClosedRange<UInt64> {
            #expect(cluster.ask(client, BasicGet(queue: "q")) == "basic.get-ok")
            client.send(BasicReject(deliveryTag: tag, requeue: true), 1)
        }
        #expect(cluster.ask(client, BasicGet(queue: "q")) == "basic.get-ok")
    }

    @Test("what a client refuses, gets and settles survives the power loss of all nodes")
    func powerLoss() throws {
        let cluster = try cluster()
        let publisher = try publisher(cluster, 2)
        for number in 1...10 { publisher.publish("m\(number)", to: "", key: "q", persistent: false, 1) }
        #expect(cluster.run { publisher.confirmedUpTo == 10 })
        let consumer = try cluster.client(3)
        #expect(cluster.ask(consumer, BasicConsume(queue: "q", consumerTag: "c")) == "basic.consume-ok")
        #expect(cluster.run { consumer.bodies.count == 10 })
        consumer.send(BasicAck(deliveryTag: 4, multiple: true), 1)
        #expect(cluster.run { cluster.members.allSatisfy { $0.member("q")?.machine.unackedCount == 6 } })
        // The confirm of a later publish proves that the acknowledgement is durable.
        publisher.publish("last", to: "", key: "q", persistent: false, 1)
        #expect(cluster.run { publisher.confirmedUpTo == 11 })
        for number in 1...3 { cluster.crash(number, torn: number * 100) }
        for number in 1...3 { try cluster.start(number) }
        #expect(cluster.converge())
        let other = try cluster.client(1)
        #expect(cluster.ask(other, BasicConsume(queue: "q", consumerTag: "c")) == "basic.consume-ok")
        // The messages that the crashed node's consumer held are redelivered first, in order.
        #expect(cluster.run { other.bodies.count == 7 })
        #expect(other.bodies == (5...10).map { "m\($0)" } + ["last"])
        #expect(other.redelivered.prefix(6).allSatisfy { $0 })
    }

    @Test("that a publish was refused is not forgotten before its node knows, whatever is asked of the queue meanwhile")
    func refusalLost() throws {
        let cluster = try cluster([("x-max-length", .int32(1)), ("x-overflow", .string("reject-publish"))])
        let publisher = try publisher(cluster, 2)
        publisher.publish("taken", to: "", key: "q", persistent: true, 1)
        #expect(cluster.run { publisher.confirmed.acks == [1] })
        cluster.delay(1, to: 2, 300)
        publisher.publish("refused", to: "", key: "q", persistent: true, 1)
        cluster.run(5)
        publisher.send(BasicConsume(queue: "q", consumerTag: "c"), 1)
        cluster.run(100)
        // Cutting the link loses the leader's answers.
        cluster.cut(1, 2)
        cluster.delay(1, to: 2, 0)
        cluster.heal()
        #expect(cluster.run { publisher.confirmed.nacks == [2] })
        #expect(publisher.confirmed.acks == [1])
    }

    @Test("two publishes that were refused are both refused when their answers were lost, one command after the other")
    func refusalsLost() throws {
        let cluster = try cluster([("x-max-length", .int32(1)), ("x-overflow", .string("reject-publish"))])
        let publisher = try publisher(cluster, 2)
        publisher.publish("taken", to: "", key: "q", persistent: true, 1)
        #expect(cluster.run { publisher.confirmed.acks == [1] })
        cluster.delay(1, to: 2, 300)
        for body in ["refused", "refused as well"] {
            publisher.publish(body, to: "", key: "q", persistent: true, 1)
            cluster.run(50)
        }
        cluster.cut(1, 2)
        cluster.delay(1, to: 2, 0)
        cluster.heal()
        #expect(cluster.run { publisher.confirmed.nacks == [2, 3] })
        #expect(publisher.confirmed.acks == [1])
    }

    @Test("a node without a member of the queue finds who leads it at once, again and again")
    func withoutMember() throws {
        let cluster = try cluster([("x-quorum-initial-group-size", .int32(3))], nodes: 7)
        let far = try #require(cluster.numbers.first { cluster.members[$0 - 1].member("q") == nil })
        let publisher = try publisher(cluster, far)
        for number in 1...10 {
            publisher.publish("m\(number)", to: "", key: "q", persistent: true, 1)
            #expect(cluster.run(60) { publisher.confirmedUpTo == UInt64(number) }, "publish \(number)")
            // Wait longer than the node's timeout for an answer.
            cluster.run(400)
        }
    }

    @Test(
        "a node that is cut off from the leader alone: its publishes wait, and go through once when it is whole again")
    func oneLink() throws {
        let cluster = try cluster()
        let publisher = try publisher(cluster, 2)
        let consumer = try cluster.client(2)
        #expect(cluster.ask(consumer, BasicQos(prefetchCount: 2)) == "basic.qos-ok")
        #expect(cluster.ask(consumer, BasicConsume(queue: "q", consumerTag: "c")) == "basic.consume-ok")
        for number in 1...5 { publisher.publish("m\(number)", to: "", key: "q", persistent: true, 1) }
        #expect(cluster.run { publisher.confirmedUpTo == 5 && consumer.bodies.count == 2 })
        cluster.cut(1, 2)
        for number in 6...9 { publisher.publish("m\(number)", to: "", key: "q", persistent: true, 1) }
        cluster.run(800)
        cluster.heal()
        #expect(cluster.run { publisher.confirmedUpTo == 9 })
        #expect(publisher.closing == nil)
        // The leader requeued the consumer's messages while node 2 was cut off. The consumer continues as a new one.
        var acked = consumer.bodies.count
        #expect(
            cluster.run {
                while acked < consumer.bodies.count {
                    acked += 1
                    consumer.send(BasicAck(deliveryTag: UInt64(acked), multiple: false), 1)
                }
                return Set(consumer.bodies).count == 9
                    && cluster.members.allSatisfy { $0.member("q")?.machine.readyCount == 0 }
            })
        #expect(cluster.run { cluster.members.allSatisfy { $0.member("q")?.machine.unackedCount == 0 } })
    }

    @Test("a client that goes gives back what it held, whatever node it used", arguments: 1...3)
    func clientGoes(_ node: Int) throws {
        let cluster = try cluster()
        let publisher = try publisher(cluster, 1)
        for number in 1...6 { publisher.publish("m\(number)", to: "", key: "q", persistent: true, 1) }
        let consumer = try cluster.client(node)
        #expect(cluster.ask(consumer, BasicConsume(queue: "q", consumerTag: "c")) == "basic.consume-ok")
        #expect(cluster.run { consumer.bodies.count == 6 })
        consumer.connection.transportClosed()
        #expect(cluster.run { cluster.members.allSatisfy { $0.member("q")?.machine.readyCount == 6 } })
        let getter = try cluster.client(node % 3 + 1)
        #expect(cluster.ask(getter, BasicGet(queue: "q")) == "basic.get-ok")
        #expect(getter.bodies == ["m1"])
        #expect(cluster.ask(getter, BasicCancel(consumerTag: "none")) == "basic.cancel-ok")
        getter.send(BasicNack(deliveryTag: 1, multiple: false, requeue: false), 1)
        #expect(cluster.run { cluster.members.allSatisfy { $0.member("q")?.machine.unackedCount == 0 } })
        #expect(cluster.ask(getter, QueuePurge(queue: "q")) == "queue.purge-ok")
        #expect(cluster.ask(getter, BasicGet(queue: "q")) == "basic.get-empty")
    }

    @Test("a body of several chunks goes through every node", arguments: 1...3)
    func largeBody(_ node: Int) throws {
        let cluster = try cluster()
        let publisher = try publisher(cluster, node)
        let size = 1_000_000
        publisher.publishHalf(of: size, to: "q", 1)
        publisher.publishRest(of: size, 1)
        #expect(cluster.run { publisher.confirmedUpTo == 1 })
        let consumer = try cluster.client(node % 3 + 1)
        #expect(cluster.ask(consumer, BasicConsume(queue: "q", consumerTag: "c", noAck: true)) == "basic.consume-ok")
        #expect(cluster.run { consumer.bodyBytes == size })
        #expect(cluster.run { cluster.members.allSatisfy { $0.member("q")?.machine.unackedCount == 0 } })
    }

    @Test(
        "a transaction's publishes and acks are there together, or after its client's end before the commit not at all")
    func transactions() throws {
        let cluster = try cluster()
        let client = try cluster.client(2)
        #expect(cluster.ask(client, TxSelect()) == "tx.select-ok")
        for number in 1...3 { client.publish("m\(number)", to: "", key: "q", persistent: true, 1) }
        cluster.run(50)
        #expect(cluster.members.allSatisfy { $0.member("q")?.machine.readyCount == 0 })
        #expect(cluster.ask(client, TxCommit()) == "tx.commit-ok")
        #expect(cluster.members[0].member("q")?.machine.readyCount == 3)
        client.publish("never", to: "", key: "q", persistent: true, 1)
        #expect(cluster.ask(client, TxRollback()) == "tx.rollback-ok")
        #expect(cluster.ask(client, BasicGet(queue: "q")) == "basic.get-ok")
        client.send(BasicAck(deliveryTag: 1, multiple: false), 1)
        cluster.run(50)
        #expect(cluster.members[0].member("q")?.machine.unackedCount == 1)
        #expect(cluster.ask(client, TxCommit()) == "tx.commit-ok")
        #expect(cluster.members[0].member("q")?.machine.unackedCount == 0)
        #expect(cluster.members[0].member("q")?.machine.readyCount == 2)
    }

    @Test("a long log is replaced by a snapshot; a member that was away for it catches up", .timeLimit(.minutes(10)))
    func snapshots() throws {
        let cluster = try cluster()
        cluster.crash(3)
        let publisher = try publisher(cluster, 1)
        let body = String(repeating: "x", count: 50_000)
        for round in 0..<10 {
            for _ in 0..<20 { publisher.publish(body, to: "", key: "q", persistent: true, 1) }
            #expect(cluster.run { publisher.confirmedUpTo == UInt64(round + 1) * 20 })
            #expect(cluster.ask(publisher, QueuePurge(queue: "q")) == "queue.purge-ok")
        }
        publisher.publish("kept", to: "", key: "q", persistent: true, 1)
        #expect(cluster.run { publisher.names.contains("basic.ack") })
        #expect(cluster.run { cluster.members[0].member("q")?.replica.group.basePosition.index ?? 0 > 1 })
        try cluster.start(3)
        #expect(cluster.converge())
        #expect(cluster.run { cluster.members[2].member("q")?.machine.readyCount == 1 })
        for number in 1...3 { cluster.crash(number) }
        for number in 1...3 { try cluster.start(number) }
        #expect(cluster.converge())
        let client = try cluster.client(3)
        #expect(cluster.ask(client, BasicGet(queue: "q", noAck: true)) == "basic.get-ok")
        #expect(client.bodies == ["kept"])
    }
}
