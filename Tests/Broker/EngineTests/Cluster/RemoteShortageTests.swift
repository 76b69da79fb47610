import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Queues on a node that is short of memory or disk space")
struct RemoteShortageTests {
    @Test("a client that is gone keeps no messages, although its last publish waits for room")
    func clientIsGone() throws {
        let cluster = try TestCluster()
        #expect(cluster.ask(try cluster.client(1), QueueDeclare(queue: "q", durable: true)) == "queue.declare-ok")
        #expect(cluster.settle())
        let client = try cluster.client(2)
        #expect(cluster.ask(client, BasicConsume(queue: "q")) == "basic.consume-ok")
        client.publish("first", to: "", key: "q", persistent: true, 1)
        #expect(cluster.run { client.bodies == ["first"] })
        let home = try cluster.node(1)
        cluster.members[0].disk.freeBytes = 0
        #expect(cluster.run { home.alarms.isRaised })
        client.publish("last", to: "", key: "q", persistent: true, 1)
        cluster.run(20)
        client.connection.transportClosed()
        let other = try cluster.client(3)
        #expect(cluster.ask(other, BasicConsume(queue: "q")) == "basic.consume-ok")
        #expect(cluster.run { other.bodies == ["first"] })
        cluster.members[0].disk.freeBytes = nil
        #expect(cluster.run { other.bodies == ["first", "last"] })
    }

    @Test(
        "what a client has acknowledged behind a publish that waits for room does not return when the client is gone",
        arguments: [false, true])
    func acknowledged(isClosing: Bool) throws {
        let cluster = try TestCluster()
        #expect(cluster.ask(try cluster.client(1), QueueDeclare(queue: "q", durable: true)) == "queue.declare-ok")
        #expect(cluster.settle())
        let client = try cluster.client(2)
        #expect(cluster.ask(client, BasicConsume(queue: "q")) == "basic.consume-ok")
        client.publish("first", to: "", key: "q", persistent: true, 1)
        #expect(cluster.run { client.bodies == ["first"] })
        let home = try cluster.node(1)
        cluster.members[0].disk.freeBytes = 0
        #expect(cluster.run { home.alarms.isRaised })
        client.publish("last", to: "", key: "q", persistent: true, 1)
        client.send(BasicAck(deliveryTag: 1), 1)
        cluster.run(20)
        if isClosing { client.send(ConnectionClose(replyCode: 200), 0) } else { client.connection.transportClosed() }
        let other = try cluster.client(3)
        #expect(cluster.ask(other, BasicConsume(queue: "q")) == "basic.consume-ok")
        cluster.run(500)
        #expect(other.bodies.isEmpty)
        cluster.members[0].disk.freeBytes = nil
        #expect(cluster.run { other.bodies == ["last"] })
    }

    @Test("a transaction that needs more memory than there is left is taken as a whole")
    func largeTransaction() throws {
        let cluster = try TestCluster(warmBytes: 1 << 30, memoryLimit: 20_000_000)
        let owner = try cluster.client(1)
        #expect(cluster.ask(owner, QueueDeclare(queue: "q")) == "queue.declare-ok")
        #expect(cluster.settle())
        let client = try cluster.client(2)
        #expect(cluster.ask(client, TxSelect()) == "tx.select-ok")
        let body = [UInt8](repeating: 7, count: 100_000)
        for _ in 0..<160 { owner.publish(body, to: "q", 1) }
        cluster.run(200)
        for _ in 0..<60 { client.publish(body, to: "q", 1) }
        #expect(cluster.ask(client, TxCommit()) == "tx.commit-ok")
        #expect(try cluster.queue("q", on: 1).storedReadyCount == 220)
    }
}
