import Synchronization
import WarrenAMQP
import WarrenAMQPClient
import WarrenManagementModel
import WarrenTestSupport

/// One vhost of a broker with three nodes, in which a test plants a topology.
final class TestVhost: Sendable {
    typealias Endpoint = any Inspecting & Administering

    let vhost: String
    let endpoint: Endpoint
    let broker: EndpointCapabilities
    let nodes: [String]
    private let address: AMQPURI
    private let connections = Mutex<[ClientConnection]>([])

    init(_ vhost: String, at endpoint: Endpoint, amqpPort: Int) async throws {
        try await endpoint.declareVhost(name: vhost)
        self.vhost = vhost
        self.endpoint = endpoint
        broker = try await endpoint.capabilities()
        nodes = try await endpoint.nodes().map(\.name)
        address = AMQPURI(host: "127.0.0.1", port: amqpPort, user: "guest", password: "guest", virtualHost: vhost)
    }

    func close() async { for connection in connections.withLock({ $0 }) { await connection.close() } }

    /// A quorum queue in which no rule finds anything, unless the arguments add a weakness.
    func quorum(_ name: String, _ arguments: [String: JSONValue] = [:], on node: Int = 0) async throws {
        let unlimited: [String: JSONValue] =
            broker.has(.defaultDeliveryLimit) ? ["x-delivery-limit": -1] : [:]
        try await declare(name, QueueSettings(type: "quorum", arguments: unlimited.merging(arguments) { $1 }), on: node)
    }

    /// A quorum queue that dead-letters at least once.
    func deadLettering(_ name: String, to exchange: String, _ arguments: [String: JSONValue] = [:], on node: Int = 0)
        async throws
    {
        let safe: [String: JSONValue] = [
            "x-dead-letter-exchange": .string(exchange), "x-dead-letter-strategy": "at-least-once",
            "x-overflow": "reject-publish",
        ]
        try await quorum(name, safe.merging(arguments) { $1 }, on: node)
    }

    func declare(_ name: String, _ settings: QueueSettings = QueueSettings(), on node: Int = 0) async throws {
        var settings = settings
        settings.node = nodes[node]
        try await endpoint.declareQueue(vhost: vhost, name: name, settings: settings)
    }

    /// An exchange, bound with a key to a new safe queue if `queue` names one.
    func exchange(
        _ name: String, _ settings: ExchangeSettings = ExchangeSettings(type: "direct"), to queue: String? = nil,
        key: String = ""
    ) async throws {
        try await endpoint.declareExchange(vhost: vhost, name: name, settings: settings)
        guard let queue else { return }
        try await quorum(queue, on: min(1, nodes.count - 1))
        try await bind(name, queue, key: key)
    }

    func bind(_ exchange: String, _ queue: String, key: String = "") async throws {
        try await endpoint.bind(BindingInfo(vhost: vhost, source: exchange, destination: queue, routingKey: key))
    }

    /// A policy for the queue `q`.
    func policy(_ definition: [String: JSONValue], named name: String = "p") async throws {
        try await endpoint.setPolicy(
            PolicyInfo(vhost: vhost, name: name, pattern: "^q$", appliesTo: "queues", definition: definition))
    }

    func channel() async throws -> ClientChannel {
        let connection = try await ClientConnection.open(address)
        connections.withLock { $0.append(connection) }
        return try await connection.openChannel()
    }

    /// Publishes three messages to the default exchange, on a channel that stays open.
    func publish(key: String = "q", confirms: Bool = true, isPersistent: Bool = true, mandatory: Bool = true)
        async throws
    {
        let channel = try await channel()
        if confirms { try await channel.call(ConfirmSelect()) }
        let template = PublishTemplate(
            routingKey: key, mandatory: mandatory, properties: BasicProperties(deliveryMode: isPersistent ? 2 : 1))
        channel.onLoop { channel in
            for _ in 0..<3 { Array("order".utf8).withUnsafeBytes { channel.publish(template, body: $0) } }
        }
        try await channel.call(QueueDeclare(queue: "q", passive: true))
    }

    /// Takes one message with `basic.get`, on a channel that stays open.
    func poll(acks: Bool) async throws {
        let channel = try await channel()
        try await eventually("a message") {
            try await self.endpoint.queue(vhost: self.vhost, name: "q").messagesReady ?? 0 > 0 ? true : nil
        }
        _ = try await channel.call(all: [BasicGet(queue: "q", noAck: !acks)])
    }

    func consume(acks: Bool, prefetch: UInt16) async throws {
        let channel = try await channel()
        try await channel.call(BasicQos(prefetchCount: prefetch))
        try await channel.call(BasicConsume(queue: "q", noAck: !acks))
    }
}
