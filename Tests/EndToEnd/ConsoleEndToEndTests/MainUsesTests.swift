import Foundation
import Testing
import WarrenTestSupport

/// A plain `Tests/run` includes these tests, so they need no program but tmux and Python.
@Suite("the main uses of the console", .integration, .ownThread, .timeLimit(.minutes(30)))
struct MainUsesTests {
    private static let publisher = """
        import pika, sys
        with pika.BlockingConnection(pika.URLParameters(sys.argv[1])) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            for _ in range(100):
                channel.basic_publish("", "work", b"order", mandatory=True)
        """

    @Test("a queue is declared by keystroke, shows what pika publishes and holds, and is purged by keystroke")
    func declareAndPurge() async throws {
        let port = try FreePort.next()
        let uri = "amqp://guest:guest@127.0.0.1:\(port)/%2F"
        let terminal = try await TmuxSession([Repository.warren, "--amqp-port", "\(port)"])
        try await terminal.wait(forText: " live")
        try terminal.press("2", "c")
        try await terminal.wait(forText: "Declare a queue")
        try await terminal.fill("name", with: "work")
        try await terminal.confirm("Declare")
        try await terminal.wait(for: "work", ready: 0, unacked: 0)

        _ = try Command.output([Repository.python, "-c", Self.publisher, Clients.patient(uri)])
        let (consumer, _) = try await Clients.hold(10, of: "work", prefetch: 10, at: uri)
        try await terminal.wait(for: "work", ready: 90, unacked: 10)

        try terminal.press("p")
        try await terminal.wait(forText: "90 ready will be deleted")
        try await terminal.confirm("Purge")
        try await terminal.wait(for: "work", ready: 0, unacked: 10)
        consumer.kill()
        try await Clients.wait(for: "work", ready: 10, at: uri)
    }

    @Test("without a terminal the demo tells its story, loses no message, and leaves nothing behind")
    func demo() throws {
        let state = try TemporaryFolder()
        let temporary = try TemporaryFolder()
        let story = try Command.output(
            [Repository.warren, "demo"], environment: ["XDG_STATE_HOME": state.path, "TMPDIR": temporary.path])
        let steps = story.split(separator: "\n").filter {
            $0.hasPrefix("== ") || $0.hasPrefix("✓ ") || $0.hasPrefix("Messages:")
        }
        #expect(
            steps.map { $0.replacing(/\b[0-9,]*[1-9][0-9,]* (confirmed|messages?)/) { "N \($0.1)" } } == [
                "== A small shop is running, and Warren says what is wrong with it",
                "✓ payments and invoices need attention",
                "== Declare a queue (key c)", "✓ declare reports: accepted",
                "== Purge the queue that is filling up (key p)", "✓ purge invoices: N messages deleted",
                "== Crash a node while clients publish (key f)",
                "✓ warren2@localhost has crashed, and its replicated queues have new leaders",
                "== Restart the node (key r)", "✓ warren2@localhost is back, and every queue has all its members",
                "Messages: N confirmed, 0 lost, 0 duplicated",
            ], "\(story)")
        #expect(story.contains("Needs attention") && story.contains(/Queues ([0-9] of )?8 ─/), "\(story)")
        #expect(story.contains("7[Failover]") && story.contains(/warren2\S* crashed/), "\(story)")
        #expect(try FileManager.default.contentsOfDirectory(atPath: temporary.path) == [])
        withExtendedLifetime((state, temporary)) {}
    }

    @Test("a node of the demo is crashed and restarted by keystroke, and what that did to its queues is shown")
    func failover() async throws {
        let terminal = try await TmuxSession([Repository.warren, "demo"], columns: 100, lines: 40)
        try await terminal.wait(forText: "nodes 3/3")
        // The tour would take the line of a status message back after some seconds.
        try terminal.type(":tour off")
        try terminal.press("Enter", "6")
        let name = try await select(terminal)
        try terminal.press("f")
        try await terminal.wait(forText: "Fault: ‹ \(name) ›")
        try await terminal.press("c", until: "Crash node?")
        try await terminal.confirm("Crash")

        // The Failover panel opens by itself.
        try await terminal.wait(forText: "[Failover]")
        try await terminal.wait(for: "\(name) is down, another node leads, and the outage is measured") { screen in
            screen.contains { $0.contains("─ \(name) crashed ") }
                && FailoverScreen.lane(name, on: screen)?.last == "down"
                && screen.contains { $0.contains("leader lost") } && screen.contains { $0.contains(" elected, term ") }
                // The node's classic queues are down until the node returns.
                && FailoverScreen.outages(on: screen).contains { $0.hasSuffix("…") }
        }

        try terminal.press("r")
        try await terminal.wait(forText: "Restart node?")
        try await terminal.confirm("Restart")
        // The picture of the failure stays while the events have the focus.
        try terminal.press("Tab")
        try await terminal.wait(forText: "restart \(name): accepted")
        try await terminal.wait(for: "\(name) to catch up") { screen in
            screen.contains { $0.contains("nodes 3/3") } && screen.contains { $0.contains(", back after ") }
        }
        try await terminal.wait(for: "the outage to be over, and how long it was") { screen in
            !FailoverScreen.outages(on: screen).isEmpty
                && !FailoverScreen.outages(on: screen).contains { $0.hasSuffix("…") }
        }

        // With all nodes down, and with one that waits for a majority, no node lists the queues.
        for verb in ["Crash", "Restart"] {
            for node in 1...3 {
                try terminal.type(":fault \(verb.lowercased()) warren\(node)")
                try terminal.press("Enter")
                try await terminal.wait(forText: "\(verb) node?")
                try await terminal.confirm(verb)
                try await terminal.wait(forText: "\(verb.lowercased()) warren\(node)@localhost: accepted")
            }
        }
        try await terminal.wait(forText: "nodes 3/3")
    }

    /// Selects the node that leads the most queues.
    private func select(_ terminal: TmuxSession) async throws -> String {
        func nodes(_ screen: [String]) -> [(name: String, leads: Int, isSelected: Bool)] {
            screen.compactMap { line in
                let cells = line.drop { "│> ".contains($0) }.split(separator: " ")
                // The leaders follow the release.
                guard cells.count > 3, cells[1] == "running",
                    let leads = cells[2...].drop(while: { !$0.contains(".") }).lazy.compactMap({ Int($0) }).first
                else { return nil }
                return (String(cells[0]), leads, line.hasPrefix("│>"))
            }
        }
        let screen = try await terminal.wait(for: "three nodes that lead the demo's nine queues") { screen in
            nodes(screen).count == 3 && nodes(screen).reduce(0) { $0 + $1.leads } == 9
        }
        let (index, wanted) = try #require(nodes(screen).enumerated().max { $0.element.leads < $1.element.leads })
        // Each key once, from the first row on: a key pressed again because the screen is late would go too far.
        for key in ["g"] + Array(repeating: "Down", count: index) { try terminal.press(key) }
        try await terminal.wait(for: "\(wanted.name) selected") { screen in
            nodes(screen).contains { $0.name == wanted.name && $0.isSelected }
        }
        return wanted.name
    }
}
