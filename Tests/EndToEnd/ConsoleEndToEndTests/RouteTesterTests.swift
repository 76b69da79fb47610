import Foundation
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenBasics
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTestSupport
import WarrenTopology

@Suite("the route tester names the queues that a real publish reaches", .integration)
struct RouteTesterTests {
    @Test("in 10 random topologies on a Warren")
    func warren() async throws { try await check(10, on: try await TestBroker.warren()) }

    @Test(
        "in 500 on a RabbitMQ, where it does not guess the routes of a plugin", .long,
        arguments: RabbitMQRelease.available(.v4_3))
    func rabbitMQ(_ release: RabbitMQRelease) async throws {
        try await check(500, on: try await TestBroker.rabbitMQ(release), unknownType: "x-local-random")
    }

    private func check(_ count: Int, on broker: TestBroker, unknownType: String? = nil) async throws {
        let seed =
            ProcessInfo.processInfo.environment["WARREN_TOPOLOGY_SEED"].flatMap(UInt64.init)
            ?? .random(in: 0..<1_000_000_000)
        print("routes from WARREN_TOPOLOGY_SEED=\(seed)")
        var random = RandomRoutes(rng: SplitMix64(seed: seed))
        let connection = try await ClientConnection.open(try AMQPURI(broker.uri), heartbeatSeconds: 0)
        let channel = try await connection.openChannel()
        for number in 0..<count { try await random.declare(number, on: channel) }
        if let unknownType {
            try await channel.call(ExchangeDeclare(exchange: "plugin", type: unknownType))
            try await channel.call(QueueBind(queue: RandomRoutes.queues(0)[0], exchange: "plugin"))
        }
        let url = try EndpointURL(try #require(broker.managementURL))
        let endpoint = try RemoteEndpoint(url, credentials: Credentials(for: url, environment: [:]), limits: .patient)
        let topology = try await endpoint.reader.topology(of: "/")
        if unknownType != nil { #expect(!topology.trace(from: "plugin", key: "", headers: [:]).route.isExact) }

        var routed = 0
        for number in (0..<count).flatMap({ [$0, $0, $0, $0] }) {
            let exchange = RandomRoutes.exchanges(number)[0]
            let key = random.key()
            let headers = random.headers()
            let template = PublishTemplate(
                exchange: exchange, routingKey: key, mandatory: false,
                properties: BasicProperties(headers: FieldTable(json: headers)))
            channel.onLoop { channel in [UInt8]([1]).withUnsafeBytes { channel.publish(template, body: $0) } }
            var reached: [String] = []
            for queue in RandomRoutes.queues(number) {
                guard case .queuePurgeOK(let purged) = try await channel.call(QueuePurge(queue: queue)) else {
                    continue
                }
                if purged.messageCount > 0 { reached.append(queue) }
            }
            let route = topology.trace(from: exchange, key: key, headers: headers).route
            #expect(
                route.isExact && route.certainQueues.map(\.wrappedValue).sorted() == reached,
                "\(exchange), key '\(key)', \(headers)")
            if !reached.isEmpty { routed += 1 }
        }
        print("\(4 * count) publishes, \(routed) of them routed")
        #expect((count / 2..<4 * count).contains(routed))
        await connection.abort()
        await endpoint.shutdown()
        broker.stop()
    }
}

/// Four exchanges and four queues, with bindings and alternate exchanges that may form cycles.
private struct RandomRoutes {
    var rng: SplitMix64

    static func exchanges(_ number: Int) -> [String] { (0..<4).map { "e\(number).\($0)" } }
    static func queues(_ number: Int) -> [String] { (0..<4).map { "q\(number).\($0)" } }

    private mutating func any<Value>(_ values: [Value]) -> Value { values[Int.random(in: values.indices, using: &rng)] }

    mutating func key(_ words: [String] = ["a", "a", "b", ""]) -> String {
        (0..<any([0, 1, 1, 2, 2, 3])).map { _ in any(words) }.joined(separator: ".")
    }

    mutating func headers() -> [String: JSONValue] {
        var headers: [String: JSONValue] = [:]
        for name in ["region", "tier", "x-trace"] {
            headers[name] = any([nil, nil, "eu", "1", .integer(1), .bool(true)])
        }
        return headers
    }

    mutating func declare(_ number: Int, on channel: ClientChannel) async throws {
        let exchanges = Self.exchanges(number)
        let queues = Self.queues(number)
        let types = exchanges.map { _ in any(["direct", "topic", "topic", "fanout", "headers"]) }
        for (name, type) in zip(exchanges, types) {
            let alternate = any([nil, nil, "missing", any(exchanges), any(exchanges)])
            let arguments: FieldTable = alternate.map { ["alternate-exchange": .string($0)] } ?? [:]
            try await channel.call(ExchangeDeclare(exchange: name, type: type, arguments: arguments))
        }
        try await channel.call(all: queues.map { QueueDeclare(queue: $0, exclusive: true) })
        for _ in 0..<10 {
            let source = any([0, 0, 1, 2, 3])
            // RabbitMQ 4.3.6 refuses a binding with three #.
            let key = (types[source] == "topic" ? key(["a", "b", "*", "#", ""]) : key()).replacing("#.#.#", with: "#.#")
            var match = types[source] == "headers" ? headers() : [:]
            if types[source] == "headers" { match["x-match"] = any([nil, "all", "any", "all-with-x", "any-with-x"]) }
            let arguments = FieldTable(json: match)
            if any([true, true, false]) {
                try await channel.call(
                    QueueBind(queue: any(queues), exchange: exchanges[source], routingKey: key, arguments: arguments))
            } else {
                try await channel.call(
                    ExchangeBind(
                        destination: any(exchanges), source: exchanges[source], routingKey: key, arguments: arguments))
            }
        }
    }
}
