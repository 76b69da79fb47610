import Foundation
import Testing
import WarrenTestSupport

@Suite("the demo's tour in a terminal", .integration, .ownThread, .timeLimit(.minutes(30)))
struct DemoTourTests {
    /// The names that tmux has for the keys of the tour.
    private static let keys = [
        "enter": "Enter", "tab": "Tab", "space": "Space", "esc": "Escape", "↓": "Down", "↑": "Up",
    ]

    /// The tour's line, the selected row or field, the choices and the focused button.
    private static func focus(on screen: [String]) -> [Substring] {
        screen.joined(separator: "\n").matches(of: /Tour.*|\d+ marked|│>[✖▲ ]*\S+|‹ .*? ›|\[ \w+ \]/).map { $0.output }
    }

    @Test("at 80x24 a user who presses the keys that it names repairs the shop, and sees a node crash and return")
    func tour() async throws {
        let terminal = try await TmuxSession([Repository.warren, "demo"])
        try await terminal.wait(forText: "Tour 1/6")
        var steps: [Substring] = []
        var last = ""
        do {
            try await eventually("the end of the tour", within: patience * 4) { () -> Bool? in
                let screen = try terminal.screen()
                last = screen.joined(separator: "\n")
                if last.contains("Tour done") { return true }
                guard let found = last.firstMatch(of: /Tour (\d)\/6: .*: (?:press (\S+)|type (\S+))/) else {
                    return nil
                }
                if steps.last != found.1 { steps.append(found.1) }
                // A dialog ignores keys in its first moments.
                try await Task.sleep(for: .milliseconds(400))
                let before = Self.focus(on: try terminal.screen())
                if let key = found.2 {
                    try terminal.press(Self.keys[String(key)] ?? String(key))
                } else {
                    try terminal.type(String(found.3 ?? ""))
                }
                // Two rows may begin alike. If a late screen gets a key too many, the tour leads back.
                do {
                    try await terminal.wait(for: "the key's effect", within: .seconds(10)) {
                        Self.focus(on: $0) != before
                    }
                } catch is DeadlinePassed {}
                return nil
            }
        } catch let passed as DeadlinePassed {
            throw DeadlinePassed(what: passed.what, deadline: passed.deadline, seen: last)
        }
        #expect(steps == ["1", "2", "3", "4", "5", "6"])
        try terminal.press("7")
        try await terminal.wait(for: "the shop's own count") { screen in
            screen.contains { $0.contains("demo lost 0") }
        }
        // The messages that were unroutable stay a warning for ten minutes.
        try terminal.press("1")
        try await terminal.wait(for: "a shop whose only problem is the loss that has stopped") { screen in
            screen[0].contains("▲ 1 warning") && !screen[0].contains("✖")
                && screen.contains { $0.contains("Messages were lost") && $0.contains("activity") }
        }
        // The queues that had a problem keep no message waiting.
        try terminal.press("2")
        try terminal.type("/ready<50")
        try terminal.press("Enter")
        try await terminal.wait(for: "the repaired queues to be short") { screen in
            ["invoices", "payments", "orders.eu.dlq"].allSatisfy { name in screen.contains { $0.contains(name + "  ") }
            }
                && screen.contains { $0.contains("ready<50") }
        }
    }

    @Test("the demo's mirrored queue is converted by key, and its clients return to the quorum queue")
    func conversion() async throws {
        let terminal = try await TmuxSession([Repository.warren, "demo"])
        try await terminal.wait(forText: "Tour 1/6")
        try terminal.type("2/payments")
        try terminal.press("Enter")
        try await terminal.wait(forText: "mirrored")
        try terminal.press("Q")
        try await terminal.wait(forText: "Clients must declare it")
        // A dialog ignores keys in its first moments.
        try await Task.sleep(for: .milliseconds(400))
        try terminal.press("y")
        try await terminal.wait(forText: "payments: converted to a quorum queue")
        try terminal.type("/ consumers=1 type=quorum")
        try terminal.press("Enter")
        try await terminal.wait(forText: "1 of 9 queues")
    }
}
