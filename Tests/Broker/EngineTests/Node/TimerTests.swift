import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Timers")
struct TimerTests {
    private let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 1_000_000_000))

    private func queue(_ name: String) -> Queue? { node.topology.virtualHosts["/"]?.queuesByName[name] }

    @Test("those of messages that have gone are dropped, and those of everything else still fire on time")
    func dropped() throws {
        let client = try WireClient(node, opening: [1])
        let silent = try WireClient(node, opening: [1], heartbeatSeconds: 10)
        for name in ["taken", "left"] { client.send(QueueDeclare(queue: name), 1) }
        client.send(QueueDeclare(queue: "unused", arguments: ["x-expires": .int64(30_000)]), 1)
        client.publish("m", key: "left", BasicProperties(expiration: "30000"), 1)
        client.send(BasicConsume(queue: "taken", consumerTag: "c", noAck: true), 1)
        client.tick()
        // Each expires earlier than the one before it, and none within a day.
        for number in 0..<20_000 {
            client.publish("m", key: "taken", BasicProperties(expiration: "\(90_000_000 - number)"), 1)
        }
        client.tick()
        #expect(client.deliveries.count == 20_000)
        #expect(node.timerCount <= Limits.maxTimers)
        #expect(queue("left")?.readyCount == 1 && queue("unused") != nil && !silent.connection.isFinished)
        client.tick(at: node.now.nanoseconds + 31_000_000_000)
        #expect(queue("left")?.readyCount == 0 && queue("unused") == nil && silent.connection.isFinished)
    }

    @Test("a publisher that must pause is read again after the next look at the memory, also if nothing else happens")
    func paused() throws {
        let client = try WireClient(node, opening: [1])
        func tick(_ milliseconds: UInt64) -> Instant? {
            node.tick(now: Instant(nanoseconds: 1_000_000_000 + milliseconds * 1_000_000)).nextDeadline
        }
        for milliseconds: UInt64 in [100, 150] { _ = tick(milliseconds) }
        client.connection.pauseReading()
        _ = tick(200)
        #expect(client.connection.wantsReading)
        client.connection.pauseReading()
        var next = tick(250)
        while let time = next, time <= Instant(nanoseconds: 1_300_000_000), !client.connection.wantsReading {
            next = node.tick(now: time).nextDeadline
        }
        #expect(client.connection.wantsReading)
    }

    @Test("a message expires on time although the one before it, which was too much for the queue, never would")
    func behindDropped() throws {
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", arguments: ["x-max-length": .int64(1)]), 1)
        client.publish("lasting", to: "", key: "q", persistent: false, 1)
        client.publish("fleeting", key: "q", BasicProperties(expiration: "100"), 1)
        client.tick()
        #expect(queue("q")?.readyCount == 1)
        client.tick(at: node.now.nanoseconds + 200_000_000)
        #expect(queue("q")?.readyCount == 0)
    }
}
