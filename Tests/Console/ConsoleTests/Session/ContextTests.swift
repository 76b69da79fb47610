import Testing
import WarrenConfig
import WarrenConsoleKit
import WarrenDrillModel
import WarrenFiles
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTerminal

@testable import WarrenAdminPanels
@testable import WarrenChanges
@testable import WarrenClusterPanels
@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenPanelKit
@testable import WarrenQueuePanels

/// Switching between brokers, and the list of contexts.
@Suite struct ContextTests {
    private func run(_ command: String, _ state: inout ConsoleState) -> [Effect] {
        state.enter(text: ":" + command) + state.press([.enter])
    }

    /// Asks for staging, and returns the ticket of its answer.
    private func askForStaging(_ state: inout ConsoleState) throws -> Ticket {
        var ticket: Ticket?
        for case .openContext(let asked, "staging", _) in run("context staging", &state) { ticket = asked }
        return try #require(ticket)
    }

    private func words(of name: String, on state: ConsoleState) -> [Substring] {
        state.lines.dropFirst(4).first { $0.dropFirst().hasPrefix(name + " ") }?.dropFirst().split(separator: " ") ?? []
    }

    @Test("the name of a context is completed, and an unknown one is refused")
    func names() throws {
        var state = try ContextFixture.console()
        #expect(state.commandCandidates.completions(of: "context st") == ["context staging"])
        _ = run("context stage", &state)
        #expect(state.status?.text == "Unknown context stage. Tab lists them all." && state.opening == nil)
    }

    @Test("as in k9s, :ctx lists the contexts, and switches to one by its name")
    func abbreviation() throws {
        var state = try ContextFixture.console()
        #expect(state.commandCandidates.completions(of: "ctx st") == ["ctx staging"])
        _ = run("ctx", &state)
        #expect(state.panel == .contexts)
        let effects = run("ctx staging", &state)
        #expect(effects.contains { if case .openContext(_, "staging", _) = $0 { true } else { false } })
    }

    @Test("keys that are typed while a context opens reach neither broker")
    func typedAhead() throws {
        var state = try ContextFixture.console()
        let ticket = try askForStaging(&state)
        #expect(state.press(["p", .tab, .enter, "3"]).isEmpty && state.dialog == nil && state.panel == .queues)
        #expect(state.finishOpeningContext(ticket, failure: nil) == [.showContext("staging")])
    }

    @Test("after esc a context that answers late does not take the screen")
    func cancelled() throws {
        var state = try ContextFixture.console()
        let ticket = try askForStaging(&state)
        _ = state.press([.escape])
        #expect(state.finishOpeningContext(ticket, failure: nil).isEmpty && state.status?.text == "Still on production")
        _ = try askForStaging(&state)
        #expect(state.finishOpeningContext(ticket, failure: nil).isEmpty && state.opening != nil)
    }

    @Test("a context that cannot be opened leaves the console where it is, with the reason")
    func failed() throws {
        var state = try ContextFixture.console()
        let failure = EndpointError.notBegun("the login", reason: "password_env MQ: it is not set")
        let ticket = try askForStaging(&state)
        #expect(state.update(.contextOpened(ticket, .failure(failure)), at: state.now).isEmpty)
        #expect(state.status?.text == "Still on production: staging cannot be opened: password_env MQ: it is not set")
        _ = state.press(["3"])
        #expect(state.panel == .exchanges)
    }

    @Test("a missing or refused password is asked for, and no key of it is shown")
    func login() throws {
        var state = try ContextFixture.console()
        _ = state.finishOpeningContext(try askForStaging(&state), failure: .passwordMissing)
        _ = state.enter(text: "ops") + state.press([.tab]) + state.enter(text: "s3cret")
        let screen = state.lines.joined()
        #expect(screen.contains("Log in to staging") && !screen.contains("s3cret") && !screen.contains("on production"))
        let effects = state.press([.enter])
        let ticket = try #require(state.opening?.ticket)
        #expect(effects.contains(.openContext(ticket, "staging", Login(user: "ops", password: "s3cret"))))
        #expect(!"\(effects)".contains("s3cret"))
        _ = state.finishOpeningContext(ticket, failure: .unauthorized("https://staging.example:443"))
        let form = try #require(state.dialog as? Form)
        #expect(form.fields.map(\.text) == ["ops", ""] && form.focus == 1 && form.refusal != nil)
    }

    @Test(
        "the form for a context says what is wrong",
        arguments: [
            ("lab", "mq.example", "context lab already exists"), ("new", "", "type the address"),
            ("new", "ops:s3cret@mq", "type the user in the next field"), ("new", "mq:5672", "try mq:15672"),
            ("new", "http://mq", "use https, or allow plain HTTP"), ("new", "mq-a, mq-b", nil),
        ])
    func form(name: String, address: String, problem: String?) throws {
        var state = try ContextFixture.console(panel: .contexts)
        _ = state.enter(text: "c" + name) + state.press([.tab]) + state.enter(text: address)
        let found = try #require(state.dialog as? Form).problem?.text
        #expect(problem.map { found?.contains($0) == true } ?? (found == nil), "\(found ?? "")")
    }

    @Test("the other context takes over panel and theme, but no marks and no open lock")
    func nothingCrosses() throws {
        var production = try ContextFixture.console(lock: Lock(name: "production", isLoopback: false))
        _ = run("unlock production", &production) + production.press([" ", "T"])
        var staging = try ContextFixture.console(
            on: "staging", panel: .overview, lock: Lock(name: "staging", isLoopback: false))
        _ = staging.appear(after: production) + production.hide()
        #expect(staging.panel == .queues && staging.theme.name == "light")
        #expect(staging.queues.marks.isEmpty && production.queues.marks.count == 1)
        _ = staging.press(["p"])
        #expect(staging.status?.text.contains("staging is locked") == true)
    }

    @Test("the console stays while several changes or the probe run")
    func busy() throws {
        var state = try ContextFixture.console()
        let queue = QueueID(vhost: "/", name: "mail")
        state.bulkRun = BulkRun(.all([.purgeQueue(queue), .purgeQueue(QueueID(vhost: "/", name: "orders"))]))
        #expect(
            state.switchContext(to: "staging").isEmpty && state.status?.text.contains("purge is at 0 of 2") == true)
        state.bulkRun = nil
        state.monitor.probe = ProbeReading(queue, at: 0)
        #expect(
            state.switchContext(to: "staging").isEmpty && state.status?.text.contains("the probe is running") == true)
    }

    @Test("a move on another broker is shown with its context, cannot be stopped from here, and its end is told")
    func moveElsewhere() throws {
        var staging = try ContextFixture.console(on: "staging")
        let queue = QueueID(vhost: "/", name: "mail")
        staging[QueuesPanel.self].move = MoveUnderWay(
            order: MoveOrder(from: queue, to: .queue("audit"), count: 9), startedAt: .zero)
        var state = try ContextFixture.console()
        state.others = OtherBrokers([staging])
        #expect(state.lines.contains { $0.contains("on staging: moving mail → audit: 0 of 9") })
        #expect(!state.press(["S"]).contains(.stop(.move)))
        state.showStatus(of: .performed(.purgeQueue(queue), .success(.removed(4))), on: "staging")
        #expect(state.status?.text == "On staging: purge mail: 4 messages deleted")
        #expect(state.switchContext(to: "staging") == [.showContext("staging")])
    }

    @Test("quitting on a remote context asks first while the embedded broker runs")
    func quitting() throws {
        var monitor = Fixture.monitor(capabilities: .embedded(version: "1"))
        monitor.overview.value?.queueTotals.messages = Measured(200)
        let embedded = try Fixture.console(monitor: monitor)
        var state = try ContextFixture.console()
        state.others = OtherBrokers([embedded])
        #expect(!state.press(["q"]).contains(.quit))
        #expect(state.lines.contains { $0.contains("The broker runs in this process: 9 connections") })
        #expect(state.shows("deletes") && state.shows("--data"))
    }

    @Test(
        "header and confirmations name the context at every size",
        arguments: [Size(columns: 40, rows: 10), Size(columns: 80, rows: 24)],
        [["p"], ["c"], [" ", " ", .control("d")]] as [[Key]])
    func named(size: Size, keys: [Key]) throws {
        var state = try ContextFixture.console(on: "staging", size: size)
        #expect(state.lines[0].hasPrefix("  sta"))
        _ = state.press(keys)
        #expect(state.lines.contains { $0.contains("─ on staging ─") })
    }

    @Test("the colour of a context is readable in every theme, and stands out without colours")
    func colours() throws {
        for theme in try ThemeLibrary.builtIn() {
            for color in ContextColor.allCases {
                var canvas = Canvas(Size(columns: 4, rows: 1), theme: theme)
                canvas.putBadge("prod", color.role, column: 0, row: 0)
                let shown = canvas.frame[0, 0].style
                #expect(
                    ColorDepth.mono.adapt(shown, plain: theme.style(.text).background).attributes.contains(.reverse))
                // The terminal's own colours are unknown.
                guard theme.name != "terminal" else { continue }
                #expect(theme[color.role].foreground.contrast(to: theme[color.role].background) >= 4.5)
            }
        }
    }

    @Test("the board has a line for each context, and a silent one becomes slow while the others stay fresh")
    func board() throws {
        var state = try ContextFixture.board(Size(columns: 136, rows: 24))
        #expect(
            words(of: "production", on: state).joined(separator: " ")
                == "production * problems RabbitMQ 4.3.6 3/3 9 9 12 31.2k 212 2100 1950 - 0.0s")
        #expect(words(of: "staging", on: state).contains("alarm") && words(of: "staging", on: state).contains("disk"))
        #expect(words(of: "old", on: state).contains("unreachable") && words(of: "lab", on: state).contains("waiting"))
        _ = state.update(.storeSummary(of: "production", ContextFixture.glance()), at: state.now + .seconds(12))
        #expect(words(of: "lab", on: state).contains("slow") && words(of: "production", on: state).contains("problems"))
        _ = state.update(.storeSummary(of: "lab", ContextFixture.glance()), at: state.now)
        #expect(words(of: "lab", on: state).contains("up"), "only its nodes were checked")
    }

    @Test("a context that fails keeps its last figures, with their age")
    func lastFigures() throws {
        var state = try ContextFixture.board()
        _ = state.update(.storeSummary(of: "staging", .failure(.unauthorized("mq"))), at: state.now + .seconds(20))
        let line = words(of: "staging", on: state)
        #expect(line.contains("refused") && line.contains("31.2k") && line.last == "20s")
    }

    @Test("the contexts are polled only while the board is open, and enter switches to the selected one")
    func polling() throws {
        var state = try ContextFixture.console()
        #expect(run("context", &state).contains(.pollContexts(state.settings.contexts.map(\.name))))
        #expect(state.press(["2"]).contains(.pollContexts([])))
        _ = state.press(["-", "G", .enter])
        #expect(state.opening?.name == "staging")
        _ = state.hide()
        #expect(state.update(.tick, at: state.now).contains(.pollContexts([])) && state.panel == .queues)
    }

    @Test("a login that fails is tried again when the user asks, but not by the board")
    func directory() async throws {
        actor Attempts {
            var count = 0
            func next() -> Int {
                count += 1
                return count
            }
        }
        let attempts = Attempts()
        let directory = BrokerDirectory { _, _ in throw FileError(reason: "attempt \(await attempts.next())") }
        for attempt in 1...2 {
            await #expect(throws: EndpointError.notBegun("the login", reason: "attempt \(attempt)")) {
                try await directory.broker(named: "lab")
            }
        }
        // A login that has never worked is not repeated, so this returns.
        await directory.watch("lab") { _ in }
        #expect(await attempts.count == 3)
    }
}

@Test("the help of the column HEALTH names every state")
func healthHelp() throws {
    let meaning = try #require(ContextRows.columns.first { $0.title == "HEALTH" }).meaning
    #expect(["no tunnel", "no login", "waiting", "'answers' if"].allSatisfy(meaning.contains))
}
