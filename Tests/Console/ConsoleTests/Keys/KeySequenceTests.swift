import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

@Test(
    "moving keeps to the rows, by identity",
    arguments: [
        (["j"], "orders.eu"), (["j", "j", "k"], "orders.eu"), (["k"], "invoices"), (["G"], "reports"),
        (["G", "g"], "invoices"), ([.pageDown], "reports"), ([.pageDown, .pageUp], "invoices"), ([.end], "reports"),
        ([.down, .down, .up], "orders.eu"),
    ] as [([Key], String)])
func moving(keys: [Key], name: String) throws {
    var state = try Fixture.console()
    #expect(state.press(keys).filter { if case .monitor(.select) = $0 { false } else { true } } == [])
    #expect(state.queues.selection?.name == name)
}

@Test("the selection follows its queue when the order changes, and its neighbour when it goes")
func selectionIsAnIdentity() throws {
    var state = try Fixture.console()
    _ = state.press(["j"])
    _ = state.update(.monitor(Fixture.monitor { $0.queues.value?.items.reverse() }), at: state.now)
    #expect(state.queues.selection?.name == "orders.eu")
    #expect(state.queues.cursor == 7)
    let without = Fixture.monitor {
        $0.queues.value?.items.reverse()
        $0.queues.value?.items.removeAll { $0.name == "orders.eu" }
    }
    _ = state.update(.monitor(without), at: state.now)
    #expect(state.queues.selection?.name == "invoices")
}

@Test("until a row is chosen, the first one is selected")
func firstIsSelected() throws {
    var state = try Fixture.console()
    _ = state.update(.monitor(Fixture.monitor { $0.queues.value?.items.reverse() }), at: state.now)
    #expect(state.queues.selection?.name == "reports")
}

@Test("the detail of a remote queue is asked for once the selection rests")
func resting() throws {
    var state = try Fixture.console()
    var effects = state.press(["j", "j", "j"], every: .milliseconds(50))
    #expect(effects == [])
    #expect(state.nextTick == state.now + ConsoleState.restTime)
    effects = state.update(.tick, at: state.nextTick)
    #expect(effects == [.monitor(.select(QueueID(vhost: "/", name: "payments")))])
    #expect(state.update(.tick, at: state.now + .seconds(1)) == [])
}

/// The queue requests among effects.
private func lists(_ effects: [Effect]) -> [QueuePageRequest] {
    effects.compactMap { if case .monitor(.list(let request)) = $0 { request } else { nil } }
}

@Test("sorting: by column, by menu, inverted")
func sorting() throws {
    var state = try Fixture.console()
    #expect(lists(state.press([">", ">"])).last?.sort == .messagesUnacknowledged)
    #expect(lists(state.press(["<", "<", "<"])).last?.sort == .name)
    #expect(state.pageRequest.descending == false)
    #expect(lists(state.press(["I"])).last?.descending == true)
    let chosen = lists(state.press(["s", "j", "j", "j", "j", "j", .enter])).last
    #expect(chosen?.sort == .messages && chosen?.descending == true)
    #expect(lists(state.press(["s", .enter])).last?.descending == false)
    #expect(state.press(["s", .escape]) == [])
    #expect(state.dialog == nil)
}

@Test("a list that the broker has failed to sort says so")
func unsorted() throws {
    var monitor = Fixture.monitor()
    monitor.queues.value?.isUnsorted = true
    #expect(try Fixture.console(monitor: monitor).lines[2].contains("sorted locally: the broker could not sort"))
}

/// A console on a broker whose queues do not fit one page.
private func consoleOnLargeBroker() throws -> ConsoleState {
    try Fixture.console(monitor: Fixture.monitor { $0.overview.value?.objectTotals.queues = 501 })
}

@Test("queues that fit one page are filtered in the console, and the header keeps the problems of all")
func localFilter() throws {
    var state = try Fixture.console()
    #expect(lists(state.press(["/", "m", "a", "i", .enter])).map(\.nameFilter) == [""])
    #expect(state.lines[0].contains("▲ 2 warnings") && state.lines[2].contains("1 of 9 queues  with \"mai\""))
}

@Test("a filter previews what is loaded and asks a large broker on Enter")
func filtering() throws {
    var state = try consoleOnLargeBroker()
    #expect(lists(state.press(["/", "o", "r", "d"])) == [])
    #expect(state.queues.rows.map(\.ref.name) == ["orders.eu", "orders.us", "orders.eu.de.retail.dead-letter"])
    #expect(state.lines[2].contains("3 of 9 loaded rows match"))
    let request = try #require(lists(state.press([.enter])).last)
    #expect(request.nameFilter == "ord" && !request.usesRegex && request.page == 1)
    #expect(state.lines[2].contains("with \"ord\""))
    #expect(lists(state.press([.escape])).last?.nameFilter == "")
}

@Test("a filter of the queues holds in their own panel; the others show figures of all queues")
func filterElsewhere() throws {
    var state = try consoleOnLargeBroker()
    _ = state.press(["/", "o", "r", "d", .enter])
    #expect(lists(state.press(["1"])).map(\.nameFilter) == [""])
    #expect(lists(state.press(["6"])) == [])
    #expect(lists(state.press(["2"])).map(\.nameFilter) == ["ord"])
}

@Test("cancelling a filter keeps the one in force")
func filterCancelled() throws {
    var state = try Fixture.console()
    _ = state.press(["/", "x", .escape])
    #expect(state.queues.filter.isEmpty && state.queues.rows.count == 9)
}

@Test("an inverse filter means the same to the preview and to the broker")
func inverseFilter() throws {
    let filter = try Filter<QueueInfo>("!a.b(")
    var request = QueuePageRequest()
    filter.apply(to: &request)
    #expect(request.usesRegex)
    let queues = ["xa.b(y", "XA.B(", "axb(", "other"].map { QueueInfo(vhost: "/", name: $0) }
    let broker = try request.page(of: queues).items.map(\.name)
    #expect(try broker == filter.passing(queues).map(\.name))
    #expect(broker == ["axb(", "other"])
}

@Test("a part of a list says which part it is, and moving past its end asks for the next")
func paging() throws {
    let monitor = Fixture.monitor { monitor in
        let items = monitor.queues.value?.items ?? []
        monitor.queues.value = Page(items: items, page: 1, pageSize: 9, filteredCount: 10_000, totalCount: 10_000)
    }
    var state = try Fixture.console(monitor: monitor)
    #expect(state.lines[2].contains("1–9 of 10,000 queues  page 1/1112"))
    #expect(lists(state.press(["G", "j"])).map(\.page) == [2])
    // The requested page has not arrived yet: the console must not request it twice.
    #expect(lists(state.press(["j"])) == [])
}

@Test("once the requested page has vanished, moving leads from the page that came instead to those that exist")
func vanishedPage() throws {
    // RabbitMQ refuses a page past the end, and the first one is requested instead. Other brokers give an empty page.
    for (page, key) in [(1, "j"), (5, "k")] as [(Int, Key)] {
        let monitor = Fixture.monitor { monitor in
            let items = page == 1 ? monitor.queues.value?.items ?? [] : []
            monitor.queues.value = Page(items: items, page: page, pageSize: 9, filteredCount: 18, totalCount: 18)
        }
        var state = try Fixture.console(monitor: monitor)
        state.pageRequest.page = 5
        #expect(lists(state.press(["G", key])).map(\.page) == [2])
    }
}

@Test("a queue is declared by keystroke, and the form refuses what RabbitMQ refuses")
func declaring() throws {
    var state = try Fixture.console()
    var effects = state.press(["c", .enter])
    #expect(state.lines.contains { $0.contains("a queue needs a name") })
    effects = state.press(["a", "m", "q", ".", "x", .enter])
    #expect(effects == [])
    #expect(state.lines.contains { $0.contains("are reserved") })
    effects = state.pressAndCheck([.control("u"), "j", "o", "b", "s", .enter])
    #expect(
        effects.first == .perform(.declareQueue(QueueID(vhost: "/", name: "jobs"), QueueSettings())))
    #expect(state.dialog == nil && state.status?.text == "Declaring jobs …")
}

@Test("the form: types, limits of the name, arguments, paste, and no Enter in its first 300 ms")
func form() throws {
    var form = Form.declareQueue(vhost: "/", endpoint: .init(product: .rabbitMQ, version: "4.3.6"), at: .zero)
    let later = Duration.seconds(1)
    form.paste(String(repeating: "é", count: 128))
    #expect(form.problem?.text == "256 bytes; the limit for a name is 255")
    for key in [Key.backspace, "x", .tab, .tab, .right, .tab, .tab, .tab, .tab, " "] {
        _ = form.pressed(key, at: later)
    }
    #expect(form.problem == Form.Problem(.durable, "a quorum queue is always durable"))
    for key in [Key.character(" "), .tab, .tab] { _ = form.pressed(key, at: later) }
    form.paste("x-max-length=5 broken")
    #expect(form.problem == Form.Problem(.arguments, "'broken' is not name=value"))
    for _ in " broken" { _ = form.pressed(.backspace, at: later) }
    let deaf = Duration.milliseconds(100)
    for _ in 0..<2 { #expect(form.pressed(.enter, at: deaf) == nil) }
    let id = QueueID(vhost: "/", name: String(repeating: "é", count: 127) + "x")
    let settings = QueueSettings(type: "quorum", arguments: ["x-max-length": 5])
    #expect(form.pressed(.enter, at: later) == .declareQueue(id, settings))
    let own = Form.declareQueue(vhost: "/", endpoint: .embedded(version: "1"), at: .zero)
    guard case .choice(["classic", "quorum"], 0) = own.fields[2].value else {
        Issue.record("Warren's own types are not the only choice")
        return
    }
}

@Test("a classic queue is declared without a type, as most clients do; only RabbitMQ 4 is told the type")
func classicQueue() {
    for (version, type) in [("3.13.7", nil), ("4.0.5", "classic")] as [(String, String?)] {
        let endpoint = EndpointCapabilities(product: .rabbitMQ, version: version)
        var form = Form.declareQueue(vhost: "/", endpoint: endpoint, at: .zero)
        form.fields[0] = .text(FieldKey("name"), "jobs")
        _ = form.pressed(.enter, at: .seconds(1))
        let declare = ConsoleOrder.declareQueue(
            QueueID(vhost: "/", name: "jobs"), QueueSettings(type: type.map(QueueType.init(rawValue:))))
        #expect(form.pressed(.enter, at: .seconds(1)) == declare)
    }
}

@Test("the type of a classic queue is named where the vhost gives queues without a type another one")
func defaultType() {
    let endpoint = EndpointCapabilities(product: .rabbitMQ, version: "3.13.7")
    var modern = VhostInfo(name: "modern")
    modern.defaultQueueType = "quorum"
    for (vhost, type) in [("/", nil), ("modern", "classic")] as [(String, String?)] {
        var form = Form.declareQueue(
            vhost: vhost, among: [VhostInfo(name: "/"), modern], endpoint: endpoint, at: .zero)
        form.fields[0] = .text(FieldKey("name"), "jobs")
        form.fields[2] = .choice(FieldKey("type"), ["classic"])
        _ = form.pressed(.enter, at: .seconds(1))
        let declare = ConsoleOrder.declareQueue(
            QueueID(vhost: vhost, name: "jobs"), QueueSettings(type: type.map(QueueType.init(rawValue:))))
        #expect(form.pressed(.enter, at: .seconds(1)) == declare)
    }
}

extension Form {
    /// The change that a key sends; nil if it sends none.
    fileprivate mutating func pressed(_ key: Key, at now: Duration) -> ConsoleOrder? {
        if case .done(.change(let consoleOrder)) = press(key, Fixture.monitor(), at: now) { consoleOrder } else { nil }
    }
}

@Test("purge, delete: dialog, fresh reading, confirmation, request, status message, refresh")
func purging() throws {
    var state = try Fixture.console()
    let id = QueueID(vhost: "/", name: "payments")
    _ = state.press(["j", "j", "j"])
    guard case .reread(let ticket, .purgeQueue(id)) = try #require(state.press(["p"]).first) else {
        Issue.record("the queue was not read again")
        return
    }
    _ = state.update(.reread(ticket, .success(.purging([Fixture.stalled(ready: 990)]))), at: state.now)
    #expect(state.lines.contains { $0.contains("990 ready will be deleted (statistics up to") })
    #expect(state.lines.contains { $0.contains("10 unacked stay with their consumers and may be requeued.") })
    #expect(state.press([.tab, .enter]).first == .perform(.purgeQueue(id)))
    let after = state.update(.performed(.purgeQueue(id), .success(.accepted)), at: state.now)
    #expect(after.contains(.monitor(.refresh)))
    #expect(state.lines[22] == " ✓ purge payments: accepted")
}

@Test("deleting the open queue goes back to the list")
func deleting() throws {
    var state = try Fixture.console()
    _ = state.press([.enter])
    let id = QueueID(vhost: "/", name: "invoices")
    _ = state.update(.performed(.deleteQueue(id, ifEmpty: false, ifUnused: false), .success(.accepted)), at: state.now)
    #expect(state.keyScope == .panel(.queues))
}

@Test("a remote console quits at once", arguments: [["q"], [.control("c")], [":", "q", .enter]] as [[Key]])
func quitting(keys: [Key]) throws {
    var state = try Fixture.console()
    #expect(state.press(keys) == [.quit])
}

/// A console whose broker, in the same process, has connections and messages.
private func embedded() throws -> ConsoleState {
    let monitor = Fixture.monitor(
        { $0.overview.value?.queueTotals.messages = Measured(28_412) },
        capabilities: EndpointCapabilities.embedded(version: "1"))
    return try Fixture.console(monitor: monitor)
}

@Test("with a broker inside it asks first; Tab Enter quits, Enter and Escape stay")
func quittingAsks() throws {
    for (keys, quits) in [
        (["q", .tab, .enter], true), (["q", .enter], false), (["q", .escape], false), (["q", "q"], false),
        (["q", .control("c")], false), ([":", "q", "!", .enter], true),
    ] as [([Key], Bool)] {
        var state = try embedded()
        #expect(state.press(keys).contains(.quit) == quits, "\(keys)")
    }
}

@Test(
    "a second ctrl-c always quits: from a list, the question, a confirmation, a menu, a form, a command",
    arguments: [[], ["q"], ["p"], ["s"], ["c", "x"], ["/", "a"], [":", "p"], ["?"], [.control("z")]] as [[Key]])
func secondInterrupt(keys: [Key]) throws {
    var state = try embedded()
    _ = state.press(keys)
    #expect(!state.press([.control("c")], every: .milliseconds(50)).contains(.quit))
    #expect(state.press([.control("c")], every: .milliseconds(50)).contains(.quit))
}

@Test("a ctrl-c that closed something long ago, or before another key, is not the first of two")
func interruptsApart() throws {
    var state = try embedded()
    #expect(state.press(["s", .control("c")]).isEmpty)
    #expect(!state.press([.control("c")], every: .seconds(5)).contains(.quit), "this one asks")
    #expect(state.press([.control("c")], every: .seconds(60)).contains(.quit), "the question stands since the first")
    state = try embedded()
    #expect(!state.press(["s", .control("c"), "j", .control("c")]).contains(.quit))
}

@Test("quitting the embedded broker says how many connections and messages are hit")
func quittingEmbedded() throws {
    for (key, effect) in [(Key.character("q"), Effect.quit), (.control("z"), .suspend)] {
        var state = try embedded()
        #expect(!state.press([key, "y"], every: .milliseconds(299)).contains(effect))
        let text = state.lines.joined(separator: " ")
        #expect(text.contains("9 connections are") && text.contains("28,412 messages"))
        #expect(state.press([.tab, .enter]).contains(effect) && state.press([key, "y"]).contains(effect))
    }
}

@Test("suspending a remote console needs no question")
func suspending() throws {
    var state = try Fixture.console()
    #expect(state.press([.control("z")]) == [.suspend])
}

@Test("pause, refresh, interval, redraw, theme")
func consoleKeys() throws {
    var state = try Fixture.console()
    #expect(
        state.press(["z", .control("r"), "R", .control("l")]) == [
            .monitor(.pause(true)), .monitor(.refresh), .monitor(.setInterval(.seconds(2))), .redraw,
        ])
    #expect(state.theme.name == "dark")
    _ = state.press(["T"])
    #expect(state.theme.name == "light")
}

@Test("Escape never quits, and a key without meaning does nothing")
func escapeNeverQuits() throws {
    var state = try Fixture.console()
    let effects = state.press(Array(repeating: .escape, count: 5) + ["Q", "X", .function(7)])
    #expect(effects == [])
}

@Test("only problems: queues that need attention")
func problems() throws {
    var state = try Fixture.console()
    _ = state.press(["!"])
    #expect(state.queues.rows.map(\.ref.name) == ["payments", "invoices"])
    #expect(state.lines[2].contains("only problems"))
    _ = state.press([.escape])
    #expect(state.queues.rows.count == 9)
}

@Test("the mouse selects rows, opens tabs and sorts, but never reaches a dialog")
func mouse() throws {
    var state = try Fixture.console()
    _ = state.update(.mouse(MouseEvent(column: 5, row: 6, button: .left)), at: state.now)
    #expect(state.queues.selection?.name == "orders.us")
    let sorted = state.update(.mouse(MouseEvent(column: 2, row: 3, button: .left)), at: state.now)
    #expect(lists(sorted).last?.sort == .name)
    _ = state.press(["p"])
    _ = state.update(.mouse(MouseEvent(column: 3, row: 1, button: .left)), at: state.now)
    #expect(state.panel == .queues)
    _ = state.press([.escape])
    _ = state.update(.mouse(MouseEvent(column: 3, row: 1, button: .left)), at: state.now)
    #expect(state.panel == .overview)
}

@Test("without queues no action about one opens a dialog")
func noQueues() throws {
    var state = try Fixture.console(monitor: Fixture.monitor(queues: []))
    for key in [Key.character("p"), .control("d"), .enter, "j", "G"] {
        _ = state.press([key])
        #expect(state.dialog == nil && state.queues.opened == nil)
    }
    #expect(state.lines.contains { $0.contains("There are no queues. c declares one.") })
}
