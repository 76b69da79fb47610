import Foundation
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenAMQPServer
import WarrenEngine
import WarrenLocalCluster
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenManagementServer

@Suite("Metrics for Prometheus, and the figures of nodes and queues", .timeLimit(.minutes(10)))
struct MetricsTests {
    /// The values by name and labels. Checks that each line has its type before it, and comes once.
    private func scrape(_ endpoint: any ServedEndpoint, _ path: String) async throws -> [String: Double] {
        let reply = try await ManagementAPI(endpoint: endpoint).reply(to: "GET \(path)")
        #expect(reply.status == 200)
        var values = [String: Double]()
        var types = [Substring]()
        for line in String(decoding: reply.body, as: UTF8.self).split(separator: "\n") where !line.hasPrefix("# HELP ")
        {
            if line.hasPrefix("# TYPE ") {
                types.append(line.split(separator: " ")[2])
                continue
            }
            let blank = try #require(line.lastIndex(of: " "))
            let value = try #require(Double(line[blank...].dropFirst()))
            #expect(line.prefix { $0 != "{" && $0 != " " } == types.last)
            #expect(values.updateValue(value, forKey: String(line[..<blank])) == nil, "\(line)")
        }
        #expect(Set(types).count == types.count)
        return values
    }

    private func fill(
        _ endpoint: any Administering, _ name: String, _ count: Int, vhost: String = "/", type: QueueType? = nil
    )
        async throws
    {
        try await endpoint.declareQueue(vhost: vhost, name: name, settings: QueueSettings(type: type))
        for _ in 0..<count {
            let message = OutgoingMessage(routingKey: name, payload: [1, 2])
            #expect(try await endpoint.publish(message, vhost: vhost, exchange: ""))
        }
    }

    @Test("the three paths have sums, one line for each queue, and the families and vhosts that are asked for")
    func paths() async throws {
        let broker = try await RunningBroker.start(port: nil)
        try await broker.endpoint.declareVhost(name: "v")
        try await fill(broker.endpoint, "a\"\\", 1)
        try await fill(broker.endpoint, "b", 2, vhost: "v", type: "quorum")

        let sums = try await scrape(broker.endpoint, "/metrics")
        #expect(sums["rabbitmq_queue_messages_ready"] == 3 && sums["rabbitmq_queue_messages_bytes"] == 6)
        #expect(sums["rabbitmq_queues"] == 2 && sums["rabbitmq_alarms_memory_used_watermark"] == 0)
        #expect(sums[#"rabbitmq_global_messages_received_total{protocol="amqp091"}"#] == 3)

        let each = try await scrape(broker.endpoint, "/metrics/per-object")
        #expect(each[#"rabbitmq_queue_messages{vhost="/",queue="a\"\\"}"#] == 1)
        #expect(each[#"rabbitmq_raft_log_commit_index{vhost="v",queue="b"}"#] ?? 0 > 0)
        #expect(each[#"rabbitmq_raft_term{vhost="v",queue="b"}"#] ?? 0 > 0)

        let query = "family=queue_consumer_count&family=none&family=queue_coarse_metrics&vhost=v&vhost=none"
        let detailed = try await scrape(broker.endpoint, "/metrics/detailed?" + query)
        let expected = ["consumers": 0.0, "messages": 2, "messages_ready": 2, "messages_unacked": 0]
            .map { (#"rabbitmq_detailed_queue_\#($0){vhost="v",queue="b"}"#, $1) }
        #expect(detailed.filter { !$0.key.contains("_info{") } == Dictionary(uniqueKeysWithValues: expected))

        try await broker.endpoint.bind(BindingInfo(vhost: "v", source: "amq.topic", destination: "b"))
        let cluster = try await scrape(
            broker.endpoint, "/metrics/detailed?family=exchange_bindings&family=vhost_status")
        #expect(cluster[#"rabbitmq_cluster_exchange_bindings{vhost="v",exchange="amq.topic",type="topic"}"#] == 1)
        #expect(cluster[#"rabbitmq_cluster_vhost_status{vhost="v"}"#] == 1)
        try await broker.stop()
    }

    @Test("a connection that has closed stays in the counters")
    func churn() async throws {
        let broker = try await RunningBroker.start(port: 0)
        let connection = try await ClientConnection.open(try AMQPURI("amqp://\(try #require(broker.amqpAddress))"))
        _ = try await connection.openChannel()
        func counts() async throws -> [Double?] {
            let values = try await scrape(broker.endpoint, "/metrics")
            return ["connections", "channels"].flatMap { kind in
                ["", "_opened_total", "_closed_total"].map { values["rabbitmq_\(kind)\($0)"] }
            }
        }
        #expect(try await counts() == [1, 1, 0, 1, 1, 0])
        await connection.close()
        try await eventually("the connection to be gone") { try await counts() == [0, 1, 1, 0, 1, 1] ? true : nil }
        try await broker.stop()
    }

    @Test("Grafana's panels of publishers, of routed and of unconfirmed messages have figures that outlast the client")
    func dashboard() async throws {
        let broker = try await RunningBroker.start(port: 0)
        func counts() async throws -> [Double?] {
            let values = try await scrape(broker.endpoint, "/metrics")
            return [
                "publishers", "messages_received_confirm_total", "messages_confirmed_total", "messages_routed_total",
            ]
            .map { values[#"rabbitmq_global_\#($0){protocol="amqp091"}"#] }
        }
        let connection = try await ClientConnection.open(try AMQPURI("amqp://\(try #require(broker.amqpAddress))"))
        let plain = try await connection.openChannel()
        let confirming = try await connection.openChannel()
        try await plain.call(ExchangeDeclare(exchange: "x", type: "fanout"))
        for queue in ["a", "b"] {
            try await plain.call(QueueDeclare(queue: queue))
            try await plain.call(QueueBind(queue: queue, exchange: "x"))
        }
        try await confirming.call(ConfirmSelect())
        #expect(try await counts() == [0, 0, 0, 0])
        for channel in [plain, confirming, confirming] {
            channel.onLoop { channel in
                [UInt8]().withUnsafeBytes { channel.publish(PublishTemplate(exchange: "x", routingKey: ""), body: $0) }
            }
        }
        try await eventually("the publishes") { try await counts() == [2, 2, 2, 6] ? true : nil }
        try await plain.call(ExchangeDelete(exchange: "x"))
        await connection.close()
        try await eventually("the publishers to be gone") { try await counts() == [0, 2, 2, 6] ? true : nil }
        try await broker.endpoint.deleteVhost(name: "/")
        #expect(try await counts() == [0, 2, 2, 6])
        try await broker.stop()
    }

    @Test(
        "each drop counts once in a cluster, by its cause, unless it is dead-lettered",
        arguments: ["classic", "quorum"])
    func drops(type: String) async throws {
        let cluster = try await RunningCluster.start(ClusterOptions())
        let endpoint = cluster.endpoint
        func fill(_ name: String, _ count: Int, _ arguments: [String: JSONValue] = [:]) async throws {
            let settings = QueueSettings(type: QueueType(rawValue: type), arguments: arguments)
            try await endpoint.declareQueue(vhost: "/", name: name, settings: settings)
            for _ in 0..<count {
                _ = try await endpoint.publish(
                    OutgoingMessage(routingKey: name, payload: [1]), vhost: "/", exchange: "")
            }
        }
        try await fill("dead-lettered", 7, ["x-max-length": 1, "x-dead-letter-exchange": "amq.fanout"])
        try await fill("short", 4, ["x-max-length": 1])
        try await fill("expiring", 2, ["x-message-ttl": 1])
        try await fill("without exchange", 3, ["x-message-ttl": 1, "x-dead-letter-exchange": "gone"])
        try await fill("rejected", 1)
        _ = try await endpoint.getMessages(vhost: "/", queue: "rejected", count: 1, mode: .rejectRemove, truncate: nil)
        let expected: [DropCause: Int] = [.expired: 5, .overflowed: 3, .rejected: 1, .deliveryLimit: 0]
        try await eventually("the drops") {
            let nodes = await endpoint.nodeCounters()
            return nodes.reduce(into: [:]) { $0.merge($1.drops, uniquingKeysWith: +) } == expected ? true : nil
        }
        let name = "rabbitmq_global_messages_dead_lettered_maxlen_total"
        let values = try await scrape(endpoint, "/metrics")
        #expect(values[name + #"{queue_type="rabbit_\#(type)_queue",dead_letter_strategy="disabled"}"#] == 3)
        try await cluster.stop()
    }

    @Test("a publish to a missing exchange counts as received, and a vhost keeps the counts of closed channels")
    func lostPublishes() async throws {
        let broker = try await RunningBroker.start(port: 0)
        for exchange in ["gone", "amq.direct", "amq.direct"] {
            let connection = try await ClientConnection.open(try AMQPURI("amqp://\(try #require(broker.amqpAddress))"))
            let channel = try await connection.openChannel()
            channel.onLoop { channel in
                let template = PublishTemplate(exchange: exchange, routingKey: "typo")
                [UInt8]().withUnsafeBytes { channel.publish(template, body: $0) }
            }
            _ = try? await channel.call(BasicQos(prefetchCount: 1))
            await connection.close()
        }
        try await eventually("the channels to be gone") {
            await broker.endpoint.nodeCounters().first?.channelsClosed == 3 ? true : nil
        }
        let values = try await scrape(broker.endpoint, "/metrics")
        #expect(values[#"rabbitmq_global_messages_received_total{protocol="amqp091"}"#] == 3)
        #expect(values["rabbitmq_channel_messages_published_total"] == 2)
        #expect(await broker.endpoint.nodeCounters().map { $0.received - $0.handled } == [1])
        let reply = try await ManagementAPI(endpoint: broker.endpoint).reply(to: "GET /api/vhosts/%2F")
        let stats = try JSONDecoder().decode(VhostInfo.self, from: Data(reply.body)).messageStats
        #expect(stats?.publish?.value == 2 && stats?.dropUnroutable?.value == 2)
        try await broker.stop()
    }

    /// Queues declared, created and deleted.
    private func churn(of endpoints: [EmbeddedEndpoint]) async throws -> [Double] {
        var sums = [0.0, 0, 0]
        for endpoint in endpoints {
            let values = try await scrape(endpoint, "/metrics")
            for (place, word) in ["declared", "created", "deleted"].enumerated() {
                sums[place] += try #require(values["rabbitmq_queues_\(word)_total"])
            }
        }
        return sums
    }

    @Test("queues that are declared, created and deleted count once, and not again after a restart")
    func queueChurn() async throws {
        let folder = try TemporaryFolder()
        let broker = try await RunningBroker.start(data: DataOptions(path: folder.path))
        let connection = try await ClientConnection.open(try AMQPURI("amqp://\(try #require(broker.amqpAddress))"))
        let channel = try await connection.openChannel()
        for queue in ["a", "a", "b"] { try await channel.call(QueueDeclare(queue: queue, durable: true)) }
        try await channel.call(QueueDelete(queue: "b"))
        #expect(try await churn(of: [broker.endpoint]) == [3, 2, 1])
        await connection.close()
        try await broker.stop()
        let again = try await RunningBroker.start(port: nil, data: DataOptions(path: folder.path))
        #expect(try await churn(of: [again.endpoint]) == [0, 0, 0])
        try await again.stop()
        withExtendedLifetime(folder) {}
    }

    @Test("each queue of a cluster counts on one node")
    func cluster() async throws {
        let cluster = try await RunningCluster.start(ClusterOptions())
        try await fill(cluster.endpoint(of: 1), "classic", 1)
        try await fill(cluster.endpoint(of: 2), "quorum", 2, type: "quorum")
        var sums = [0.0, 0]
        for number in 1...3 {
            let values = try await scrape(cluster.endpoint(of: number), "/metrics")
            sums[0] += try #require(values["rabbitmq_queues"])
            sums[1] += try #require(values["rabbitmq_queue_messages"])
        }
        #expect(sums == [2, 3])
        #expect(try await churn(of: (1...3).map { cluster.endpoint(of: $0) }).dropFirst() == [2, 0])
        try await cluster.stop()
    }

    @Test("a metrics port has only the metrics and asks for no login; the management port asks for one")
    func ports() async throws {
        let broker = try await RunningBroker.start(port: nil)
        var settings = ManagementSettings()
        let management = try await ManagementListener.start(broker.endpoint, settings: settings)
        settings.servesOnlyMetrics = true
        let metrics = try await ManagementListener.start(broker.endpoint, settings: settings)
        let requests = [("/metrics", "localhost"), ("/api/overview", "localhost"), ("/metrics", "other.example")]
        for (listener, statuses) in [(metrics, [200, 404, 421]), (management, [401, 401, 421])] {
            let client = try await RawClient(port: listener.port)
            for (path, host) in requests { client.send("GET \(path) HTTP/1.1\r\nHost: \(host)\r\n\r\n") }
            #expect(try await client.answers(3) == statuses)
        }
        settings.servesOnlyMetrics = false
        let api = ManagementAPI(endpoint: broker.endpoint, settings)
        let check = "/api/health/checks/protocol-listener/http,http%2Fprometheus"
        #expect(try await api.reply(to: "GET \(check)").status == 200)
        await metrics.stop()
        #expect(try await api.reply(to: "GET \(check)").status == 503)
        await management.stop()
        try await broker.stop()
    }

    @Test("a node has the figures of its process, also under the name that Nagios' checks ask for")
    func node() async throws {
        let broker = try await RunningBroker.start(port: nil)
        let api = ManagementAPI(endpoint: broker.endpoint)
        let reply = try await api.reply(to: "GET /api/nodes/rabbit@localhost")
        let node = try JSONDecoder().decode(NodeInfo.self, from: Data(reply.body))
        let used = try #require(node.fdUsed)
        let sockets = try #require(node.socketsTotal)
        let files = try #require(node.fdTotal)
        #expect(node.name == "warren1@localhost" && 3 < used && used < sockets && sockets < files)
        #expect(node.processID == String(ProcessInfo.processInfo.processIdentifier))
        try await broker.stop()
    }

    @Test("every path that Telegraf asks for answers, and the node's memory has a total")
    func telegraf() async throws {
        let broker = try await RunningBroker.start(port: nil)
        let api = ManagementAPI(endpoint: broker.endpoint)
        for path in ["overview", "nodes", "queues", "exchanges", "federation-links"] {
            #expect(try await api.reply(to: "GET /api/" + path).status == 200, "\(path)")
        }
        let reply = try await api.reply(to: "GET /api/nodes/warren1@localhost/memory")
        let found = try JSONDecoder().decode([String: [String: [String: Int]]].self, from: Data(reply.body))
        #expect(found["memory"]?["total"]?["allocated"] != nil)
        #expect(try await api.reply(to: "GET /api/nodes/none/memory").status == 404)
        try await broker.stop()
    }

    @Test("a queue's depth has a rate, which is negative while the queue shrinks")
    func growth() async throws {
        let broker = try await RunningBroker.start(port: nil)
        func rate() async throws -> Double {
            try await broker.endpoint.queue(vhost: "/", name: "q").messagesDetails?.rate ?? 0
        }
        // The queue shrinks at every look below: a look that comes late would miss a single fall.
        try await fill(broker.endpoint, "q", 500)
        try await eventually("the queue to grow") {
            try await fill(broker.endpoint, "q", 3)
            return try await rate() > 0 ? true : nil
        }
        try await eventually("the queue to shrink") {
            _ = try await broker.endpoint.getMessages(vhost: "/", queue: "q", count: 1, mode: .remove, truncate: 0)
            return try await rate() < 0 ? true : nil
        }
        try await broker.stop()
    }
}
