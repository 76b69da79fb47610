import Testing
import WarrenAMQP
import WarrenTestSupport

@testable import WarrenEngine

@Suite("An exchange with very many queues")
struct WideExchangeTests {
    /// A client with the channels 1 and 2 whose node has so many queues, "q0" and so on, bound to "amq.fanout".
    private func client(queues count: Int) throws -> WireClient {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 0))
        let client = try WireClient(node, opening: [1, 2])
        client.bindQueues(count, 1)
        client.tick()
        return client
    }

    @Test("a publisher to very many queues waits for the node's next look at the memory, long before that is full")
    func copies() throws {
        let client = try client(queues: 1_000)
        // The publishes of a transaction count too, and take no time before the commit.
        client.send(TxSelect(), 1)
        for _ in 0..<Limits.publishedCopies / 1_000 - 5 { client.offer(1) }
        var taken = 0
        while taken < 100, client.offer(2) { taken += 1 }
        #expect(taken == 5)
        #expect(!client.connection.wantsReading)
        client.tick(at: 200_000_000)
        #expect(client.connection.wantsReading)
        #expect(client.offer(2))
    }

    @Test("dead letters for very many queues leave other clients their turn")
    func deadLetters() throws {
        let client = try client(queues: 1_000)
        client.send(QueueDeclare(queue: "rejected", arguments: ["x-dead-letter-exchange": .string("amq.fanout")]), 1)
        client.tick()
        for _ in 0..<100 { client.publish([1], to: "rejected", 1) }
        client.send(BasicConsume(queue: "rejected"), 1)
        client.tick()
        let target = try #require(client.node.topology.virtualHosts["/"]?.queuesByName["q0"])
        client.send(BasicNack(deliveryTag: 0, multiple: true, requeue: false), 1)
        #expect((1...50).contains(target.readyCount))
        client.tick()
        #expect(target.readyCount == 100)
    }

    @Test("publishers with routing keys of their own do not fill the memory with lists of queues")
    func routingKeys() throws {
        let client = try client(queues: Router.maxOwnList + 1)
        let routes = try ["a", "b"].map { try #require(route($0, on: client.node)) }
        #expect(routes.map(\.queues.count) == [Router.maxOwnList + 1, Router.maxOwnList + 1])
        let lists = routes.map { $0.queues.withUnsafeBufferPointer(\.baseAddress) }
        #expect(lists[0] == lists[1])
    }

    private func route(_ routingKey: String, on node: Node) -> CachedRoute? {
        var key = WireWriter()
        key.writeShortString("amq.fanout")
        key.writeShortString(routingKey)
        return PublishMethod(key: key.bytes).flatMap {
            node.router.route(
                key: key.bytes, exchange: $0.exchange, routingKey: $0.routingKey, in: node.topology.defaultVirtualHost,
                node: node)
        }
    }

    @Test("a queue that is deleted leaves the memory with the next publish, whatever keys publishers have used")
    func deletedQueue() throws {
        let client = try client(queues: 100)
        for key in 0..<50 { client.publish("m", to: "amq.fanout", key: "\(key)", persistent: false, 1) }
        let queue = Glimpse(client.node.topology.virtualHosts["/"]?.queuesByName["q0"])
        client.send(QueueDelete(queue: "q0"), 1)
        client.tick()
        client.publish("m", to: "amq.fanout", key: "0", persistent: false, 1)
        client.tick()
        #expect(queue.isGone)
    }

    @Test("what waits for very many queues on another node is bounded, also if the messages are empty")
    func waiting() throws {
        let cluster = try TestCluster()
        let owner = try cluster.client(1)
        owner.bindQueues(100, 1)
        #expect(cluster.ask(owner, QueueDeclare(queue: "last"), 20_000) == "queue.declare-ok")
        #expect(cluster.settle())
        let client = try cluster.client(2)
        var taken = 0
        while taken < 6_000, client.offer(1) { taken += 1 }
        #expect(taken < 5_000)
    }

    @Test("quorum queues that were bound first do not slow down a message for many queues on another node")
    func quorumQueuesFirst() {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 0))
        let quorum = (1...500 as ClosedRange<UInt64>).map { number in
            let settings = QueueDefinition(isDurable: true, arguments: QuorumQueueTests.quorum)
            return Queue(
                id: number, name: "\(number)", virtualHost: node.topology.defaultVirtualHost, settings: settings,
                node: node)
        }
        let relayed = (501...5_500 as ClosedRange<UInt64>).map { number in
            var settings = QueueDefinition()
            settings.home = QueueHome(node: 2, incarnation: 1)
            return Queue(
                id: number, name: "\(number)", virtualHost: node.topology.defaultVirtualHost, settings: settings,
                node: node)
        }
        #expect((quorum + relayed).receivers.count == 501)
        #expect(shortestGrouping(of: quorum + relayed) < shortestGrouping(of: relayed + quorum) * 5)
    }

    /// The shortest of some measurements, because the first ones fill the caches.
    private func shortestGrouping(of queues: [Queue]) -> Duration {
        (0..<5).map { _ in processorTime { _ = queues.receivers } }.min() ?? .zero
    }
}

extension WireClient {
    /// Declares queues, "q0" and so on, and binds them to "amq.fanout".
    func bindQueues(_ count: Int, _ channel: UInt16) {
        for number in 0..<count {
            send(QueueDeclare(queue: "q\(number)", noWait: true), channel)
            send(QueueBind(queue: "q\(number)", exchange: "amq.fanout", noWait: true), channel)
        }
    }

    /// Publishes an empty message to "amq.fanout"; returns whether the node takes it now.
    @discardableResult
    func offer(_ channel: UInt16) -> Bool {
        var writer = WireWriter()
        writer.writeMethodFrame(BasicPublish(exchange: "amq.fanout", routingKey: ""), channel: channel)
        var header = WireWriter()
        ContentHeader(bodySize: 0).encode(into: &header)
        writer.writeFrame(.header, channel: channel) { $0.write(header.bytes) }
        return node.receive(writer.bytes, on: connection, now: node.now) > 0
    }
}
