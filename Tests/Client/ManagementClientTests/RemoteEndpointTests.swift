import Foundation
import Synchronization
import Testing
import WarrenAMQP
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTestSupport

/// A remote endpoint against a server whose answers the test supplies.
@Suite(.timeLimit(.minutes(10))) struct RemoteEndpointTests {
    private static let secret = "s3cret-pa55"
    private static let rabbit = #"{"product_name": "RabbitMQ", "rabbitmq_version": "3.10.8"}"#

    /// Runs `body` with an endpoint on a scripted server, and shuts both down.
    private func withEndpoint(
        limits: RemoteLimits = RemoteLimits(),
        _ answer: @escaping @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply,
        _ body: (RemoteEndpoint, ScriptedServer) async throws -> Void
    ) async throws {
        let server = try ScriptedServer(answer)
        defer { server.stop() }
        let url = try EndpointURL("http://admin:\(Self.secret)@127.0.0.1:\(server.port)/")
        let endpoint = try RemoteEndpoint(url, credentials: Credentials(for: url, environment: [:]), limits: limits)
        #expect(endpoint.address == server.url, "the address shows no userinfo")
        let result = await Result { try await body(endpoint, server) }
        await endpoint.shutdown()
        try result.get()
    }

    /// The error of a call, which must throw.
    private func failure(_ call: () async throws(EndpointError) -> some Any) async -> EndpointError? {
        do throws(EndpointError) {
            let value = try await call()
            Issue.record("gave \(value) instead of an error")
            return nil
        } catch {
            #expect(!error.message.contains(Self.secret))
            return error
        }
    }

    @Test("the parts of a plan ask each question once, and again after a change")
    func sharedReads() async throws {
        try await withEndpoint({ .json($0.line.hasSuffix("overview") ? Self.rabbit : "[]") }) { endpoint, server in
            @Sendable func readBindings() async throws(EndpointError) -> Int {
                try await endpoint.bindings(.all(vhost: "/")).count
            }
            func requestCount() -> Int { server.requests.count { $0.line.hasPrefix("GET /api/bindings") } }
            try await SharedReads.use(SharedReads()) {
                _ = try await concurrently(readBindings, and: readBindings)
                _ = try await readBindings()
                #expect(requestCount() == 1)
                try await endpoint.deleteExchange(vhost: "/", name: "old", ifUnused: false)
                _ = try await readBindings()
                #expect(requestCount() == 2)
            }
            _ = try await (readBindings(), readBindings())
            #expect(requestCount() == 4)
        }
    }

    @Test("the alarms of nodes come from the health check only if the statistics are off", arguments: [false, true])
    func alarmsWithoutStatistics(areOff: Bool) async throws {
        try await withEndpoint({ request in
            switch request.line {
            case "GET /api/overview":
                .json(#"{"product_name": "RabbitMQ", "rabbitmq_version": "3.10.8", "disable_stats": \#(areOff)}"#)
            case "GET /api/health/checks/alarms":
                .json(#"{"status": "failed", "alarms": [{"node": "a", "resource": "memory"}]}"#, status: 503)
            case let line where line.hasPrefix("GET /api/nodes"):
                .json(#"[{"name": "a", "running": true}, {"name": "b", "running": true}]"#)
            default: .json("{}", status: 404)
            }
        }) { endpoint, _ in
            _ = try await endpoint.overview()
            let alarms = try await endpoint.nodes().map(\.memAlarm)
            let expected: [Bool?] = areOff ? [true, false] : [nil, nil]
            #expect(alarms == expected)
        }
    }

    @Test(
        "only operator policies count as absent, and only if the broker does not know their path",
        arguments: ["/api/policies", "/api/operator-policies"], [403, 404, 500])
    func unreadPolicies(path: String, status: Int) async throws {
        try await withEndpoint({ request in
            switch request.line {
            case "GET /api/overview":
                .json(#"{"product_name": "Warren", "rabbitmq_version": "3.10.8", "warren_version": "0.1.0"}"#)
            case "GET " + path: .json("{}", status: status)
            default: .json("[]")
            }
        }) { endpoint, _ in
            let result = await Result { try await endpoint.reader.policies(in: nil) }
            let areAbsent = status == 404 && path == "/api/operator-policies"
            #expect((try? result.get()) == (areAbsent ? [] : nil))
        }
    }

    @Test("a reply is decoded anew unless every byte is as in the last one")
    func repeatedReplies() async throws {
        let counts = Mutex([1, 1, 2, 1])
        try await withEndpoint({ _ in
            .json(#"{"vhost": "/", "name": "q", "messages": \#(counts.withLock { $0.removeFirst() })}"#)
        }) { endpoint, _ in
            for expected in [1, 1, 2, 1] {
                let queue = try await endpoint.queue(vhost: "/", name: "q")
                #expect(queue.messages == expected)
            }
        }
    }

    @Test("without statistics the connections of all users are listed, or none and why", arguments: [50, 51])
    func connectionsByUser(users: Int) async throws {
        let names = (1...users).map { #"{"name": "u\#($0)"}"# }.joined(separator: ",")
        try await withEndpoint({ request in
            switch request.line {
            case "GET /api/overview":
                .json(#"{"product_name": "RabbitMQ", "rabbitmq_version": "4.3.6", "disable_stats": true}"#)
            case "GET /api/whoami": .json(#"{"name": "admin", "tags": ["administrator"]}"#)
            case "GET /api/users": .json("[\(names)]")
            case "GET /api/connections/username/u50": .json(#"[{"name": "of the last", "vhost": "/"}]"#)
            default: .json("[]")
            }
        }) { endpoint, _ in
            _ = try await endpoint.overview()
            if users == 50 {
                #expect(try await endpoint.connections(ListRequest()).items.map(\.name) == ["of the last"])
            } else {
                let error = await failure { () throws(EndpointError) in try await endpoint.connections(ListRequest()) }
                #expect(error?.message.contains("51 users are too many") == true)
            }
        }
    }

    @Test("without statistics a queue stays listed that RabbitMQ 4.3.6 leaves out of the counts while its node is down")
    func queueOfDeadNode() async throws {
        try await withEndpoint({ request in
            let up = #"{"name": "up", "vhost": "/", "messages": 1}"#
            if request.line == "GET /api/overview" {
                return .json(#"{"product_name": "RabbitMQ", "rabbitmq_version": "4.3.6", "disable_stats": true}"#)
            }
            guard request.line.hasPrefix("GET /api/queues") else { return .json("[]") }
            guard request.line.contains("enable_queue_totals") else {
                return .json(#"[\#(up), {"name": "down", "vhost": "/"}]"#)
            }
            return .json(
                #"{"items": [\#(up)], "page": 1, "page_size": 500, "page_count": 1, "filtered_count": 1, "total_count": 1}"#
            )
        }) { endpoint, _ in
            _ = try await endpoint.overview()
            #expect(try await endpoint.queues(QueuePageRequest()).items.map(\.name) == ["up", "down"])
        }
    }

    @Test("a vhost that RabbitMQ 4.3 lists without a name, while another client deletes it, is left out")
    func vhostBeingDeleted() async throws {
        try await withEndpoint({ request in
            switch request.line {
            case "GET /api/overview": .json(Self.rabbit)
            case "GET /api/vhosts": .json(#"[{"messages": 0}, {"name": "/"}]"#)
            default: .json("[]")
            }
        }) { endpoint, _ in
            let vhosts = try await endpoint.vhosts()
            let settings = try await endpoint.settings([.vhost], vhost: nil, name: nil)
            #expect(vhosts.map(\.name) == ["/"] && settings.count == 1)
        }
    }

    @Test("no request is sent with a name that the server would take for another path", arguments: [".", "..", ""])
    func unaddressable(name: String) async throws {
        try await withEndpoint({ _ in .json("", status: 204) }) { endpoint, server in
            let binding = BindingInfo(vhost: "/", source: "x", destination: "q", propertiesKey: name)
            let policy = PolicyInfo(vhost: "/", name: name, pattern: "", definition: [:])
            let calls: [() async throws -> Any] = [
                { try await endpoint.purgeQueue(vhost: "/", name: name) as Any },
                { try await endpoint.purgeQueue(vhost: name, name: "q") as Any },
                { try await endpoint.deleteQueue(vhost: "/", name: name, ifEmpty: true, ifUnused: false) },
                { try await endpoint.queue(vhost: "/", name: name) },
                { try await endpoint.bindings(.toQueue(QueueID(vhost: "/", name: name))) },
                { try await endpoint.deleteExchange(vhost: name, name: "x", ifUnused: false) },
                { try await endpoint.unbind(binding) },
                { try await endpoint.deleteVhost(name: name) },
                { try await endpoint.setPolicy(policy) },
                { try await endpoint.clear([Setting.ID(.permission, vhost: name, name: "app")]) },
                { try await endpoint.clear([Setting.ID(.user, vhost: "", name: name)]) },
                { try await endpoint.clearRuntimeParameter(component: "shovel", policy.id) },
                { try await endpoint.closeConnection(name: name, reason: "") },
            ]
            for call in calls {
                let error = await #expect(throws: EndpointError.self) { _ = try await call() }
                #expect(error?.message.contains("did not begin: a URL cannot contain") == true)
            }
            #expect(server.requests.isEmpty)
        }
    }

    @Test("a queue with a line break in its name is not deleted, because RabbitMQ would delete the one without it")
    func lineBreak() async throws {
        try await withEndpoint({ _ in .json("", status: 204) }) { endpoint, server in
            func delete(_ name: String) async throws {
                try await endpoint.deleteQueue(vhost: "/", name: name, ifEmpty: false, ifUnused: false)
            }
            for name in ["a\n", "a\rb"] { await #expect(throws: EndpointError.self) { try await delete(name) } }
            for name in ["a%0A", "...", "a/../b"] { try await delete(name) }
            let paths = ["a%250A", "...", "a%2F..%2Fb"]
            #expect(server.requests.map(\.line) == paths.map { "DELETE /api/queues/%2F/\($0)" })
        }
    }

    @Test("the topic permission on the default exchange is not cleared by the path that clears all of them")
    func topicPermissionWithoutExchange() async throws {
        try await withEndpoint({ _ in .json("", status: 204) }) { endpoint, server in
            let id = Setting.ID(.topicPermission, vhost: "/", name: "app", detail: "")
            #expect(await failure { () throws(EndpointError) in try await endpoint.clear([id]) } != nil)
            #expect(server.requests.isEmpty)
        }
    }

    @Test("the user and password go as basic authentication to the right path")
    func authentication() async throws {
        try await withEndpoint({ _ in .json(Self.rabbit) }) { endpoint, server in
            #expect(try await endpoint.overview().productName == "RabbitMQ")
            let request = try #require(server.requests.first)
            #expect(request.line == "GET /api/overview")
            let expected = Data("admin:\(Self.secret)".utf8).base64EncodedString()
            #expect(request.headers["authorization"] == "Basic \(expected)")
        }
    }

    @Test(
        "a refusal says what was refused and what would help",
        arguments: [
            (401, #"{"error":"not_authorized","reason":"Login failed"}"#, .unauthorized("ADDRESS")),
            (401, "", .unauthorized("ADDRESS")),
            (
                401, #"{"error":"not_authorised","reason":"Not monitor user"}"#,
                .forbidden("the list of nodes", tagNeeded: "monitoring")
            ),
            (403, "", .forbidden("the list of nodes", tagNeeded: "monitoring")),
            (404, #"{"error":"Object Not Found","reason":"Not Found"}"#, .notFound("the list of nodes")),
            (400, #"{"reason":"no"}"#, .refused("the list of nodes", reason: "no")),
            (500, "<html>", .server(status: 500, reason: "status 500")),
            (503, #"{"reason":"booting"}"#, .server(status: 503, reason: "booting")),
        ] as [(Int, String, EndpointError)])
    func refusals(status: Int, body: String, expected: EndpointError) async throws {
        try await withEndpoint({ _ in .json(body, status: status) }) { endpoint, server in
            let error = await failure { () async throws(EndpointError) in try await endpoint.nodes() }
            #expect(error == (expected == .unauthorized("ADDRESS") ? .unauthorized(server.url) : expected))
        }
    }

    @Test(
        "a refused login has the broker's reason if that says more",
        arguments: ["HTTP access denied: basic auth disabled", "User can only log in via localhost"])
    func loginReasons(_ reason: String) async throws {
        let body = #"{"error":"not_authorised","reason":"\#(reason)"}"#
        try await withEndpoint({ _ in .json(body, status: 401) }) { endpoint, server in
            let error = await failure { () async throws(EndpointError) in try await endpoint.nodes() }
            #expect(error?.message == "\(server.url) rejected the login: \(reason)")
        }
    }

    @Test(
        "a web server that has no management API is called that",
        arguments: [(404, "<html>"), (200, "<html>"), (200, #"{"status": "ok"}"#)])
    func noManagement(status: Int, body: String) async throws {
        try await withEndpoint({ _ in .json(body, status: status) }) { endpoint, server in
            let error = await failure { () async throws(EndpointError) in try await endpoint.capabilities() }
            #expect(error?.message.hasPrefix("\(server.url) has no management API (") == true)
        }
    }

    @Test("a list that the broker fails to sort comes unsorted and says so, and the sort is not tried again at once")
    func failedSort() async throws {
        try await withEndpoint({ request in
            guard request.line.contains("/api/queues") else { return .json(Self.rabbit) }
            if request.line.contains("sort=") { return .json("", status: 500) }
            return .json(#"{"items": [{"vhost": "/", "name": "orders"}], "page": 1}"#)
        }) { endpoint, server in
            for _ in 1...2 {
                let page = try await endpoint.queues(QueuePageRequest(sort: .messages))
                #expect(page.isUnsorted && page.items.map(\.name) == ["orders"])
            }
            #expect(server.requests.count { $0.line.contains("sort=") } == 1)
        }
    }

    @Test("too many requests says how long to wait, where the server says so")
    func throttled() async throws {
        for (header, wait) in [("Retry-After: 7\r\n", Duration.seconds(7)), ("Retry-After: soon\r\n", nil), ("", nil)] {
            try await withEndpoint({ _ in .json("", status: 429, headers: header) }) { endpoint, _ in
                let error = await failure { () async throws(EndpointError) in try await endpoint.overview() }
                #expect(error == .throttled(retryAfter: wait))
            }
        }
    }

    @Test("after a proxy has answered in place of the broker, the broker is asked again what it can do")
    func capabilitiesBehindProxy() async throws {
        try await withEndpoint({ $0.line.hasSuffix("nodes") ? .json("", status: 502) : .json(Self.rabbit) }) {
            endpoint, server in
            _ = try await endpoint.capabilities()
            _ = await failure { () async throws(EndpointError) in try await endpoint.nodes() }
            _ = try await endpoint.capabilities()
            #expect(server.requests.count { $0.line == "GET /api/overview" } == 2)
        }
    }

    @Test("if the first endpoint does not answer, the next one is asked, and a question is never left in doubt")
    func firstOverview() async throws {
        let limits = RemoteLimits(requestTimeout: .milliseconds(300))
        try await withEndpoint(limits: limits, { _ in .hang }) { silent, server in
            try await withEndpoint({ _ in .json(Self.rabbit) }) { well, _ in
                let found = try await RemoteEndpoint.firstOverview(of: [silent, well])
                #expect(found.index == 1 && found.overview.productName == "RabbitMQ")
            }
            let error = await failure { () async throws(EndpointError) in
                try await RemoteEndpoint.firstOverview(of: [silent])
            }
            #expect(error == .unreachable(server.url, reason: "no answer in time"))
        }
    }

    @Test("a redirect to another origin is reported, not followed, and no secret goes there")
    func redirect() async throws {
        let elsewhere = try ScriptedServer { _ in .json(Self.rabbit) }
        defer { elsewhere.stop() }
        let location = "http://x:y@127.0.0.1:\(elsewhere.port)/api/overview?token=1"
        try await withEndpoint({ _ in .json("", status: 302, headers: "Location: \(location)\r\n") }) { endpoint, _ in
            let error = await failure { () async throws(EndpointError) in try await endpoint.overview() }
            let reason = "it redirects to \(elsewhere.url)/api/overview; use \(elsewhere.url) if that is correct"
            #expect(error == .server(status: 302, reason: reason))
        }
        #expect(elsewhere.requests.isEmpty)
    }

    @Test("a body cut off in the middle is an error, with or without a length")
    func truncated() async throws {
        let cut = #"{"product_name": "Rab"#
        try await withEndpoint({ _ in .sendAndClose("HTTP/1.1 200 OK\r\nContent-Length: 500\r\n\r\n\(cut)") }) {
            endpoint, server in
            let error = await failure { () async throws(EndpointError) in try await endpoint.overview() }
            #expect(error == .unreachable(server.url, reason: .connectionClosed))
        }
        try await withEndpoint({ _ in .sendAndClose("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n\(cut)") }) {
            endpoint, _ in
            let error = await failure { () async throws(EndpointError) in try await endpoint.overview() }
            #expect(error == .malformed("the overview: not JSON, or cut off"))
        }
    }

    @Test("a reply larger than the limit is refused, whether announced or endless")
    func oversize() async throws {
        let limits = RemoteLimits(maxReplySize: 1000)
        let announced = ScriptedServer.Reply.json(String(repeating: " ", count: 1001))
        let endless = ScriptedServer.Reply.drip(
            "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + String(repeating: " ", count: 2000))
        for reply in [announced, endless] {
            try await withEndpoint(limits: limits, { _ in reply }) { endpoint, _ in
                let error = await failure { () async throws(EndpointError) in try await endpoint.overview() }
                #expect(error == .malformed("the overview is larger than 1000 bytes"))
            }
        }
    }

    @Test("something that does not speak HTTP is told from a broker that is away")
    func notHTTP() async throws {
        try await withEndpoint({ _ in .sendAndClose("AMQP\u{0}\u{0}\u{9}\u{1}") }) { endpoint, server in
            let error = await failure { () async throws(EndpointError) in try await endpoint.overview() }
            #expect(error == .malformed("\(server.url) does not speak HTTP"))
        }
    }

    @Test("a reply of another shape is malformed and says where")
    func wrongTypes() async throws {
        try await withEndpoint({ _ in .json(#"[{"name": "a@b"}, {"running": true}]"#) }) { endpoint, _ in
            let error = await failure { () async throws(EndpointError) in try await endpoint.nodes() }
            #expect(error == .malformed("the list of nodes: no 'name' at 1"))
        }
        try await withEndpoint({ _ in .json("<html>login</html>") }) { endpoint, _ in
            let error = await failure { () async throws(EndpointError) in try await endpoint.nodes() }
            #expect(error == .malformed("the list of nodes: not JSON, or cut off"))
        }
    }

    @Test("a server that never answers, or never ends, times out")
    func slow() async throws {
        let limits = RemoteLimits(requestTimeout: .milliseconds(300))
        let drip = ScriptedServer.Reply.drip("HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n")
        for reply in [ScriptedServer.Reply.hang, drip] {
            try await withEndpoint(limits: limits, { _ in reply }) { endpoint, server in
                let error = await failure { () async throws(EndpointError) in try await endpoint.overview() }
                #expect(error == .timedOut(server.url, after: .milliseconds(300)))
            }
        }
    }

    @Test("where nothing listens the endpoint is unreachable and says why")
    func refusedConnection() async throws {
        let server = try ScriptedServer { _ in .hang }
        let url = try EndpointURL("http://guest@127.0.0.1:\(server.port)")
        server.stop()
        let endpoint = try RemoteEndpoint(
            url, credentials: Credentials(for: url, environment: [:]),
            limits: RemoteLimits(connectTimeout: .seconds(90))
        )
        let error = await failure { () async throws(EndpointError) in try await endpoint.overview() }
        #expect(error == .unreachable(url.address, reason: "connection refused"))
        await endpoint.shutdown()
        let afterwards = await failure { () async throws(EndpointError) in try await endpoint.overview() }
        #expect(afterwards == .unreachable(url.address, reason: "the endpoint was shut down"))
    }

    @Test("a cancelled request ends at once as cancelled")
    func cancellation() async throws {
        try await withEndpoint({ _ in .hang }) { endpoint, server in
            let call = Task { await failure { () async throws(EndpointError) in try await endpoint.overview() } }
            try await wait { !server.requests.isEmpty }
            call.cancel()
            #expect(await call.value == .cancelled)
        }
    }

    @Test("no more reads than the limit are in flight at once")
    func inFlight() async throws {
        let counts = Mutex((now: 0, most: 0))
        let gate = DispatchSemaphore(value: 0)
        let answer: @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply = { _ in
            counts.withLock { $0 = ($0.now + 1, max($0.most, $0.now + 1)) }
            gate.wait()
            counts.withLock { $0.now -= 1 }
            return .json("[]")
        }
        // The test holds the answers back: on a busy machine for longer than a request may usually take.
        let limits = RemoteLimits(connectTimeout: .seconds(240), requestTimeout: .seconds(240))
        let most = RemoteLimits.readsInFlight
        let total = most + 4
        try await withEndpoint(limits: limits, answer) { endpoint, server in
            try await withThrowingTaskGroup { group in
                for _ in 0..<total { group.addTask { _ = try await endpoint.nodes() } }
                for served in 0..<total {
                    try await wait { counts.withLock { $0.now == min(most, total - served) } }
                    gate.signal()
                }
                try await group.waitForAll()
            }
            #expect(server.requests.count == total)
        }
        #expect(counts.withLock { $0.most } == most)
    }

    @Test("of two consumers that are listed as single active, the queue decides; those of a deleted queue are left out")
    func twoSingleActive() async throws {
        let consumers = ["q", "gone"].map { queue in
            ["old", "new"].map {
                #"{"consumer_tag": "\#($0)", "active": true, "activity_status": "single_active", "#
                    + #""queue": {"vhost": "/", "name": "\#(queue)"}}"#
            }.joined(separator: ",")
        }
        let replies = [
            "GET /api/consumers": "[\(consumers.joined(separator: ","))]",
            "GET /api/queues/%2F/q":
                #"{"vhost": "/", "name": "q", "single_active_consumer_tag": "new", "consumer_details": [\#(consumers[0])]}"#,
        ]
        try await withEndpoint({ replies[$0.line].map { .json($0) } ?? .json("{}", status: 404) }) { endpoint, _ in
            let listed = try await endpoint.consumers(vhost: nil)
            #expect(
                listed.map(\.activityStatus) == ["waiting", "single_active"] && listed.map(\.active) == [false, true])
            #expect(try await endpoint.queue(vhost: "/", name: "q").consumerDetails == listed)
        }
    }

    @Test("pages, order and filter go to the server, names and vhosts percent-encoded")
    func queueRequests() async throws {
        let page =
            #"{"items": [{"vhost": "/", "name": "q"}], "page": 2, "page_count": 3, "page_size": 10, "total_count": 30, "filtered_count": 25, "item_count": 10}"#
        try await withEndpoint({ $0.line.hasSuffix("overview") ? .json(Self.rabbit) : .json(page) }) {
            endpoint, server in
            let request = QueuePageRequest(
                page: 2, pageSize: 10, sort: .publishRate, descending: true, nameFilter: "a b/&", vhost: "/ü")
            let answer = try await endpoint.queues(request)
            #expect(answer.filteredCount == 25 && answer.pageCount == 3)
            #expect(
                server.requests.last?.line
                    == "GET /api/queues/%2F%C3%BC?page=2&page_size=10&sort=message_stats.publish_details.rate"
                    + "&sort_reverse=true&name=a%20b%2F%26&use_regex=false")
            _ = try await endpoint.queues(QueuePageRequest(withStatistics: false))
            #expect(
                server.requests.last?.line
                    == "GET /api/queues?page=1&page_size=100&disable_stats=true&enable_queue_totals=true")
            #expect(server.requests.count { $0.line == "GET /api/overview" } == 1, "capabilities are asked for once")
        }
    }

    @Test("RabbitMQ ignores the case of letters beyond ASCII too: it gets an expression that reads letters, not bytes")
    func otherScripts() async throws {
        let page = #"{"items": [], "page": 1, "page_count": 1, "page_size": 100}"#
        try await withEndpoint({ $0.line.hasSuffix("overview") ? .json(Self.rabbit) : .json(page) }) {
            endpoint, server in
            for (name, isRegex, sent) in [
                ("заказы", false, #"(*UTF)\Qзаказы\E"#), (#"ü\E."#, false, #"(*UTF)\Qü\E\\E\Q.\E"#),
                ("^(?=.*é)(?!.*b)", true, "(*UTF)^(?=.*é)(?!.*b)"),
            ] {
                _ = try await endpoint.queues(QueuePageRequest(nameFilter: name, usesRegex: isRegex))
                let query = try #require(server.requests.last?.line.split(separator: "?").last)
                #expect(query.removingPercentEncoding == "page=1&page_size=100&name=\(sent)&use_regex=true")
            }
        }
    }

    @Test("an expression filters the queues of another Warren too, whose API takes none")
    func expressionsOfWarren() async throws {
        let list = #"[{"vhost": "/", "name": "b"}, {"vhost": "/", "name": "ab"}, {"vhost": "/", "name": "x"}]"#
        let answer: @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply = { request in
            if request.line.contains("use_regex=true") { return .json("", status: 400) }
            return .json(
                request.line.hasPrefix("GET /api/queues")
                    ? list : #"{"product_name": "RabbitMQ", "warren_version": "0.1"}"#)
        }
        try await withEndpoint(answer) { endpoint, _ in
            let page = try await endpoint.queues(QueuePageRequest(sort: .name, nameFilter: "^a|x", usesRegex: true))
            #expect(page.items.map(\.name) == ["ab", "x"] && page.totalCount == 3)
        }
    }

    @Test("a page that is no longer there gives the first one")
    func pageOutOfRange() async throws {
        let answer: @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply = { request in
            if request.line.hasSuffix("overview") { return .json(Self.rabbit) }
            if request.line.contains("page=9&") {
                return .json(
                    #"{"error":"page_out_of_range","reason":"Page out of range, page: 9 page size: 100, len: 1"}"#,
                    status: 400)
            }
            return .json(#"{"items": [], "page": 1, "page_count": 0, "page_size": 100}"#)
        }
        try await withEndpoint(answer) { endpoint, _ in
            let page = try await endpoint.queues(QueuePageRequest(page: 9))
            #expect(page.page == 1 && page.pageCount == 1 && page.items.isEmpty)
        }
    }

    @Test("a broker that does not page is paged, sorted and filtered here")
    func withoutPaging() async throws {
        let list = #"[{"vhost": "/", "name": "b"}, {"vhost": "/", "name": "a"}, {"vhost": "/", "name": "x"}]"#
        let answer: @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply = {
            .json($0.line.hasSuffix("overview") ? #"{"product_name": "Hare"}"# : list)
        }
        try await withEndpoint(answer) { endpoint, _ in
            let page = try await endpoint.queues(QueuePageRequest(pageSize: 2, sort: .name))
            #expect(page.items.map(\.name) == ["a", "b"] && page.totalCount == 3 && page.pageCount == 2)
            #expect(try await endpoint.capabilities().product == .other("Hare"))
        }
    }

    @Test("a change that is refused names the change, one to what is gone names the object")
    func refusedChanges() async throws {
        let refusal = #"{"error":"bad_request","reason":"queue 'q' in vhost '/' not empty"}"#
        try await withEndpoint({
            $0.line.hasSuffix("if-empty=true") ? .json(refusal, status: 400) : .json("", status: 404)
        }) {
            endpoint, server in
            let notEmpty = await failure { () async throws(EndpointError) in
                try await endpoint.deleteQueue(vhost: "/", name: "q", ifEmpty: true, ifUnused: false)
            }
            #expect(
                notEmpty == .refused("deleting queue 'q' in vhost '/'", reason: "queue 'q' in vhost '/' not empty"))
            let gone = await failure { () async throws(EndpointError) in
                try await endpoint.purgeQueue(vhost: "/", name: "q") as Any
            }
            #expect(gone == .notFound("queue 'q' in vhost '/'"))
            #expect(
                server.requests.allSatisfy { $0.headers["accept"] == nil }, "RabbitMQ answers 406 to a purge with it")
        }
    }

    @Test("https where plain http is spoken says so")
    func tlsToPlain() async throws {
        let plain = try ScriptedServer(greeting: "HTTP/1.1 400 Bad Request\r\n\r\n") { _ in .hang }
        defer { plain.stop() }
        let url = try EndpointURL("https://127.0.0.1:\(plain.port)")
        let endpoint = try RemoteEndpoint(url, credentials: Credentials(user: "u", password: Self.secret))
        let error = await failure { () async throws(EndpointError) in try await endpoint.overview() }
        #expect(error == .unreachable(url.address, reason: "it does not speak TLS on that port"))
        await endpoint.shutdown()
    }

    @Test("declaring, deleting and purging send what RabbitMQ expects")
    func administration() async throws {
        try await withEndpoint({ _ in .send("HTTP/1.1 204 No Content\r\n\r\n") }) { endpoint, server in
            let settings = QueueSettings(type: "quorum", arguments: ["x-max-length": 5])
            try await endpoint.declareQueue(vhost: "/", name: "a/b", settings: settings)
            try await endpoint.deleteQueue(vhost: "v", name: "q", ifEmpty: true, ifUnused: true)
            try await endpoint.deleteQueue(vhost: "v", name: "q", ifEmpty: false, ifUnused: false)
            #expect(try await endpoint.purgeQueue(vhost: "v", name: "q") == nil)
            #expect(
                server.requests.map(\.line) == [
                    "PUT /api/queues/%2F/a%2Fb", "DELETE /api/queues/v/q?if-empty=true&if-unused=true",
                    "DELETE /api/queues/v/q", "DELETE /api/queues/v/q/contents",
                ])
            let body = try JSONDecoder().decode(JSONValue.self, from: Data(server.requests[0].body.utf8))
            let arguments = JSONValue.object(["x-queue-type": "quorum", "x-max-length": 5])
            #expect(body == .object(["durable": true, "auto_delete": false, "arguments": arguments]))
        }
    }

    @Test("a vhost that is closed to the user is told from a tag that is missing, as 3.10 and as 4.3 answer")
    func closedVhost() async throws {
        let refusals: [(String, Int, EndpointError)] = [
            (
                #"{"error":"not_authorised","reason":"User not authorised to access virtual host"}"#, 401,
                .forbidden("vhost 'team'", tagNeeded: nil)
            ),
            (#"{"error":"not_found","reason":"Not Found"}"#, 404, .notFound("vhost 'team'")),
        ]
        for (body, status, expected) in refusals {
            try await withEndpoint({ $0.line.contains("team") ? .json(body, status: status) : .json(Self.rabbit) }) {
                endpoint, _ in
                let queues = await failure { () async throws(EndpointError) in
                    try await endpoint.queues(QueuePageRequest(vhost: "team"))
                }
                let channels = await failure { () async throws(EndpointError) in
                    try await endpoint.channels(ListRequest(vhost: "team"))
                }
                #expect(queues == expected && channels == expected)
            }
        }
    }

    @Test("a user without the permission to change a queue is told so, not that the password is wrong")
    func missingPermission() async throws {
        let reason = "ACCESS_REFUSED - access to queue 'q' in vhost '/' refused for user 'admin'"
        let body = #"{"error":"not_authorised","reason":"\#(reason)"}"#
        try await withEndpoint({ _ in .json(body, status: 401) }) { endpoint, _ in
            let error = await failure { () async throws(EndpointError) in
                try await endpoint.deleteQueue(vhost: "/", name: "q", ifEmpty: false, ifUnused: false)
            }
            #expect(error == .forbidden("queue 'q' in vhost '/'", tagNeeded: nil))
        }
    }

    @Test("a user who monitors is told of every vhost, and the endpoint finds those that are closed to them")
    func vhostsOfMonitoring() async throws {
        let answer: @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply = { request in
            if request.line.hasSuffix("overview") { return .json(Self.rabbit) }
            if request.line.hasSuffix("whoami") { return .json(#"{"name": "ann", "tags": ["monitoring"]}"#) }
            if request.line.hasSuffix("vhosts") { return .json(#"[{"name": "/"}, {"name": "team"}]"#) }
            return .json(#"{"items": [{"vhost": "/", "name": ""}], "page": 1, "page_size": 500, "filtered_count": 1}"#)
        }
        try await withEndpoint(answer) { endpoint, server in
            let vhosts = try await endpoint.vhosts()
            #expect(vhosts.map(\.isClosed) == [false, true])
            let user = try await endpoint.capabilities().user
            #expect(user == EndpointUser(name: "ann", tags: [.monitoring]))
            #expect(server.requests.last?.line.contains("name=%5E%24&use_regex=true") == true)
        }
    }

    @Test("messages that are looked at on LavinMQ are put back, and bodies come in the alphabet for URLs")
    func lookingAtLavinMQ() async throws {
        let message =
            #"{"payload_bytes": 3, "redelivered": false, "exchange": "", "routing_key": "q", "properties": {}, "payload": "-_-_", "payload_encoding": "base64"}"#
        let answer: @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply = { request in
            .json(request.line.hasPrefix("POST") ? "[\(message)]" : #"{"lavinmq_version": "2.9.1"}"#)
        }
        try await withEndpoint(answer) { endpoint, server in
            for (mode, word) in [(AckMode.requeue, "reject_requeue_true"), (.remove, "get")] {
                let got = try await endpoint.getMessages(vhost: "/", queue: "q", count: 1, mode: mode, truncate: nil)
                #expect(got.map(\.payload) == [[0xFB, 0xFF, 0xBF]])
                #expect(server.requests.last?.body.contains("\"ackmode\":\"\(word)\"") == true)
            }
        }
    }

    /// Waits until a condition holds, four minutes at most: beside hundreds of other tests each step of a request may wait
    /// long for a thread.
    private func wait(_ condition: () -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(240)
        while !condition() {
            try #require(ContinuousClock.now < deadline, "waited in vain")
            await Task.yield()
        }
    }

    @Test("an endpoint may be released without being shut down")
    func released() throws {
        let url = try EndpointURL("http://127.0.0.1:1")
        _ = try RemoteEndpoint(url, credentials: Credentials(user: "a", password: "b"))
    }

    @Test("what a shovel would lose or cannot do is refused before the broker is asked for anything")
    func shovelLimits() async throws {
        let url = try EndpointURL("http://127.0.0.1:1")
        let endpoint = try RemoteEndpoint(url, credentials: Credentials(for: url, environment: [:]))
        let queue = QueueID(vhost: "/", name: "here")
        var copy = MoveOrder(from: queue, to: .queue("there"), count: 1)
        copy.keeps = true
        for order in [copy, MoveOrder(from: queue, to: .exchange("amq.fanout"), count: MoveOrder.all)] {
            let error = await failure { () async throws(EndpointError) in
                try await ShovelMover(endpoints: []).move(order, at: endpoint) { _ in }
            }
            #expect(
                error?.message == "the move did not begin: a shovel can only move all messages, and only to a queue")
        }
    }

    private static let wholeQueue = MoveOrder(
        from: QueueID(vhost: "/", name: "here"), to: .queue("there"), count: MoveOrder.all)

    /// The answers of a broker with the queues "here" and "there", each with these fields.
    private static func shovelEnds(
        _ request: ScriptedServer.Request, _ fields: String = #""auto_delete": false, "messages_ready": 5"#
    ) -> ScriptedServer.Reply {
        if request.line.hasSuffix("overview") { return .json(rabbit) }
        if let name = request.line.firstMatch(of: /GET .api.queues.%2F.(\w+)/)?.1, !request.line.contains("%2F?") {
            return .json(#"{"vhost": "/", "name": "\#(name)", \#(fields)}"#)
        }
        guard request.line.hasPrefix("GET /api/queues/%2F") else { return .json("[]") }
        return .json(#"[{"vhost": "/", "name": "here", \#(fields)}, {"vhost": "/", "name": "there", \#(fields)}]"#)
    }

    @Test(
        "no shovel reads an auto-delete queue or one of unknown length, or fills a limited one",
        arguments: [
            (#""auto_delete": true"#, "a shovel would delete the auto-delete queue here"),
            (#""auto_delete": false"#, "the broker does not report the length of here"),
            (
                #""auto_delete": false, "arguments": {"x-max-length": 9}"#,
                "a shovel would not stop at the limit of there"
            ),
        ])
    func harmfulShovel(fields: String, reason: String) async throws {
        try await withEndpoint({ Self.shovelEnds($0, fields) }) { endpoint, server in
            await #expect(throws: EndpointError.notBegun("the move", reason: reason)) {
                try await ShovelMover(endpoints: [endpoint]).move(Self.wholeQueue, at: endpoint) { _ in }
            }
            #expect(server.requests.allSatisfy { $0.line.hasPrefix("GET") })
        }
    }

    /// ``shovelEnds(_:_:)`` on RabbitMQ 4.4.1, for a user who is no administrator.
    private static func endsOn44(_ request: ScriptedServer.Request) -> ScriptedServer.Reply {
        if request.line.hasSuffix("overview") { return .json(rabbit.replacing("3.10.8", with: "4.4.1")) }
        if request.line.hasSuffix("whoami") { return .json(#"{"name": "ops", "tags": ["policymaker"]}"#) }
        guard request.line.hasPrefix("PUT") else { return shovelEnds(request) }
        return .json(#"{"error": "bad_request", "reason": "Validation failed"}"#, status: 400)
    }

    @Test("a shovel that RabbitMQ 4.4.1 refuses to a policymaker is explained")
    func shovelNeedsAdministrator() async throws {
        try await withEndpoint(Self.endsOn44) { endpoint, _ in
            let error = await failure { () async throws(EndpointError) in
                try await ShovelMover(endpoints: [endpoint]).move(Self.wholeQueue, at: endpoint) { _ in }
            }
            #expect(error?.message.hasPrefix("the move did not begin: on RabbitMQ 4.4.1, only an admin") == true)
        }
    }

    @Test("a move mentions once that a release is not tested", arguments: [("4.4.2", 0), ("4.5.0", 1)])
    func untestedRelease(version: String, mentions: Int) async throws {
        let script: @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply = { request in
            request.line.hasSuffix("overview")
                ? .json(Self.rabbit.replacing("3.10.8", with: version)) : Self.endsOn44(request)
        }
        try await withEndpoint(script) { endpoint, _ in
            let notice = MoveNotice(try await MovePlan.read(Self.wholeQueue, at: endpoint))
            #expect((notice.warnings + notice.details).count { $0.contains("not been tested") } == mentions)
        }
    }

    @Test(
        "a message with a delivery time is no AMQP 1.0 message, and a conversion takes it only when it is due",
        arguments: [
            ("x-opt-delivery-time", FieldValue.int64(999_000), StayReason.unroutable),
            ("x-opt-delivery-time", .int64(1_060_000), StayReason.notDue),
            ("x-opt-delivery-time", .timestamp(1_060), .notDue), ("x-opt-reply-type", .int64(1), .otherProtocol),
        ])
    func deliveryTime(header: String, value: FieldValue, expected: StayReason) async throws {
        try await withEndpoint(Self.endsOn44) { endpoint, _ in
            var message = ReadMessage(exchange: "", key: Array("here".utf8), body: [], receivedAt: 1_000_000)
            message.properties.headers = FieldTable([FieldTable.Pair(name: header, value: value)])
            var order = Self.wholeQueue
            order.conversionLeg = .out
            var router = MoveRouter(try await MovePlan.read(order, at: endpoint))
            let reason: StayReason? = if case .stays(let reason) = router.decide(message) { reason } else { nil }
            // This broker has no exchanges, so a message that passes both checks has no route.
            #expect(reason == expected)
        }
    }

    /// Starts a move by a shovel and stops it at its first report. The broker gives these numbers of ready messages one
    /// after the other, the last one again and again, and answers with `removal` when the shovel is deleted.
    private func stoppedMove(ready: [Int], removal: ScriptedServer.Reply) async throws -> MoveTally {
        let counts = Mutex(ready)
        let answer: @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply = { request in
            if request.line.hasPrefix("DELETE") { return removal }
            if request.line.hasSuffix("overview") { return .json(Self.rabbit) }
            guard request.line.contains("name=here") else { return Self.shovelEnds(request) }
            let count = counts.withLock { $0.count > 1 ? $0.removeFirst() : $0[0] }
            return .json(#"[{"vhost": "/", "name": "here", "auto_delete": false, "messages_ready": \#(count)}]"#)
        }
        var tally = MoveTally()
        try await withEndpoint(answer) { endpoint, _ in
            let (reports, report) = AsyncStream.makeStream(of: MoveTally.self)
            let move = Task {
                defer { report.finish() }
                return try await ShovelMover(endpoints: [endpoint]).move(Self.wholeQueue, at: endpoint) {
                    report.yield($0)
                }
            }
            _ = await reports.first { _ in true }
            move.cancel()
            tally = try await move.value
        }
        return tally
    }

    @Test("a move by a shovel bears numbers of messages that no queue can have")
    func impossibleCounts() async throws {
        let tally = try await stoppedMove(ready: [.max, -1], removal: .json(""))
        #expect(tally.moved == MoveOrder.all && tally.problem == nil)
    }

    @Test("a move that is stopped says so if its shovel cannot be deleted and goes on")
    func shovelGoesOn() async throws {
        let tally = try await stoppedMove(ready: [10, 7], removal: .json("", status: 500))
        #expect(tally.moved == 3 && tally.problem?.hasSuffix("; the shovel keeps running") == true)
    }

    @Test("a move that is stopped while its shovel starts deletes the shovel")
    func stoppedAtStart() async throws {
        let gate = DispatchSemaphore(value: 0)
        let answer: @Sendable (ScriptedServer.Request) -> ScriptedServer.Reply = { request in
            if request.line.hasPrefix("PUT") { gate.wait() }
            if request.line.hasSuffix("overview") { return .json(Self.rabbit) }
            return Self.shovelEnds(request)
        }
        try await withEndpoint(answer) { endpoint, server in
            let move = Task {
                try await ShovelMover(endpoints: [endpoint]).move(Self.wholeQueue, at: endpoint) { _ in }
            }
            try await wait { server.requests.contains { $0.line.hasPrefix("PUT") } }
            move.cancel()
            gate.signal()
            _ = try? await move.value
            #expect(server.requests.last?.line.hasPrefix("DELETE /api/parameters/shovel/%2F/warren.move.") == true)
        }
    }
}

extension Result where Failure == any Error {
    /// The outcome of an asynchronous call.
    fileprivate init(_ body: () async throws -> Success) async {
        do { self = .success(try await body()) } catch { self = .failure(error) }
    }
}
