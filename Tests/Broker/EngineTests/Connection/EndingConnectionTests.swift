import Testing
import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

@Suite("Connections that end")
struct EndingConnectionTests {
    @Test("a client that closes is answered although a channel waits for ever, and costs nothing until then")
    func channelWaits() throws {
        let (node, _) = try CrashingDisk().start()
        let client = try WireClient(node, opening: [1, 2])
        client.send(QueueDeclare(queue: "q"), 1)
        client.send(BasicConsume(queue: "q"), 1)
        client.tick()
        client.forgetFrames()
        // The disk stores nothing, so the declaration is never answered.
        client.send(QueueDeclare(queue: "durable", durable: true), 2)
        client.send(ConnectionClose(replyCode: 200), 0)
        let other = try WireClient(node, opening: [1])
        other.publish([1], to: "q", 1)
        other.tick()
        #expect(!node.tick(now: node.now).hasMore && client.names.isEmpty)
        client.tick(at: node.now.nanoseconds + Limits.handshakeSeconds * 1_000_000_000)
        #expect(client.names == ["connection.close-ok"])
        #expect(node.topology.virtualHosts["/"]?.queuesByName["q"]?.readyCount == 1)
    }

    @Test("the total of publishes with confirms does not fall when the broker closes their channel with an error")
    func totalAfterChannelError() throws {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 0))
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q"), 1)
        client.send(ConfirmSelect(), 1)
        client.publish([1], to: "q", 1)
        client.send(BasicConsume(queue: "missing"), 1)
        client.tick()
        #expect(client.names.contains("channel.close"))
        client.send(ChannelCloseOK(), 1)
        client.tick()
        var figures = NodeFigures(overview: Overview(), node: node.nodeInfo())
        node.addTotals(to: &figures)
        #expect(figures.publishedWithConfirm == 1)
    }

    @Test("an exclusive queue whose client is gone before it is declared is deleted, and nothing of it stays")
    func exclusiveQueue() throws {
        let node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 0))
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "q", exclusive: true), 1)
        client.connection.transportClosed()
        client.tick()
        #expect(node.topology.queues.isEmpty && node.topology.exclusiveQueues.isEmpty)
    }
}
