import Testing
import WarrenTestSupport

/// Failovers in a real terminal: keystrokes crash and restart a node of the demo, and a RabbitMQ cluster loses a node.
@Suite("the Failover panel in a terminal", .integration, .ownThread, .serialized, .timeLimit(.minutes(60)))
struct FailoverPanelTests {
    @Test("a node of the demo is crashed and restarted by keystroke, and what that did to its queues is shown")
    func demo() async throws {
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
            screen.contains { $0.contains("─ \(name) crashed ") } && Self.lane(name, on: screen)?.last == "down"
                && screen.contains { $0.contains("leader lost") } && screen.contains { $0.contains(" elected, term ") }
                // The node's classic queues are down until the node returns.
                && Self.outages(on: screen).contains { $0.hasSuffix("…") }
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
            !Self.outages(on: screen).isEmpty && !Self.outages(on: screen).contains { $0.hasSuffix("…") }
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

    @Test(
        "a RabbitMQ cluster that loses a process: the next leader, and the outage that a probe measures",
        arguments: RabbitMQRelease.available(.v3_10, .v4_3))
    func rabbitMQ(_ release: RabbitMQRelease) async throws {
        let cluster = try await TestBroker.rabbitMQ(release, nodes: 3)
        try Clients.declareQuorum("orders", at: cluster.uri)
        var command = [Repository.warren]
        for port in cluster.httpPorts { command += ["--connect", "http://127.0.0.1:\(port)"] }
        for port in cluster.amqpPorts { command += ["--amqp", "amqp://guest:guest@127.0.0.1:\(port)"] }
        let terminal = try await TmuxSession(command, columns: 100, lines: 40)
        try await terminal.wait(forText: "nodes 3/3")

        // A queue's leader is on the node where the queue was declared.
        try terminal.press("2")
        try await terminal.wait(forText: ">orders")
        try terminal.press("Enter")
        try await terminal.wait(forText: "on rabbit1@localhost  members 3/3")
        try terminal.press("7")
        try await terminal.wait(forText: "p starts a probe")
        try await terminal.wait(for: "rabbit1 leads") { Self.lane("rabbit1@localhost", on: $0)?.last == "LEADER" }
        try terminal.press("p")
        try await terminal.wait(forText: "Start probe?")
        try await terminal.confirm("Start")
        // One cell is one second.
        try await terminal.wait(for: "confirms through each node in five cells") { screen in
            screen.count { $0.contains("127.0.0.1:") && $0.count { $0 == "▅" } >= 5 } == 3
        }

        try await cluster.killNode(1)
        try await terminal.wait(for: "the loss, the next leader and an outage") { screen in
            Self.lane("rabbit1@localhost", on: screen)?.last == "down"
                && ["rabbit2@localhost", "rabbit3@localhost"].contains {
                    Self.lane($0, on: screen)?.last == "LEADER"
                }
                && screen.contains { $0.contains("leader lost") }
                && screen.contains { $0.contains("elected") }
                && screen.count { $0.contains("127.0.0.1:") && $0.hasSuffix("s… │") } == 1
                && screen.contains { $0.contains("  lost 0  ") }
        }

        try await cluster.killNode(3)
        try await terminal.wait(for: "a queue in a minority, without a leader") { screen in
            screen.contains { $0.contains("orders quorum") && $0.hasSuffix("minority │") }
                && Self.lane("rabbit2@localhost", on: screen)?.last != "LEADER"
        }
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

    /// The words of a node's line on the panel; the last word is the node's current state.
    private static func lane(_ node: String, on screen: [String]) -> [Substring]? {
        screen.map { $0.split(whereSeparator: "│ ".contains) }.first { words in
            words.count > 2 && words[0] == node && words[1].allSatisfy { "█▒─·×+!/".contains($0) }
        }
    }

    /// The outage times at the right of the queues: "84 ms", or "3.3 s…" while the outage lasts.
    private static func outages(on screen: [String]) -> [String] {
        screen.compactMap { line in
            let words = line.split(whereSeparator: "│ ".contains)
            guard words.contains(where: { ["quorum", "classic", "mirrored"].contains($0) }), words.count > 3,
                words.last == "ms" || words.last == "s" || words.last?.hasSuffix("…") == true,
                Double(words[words.count - 2]) != nil
            else { return nil }
            return words.suffix(2).joined(separator: " ")
        }
    }
}
