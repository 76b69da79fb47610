import NIOCore
import Testing
import WarrenAMQPServer
import WarrenEngine
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenManagementServer

/// The management port as an HTTP server, seen from a raw socket.
@Suite(.timeLimit(.minutes(10))) struct HTTPConnectionTests {
    private static let guest = "Authorization: Basic Z3Vlc3Q6Z3Vlc3Q=\r\n"
    private static let whoAmI = request("GET /api/whoami")

    private static func request(_ line: String, _ headers: String = "", login: String = guest) -> String {
        "\(line) HTTP/1.1\r\nHost: localhost\r\n\(login)\(headers)\r\n"
    }

    private static func declare(_ queue: String, _ headers: String = "Content-Length: 2\r\n") -> String {
        request("PUT /api/queues/%2F/\(queue)", headers)
    }

    private func withListener(
        _ settings: ManagementSettings = ManagementSettings(),
        _ body: (ManagementListener, RawClient, RunningBroker) async throws -> Void
    ) async throws {
        let broker = try await RunningBroker.start(port: nil)
        let listener = try await ManagementListener.start(broker.endpoint, settings: settings)
        try await body(listener, try await RawClient(port: listener.port), broker)
        await listener.stop()
        try await broker.stop()
    }

    @Test("requests that are sent together are answered in order, and the connection stays open for more")
    func pipelining() async throws {
        try await withListener { _, client, _ throws in
            let show = Self.request("GET /api/queues/%2F/q")
            client.send(show + Self.declare("q") + "{}" + show + Self.declare("q") + "{}")
            #expect(try await client.answers(4) == [404, 201, 200, 204])
            client.send(Self.whoAmI)
            #expect(try await client.answers(5).last == 200)
        }
    }

    @Test("the body of a refused request is not taken for the next request")
    func refusedBody() async throws {
        try await withListener { _, client, _ throws in
            let hidden = Self.request("GET /api/nothing")
            let length = "Content-Length: \(hidden.utf8.count)\r\n"
            client.send(Self.request("PUT /api/queues/%2F/q", length, login: ""))
            #expect(try await client.answers(1) == [401], "the refusal does not wait for the body")
            client.send(hidden + Self.request("GET /api/whoami", "Connection: close\r\n"))
            #expect(try await client.answersUntilClosed() == [401, 200])
        }
    }

    @Test("a body may come in chunks, or after Expect: 100-continue")
    func bodies() async throws {
        try await withListener { _, client, _ throws in
            client.send(Self.declare("a", "Transfer-Encoding: chunked\r\n") + "1\r\n{\r\n1\r\n}\r\n0\r\n\r\n")
            client.send(Self.declare("b", "Expect: 100-continue\r\nContent-Length: 2\r\n"))
            #expect(try await client.answers(2) == [201, 100])
            client.send("{}" + Self.whoAmI)
            #expect(try await client.answers(4) == [201, 100, 201, 200])
        }
    }

    @Test("a user who is deleted while the body of a request comes is refused")
    func deletedMeanwhile() async throws {
        try await withListener { _, client, broker throws in
            client.send(Self.request("PUT /api/vhosts/v", "Expect: 100-continue\r\nContent-Length: 2\r\n"))
            #expect(try await client.answers(1) == [100])
            try await broker.endpoint.clear([Setting.ID(.user, name: "guest")])
            client.send("{}")
            #expect(try await client.answers(2) == [100, 401])
        }
    }

    @Test("a stranger who expects 100 Continue is refused without it, and the connection ends")
    func refusedExpectation() async throws {
        try await withListener { _, client, _ throws in
            let headers = "Expect: 100-continue\r\nContent-Length: 2\r\n"
            client.send(Self.request("PUT /api/queues/%2F/q", headers, login: ""))
            #expect(try await client.answersUntilClosed() == [401])
        }
    }

    @Test("no request is carried out behind the last answer of a connection")
    func behindLastAnswer() async throws {
        let lastRequests = [
            Self.request("PUT /api/queues/%2F/q", "Expect: 100-continue\r\nContent-Length: 2\r\n", login: "") + "{}",
            Self.request("GET /api/whoami", "Connection: Close\r\n"),
        ]
        try await withListener { listener, _, broker in
            for last in lastRequests {
                let client = try await RawClient(port: listener.port)
                client.send(last + Self.declare("behind") + "{}")
                #expect(try await client.answersUntilClosed().count == 1)
                #expect(client.received.contains("Connection: close\r\n"))
            }
            // Waits for the request loops to end.
            await listener.stop()
            #expect(try await broker.endpoint.queues(QueuePageRequest()).items.isEmpty)
        }
    }

    @Test("blanks around the value of a header are ignored")
    func blanks() async throws {
        try await withListener { _, client, _ throws in
            client.send(
                "GET /api/whoami HTTP/1.1\r\nHost: localhost \r\nAuthorization:  Basic Z3Vlc3Q6Z3Vlc3Q=\t\r\n\r\n")
            #expect(try await client.answers(1) == [200])
        }
    }

    @Test("HEAD is answered with headers and no body")
    func head() async throws {
        try await withListener { _, client, _ throws in
            client.send(Self.request("HEAD /api/whoami", "Connection: close\r\n"))
            #expect(try await client.answersUntilClosed() == [200])
            #expect(!client.received.contains("Content-Length: 0"))
            #expect(client.received.hasSuffix(" GMT\r\nServer: Warren\r\n\r\n"))
        }
    }

    @Test("the date of an answer is written as HTTP wants it")
    func date() {
        #expect(ManagementChannel.date(784_111_777) == "Sun, 06 Nov 1994 08:49:37 GMT")
    }

    @Test(
        "the connection closes after the answer where no other request can follow",
        arguments: [
            request("GET /api/whoami", "Connection: Close\r\n"),
            request("GET /api/whoami", "Connection: Upgrade\r\nUpgrade: h2c\r\n"),
            request("GET http://localhost/api/whoami", "Connection: close\r\n"),
            "GET /api/whoami HTTP/1.0\r\n\(guest)\r\n",
        ])
    func lastRequest(request: String) async throws {
        try await withListener { _, client, _ throws in
            client.send(request)
            #expect(try await client.answersUntilClosed() == [200])
            #expect(client.received.contains(#""name":"guest""#))
        }
    }

    @Test("a client that has closed its sending half still gets its answer")
    func halfClosed() async throws {
        try await withListener { _, client, _ throws in
            client.send(Self.whoAmI)
            try await client.channel.close(mode: .output).get()
            #expect(try await client.answersUntilClosed() == [200])
        }
    }

    @Test("a client that has closed its sending half gets all of an answer that is larger than the socket's buffer")
    func halfClosedLargeAnswer() async throws {
        try await withListener { _, client, _ throws in
            let padding = String(repeating: "x", count: 100_000)
            let body = #"{"arguments":{"padding":"\#(padding)"}}"#
            for number in 1...80 {
                client.send(Self.declare("q\(number)", "Content-Length: \(body.utf8.count)\r\n") + body)
            }
            _ = try await client.answers(80)
            client.send(Self.request("GET /api/queues"))
            try await client.channel.close(mode: .output).get()
            #expect(try await client.answersUntilClosed().last == 200)
            #expect(client.received.utf8.count > 80 * padding.utf8.count && client.received.hasSuffix("}]"))
        }
    }

    @Test("a request that is not valid HTTP, or whose headers are too large, gets 400 and ends the connection")
    func malformed() async throws {
        let requests = [
            "AMQP\u{0}\u{0}\u{9}\u{1}",
            Self.request("GET /api/whoami", "X-Long: \(String(repeating: "x", count: 17_000))\r\n"),
            Self.request("GET /api/whoami", String(repeating: "a: b\r\n", count: 1_001)),
            Self.declare("q", "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n") + "{}",
            Self.declare("q", "Transfer-Encoding: chunked\r\n") + "2\r\n{}\r\nzz\r\n",
        ]
        try await withListener { listener, _, broker in
            for request in requests {
                let client = try await RawClient(port: listener.port)
                client.send(request)
                #expect(try await client.answersUntilClosed() == [400], "\(request.prefix(200))")
            }
            #expect(try await broker.endpoint.queues(QueuePageRequest()).items.isEmpty)
        }
    }

    @Test("a body that is cut off changes nothing and gives its memory back")
    func cutOff() async throws {
        let settings = ManagementSettings()
        try await withListener(settings) { _, client, broker in
            client.send(Self.declare("q", "Content-Length: 3\r\n") + "{}")
            try await eventually("the body to arrive") { settings.bodies.bytes == 2 ? true : nil }
            try await client.channel.close(mode: .output).get()
            #expect(try await client.answersUntilClosed() == [400])
            #expect(settings.bodies.bytes == 0)
            #expect(try await broker.endpoint.queues(QueuePageRequest()).items.isEmpty)
        }
    }

    @Test("a body that stops until the server closes the connection changes nothing")
    func stalled() async throws {
        var settings = ManagementSettings()
        settings.idleTimeout = .milliseconds(300)
        try await withListener(settings) { listener, client, broker throws in
            client.send(Self.declare("q", "Content-Length: 3\r\n") + "{}")
            #expect(try await client.answersUntilClosed().isEmpty)
            await listener.stop()
            #expect(try await broker.endpoint.queues(QueuePageRequest()).items.isEmpty)
        }
    }

    @Test("a body is refused while the bodies of other requests take all the room")
    func noRoom() async throws {
        let settings = ManagementSettings()
        #expect(settings.bodies.reserve(RequestBodies.limit))
        try await withListener(settings) { _, client, _ throws in
            client.send(Self.declare("q") + "{}")
            #expect(try await client.answers(1) == [503])
            settings.bodies.release(RequestBodies.limit)
            client.send(Self.declare("q") + "{}")
            #expect(try await client.answers(2) == [503, 201])
        }
    }

    @Test("a connection is closed when it stays silent, or sends its headers too slowly")
    func silence() async throws {
        var settings = ManagementSettings()
        settings.idleTimeout = .milliseconds(300)
        try await withListener(settings) { listener, silent, _ in
            let slow = try await RawClient(port: listener.port)
            slow.send("GET /api/whoami HTTP/1.1\r\nX-Slow: ")
            try await eventually("the slow connection to close") {
                slow.send("x")
                return slow.channel.isActive ? nil : true
            }
            #expect(slow.statuses.isEmpty)
            #expect(try await silent.answersUntilClosed().isEmpty)
        }
    }

    @Test("a client that reads no answers is not served further, and is closed")
    func backPressure() async throws {
        var settings = ManagementSettings()
        settings.idleTimeout = .seconds(1)
        try await withListener(settings) { listener, _, broker in
            let large = QueueSettings(arguments: ["note": .string(String(repeating: "x", count: 50_000))])
            try await broker.endpoint.declareQueue(vhost: "/", name: "large", settings: large)
            let deaf = try await RawClient(port: listener.port, reads: false)
            // 50 MB of answers: more than the sockets' buffers hold.
            deaf.send(String(repeating: Self.request("GET /api/queues/%2F/large"), count: 1_000))
            deaf.send(Self.declare("last") + "{}")
            try await eventually("the connection to close") {
                deaf.send("\r\n")
                return deaf.channel.isActive ? nil : true
            }
            #expect(try await broker.endpoint.queues(QueuePageRequest()).items.map(\.name) == ["large"])
        }
    }

    @Test("stopping closes idle connections, answers the current request, and frees the port")
    func stop() async throws {
        let settings = ManagementSettings()
        try await withListener(settings) { listener, idle, broker in
            idle.send(Self.whoAmI)
            #expect(try await idle.answers(1) == [200])
            let busy = try await RawClient(port: listener.port)
            busy.send(Self.declare("q") + "{")
            try await eventually("the body to begin") { settings.bodies.bytes == 1 ? true : nil }
            async let stopped: Void = listener.stop()
            #expect(try await idle.answersUntilClosed() == [200])
            busy.send("}")
            #expect(try await busy.answersUntilClosed() == [201])
            await stopped
            try await ManagementListener.start(broker.endpoint, port: listener.port).stop()
        }
    }

    @Test("a listener stops while clients are connecting")
    func stopAmidConnections() async throws {
        try await withListener { _, _, broker in
            for _ in 0..<20 {
                let listener = try await ManagementListener.start(broker.endpoint)
                await withDiscardingTaskGroup { group in
                    // A client that comes too late is refused.
                    for _ in 0..<10 { group.addTask { _ = try? await RawClient(port: listener.port) } }
                    group.addTask { await listener.stop() }
                }
            }
        }
    }

    @Test("a port that is in use is reported as taken")
    func taken() async throws {
        try await withListener { listener, _, broker in
            let port = listener.port
            await #expect(
                throws: ManagementListenError(host: "127.0.0.1", port: port, reason: "it is in use", isTaken: true)
            ) {
                try await ManagementListener.start(broker.endpoint, port: port)
            }
        }
    }
}
