import Testing
import WarrenManagementModel
import WarrenMessagesModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenClientPanels
@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenQueuePanels

/// A user who does what the tour says, on a pretended shop that makes every change.
private struct Tourist {
    var state: ConsoleState
    /// The keys and the changes so far.
    var keys: [String] = []
    var changes: [String] = []
    private var isFreed = false
    private var isCrashed = false
    private var deadLetters = 92

    init(hasCluster: Bool = true, isReadOnly: Bool = false) throws {
        var settings = ConsoleSettings(themes: try Fixture.themes.get(), isReadOnly: isReadOnly)
        settings.hasTour = true
        state = ConsoleState(settings: settings, monitor: Fixture.objects(), size: Size(columns: 80, rows: 24))
        if hasCluster { poll() }
    }

    var step: Tour.Step? { state.tour?.step(state) }
    var line: String { state.tour?.line(state) ?? "" }

    private static let cluster = FailoverFixture.monitor(now: 9_500) { monitor in
        var consumers = Fixture.consumers
        consumers[2].channelDetails?.connectionName = "pay-2"
        monitor[.consumers] = Sample(
            value: Page(consumers: consumers, channels: Fixture.channels), sampledAt: monitor.time)
    }

    mutating func poll(deadLetters count: Int? = nil, isCrashed crash: Bool? = nil) {
        deadLetters = count ?? deadLetters
        isCrashed = crash ?? isCrashed
        var monitor = Self.cluster
        var payments = Fixture.stalled(ready: 5_000)
        payments.messageStats?.ack = Measured(isFreed ? 10 : 0)
        let others = [("invoices", 3_000), ("orders.eu.dlq", deadLetters), ("mail", 0)].map {
            Fixture.queue($0, "classic", ready: $1, unacked: 0, rates: (0, 0, 0), consumers: 0)
        }
        monitor.queues.value = Page(whole: [payments] + others)
        monitor.exchanges = Sample(
            value: Page(whole: ["activity", "amq.direct", "orders"].map { ExchangeInfo(vhost: "/", name: $0) }),
            sampledAt: monitor.time)
        monitor.faults.value = FailoverFixture.faults(isCrashed: isCrashed)
        monitor.takeNodeStates()
        monitor.time = max(state.now, monitor.time)
        monitor.faults.sampledAt = monitor.time
        _ = state.update(.monitor(monitor), at: monitor.time)
    }

    /// Follows the tour until a step is the next one.
    mutating func follow(until goal: Tour.Step?) throws {
        let limit = keys.count + 60
        while step != goal {
            try #require(keys.count < limit && TextWidth.of(line) <= 67, "\(line) after \(keys)")
            let word = String(line.split(separator: " ").last ?? "")
            keys.append(word)
            if word == Tour.unbound.queue {
                try carryOut(state.enter(text: word))
                continue
            }
            let named: [String: Key] = [
                "enter": .enter, "tab": .tab, "space": " ", "esc": .escape, "↓": .down, "↑": .up,
            ]
            let key = try #require(
                named[word] ?? (word.count == 1 ? word.first.map(Key.character) : nil), "\(line)"
            )
            try carryOut(state.press([key]))
        }
    }

    private mutating func carryOut(_ effects: [Effect]) throws {
        for case .perform(let consoleOrder) in effects { perform(consoleOrder) }
        var next = state.answer(effects)
        if let feed = state.feed, feed.isActive, feed.hold == nil {
            next += try state.hold((0..<deadLetters).map(TailFixture.deadLetter))
        }
        if !next.isEmpty { try carryOut(next) }
    }

    private mutating func perform(_ consoleOrder: ConsoleOrder) {
        // A reading lasts until its messages are put back.
        guard consoleOrder.words.verb != "read" else { return }
        changes.append("\(consoleOrder.words.verb) \(consoleOrder.target.name)")
        var result = consoleOrder.words.verb == "purge" ? OrderResult.removed(3_000) : .accepted
        if let order = consoleOrder.request as? MoveOrder, order.target == .origin {
            var tally = MoveTally()
            tally.moved = deadLetters
            deadLetters = 0
            result = .moved(tally, by: order)
        }
        isFreed = isFreed || consoleOrder.words.verb == "close"
        isCrashed = consoleOrder.words.verb == "crash"
        _ = state.update(.performed(consoleOrder, .success(result)), at: state.now)
        poll()
    }
}

@Suite("The demo's tour")
struct TourTests {
    @Test("its keys crash a node and restart it, fix every problem of the shop, and need no arrow key")
    func whole() throws {
        var tourist = try Tourist()
        #expect(tourist.state.lines[22].hasPrefix(" Tour 1/6: crash a node and watch the failover: press "))
        try tourist.follow(until: nil)

        #expect(
            tourist.changes.suffix(from: 2) == [
                "close pay-2", "purge invoices", "move from orders.eu.dlq", "bind audit.tx",
            ])
        #expect(tourist.changes.prefix(2).map { $0.prefix(7) } == ["crash w", "restart"])
        #expect(!tourist.keys.contains("↑") && !tourist.keys.contains("↓"))
        #expect(tourist.state.lines[22].hasPrefix(" Tour done."))
    }

    @Test("each step leads to its goal from every panel", arguments: Tour.Step.allCases)
    func fromEveryPanel(step: Tour.Step) throws {
        var before = try Tourist()
        try before.follow(until: step)
        let next = Tour.Step.allCases.drop { $0 != step }.dropFirst().first
        for panel in PanelID.allCases {
            var tourist = before
            _ = tourist.state.show(panel)
            try tourist.follow(until: next)
            #expect(tourist.changes.count == before.changes.count + 1, "\(panel.name)")
        }
    }

    @Test(
        "it leads out of a filter, marks, an open queue, the help and the purge of another queue",
        arguments: [["/", "m", "a", .enter], ["*"], ["G", .enter], ["?"], ["G", "p"]] as [[Key]])
    func detour(keys: [Key]) throws {
        var tourist = try Tourist()
        try tourist.follow(until: .purge)
        _ = tourist.state.press(["2"] + keys)
        try tourist.follow(until: .sendBack)
        #expect(tourist.changes.last == "purge invoices")
    }

    @Test("it leads out of a form with a wrong field")
    func spoiledForm() throws {
        var tourist = try Tourist()
        try tourist.follow(until: .sendBack)
        _ = tourist.state.press(["2", "m", "x"])
        #expect(tourist.state.targetQueue == Tour.deadLetters && tourist.state.form != nil)
        try tourist.follow(until: .bind)
    }

    @Test("it has the dead letters put back that the browser holds")
    func heldMessages() throws {
        var tourist = try Tourist()
        try tourist.follow(until: .sendBack)
        var state = try TailFixture.browser(of: Tour.deadLetters.name)
        _ = state.press(["2"])
        tourist.state[MessagesPanel.self] = state[MessagesPanel.self]
        #expect(tourist.line.hasSuffix("press S"))
        try tourist.follow(until: .bind)
    }

    @Test("the browser may send the dead letters back itself")
    func fromBrowser() throws {
        var tourist = try Tourist()
        try tourist.follow(until: .sendBack)
        tourist.state[MessagesPanel.self] = try TailFixture.browser(of: Tour.deadLetters.name)[MessagesPanel.self]
        _ = tourist.state.show(.messages)
        let before = tourist.keys.count
        try tourist.follow(until: .bind)
        #expect(Array(tourist.keys[before...]) == ["*", "M", "enter"])
    }

    @Test("a change that fails or hits another object ends no step")
    func withoutEffect() throws {
        var tourist = try Tourist()
        try tourist.follow(until: .purge)
        let now = tourist.state.now
        _ = tourist.state.update(.performed(.purgeQueue(Tour.full), .failure(.notFound("invoices"))), at: now)
        _ = tourist.state.update(.performed(.purgeQueue(Tour.stuck), .success(.removed(1))), at: now)
        #expect(tourist.step == .purge)
        tourist = try Tourist()
        try tourist.follow(until: .free)
        _ = tourist.state.update(.performed(.closeConnection("mailer", reason: ""), .success(.accepted)), at: now)
        tourist.poll()
        #expect(tourist.step == .free)
    }

    @Test("a node that is down comes first, a cut-off node is no crash, and purged dead letters are left out")
    func anyOrder() throws {
        var tourist = try Tourist()
        var alone = tourist.state.monitor
        alone.faults.value?.nodes[0].state = .minority
        alone.takeNodeStates()
        _ = tourist.state.update(.monitor(alone), at: alone.time)
        #expect(tourist.step == .crash)
        tourist.poll(deadLetters: 0, isCrashed: true)
        #expect(tourist.line.hasPrefix("Tour 2/6: bring warren2 back"))
        try tourist.follow(until: nil)
        #expect(tourist.changes.map { $0.prefix(5) } == ["resta", "close", "purge", "bind "])
    }

    @Test("it goes on when the node that crashed was the one that the console asked")
    func ownNode() throws {
        var tourist = try Tourist()
        try tourist.follow(until: .restart)
        var moved = tourist.state.monitor
        moved.faults.value = nil
        for node in moved.nodes.value?.indices ?? 0..<0 { moved.nodes.value?[node].running = true }
        moved.takeNodeStates()
        _ = tourist.state.update(.monitor(moved), at: moved.time)
        #expect(tourist.step == .restart)
    }

    @Test("a status message stands above its line for a while, it has only possible steps, and it can be put away")
    func line() throws {
        var state = try Tourist(hasCluster: false).state
        _ = state.press(["T"])
        #expect(state.lines[21].hasPrefix(" · theme ") && state.lines[22].hasPrefix(" Tour 2/4"))
        _ = state.update(.tick, at: state.now + .seconds(6))
        #expect(!state.lines[21].contains("theme") && state.lines[22].hasSuffix(":tour off"))
        _ = state.press(":tour off".map(Key.character) + [.enter])
        #expect(state.tour == nil && !state.lines[22].contains("Tour"))
        #expect(try Tourist(isReadOnly: true).line.hasPrefix("No tour"))
    }
}
