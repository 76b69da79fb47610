import Testing
import WarrenTestSupport

/// Runs the same script in a real terminal, on the embedded broker and on a RabbitMQ.
@Suite("the Queues panel in a terminal", .integration, .ownThread, .serialized)
struct QueuesPanelTests {
    @Test("clients of the embedded broker move the panel, and keystrokes change the broker")
    func embedded() async throws {
        let port = try FreePort.next()
        let terminal = try await TmuxSession([Repository.warren, "--amqp-port", "\(port)"])
        try await terminal.wait(forText: " live")
        try await script(
            terminal, uri: "amqp://guest:guest@127.0.0.1:\(port)/%2F", status: "1,000 messages deleted")
    }

    @Test(
        "clients of a RabbitMQ move the panel, and keystrokes change the RabbitMQ",
        arguments: RabbitMQRelease.available(.v3_10, .v4_3))
    func remote(_ release: RabbitMQRelease) async throws {
        let broker = try await TestBroker.rabbitMQ(release)
        let terminal = try await TmuxSession([Repository.warren, "--connect", try #require(broker.managementURL)])
        try await terminal.wait(forText: " live")
        // RabbitMQ's statistics are up to 5 s old, and a remote list is refreshed every 5 s at most.
        try await script(terminal, uri: broker.uri, status: "purge work")
    }

    @Test(
        "a RabbitMQ that is killed makes the console stale, and its return makes it live again",
        arguments: RabbitMQRelease.available(.v3_10, .v4_3))
    func restart(_ release: RabbitMQRelease) async throws {
        let data = try TemporaryFolder()
        let broker = try await TestBroker.rabbitMQ(
            release, amqpPort: try FreePort.next(), httpPort: try FreePort.next(), data: data.path)
        try Clients.declare("survivor", durable: true, at: broker.uri)
        let terminal = try await TmuxSession([Repository.warren, "--connect", try #require(broker.managementURL)])
        try await terminal.wait(forText: " live")
        try terminal.press("2")
        try await terminal.wait(for: "survivor", ready: 0, unacked: 0)

        broker.stop()
        // The console needs two refreshes of 5 s to notice.
        try await terminal.wait(for: "stale figures") { screen in
            screen[0].contains("stale") || screen[0].contains("unreachable")
        }
        #expect(QueueLine("survivor", on: try terminal.screen()) != nil, "the last figures stay in sight")

        let again = try await TestBroker.rabbitMQ(
            release, amqpPort: broker.amqpPort, httpPort: try #require(broker.httpPort), data: data.path)
        try await terminal.wait(for: "a live screen") { screen in
            screen[0].contains(" live") && QueueLine("survivor", on: screen) == QueueLine(ready: 0, unacked: 0)
        }
        #expect(again.isRunning)
    }

    private func script(
        _ terminal: TmuxSession, uri: String, status: String
    ) async throws {
        try terminal.press("2")
        try Clients.declare("work", at: uri)
        try Clients.publish(1000, to: "work", at: uri)
        try await terminal.wait(for: "work", ready: 1000, unacked: 0)

        let (consumer, holding) = try await Clients.hold(10, of: "work", prefetch: 10, at: uri)
        #expect(holding.held == 10 && holding.redelivered == 0 && holding.ready == 990)
        try await terminal.wait(for: "work", ready: 990, unacked: 10)
        try terminal.press("9")
        try await terminal.wait(for: "the consumer with its full prefetch, and a time without an ack") { screen in
            screen.contains { $0.firstMatch(of: /^│>work .* manual +10 +10 +>?[0-9.]+s/) != nil }
        }
        try terminal.press("2")

        consumer.kill()
        try await terminal.wait(for: "work", ready: 1000, unacked: 0)
        let (next, again) = try await Clients.hold(1, of: "work", prefetch: 1, at: uri)
        #expect(again.held == 1 && again.redelivered == 1, "the next delivery is flagged redelivered")
        next.kill()
        try await terminal.wait(for: "work", ready: 1000, unacked: 0)

        try terminal.press("p")
        try await terminal.wait(forText: "1,000 ready will be deleted")
        try await terminal.confirm("Purge")
        try await terminal.wait(forText: status)
        try await terminal.wait(for: "work", ready: 0, unacked: 0)
        #expect(try Clients.look(at: "work", at: uri).ready == 0)

        try terminal.press("c")
        try await terminal.wait(forText: "Declare a queue")
        try await terminal.fill("name", with: "made-by-hand")
        try await terminal.confirm("Declare")
        try await terminal.wait(for: "made-by-hand", ready: 0, unacked: 0)
        #expect(try Clients.look(at: "made-by-hand", at: uri).ready == 0)

        try await seeLosses(terminal, uri: uri)
    }

    /// The overview derives the rates of dropped, expired and refused messages from the broker's figures.
    private func seeLosses(_ terminal: TmuxSession, uri: String) async throws {
        let publisher = try ChildProcess([Repository.python, Repository.script("overfill.py"), uri])
        defer { publisher.stop() }
        _ = try await publisher.line(within: patience)
        try terminal.press("1")
        try await terminal.wait(for: "the refusals in the Confirms box") { screen in
            screen.contains { $0.contains("/s nacked") }
        }
        // Only a wide screen has the figure of every problem.
        try terminal.resize(columns: 120, lines: 40)
        for text in ["/s dropped when full", "/s refused when full", "/s expire unread"] {
            try await terminal.wait(forText: text)
        }
    }
}
