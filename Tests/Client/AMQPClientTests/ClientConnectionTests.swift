import Synchronization
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenAMQPServer

@Suite("The client for drills, against the engine")
struct ClientConnectionTests {
    private func withBroker(_ body: (AMQPURI) async throws -> Void) async throws {
        let broker = try await RunningBroker.start()
        let address = try #require(broker.amqpAddress)
        do {
            try await body(AMQPURI("amqp://\(address)"))
        } catch {
            try await broker.stop()
            throw error
        }
        try await broker.stop()
    }

    @Test("what is published is confirmed, delivered with the same bytes and settled by an ack")
    func roundTrip() async throws {
        try await withBroker { uri in
            let connection = try await ClientConnection.open(uri)
            let channel = try await connection.openChannel()
            try await channel.call(QueueDeclare(queue: "q"))
            try await channel.call(ConfirmSelect())
            let (confirms, confirmed) = AsyncStream.makeStream(of: UInt64.self)
            let (bodies, delivered) = AsyncStream.makeStream(of: [UInt8].self)
            let sent = [0, 1, 5000, 131_064, 131_065, 300_000].map { [UInt8](repeating: UInt8($0 % 251), count: $0) }
            channel.onLoop { channel in
                channel.onConfirm = { tag, _, isAck in if isAck { confirmed.yield(tag) } }
                channel.onDelivery = { delivery in
                    delivered.yield(Array(delivery.body))
                    channel.acknowledge(delivery.tag, multiple: false)
                }
                let template = PublishTemplate(routingKey: "q", properties: BasicProperties(deliveryMode: 2))
                for body in sent { body.withUnsafeBytes { channel.publish(template, body: $0) } }
            }
            for await tag in confirms where tag == UInt64(sent.count) { break }
            try await channel.call(BasicConsume(queue: "q"))
            var received: [[UInt8]] = []
            for await body in bodies {
                received.append(body)
                if received.count == sent.count { break }
            }
            #expect(received == sent)
            await connection.close()

            let second = try await ClientConnection.open(uri)
            let reply = try await second.openChannel().call(QueueDeclare(queue: "q", passive: true))
            guard case .queueDeclareOK(let declared) = reply else { throw ClientError.protocolViolation("\(reply)") }
            #expect(declared.messageCount == 0)
            await second.close()
        }
    }

    @Test("a delivery and a returned message carry their address and all properties, to be passed on as they came")
    func wholeMessages() async throws {
        try await withBroker { uri in
            let connection = try await ClientConnection.open(uri)
            let channel = try await connection.openChannel()
            try await channel.call(QueueDeclare(queue: "q"))
            try await channel.call(QueueDeclare(queue: "next"))
            let (seen, arrived) = AsyncStream.makeStream(of: Seen.self)
            let properties = BasicProperties(contentType: "text/plain", headers: ["n": .int8(-1)], priority: 3)
            channel.onLoop { channel in
                channel.onReturn = { arrived.yield(Seen($0)) }
                channel.onDelivery = { delivery in
                    arrived.yield(Seen(delivery.message))
                    guard delivery.message.published.routingKey == Array("q".utf8) else { return }
                    var writer = WireWriter()
                    try? ContentHeader.rewriteProperties(of: delivery.message.header, into: &writer) { _ in .keep }
                    let onward = PublishTemplate(routingKey: "next")
                    channel.publish(onward, properties: writer.bytes, body: delivery.body)
                }
                for key in ["q", "nowhere"] {
                    let template = PublishTemplate(routingKey: key, mandatory: true, properties: properties)
                    [UInt8]("body".utf8).withUnsafeBytes { channel.publish(template, body: $0) }
                }
            }
            try await channel.call(BasicConsume(queue: "q"))
            try await channel.call(BasicConsume(queue: "next"))
            var keys: Set<String> = []
            for await message in seen {
                #expect(message.properties == properties && message.body == "body" && message.exchange.isEmpty)
                keys.insert(message.key)
                if keys.count == 3 { break }
            }
            #expect(keys == ["q", "next", "nowhere"])
            await connection.close()
        }
    }

    private struct Seen: Sendable {
        let exchange: String
        let key: String
        let properties: BasicProperties?
        let body: String

        init(_ message: ClientMessage) {
            exchange = message.published.exchange
            key = String(decoding: message.published.routingKey, as: UTF8.self)
            properties = try? ContentHeader(decoding: message.header).properties
            body = String(decoding: message.body, as: UTF8.self)
        }
    }

    @Test("a refusal carries the broker's code and text, and ends the channel alone")
    func refusal() async throws {
        try await withBroker { uri in
            let connection = try await ClientConnection.open(uri)
            let channel = try await connection.openChannel()
            let refused = ClientError.refused(code: 404, text: "NOT_FOUND - no queue 'missing' in vhost '/'")
            await #expect(throws: refused) {
                try await channel.call(QueueDeclare(queue: "missing", passive: true))
            }
            await #expect(throws: refused) { try await channel.call(QueueDeclare(queue: "other")) }
            let other = try await connection.openChannel()
            try await other.call(QueueDeclare(queue: "other"))
            await connection.close()
        }
    }

    @Test("many methods are called in one go, and the first refusal is what the caller gets")
    func pipelined() async throws {
        try await withBroker { uri in
            let connection = try await ClientConnection.open(uri)
            let channel = try await connection.openChannel()
            let names = (0..<1000).map { "q\($0)" }
            try await channel.call(all: names.map { QueueDeclare(queue: $0) })
            try await channel.call(all: names.map { QueueDeclare(queue: $0, passive: true) })
            try await channel.call(all: [QueueDelete]())
            await #expect(
                throws: ClientError.refused(code: 404, text: "NOT_FOUND - no queue 'missing' in vhost '/'")
            ) {
                try await channel.call(all: ["q0", "missing", "q1"].map { QueueDeclare(queue: $0, passive: true) })
            }
            await connection.close()
        }
    }

    @Test("a callback gets the reply on the loop, and the end of the connection as well")
    func callbacks() async throws {
        try await withBroker { uri in
            let connection = try await ClientConnection.open(uri)
            let channel = try await connection.openChannel()
            let replies: [Result<Method, ClientError>] = await withCheckedContinuation { continuation in
                channel.onLoop { channel in
                    channel.ask(TxSelect()) { first in
                        channel.ask(TxCommit()) { second in continuation.resume(returning: [first, second]) }
                    }
                }
            }
            #expect(replies.map { try? $0.get().id } == [TxSelectOK.id, TxCommitOK.id])
            await connection.close()
            let late = await withCheckedContinuation { continuation in
                channel.onLoop { $0.ask(TxCommit()) { continuation.resume(returning: $0) } }
            }
            #expect(late == .failure(.disconnected))
        }
    }

    @Test("wrong credentials are refused in the broker's words")
    func credentials() async throws {
        try await withBroker { uri in
            var wrong = uri
            wrong.password = "wrong"
            await #expect(
                throws: ClientError.refused(
                    code: 403,
                    text: "ACCESS_REFUSED - Login was refused using authentication mechanism PLAIN. For details see "
                        + "the broker logfile.")
            ) {
                try await ClientConnection.open(wrong)
            }
        }
    }

    @Test("nobody listening is an error that names the address")
    func unreachable() async throws {
        do {
            _ = try await ClientConnection.open(AMQPURI("amqp://127.0.0.1:1"))
            Issue.record("connected to nothing")
        } catch {
            #expect(error.description.contains("127.0.0.1:1"))
        }
    }

    @Test("URIs name host, port, user, password and virtual host; nonsense is refused")
    func uris() throws {
        let full = try AMQPURI("amqp://us%40er:p%2Fw@mq.example:5673/a%2Fb")
        #expect(full.host == "mq.example" && full.port == 5673)
        #expect(full.user == "us@er" && full.password == "p/w" && full.virtualHost == "a/b")
        let short = try AMQPURI("amqp://localhost")
        #expect(short.port == 5672 && short.user == "guest" && short.virtualHost == "/")
        for text in ["", "http://localhost", "amqp://", "localhost:5672", "amqp://h:0"] {
            #expect(throws: ClientError.self) { try AMQPURI(text) }
        }
    }
}
