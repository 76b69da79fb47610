import Foundation
import Testing
import WarrenConsoleKit
import WarrenFiles
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenChanges
@testable import WarrenConsoleApp

@Test("the queue list at 80×24")
func listAt80() throws {
    var state = try Fixture.console()
    _ = state.press(["j", "j", "j"])
    let frame = state.render()
    #expect(
        (0...16).map(frame.line).joined(separator: "\n") == """
             mq.example:15672  RabbitMQ 3.10.8  vhost:all  nodes 3/3   ▲ 2 warnings  ● live
             1 Overview  2[Queues] 3 Exchanges  4 Connections  6 Nodes  7 Failover  o More
            ╭─ 9 queues ──────────────────────────────────────── ready 31.2k  unacked 212 ─╮
            │ NAME                            READY▼    AGE  UNACKED   IN/s   OUT/s   CONS │
            │ invoices                         28.4k   ≥90s       50    310     190      1 │
            │ orders.eu                         1900      –       96    820     818      3 │
            │ orders.us                          640      –       41    610     612      3 │
            │>payments                           211    ≥4m   10/10!    2.0       0      1 │
            │ orders.eu.de.retail.dead-letter     57    ≥4m        0      0       0      0 │
            │ audit.tx                            12      –        3     88      88      1 │
            │ mail                                 4      –       12    240     239      1 │
            │ amq.gen-7fQ2cXyTz0Lk3vB9wA           0               0      0       0      1 │
            │ reports                              –      –        –      –       –      – │
            ╰──────────────────────────────────────────────────────────────────────────────╯
            ╭─ payments ───────────────────────────────────────────────────────────────────╮
            │ payments: no ack for 4m from 10.0.4.17:50112, which holds 10 messages; 211   │
            │ ready; the oldest has waited at least 4m.                                    │
            """)
    #expect(state.texts[19] == "ready 211" && state.lines[22].isEmpty)
    #expect(state.lines[23] == " enter open  c declare  e edit  p purge  ^d delete  / filter     ? help  q quit")
}

@Test("the queue list at 40×10 keeps the state and the problems")
func listAt40() throws {
    let state = try Fixture.console(columns: 40, rows: 10)
    #expect(
        state.render().text == """
             mq.example:15672           ▲ 2  ● live
             1 Overview  2[Queues] o More    ? help
            ╭─ 9 queues  ready 31.2k  unacked 212 ─╮
            │ NAME                 READY▼  UNACKED │
            │>invoices              28.4k       50 │
            │ orders.eu              1900       96 │
            │ orders.us               640       41 │
            ╰──────────────────────────────────────╯

             enter open              ? help  q quit

            """)
}

@Test("a terminal below 40×10 is too small, and nothing is drawn outside it")
func tooSmall() throws {
    for (columns, rows) in [(39, 10), (40, 9), (5, 1), (0, 0)] {
        let state = try Fixture.console(columns: columns, rows: rows)
        let frame = state.render()
        #expect(frame.size == Size(columns: columns, rows: rows))
        if columns >= 18 { #expect(frame.line(0) == "terminal too small") }
    }
}

@Test(
    "every panel and dialog draws at every size",
    arguments: [(40, 10), (41, 11), (60, 17), (79, 24), (120, 40), (200, 60)])
func everySize(columns: Int, rows: Int) throws {
    let scripts: [[Key]] = [
        [], ["j", .enter], ["?"], ["s"], ["c"], ["p"], [.control("d")], ["q"], ["/", "o"], [":", "q"], ["1"], ["!"],
    ]
    for script in scripts {
        var state = try Fixture.console(columns: columns, rows: rows)
        _ = state.press(script)
        let lines = state.lines
        #expect(lines.count == rows)
        // The status line must never be cut, unless a dialog covers it.
        if rows >= 17 || state.dialog == nil {
            #expect(lines[0].contains("▲ 2") && lines[0].contains("● live"), "\(script)")
        }
    }
}

@Test("wide screens have more columns and the charts of the selected queue")
func wide() throws {
    let at120 = try Fixture.console(columns: 120, rows: 40).texts
    #expect(at120[3].contains("TYPE READY▼ TREND AGE FORECAST UNACKED IN/s OUT/s CONSUMERS"))
    #expect(at120[14] == "invoices")
    #expect(at120.contains("in 310/s · out 190/s · acked 190/s · unacked 50") && at120.contains("ready 28.4k"))
    let at200 = try Fixture.console(columns: 200, rows: 48).texts
    #expect(at200[3].contains("TREND") && at200[3].contains("BYTES MEMORY NODE POLICY"))
    #expect(at200.contains { $0.contains("rabbit@mq-1") })
}

@Test("a policy with a slash in its name is cut in the middle, as other names are")
func slashInName() throws {
    var queue = Fixture.queue("jobs", "classic", ready: 3, unacked: 0, rates: (0, 0, 0), consumers: 1)
    queue.policy = "eu/" + String(repeating: "retention-of-", count: 9) + "invoices"
    let lines = try Fixture.console(columns: 200, rows: 48, monitor: Fixture.monitor(queues: [queue])).lines
    #expect(lines[4].contains(" eu/re") && lines[4].contains("oices"))
}

@Test("the open queue shows what it is, its charts, its consumers and what to make of it")
func detail() throws {
    var state = try Fixture.console()
    let effects = state.press(["j", "j", "j", .enter])
    #expect(effects.last == .monitor(.select(QueueID(vhost: "/", name: "payments"))))
    let lines = state.lines
    #expect(state.texts[2] == "queue payments")
    #expect(lines[3] == " state running  ready 211  unacked 10/10!  oldest at least 4m  consumers 1")
    #expect(lines[4] == " vhost /  classic, durable  on rabbit@mq-1")
    #expect(state.texts.contains("in 2.0/s · out 0/s · acked 0/s · unacked 10"))
    #expect(lines.contains("   CLIENT              PREFETCH  ACK USER TAG"))
    #expect(lines.contains("   10.0.4.17:50112 (1)       10  yes pay  pay-2"))
    #expect(lines[23].contains("esc back"))
    _ = state.press([.escape])
    #expect(state.keyScope == .panel(.queues))
}

@Test("a narrow screen cuts the tags of a queue's consumers, and keeps the other columns")
func longConsumerTag() throws {
    var queue = Fixture.stalled(ready: 1)
    queue.consumerDetails?[0].consumerTag = "amq.ctag-" + String(repeating: "x", count: 90)
    var state = try Fixture.console(monitor: Fixture.monitor(queues: [queue]))
    _ = state.press([.enter])
    #expect(state.lines.contains("   CLIENT              PREFETCH  ACK USER TAG"))
    #expect(state.lines.contains { $0.hasPrefix("   10.0.4.17:50112 (1)       10  yes pay  amq.ctag-x") })
}

@Test("a queue that is gone leaves its detail open and says so")
func detailOfGoneQueue() throws {
    var state = try Fixture.console()
    _ = state.press(["j", "j", "j", .enter])
    let without = Fixture.monitor { monitor in
        monitor.queues.value?.items.removeAll { $0.name == "payments" }
        monitor.queue.error = .notFound("queue 'payments' in vhost '/'")
    }
    _ = state.update(.monitor(without), at: state.now)
    #expect(state.queues.opened?.name == "payments")
    #expect(state.lines.contains { $0.contains("queue 'payments' in vhost '/' does not exist") })
}

@Test("stale figures are dimmed, and the header says how old they are")
func stale() throws {
    let monitor = Fixture.monitor { monitor in
        monitor.status = .stale
        monitor.queues.isStale = true
        monitor.queues.error = .timedOut("http://mq.example:15672", after: .seconds(5))
    }
    var state = try Fixture.console(monitor: monitor)
    _ = state.update(.tick, at: .seconds(94))
    let frame = state.render()
    #expect(frame.line(0).hasSuffix("▲ stale 34s"))
    #expect(frame[38, 6].style == state.theme.style(.stale))
    #expect(state.previewLines[0].contains("did not finish responding within 5 s"))
}

@Test("an unreachable broker keeps its last figures on the screen, with the reason and the way on")
func unreachable() throws {
    let monitor = Fixture.monitor {
        $0.status = .unreachable(.unreachable("http://mq.example:15672", reason: "connection refused"))
    }
    var state = try Fixture.console(monitor: monitor)
    _ = state.update(.tick, at: .seconds(94))
    let lines = state.lines
    #expect(lines[0].hasSuffix("✖ unreachable 34s"))
    #expect(lines[4].contains("invoices"))
    #expect(state.previewLines[0].contains("http://mq.example:15672 cannot be reached (connection refused)"))
    #expect(state.render()[38, 6].style == state.theme.style(.stale))
}

@Test("before the first answer the list says whom it asks")
func connecting() throws {
    let state = try Fixture.console(monitor: MonitorState(endpoints: ["http://mq.example:15672"]))
    #expect(state.lines[0].hasSuffix("  ○ connecting"))
    #expect(state.lines.contains(" Loading from http://mq.example:15672 …"))
}

@Test("alarms and nodes that are down stand in the header in words")
func alarms() throws {
    let monitor = Fixture.monitor { $0.nodes.value?[1].running = false }
    let state = try Fixture.console(columns: 100, monitor: monitor)
    #expect(state.lines[0].contains("nodes 2/3") && state.lines[0].contains("✖ rabbit@mq-2 down"))
}

@Test("a warning about a node is counted once in the header, and is not called a partition")
func nodeWarning() throws {
    var monitor = Fixture.monitor(queues: [])
    var examiner = Examiner()
    examiner.certificates = [ExpiringCertificate(node: "rabbit@mq-2", port: 5671, file: "server.pem", expiresAt: nil)]
    examiner.examine(&monitor)
    let settings = ConsoleSettings(themes: try Fixture.themes.get())
    var state = ConsoleState(settings: settings, monitor: monitor, size: Size(columns: 160, rows: 24), panel: .queues)
    _ = state.update(.tick, at: monitor.time)
    #expect(state.alarms == ["certificate-expires rabbit@mq-2"])
    #expect(state.lines[0].contains("nodes 3/3") && state.lines[0].contains("▲ 1 warning"))
    #expect(!state.lines[0].contains("partition"))
}

@Test("a paused console says so, with the age of its figures")
func frozen() throws {
    let state = try Fixture.console(monitor: Fixture.monitor { $0.isPaused = true })
    #expect(state.lines[0].hasSuffix("paused 0.0s"))
}

@Test("a paused console offers to resume")
func resumeLabel() throws {
    let paused = Fixture.monitor { $0.isPaused = true }
    #expect(try Fixture.console(columns: 300, rows: 24, monitor: paused).lines[23].contains("z resume"))
    #expect(try Fixture.console(columns: 300, rows: 24).lines[23].contains("z pause view"))
}

@Test("the header tells a refused login from refused messages")
func refusedLogin() throws {
    let monitor = Fixture.monitor { $0.status = .refused(.unauthorized("http://mq.example:15672")) }
    #expect(try Fixture.console(monitor: monitor).lines[0].hasSuffix("✖ login refused"))
}

@Test("names with control characters cannot reach the terminal as such")
func hostileNames() throws {
    var queue = QueueInfo(vhost: "/", name: "evil\u{1B}[2J\u{202E}\nname")
    queue.messagesReady = 3
    queue.consumers = 0
    var state = try Fixture.console(monitor: Fixture.monitor(queues: [queue]))
    for keys in [[], [Key.enter], [.escape, "p"]] {
        _ = state.press(keys)
        for scalar in state.render().text.unicodeScalars where scalar != "\n" {
            #expect(scalar.properties.generalCategory != .control && scalar.properties.generalCategory != .format)
        }
    }
}

@Test("a snapshot is the same picture without keys and selection")
func snapshot() throws {
    let settings = ConsoleSettings(themes: try ThemeLibrary(wanted: nil, environment: [:]))
    let text = Snapshot(of: Fixture.monitor(), settings: settings, size: Size(columns: 80, rows: 24)).text
    #expect(text.contains("\n│ invoices                         28.4k"))
    #expect(!text.contains(">") && !text.contains("quit"))
}

@Test("a snapshot as JSON has the names as they are, and no control character that a terminal obeys")
func snapshotAsJSON() throws {
    let name = "evil\u{1B}[2J\u{7F}\u{9B}2J é"
    let document = SnapshotDocument(
        try Fixture.console(monitor: Fixture.monitor(queues: [QueueInfo(vhost: "/", name: name)])))
    let text = try document.printableJSON()
    #expect(text.unicodeScalars.allSatisfy { $0 == "\n" || $0.properties.generalCategory != .control })
    #expect(text.contains(#"\u007f\u009b2J é"#))
    let read = try JSONDecoder().decode([String: JSONValue].self, from: Data(text.utf8))
    guard case .array(let queues)? = read["queues"], case .object(let queue)? = queues.first else {
        Issue.record("there is no queue in it")
        return
    }
    #expect(queue["name"]?.stringValue == name)
}

@Test("drawing asks for the visible rows only: ten thousand queues cost what a screenful does")
func tenThousandQueues() throws {
    func time(queues count: Int) throws -> Duration {
        let queues = (0..<count).map {
            Fixture.queue("queue-\($0)", "classic", ready: $0, unacked: 1, rates: (1, 2, 3), consumers: 1)
        }
        let state = try Fixture.console(monitor: Fixture.monitor { $0.queues.value = Page(whole: queues) })
        _ = state.render()
        // The fastest of several runs: other load on the machine only adds time.
        return try #require((0..<15).map { _ in processorTime { _ = state.render() } }.min())
    }
    let few = try time(queues: 50)
    let many = try time(queues: 10_000)
    #expect(many < few * 4, "50 queues \(few), 10,000 queues \(many)")
}

@Test("a counter that never counted is 0 beside others, in the chart as in the table")
func absentCounters() throws {
    var queue = Fixture.queue("jobs", "classic", ready: 3, unacked: 0, rates: (5, 0, 0), consumers: 1)
    queue.messageStats?.deliverGet = nil
    queue.messageStats?.ack = nil
    let texts = try Fixture.console(columns: 120, rows: 40, monitor: Fixture.monitor(queues: [queue])).texts
    #expect(texts.contains("in 5.0/s out 0/s acked 0/s ready 3 unacked 0"))
    #expect(texts[4].contains(" 5.0 0 0 "))
}

@Test("the tab of the open panel is shown at every width, and all tabs fit in 120 columns", arguments: PanelID.allCases)
func tabsFit(panel: PanelID) throws {
    for columns in [40, 41, 55, 79, 80, 120] {
        let tabs = try Fixture.console(columns: columns, rows: 10, panel: panel).lines[1]
        #expect(tabs.contains("\(panel.key?.name ?? "o")[\(panel.type.title.tab)]"), "\(columns) columns: \(tabs)")
        if columns == 120, panel.key != nil {
            #expect(
                PanelID.allCases.allSatisfy { $0.key == nil || tabs.contains($0.type.title.tab) }
                    && tabs.hasSuffix("o More")
            )
        }
    }
}
