import Testing
import WarrenAMQP

@testable import WarrenEngine

/// The queue's node counts messages for automatic acks as acknowledged when it sends them.
@Suite("Messages on their way to a consumer with automatic acks")
struct LastDeliveriesTests {
    private let sent = (1...20).map { "\($0)" }

    /// A client of node 2 that has not read the messages which node 1 has sent to its consumer "c".
    private func client(of cluster: TestCluster, isAutoDelete: Bool = false) throws -> WireClient {
        let owner = try cluster.client(1)
        #expect(cluster.ask(owner, QueueDeclare(queue: "q", autoDelete: isAutoDelete)) == "queue.declare-ok")
        #expect(cluster.settle())
        let client = try cluster.client(2)
        #expect(cluster.ask(client, BasicConsume(queue: "q", consumerTag: "c", noAck: true)) == "basic.consume-ok")
        client.forgetFrames()
        client.fillTransport()
        for body in sent { owner.publish(body, to: "", key: "q", persistent: false, 1) }
        cluster.run(20)
        #expect(try cluster.queue("q", on: 1).storedReadyCount == 0)
        return client
    }

    @Test("a client that cancels gets the messages on their way before the answer", arguments: [false, true])
    func cancelled(isAutoDelete: Bool) throws {
        let cluster = try TestCluster()
        let client = try client(of: cluster, isAutoDelete: isAutoDelete)
        client.send(BasicCancel(consumerTag: "c"), 1)
        cluster.run(100)
        #expect(try cluster.queues(2).isEmpty == isAutoDelete)
        client.drainTransport()
        #expect(client.bodies == sent)
        #expect(client.names.filter { $0.hasPrefix("basic.cancel") } == ["basic.cancel-ok"])
        #expect(client.names.last == "basic.cancel-ok")
        #expect(try cluster.node(2).topology.retired.isEmpty)
    }

    @Test("a client gets the messages on their way before it hears that its queue, which was empty, is deleted")
    func deleted() throws {
        let cluster = try TestCluster()
        let client = try client(of: cluster)
        #expect(cluster.ask(try cluster.client(3), QueueDelete(queue: "q", ifEmpty: true)) == "queue.delete-ok")
        cluster.run(20)
        client.drainTransport()
        #expect(client.bodies == sent)
        #expect(client.names.last == "basic.cancel")
        #expect(try cluster.node(2).topology.retired.isEmpty)
    }

    @Test("a client gets the messages on their way when the queue's node stops or crashes", arguments: [false, true])
    func nodeGoes(isStopped: Bool) throws {
        let cluster = try TestCluster()
        let client = try client(of: cluster)
        if isStopped { cluster.stop(1) } else { cluster.crash(1) }
        cluster.run(20)
        client.drainTransport()
        #expect(client.bodies == sent)
        #expect(client.deliveries.allSatisfy { !$0.redelivered })
        #expect(client.names.last == "basic.cancel")
    }

    @Test("long messages whose node crashes come whole and in order, although their queue is deleted meanwhile")
    func longMessages() throws {
        let cluster = try TestCluster()
        let client = try client(of: cluster)
        let owner = try cluster.client(1)
        let long = ["a", "b"].map { String(repeating: $0, count: 200_000) }
        for body in long + ["end"] { owner.publish(body, to: "", key: "q", persistent: false, 1) }
        cluster.run(50)
        #expect(try cluster.queue("q", on: 1).storedReadyCount == 0)
        cluster.crash(1)
        #expect(cluster.run { (try? cluster.queues(2).isEmpty) == true })
        client.drainTransport()
        #expect(client.bodies.joined() == (sent + long + ["end"]).joined())
        let short = ["basic.deliver", "header", "body"]
        // A long body takes two frames.
        let frames = sent.flatMap { _ in short } + long.flatMap { _ in short + ["body"] } + short
        #expect(client.names == frames + ["basic.cancel"])
    }

    @Test("a client gets also what had come behind the end of another of its consumers when the node crashes")
    func behindAnotherEnd() throws {
        let cluster = try TestCluster()
        let client = try client(of: cluster)
        let owner = try cluster.client(1)
        #expect(cluster.ask(owner, QueueDeclare(queue: "other")) == "queue.declare-ok")
        #expect(cluster.settle())
        client.send(BasicConsume(queue: "other", consumerTag: "d", noAck: true), 1)
        cluster.run(20)
        client.send(BasicCancel(consumerTag: "c"), 1)
        cluster.run(20)
        owner.publish("last", to: "", key: "other", persistent: false, 1)
        cluster.run(20)
        #expect(try cluster.queue("other", on: 1).storedReadyCount == 0)
        cluster.crash(1)
        cluster.run(20)
        client.drainTransport()
        #expect(client.bodies == sent + ["last"])
        #expect(client.names.filter { $0.hasPrefix("basic.cancel") } == ["basic.cancel-ok", "basic.cancel"])
    }

    @Test("a client that knows that its queue is deleted can use the consumer tag again at once")
    func sameTag() throws {
        let cluster = try TestCluster()
        let client = try client(of: cluster)
        #expect(cluster.ask(try cluster.client(3), QueueDelete(queue: "q")) == "queue.delete-ok")
        #expect(cluster.ask(try cluster.client(3), QueueDeclare(queue: "next")) == "queue.declare-ok")
        client.send(BasicConsume(queue: "next", consumerTag: "c"), 1)
        cluster.run(20)
        client.drainTransport()
        #expect(client.names == ["basic.cancel", "basic.consume-ok"])
        try cluster.client(1).publish("new", to: "", key: "next", persistent: false, 1)
        #expect(cluster.run { client.bodies == ["new"] })
    }
}
