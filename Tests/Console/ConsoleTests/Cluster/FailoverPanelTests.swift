import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenCluster
@testable import WarrenClusterPanels
@testable import WarrenConsoleApp
@testable import WarrenDiagnosis
@testable import WarrenMonitor
@testable import WarrenQueuePanels
@testable import WarrenReports

@Test("after a crash the panel shows who led, what was confirmed, what happened and what is still safe")
func crash() throws {
    let state = try FailoverFixture.console()
    let lines = state.picture()
    #expect(lines[0].hasPrefix("╭─ warren2 crashed 11:02:14.000 by you  demo lost 0  duplicated 0 ─"))
    #expect(lines[2].contains(/^│ warren1 +▒{5}█{28} +LEADER │$/))
    #expect(lines[3].contains(/^│ warren2 +█{5}×{28} +down │$/))
    #expect(lines[4].contains(/^│ warren3 +▒{33} +follower │$/))
    #expect(lines[5].hasPrefix("├─ Confirms of 3 of 8 queues ─"))
    #expect(lines[6].contains(/^│ mail classic +[▁▂▃▄▅▆▇█]{5}×{28} +down 6.9 s… │$/))
    #expect(lines[7].contains(/^│>orders.eu quorum +[▁▂▃▄▅▆▇█]{5}░[▁▂▃▄▅▆▇█]{27} +90 ms │$/))
    #expect(lines[8].contains(/^│ payments mirrored +[▁▂▃▄▅▆▇█]{5}░[▁▂▃▄▅▆▇█]{27} +150 ms │$/))
    #expect(lines[9].hasPrefix("│ mail is down. The other queues work: 2 of 3 is a majority. If one more"))
    #expect(
        lines[13...18].map { $0.split(whereSeparator: "│ ".contains).joined(separator: " ") } == [
            "+0.000s warren2 process died, links closed", "+0.002s orders.eu leader lost; 37 publishes wait",
            "+0.061s orders.eu warren1 elected, term 8",
            "+0.084s orders.eu warren3 has caught up; the 37 confirmed, none twice",
            "+0.141s payments mirror warren3 promoted; 10 unacked requeued",
            "+0.142s mail stored only on warren2; 404 until it returns",
        ])
}

@Test("a wide panel shows the three outcomes side by side")
func outcomes() throws {
    let text = try FailoverFixture.console(columns: 120, rows: 40).render().text
    for outcome in ["elected 90 ms │", "promoted 150 ms │", "down 6.9 s… │"] { #expect(text.contains(outcome)) }
}

@Test("before anything happens the panel shows the last two seconds and says what to press")
func calm() throws {
    let state = try FailoverFixture.console(now: 9_750)
    let text = state.picture().joined(separator: "\n")
    #expect(text.contains("No failure so far: press f to crash, pause or cut off a node."))
    #expect(text.contains("-2.0s") && state.isPictureLive && text.contains("CONFIRMS"))
    #expect(text.contains("860/s") && !text.contains("░░"))
    #expect(text.contains("Still safe: 3 of 3 is a majority. If one node fails, no replicated queue"))
}

@Test("a narrow screen keeps what was lost, how long each queue stood still, and what is safe")
func narrow() throws {
    let lines = try FailoverFixture.console().picture(columns: 40, rows: 6)
    #expect(lines[0] == " warren2 crashed 11:02:14…  demo lost 0")
    #expect(lines[1].hasPrefix(" mail C") && lines[1].hasSuffix("6.9 s…"))
    #expect(lines[2].hasPrefix(">orde….eu Q ") && lines[2].hasSuffix("90 ms"))
    #expect(lines[4...] == [" mail is down. If one more node fails,", " orders.eu stops."])
}

@Test(
    "the panel fits every size, and in ASCII the gap has a sign of its own",
    arguments: [(40, 10), (52, 14), (60, 20), (80, 24), (120, 40), (200, 60)])
func sizes(columns: Int, rows: Int) throws {
    var state = try FailoverFixture.console(columns: columns, rows: rows)
    let frame = state.render()
    #expect(frame.size == Size(columns: columns, rows: rows))
    #expect(frame.text.contains("6.9 s…"))
    state.glyphs = .ascii
    let ascii = state.render().degraded(to: .ascii)
    let mail = (0..<rows).map(ascii.line).first { $0.contains("mail") && $0.contains("6.9 s~") }
    let payments = (0..<rows).map(ascii.line).first { $0.contains("150 ms") }
    #expect(mail?.contains("xxxx") == true && payments?.contains("!") == true)
    #expect(ascii.text.unicodeScalars.allSatisfy(\.isASCII) && !ascii.text.contains("?!"))
}

@Test("a large screen adds the summary and the replicas, and every row belongs to a box")
func largePicture() throws {
    let lines = try FailoverFixture.console().picture(columns: 200, rows: 51)
    #expect(lines.allSatisfy { $0.count == 200 } && lines.count { $0.allSatisfy("│ ".contains) } <= 5)
    #expect(lines[1].contains("confirmed   24,812") && lines[1].contains("down    mail"))
    #expect(lines[2].contains("waited  orders.eu, payments"))
    #expect(lines.contains { $0.contains("orders.eu") && $0.contains("● leader   × offline  ○ follower") })
}

@Test("no state of a node, and no gap, is told by colour alone")
func notByColourAlone() throws {
    let state = try FailoverFixture.console()
    let lines = state.picture()
    #expect(lines[2].hasSuffix("LEADER │") && lines[3].hasSuffix("down │") && lines[4].hasSuffix("follower │"))
    let phases: [NodeLane.Phase] = [.leader, .follower, .other, .down, .starting, .minority, .cutOff]
    #expect(Set(phases.map { $0.look.sign }).count == phases.count)
}

@Test("a screen without a cluster says what is missing instead of guessing")
func nothingKnown() throws {
    let state = try Fixture.console(monitor: Fixture.monitor { $0.nodes.value = nil }, panel: .failover)
    let text = state.picture().joined(separator: "\n")
    #expect(text.contains("No data about the cluster yet."))
    #expect(text.contains("No data about the nodes yet."))
}

@Test("at 80 columns and 24 rows there is room for five queues, whatever happened")
func fiveQueues() {
    let layout = FailoverLayout(
        Size(columns: 80, rows: 20), nodes: 3, queues: 10)
    #expect(layout.queues.count == 5 && layout.queueHeight == 1)
    #expect(layout.events.rows == 4 && layout.safetyNote.rows == 2 && layout.lanes.count == 3)
}

@Test(
    "a status line takes its rows from the events, and moves nothing else", arguments: [(80, 20), (120, 32), (200, 51)])
func statusLine(columns: Int, rows: Int) {
    let full = FailoverLayout(Size(columns: columns, rows: rows), nodes: 3, queues: 9)
    let covered = FailoverLayout(Size(columns: columns, rows: rows - 2), covered: 2, nodes: 3, queues: 9)
    #expect(
        covered.summary == full.summary && covered.timelineBox == full.timelineBox
            && covered.safetyNote == full.safetyNote)
    #expect(covered.events == full.events.top(full.events.rows - 2))
}

@Test(
    "a time that is known by its bounds is told by them",
    arguments: [
        (0, 1_350, "under 1.4 s"), (900, 3_040, "0.9–3.1 s"), (12_300, 14_010, "12–15 s"),
        (7_050, nil, "over 7.0 s"),
        (0, 12_010, "under 13 s"),
    ] as [(Milliseconds, Milliseconds?, String)])
func bounds(least: Milliseconds, most: Milliseconds?, text: String) {
    var timeline = ClusterTimeline(now: 20_000, wallClock: 0)
    timeline.queues = [.init(vhost: "/", name: "q", type: "quorum", leader: most.map { _ in "b" })]
    timeline.events = [.init(at: 20_000 - least, kind: .leaderLost, node: "a", vhost: "/", queue: "q")]
    if let most {
        timeline.now += most
        timeline.events[0].notBefore = 20_000 - least
        timeline.events.append(
            .init(at: 20_000 - least + most, notBefore: 20_000, kind: .leaderElected, node: "b", vhost: "/", queue: "q")
        )
    }
    var recording = ClusterLog()
    recording.merge(timeline)
    let line = FailoverTimeline(recording, width: 20).queues[0]
    #expect(FailoverWords.leadership(line) == text)
    #expect(TextWidth.of(text) <= 11)
}

@Test("a first look at a cluster that lost a node says what is down, and not that nothing has happened")
func firstPoll() throws {
    var monitor = Fixture.monitor { $0.nodes.value?[1].running = false }
    var timeline = ClusterTimeline(now: 60_000, wallClock: 0)
    timeline.nodes = Fixture.nodes.map { .init(name: $0.name, state: $0.name == "rabbit@mq-2" ? .crashed : .running) }
    timeline.queues = [.init(vhost: "/", name: "mail", type: "classic", members: ["rabbit@mq-2"])]
    monitor.clusterLog.merge(timeline)
    monitor.watched = [QueueID(vhost: "/", name: "mail")]
    let lines = Snapshot(
        of: monitor.examined, settings: ConsoleSettings(themes: try ThemeLibrary(wanted: nil, environment: [:])),
        size: Size(columns: 80, rows: 24), panel: .failover
    ).text.split(separator: "\n")
    #expect(lines[0].contains("✖ rabbit@mq-2 down  "))
    #expect(lines.contains { $0.hasPrefix("╭─ rabbit@mq-2 has been down since before the console started. ─") })
    #expect(lines.contains { $0.hasPrefix("│ mail classic") && $0.hasSuffix(" down │") })
}

@Test("a first look draws what is there now, and nothing of the time before or to come")
func firstLookAlone() throws {
    var monitor = Fixture.monitor()
    var timeline = ClusterTimeline(now: 60_000, wallClock: 0)
    timeline.nodes = Fixture.nodes.map { .init(name: $0.name, state: $0.name == "rabbit@mq-2" ? .crashed : .running) }
    let names = Fixture.nodes.map(\.name)
    timeline.queues = [
        .init(vhost: "/", name: "mail", type: "classic", members: ["rabbit@mq-2"]),
        .init(vhost: "/", name: "orders", type: "quorum", leader: names[0], members: names, online: names),
    ]
    monitor.clusterLog.merge(timeline, isPolled: true)
    monitor.watched = monitor.clusterLog.queues.map(\.id)
    let lines = Snapshot(
        of: monitor.examined, settings: ConsoleSettings(themes: try ThemeLibrary(wanted: nil, environment: [:])),
        size: Size(columns: 80, rows: 24), panel: .failover
    ).text.split(separator: "\n")
    func cells(_ name: String) -> String? {
        lines.first { $0.hasPrefix("│ " + name) }.map { String($0.dropFirst(21).prefix(32)) }
            .map { $0.filter { $0 != " " } }
    }
    #expect(names.map(cells) == ["─", "×", "─"], "the lanes follow the worst queue, which has no leader")
    #expect(cells("mail")?.filter { $0 != "·" } == "×", "\(lines)")
    #expect(cells("orders").map(Set.init) == ["·"], "its traffic is unknown")
}

@Test("times beyond all measure, as a faulty broker may send them, are shown as the longest there are")
func hugeTimes() throws {
    func console(_ answer: ClusterTimeline) throws -> ConsoleState {
        let monitor = FailoverFixture.monitor { monitor in
            monitor.clusterLog = ClusterLog()
            monitor.clusterLog.merge(answer)
        }
        return try Fixture.console(monitor: monitor, panel: .failover)
    }
    var answer = FailoverFixture.answer(now: 17_000)
    answer.now = Milliseconds(1e300)
    #expect(try console(answer).lines[0].contains("warren2 down 999d"))

    // The leader of a queue whose confirms are not known is lost in a far future.
    answer = FailoverFixture.answer(now: 17_000)
    answer.queues[0].confirms = []
    answer.queues[0].leader = nil
    answer.events.append(FailoverFixture.event(Milliseconds(1e300), .leaderLost, "warren2", queue: "orders.eu"))
    #expect(try console(answer).lines.contains { $0.hasSuffix("unknown │") })
}

@Test("a log index that no log reaches does not end the console")
func hugeIndex() {
    var queue = QueueInfo(vhost: "/", name: "orders")
    queue.type = "quorum"
    queue.members = ["warren1"]
    var replica = ReplicaStatus(node: "warren1")
    replica.commitIndex = Int.min
    var detail = Detail(target: .quorumQueue(queue.id))
    detail.replicas = [replica]
    #expect("\(QueueMembers(queue, detail).lines)".contains("-9999"))
}
