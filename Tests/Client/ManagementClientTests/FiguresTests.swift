import Testing
import WarrenManagementModel
import WarrenProxy
import WarrenTestSupport

@testable import WarrenManagementClient

/// The figures of a RabbitMQ without statistics. The lines are those of RabbitMQ 4.3.6 and 3.13.7.
@Suite(.timeLimit(.minutes(10))) struct FiguresTests {
    private static let orders = QueueID(vhost: "/", name: "orders")

    /// The reply of a node that leads `orders` if it is "a". `acks` has the count of each of its consumers' channels.
    private static func text(node: String, acks: [Int: Int], byQueue: Int? = nil, consumers: Int = 2) -> String {
        let queue = #"vhost="/",queue="orders""#
        var lines = ["process_resident_memory_bytes 131026944"]
        if node == "a" {
            lines += [
                "queue_messages{\(queue)} 5", "queue_messages_unacked{\(queue)} 2",
                "queue_consumers{\(queue)} \(consumers)",
            ]
        }
        for (pid, count) in acks.sorted(by: <) {
            let channel = #"channel="<0.\#(pid).0>""#
            lines += [
                "channel_consumers{\(channel)} 1", "channel_messages_unacked{\(channel)} 1",
                "channel_messages_delivered_ack_total{\(channel),\(queue)} \(count + 1)",
                "channel_messages_acked_total{\(channel),\(queue)} \(count)",
            ]
        }
        if let byQueue { lines.append("queue_messages_acked_total{\(queue)} \(byQueue)") }
        return lines.map { "rabbitmq_detailed_\($0)\n" }.joined()
            + #"rabbitmq_identity_info{rabbitmq_node="\#(node)"} 1"# + "\n"
    }

    private func metrics(_ texts: String...) -> [NodeMetrics] {
        texts.map { text in
            var reader = MetricsReader(vhosts: nil)
            Array(text.utf8).withUnsafeBytes { reader.read($0) }
            return reader.metrics
        }
    }

    private func queue(_ nodes: [NodeMetrics], _ ledger: CounterLedger) -> QueueInfo {
        var queue = QueueInfo(vhost: "/", name: "orders")
        BrokerFigures(nodes, ledger).complete(&queue, withConsumers: true)
        return queue
    }

    @Test("a channel that vanishes, starts again or appears does not distort the rate of its queue")
    func seriesBySeries() {
        var ledger = CounterLedger()
        let before = metrics(Self.text(node: "a", acks: [1: 1_000, 2: 50]), Self.text(node: "b", acks: [1: 700]))
        let after = metrics(Self.text(node: "a", acks: [2: 60, 3: 5]), Self.text(node: "b", acks: [1: 5]))
        ledger.add(before, countsByQueue: false, at: .zero)
        ledger.add(after, countsByQueue: false, at: .seconds(5))
        #expect(queue(after, ledger).messageStats?.ack == Measured(1_770, rate: 4))
    }

    @Test("where a queue has counters of its own, those of its channels are not added to them")
    func countedOnce() {
        var ledger = CounterLedger()
        let nodes = metrics(Self.text(node: "a", acks: [1: 30], byQueue: 100))
        ledger.add(nodes, countsByQueue: true, at: .zero)
        #expect(queue(nodes, ledger).messageStats?.ack?.value == 100)
        #expect(BrokerFigures(nodes, ledger).channels.map(\.messageStats?.ack?.value) == [30])
    }

    @Test("a consumer that no channel accounts for makes the queue's deliveries uncounted")
    func otherProtocol() {
        var ledger = CounterLedger()
        let nodes = metrics(Self.text(node: "a", acks: [1: 30], consumers: 2))
        ledger.add(nodes, countsByQueue: false, at: .zero)
        let channels = queue(nodes, ledger).consumerDetails?.map(\.channelDetails)
        #expect(channels?.map { $0?.name } == ["<0.1.0> on a", nil] && channels?.last == .some(nil))
        #expect(channels?.first??.isUntraceable == true)
    }

    /// The overview of a cluster of the nodes "a" and "b", whose metrics addresses lead to these nodes.
    private func overview(metricsOf nodes: [String], login: Credentials? = nil) async throws -> (
        overview: Overview, logins: Set<String?>
    ) {
        let servers = try nodes.map { node in try ScriptedServer { _ in .json(Self.text(node: node, acks: [1: 3])) } }
        let answers = [
            "/api/overview": #"{"rabbitmq_version": "3.13.7", "disable_stats": true, "node": "a"}"#,
            "/api/nodes": #"[{"name": "a", "running": true}, {"name": "b", "running": true}]"#,
        ]
        let management = try ScriptedServer { request in
            .json(answers[String(request.line.dropFirst(4).prefix { $0 != "?" && $0 != " " })] ?? "")
        }
        defer { for server in servers + [management] { server.stop() } }
        let endpoint = try RemoteEndpoint(
            EndpointURL(management.url), credentials: Credentials(user: "ops", password: "secret"),
            metrics: MetricsAddresses(servers.map(\.url), login: login))
        // On a busy machine, the first overview does not wait for the metrics.
        var overview = try await endpoint.overview()
        while overview.metricsProblem?.hasSuffix("in time") == true { overview = try await endpoint.overview() }
        await endpoint.shutdown()
        return (overview, Set(servers.flatMap(\.requests).map { $0.headers["authorization"] }))
    }

    @Test("the totals come from all nodes, which never get the broker's password")
    func allNodes() async throws {
        let (overview, logins) = try await overview(metricsOf: ["a", "b"])
        #expect(overview.countsMessages && overview.messageStats.ack == Measured(6, rate: 0))
        #expect(overview.queueTotals.messages?.value == 5 && overview.objectTotals.channels == 2)
        #expect(logins == [nil])
    }

    @Test("if a node is missing, or a load balancer hides it, a rate is unknown", arguments: [["a"], ["a", "a"]])
    func missingNode(answering: [String]) async throws {
        let (overview, _) = try await overview(metricsOf: answering)
        #expect(!overview.countsMessages && overview.messageStats.ack == nil)
        #expect(overview.metricsProblem == "the metrics of b are missing: no URL points to it")
    }

    @Test("a login for the metrics goes only to the addresses that were given with it, and not unencrypted")
    func login() async throws {
        let login = Credentials(user: "scraper", password: "other")
        #expect(try await overview(metricsOf: ["a", "b"], login: login).logins == [login.authorization])
        let addresses = try MetricsAddresses(["http://mq.example"], login: login)
        #expect(addresses.login(for: try EndpointURL("http://discovered.example:15692")) == nil)
        #expect(throws: ConfigurationError.insecure(address: "http://mq.example:15692")) {
            try RemoteEndpoint(
                EndpointURL("https://mq.example"), credentials: login, metrics: addresses, proxies: .direct)
        }
    }
}
