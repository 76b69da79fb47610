import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenAMQPServer
import WarrenAuth
import WarrenBasics
import WarrenEngine
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTestSupport

@testable import WarrenMessages

/// A broker with a connection to it.
struct ConnectedBroker {
    let uri: AMQPURI
    let channel: ClientChannel
    let endpoint: any Inspecting & Administering & Configuring

    func declare(_ queue: String, _ arguments: FieldTable = [:]) async throws {
        try await channel.call(QueueDeclare(queue: queue, durable: true, arguments: arguments))
    }

    func publish(_ count: Int, to queue: String, _ properties: (Int) -> BasicProperties = { _ in .init() })
        async throws
    {
        let all = (0..<count).map { (PublishTemplate(routingKey: queue, properties: properties($0)), "m\($0)") }
        channel.onLoop { channel in
            for (template, body) in all { Array(body.utf8).withUnsafeBytes { channel.publish(template, body: $0) } }
        }
        // The answer comes after all publishes.
        try await channel.call(QueueDeclare(queue: queue, passive: true))
    }

    func publish(to exchange: String, key: String) async throws {
        try await publish(to: exchange, key: Array(key.utf8))
    }

    func publish(to exchange: String, key: String, headers: FieldTable) async throws {
        let template = PublishTemplate(
            exchange: exchange, routingKey: key, properties: BasicProperties(headers: headers))
        channel.onLoop { channel in [UInt8]().withUnsafeBytes { channel.publish(template, body: $0) } }
        try await channel.call(ExchangeDeclare(exchange: exchange, passive: true))
    }

    func publish(to exchange: String, key: [UInt8]) async throws {
        let template = PublishTemplate(exchange: exchange, key: key)
        channel.onLoop { channel in key.withUnsafeBytes { channel.publish(template, body: $0) } }
        try await channel.call(ExchangeDeclare(exchange: exchange, passive: true))
    }

    func bind(_ queue: String, to exchange: String, _ key: String) async throws {
        try await channel.call(QueueBind(queue: queue, exchange: exchange, routingKey: key))
    }

    /// Rejects every ready message of a queue, as a failing consumer does.
    @discardableResult
    func rejectAll(_ queue: String) async throws -> [ReadMessage] {
        let (messages, arrived) = AsyncStream.makeStream(of: ReadMessage.self)
        channel.onLoop { channel in
            channel.onDelivery = { [unowned channel] in
                arrived.yield(ReadMessage($0.message))
                channel.reject($0.tag, requeue: false)
            }
        }
        while case .basicGetOK = try await channel.call(BasicGet(queue: queue)) {}
        arrived.finish()
        return await messages.reduce(into: []) { $0.append($1) }
    }

    /// Holds the first messages of a queue, as the browser does.
    func hold(_ queue: QueueID, count: Int = 100, copies: String? = nil, accepting risks: Set<AcceptedRisk.Kind> = [])
        async throws -> (
            hold: QueueHold, messages: [ReadMessage]
        )
    {
        let source = try await mover.begin(
            .queue(queue, count: count, safetyCopies: copies, accepted: risks), at: endpoint)
        let hold = try #require(source as? QueueHold)
        var messages: [ReadMessage] = []
        try await eventually("the end of the reading") {
            messages += try hold.dequeue(atMost: .max)
            return hold.hold?.isReading == false ? true : nil
        }
        return (hold, messages)
    }

    func ready(_ queue: String) async throws -> Int {
        guard case .queueDeclareOK(let found) = try await channel.call(QueueDeclare(queue: queue, passive: true))
        else { return -1 }
        return Int(found.messageCount)
    }

    /// Takes all messages out of a queue, in order.
    func drain(_ queue: String) async throws -> [(properties: BasicProperties?, body: String)] {
        let count = try await ready(queue)
        guard count > 0 else { return [] }
        let (messages, arrived) = AsyncStream.makeStream(of: (BasicProperties?, String).self)
        let reader = try await ClientConnection.open(uri)
        let channel = try await reader.openChannel()
        channel.onLoop { channel in
            channel.onDelivery = {
                let properties = (try? ContentHeader(decoding: $0.message.header))?.properties
                arrived.yield((properties, String(decoding: $0.body, as: UTF8.self)))
            }
        }
        try await channel.call(BasicConsume(queue: queue, noAck: true))
        var all: [(BasicProperties?, String)] = []
        for await message in messages {
            all.append(message)
            if all.count == count { break }
        }
        await reader.close()
        return all
    }

    var mover: MessageMover { MessageMover(origin: .thisProcess) { [uri] () throws(EndpointError) in [uri] } }

    /// The source of a move that a test puts together itself.
    func sourceQueue(of plan: MovePlan, on connection: ClientConnection) async throws -> SourceQueue {
        try await SourceQueue(
            plan, on: connection, lift: LimitLift(for: plan, at: endpoint), mover: mover, at: endpoint)
    }

    func move(_ order: MoveOrder) async throws -> MoveTally { try await mover.move(order, at: endpoint) { _ in } }
}

/// Runs a test with a broker of its own.
func withConnectedBroker(name: String = "warren1@localhost", _ body: (ConnectedBroker) async throws -> Void)
    async throws
{
    var users = Users()
    users.add("billing", password: "billing")
    let broker = try await RunningBroker.start(NodeConfiguration(name: name, users: users, seed: 1))
    do {
        let uri = try AMQPURI("amqp://\(try #require(broker.amqpAddress))")
        let connection = try await ClientConnection.open(uri)
        try await body(
            ConnectedBroker(uri: uri, channel: try await connection.openChannel(), endpoint: broker.endpoint))
        await connection.close()
    } catch {
        try await broker.stop()
        throw error
    }
    try await broker.stop()
}
