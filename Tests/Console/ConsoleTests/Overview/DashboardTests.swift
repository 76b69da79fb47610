import Testing
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenConsoleKit
@testable import WarrenMonitor
@testable import WarrenOverviewPanels
@testable import WarrenQueuePanels
@testable import WarrenReports

extension ConsoleState {
    /// The lines of a box of the overview with its border, single-spaced and without meters and charts.
    fileprivate func box(_ box: DashboardBox) -> [String] {
        guard let area = OverviewPanel.layout(self, focus: OverviewPanel.focus(self)).areas[box] else { return [] }
        return lines[(ChromeLayout(size).panel.row + area.row)...].prefix(area.rows).map { line in
            line.dropFirst(area.column).prefix(area.columns).split {
                $0 == " " || $0 == "·" || ("─"..."▪").contains($0)
            }
            .joined(separator: " ")
        }
    }

    /// The texts that are missing from a box.
    fileprivate func missing(_ texts: [String], in box: DashboardBox) -> [String] {
        let lines = self.box(box)
        return texts.filter { text in !lines.contains { " \($0) ".contains(" \(text) ") } }
    }

    fileprivate mutating func click(on text: String) throws -> [Effect] {
        let row = try #require(lines.lastIndex { $0.contains(text) })
        let column = lines[row].split(separator: text, omittingEmptySubsequences: false)[0].count
        return update(.mouse(MouseEvent(column: column, row: row, button: .left)), at: now)
    }

    fileprivate mutating func receive(at seconds: Int, _ change: (inout MonitorState) -> Void) {
        var next = monitor
        next.time = .seconds(seconds)
        next.overview.sampledAt = next.time
        next.queues.sampledAt = next.time
        next.exchanges.sampledAt = next.time
        next.channels.sampledAt = next.time
        change(&next)
        _ = update(.monitor(next.examined), at: next.time)
    }
}

private func dashboard(
    _ columns: Int = 80, _ rows: Int = 24, _ change: (inout MonitorState) -> Void = { _ in }
) throws -> ConsoleState {
    try Fixture.console(columns: columns, rows: rows, monitor: Fixture.objects(change), panel: .overview)
}

@Suite("the overview as a dashboard")
struct DashboardTests {
    @Test("each size has all boxes, with the broker's figures", arguments: [(80, 24), (120, 40), (200, 55)])
    func figures(columns: Int, rows: Int) throws {
        let state = try dashboard(columns, rows)
        let expected: [DashboardBox: [String]] = [
            .messages: ["Messages", "in 2400/s", "out 1950/s", "ready 31.2k"],
            .confirms: [
                "Confirms", "818/s", "37 waiting", "0 late",
                columns > 80 ? "no confirms: order-taker, 360/s" : "no confirms: 1",
            ],
            .unacked: ["Unacked 212", "payments 10/10", "invoices 50"],
            .attention: ["Needs attention 3", "payments", "Messages are being lost audit", "12/s match no binding"],
            .queues: ["Queues", "payments", "211", "orders.eu", "1900", "≥4m"],
            .exchanges: [
                "Exchanges", "orders", "820/s", "orders.eu 820/s", "✖ no queue",
            ],
            .nodes: ["Nodes 3 of 3 up", "212M", "RabbitMQ 3.10.8"],
        ]
        let missing = expected.flatMap { state.missing($0.value, in: $0.key) }
        #expect(missing.isEmpty, "\(state.render().text)")
        #expect(state.box(.confirms).count { $0.contains("waiting") } == 1)
    }

    @Test("an exchange that loses a twentieth of its messages shows its bindings, and that share")
    func partlyUnroutable() throws {
        let state = try dashboard(200, 55) { monitor in
            monitor.overview.value?.messageStats.dropUnroutable = Measured(720, rate: 41)
            monitor.exchanges.value?.items.removeAll { $0.name.hasPrefix("audit") || $0.name == "orders.unroute" }
            monitor.exchanges.value?.items[2].arguments = [:]
            monitor.exchanges.value?.items[2].publishOut = Measured(0, rate: 779)
        }
        #expect(state.missing(["✖ 5% unroutable", "orders.eu"], in: .exchanges).isEmpty, "\(state.render().text)")
    }

    @Test("the probe's queues are not among the overview's")
    func probeQueues() throws {
        let names = ["warren.probe.x.1", "probed"]
        let queues = names.map { Fixture.queue($0, "quorum", ready: 1, unacked: 0, rates: (30, 30, 30), consumers: 1) }
        let state = try Fixture.console(
            columns: 120, rows: 40, monitor: Fixture.monitor(queues: queues), panel: .overview)
        #expect(names.filter(state.box(.queues).joined().contains) == ["probed"])
    }

    @Test("a large screen has more boxes, and no box ends in many blank rows")
    func large() throws {
        let state = try dashboard(200, 55)
        let layout = OverviewPanel.layout(state, focus: .queues)
        #expect(layout.areas.count == DashboardBox.allCases.count && layout.queueCharts != nil)
        let areas = layout.areas.values + [layout.queueCharts, layout.exchangeCharts].compactMap { $0 }
        #expect(areas.reduce(0) { $0 + $1.columns * $1.rows } == state.panelSize.columns * state.panelSize.rows)
        for box in [DashboardBox.attention, .queues, .exchanges, .clients, .nodes] {
            #expect(state.box(box).count(where: \.isEmpty) < 5, "\(box)")
        }
    }

    @Test("at 40×10 the totals and the worst problem are whole, and Tab reaches every box")
    func small() throws {
        var state = try dashboard(40, 10)
        #expect(state.lines[2] == " in 2400/s  out 1950/s  ready 31.2k")
        #expect(state.missing(["audit", "Messages are being lost", "12/s match no binding"], in: .attention).isEmpty)
        for title in ["Queues", "Exchanges", "Nodes", "Messages", "Confirms", "Unacked", "Needs attention"] {
            _ = state.press([.tab])
            #expect(state.lines.contains { $0.hasPrefix("╭─ \(title) ") }, "\(title)")
        }
    }

    @Test("Tab and clicks move the focus, Enter opens the full panel at the selected row, and Esc returns")
    func focus() throws {
        var state = try dashboard(120, 40)
        _ = state.press([.tab, "j", "j", .enter])
        #expect(state.keyScope == .panel(.queues) && state.targetQueue?.name == "orders.eu")
        _ = state.press([.escape])
        _ = try state.click(on: "Confirms")
        #expect(OverviewPanel.focus(state) == .confirms && state.refusal(of: .purgeQueue) != nil)
        _ = state.press([.enter])
        #expect(state.panel == .channels)
        _ = state.press([.escape])
        _ = try state.click(on: "rabbit@mq-2") + state.click(on: "rabbit@mq-2")
        #expect(state.keyScope == .panel(.nodes) && state.targetObject == .node("rabbit@mq-2"))
    }

    @Test("a queue is purged and declared without leaving the overview, and the selection follows its queue")
    func changes() throws {
        var state = try dashboard()
        _ = state.press([.tab, "j", "j"])
        state.receive(at: 62) { $0.queues.value?.items.removeAll { $0.name == "payments" } }
        _ = state.press(["p"])
        #expect((state.dialog as? ConfirmDialog)?.consoleOrder == .purgeQueue(QueueID(vhost: "/", name: "orders.eu")))
        _ = state.press([.escape, .backTab, "c"])
        state.enter(text: "new")
        for case .perform(let consoleOrder) in state.pressAndCheck([.enter]) {
            _ = state.update(.performed(consoleOrder, .success(.accepted)), at: state.now)
        }
        #expect(state.targetQueue?.name == "new", "before the broker lists the queue")
        var unlisted = state
        unlisted.receive(at: 120) { _ in }
        #expect(unlisted.missing(["new", ">new"], in: .queues).count == 2)
        state.receive(at: 70) { $0.queues.value?.items.append(Fixture.stub("new")) }
        #expect(state.panel == .overview && state.targetQueue?.name == "new", "\(state.render().text)")
        #expect(state.missing([">new"], in: .queues).isEmpty)
    }

    @Test("a problem names the key that fixes it, and that key works; a read-only console names none")
    func remedies() throws {
        var state = try dashboard(120, 40)
        #expect(
            state.box(.attention)[1...2] == [
                ">✖ Messages are being lost audit 12/s match no binding >4m b bind",
                "▲ A consumer seems stuck payments 10 held, no ack in 4m >4m x close",
            ])
        _ = state.press(["j", "x"])
        #expect((state.dialog as? ConfirmDialog)?.consoleOrder.target.name == Fixture.channels[2].connectionName)
        let barred = try Fixture.console(monitor: Fixture.objects(), isReadOnly: true, panel: .overview)
        #expect(barred.box(.attention)[1].hasSuffix(">4m"))
        #expect(barred.box(.attention).last?.hasPrefix("2 not checked") == true)
        var narrow = try dashboard()
        _ = narrow.press(["j"])
        #expect(narrow.box(.attention).last?.hasPrefix("x close") == true)
    }

    @Test("at 80 columns each problem has its figure, and each queue its rates")
    func narrowFigures() throws {
        let state = try dashboard()
        #expect(state.box(.attention)[1].hasSuffix("audit 12/s match no binding >4m"))
        #expect(state.box(.attention)[2].hasSuffix("payments 10 held, no ack in 4m >4m"))
        #expect(state.missing(["IN/s", "OUT/s"], in: .queues) == [])
    }

    @Test("a stuck consumer whose queue is full is one line with both", arguments: ["reject-publish", "drop-head"])
    func stuckAndFull(overflow: String) throws {
        var queue = Fixture.stalled(ready: 5_000)
        queue.arguments = ["x-max-length": 5_000, "x-overflow": .string(overflow)]
        let state = try Fixture.console(columns: 120, monitor: Fixture.monitor(queues: [queue]), panel: .overview)
        let line = try #require(state.verdict.alarms.first)
        #expect(state.alarms == ["stuck-consumer payments"] && line.effects.map(\.kind) == [.queueFull])
        #expect(line.severity == (overflow == "drop-head" ? .critical : .warning))
        #expect(
            state.box(.attention)[2].contains(
                overflow == "drop-head"
                    ? "Messages are being lost payments 2.0/s dropped when full"
                    : "A queue hits its limit payments 2.0/s refused when full"))
    }

    @Test("old dead letters are no alarm, and the key of their line sends them back")
    func deadLetters() throws {
        var state = try dashboard { monitor in
            monitor.queues.value?.items[1].arguments = ["x-dead-letter-exchange": "orders"]
            let binding = BindingInfo(vhost: "/", source: "orders", destination: Fixture.names[4], routingKey: "#")
            monitor.wiring.value = Wiring(bindings: [binding], consumers: [])
        }
        #expect(state.verdict.notes.map(\.problem.kind) == [.oldDeadLetters])
        _ = state.press(":diagnosis".map(Key.character) + [.enter, "G", "M"])
        #expect(state.panel == .diagnosis && state.form?.fields[1].text == "their origin" && state.form?.problem == nil)
        _ = state.press([.escape, "2", "/"] + Fixture.names[4].map(Key.character) + [.enter, "M"])
        #expect(state.panel == .queues && state.form?.fields[1].text == "their origin")
    }

    @Test("a problem counts from when it appeared, and one that was there before is marked as older")
    func since() throws {
        var monitor = Fixture.objects()
        var examiner = Examiner()
        examiner.examine(&monitor)
        monitor.time = .seconds(100)
        monitor.nodes.value?[1].diskFreeAlarm = true
        examiner.examine(&monitor)
        let ages = Verdict(monitor.problems).alarms.map { $0.problem.age(at: .seconds(130)) }
        #expect(ages.first == "30s" && ages.dropFirst().allSatisfy { $0?.hasPrefix(">5m") == true }, "\(ages)")
    }

    @Test("why? names the application and its user, and y copies the problem there and in the overview")
    func copy() throws {
        var state = try dashboard(120, 40)
        let effects = state.press(["j", "y"])
        let texts = effects.compactMap { if case .copy(let text) = $0 { text } else { nil } }
        let text = try #require(texts.first)
        let client = try #require(state.verdict.alarms[1].problem.cause.clients.first)
        let application = "\(client.name) (user \(try #require(client.user)))"
        #expect(text.hasPrefix("Warning: payments: no ack for 4m") && text.contains("mq.example:15672, vhost /"))
        #expect(text.contains("\n- \(application)\n") && text.contains("\nWhat you can do:\n"), "\(text)")
        #expect(state.press([.enter, "y"]).contains(.copy(text)) && state.shows(application))
    }

    @Test("the boxes keep their heights while queues that have no problem go and return")
    func steadyHeights() throws {
        let extras = (1...6).map { Fixture.stub("reply-\($0)") }
        var state = try dashboard(200, 55) { $0.queues.value?.items += extras }
        let before = OverviewPanel.layout(state, focus: .queues).areas
        state.receive(at: 61) { $0.queues.value?.items.removeLast(extras.count) }
        #expect(OverviewPanel.layout(state, focus: .queues).areas.mapValues(\.rows) == before.mapValues(\.rows))
        state.receive(at: 62) { $0.queues.value?.items += extras }
        #expect(OverviewPanel.layout(state, focus: .queues).areas.mapValues(\.rows) == before.mapValues(\.rows))
    }

    @Test("the first row of the queues costs no request of its own, but a row that the user has chosen is read")
    func readsOnlyChosenQueue() throws {
        var state = try dashboard(120, 40)
        state[OverviewPanel.self].select(nil, in: .queues)
        let first = try #require(OverviewPanel.selection(state))
        #expect(state.targetQueue == first.id && state.queueToRead == nil)
        _ = state.press(["j"])
        let chosen = try #require(OverviewPanel.selection(state))
        #expect(chosen != first && state.queueToRead == chosen.id)
    }

    @Test("a filter hides no problem")
    func filtered() throws {
        var state = try dashboard()
        let alarms = state.alarms
        let header = state.lines[0]
        state.enter(text: "2/none")
        #expect(state.queues.rows.isEmpty && state.alarms == alarms && state.lines[0] == header)
    }

    @Test("one cause is one line: a node with its queues, an exchange with its publisher")
    func causes() throws {
        let state = try dashboard { monitor in
            monitor.nodes.value?[0].running = false
            for place in 0...2 { monitor.queues.value?.items[place].state = "down" }
            monitor.channels.value?.items[1].messageStats?.dropUnroutable = Measured(700, rate: 12)
        }
        #expect(state.alarms == ["node-down rabbit@mq-1", "unroutable audit", "stuck-consumer payments"])
        #expect(state.verdict.alarms.map(\.effects.count) == [3, 0, 0])
        #expect(state.verdict.alarms[1].problem.cause.clients.map(\.name) == ["order-taker"])
    }

    @Test("the header sums the problems up on every panel, and is green only without any")
    func header() throws {
        var state = try dashboard(120, 40) { monitor in
            monitor.capabilities?.user = EndpointUser(name: "ops", tags: [.monitoring])
        }
        #expect(state.lines[0].hasPrefix(" http://mq.example:15672  RabbitMQ 3.10.8  ops  vhost:all  nodes 3/3 "))
        #expect(state.lines[0].hasSuffix(" ✖ 1 critical  ▲ 2 warnings  ● live 5s"))
        _ = state.press(["6"])
        state.receive(at: 120) {
            $0.exchanges.sampledAt = .seconds(60)
            $0.channels.sampledAt = .seconds(60)
        }
        #expect(state.lines[0].contains("✖ 1 critical  ▲ 2 warnings"), "the exchanges are not polled here")
        state.receive(at: 125) { monitor in
            monitor.exchanges.value = nil
            monitor.overview.value?.messageStats.dropUnroutable = nil
            monitor.queues.value = Page(whole: [
                Fixture.queue("calm", "classic", ready: 0, unacked: 0, rates: (0, 0, 0), consumers: 1)
            ])
        }
        #expect(state.lines[0].contains("✓ no problems"))
        state.receive(at: 130) { $0.overview.value?.ratesMode = "none" }
        #expect(state.lines[0].contains("? health unknown"))
    }

    @Test("a user who sees only its own channels is not told that no channel uses confirms")
    func ownChannelsOnly() throws {
        let state = try dashboard(160, 48) {
            $0.capabilities?.user = EndpointUser(name: "tenant", tags: [.management])
            $0.channels.value = Page(whole: [])
        }
        #expect(
            state.missing(["needs the monitoring tag", "uses confirms", "Loading"], in: .confirms) == [
                "uses confirms", "Loading",
            ])
    }

    @Test("on LavinMQ 2.9.1, which counts only the frames of confirms, nothing is said to wait or to be refused")
    func lavinMQ() throws {
        let state = try dashboard(160, 48) {
            $0.capabilities = EndpointCapabilities(product: .lavinMQ, version: "2.9.1")
        }
        #expect(state.missing(["ack frames", "LavinMQ does not report waiting or nacks"], in: .confirms).isEmpty)
        #expect(state.missing(["late", "nacked", "confirmed"], in: .confirms).count == 3)
    }

    @Test("kept samples without counts, as LavinMQ's, do not end the time without an ack")
    func samplesWithoutCounts() {
        var points = Ring<QueuePoint>(capacity: 4)
        var queue = Fixture.stalled(ready: 5)
        points.record(QueuePoint(queue, at: .seconds(1)))
        queue.messagesUnacknowledged = nil
        points.record(QueuePoint(queue, at: .seconds(9)))
        #expect(points.lastAckTime == .seconds(1))
    }

    @Test("charts span a minute, ten minutes, an hour or a day, and a time without samples is a gap")
    func spans() throws {
        var state = try dashboard()
        for minute in 2...40 where !(20...29).contains(minute) {
            state.receive(at: minute * 60) { monitor in
                monitor.overview.interval = .seconds(60)
                _ = monitor.history.record(Fixture.overview(step: minute), at: monitor.time)
            }
        }
        var shown: [[Double?]] = []
        for span in ["10m", "1h", "24h", "1m"] {
            _ = state.update(.key("t"), at: state.now)
            #expect(state.missing(["Messages \(span)"], in: .messages).isEmpty)
            shown.append(state.traffic("in", nil, .publish, \.publish).values(span == "1h" ? 12 : 2))
        }
        #expect(shown[0] == [2_925, 3_050] && shown[3] == [3_087.5, 3_100])
        #expect(shown[1].map { $0 != nil } == [0, 0, 0, 1, 1, 1, 1, 1, 0, 1, 1, 1].map { $0 == 1 })
    }

    @Test("the welcome covers no box, and the first key gives its rows back")
    func welcome() throws {
        var settings = ConsoleSettings(themes: try Fixture.themes.get())
        settings.welcome = Welcome(readyLine: "ready amqp=[::1]:5672 http=[::1]:15672", user: nil, keepsUsers: true)
        var state = ConsoleState(settings: settings, monitor: Fixture.objects(), size: Size(columns: 80, rows: 24))
        let first = try #require(state.lines.firstIndex { $0.contains("Listening on amqp://[::1]:5672") })
        #expect(first < 22 && state.lines[first - 1].hasPrefix("╰") && state.lines[first - 3].hasPrefix("╭─ Nodes"))
        _ = try state.update(.tick, at: state.now) + state.click(on: "mq-2")
        #expect(state.targetObject == .node("rabbit@mq-2"))
        _ = state.press([.tab])
        #expect(state.lines[21].hasPrefix("╰"))
    }

    @Test("a figure that the broker does not give is left out with the reason")
    func gaps() throws {
        let state = try dashboard(120, 40) { $0.overview.value?.ratesMode = "none" }
        for box in [DashboardBox.messages, .confirms, .exchanges] {
            #expect(state.missing(["rates_mode is none"], in: box).isEmpty, "\(box)")
        }
    }

    @Test("of many queues the worst and the busiest are shown, also if they are not among the 500 fullest")
    func many() throws {
        var rig = try CountingRig { rig in
            rig.queues[3] = Fixture.stalled(ready: 3)
            rig.problems = Fixture.monitor(queues: [rig.queues[3]]).examined.problems
            rig.queues[5] = Fixture.queue("hot", "classic", ready: 20, unacked: 0, rates: (900, 900, 900), consumers: 1)
        }
        rig.type("1")
        let hot = QueueID(vhost: "/", name: "hot")
        let now = rig.state.now
        rig.handle(.news([OverviewPanel.change { $0.ranking.receive([hot], vhost: nil, at: now) }]))
        rig.pass(11)
        #expect(rig.state[OverviewPanel.self].dashboard.queues.prefix(2).map(\.id.name) == ["payments", "hot"])
        #expect(rig.state.missing(["of 2,000", "hot"], in: .queues).isEmpty && rig.pages == 0)
        var ranking = rig.state[OverviewPanel.self].ranking
        let requests = [100, 130, 131].map { ranking.update(rig.state.monitor, at: .seconds($0)).count }
        #expect(requests == [0, 1, 0], "the broker ranks by rate every two minutes at most")
    }
}
