import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Publishing to a queue that cannot take messages")
struct BackedUpQueueTests {
    /// The ways in which a message can reach the queue "q".
    enum Routing: CaseIterable {
        case routingKey, headersExchange, copyHeader

        var method: BasicPublish {
            switch self {
            case .routingKey: BasicPublish(exchange: "", routingKey: "q")
            case .headersExchange: BasicPublish(exchange: "amq.headers", routingKey: "")
            case .copyHeader: BasicPublish(exchange: "", routingKey: "nowhere")
            }
        }

        var properties: BasicProperties {
            switch self {
            case .routingKey: BasicProperties()
            case .headersExchange: BasicProperties(headers: ["for": .string("q")])
            case .copyHeader: BasicProperties(headers: ["CC": .array([.string("q")])])
            }
        }
    }

    /// A cluster with the queue "q", which is declared on node 1 and bound to `amq.headers`.
    private func cluster(queueType: String) throws -> TestCluster {
        let cluster = try TestCluster()
        for member in cluster.members { member.disk.segmentBytes = 4_000_000 }
        for number in 1...3 { cluster.crash(number) }
        for number in 1...3 { try cluster.start(number) }
        #expect(cluster.settle())
        let owner = try cluster.client(1)
        let declare = QueueDeclare(queue: "q", durable: true, arguments: ["x-queue-type": .string(queueType)])
        #expect(cluster.ask(owner, declare) == "queue.declare-ok")
        let bind = QueueBind(queue: "q", exchange: "amq.headers", routingKey: "", arguments: ["for": .string("q")])
        #expect(cluster.ask(owner, bind) == "queue.bind-ok")
        #expect(cluster.converge())
        return cluster
    }

    /// The node takes the whole of a small message at once, and assembles a large one from several frames.
    @Test(
        "a publisher waits until the queue has caught up, however its messages are routed",
        arguments: Routing.allCases, [("quorum", 100_000), ("quorum", 200_000), ("classic", 100_000)])
    func publisherWaits(routing: Routing, queue: (type: String, bodyBytes: Int)) throws {
        let cluster = try cluster(queueType: queue.type)
        let node = try cluster.node(2)
        let client = try cluster.client(2)
        let body = [UInt8](repeating: 7, count: queue.bodyBytes)
        let limit = queue.type == "quorum" ? Limits.quorumQueueBacklogBytes : Limits.relayWaitingBytes
        let maxTaken = UInt64(limit / queue.bodyBytes + 2)
        var takenCount: UInt64 { client.connection.channels[1]?.counters.publish ?? 0 }

        // No other node receives anything, because only this one is ticked. A node resumes its paused publishers at
        // each memory check, so that alone must not let a message through.
        for _ in 0..<2 * maxTaken {
            client.tick()
            node.resumeReading()
            client.publishIgnoringRest(body, routing.method, routing.properties, 1)
        }
        // A failed expectation describes its operands, which would take minutes for a node that holds these messages.
        let takenWhileBackedUp = takenCount
        let isPaused = !client.connection.wantsReading
        #expect((maxTaken / 2...maxTaken).contains(takenWhileBackedUp) && isPaused)

        let target = try cluster.queue("q", on: 2)
        cluster.run { !target.isBackedUp(for: client.connection) && client.connection.wantsReading }
        client.publishIgnoringRest(body, routing.method, routing.properties, 1)
        #expect(takenCount == takenWhileBackedUp + 1)
    }

    @Test("a publisher to a headers exchange waits for the slower of two queues", arguments: [1, 3])
    func slowerQueue(slowNode: Int) throws {
        let cluster = try cluster(queueType: "classic")
        let owner = try cluster.client(3)
        #expect(cluster.ask(owner, QueueDeclare(queue: "other", durable: true)) == "queue.declare-ok")
        let bind = QueueBind(queue: "other", exchange: "amq.headers", routingKey: "", arguments: ["for": .string("q")])
        #expect(cluster.ask(owner, bind) == "queue.bind-ok")
        #expect(cluster.converge())
        let client = try cluster.client(2)
        let body = [UInt8](repeating: 7, count: 100_000)
        var takenCount: UInt64 { client.connection.channels[1]?.counters.publish ?? 0 }
        func publish() {
            client.publishIgnoringRest(body, Routing.headersExchange.method, Routing.headersExchange.properties, 1)
        }

        cluster.delay(2, to: slowNode, 200)
        for _ in 0..<2 * Limits.relayWaitingBytes / body.count { publish() }
        let takenWhileBackedUp = takenCount
        cluster.run(100)
        let fastQueue = try cluster.queue(slowNode == 1 ? "other" : "q", on: 2)
        let hasFastQueueCaughtUp = !fastQueue.isBackedUp(for: client.connection)
        try cluster.node(2).resumeReading()
        publish()
        #expect(hasFastQueueCaughtUp && takenCount == takenWhileBackedUp)
    }
}
