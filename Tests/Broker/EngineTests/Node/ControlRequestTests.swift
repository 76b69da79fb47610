import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Requests of the control plane")
struct ControlRequestTests {
    @Test("a request that a quorum queue does not answer fails after a minute, and takes no message later")
    func unanswered() throws {
        let disk = CrashingDisk()
        let (node, _) = try disk.start()
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "k", durable: true, arguments: ["x-queue-type": .string("quorum")]), 1)
        client.publish("m", to: "", key: "k", persistent: true, 1)
        client.settle(disk)
        // The disk stores nothing for now, so the queue's log does not go on.
        var answers: [String] = []
        node.request(.get(queue: "k", noAck: false), in: "/") { answers.append("\($0)") }
        client.tick()
        #expect(answers.isEmpty)
        client.tick(at: node.now.nanoseconds + Limits.controlMilliseconds * 1_000_000)
        #expect(answers.count == 1 && answers.first?.contains("no answer in time") == true)
        client.settle(disk)
        #expect(client.drain("k", 1) == ["m"])
    }
}
