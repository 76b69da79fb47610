import Testing
import WarrenAMQP

@testable import WarrenEngine

@Suite("Direct replies in a cluster")
struct DirectReplyTests {
    private let cluster: TestCluster
    private let client: WireClient
    private let server: WireClient
    private let address: String

    /// A client on node 1 has sent a request to a server on node 2, through a queue on node 3.
    init() throws {
        let cluster = try TestCluster()
        #expect(cluster.settle())
        #expect(cluster.ask(try cluster.client(3), QueueDeclare(queue: "requests")) == "queue.declare-ok")
        let client = try cluster.client(1)
        let server = try cluster.client(2)
        #expect(cluster.ask(server, BasicConsume(queue: "requests", noAck: true)) == "basic.consume-ok")
        #expect(cluster.ask(client, BasicConsume(queue: DirectReplyTo.name, noAck: true)) == "basic.consume-ok")
        client.publish("request", key: "requests", BasicProperties(replyTo: DirectReplyTo.name), 1)
        #expect(cluster.run { server.bodies == ["request"] })
        let headers = server.frames.compactMap { if case .header(_, let header) = $0 { header } else { nil } }
        address = try #require(headers.first?.properties.replyTo)
        self.cluster = cluster
        self.client = client
        self.server = server
    }

    @Test("replies reach the client from another node, in order, and change no metadata")
    func replies() throws {
        let index = try cluster.node(1).topology.index
        let large = String(repeating: "x", count: 2 * Limits.chunkBytes)
        for body in ["1", large, "3"] { server.publish(body, key: address, BasicProperties(deliveryMode: 2), 1) }
        #expect(cluster.run { client.bodies.last == "3" })
        #expect(client.bodies.joined() == "1" + large + "3")
        #expect(try cluster.node(1).topology.index == index)
        #expect(try cluster.node(2).statistics.messages.dropUnroutable == 0)
    }

    @Test("a server on another node learns whether the client is there, and the reply queue is freed with its channel")
    func declared() throws {
        #expect(cluster.ask(server, QueueDeclare(queue: address, passive: true)) == "queue.declare-ok")
        server.publish("in time", key: address, BasicProperties(), 1)
        #expect(cluster.run { client.bodies == ["in time"] })
        let queue = Glimpse(try cluster.node(1).queue(id: try #require(ReplyAddress(address)).id))
        #expect(!queue.isGone)
        #expect(cluster.ask(client, ChannelClose()) == "channel.close-ok")
        server.publish("late", key: address, BasicProperties(), 1)
        #expect(cluster.ask(server, QueueDeclare(queue: address, passive: true)) == "channel.close")
        #expect(server.closing?.code == 404)
        #expect(queue.isGone)
    }

    @Test(
        "a reply arrives once beside a queue, whichever key its address is, from this node and from another",
        arguments: [1, 2], ["CC", "BCC"])
    func besideQueue(node: Int, header: String) throws {
        let sender = try cluster.client(node)
        #expect(cluster.ask(sender, ConfirmSelect()) == "confirm.select-ok")
        for (key, copies) in [(address, ["requests"]), ("requests", [address]), (address, [address]), ("", [address])] {
            let headers: FieldTable = [header: .array(copies.map(FieldValue.string))]
            sender.publish(key == address ? "key" : "copy", key: key, BasicProperties(headers: headers), 1)
        }
        #expect(
            cluster.run { sender.confirmed.acks.count == 4 && client.bodies.count == 4 && server.bodies.count == 3 })
        #expect(client.bodies == ["key", "copy", "key", "copy"] && server.bodies == ["request", "key", "copy"])
        #expect(try cluster.node(node).statistics.messages.dropUnroutable == 0)
    }

    @Test("the replies of a transaction come with its commit and in order, also mandatory ones", arguments: [1, 2])
    func transaction(node: Int) throws {
        let sender = try cluster.client(node)
        #expect(cluster.ask(sender, TxSelect()) == "tx.select-ok")
        sender.publish("rolled back", key: address, BasicProperties(), 1)
        #expect(cluster.ask(sender, TxRollback()) == "tx.rollback-ok")
        sender.publish(Array("1".utf8), to: address, 1, isMandatory: true)
        sender.publish("2", key: address, BasicProperties(headers: ["CC": .array([.string("requests")])]), 1)
        sender.send(TxCommit(), 1)
        #expect(cluster.run { sender.names.contains("tx.commit-ok") && server.bodies.last == "2" })
        #expect(client.bodies == ["1", "2"] && sender.bodies == ["1"])
    }

    @Test("a dead letter can be a reply", arguments: ["classic", "quorum"])
    func deadLetter(type: String) throws {
        let arguments: FieldTable = [
            "x-queue-type": .string(type), "x-message-ttl": .int64(1), "x-dead-letter-exchange": .string(""),
            "x-dead-letter-routing-key": .string(address),
        ]
        #expect(
            cluster.ask(server, QueueDeclare(queue: "m", durable: true, arguments: arguments)) == "queue.declare-ok")
        server.publish(1)
        #expect(cluster.run { client.bodies == ["m0"] })
    }

    @Test("replies do not wait for the channel's prefetch: a worker needs them to finish its job")
    func prefetch() throws {
        #expect(cluster.ask(client, QueueDeclare(queue: "m")) == "queue.declare-ok")
        #expect(cluster.ask(client, BasicQos(prefetchCount: 1, global: true)) == "basic.qos-ok")
        #expect(cluster.ask(client, BasicConsume(queue: "m")) == "basic.consume-ok")
        client.publish(1)
        #expect(cluster.run { client.bodies == ["m0"] })
        server.publish("reply", key: address, BasicProperties(), 1)
        #expect(cluster.run { client.bodies == ["m0", "reply"] })
    }

    @Test("a request whose properties would exceed a frame with the address is refused")
    func longHeader() throws {
        func properties(_ padding: Int) -> BasicProperties {
            BasicProperties(headers: ["p": .bytes(Array(repeating: 1, count: padding))], replyTo: DirectReplyTo.name)
        }
        var bare = WireWriter()
        ContentHeader(bodySize: 1, properties: properties(0)).encode(into: &bare)
        client.publish("m", key: "requests", properties(Int(Limits.frameMax) - FrameHeader.overhead - bare.count), 1)
        #expect(cluster.run { client.closing?.code == 406 })
    }

    @Test("a reply to a node that is down is dropped and confirmed")
    func nodeIsDown() throws {
        cluster.crash(1)
        #expect(cluster.ask(server, ConfirmSelect()) == "confirm.select-ok")
        server.publish("late", key: address, BasicProperties(), 1)
        #expect(cluster.run { server.confirmed.acks == [1] })
        #expect(cluster.ask(server, QueueDeclare(queue: address, passive: true)) == "channel.close")
    }

    @Test("an address cannot name a declared queue, nor a node that does not exist")
    func madeUp() throws {
        let id = try cluster.queue("requests", on: 3).id
        #expect(ReplyAddress("\(DirectReplyTo.name).3.\(String(id, radix: 36))") == nil)
        let elsewhere = "\(DirectReplyTo.name).9.\(String(ReplyAddress.idBits, radix: 36))"
        #expect(cluster.ask(server, QueueDeclare(queue: elsewhere, passive: true)) == "channel.close")
    }
}

@Suite("Limits of addresses")
struct AddressLimitTests {
    private let node = Node(NodeConfiguration(memoryLimit: 32 << 20, seed: 1), now: Instant(nanoseconds: 1_000_000_000))

    /// A client that consumes replies, and its reply queue.
    private func asking(reads: Bool) throws -> (client: WireClient, queue: Queue) {
        let client = try WireClient(node, opening: [1])
        client.send(BasicConsume(queue: DirectReplyTo.name, noAck: true), 1)
        if !reads { client.fillTransport() }
        return (client, try #require(client.connection.sortedChannels[0].replyQueue))
    }

    @Test(
        "replies that clients do not read are dropped before they block publishers, and a client that reads loses none",
        arguments: [(1, true), (12, false)])
    func unreadReplies(clients: Int, isHeaderLarge: Bool) throws {
        let server = try WireClient(node, opening: [1])
        let stuck = try (0..<clients).map { _ in try asking(reads: false) }
        let reader = try asking(reads: true)
        let large = String(repeating: "x", count: 100_000)
        let properties = BasicProperties(headers: isHeaderLarge ? ["large": .string(large)] : nil)
        for number in 0..<420 {
            server.publish(isHeaderLarge ? "" : large, key: stuck[number % clients].queue.name, properties, 1)
            server.publish("\(number)", key: reader.queue.name, BasicProperties(), 1)
            _ = node.tick(now: node.now.advanced(milliseconds: 10))
            try #require(!node.alarms.isRaised, "after \(number) replies")
        }
        #expect(reader.client.bodies == (0..<420).map { "\($0)" })
        let waiting = stuck.reduce(0) { $0 + $1.queue.readyCount }
        #expect((35...41).contains(waiting) && node.statistics.messages.dropUnroutable == 420 - waiting)
    }

    @Test("small unread replies between other messages do not keep the memory of those")
    func scatteredReplies() throws {
        let server = try WireClient(node, opening: [1])
        let stuck = try asking(reads: false)
        server.send(QueueDeclare(queue: "q"), 1)
        server.send(BasicConsume(queue: "q", noAck: true), 1)
        server.tick()
        let large = [UInt8](repeating: 1, count: 250_000)
        for number in 0..<200 {
            server.publish("reply", key: stuck.queue.name, BasicProperties(), 1)
            server.publish(large, to: "q", 1)
            for _ in 0..<3 { _ = node.tick(now: node.now.advanced(milliseconds: 10)) }
            server.forgetFrames()
            try #require(!node.alarms.isRaised, "after \(number) replies")
        }
        #expect(stuck.queue.readyCount == 200)
    }

    @Test("the keys in BCC have at most 32 KiB")
    func blindCopyBytes() throws {
        let client = try WireClient(node, opening: [1])
        for count in [128, 129] {
            #expect(client.closing == nil)
            let keys = FieldValue.array((0..<count).map { .bytes(Array(repeating: UInt8($0), count: 255)) })
            client.publish("m", key: "q", BasicProperties(headers: ["BCC": keys]), 1)
            client.tick()
        }
        #expect(client.closing?.code == 406)
    }

    @Test("a message has at most 256 different keys in CC and BCC")
    func copyKeys() throws {
        let client = try WireClient(node, opening: [1])
        for count in [Limits.copyKeys, Limits.copyKeys + 1] {
            #expect(client.closing == nil)
            let keys = FieldValue.array((0..<count).map { .string("\($0)") })
            client.publish("m", key: "q", BasicProperties(headers: ["CC": keys, "BCC": keys]), 1)
            client.tick()
        }
        #expect(client.closing?.code == 406)
    }
}
