import Foundation
import Testing
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenManagementClient

struct ReaderTests {
    private static let rabbit = #"{"rabbitmq_version": "4.3.6", "object_totals": {"queues": 3000}}"#
    private static let lavin = #"{"lavinmq_version": "2.12.0"}"#
    private let orders = QueueID(vhost: "shop", name: "orders")

    /// `answer` gets each request other than that for the overview, such as "GET /api/queues". Nil is a 404.
    private func withBroker(
        _ overview: String = rabbit, headers: String = "",
        _ answer: @escaping @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply?,
        _ body: (RemoteEndpoint, ScriptedServer) async throws -> Void
    ) async throws {
        let server = try ScriptedServer { request in
            if request.line == "GET /api/overview" { return .json(overview, headers: headers) }
            return answer(request) ?? .json("{}", status: 404)
        }
        defer { server.stop() }
        let endpoint = try RemoteEndpoint(
            EndpointURL(server.url), credentials: Credentials(user: "guest", password: "guest"))
        try await body(endpoint, server)
        await endpoint.shutdown()
    }

    /// The answer of a broker with 10,001 bindings, which cuts a list without `page`.
    private static func cutBindings(_ request: ScriptedServer.Request, hasPages: Bool) -> ScriptedServer.Reply? {
        guard request.line.contains("/bindings") else { return nil }
        let all = (0...10_000).map {
            #"{"vhost":"shop","source":"fan","destination":"q\#($0)","destination_type":"queue","routing_key":""}"#
        }
        guard hasPages, let paging = request.line.firstMatch(of: /page=(\d+)&page_size=(\d+)/),
            let page = Int(paging.1), let size = Int(paging.2)
        else { return .json("[\(all.prefix(10_000).joined(separator: ","))]") }
        let items = all.dropFirst((page - 1) * size).prefix(size).joined(separator: ",")
        return .json(#"{"items":[\#(items)],"page":\#(page),"page_size":\#(size),"filtered_count":10001}"#)
    }

    @Test("a list that was cut at 10,000 entries is read again by pages")
    func cutList() async throws {
        try await withBroker(Self.lavin, { Self.cutBindings($0, hasPages: true) }) { endpoint, _ in
            let bindings = try await endpoint.reader.bindings(.all(vhost: "shop"))
            #expect(bindings.count == 10_001 && bindings.last?.destination == "q10000")
        }
    }

    @Test("without pages, such a list is not taken for whole")
    func cutListWithoutPages() async throws {
        try await withBroker(Self.lavin, { Self.cutBindings($0, hasPages: false) }) { endpoint, _ in
            let error = await #expect(throws: EndpointError.self) {
                try await endpoint.reader.bindings(.all(vhost: "shop"))
            }
            #expect(error?.message.contains("may be cut off after 10,000 entries") == true)
        }
    }

    @Test("a queue whose argument is nested 600 deep is listed with the others")
    func deepArgument() async throws {
        let deep = String(repeating: #"{"a":"#, count: 600) + #""}]\"""# + String(repeating: "}", count: 600)
        let list =
            #"[{"vhost":"shop","name":"deep","arguments":{"note":\#(deep),"x-max-length":5}},{"vhost":"shop","name":"orders"}]"#
        try await withBroker(Self.rabbit, { $0.line.contains("/queues") ? .json(list) : nil }) { endpoint, _ in
            let queues = try await endpoint.reader.queues(in: "shop")
            #expect(queues.map(\.name) == ["deep", "orders"] && queues[0].arguments["x-max-length"] == 5)
        }
    }

    @Test("an object that cannot be decoded costs only itself, and the list is known not to be whole")
    func unreadableObject() async throws {
        let list = #"[{"vhost":"shop","name":7},{"vhost":"shop","name":"orders"}]"#
        try await withBroker(Self.rabbit, { $0.line.contains("/queues") ? .json(list) : nil }) { endpoint, _ in
            let gaps = ListGaps()
            let queues = try await endpoint.reader.noting(gaps).queues(in: "shop")
            #expect(queues.map(\.id) == [orders])
            #expect(gaps.clauses == ["1 of the queues cannot be read"])
            await #expect(throws: EndpointError.malformed("1 of the queues cannot be read")) {
                try await endpoint.reader.queues(in: "shop")
            }
        }
    }

    @Test("shared work asks once, and a fresh reader asks again")
    func freshness() async throws {
        try await withBroker(
            Self.rabbit,
            {
                $0.line.contains("/queues/shop/orders?")
                    ? .json(#"{"vhost":"shop","name":"orders","messages":1}"#) : nil
            }
        ) { endpoint, server in
            try await SharedReads.use(SharedReads()) {
                for reader in [endpoint.reader, endpoint.reader, endpoint.reader.fresh] {
                    _ = try await reader.queue(orders, with: .counts)
                }
            }
            #expect(server.requests.count { $0.line.contains("/queues") } == 2)
        }
    }

    /// What a follower answers about a quorum queue with 40 messages. The list lacks the queue while it has no leader.
    private static func follower(_ request: ScriptedServer.Request, hasLeader: Bool) -> ScriptedServer.Reply? {
        func queue(ready: Int) -> String {
            #"""
            {"vhost": "shop", "name": "orders", "type": "quorum", "node": "b", "policy": "cap",
             "messages": \#(ready), "messages_ready": \#(ready), "messages_unacknowledged": 0}
            """#
        }
        if request.line.contains("/queues/shop/orders") { return .json(queue(ready: 0)) }
        guard request.line.contains("/queues/shop?") else { return nil }
        return .json(#"{"items":[\#(hasLeader ? queue(ready: 40) : "")],"page":1,"page_count":1}"#)
    }

    @Test(
        "a quorum queue has the counts of its leader, and none while it has no leader",
        arguments: ["", #"{"node": "a"}, {"node": "b"}"#], [true, false])
    func quorumQueueOfAnotherNode(listeners: String, hasLeader: Bool) async throws {
        let overview = #"{"rabbitmq_version": "4.3.6", "listeners": [\#(listeners)]}"#
        try await withBroker(overview, { Self.follower($0, hasLeader: hasLeader) }) { endpoint, _ in
            let queue = try await endpoint.reader.queue(orders, with: .counts)
            #expect([queue.messages, queue.messagesReady] == (hasLeader ? [40, 40] : [nil, nil]))
            #expect(queue.policy == "cap")
        }
    }

    @Test("the settings of a quorum queue take no list, and come without a follower's counts")
    func settingsFromFollower() async throws {
        try await withBroker(Self.rabbit, { Self.follower($0, hasLeader: true) }) { endpoint, server in
            let queue = try await endpoint.reader.queue(orders, with: .settings)
            #expect(queue.policy == "cap" && queue.messages == nil)
            #expect(!server.requests.contains { $0.line.contains("/queues/shop?") })
        }
    }

    @Test("without statistics, a quorum queue's detail has the counts of its leader")
    func detailWithoutStatistics() async throws {
        let overview = #"{"rabbitmq_version": "4.3.6", "disable_stats": true}"#
        try await withBroker(overview, { Self.follower($0, hasLeader: true) }) { endpoint, _ in
            _ = try await endpoint.capabilities()
            let queue = try await endpoint.queue(vhost: "shop", name: "orders")
            #expect(queue.messagesReady == 40)
        }
    }

    @Test("on a broker with one node, counting a quorum queue takes no list")
    func quorumQueueOfOnlyNode() async throws {
        let overview = #"{"rabbitmq_version": "4.3.6", "listeners": [{"node": "b"}]}"#
        try await withBroker(overview, { Self.follower($0, hasLeader: true) }) { endpoint, server in
            let queue = try await endpoint.reader.queue(orders, with: .counts)
            #expect(queue.messages == 0)
            #expect(!server.requests.contains { $0.line.contains("/queues/shop?") })
        }
    }

    @Test("the samples of 40 queues with long names come in batches that RabbitMQ accepts")
    func longNames() async throws {
        let ids = (100..<140).map { QueueID(vhost: "shop", name: "billing.invoice.generation.\($0)") }
        let answer: @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply? = { request in
            guard let filter = request.line.firstMatch(of: /name=(.*)/)?.1.removingPercentEncoding else { return nil }
            guard filter.count <= 1_024 else { return .json(#"{"reason":"too long"}"#, status: 400) }
            let items = ids.filter { filter.contains($0.name) }.map { #"{"vhost":"shop","name":"\#($0.name)"}"# }
            return .json(#"{"items":[\#(items.joined(separator: ","))]}"#)
        }
        try await withBroker(Self.rabbit, answer) { endpoint, server in
            let samples = try await endpoint.reader.samples(of: ids)
            #expect(Set(samples.keys) == Set(ids))
            #expect(server.requests.count { $0.line.contains("/queues") } == 2)
        }
    }

    @Test("large definitions are sent in requests of under 1 MiB, the bindings after their queues")
    func largeDefinitions() async throws {
        var definitions = BrokerDefinitions()
        let names = (0..<5_000).map { String(repeating: "q", count: 200) + "\($0)" }
        definitions.queues = names.map {
            .init(vhost: "shop", name: $0, durable: true, autoDelete: false, arguments: [:])
        }
        let binding =
            #"[{"vhost":"shop","source":"amq.direct","destination":"\#(names[4_999])","destination_type":"queue","routing_key":""}]"#
        definitions.bindings = try JSONDecoder().decode([BrokerDefinitions.Binding].self, from: Data(binding.utf8))
        try await withBroker(Self.rabbit, { $0.line.hasPrefix("POST") ? .json("", status: 204) : nil }) {
            [definitions] endpoint, server in
            try await endpoint.add(definitions, vhost: nil)
            let bodies = server.requests.filter { $0.line.hasPrefix("POST") }.map { Data($0.body.utf8) }
            let parts = try bodies.map { try JSONDecoder().decode(BrokerDefinitions.self, from: $0) }
            #expect(bodies.count > 1 && bodies.allSatisfy { $0.count < 1 << 20 })
            #expect(
                parts.flatMap { $0.queues ?? [] } == definitions.queues && parts.last?.bindings == definitions.bindings)
        }
    }

    @Test(
        "the interval of the statistics is the length of the steps in a node's samples",
        arguments: [
            ([1, 1, 1, 1, 1, 1], 5, true), ([11, 12, 12, 13, 4], 60, true), ([1, 2, 2, 3, 2, 1], 10, true),
            // A pause of the node, and one that has just started.
            ([1, 1, 28, 1, 1, 1], 5, true), ([2], 5, false), ([7], 30, false),
        ])
    func observedInterval(steps: [Int], seconds: Int, isCertain: Bool) {
        let samples = steps.enumerated().flatMap { Array(repeating: Double(1_000 - $0), count: $1) }
        var pace = StatisticsPace()
        pace.record([samples + [0, 0, 0]])
        #expect(pace.interval == .seconds(seconds) && pace.isCertain == isCertain)
    }

    @Test("LavinMQ's header names its interval")
    func announcedInterval() async throws {
        try await withBroker(Self.lavin, headers: "LavinMQ-Stats-Interval: 30000\r\n", { _ in nil }) { endpoint, _ in
            let broker = try await endpoint.capabilities()
            #expect(broker.statisticsInterval == .seconds(30) && broker.refreshInterval == .seconds(5))
        }
    }

    @Test("a publish that is refused during an alarm has a known result")
    func publishInAlarm() async throws {
        let body = #"{"error":"service_unavailable","reason":"Publishing is blocked by a resource alarm: memory"}"#
        try await withBroker(Self.rabbit, { $0.line.hasPrefix("POST") ? .json(body, status: 503) : nil }) {
            endpoint, _ in
            let error = await #expect(throws: EndpointError.self) {
                try await endpoint.publish(
                    OutgoingMessage(routingKey: "orders", payload: []), vhost: "shop", exchange: "")
            }
            #expect(error?.leavesResultUnknown == false && error?.message.contains("resource alarm") == true)
        }
    }

    @Test(
        "traits can begin with a patch release of two series",
        arguments: [("4.3.7", false), ("4.3.8", true), ("4.4.0", false), ("4.4.2", true)])
    func patchReleases(version: String, hasThem: Bool) {
        let broker = BrokerTraits(.rabbitMQ, version: version)
        #expect(broker.has(.shovelsNeedPasswords) == hasThem && broker.has(.limitsExtraKeys) == hasThem)
    }
}
