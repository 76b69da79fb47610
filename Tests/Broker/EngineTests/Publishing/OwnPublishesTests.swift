import Testing
import WarrenAMQP

@testable import WarrenEngine

/// As RabbitMQ 3.10.8 does it; `behaviours/own_publishes.py` compares the two.
@Suite("A channel's next command sees what the channel has published")
struct OwnPublishesTests {
    let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 1_000_000_000))
    let client: WireClient

    init() throws { client = try WireClient(node, opening: [1, 2]) }

    private func declare(_ name: String = "q", _ arguments: FieldTable = [:]) {
        client.send(QueueDeclare(queue: name, arguments: arguments), 1)
        client.tick()
        client.forgetFrames()
    }

    /// Declares "q" with a length limit, and "dead" for its dead letters.
    private func declareDeadLettering(above length: Int32) {
        declare("dead")
        declare(
            "q",
            [
                "x-max-length": .int32(length), "x-dead-letter-exchange": .string(""),
                "x-dead-letter-routing-key": .string("dead"),
            ])
    }

    private func consume(prefetch: UInt16 = 0) {
        client.send(BasicQos(prefetchCount: prefetch), 2)
        client.send(BasicConsume(queue: "q", consumerTag: "c"), 2)
        client.tick()
        client.forgetFrames()
    }

    private func publish(_ count: Int, on channel: UInt16 = 1) {
        for number in 1...count { client.publish("\(number)", to: "", key: "q", persistent: false, channel) }
    }

    /// Ticks as a real clock does: some time after the bytes came.
    private func tickLater() { client.tick(at: node.now.nanoseconds + 20_000) }

    /// The count of a passive declare, sent at once.
    private func count(_ name: String = "q", meanwhile: () -> Void = {}) -> UInt32? {
        client.forgetFrames()
        client.send(QueueDeclare(queue: name, passive: true), 1)
        for _ in 0..<500 {
            meanwhile()
            tickLater()
            for case .method(1, .queueDeclareOK(let declared)) in client.frames { return declared.messageCount }
        }
        return nil
    }

    @Test("basic.get leaves a message to a consumer that waits")
    func getBehindConsumer() {
        declare()
        consume()
        publish(1)
        client.send(BasicGet(queue: "q"), 1)
        client.tick()
        #expect(client.names == ["basic.deliver", "header", "body", "basic.get-empty"])
    }

    @Test("basic.get does not get a message that the length limit drops")
    func getAfterDrop() {
        declare("q", ["x-max-length": .int32(1)])
        publish(2)
        client.send(BasicGet(queue: "q"), 1)
        client.tick()
        #expect(client.bodies == ["2"])
    }

    @Test(
        "a passive declare counts what the limit leaves, also if dropping takes many ticks", arguments: [100, 10_000])
    func countAfterDrop(published: Int) {
        declare("q", ["x-max-length": .int32(10)])
        publish(published)
        #expect(count() == 10)
    }

    @Test("a purge does not remove surplus messages that are still to be dead-lettered")
    func purgeAfterDeadLetters() {
        declareDeadLettering(above: 10)
        publish(1_000)
        client.send(QueuePurge(queue: "q"), 1)
        #expect(count("dead") == 990)
        #expect(count() == 0)
    }

    @Test("a request does not wait for surplus messages that another channel publishes after it")
    func flood() {
        declareDeadLettering(above: 10)
        publish(1_000)
        #expect(count { publish(4 * Limits.deadLettersPerTick, on: 2) } != nil)
    }

    @Test("while dead letters are stuck, only the first request waits for them")
    func stuck() {
        declareDeadLettering(above: 1)
        publish(5)
        node.isMirrorBehind = true
        #expect(count() == nil)
        client.tick(at: node.now.advanced(milliseconds: Limits.catchUpMilliseconds).nanoseconds)
        client.tick()
        #expect(client.names == ["queue.declare-ok"])
        #expect(count() == 5)
    }

    @Test("a consumer that is cancelled gets nothing more from another channel")
    func cancelBusy() {
        declare()
        consume()
        publish(5)
        client.send(BasicCancel(consumerTag: "c"), 2)
        client.tick()
        #expect(client.names == ["basic.cancel-ok"])
    }

    @Test("a consumer that is cancelled right after a publish still gets the message")
    func cancel() {
        declare()
        consume()
        publish(1, on: 2)
        client.send(BasicCancel(consumerTag: "c"), 2)
        client.tick()
        #expect(client.names == ["basic.deliver", "header", "body", "basic.cancel-ok"])
    }

    @Test("with a TTL of 0 a waiting consumer gets as many messages as it has credit for, and the others expire")
    func noLifetime() {
        declare("q", ["x-message-ttl": .int32(0)])
        consume(prefetch: 2)
        publish(3)
        tickLater()
        #expect(client.bodies == ["1", "2"])
        client.send(BasicAck(deliveryTag: 2, multiple: true), 2)
        tickLater()
        #expect(client.bodies == ["1", "2"])
        #expect(count() == 0)
    }
}
