import Synchronization
import WarrenAMQP
import WarrenAMQPClient
import WarrenBasics
import WarrenManagementModel
import WarrenTestSupport

extension SplitMix64 {
    mutating func number(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &self) }
    mutating func chance(_ percent: Int) -> Bool { number(1...100) <= percent }
    mutating func pick<Item>(_ items: some Collection<Item>) -> Item? { items.randomElement(using: &self) }
}

/// The queues, exchanges, bindings and clients of one vhost.
///
/// It has no choice that depends on timing. Every consumer holds as many messages as it may and never acknowledges,
/// and dead letters go only to the queue `dead` and from there to `grave`.
struct RandomTopology: Sendable {
    struct Queue: Sendable {
        let name: String
        var isQuorum = false
        var isAutoDelete = false
        /// The client that it is exclusive to.
        var owner: String?
        var arguments = FieldTable()
        var ready = 0
        /// The prefetch count of each client that consumes it.
        var consumers: [String: Int] = [:]
    }

    static let sinks = ["dead", "grave"]
    private static let queueNames = [
        ".", "..", "contents", "bindings", "a/b", "%2F", "q?x=1", "ü ñ", "#", "a+b", "*", "plain", "jobs",
    ]
    private static let exchangeNames = [".", "..", "publish", "x/y", "é", "e#1", "events", "jobs", "50%"]

    let vhost: String
    /// Each client has one connection, and a user of this name.
    let clients: [String]
    private(set) var queues: [Queue] = []
    private(set) var exchanges = [ExchangeDeclare(exchange: "dlx", type: "fanout", durable: true)]
    private(set) var bindings: [BindingInfo] = []

    init(vhost: String, _ rng: inout SplitMix64) {
        self.vhost = vhost
        clients = ["\(vhost)-a", "\(vhost)-b"]
        for name in Self.queueNames.shuffled(using: &rng).prefix(rng.number(4...7)) + Self.sinks {
            queues.append(queue(name, &rng))
        }
        for name in Self.exchangeNames.shuffled(using: &rng).prefix(rng.number(3...5)) {
            let type = rng.chance(50) ? "fanout" : "direct"
            exchanges.append(ExchangeDeclare(exchange: name, type: type, durable: true, autoDelete: rng.chance(70)))
        }
        bindings = Self.sinks.prefix(rng.number(1...2)).map {
            BindingInfo(vhost: vhost, source: "dlx", destination: $0)
        }
        let sources = exchanges.dropFirst().map(\.exchange)
        let targets = queues.dropLast(2).map(\.name)
        for source in sources {
            for key in ["k", "a/b"].prefix(rng.chance(65) ? 1 : 2) {
                let isToQueue = rng.chance(60)
                bindings.append(
                    BindingInfo(
                        vhost: vhost, source: source, destination: rng.pick(isToQueue ? targets : sources) ?? "",
                        destinationType: isToQueue ? .queue : .exchange, routingKey: key))
            }
        }
    }

    private func queue(_ name: String, _ rng: inout SplitMix64) -> Queue {
        var queue = Queue(name: name, isQuorum: rng.chance(20), ready: rng.number(0...6))
        if !Self.sinks.contains(name) {
            queue.owner = !queue.isQuorum && rng.chance(25) ? rng.pick(clients) : nil
            queue.isAutoDelete = !queue.isQuorum && rng.chance(40)
            // RabbitMQ tells the owner of such a queue only through a consumer.
            let isHidden = queue.owner != nil && [".", ".."].contains(name)
            for client in queue.owner.map({ [$0] }) ?? clients where rng.chance(40) || isHidden {
                queue.consumers[client] = rng.number(1...2)
            }
        }
        if queue.isQuorum { queue.arguments["x-queue-type"] = .string("quorum") }
        if rng.chance(60) {
            let limit = rng.number(4...6)
            queue.arguments["x-max-length"] = .int32(Int32(limit))
            queue.ready = rng.chance(70) ? limit : min(limit, queue.ready)
            // A quorum queue refuses a few messages late.
            if !queue.isQuorum, rng.chance(25) { queue.arguments["x-overflow"] = .string("reject-publish") }
        }
        if name != "grave", rng.chance(60) {
            queue.arguments["x-dead-letter-exchange"] = .string(name == "dead" || rng.chance(50) ? "" : "dlx")
            queue.arguments["x-dead-letter-routing-key"] = .string(name == "dead" ? "grave" : "dead")
        }
        return queue
    }

    /// Builds it over AMQP, where every name is possible. Returns the connections of the clients.
    func build(on broker: AMQPURI, through endpoint: any Administering & Configuring) async throws -> [ClientConnection]
    {
        try await endpoint.declareVhost(name: vhost)
        var users = clients.map { UserInfo(name: $0, tags: []) }
        for place in users.indices { users[place].password = broker.password }
        try await endpoint.set(
            users.map(Setting.user) + (clients + [broker.user]).map { .permission(permission(of: $0)) })
        var connections = [ClientConnection]()
        var channels = [String: ClientChannel]()
        for client in clients {
            var uri = broker
            uri.user = client
            uri.virtualHost = vhost
            let connection = try await ClientConnection.open(uri, heartbeatSeconds: 0)
            connections.append(connection)
            channels[client] = try await connection.openChannel()
        }
        let common = try await connections[0].openChannel()
        try await common.call(all: exchanges)
        for queue in queues {
            let channel = queue.owner.flatMap { channels[$0] } ?? common
            try await channel.call(
                QueueDeclare(
                    queue: queue.name, durable: queue.owner == nil, exclusive: queue.owner != nil,
                    autoDelete: queue.isAutoDelete, arguments: queue.arguments))
            try await channel.call(
                all: bindings.filter { $0.destinationType == .queue && $0.destination == queue.name }.map {
                    QueueBind(queue: queue.name, exchange: $0.source, routingKey: $0.routingKey)
                })
        }
        try await common.call(
            all: bindings.filter { $0.destinationType == .exchange }.map {
                ExchangeBind(destination: $0.destination, source: $0.source, routingKey: $0.routingKey)
            })
        try await fill(through: common, consumers: channels)
        return connections
    }

    func permission(of user: String) -> PermissionInfo {
        PermissionInfo(user: user, vhost: vhost, configure: ".*", write: ".*", read: ".*")
    }

    /// The consumers get their messages first: the ready ones might not leave room for them.
    private func fill(through channel: ClientChannel, consumers: [String: ClientChannel]) async throws {
        // Before the calls below, whose answers show that each loop has set its callback.
        let deliveries = Deliveries()
        for consumer in consumers.values {
            consumer.onLoop { $0.onDelivery = { _ in deliveries.count.withLock { $0 += 1 } } }
        }
        for queue in queues {
            for (client, prefetch) in queue.consumers {
                try await consumers[client]?.call(BasicQos(prefetchCount: UInt16(prefetch)))
                try await consumers[client]?.call(BasicConsume(queue: queue.name))
            }
        }
        func publish(_ count: Int, to queue: Queue) {
            let template = PublishTemplate(exchange: "", routingKey: queue.name, mandatory: false)
            channel.onLoop { channel in
                for _ in 0..<count { Array("m".utf8).withUnsafeBytes { channel.publish(template, body: $0) } }
            }
        }
        for queue in queues { publish(queue.consumers.values.reduce(0, +), to: queue) }
        let held = queues.flatMap(\.consumers.values).reduce(0, +)
        try await eventually("the deliveries") { deliveries.count.withLock { $0 == held ? true : nil } }
        for queue in queues { publish(queue.ready, to: queue) }
    }

    private final class Deliveries: Sendable { let count = Mutex(0) }
}
