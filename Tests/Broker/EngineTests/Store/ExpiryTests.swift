import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Expiry")
struct ExpiryTests {
    private let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 1_000_000_000))

    private func publish(_ text: String, expiringAfter milliseconds: Int, _ client: WireClient) {
        client.publish(text, key: "q", BasicProperties(expiration: "\(milliseconds)"), 1)
    }

    @Test("a message expires on time although the one before it, which has just been taken, never would")
    func behindAnother() throws {
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "dead"), 1)
        let arguments: FieldTable = [
            "x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string("dead"),
        ]
        client.send(QueueDeclare(queue: "q", arguments: arguments), 1)
        client.publish("lasting", to: "", key: "q", persistent: false, 1)
        publish("fleeting", expiringAfter: 100, client)
        client.send(BasicGet(queue: "q", noAck: true), 1)
        client.tick()
        client.tick(at: node.now.nanoseconds + 200_000_000)
        #expect(client.drain("dead", 1) == ["fleeting"])
    }

    @Test("messages that were taken from a queue leave no timers that look at it for ever")
    func timers() throws {
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q"), 1)
        // Each expires earlier than the one before it.
        for number in 0..<200 { publish("taken", expiringAfter: 2_000 - number, client) }
        client.send(BasicConsume(queue: "q", consumerTag: "c", noAck: true), 1)
        client.tick()
        client.send(BasicCancel(consumerTag: "c"), 1)
        for number in 0..<50 { publish("left", expiringAfter: 1_000 + 50 * number, client) }
        client.tick()
        for _ in 0..<25 { client.tick(at: node.now.nanoseconds + 100_000_000) }
        #expect(node.topology.virtualHosts["/"]?.queuesByName["q"]?.readyCount ?? 0 > 0)
        #expect(node.timerCount < 20)
    }
}
