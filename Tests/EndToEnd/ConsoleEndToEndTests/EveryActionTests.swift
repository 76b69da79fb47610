import Foundation
import Testing
import WarrenTestSupport

/// Makes every change by keystroke in a real terminal and checks it with an independent client: on the embedded broker,
/// on a `warren serve` and on a RabbitMQ.
@Suite("every change by keystroke", .integration, .ownThread, .serialized)
struct EveryActionTests {
    @Test("on the embedded broker")
    func embedded() async throws {
        let port = try FreePort.next()
        try await script(["--amqp-port", "\(port)"], "amqp://guest:guest@127.0.0.1:\(port)/%2F")
    }

    @Test("on a Warren in another process, through its management API")
    func served() async throws {
        let broker = try await TestBroker.warren()
        try await script(["--connect", try #require(broker.managementURL)], broker.uri)
    }

    @Test("on a RabbitMQ", arguments: RabbitMQRelease.available(.v3_10, .v4_3))
    func rabbitMQ(_ release: RabbitMQRelease) async throws {
        let broker = try await TestBroker.rabbitMQ(release)
        try await script(["--connect", try #require(broker.managementURL)], broker.uri)
    }

    private func script(_ options: [String], _ uri: String) async throws {
        let folder = try TemporaryFolder()
        // Exports go to the working directory.
        let start = ["sh", "-c", "cd \"$0\" && exec \"$@\"", folder.path, Repository.warren]
        let terminal = try await TmuxSession(start + options)
        try await terminal.wait(forText: " live")
        try Clients.declare("inbox", at: uri)
        try await declareExchange(terminal, uri)
        try await bind(terminal, uri)
        try await publishAndGet(terminal, uri)
        try await lookAtTree(terminal)
        try await unbind(terminal, uri)
        try await closeConnection(terminal, uri)
        try await move(terminal, uri)
        try await export(terminal, folder.path)
        try await deleteBoth(terminal, uri)
        try await undo(terminal, uri)
        try await purgeAndDeleteMarked(terminal, uri)
    }

    /// Filters a panel by name and waits until a matching row is selected.
    private func filter(_ terminal: TmuxSession, _ panel: String, _ text: String) async throws {
        try terminal.press(panel)
        try terminal.press("Escape")
        try terminal.press("/")
        try terminal.type(text)
        try terminal.press("Enter")
        try await terminal.wait(for: "\(text) selected") { screen in
            screen.contains { $0.hasPrefix("│>\(text)") }
        }
    }

    private func declareExchange(_ terminal: TmuxSession, _ uri: String) async throws {
        try terminal.press("3")
        try await terminal.wait(forText: "amq.topic")
        try terminal.press("c")
        try await terminal.wait(forText: "Declare an exchange")
        try await terminal.fill("name", with: "desk")
        try await terminal.press("Tab", until: "the type") { Focus(on: $0).field?.hasPrefix("type") == true }
        try terminal.press("Right", "Right")
        try await terminal.wait(forText: "‹ topic ›")
        try await terminal.confirm("Declare")
        try await terminal.wait(forText: "declare desk: accepted")
        #expect(try Clients.exchangeExists("desk", type: "topic", at: uri))
    }

    private func bind(_ terminal: TmuxSession, _ uri: String) async throws {
        try await filter(terminal, "3", "desk")
        try terminal.press("b")
        try await terminal.wait(forText: "Bind to desk")
        try await terminal.fill("queue", with: "inbox")
        try await terminal.fill("key", with: "a.#")
        try await terminal.confirm("Bind")
        try await terminal.wait(forText: "bind desk → inbox: accepted")
        try Clients.publish(to: "desk", key: "a.b", at: uri)
        try Clients.publish(to: "desk", key: "b", at: uri)
        try await Clients.wait(for: "inbox", ready: 1, at: uri)
    }

    private func publishAndGet(_ terminal: TmuxSession, _ uri: String) async throws {
        try await filter(terminal, "2", "inbox")
        try terminal.press("P")
        try await terminal.wait(forText: "Publish to the default exchange")
        try await terminal.fill("body", with: "by-hand")
        try await terminal.confirm("Publish")
        try await terminal.wait(forText: "routed to at least one queue")
        #expect(try Clients.look(at: "inbox", at: uri).ready == 2)

        try terminal.press("m")
        try await terminal.wait(forText: "No consumer gets these messages")
        try await terminal.confirm("Browse")
        try await terminal.wait(forText: "holds 2 ─")
        try terminal.press("Enter")
        try await terminal.wait(forText: "published to desk with key a.b")
        try await terminal.wait(forText: "by a client")
        try terminal.press("S")
        try await Clients.wait(for: "inbox", ready: 2, at: uri)
    }

    private func unbind(_ terminal: TmuxSession, _ uri: String) async throws {
        try await filter(terminal, "3", "desk")
        try terminal.press("Enter")
        // The preview lists the binding too, but only the page has this heading.
        try await terminal.wait(forText: "OUTGOING BINDINGS 1")
        try await terminal.wait(forText: "→ queue inbox  key a.#")
        try terminal.press("G")
        try await terminal.wait(for: "the binding selected") { screen in
            screen.contains { $0.contains("> → queue inbox") }
        }
        try terminal.press("x")
        try await terminal.wait(forText: "no longer go from desk to inbox")
        try await terminal.confirm("Unbind")
        try await terminal.wait(forText: "unbind desk → inbox: accepted")
        try Clients.publish(to: "desk", key: "a.b", at: uri)
        #expect(try Clients.look(at: "inbox", at: uri).ready == 2)
    }

    private func closeConnection(_ terminal: TmuxSession, _ uri: String) async throws {
        let (consumer, holding) = try await Clients.hold(2, of: "inbox", prefetch: 2, at: uri)
        #expect(holding.held == 2 && holding.ready == 0)
        try terminal.press("4")
        try await terminal.wait(for: "a connection") { screen in
            screen.contains { $0.hasPrefix("│>Pika 127.0.0.1:") }
        }
        try terminal.press("x")
        try await terminal.wait(forText: "loses 1 channel")
        try await terminal.confirm("Close")
        try await terminal.wait(forText: "close Pika 127.0.0.1:")
        try await Clients.wait(for: "inbox", ready: 2, at: uri)
        consumer.kill()
    }

    private func deleteBoth(_ terminal: TmuxSession, _ uri: String) async throws {
        try await filter(terminal, "3", "desk")
        try terminal.press("C-d")
        try await terminal.wait(forText: "Nothing is bound to it")
        try await terminal.confirm("Delete")
        try await terminal.wait(forText: "delete desk: accepted")
        #expect(try !Clients.exchangeExists("desk", at: uri))

        try await filter(terminal, "2", "inbox")
        try terminal.press("C-d")
        try await terminal.wait(forText: "Deletes the queue with")
        try await terminal.confirm("Delete")
        try await terminal.wait(forText: "delete inbox: accepted")
        #expect(throws: (any Error).self) { try Clients.look(at: "inbox", at: uri) }
    }

    private func lookAtTree(_ terminal: TmuxSession) async throws {
        try await filter(terminal, "3", "desk")
        try terminal.press("Z")
        try await terminal.wait(forText: "└─ a.# → queue inbox")
        try terminal.press("Escape")
        try await terminal.wait(for: "the list again") { screen in
            screen.contains { $0.hasPrefix("│>desk") }
        }
    }

    private func move(_ terminal: TmuxSession, _ uri: String) async throws {
        try Clients.declare("attic", durable: true, at: uri)
        try await filter(terminal, "2", "inbox")
        try terminal.press("M")
        try await terminal.wait(forText: "Move messages of inbox")
        try await terminal.fill("to", with: "attic")
        try await terminal.fill("count", with: "1")
        try await terminal.confirm("Start")
        try await terminal.wait(forText: "move from inbox to attic: 1 message moved")
        #expect(try Clients.look(at: "attic", at: uri).ready == 1)
        try await Clients.wait(for: "inbox", ready: 1, at: uri)
    }

    private func export(_ terminal: TmuxSession, _ folder: String) async throws {
        try terminal.press("E")
        try await terminal.wait(forText: "1 row written to")
        let files = try FileManager.default.contentsOfDirectory(atPath: folder).filter { $0.hasSuffix(".csv") }
        let text = try String(contentsOfFile: folder + "/" + (files.first ?? ""), encoding: .utf8)
        #expect(text.hasPrefix("vhost,name,") && text.contains("/,inbox,"))
    }

    private func undo(_ terminal: TmuxSession, _ uri: String) async throws {
        try terminal.press("u")
        try await terminal.wait(forText: "Declare inbox again?")
        try await terminal.confirm("Declare")
        try await terminal.wait(forText: "1 of 1 accepted")
        #expect(try Clients.look(at: "inbox", at: uri).ready == 0)
    }

    private func purgeAndDeleteMarked(_ terminal: TmuxSession, _ uri: String) async throws {
        try terminal.press("2", "Escape")
        try await terminal.wait(for: "both queues") { screen in
            screen.contains { $0.contains("attic ") } && screen.contains { $0.contains("inbox ") }
        }
        for (key, button, question) in [("p", "Purge", "Purge 2 queues?"), ("C-d", "Delete", "Delete 2 queues?")] {
            try terminal.press("*")
            try await terminal.wait(forText: "2 marked")
            try terminal.press(key)
            try await terminal.wait(forText: question)
            // A frame arrives from top to bottom, so the dialog is complete only once its buttons are there.
            let screen = try await terminal.wait(forText: "[ Cancel ]")
            // RabbitMQ gives the figures of a new queue after some seconds. Until then the number must be typed.
            let isUnknown = screen.contains { $0.contains("No message count") }
            if isUnknown { try await terminal.fill("number", with: "2") }
            try await terminal.confirm(button)
            try await terminal.wait(forText: "\(button.lowercased()): 2 of 2 accepted")
            if key == "p" { #expect(try Clients.look(at: "attic", at: uri).ready == 0) }
        }
        #expect(throws: (any Error).self) { try Clients.look(at: "attic", at: uri) }
        #expect(throws: (any Error).self) { try Clients.look(at: "inbox", at: uri) }
    }
}
