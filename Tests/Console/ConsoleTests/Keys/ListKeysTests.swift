import Testing
import WarrenChanges
import WarrenConsoleKit
import WarrenDrillModel
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenQueuePanels
@testable import WarrenRecording

private func console(
    _ panel: PanelID = .queues, columns: Int = 80, _ change: (inout MonitorState) -> Void = { _ in }
) throws -> ConsoleState {
    try Fixture.console(columns: columns, monitor: Fixture.objects(change), panel: panel)
}

@Test("w keeps all columns in their order, and the arrows scroll to those at the right")
func allColumns() throws {
    var state = try console(.channels)
    #expect(!state.lines[3].contains("DLV/s") && state.lines[3].contains("ACK/s"))
    _ = state.press(["w"])
    #expect(state.lines[3].contains("DLV/s") && !state.lines[3].contains("VHOST"))
    _ = state.press(Array(repeating: .right, count: 12))
    #expect(state.lines[3].contains("VHOST") && state.lines[3].contains("CHANNEL"))
    var queues = try console()
    _ = queues.press(["w"])
    #expect(queues.lines[3].contains("TYPE") && queues.lines[3].contains("TREND"))
    _ = queues.press(Array(repeating: .right, count: 20))
    #expect(queues.lines[3].contains("POLICY") && queues.lines[3].contains("NAME"))
}

@Test("F holds the selected row at its line while the others move around it")
func following() throws {
    let many = (0..<60).map { number in
        Fixture.queue("q\(10 + number)", "classic", ready: 1_000 - number, unacked: 0, rates: (0, 0, 0), consumers: 1)
    }
    var state = try Fixture.console(monitor: Fixture.monitor(queues: many))
    _ = state.press([.pageDown, .pageDown, "k", "k", "k", "F"])
    let name = try #require(state.queues.selection?.name)
    let line = try #require(state.lines.firstIndex { $0.hasPrefix(">") })
    var moved = many
    moved.move(named: name, to: 30)
    _ = state.update(.monitor(Fixture.monitor { $0.queues.value?.items = moved }), at: state.now)
    #expect(state.lines.firstIndex { $0.hasPrefix(">") } == line)
    #expect(state.lines[line].contains(name))
    _ = state.press(["F"])
    moved.move(named: name, to: 25)
    _ = state.update(.monitor(Fixture.monitor { $0.queues.value?.items = moved }), at: state.now)
    #expect(state.lines.firstIndex { $0.hasPrefix(">") } != line)
}

extension [QueueInfo] {
    fileprivate mutating func move(named name: String, to place: Int) {
        guard let index = firstIndex(where: { $0.name == name }) else { return }
        insert(remove(at: index), at: place)
    }
}

@Test("y copies the whole name of what is selected")
func copying() throws {
    var state = try console()
    #expect(state.press(["j", "y"]).contains(.copy("orders.eu")))
    var exchanges = try console(.exchanges)
    #expect(exchanges.press(["y"]).isEmpty && exchanges.status?.text == "copy: the selection has no name")
    #expect(exchanges.press(["G", "y"]).contains(.copy("orders.unroute")))
}

@Test("E exports what is listed with exact figures, and no name becomes a formula")
func exporting() throws {
    var state = try console { monitor in
        monitor.queues.value?.items[3].name = "=cmd|' /C calc'!A0,\"x\"\r\n"
    }
    guard case .export(let table)? = state.press(["E"]).first else {
        Issue.record("nothing is exported")
        return
    }
    let lines = table.text.split(separator: "\r\n", omittingEmptySubsequences: false)
    #expect(
        lines[0] == "vhost,name,type,state,durable,auto_delete,exclusive,ready,unacked,messages,bytes,consumers,"
            + "publish_rate,deliver_rate,ack_rate,memory,node,policy,arguments")
    #expect(lines[1].hasPrefix("/,invoices,quorum,running,true,,,28400,50,28450,,1,310,190,190,143360,"))
    #expect(table.text.contains("/,\"'=cmd|' /C calc'!A0,\"\"x\"\"␍\n\",classic"))
    var other = try console(.channels)
    guard case .export(let channels)? = other.press([.control("s")]).first else {
        Issue.record("channels are not exported")
        return
    }
    #expect(channels.name == "channels" && channels.rows.count == 3)
    #expect(channels.rows[1][6] == "820")
    _ = state.press(["/", "z", "z", "z", .enter])
    #expect(state.press(["E"]).isEmpty && state.status?.text == "export: nothing is listed")
}

@Test("the help of a list says what it is sorted by")
func columnInFocus() throws {
    var state = try console()
    func sorted() -> [HelpScreen.Line] {
        Array(HelpScreen.lines(for: state, width: 80).drop { $0 != .head("Sorted by") })
    }
    #expect(
        sorted().prefix(2) == [
            .head("Sorted by"), .item(keys: "READY", text: "messages waiting for a consumer", isBarred: false),
        ])
    state = try console(.channels)
    _ = state.press([">"])
    guard case .item("USER", "the user of its connection", _) = sorted()[1] else {
        Issue.record("not the column in focus")
        return
    }
}

@Test("the sort menu of a list of objects has its columns")
func sortMenu() throws {
    var state = try console(.channels)
    _ = state.press(["s"])
    #expect(state.lines.contains { $0.contains("▲ CHANNEL") } && state.lines.contains { $0.contains("UNCONF") })
    _ = state.press(["j", "j", "j", "j", .enter])
    #expect(state[.channels].order == ListOrder(key: 4, isDescending: true))
    #expect(state[.channels].rows.first?.ref == .channel(Fixture.channels[0].name))
}

@Test("on the overview what needs attention is chosen and opened, and back leads there again")
func lookHere() throws {
    var state = try console(.overview, columns: 120)
    _ = state.update(.resize(Size(columns: 120, rows: 40)), at: state.now)
    #expect(state.lines.contains { $0.hasPrefix("│>✖ Messages are being lost  audit") })
    _ = state.press([.enter])
    #expect(state.keyScope == .detail(.diagnosis) && state.render().text.contains("EVIDENCE"))
    _ = state.press([.escape])
    #expect(state.keyScope == .panel(.overview))
    let effects = state.press([.enter, .enter])
    #expect(state.keyScope == .detail(.exchanges) && state[.exchanges].opened?.name == "audit")
    #expect(effects.contains(.monitor(.open(.exchange(ObjectID(vhost: "/", name: "audit"))))))
    _ = state.press(["1", "j", .enter, .enter])
    #expect(state.keyScope == .detail(.queues))
    _ = state.press(["2"])
    #expect(state.keyScope == .panel(.queues))
    _ = state.press([.escape])
    #expect(state.panel == .queues, "a panel that was asked for is not left by going back")
}

@Test("from a stuck queue Enter leads to the channel that holds the deliveries, and Tab to bindings and settings")
func panes() throws {
    let id = QueueID(vhost: "/", name: "payments")
    var state = try console { monitor in
        var queue = Fixture.stalled(ready: 211)
        queue.consumerDetails?[0].channelDetails?.name = Fixture.channels[2].name
        queue.arguments = ["x-max-length": 50_000]
        monitor.queue = Sample(value: queue, sampledAt: .seconds(61))
        var detail = Detail(target: .queue(id))
        detail.incoming = [
            BindingInfo(vhost: "/", source: "", destination: "payments", routingKey: "payments"),
            BindingInfo(vhost: "/", source: "orders", destination: "payments", routingKey: "*.pay.#"),
        ]
        monitor.detail = Sample(value: detail, sampledAt: .seconds(61))
    }
    _ = state.press(["j", "j", "j", .enter])
    #expect(state.lines.contains { $0.contains("[CONSUMERS 1]  BINDINGS 2  MEMBERS 1  SETTINGS 1") })
    _ = state.press([.enter])
    #expect(state.keyScope == .detail(.channels) && state[.channels].opened?.name == Fixture.channels[2].name)
    _ = state.press([.escape])
    #expect(state.keyScope == .detail(.queues))
    _ = state.press([.tab])
    #expect(state.lines.contains { $0.contains("← the default exchange  key payments") })
    _ = state.press(["j"])
    #expect(state.lines.contains { $0.contains(">") && $0.contains("← exchange orders  key *.pay.#") })
    _ = state.press([.enter])
    #expect(state[.exchanges].opened?.name == "orders")
    _ = state.press([.escape, .tab, .tab])
    #expect(state.queuePane == .settings && state.lines.contains { $0.contains("x-max-length  50000") })
    _ = state.press(QueuePane.allCases.map { _ in .backTab })
    #expect(state.queuePane == .settings)
    _ = state.update(.resize(Size(columns: 200, rows: 60)), at: state.now)
    for title in ["CONSUMERS 1", "BINDINGS 2", "MEMBERS 1", "SETTINGS 1"] {
        #expect(state.lines.contains { $0.contains(title) }, "all parts are there at once")
    }
}

@Test("a refresh keeps the selected line of a detail, also where other lines lead to the same object")
func selectedLine() throws {
    var state = try console { monitor in
        var queue = Fixture.stalled(ready: 211)
        queue.consumerDetails = ["pay-2", "pay-3", "pay-4"].compactMap { tag in
            var consumer = queue.consumerDetails?.first
            consumer?.consumerTag = tag
            consumer?.channelDetails?.name = Fixture.channels[2].name
            return consumer
        }
        monitor.queue = Sample(value: queue, sampledAt: .seconds(61))
    }
    _ = state.press(["j", "j", "j", .enter, "j"])
    #expect(state.lines.contains { $0.hasPrefix(" > ") && $0.hasSuffix(" pay-3") })
    _ = state.update(.monitor(state.monitor), at: state.now)
    #expect(state.lines.contains { $0.hasPrefix(" > ") && $0.hasSuffix(" pay-3") })
}

@Test("the tree shows who leads where, circles included, and Enter opens what it shows")
func tree() throws {
    func binding(
        _ from: String, _ to: String, _ kind: BindingInfo.Destination = .queue, key: String = ""
    ) -> BindingInfo {
        BindingInfo(vhost: "/", source: from, destination: to, destinationType: kind, routingKey: key)
    }
    var state = try console(.exchanges) { monitor in
        var detail = Detail(target: .topology(vhost: nil))
        detail.outgoing = [
            binding("", "invoices", key: "invoices"), binding("orders", "orders.eu", key: "*.eu.#"),
            binding("orders", "audit", .exchange, key: "#"), binding("audit", "audit.tx"),
            binding("audit", "orders", .exchange),
        ]
        monitor.detail = Sample(value: detail, sampledAt: .seconds(60))
    }
    let effects = state.press(["Z"])
    #expect(effects.contains(.monitor(.open(.topology(vhost: nil)))))
    let tree = state.lines[3...].prefix { !$0.hasPrefix("╰") }.map { $0.drop { $0 == " " || $0 == ">" } }
    #expect(
        tree.prefix(6).joined(separator: "\n") == """
            audit (direct)  gets 12/s
            ├─ → queue audit.tx  gets 88/s
            └─ → orders (topic)  gets 820/s
            ├─ # → audit (direct)  gets 12/s ↺
            └─ *.eu.# → queue orders.eu  gets 820/s

            """)
    _ = state.press(["j", .enter])
    #expect(state.keyScope == .detail(.queues) && state.queues.opened?.name == "audit.tx")
    _ = state.press([.escape])
    #expect(state.keyScope == .detail(.exchanges))
    _ = state.press([.escape])
    #expect(state.keyScope == .panel(.exchanges))
}

@Test("/ on the overview opens the panel of the focused box, and filters there")
func filteringFromOverview() throws {
    var state = try Fixture.console(panel: .overview)
    _ = state.press(["/", "m", "a", "i", "l", .enter])
    #expect(state.panel == .queues && state.queues.rows.map(\.ref.name) == ["mail"])
}

@Test(", and . go back and forward in time, changes are barred there, and z is now again")
func travelling() throws {
    var state = try Fixture.console()
    for step in 1...3 {
        let monitor = Fixture.monitor { monitor in
            monitor.time = .seconds(60 + step)
            monitor.overview.sampledAt = monitor.time
            monitor.queues.value?.items[0].messagesReady = 28_000 + step
        }
        _ = state.update(.monitor(monitor), at: monitor.time)
    }
    func ready() -> Int? { state.queues.rows.first { $0.ref.name == "invoices" }?.queue?.messagesReady }
    #expect(ready() == 28_003)
    _ = state.press([","])
    #expect(ready() == 28_002 && state.lines[0].contains("paused -"))
    _ = state.press([","])
    #expect(ready() == 28_001)
    _ = state.press([","])
    #expect(ready() == 28_001 && state.status?.text == "No older data")
    _ = state.press(["p"])
    #expect(state.dialog == nil && state.status?.text.contains("you are viewing past data") == true)
    _ = state.press(["."])
    #expect(ready() == 28_002)
    let newest = Fixture.monitor { monitor in
        monitor.time = .seconds(90)
        monitor.overview.sampledAt = monitor.time
        monitor.queues.value?.items[0].messagesReady = 30_000
    }
    _ = state.update(.monitor(newest), at: newest.time)
    #expect(ready() == 28_002, "what is looked at stays")
    _ = state.press(["z"])
    #expect(ready() == 30_000 && !state.lines[0].contains("paused"))
    _ = state.press([",", ".", "."])
    #expect(ready() == 30_000 && state.status?.text == "Already live")
}

@Test("at the end the probe that runs is stopped, even if the screen shows the time before it")
func probeInPast() throws {
    let probeName = QueueID(vhost: "/", name: "warren.probe.x")
    var state = try Fixture.console()
    for step in 1...2 {
        let monitor = Fixture.monitor { monitor in
            monitor.time = .seconds(60 + step)
            monitor.overview.sampledAt = monitor.time
            if step == 2 { monitor.probe = ProbeReading(probeName, at: 62_000) }
        }
        _ = state.update(.monitor(monitor), at: monitor.time)
    }
    _ = state.press([","])
    #expect(state.monitor.probe == nil)
    #expect(state.prepareToExit() == probeName)
}

@Test("the past is bounded in memory, and keeps its beginning and every moment of the last seconds")
func pastIsBounded() throws {
    var past = StateHistory()
    var monitor = Fixture.monitor { $0.queues.value?.items = (0..<500).map { Fixture.stub("q\($0)") } }
    for step in 0..<400 {
        monitor.time = .seconds(step)
        monitor.overview.sampledAt = monitor.time
        past.record(monitor)
    }
    let times = past.moments.map(\.state.time.components.seconds)
    let size = zip(past.moments, [nil] + past.moments).reduce(0) { $0 + $1.0.size(after: $1.1) }
    #expect(times.count < 399 && (StateHistory.maxSize * 9 / 10...StateHistory.maxSize).contains(size))
    #expect(times.first == 0 && times.suffix(10) == Array(389...398)[...])
}

@Test("queues that came and went count towards the memory of the past")
func pastCountsDeletedQueues() throws {
    var past = StateHistory()
    var monitor = Fixture.monitor { _ in }
    for step in 0..<200 {
        monitor.time = .seconds(step)
        monitor.overview.sampledAt = monitor.time
        monitor.queues.value?.items = (0..<100).map { Fixture.stub("job-\(step)-\($0)") }
        past.record(monitor)
    }
    let kept = Set(past.moments.flatMap(\.queues).map(\.shape.queue.id))
    #expect(kept.count > 1_000 && kept.count * MemoryLayout<QueueFields>.size <= StateHistory.maxSize)
}

@Test("one step in an open exchange selects its first binding, and x also unbinds in an open queue")
func reachingBindings() throws {
    let binding = BindingInfo(vhost: "/", source: "orders", destination: "invoices", routingKey: "#")
    for (panel, target, keys) in [
        (PanelID.exchanges, DetailTarget.exchange(ObjectID(vhost: "/", name: "orders")), ["j", "j", .enter, "j"]),
        (.queues, .queue(QueueID(vhost: "/", name: "invoices")), [.enter, .tab, "j"]),
    ] as [(PanelID, DetailTarget, [Key])] {
        var detail = Detail(target: target)
        detail.outgoing = [binding]
        detail.incoming =
            panel == .queues ? [BindingInfo(vhost: "/", source: "", destination: "invoices"), binding] : []
        var state = try console(panel) { $0.detail = Sample(value: detail, sampledAt: .seconds(60)) }
        #expect(
            state.press(keys + ["x"]).contains { if case .reread(_, .unbind(binding)) = $0 { true } else { false } })
    }
}

@Test("typing the name that a confirmation asks for needs no Tab first")
func typingAtOnce() throws {
    var state = try console()
    for case .reread(let ticket, _) in state.press(["p"]) {
        _ = state.update(.reread(ticket, .success(.purging([Fixture.stalled(ready: 50_000)]))), at: state.now)
    }
    state.enter(text: "invoices")
    #expect(state.press([.enter]) == [.perform(.purgeQueue(QueueID(vhost: "/", name: "invoices")))])
}
