import Testing
import WarrenConsoleKit
import WarrenDrillModel
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenCluster
@testable import WarrenClusterPanels
@testable import WarrenConsoleApp
@testable import WarrenDiagnosis
@testable import WarrenMonitor
@testable import WarrenQueuePanels

/// A console on the cluster of ``FailoverFixture`` with queues that are led, followed and mirrored.
private func console(
    columns: Int = 80, rows: Int = 24, panel: PanelID = .nodes, isReadOnly: Bool = false,
    _ change: (inout MonitorState) -> Void = { _ in }
) throws -> ConsoleState {
    let monitor = FailoverFixture.monitor(now: 9_750) { monitor in
        monitor.queues.value = Page(whole: FailoverFixture.infos)
        monitor.leadership.value = [leadership]
        change(&monitor)
    }
    return try Fixture.console(columns: columns, rows: rows, monitor: monitor, isReadOnly: isReadOnly, panel: panel)
}

private func status(_ node: String, _ state: String, last: Int, commit: Int) -> ReplicaStatus {
    var status = ReplicaStatus(node: node)
    status.state = state
    status.term = 8
    status.lastLogIndex = last
    status.lastWritten = last
    status.commitIndex = commit
    status.lastApplied = commit
    return status
}

private let replicas = [
    status("warren1", "follower", last: 24_800, commit: 24_799),
    status("warren2", "leader", last: 24_812, commit: 24_810),
    status("warren3", "follower", last: 24_812, commit: 24_810),
]

private let leadership = QueueLeadership(FailoverFixture.infos[0], replicas: replicas)

@Test("the nodes say what they lead, follow and mirror, how far they lie behind and how their links are")
func nodeRoles() throws {
    let state = try console(columns: 160) { monitor in
        monitor.faults.value?.links[0].isCut = true
        monitor.faults.value?.links[2].slowMilliseconds = 100
    }
    #expect(state.lines[3].hasPrefix(" NODE▲"))
    #expect(state.texts[4].contains("running unknown 1 0 1 0/1 12 cut warren2"))
    #expect(state.texts[5].contains("running unknown 1 3 0 0 0 cut warren1, slow warren3"))
    #expect(state.texts[6].contains("running no 1 0 1 1 0 slow warren2"))
}

@Test("under the nodes stand their links as a matrix")
func links() throws {
    let state = try console { monitor in
        monitor.faults.value?.links[0].isCut = true
        monitor.faults.value?.links[2].slowMilliseconds = 100
    }
    let lines = state.lines.map { $0.split(separator: " ").joined(separator: " ") }
    #expect(state.texts.contains("Links") && lines.contains("warren1 warren2 warren3"))
    #expect(lines.contains("warren1 · CUT ok"))
    #expect(lines.contains("warren3 ok slow +100 ms ·"))
    let crashed = try console { $0.faults.value?.nodes[1].state = .crashed }
    #expect(crashed.lines.contains { $0.split(separator: " ") == ["warren1", "·", "down", "ok"] })
    let remote = try Fixture.console(panel: .nodes)
    #expect(!remote.lines.contains { $0.contains("─ Links ") })
}

@Test(
    "a node's state has a word, in the list, in the header and in the sentence under it",
    arguments: [
        (NodeState.paused, "paused", "frozen: the other nodes"),
        (.minority, "minority", "in a minority: it has closed"),
        (.starting, "starting", "starting: it accepts clients"), (.crashed, "crashed", "crashed: its classic queues"),
    ])
func states(state: NodeState, word: String, sentence: String) throws {
    let shown = try console { monitor in
        monitor.faults.value?.nodes[0].state = state
        var timeline = ClusterTimeline(now: 60_000, wallClock: 0)
        timeline.events = [.init(at: 57_000, kind: .nodeDown, node: "warren1")]
        monitor.clusterLog.merge(timeline)
    }
    #expect(shown.lines[0].contains("nodes 2/3"))
    #expect(
        shown.lines[0].contains("\(state == .starting ? "▲" : "✖") warren1 \(state == .crashed ? "down" : word) 3.0s"))
    #expect(shown.lines[4].contains(word))
    #expect(shown.lines.contains { $0.contains("warren1: \(sentence)") })
}

@Test("an open quorum queue shows its members with term, log and commit, and the leader first by name")
func members() throws {
    var detail = Detail(target: .quorumQueue(QueueID(vhost: "/", name: "orders.eu")))
    detail.replicas = replicas
    var state = try console(columns: 120, rows: 30, panel: .queues) { $0.detail.value = detail }
    let effects = state.press([.enter, .tab, .tab])
    #expect(effects.contains(.monitor(.open(.quorumQueue(QueueID(vhost: "/", name: "orders.eu"))))))
    let lines = state.lines.map { $0.split(separator: " ").joined(separator: " ") }
    #expect(lines.contains { $0.contains("MEMBERS 3") })
    #expect(lines.contains { $0.contains("MEMBER ROLE TERM LOG WRITTEN COMMIT APPLIED SNAPSHOT") })
    #expect(lines.contains { $0.contains("warren1 follower 8 24800 24800 24799 24799 –") })
    #expect(lines.contains { $0.contains("warren2 LEADER 8 24812 24812 24810 24810 –") })
}

@Test("a member that was removed is gone, though the figures of RabbitMQ 4.3 go on naming it")
func removedMember() throws {
    var detail = Detail(target: .quorumQueue(QueueID(vhost: "/", name: "orders.eu")))
    detail.replicas = Array(replicas.dropFirst())
    var state = try console(columns: 120, rows: 30, panel: .queues) { $0.detail.value = detail }
    _ = state.press([.enter])
    #expect(state.monitor.queue.value?.members?.count ?? state.queues.selectedRow?.queue?.members?.count == 3)
    #expect(state.lines.contains { $0.contains("on warren2") && $0.contains("members 2/2") })
}

@Test("a mirrored queue shows which mirrors are in sync and says that RabbitMQ 4 has none")
func mirrored() throws {
    var state = try console(columns: 120, rows: 30, panel: .queues)
    #expect(state.lines.contains { $0.contains("payments") && $0.contains(" mirrored ") })
    let row = try #require(state.queues.rows.firstIndex { $0.ref.name == "payments" })
    _ = state.press([Key](repeating: "j", count: row) + [.enter, .tab, .tab])
    let text = state.lines.joined(separator: "\n")
    #expect(text.contains("warren2 LEADER"))
    #expect(text.contains("warren1 mirror, NOT in sync"))
    #expect(text.contains("warren3 mirror, in sync"))
    #expect(text.contains("RabbitMQ 4 has no mirrored queues."))
}

@Test("members are added, removed and made leader by forms, of quorum queues only and not in a read-only console")
func replicaForms() throws {
    var state = try console(panel: .queues) { $0.queues.value?.items[0].members = ["warren1", "warren2"] }
    let row = try #require(state.queues.rows.firstIndex { $0.ref.name == "orders.eu" })
    _ = state.press([Key](repeating: "j", count: row) + [.enter])
    let id = QueueID(vhost: "/", name: "orders.eu")
    #expect(state.press(["+", .tab, .tab, .enter]) == [.perform(.addReplica(id, node: "warren3"))])
    #expect(state.press(["_", .tab, .tab, .enter]) == [.perform(.removeReplica(id, node: "warren1"))])
    #expect(state.press(["L", .tab, .tab, .enter]) == [.perform(.transferLeader(id, to: "warren1"))])
    var mail = try console(panel: .queues)
    let other = try #require(mail.queues.rows.firstIndex { $0.ref.name == "mail" })
    #expect(
        mail.press([Key](repeating: "j", count: other) + [.enter, "L"]).allSatisfy {
            if case .perform = $0 { false } else { true }
        })
    #expect(mail.status?.text == "move leader: only the members of a quorum queue can be changed here")

    // The same queue and the same keys as at first, in a read-only console.
    var readOnly = try console(panel: .queues, isReadOnly: true) {
        $0.queues.value?.items[0].members = ["warren1", "warren2"]
    }
    _ = readOnly.press([Key](repeating: "j", count: row) + [.enter])
    #expect(readOnly.queues.opened?.id == id)
    let actions: [(key: Key, label: String)] = [("+", "add member"), ("_", "remove member"), ("L", "move leader")]
    for (key, label) in actions {
        let effects = readOnly.press([key])
        #expect(effects.allSatisfy { if case .perform = $0 { false } else { true } })
        #expect(readOnly.dialog == nil)
        #expect(readOnly.status?.text == "\(label): this console is read-only (--read-only)")
    }
}

@Test("a member is removed only if a majority of the others is up, and the one that is down is offered first")
func removableMembers() throws {
    var state = try console(panel: .queues) { $0.queues.value?.items[0].online = ["warren1", "warren2"] }
    let row = try #require(state.queues.rows.firstIndex { $0.ref.name == "orders.eu" })
    _ = state.press([Key](repeating: "j", count: row) + [.enter, "_"])
    guard let form = state.dialog as? Form, case .choice(let nodes, 0) = form.fields[0].value else {
        Issue.record("no form")
        return
    }
    #expect(nodes == ["warren3"])

    // All members are up when the form opens, and one fails before it is sent.
    state = try console(panel: .queues)
    _ = state.press([Key](repeating: "j", count: row) + [.enter, "_"])
    var later = state.monitor
    later.clusterLog.cluster.nodes[2].state = .crashed
    _ = state.update(.monitor(later), at: state.now)
    #expect(!state.press([.tab, .tab, .enter]).contains { if case .perform = $0 { true } else { false } })
    #expect(state.status?.text == "remove member: warren1 must stay, too few other members are up")
}

@Test("the leaders of quorum queues are spread behind a question that says who leads how many")
func spreadLeaders() throws {
    var state = try console(panel: .nodes)
    guard case .reread(let ticket, .rebalance)? = state.press(["B"]).first else {
        Issue.record("nothing was read")
        return
    }
    let queues = FailoverFixture.infos
    let reading = ClusterSnapshot(queues: queues, queueCount: queues.count, nodes: state.monitor.cluster.nodes)
    _ = state.update(.reread(ticket, .success(.rebalancing(reading))), at: state.now)
    let text = state.lines.joined(separator: "\n")
    #expect(text.contains("Spread leaders?"))
    #expect(text.contains("Leaders of quorum queues: warren1"))
    #expect(state.press([.enter]).isEmpty, "the focus is on Cancel")
}

@Test("leaders are not spread where RabbitMQ would move mirrored queues too and may lose their messages")
func spreadMirrored() async throws {
    let mirroring = Fixture.policies[0]
    for (version, policies, isRefused) in [
        ("3.13.7", [mirroring], true), ("3.13.7", [], false), ("4.0.5", [mirroring], false),
    ] as [(String, [PolicyInfo], Bool)] {
        var state = try Fixture.console(panel: .nodes)
        guard case .reread(let ticket, let consoleOrder)? = state.press(["B"]).first else {
            Issue.record("nothing was read")
            return
        }
        let read = await consoleOrder.order.readConsequences(
            PlanSource(FixtureEndpoint(version: version, policyList: policies)))
        _ = state.update(.reread(ticket, read), at: state.now)
        #expect(state.dialogText.contains("rabbitmq-queues rebalance quorum") == isRefused)
        #expect(state.press([.tab, .enter]).contains(.perform(.rebalance)) != isRefused)
    }
}

@Test("if the broker gives no figures of its nodes, their alarms are unknown")
func unknownAlarms() throws {
    let monitor = Fixture.monitor { monitor in
        monitor.nodes.value = Fixture.nodes.map { node in
            var bare = NodeInfo(name: node.name)
            bare.running = true
            return bare
        }
    }
    let state = try Fixture.console(monitor: monitor, panel: .nodes)
    #expect(state.lines[0].contains("nodes 3/3") && state.lines[0].contains("incomplete"))
    #expect(state.lines.contains { $0.contains("rabbit@mq-1: up; the broker has reported no statistics.") })
}

@Test("on a broker that records nothing the panel shows leaders, the worst queue first, and no confirms")
func polledCluster() throws {
    var state = try Fixture.console(panel: .failover)
    for (second, leader) in [(61, "rabbit@mq-1"), (62, nil), (63, nil), (64, "rabbit@mq-3")] as [(Int, String?)] {
        var next = state.monitor
        next.time = .seconds(second)
        var timeline = ClusterTimeline(now: Milliseconds(second) * 1_000, wallClock: Double(second))
        timeline.nodes = Fixture.nodes.map { .init(name: $0.name, state: .running) }
        timeline.queues = [
            .init(vhost: "/", name: "invoices", type: "quorum", leader: leader, members: Fixture.nodes.map(\.name)),
            .init(vhost: "/", name: "mail", type: "classic", leader: second < 62 ? "rabbit@mq-1" : nil),
            .init(vhost: "/", name: "audit.tx", type: "classic", leader: "rabbit@mq-2"),
        ]
        let lost = ClusterTimeline.Event(
            at: 62_000, notBefore: 60_900, kind: .leaderLost, node: "rabbit@mq-1", vhost: "/", queue: "invoices")
        let found = ClusterTimeline.Event(
            at: 64_000, notBefore: 62_900, kind: .leaderElected, node: "rabbit@mq-3", vhost: "/", queue: "invoices")
        timeline.events = [lost, found].filter { $0.at <= timeline.now }
        next.clusterLog.merge(timeline, isPolled: true)
        next.clusterLog.precision = 1_000
        next.watched = ["invoices", "mail", "audit.tx"].map { QueueID(vhost: "/", name: $0) }
        _ = state.update(.monitor(next), at: next.time)
    }
    let text = state.picture(columns: 90).joined(separator: "\n")
    #expect(text.contains("invoices lost its leader between 00:01:00 and 00:01:02 ─"))
    #expect(text.contains("Messages in and out") && text.contains("NO LEADER    NO DELIVERY"))
    let statuses = text.matches(of: /out .*?(\S+ s|down|none) +(\w+) │/).map { "\($0.1), \($0.2)" }
    #expect(
        statuses == ["down, down", "0.9–3.1 s, unknown", "none, unknown"], "without counters, nothing is called moving")
    #expect(text.contains("+2.0s invoices        rabbit@mq-3 elected"))
}

@Test("a probe is started only by a person, after a question, where nothing records confirms and an address is known")
func probe() throws {
    var settings = ConsoleSettings(themes: try ThemeLibrary(wanted: nil, environment: [:]))
    let probeName = QueueID(vhost: "/", name: "warren.probe.x")
    func console(_ probeName: String?, _ monitor: MonitorState) -> ConsoleState {
        settings.probeName = probeName
        var state = ConsoleState(
            settings: settings, monitor: monitor, size: Size(columns: 80, rows: 24), panel: .failover)
        _ = state.update(.tick, at: .seconds(60))
        return state
    }
    var without = console(nil, Fixture.monitor())
    #expect(without.press(["P"]).isEmpty && without.status?.text.contains("no AMQP address is known") == true)
    var recorded = console("warren.probe.x", FailoverFixture.monitor(now: 9_750))
    #expect(recorded.press(["P"]).isEmpty && recorded.status?.text.contains("records confirms itself") == true)
    var state = console("warren.probe.x", Fixture.monitor())
    #expect(state.lines.contains { $0.contains("Messages in and out; P probes confirms") })
    guard case .reread(let ticket, .startProbe(probeName))? = state.press(["P"]).first else {
        Issue.record("nothing was asked")
        return
    }
    _ = state.update(.reread(ticket, .success(.startingProbe)), at: state.now)
    #expect(state.lines.contains { $0.contains("Declares a quorum queue through each listed node") })
    #expect(state.press([.tab, .enter]) == [.perform(.startProbe(probeName))])
    var running = Fixture.monitor()
    running.probe = ProbeReading(probeName, at: 60_000)
    _ = state.update(.monitor(running), at: state.now)
    #expect(state.lines[23].contains("P stop probe"))
    guard case .reread(_, .stopProbe(probeName))? = state.press(["P"]).first else {
        Issue.record("it is not asked to stop")
        return
    }
}
