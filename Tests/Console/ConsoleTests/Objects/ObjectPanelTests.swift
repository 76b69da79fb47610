import Testing
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenChanges
@testable import WarrenClientPanels
@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

private func open(_ panel: PanelID, _ change: (inout MonitorState) -> Void = { _ in }) throws -> ConsoleState {
    try Fixture.console(monitor: Fixture.objects(change), panel: panel)
}

/// The order to perform among the effects.
private func performed(_ effects: [Effect]) -> ConsoleOrder? {
    for case .perform(let consoleOrder) in effects { return consoleOrder }
    return nil
}

@Test("the keys 1 to 6 open the panels, which ask for what they show")
func panelKeys() throws {
    var state = try open(.overview)
    let panels: [(Key, PanelID, Resource)] = [
        ("2", .queues, .queues), ("3", .exchanges, .exchanges), ("4", .connections, .connections),
        ("5", .channels, .channels), ("6", .nodes, .nodes), ("1", .overview, .overview),
    ]
    for (key, panel, resource) in panels {
        let effects = state.press([key])
        #expect(state.panel == panel)
        #expect(
            effects.contains { if case .monitor(.show(let kinds)) = $0 { kinds.contains(resource) } else { false } })
    }
}

@Test("exchanges at 80×24")
func exchangesAt80() throws {
    var state = try open(.exchanges)
    _ = state.press(["j"])
    #expect(
        state.texts[2...7].joined(separator: "\n") == """
            4 of 5 exchanges = shows the built-ins
            EXCHANGE▲ TYPE ALTERNATE IN/s OUT/s IN
            (default) direct 240 240 14.4k
            >audit direct 12 0 720
            orders topic orders.unroute 820 1640 49.2k
            orders.unroute fanout 0 0 0
            """)
    #expect(state.lines.contains { $0.hasPrefix(" audit: drops 12/s as unroutable: it has no binding") })
}

@Test("connections at 80×24")
func connectionsAt80() throws {
    let state = try open(.connections)
    #expect(
        state.texts[2...6].joined(separator: "\n") == """
            3 connections
            CONNECTION▲ USER STATE CHANNELS FROM/s TO/s VHOST
            >10.0.4.18:41000 invoices blocked 1 – – –
            order-taker orders running 2 178k 40k /
            stub – – – – – –
            """)
}

@Test("channels at 80×24, the stuck one in plain words")
func channelsAt80() throws {
    let state = try open(.channels)
    #expect(
        state.texts[2...6].joined(separator: "\n") == """
            3 channels
            CHANNEL▲ USER MD PREF UNACKED UNCONF PUB/s CNF/s ACK/s
            >Bunny 10.0.…:50000 (3) payments - 10 10 - 0 - 0
            order-taker (1) orders C 100 96 37 820 818 818
            order-taker (2) orders - 100 0 - 360 - 0
            """)
    #expect(state.lines.contains { $0.contains("payments: no ack for 4m") })
}

@Test("every panel and every detail is drawn at every size, and whatever key is pressed", .integration)
func sizesAndKeys() throws {
    let keys: [Key] = [
        "j", "G", "g", "k", .pageDown, .pageUp, .right, .left, "s", .escape, "<", ">", "I", "!", "!", .enter, "j", "G",
        "x", .escape, "b", .escape, "P", .tab, "a", .escape, "c", .escape, .control("d"), .escape, .escape, "v",
        .escape,
        "0", "?", .pageDown, .escape, "/", "o", .enter, .escape,
    ]
    for size in [Size(columns: 1, rows: 1), Size(columns: 40, rows: 10), Size(columns: 200, rows: 60)] {
        for panel in PanelID.allCases {
            var state = try open(panel)
            _ = state.update(.resize(size), at: state.now)
            for key in keys {
                _ = state.press([key])
                #expect(state.render().size == size)
            }
        }
    }
}

@Test("a resource that is refused greys its panel only and names the tag it needs")
func refused() throws {
    let state = try open(.connections) { monitor in
        monitor.connections = Sample()
        monitor.connections.error = .forbidden("the list of connections", tagNeeded: "monitoring")
    }
    #expect(state.lines.contains { $0.contains("requires the 'monitoring' tag") })
    var other = state
    _ = other.press(["3"])
    #expect(other.lines.contains { $0.contains("orders.unroute") })
}

@Test("a filter of fields, a sort and a selection by identity work on every list")
func arranging() throws {
    var state = try open(.channels)
    _ = state.press(["/", "p", "u", "b", "l", "i", "s", "h", ">", "0", .enter])
    #expect(state[.channels].rows.count == 2)
    _ = state.press(["j"])
    let selected = state[.channels].selection
    _ = state.press(["I"])
    #expect(state[.channels].selection == selected && state[.channels].cursor == 0)
    _ = state.press([.escape])
    #expect(state[.channels].rows.count == 3 && state[.channels].selection == selected)
    _ = state.press(["!"])
    #expect(state[.channels].rows.map(\.ref.name) == ["10.0.4.19:50000 -> 10.0.1.2:5672 (3)"])
}

@Test("a filter with an error hides no row of any list, and Escape clears the filter before 'only problems'")
func filterAndProblems() throws {
    var state = try open(.channels)
    _ = state.press("/redy>5".map(Key.character) + [.enter])
    #expect(state[.channels].rows.count == 3 && state.lines[2].contains("there is no field"))
    _ = state.press([.escape, "!"] + "/4.17".map(Key.character) + [.enter])
    #expect(state[.channels].rows.isEmpty)
    _ = state.press([.escape])
    #expect(state[.channels].rows.map(\.isProblem) == [true])
    _ = state.press([.escape])
    #expect(state[.channels].rows.count == 3)
}

@Test("declaring an exchange: the form refuses what the broker would, then sends it")
func declareExchange() throws {
    var state = try open(.exchanges)
    _ = state.press(["c", .enter])
    #expect(state.lines.contains { $0.contains("! an exchange needs a name") })
    let effects = state.press(["n", "e", "w", .tab, .tab, .right, .right, .enter])
    #expect(
        performed(effects)
            == .declareExchange(ObjectID(vhost: "/", name: "new"), ExchangeSettings(type: "topic")))
    #expect(state.lines[22] == " … Declaring new …")
}

@Test("deleting an exchange says what goes with it, from a fresh reading")
func deleteExchange() throws {
    var state = try open(.exchanges)
    _ = state.press(["j", "j"])
    let id = ObjectID(vhost: "/", name: "orders")
    guard case .reread(let ticket, .deleteExchange(id))? = state.press([.control("d")]).first else {
        Issue.record("nothing was read again")
        return
    }
    let exchange = try #require(Fixture.exchanges.first { $0.id == id })
    let bindings = ["a", "b", "c"].map { BindingInfo(vhost: "/", source: "orders", destination: $0) }
    let radius = BlastRadius.deleting(exchange: exchange, effects: SideEffects(bindings: bindings))
    _ = state.update(.reread(ticket, .success(radius)), at: state.now)
    #expect(state.shows("· Also deletes 3 bindings."))
    _ = state.press(["d"])
    #expect(state.lines.contains { $0.contains("Also deletes 3 bindings: orders → a, orders → b, orders → c.") })
    #expect(state.lines.contains { $0.contains("It receives 820 messages/s. The publishers' channels will be") })
    #expect(state.press([.enter]).isEmpty, "the focus starts on Cancel")
    _ = state.press([.control("d")])
    guard let dialog = state.dialog as? ConfirmDialog else { return }
    _ = state.update(.reread(dialog.ticket, .success(radius)), at: state.now)
    #expect(performed(state.press([.tab, .enter])) == .deleteExchange(id))
}

@Test("a binding is added to an open exchange, chosen among its bindings and removed")
func bindings() throws {
    let orders = ObjectID(vhost: "/", name: "orders")
    var binding = BindingInfo(vhost: "/", source: "orders", destination: "orders.eu", routingKey: "*.eu.#")
    binding.propertiesKey = "k"
    var state = try open(.exchanges) { monitor in
        var detail = Detail(target: .exchange(orders))
        detail.outgoing = [binding]
        monitor.detail = Sample(value: detail, sampledAt: .seconds(60))
    }
    let opening = state.press(["j", "j", .enter])
    #expect(opening.contains(.monitor(.open(.exchange(orders)))))
    #expect(state.lines.contains { $0.contains("→ queue orders.eu  key *.eu.#") })
    _ = state.press(["x"])
    #expect(state.dialog == nil && state.lines[22].contains("choose a binding"))
    _ = state.press(["G"])
    guard case .reread(_, .unbind(binding))? = state.press(["x"]).first else {
        Issue.record("the binding was not read again")
        return
    }
    _ = state.press([.escape, "b"])
    for key in "orders.us" { _ = state.press([.character(key)]) }
    _ = state.press([.tab, .tab])
    for key in "*.us.#" { _ = state.press([.character(key)]) }
    #expect(
        performed(state.pressAndCheck([.enter]))
            == .bind(BindingInfo(vhost: "/", source: "orders", destination: "orders.us", routingKey: "*.us.#")))
}

@Test("a message is published to a queue, with headers and the key filled in")
func publishing() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    _ = state.press(["P", .tab])
    for key in "hello" { _ = state.press([.character(key)]) }
    _ = state.press([.tab, .tab, .tab])
    for key in "a=1 b=x" { _ = state.press([.character(key)]) }
    let asked = state.press([.enter])
    let effects = state.answer(asked)
    let consoleOrder = try #require(performed(effects))
    let exchange = consoleOrder.target
    let message = try #require(consoleOrder.request as? OutgoingMessage)
    #expect(exchange == ObjectID(vhost: "/", name: "") && message.routingKey == "invoices")
    #expect(message.payload == Array("hello".utf8))
    #expect(message.properties["headers"] == .object(["a": 1, "b": "x"]))
    _ = state.update(
        .performed(.publish(exchange, message), .success(.published(routed: true))), at: state.now)
    #expect(state.lines[22] == " ✓ publish to invoices: routed to at least one queue")
}

@Test("closing a connection from its channel asks with what is lost")
func closing() throws {
    var state = try open(.channels)
    guard case .reread(let ticket, let consoleOrder)? = state.press(["j", "x"]).first else {
        Issue.record("nothing was read again")
        return
    }
    #expect(consoleOrder == .closeConnection(Fixture.peer, of: "order-taker", reason: "closed by hand"))
    _ = state.update(.reread(ticket, .success(.closing(Fixture.connections[0]))), at: state.now)
    #expect(state.lines.contains { $0.contains("order-taker at 10.0.4.17:50112 (user orders) loses 2") })
    #expect(performed(state.press([.tab, .enter])) == consoleOrder)
}

@Test("a read-only console bars every change")
func readOnly() throws {
    for (panel, keys) in [
        (PanelID.queues, ["P", "m", "b", "c", "p"] as [Key]), (.exchanges, ["c", "b", "P", .control("d")]),
        (.connections, ["x"]), (.channels, ["x"]),
    ] {
        var state = try Fixture.console(monitor: Fixture.objects(), isReadOnly: true, panel: panel)
        for key in keys {
            #expect(state.press([key]).isEmpty && state.dialog == nil)
            #expect(state.lines[22].contains("read-only"))
        }
    }
}

@Test("the overview names what drops messages, what is stuck and who takes risks")
func overview() throws {
    var state = try open(.overview)
    _ = state.update(.resize(Size(columns: 120, rows: 40)), at: state.now)
    let text = state.render().text
    #expect(text.contains("no confirms: order-taker, 360/s"))
    #expect(text.contains(/▲ A consumer seems stuck +payments +10 held, no ack in 4m/))
    #expect(text.contains(/✖ Messages are being lost +audit +12\/s match no binding/))
}

@Test("a vhost is picked from those there are, and 0 lists all again")
func vhosts() throws {
    var state = try open(.exchanges) { monitor in
        monitor.vhosts = Sample(value: [VhostInfo(name: "/"), VhostInfo(name: "test")], sampledAt: .seconds(60))
    }
    #expect(state.texts.contains { $0.contains("/ orders") }, "names stand with their vhost")
    let effects = state.press(["v", "j", "j", .enter])
    #expect(effects.contains { if case .monitor(.list(let request)) = $0 { request.vhost == "test" } else { false } })
    #expect(
        state.press(["0"]).contains {
            if case .monitor(.list(let request)) = $0 { request.vhost == nil } else { false }
        })
}
