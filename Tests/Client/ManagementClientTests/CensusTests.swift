import Foundation
import Testing
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenManagementClient

/// The counts of all queues, from servers that answer as RabbitMQ 4.3.6 and LavinMQ 2.9.1 do.
@Suite(.timeLimit(.minutes(10))) struct CensusTests {
    private typealias Entry = QueueCounts.Entry

    private static func metrics(node: String, leads: [String: Int], follows: [String] = []) -> String {
        func line(_ metric: String, _ queue: String, _ more: String = "", _ value: Int) -> String {
            "rabbitmq_detailed_queue_\(metric){vhost=\"/\",queue=\"\(queue)\"\(more)} \(value)\n"
        }
        let queues = leads.sorted { $0.key < $1.key }
        let type = #",queue_type="rabbit_quorum_queue""#
        var text = "# TYPE rabbitmq_detailed_queue_messages_ready gauge\n"
        text += #"rabbitmq_detailed_queue_messages_ready{vhost="closed",queue="secret"} 1"# + "\n"
        for (name, ready) in queues { text += line("messages_ready", name, "", ready) }
        for name in follows { text += line("messages_ready", name, "", 999) }
        for (name, _) in queues { text += line("messages_unacked", name, "", 2) + line("messages", name, "", 77) }
        for (name, _) in queues { text += line("consumers", name, "", 1) }
        for (name, _) in queues.reversed() { text += line("info", name, type + #",membership="leader""#, 1) }
        for name in follows { text += line("info", name, type + #",membership="follower""#, 1) }
        return text + "rabbitmq_identity_info{rabbitmq_node=\"\(node)\",rabbitmq_cluster=\"c\"} 1\n"
    }

    @Test(
        "the term of a quorum queue is read under its names on RabbitMQ 3.13.7 and 4.3.6",
        arguments: ["term_total", "term"])
    func terms(name: String) {
        var reader = MetricsReader([.raft], vhosts: nil)
        let text = "rabbitmq_detailed_raft_\(name) 1\nrabbitmq_detailed_raft_\(name){vhost=\"/\",queue=\"q\"} 3\n"
        Array(text.utf8).withUnsafeBytes { reader.read($0) }
        #expect(reader.metrics.terms == [QueueID(vhost: "/", name: "q"): 3])
    }

    private func read(_ text: String, in size: Int = .max) -> (entries: [Entry], problem: String?) {
        let reader = reader(of: text, in: size)
        return (reader.metrics.entries, reader.problem)
    }

    private func reader(of text: String, in size: Int = .max) -> MetricsReader {
        var reader = MetricsReader(vhosts: ["/"])
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            rest.prefix(size).withUnsafeBytes { reader.read($0) }
            rest = rest.dropFirst(size)
        }
        return reader
    }

    private func entry(_ name: String, _ node: String, _ ready: Int) -> Entry {
        var entry = Entry(
            QueueID(vhost: "/", name: name), type: "quorum", node: node, ready: ready, unacknowledged: 2, consumers: 1)
        entry.total = 77
        return entry
    }

    @Test("names with escapes are read the same however the reply is cut", arguments: [1, 7, 100, 100_000])
    func pieces(_ size: Int) {
        let text = Self.metrics(node: "a@h", leads: [#"say \"hi\"} 1\n\\"#: 5, "grüße,x=y": 6])
        let (entries, problem) = read(text, in: size)
        #expect(entries == [entry("grüße,x=y", "a@h", 6), entry("say \"hi\"} 1\n\\", "a@h", 5)] && problem == nil)
    }

    @Test(
        "the deliveries of all nodes are added up, and those of a deleted queue, which RabbitMQ 4.3.6 keeps, are left out"
    )
    func deliveries() {
        let nodes = [["orders": 5], [:]].map { leads in
            let counters = ["orders", "deleted"].map {
                #"rabbitmq_detailed_queue_messages_acked_total{vhost="/",queue="\#($0)"} 4"# + "\n"
            }
            return reader(of: counters.joined() + Self.metrics(node: "a@h", leads: leads)).metrics
        }
        #expect(
            QueueCounts(nodes).entries.map { "\($0.id.name) \($0.ready ?? 0) \($0.settled ?? 0)" } == ["orders 5 8"])
    }

    @Test("LavinMQ's metrics have other names, another order of labels, and no escapes")
    func lavinMQ() {
        let (entries, _) = read(#"lavinmq_detailed_queue_messages_ready{queue="a "b" \n", vhost="/"} 3"# + "\n")
        #expect(entries == [Entry(QueueID(vhost: "/", name: #"a "b" \n"#), ready: 3)])
    }

    @Test("RabbitMQ 3.10 writes names without escapes")
    func unescaped() {
        var reader = MetricsReader(vhosts: ["/"], hasEscapes: false)
        let line = #"rabbitmq_detailed_queue_messages_ready{vhost="/",queue="a"b\new"} 3"# + "\n"
        Array(line.utf8).withUnsafeBytes { reader.read($0) }
        #expect(reader.metrics.entries == [Entry(QueueID(vhost: "/", name: #"a"b\new"#), ready: 3)])
    }

    @Test("a number that is no count is not provided, and an unreadable reply is not used")
    func badInput() {
        let start = #"rabbitmq_detailed_queue_messages_ready{vhost="/",queue="q"#
        for (number, count) in [("1.0e3", 1_000), ("4 1700000000", 4), ("NaN", nil), ("-1", nil), ("9e18", nil)] {
            #expect(read("\(start)\"} \(number)\n").entries.map(\.ready) == [count])
        }
        for end in ["", #"\b"} 1"#, "\\", "\"", "\",", String(repeating: "x", count: 5_000) + "\"} 1"] {
            #expect(read("\(start)\(end)\n", in: 50).problem == "a line of queue_messages_ready cannot be read")
        }
        #expect(read("<html></html>\n").problem == "its response is not RabbitMQ metrics")
    }

    @Test("a wildcard listener is tried at the node's host and at that of management, never at another's loopback")
    func addresses() throws {
        var overview = Overview()
        overview.node = "rabbit@a"
        overview.listeners = [
            Listener(node: "rabbit@a", protocol: "http/prometheus", ipAddress: "::", port: 1),
            Listener(node: "rabbit@b", protocol: "https/prometheus", ipAddress: "fd00::2", port: 2),
            Listener(node: "third@localhost", protocol: "http/prometheus", ipAddress: "127.0.0.1", port: 3),
            Listener(node: "rabbit@d", protocol: "amqp", ipAddress: "::", port: 4),
        ]
        let targets = MetricsAddresses.listeners.targets(overview, from: try EndpointURL("https://mq"))
        #expect(
            targets.map { $0.urls.map(\.address) } == [
                ["http://mq:1", "http://a:1"], ["https://[fd00::2]:2", "https://b:2", "https://mq:2"], ["http://mq:3"],
            ])
        let named = try MetricsAddresses(["http://a/metrics", "https://b/mq/metrics/detailed/"]).named
        #expect(named.map(\.address) == ["http://a:15692", "https://b:443/mq"])
        for bad in [["http://ops:secret@a"], ["a:15692"], ["off", "http://a"]] {
            #expect(throws: ConfigurationError.notAMetricsAddress) { try MetricsAddresses(bad) }
        }
    }

    /// The census of a cluster of the nodes "a@h" and "b@h", whose metrics ports give these replies.
    private func census(_ replies: [ScriptedServer.Reply]) async throws -> QueueCounts {
        let nodes = try replies.map { reply in try ScriptedServer { _ in reply } }
        let listeners = zip(["a@127.0.0.1", "b@127.0.0.1"], nodes).map {
            #"{"node": "\#($0)", "protocol": "http/prometheus", "ip_address": "::", "port": \#($1.port)}"#
        }
        let answers = [
            "/api/overview": #"{"product_name": "RabbitMQ", "listeners": [\#(listeners.joined(separator: ","))]}"#,
            "/api/whoami": #"{"name": "guest", "tags": ["monitoring"]}"#,
            "/api/vhosts": #"[{"name": "/"}, {"name": "closed"}]"#,
            "/api/exchanges": #"[{"name": "", "vhost": "/"}]"#,
            "/api/queues": #"""
            [{"vhost": "/", "name": "one", "node": "a@127.0.0.1", "messages_ready": 10},
             {"vhost": "/", "name": "two", "node": "b@127.0.0.1", "messages_ready": 20, "consumers": ""}]
            """#,
        ]
        let management = try ScriptedServer { request in
            .json(answers[String(request.line.dropFirst(4).prefix { $0 != "?" && $0 != " " })] ?? "")
        }
        defer { for server in nodes + [management] { server.stop() } }
        let url = try EndpointURL(management.url)
        let endpoint = try RemoteEndpoint(url, credentials: Credentials(for: url, environment: [:]))
        let census = try await endpoint.census(vhost: nil)
        await endpoint.shutdown()
        #expect(nodes.map { $0.requests.map { $0.headers["authorization"] } } == [[nil], [nil]], "no password")
        return try #require(census)
    }

    private let first = ScriptedServer.Reply.json(metrics(node: "a@127.0.0.1", leads: ["one": 1], follows: ["two"]))

    @Test("a queue has the counts of its leader, and a vhost without permission has no queues")
    func cluster() async throws {
        let second = Self.metrics(node: "b@127.0.0.1", leads: ["two": 2], follows: ["one"])
        let census = try await census([first, .json(second)])
        #expect(census.entries == [entry("one", "a@127.0.0.1", 1), entry("two", "b@127.0.0.1", 2)])
        #expect(census.missing.isEmpty)
    }

    @Test("a node whose port leads elsewhere is missing, and management lists its queues")
    func missingNode() async throws {
        let census = try await census([first, .json(Self.metrics(node: "other@h", leads: ["foreign": 5]))])
        #expect(census.entries.map(\.id.name) == ["one", "two"] && census.entries.map(\.ready) == [1, 20])
        #expect(census.missing.map(\.node) == ["b@127.0.0.1"] && census.missing[0].reason.hasSuffix("to other@h"))
    }

    @Test("if no node gives metrics, management lists all counts, and the reason is kept")
    func noMetrics() async throws {
        let census = try await census([.json("", status: 401), .json("", status: 503)])
        #expect(census.entries.map(\.ready) == [10, 20])
        guard case .management(let reason) = census.source else { throw EndpointError.malformed("\(census.source)") }
        #expect(reason.contains("it requires another login"))
    }
}

/// The samples in the answers of RabbitMQ 4.3.6 and LavinMQ 2.9.1.
@Suite struct KeptSampleTests {
    private func samples(_ json: String) throws -> [KeptSample] {
        KeptSample.all(in: try JSONDecoder().decode(Samples.self, from: Data(json.utf8)))
    }

    @Test("RabbitMQ's counters become rates, and a level ahead of them is left out")
    func rabbitMQ() throws {
        let kept = try samples(
            """
            {"messages_ready_details": {"samples": [{"sample": 9, "timestamp": 1798260615000},
                {"sample": 8, "timestamp": 1798260610000}, {"sample": 7, "timestamp": 1798260605000}]},
             "message_stats": {"publish_details": {"samples": [{"sample": 213, "timestamp": 1798260610000},
                {"sample": 203, "timestamp": 1798260605000}, {"sample": 999, "timestamp": 1798260600000}]}}}
            """)
        #expect(
            kept == [
                KeptSample(age: .seconds(5), figures: [.ready: 7]),
                KeptSample(age: .zero, figures: [.ready: 8, .publish: 2]),
            ])
    }

    /// RabbitMQ 4.3.6 answers like this after a restart, although the queue held its messages all the time. See
    /// `docs/findings/history-before-start-is-zero.sh`.
    @Test("the zeros from before RabbitMQ began to measure are unknown, but later zeros are kept")
    func zerosBeforeStart() throws {
        func series(_ values: [Int]) -> String {
            let samples = values.enumerated().map { index, value in
                #"{"sample": \#(value), "timestamp": \#(1_798_260_610_000 - index * 5_000)}"#
            }
            return #"{"samples": [\#(samples.joined(separator: ","))]}"#
        }
        let kept = try samples(
            """
            {"messages_ready_details": \(series([7, 0, 7, 0, 0])),
             "messages_unacknowledged_details": \(series([0, 0, 0, 0, 0]))}
            """)
        #expect(kept.map(\.age) == [.seconds(10), .seconds(5), .zero])
        #expect(kept.map { $0.figures[.ready] } == [7, 0, 7])
        #expect(kept.map { $0.figures[.unacknowledged] } == [0, 0, 0])
        #expect(try samples(#"{"messages_ready_details": \#(series([0, 0]))}"#).isEmpty)
    }

    @Test("a backlog that has survived a restart does not seem to have arrived all at once")
    func backlogBeforeStart() {
        let restarted = KeptCounters(figures: ["messages": [2_600, 2_700, 0, 0], "publish": [40, 10, 0, 0]])
        #expect(restarted.withoutPadding.figures == ["messages": [2_600, 2_700], "publish": [40, 10]])
        let withoutClients = KeptCounters(figures: ["messages": [7, 7, 0]])
        #expect(withoutClients.withoutPadding.figures == ["messages": [7, 7]])
    }

    @Test(
        "the zeros of a queue that really was empty are kept",
        arguments: [
            ["messages": [900, 400, 0, 0], "publish": [900, 400, 0, 0]],
            ["messages": [900, 400, 0, 0], "ack": [5, 5, 5, 5]],
            ["messages": [0, 0, 0, 0]],
        ])
    func emptyBefore(figures: [String: [Int]]) {
        #expect(KeptCounters(figures: figures).withoutPadding.figures == figures)
    }

    @Test("two samples of a counter give a rate only if they are at least a second apart", arguments: [0, 999, 1_000])
    func closeSamples(milliseconds: Int) throws {
        let kept = try samples(
            """
            {"message_stats": {"publish_details": {"samples": [
                {"sample": 213, "timestamp": \(1_798_260_610_000 + milliseconds)},
                {"sample": 203, "timestamp": 1798260610000}]}}}
            """)
        #expect(kept == (milliseconds < 1_000 ? [] : [KeptSample(age: .zero, figures: [.publish: 10])]))
    }

    @Test("LavinMQ's logs are levels and rates, the oldest first")
    func lavinMQ() throws {
        let kept = try samples(
            #"{"queue_totals": {"messages_ready_log": [3, 4]}, "message_stats": {"ack_details": {"log": [1.5]}}}"#)
        #expect(
            kept == [
                KeptSample(age: .seconds(5), figures: [.ready: 3]),
                KeptSample(age: .zero, figures: [.ready: 4, .ack: 1.5]),
            ])
    }
}
