import Testing
import WarrenAMQP
import WarrenTestSupport

@testable import WarrenEngine

@Suite("Transactions that settle deliveries of a quorum queue")
struct TwoPhaseTests {
    /// A cluster where a client on node 3 has sent a commit that moves a message from the quorum queue k to q1 and q2.
    private func moving(_ milliseconds: Int) throws -> (TestCluster, WireClient) {
        let cluster = try TestCluster()
        try cluster.declareAll()
        let publisher = try cluster.client(1)
        publisher.send(ConfirmSelect(), 1)
        publisher.publish("m", to: "", key: "k", persistent: true, 1)
        #expect(cluster.run { publisher.confirmed.acks == [1] })
        let client = try cluster.transactional(3)
        #expect(cluster.ask(client, BasicGet(queue: "k")) == "basic.get-ok")
        client.publish("m", to: "", key: "q1", persistent: true, 1)
        client.publish("m", to: "", key: "q2", persistent: true, 1)
        client.send(BasicAck(deliveryTag: 1), 1)
        client.forgetFrames()
        client.send(TxCommit(), 1)
        cluster.run(milliseconds)
        return (cluster, client)
    }

    /// Message counts of q1, q2, q3 and k once all nodes are up and k keeps no message for a transaction.
    private func outcome(_ cluster: TestCluster) throws -> [Int] {
        cluster.run(300)
        try cluster.recover()
        let isFree = cluster.run { cluster.members.allSatisfy { $0.member("k")?.machine.unackedCount == 0 } }
        #expect(isFree, "something is kept for ever")
        return try cluster.counts()
    }

    @Test(
        "a message is moved once or not at all, at whatever moment nodes crash", .integration,
        arguments: [[3], [1], [3, 1], [1, 2, 3]])
    func crashes(_ crashing: [Int]) throws {
        var seen: Set<[Int]> = []
        for milliseconds in 0..<24 {
            let (cluster, client) = try moving(milliseconds)
            let isAnswered = client.names == ["tx.commit-ok"]
            for number in crashing { cluster.crash(number, torn: milliseconds * 30) }
            let found = try outcome(cluster)
            #expect([[0, 0, 0, 1], [1, 1, 0, 0]].contains(found), "\(found) after \(milliseconds) ms")
            #expect(!isAnswered || found == [1, 1, 0, 0], "commit-ok was sent after \(milliseconds) ms")
            seen.insert(found)
        }
        #expect(seen.count == (crashing == [1] ? 1 : 2))
    }

    @Test(
        "a node that is alone for a while in the middle of it moves the message once, or not at all and says so",
        .integration)
    func isolated() throws {
        for milliseconds in 0..<24 {
            let (cluster, client) = try moving(milliseconds)
            cluster.isolate(3)
            cluster.run(2_000)
            let found = try outcome(cluster)
            #expect([[0, 0, 0, 1], [1, 1, 0, 0]].contains(found), "\(found) after \(milliseconds) ms")
            #expect(client.names != ["tx.commit-ok"] || found == [1, 1, 0, 0], "after \(milliseconds) ms")
        }
    }

    @Test("a client that ends while one queue does not answer leaves nothing of the others unacknowledged")
    func clientEnds() throws {
        let cluster = try TestCluster()
        try cluster.declareAll()
        let publisher = try cluster.client(1)
        let arguments: FieldTable = ["x-queue-type": .string("quorum"), "x-quorum-initial-group-size": .int32(1)]
        let declare = QueueDeclare(queue: "lone", durable: true, arguments: arguments)
        #expect(cluster.ask(publisher, declare) == "queue.declare-ok")
        for name in ["lone", "k", "q3"] { publisher.publish("m", to: "", key: name, persistent: true, 1) }
        cluster.run(100)
        let client = try cluster.transactional(3)
        for name in ["lone", "k", "q3"] { #expect(cluster.ask(client, BasicGet(queue: name)) == "basic.get-ok") }
        client.send(BasicAck(deliveryTag: 0, multiple: true), 1)
        cluster.crash(1)
        client.send(TxCommit(), 1)
        cluster.run(1_000)
        client.connection.transportClosed()
        let queue = try cluster.queue("q3", on: 3)
        #expect(cluster.run { queue.storedReadyCount == 1 })
        #expect(cluster.run { cluster.members[1].member("k")?.machine.readyCount == 1 })
    }

    @Test("what has gone back before the commit is not moved, and nothing else of the transaction happens")
    func tooLate() throws {
        let queue = TestQuorumQueue()
        queue.send { $0.enqueue("a", "b", "c") }
        queue.send { $0.attach(1) }
        queue.send { $0.settle(1, .requeue, 2...2) }
        queue.send { $0.prepare(7, 1, [1...3]) }
        // "b" was requeued and delivered again with number 4: number 2 cannot be settled.
        #expect(queue.answers.map { $0.split(separator: " ").dropFirst().joined(separator: " ") } == ["prepared 1"])
        try queue.restore()
        queue.send { $0.abort(PreparedName(incarnation: 1, number: 7)) }
        #expect(queue.unackedCount + queue.readyCount == 3)
    }

    @Test("what is kept stays when its node goes, until that has committed")
    func kept() throws {
        let queue = TestQuorumQueue()
        queue.send { $0.enqueue("a", "b") }
        queue.send { $0.attach(1) }
        queue.send { $0.prepare(7, 1, [1...1]) }
        queue.restart(1)
        queue.send { $0.attach(2) }
        #expect(queue.deliveries.map { $0.contains("b") } == [true])
        try queue.restore()
        #expect(queue.unackedCount == 2)
        for _ in 1...2 {
            queue.send { $0.transactions { $0.add(9, settling: PreparedName(incarnation: 1, number: 7), .ack) } }
        }
        #expect(queue.unackedCount == 1 && queue.readyCount == 0)
    }
}
