import Testing
import WarrenAMQP
import WarrenBasics
import WarrenJournal

@testable import WarrenEngine

@Suite("Large and many messages over a relay")
struct RemoteFlowTests {
    private func cluster() throws -> TestCluster {
        let cluster = try TestCluster()
        for member in cluster.members { member.disk.segmentBytes = 4_000_000 }
        for number in 1...3 { cluster.crash(number) }
        for number in 1...3 { try cluster.start(number) }
        #expect(cluster.settle())
        #expect(cluster.ask(try cluster.client(1), QueueDeclare(queue: "q", durable: true)) == "queue.declare-ok")
        #expect(cluster.settle())
        return cluster
    }

    @Test("large bodies go there and come back whole", arguments: [1 << 20, 5 << 20])
    func largeBodies(_ size: Int) throws {
        let cluster = try cluster()
        let client = try cluster.client(2)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        var random = SplitMix64(seed: UInt64(size))
        let body = (0..<size).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        client.publish(body, to: "q", 1)
        #expect(cluster.run { client.confirmed.acks == [1] })
        let queue = try cluster.queue("q", on: 1)
        #expect(queue.storedReadyCount == 1 && queue.classic?.readyBytes == size)
        #expect(cluster.ask(client, BasicConsume(queue: "q")) == "basic.consume-ok")
        #expect(cluster.run { client.bodyBytes == size })
        var received: [UInt8] = []
        for case .body(_, let part) in client.frames { received += part }
        #expect(received == body)
        client.send(BasicAck(deliveryTag: 1), 1)
        #expect(cluster.run { queue.unackedCount == 0 })
        #expect(
            cluster.run { (1...3).allSatisfy { (try? cluster.node($0).store.memory.occupiedBytes) ?? 0 < 2 << 20 } })
    }

    @Test("a client that takes nothing holds up nobody, and bounds what is on its way")
    func slowClient() throws {
        let cluster = try cluster()
        let owner = try cluster.client(1)
        let slow = try cluster.client(2)
        let quick = try cluster.client(2)
        #expect(cluster.ask(slow, BasicConsume(queue: "q", noAck: false)) == "basic.consume-ok")
        slow.fillTransport()
        let count = 400
        for number in 0..<count {
            owner.publish([UInt8](repeating: UInt8(truncatingIfNeeded: number), count: 20_000), to: "q", 1)
            if number % 20 == 0 { cluster.run(2) }
        }
        cluster.run(100)
        let queue = try cluster.queue("q", on: 1)
        let underWay = Limits.relayWindowBytes + 3 * Limits.outboundBytesPerTick
        #expect(queue.unackedCount < underWay / 20_000 && queue.unackedCount > 10)
        #expect(try cluster.node(2).store.memory.occupiedBytes < 2 * underWay)
        #expect(cluster.ask(quick, BasicConsume(queue: "q")) == "basic.consume-ok")
        #expect(cluster.run { quick.deliveries.count == count - queue.unackedCount + quick.deliveries.count })
        #expect(cluster.run { queue.storedReadyCount == 0 })
        slow.drainTransport()
        #expect(cluster.run { slow.deliveries.count + quick.deliveries.count == count })
        for client in [slow, quick] { client.send(BasicAck(deliveryTag: 0, multiple: true), 1) }
        #expect(cluster.run { queue.unackedCount == 0 })
    }

    @Test("a channel that ends with deliveries on their way to it leaves the other channels their room")
    func endedChannel() throws {
        let cluster = try cluster()
        let owner = try cluster.client(1)
        let client = try WireClient(cluster.node(2), opening: [1, 2])
        #expect(cluster.ask(client, BasicConsume(queue: "q")) == "basic.consume-ok")
        client.fillTransport()
        for number in 0..<200 {
            owner.publish([UInt8](repeating: 1, count: 20_000), to: "q", 1)
            if number % 20 == 0 { cluster.run(2) }
        }
        cluster.run(100)
        client.send(ChannelClose(replyCode: 200), 1)
        cluster.run(10)
        client.drainTransport()
        client.forgetFrames()
        client.send(BasicGet(queue: "q"), 2)
        #expect(cluster.run { client.names.first == "basic.get-ok" })
    }

    @Test(
        "many messages acknowledged at once do not return when the client's connection or its node ends",
        arguments: [false, true], [false, true])
    func manyAcknowledged(isQuorum: Bool, isStopped: Bool) throws {
        let cluster = try cluster()
        let owner = try cluster.client(1)
        let arguments: FieldTable = isQuorum ? ["x-queue-type": .string("quorum")] : [:]
        #expect(
            cluster.ask(owner, QueueDeclare(queue: "many", durable: true, arguments: arguments)) == "queue.declare-ok")
        #expect(cluster.settle())
        let count = Limits.sliceEntries + 500
        for _ in 0..<count { owner.publish("m", to: "", key: "many", persistent: false, 1) }
        let client = try cluster.client(2)
        #expect(cluster.ask(client, BasicConsume(queue: "many")) == "basic.consume-ok")
        #expect(cluster.run { client.deliveries.count == count })
        client.send(BasicAck(deliveryTag: 0, multiple: true), 1)
        if isStopped { cluster.stop(2) } else { client.connection.transportClosed() }
        cluster.run(300)
        #expect(cluster.ask(owner, BasicGet(queue: "many")) == "basic.get-empty")
    }

    @Test("a publisher is not read while too much of it waits for a home that does not take it")
    func slowHome() throws {
        let cluster = try cluster()
        let client = try cluster.client(2)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.forgetFrames()
        // Bytes take 200 ms now, and no node has noticed the silence yet.
        cluster.latency = { 200 }
        var sent = 0
        while client.connection.wantsReading, sent < 1_000 {
            client.publishIgnoringRest([UInt8](repeating: 7, count: 100_000), to: "q", 1)
            sent += 1
            if sent % 10 == 0 { cluster.run(1) }
        }
        #expect(sent < 80, "\(sent) are on their way")
        cluster.latency = { 1 }
        // The node did not take the last publish.
        #expect(cluster.run(2_000) { client.connection.wantsReading && client.confirmed.acks.count == sent - 1 })
    }

    @Test("unsent messages count as dropped when the home is lost, however many another channel has in flight")
    func unsentMessages() throws {
        let cluster = try cluster()
        let client = try cluster.client(2)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.send(ChannelOpen(), 2)
        cluster.latency = { 200 }
        for _ in 1...10 { client.publish("sent", to: "", key: "q", persistent: true, 1) }
        cluster.run(5)
        client.publish("unsent, and then nacked", to: "", key: "q", persistent: true, 1)
        for _ in 1...5 { client.publish("unsent", to: "", key: "q", persistent: true, 2) }
        try #require(client.connection.relays.values.first).lost()
        client.tick()
        #expect(client.confirmed.nacks.count == 11)
        #expect(try cluster.node(2).statistics.messages.dropUnroutable == 5)
    }

    @Test("one publisher's messages keep their order, with cuts in between nothing confirmed is lost", arguments: 1...4)
    func order(_ seed: UInt64) throws {
        let cluster = try cluster()
        var random = SplitMix64(seed: seed)
        let client = try cluster.client(2)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        client.forgetFrames()
        var sent = 0
        for _ in 0..<60 {
            for _ in 0..<random.next() % 20 {
                client.publish("\(sent)", to: "", key: "q", persistent: true, 1)
                sent += 1
            }
            cluster.run(Int(random.next() % 6))
            if random.next() % 12 == 0 {
                cluster.cut(1, 2)
                cluster.run(Int(random.next() % 40))
                cluster.heal()
                cluster.run(Int(random.next() % 300))
            }
        }
        #expect(cluster.run { client.confirmed.acks.count + client.confirmed.nacks.count == sent })
        let reader = try cluster.client(3)
        #expect(cluster.ask(reader, BasicConsume(queue: "q", noAck: true)) == "basic.consume-ok")
        cluster.run(500)
        let numbers = reader.bodies.compactMap { Int($0) }
        #expect(numbers == numbers.sorted() && Set(numbers).count == numbers.count)
        #expect(client.confirmed.acks.isSubset(of: numbers.map { UInt64($0 + 1) }))
        #expect(client.confirmed.acks.count > sent / 3)
    }

    @Test("what happens counts once: for the queue at its home, for the channel and the node where the client is")
    func counters() throws {
        let cluster = try cluster()
        let client = try cluster.client(2)
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        for number in 0..<5 { client.publish("m\(number)", to: "", key: "q", persistent: true, 1) }
        #expect(cluster.run { client.confirmed.acks.count == 5 })
        #expect(cluster.ask(client, BasicConsume(queue: "q")) == "basic.consume-ok")
        #expect(cluster.run { client.bodies.count == 5 })
        client.send(BasicAck(deliveryTag: 0, multiple: true), 1)
        cluster.run(50)
        let home = try cluster.node(1)
        let other = try cluster.node(2)
        let queue = try cluster.queue("q", on: 1)
        #expect(queue.counters.publish == 5 && queue.counters.deliver == 5 && queue.counters.ack == 5)
        #expect(other.clientCounters.publish == 5 && other.clientCounters.deliver == 5)
        #expect(other.clientCounters.ack == 5 && other.clientCounters.confirm == 5)
        #expect(home.clientCounters.publish == 0 && home.clientCounters.deliver == 0)
        #expect(home.clientCounters.ack == 0 && home.clientCounters.confirm == 0)
        let before = home.clientConnections.count
        client.connection.transportClosed()
        cluster.run(50)
        #expect(home.clientCounters.publish == 0 && home.clientCounters.ack == 0)
        #expect(home.clientConnections.count == before && home.connections.count == before)
    }

    @Test("a transaction counts only where the client is, also while it is on its way and when the link breaks")
    func transactionCounters() throws {
        let cluster = try cluster()
        let client = try cluster.client(2)
        #expect(cluster.ask(client, TxSelect()) == "tx.select-ok")
        for _ in 0..<30 { client.publish([UInt8](repeating: 7, count: 100_000), to: "q", 1) }
        client.forgetFrames()
        client.send(TxCommit(), 1)
        let home = try cluster.node(1)
        let other = try cluster.node(2)
        // The relay's window holds only a part of it.
        #expect(cluster.run { home.connections.values.contains { $0.unfinished.bytes > 200_000 } })
        #expect(home.clientCounters.publish == 0)
        cluster.cut(1, 2)
        #expect(home.clientCounters.publish == 0)
        cluster.heal()
        #expect(cluster.run { client.names == ["tx.commit-ok"] })
        #expect(home.clientCounters.publish == 0 && other.clientCounters.publish == 30)
    }

    @Test("a node that waits for the rest of a message is idle")
    func partOfMessage() throws {
        let cluster = try cluster()
        let client = try cluster.client(2)
        // What the window does not hold follows 300 ms later.
        cluster.delay(1, to: 2, 300)
        client.publish([UInt8](repeating: 7, count: 2_000_000), to: "q", 1)
        cluster.run(50)
        let home = try cluster.node(1)
        for _ in 0..<10 { _ = home.tick(now: cluster.now) }
        #expect(!home.tick(now: cluster.now).hasMore)
        #expect(cluster.run { (try? cluster.queue("q", on: 1).storedReadyCount) == 1 })
    }
}
