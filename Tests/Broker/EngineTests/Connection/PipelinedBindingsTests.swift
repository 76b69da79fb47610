import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Bindings that a client makes without waiting for answers")
struct PipelinedBindingsTests {
    private func bind(_ key: String, to exchange: String = "amq.direct") -> QueueBind {
        QueueBind(queue: "q", exchange: exchange, routingKey: key)
    }

    @Test("reach the disk together; the answers come when it has them, in order, and what follows waits for them")
    func together() throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2])
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.settle(disk)
        client.forgetFrames()
        for key in 1...100 { client.send(bind("\(key)"), 1) }
        client.send(QueueDeclare(queue: "q", passive: true), 1)
        client.tick()
        client.tick()
        #expect(client.names.isEmpty, "the disk has nothing yet")
        #expect(node.topology.virtualHosts["/"]?.exchanges["amq.direct"]?.bindingCount == 100)
        client.settle(disk)
        #expect(client.names == [String](repeating: "queue.bind-ok", count: 100) + ["queue.declare-ok"])
    }

    @Test("end with the first that is refused, after the answers to those before it")
    func refused() throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2])
        client.send(QueueDeclare(queue: "q", durable: true), 1)
        client.settle(disk)
        client.forgetFrames()
        for exchange in ["amq.direct", "amq.direct", "missing", "amq.fanout"] {
            client.send(bind("k", to: exchange), 1)
        }
        client.settle(disk)
        #expect(client.names == ["queue.bind-ok", "queue.bind-ok", "channel.close"])
        #expect(node.topology.virtualHosts["/"]?.exchanges["amq.fanout"]?.bindingCount == 0)
    }
}
