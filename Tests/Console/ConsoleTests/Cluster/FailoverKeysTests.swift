import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenCluster
@testable import WarrenClusterPanels
@testable import WarrenConsoleApp
@testable import WarrenDiagnosis
@testable import WarrenMonitor

/// The monitor's state at a time, added to the console's recording.
private func answer(_ now: Milliseconds, _ state: ConsoleState, _ change: (inout ClusterTimeline) -> Void = { _ in })
    -> MonitorState
{
    var next = FailoverFixture.monitor(now: now)
    next.clusterLog = state.monitor.clusterLog
    var timeline = FailoverFixture.answer(now: now)
    change(&timeline)
    next.clusterLog.merge(timeline)
    return next
}

private func type(_ text: String, in state: inout ConsoleState) -> [Effect] {
    state.press(text.map(Key.character) + [.enter])
}

/// Lets the console see the cluster at a time, with warren2 restarted at another. `mail` has no publisher.
private func watch(_ state: inout ConsoleState, at now: Milliseconds, restart: Milliseconds) {
    let next = answer(now, state) { timeline in
        timeline.queues[2].confirms = timeline.queues[2].confirms.map { _ in 0 }
        guard now > restart + 200 else { return }
        let offset = restart - FailoverFixture.incident
        timeline.events += [
            FailoverFixture.event(offset, .nodeUp, "warren2", by: true),
            FailoverFixture.event(offset + 100, .nodeServing, "warren2"),
            FailoverFixture.event(offset + 100, .available, "warren2", queue: "mail"),
        ]
        timeline.nodes[1].state = .running
        timeline.queues[2].leader = "warren2"
        timeline.queues[2].online = ["warren2"]
    }
    _ = state.update(.monitor(next), at: next.time)
}

@Test("the picture stays at the failure, goes on with the figures, and z leads to the present and pauses there")
func freezing() throws {
    var state = try FailoverFixture.console(now: 10_250)
    #expect(state.failover.frozen == nil && state.pictured("mail").hasSuffix("108 ms… │"))
    state = try FailoverFixture.console(now: 12_000)
    let next = answer(13_000, state)
    _ = state.update(.monitor(next), at: next.time)
    #expect(
        state.pictured("mail").hasSuffix("down 2.9 s… │") && state.pictured("follows").contains("─ z live"))
    #expect(!state.isPictureLive && !state.freshness.isFrozen, "the header stays live")
    #expect(state.press(["z"]).isEmpty && state.isPictureLive)
    _ = state.press(["z"])
    #expect(state.pictured("follows").contains("paused; z live"))
}

@Test("an incident stays on the screen until the user leaves it")
func holding() throws {
    var state = try FailoverFixture.console(now: 12_000)
    _ = state.press(["2"])
    watch(&state, at: 50_000, restart: .infinity)
    _ = state.press(["7"])
    watch(&state, at: 79_000, restart: .infinity)
    watch(&state, at: 105_000, restart: .infinity)
    #expect(!state.isPictureLive)
    _ = state.press(["z"])
    #expect(state.isPictureLive && state.pictured("mail").contains(String(repeating: "×", count: 40)))
}

@Test(
    "the picture follows the restart, and a queue without publishers that was down has the first row, in red",
    arguments: [(Milliseconds(16_000), "6.10 s", "5.96 s"), (50_000, "40.1 s", "40.0 s"), (65_000, "55.1 s", "55.0 s")])
func followsRestart(restart: Milliseconds, back: String, down: String) throws {
    var state = try FailoverFixture.console(now: 9_500)
    state.monitor.clusterLog = ClusterLog()
    for now in [9_750, 12_000, restart - 500, restart + 3_000] { watch(&state, at: now, restart: restart) }
    let lines = state.picture()
    #expect(lines[0].contains("back after \(back)"))
    #expect(lines[3].contains(/×\+*▒+ +follower/), "\(lines[3])")
    #expect(lines[6].hasPrefix("│ mail") && lines[6].contains("×××▁▁") && lines[6].hasSuffix("down \(down) │"))
    #expect(lines[1].contains("repair") == (restart > 60_000))
}

@Test("another loss makes a picture move again that froze by itself, not one that a person froze")
func secondLoss() throws {
    for byHand in [false, true] {
        var state = try FailoverFixture.console(now: 12_000)
        if byHand { _ = state.press(["z", "z"]) }
        let next = answer(14_000, state) {
            $0.events.append(FailoverFixture.event(3_900, .nodeDown, "warren3", by: true))
        }
        _ = state.update(.monitor(next), at: next.time)
        #expect((state.failover.frozen == nil) == !byHand)
        if !byHand { #expect(state.picture()[0].contains(" warren3 went down 11:02:17.900 on purpose")) }
    }
}

@Test("comma and period go through the recording by half a width, and say where it ends")
func stepping() throws {
    var state = try FailoverFixture.console()
    let start = state.failoverTimeline(state.size).window
    _ = state.press([","])
    #expect(state.failoverTimeline(state.size).window.start == start.start - start.cell * Double(start.count / 2))
    _ = state.press(["."])
    #expect(state.failoverTimeline(state.size).window == start)
    for _ in 0..<200 { _ = state.press([","]) }
    #expect(state.status?.text == "No older data")
    for _ in 0..<400 { _ = state.press(["."]) }
    #expect(state.status?.text == "Already live")
}

@Test("space watches a queue or watches it no more, at most ten")
func watching() throws {
    var state = try FailoverFixture.console()
    let three = ["orders.eu", "payments", "mail"].map { QueueID(vhost: "/", name: $0) }
    #expect(state.lines[23].contains("space stop watching"))
    #expect(state.press([" "]) == [.monitor(.watch([three[1], three[2]]))])
    _ = state.press(["G"])
    #expect(state.lines[23].contains("space watch queue"))
    #expect(state.lines.contains { $0.hasPrefix("│>amq.") && $0.contains("not watched") })
    #expect(state.press([" "]) == [.monitor(.watch(three + [QueueID(vhost: "/", name: Fixture.names[7])]))])
    var full = state.monitor
    full.watched = (0..<10).map { QueueID(vhost: "/", name: "q\($0)") }
    _ = state.update(.monitor(full), at: state.now)
    // A queue that was not added by hand gives way to the new one.
    #expect(state.press([" "]) != [])
    full.watchedByUser = Set(full.watched)
    _ = state.update(.monitor(full), at: state.now)
    #expect(state.press([" "]).isEmpty)
    #expect(state.status?.text == "watch: at most 10 queues; unwatch one first")
}

@Test("the selected queue is the one that the lanes are about, and Enter opens it")
func focus() throws {
    var state = try FailoverFixture.console()
    _ = state.press(["k"])
    #expect(state.picture()[3].contains("███×") && state.picture()[2].contains("────"))
    let effects = state.press([.enter])
    #expect(
        state.keyScope == .detail(.queues)
            && effects.contains(.monitor(.open(.queue(QueueID(vhost: "/", name: "mail"))))))
    _ = state.press([.escape])
    #expect(state.keyScope == .panel(.failover))
}

@Test("tab leads to what happened; Enter there opens what it is about, or shows the loss")
func events() throws {
    var state = try FailoverFixture.console()
    _ = state.press([.tab, "j"])
    #expect(state.pictured("leader lost").hasPrefix("│>"))
    _ = state.press([.enter])
    #expect(state.keyScope == .detail(.queues) && state.queues.opened?.name == "orders.eu")
    state = try FailoverFixture.console()
    _ = state.press([.tab, .enter])
    #expect(state.status?.text.hasPrefix("Showing this failure") == true)
}

@Test("up to now what happened last is on top, and the selected event stays selected when another comes")
func newestFirst() throws {
    var state = try FailoverFixture.console()
    _ = state.press(["z", .tab, "j"])
    func row(_ text: String) -> Int? { state.picture().lastIndex { $0.contains(text) } }
    let last = try #require(row("stored only on warren2"))
    let first = try #require(row("process died"))
    #expect(last < first && row("│>") == last + 1 && row("warren3 promoted") == last + 1)
    let next = answer(18_000, state) { $0.events.append(FailoverFixture.event(7_900, .nodeUp, "warren2", by: true)) }
    _ = state.update(.monitor(next), at: next.time)
    #expect(row("starts") == last && row("│>") == last + 2 && row("warren3 promoted") == last + 2)
}

@Test("of a loss with more events than fit the beginning and the end are shown, and all of them one by one")
func manyEvents() throws {
    var state = try FailoverFixture.console()
    let next = answer(19_000, state) {
        $0.events.append(FailoverFixture.event(7_900, .nodeUp, "warren2", by: true))
        $0.events.append(FailoverFixture.event(8_200, .nodeServing, "warren2"))
        $0.events.append(FailoverFixture.event(8_300, .available, "warren2", queue: "mail"))
    }
    _ = state.update(.monitor(next), at: next.time)
    var lines = state.picture()
    #expect(lines[13].contains("process died") && lines[14].contains("leader lost") && lines[15].contains("… 4 more"))
    #expect(lines[17].contains("is back in service") && lines[18].contains("back on warren2"))
    _ = state.press([.tab, "G"])
    lines = state.picture()
    #expect(lines[18].hasPrefix("│>") && lines[18].contains("back on warren2"))
}

// MARK: Faults

@Test("f opens the menu on the node that leads, a key chooses, and nothing happens without Tab Enter")
func faultMenu() throws {
    var state = try FailoverFixture.console(now: 9_750)
    var effects = state.press(["f"])
    #expect(state.lines.contains { $0.contains("Fault: ‹ warren2 ›") })
    #expect(state.press([.right]).isEmpty)
    #expect(state.lines.contains { $0.contains("Fault: ‹ warren3 ›") })
    #expect(state.press([.left]).isEmpty)
    effects = state.press(["c"])
    guard case .reread(let ticket, let consoleOrder)? = effects.first else {
        Issue.record("nothing was read: \(effects)")
        return
    }
    #expect(consoleOrder == .inject(.node("warren2", .crash)))
    let reading = FailoverFixture.cluster(state)
    _ = state.update(.reread(ticket, .success(.injecting(.node("warren2", .crash), reading))), at: state.now)
    let text = state.lines.joined(separator: "\n")
    #expect(text.contains("Crash node?"))
    #expect(text.contains("orders.eu, payments lose their leaders; other members take over."))
    #expect(text.contains("mail has no replica and is unavailable until the node is back."))
    #expect(state.press([.enter]).isEmpty, "the focus is on Cancel")
    #expect(state.dialog == nil)
    effects = state.press(["f", "c"])
    guard case .reread(let second, _)? = effects.first else { return }
    _ = state.update(.reread(second, .success(.injecting(.node("warren2", .crash), reading))), at: state.now)
    #expect(state.press([.tab, .enter]) == [.perform(.inject(.node("warren2", .crash)))])
}

@Test("f opens no menu while no node is known, and says so")
func faultWithoutNodes() throws {
    var state = try FailoverFixture.console(now: 9_500) { monitor in
        monitor.clusterLog = ClusterLog()
        monitor.nodes.value = nil
        monitor.faults.value = nil
        monitor.timeline.value = nil
    }
    _ = state.press(["f"])
    #expect(state.dialog == nil)
    #expect(state.status?.text == "fault: no node is known yet")
}

@Test(
    "whoever slows or cuts a link is told what clients will notice",
    arguments: [
        ("5", .slow, "Confirms that need both nodes take 50 ms longer each way."),
        ("1", .cut, "Clients on either node may be unable to reach"),
    ] as [(Key, LinkFault, String)])
func faultyLink(key: Key, kind: LinkFault, sentence: String) throws {
    var state = try FailoverFixture.console(now: 9_750)
    let fault = Fault.link("warren1", "warren2", kind)
    guard case .reread(let ticket, .inject(fault))? = state.press(["f", .left, key]).first else {
        Issue.record("nothing was read")
        return
    }
    let reading = FailoverFixture.cluster(state)
    _ = state.update(.reread(ticket, .success(.injecting(fault, reading))), at: state.now)
    let text = state.lines.joined(separator: "\n")
    #expect(text.contains("No queue stops and none loses its leader."))
    #expect(text.contains(sentence))
    #expect(state.press([.tab, .enter]) == [.perform(.inject(fault))])
}

@Test("keys that follow f within a moment hit the node that was meant, and nothing without Tab Enter")
func quickFault() throws {
    var state = try FailoverFixture.console(now: 9_750, panel: .nodes)
    _ = state.press(["j"])
    let effects = state.press(["f", "c", .tab, .enter], every: .milliseconds(50))
    let read = effects.compactMap { if case .reread(_, let consoleOrder) = $0 { consoleOrder } else { nil } }
    #expect(read == [.inject(.node("warren2", .crash))])
    guard let confirmation = state.dialog as? ConfirmDialog else {
        Issue.record("the question is gone")
        return
    }
    #expect(confirmation.consoleOrder.target.name == "warren2" && confirmation.focus == .confirm)
}

@Test("what the menu of faults cannot do now says why")
func barredChoice() throws {
    var state = try FailoverFixture.console(now: 9_750)
    #expect(state.press(["f", "u"]).isEmpty)
    #expect(state.status?.text == "resume warren2: not now, it is not paused")
}

@Test("r restarts what is down, and says so where nothing is")
func restartKey() throws {
    var state = try FailoverFixture.console()
    let effects = state.press(["r"])
    guard case .reread(_, let consoleOrder)? = effects.first else {
        Issue.record("nothing was read")
        return
    }
    #expect(consoleOrder == .inject(.node("warren2", .restart)))
    var calm = try FailoverFixture.console(now: 9_750)
    #expect(calm.press(["r"]).isEmpty)
    #expect(calm.status?.text == "restart: all nodes are up and all links work")
    var cut = try FailoverFixture.console(now: 9_750) { $0.faults.value?.links[2].isCut = true }
    guard case .reread(_, let heal)? = cut.press(["r"]).first else {
        Issue.record("nothing was read")
        return
    }
    #expect(heal == .inject(.node("warren2", .heal)))
}

@Test("a read-only console injects nothing, by key or command, nor does one whose endpoint cannot")
func barredFaults() throws {
    var state = try FailoverFixture.console(isReadOnly: true)
    #expect(state.press(["f", "r"]).isEmpty && state.dialog == nil)
    #expect(state.status?.text.contains("read-only") == true)
    _ = type(":fault crash warren1", in: &state)
    #expect(state.dialog == nil && state.status?.text.contains("read-only") == true)
    #expect(!state.lines[23].contains("fault"))
    var other = try Fixture.console(panel: .failover)
    _ = other.press(["f"])
    #expect(other.status?.text.contains("only Warren's own cluster supports faults") == true)
    #expect(!other.lines[23].contains("fault"))
}

@Test("a fault can be typed in any panel, completed by tab", arguments: [PanelID.failover, .overview])
func faultCommand(panel: PanelID) throws {
    var state = try FailoverFixture.console(now: 9_750)
    _ = state.show(panel) + state.update(.tick, at: state.now)
    guard case .reread(_, let consoleOrder)? = type(":fault crash warren2", in: &state).first else {
        Issue.record("nothing was read")
        return
    }
    #expect(consoleOrder == .inject(.node("warren2", .crash)))
    #expect(try Command.parse("fault cut warren1 warren3") == .fault(.link("warren1", "warren3", .cut)))
    for wrong in ["fault explode warren1", "fault cut warren1", "fault cut warren1 warren1", "fault crash"] {
        #expect(throws: CommandError.self) { _ = try Command.parse(wrong) }
    }
    let candidates = CommandCandidates(nodes: ["warren1", "warren2"])
    #expect(candidates.completions(of: "fault cr") == ["fault crash"])
    #expect(candidates.completions(of: "fault crash w") == ["fault crash warren1", "fault crash warren2"])
    #expect(candidates.completions(of: "fault cut warren1 ") == ["fault cut warren1 warren2"])
}

@Test("while a fault is chosen the timeline is asked for, and no longer once it is not")
func timelineBeforeFault() throws {
    var state = try FailoverFixture.console(now: 9_750, panel: .nodes)
    #expect(state.press(["f"]).contains(.monitor(.show(PanelID.nodes.resources.union([.timeline])))))
    #expect(state.press([.escape]).contains(.monitor(.show(PanelID.nodes.resources))))
}

@Test("the panel opens with the key that confirms a fault, and then never by itself")
func opensAfterFault() throws {
    var state = try FailoverFixture.console(now: 9_750, panel: .nodes)
    guard case .reread(let ticket, _)? = state.press(["j", "f", "c"]).last else {
        Issue.record("nothing was read")
        return
    }
    _ = state.update(
        .reread(ticket, .success(.injecting(.node("warren2", .crash), FailoverFixture.cluster(state)))), at: state.now)
    let effects = state.press([.tab, .enter])
    #expect(state.panel == .failover && effects.contains(.monitor(.show(PanelID.failover.resources))))
    _ = state.press(["2"])
    let next = answer(10_250, state)
    _ = state.update(.monitor(next), at: next.time)
    _ = state.update(.performed(.inject(.node("warren2", .crash)), .success(.accepted)), at: next.time)
    #expect(state.panel == .queues, "a person who has gone on is left there")
    _ = state.press(["7"])
    #expect(state.picture()[0].contains(" warren2 crashed 11:02:14.000 by you"))
}

@Test("a loss that nobody caused here is told of in a line, which becomes more exact and goes with the panel")
func lossStatus() throws {
    var state = try FailoverFixture.console(now: 9_750, panel: .queues)
    state[FailoverPanel.self].faultedNodes = []
    _ = state.press(["s"])
    func see(_ now: Milliseconds) {
        let next = answer(now, state)
        _ = state.update(.monitor(next), at: next.time)
    }
    see(10_001)
    #expect(state.panel == .queues && state.lines[22] == " ! warren2 crashed: press 7")
    see(10_250)
    #expect(state.lines[22] == " ! orders.eu lost its leader: press 7")
    _ = state.press([.escape, "T"])
    see(10_500)
    #expect(state.lines[22] == " · theme light", "it is said once")
    _ = state.press(["7"])
    #expect(state.picture()[0].contains(" warren2 crashed 11:02:14.000 on purpose"))
}

@Test("the line of a loss counts only the watched queues, so it says \"at least\"")
func lossLineOfSeveral() throws {
    var state = try FailoverFixture.console(now: 9_750, panel: .queues)
    var next = state.monitor
    var timeline = FailoverFixture.answer(now: 10_250)
    timeline.events.append(FailoverFixture.event(3, .leaderLost, "warren2", queue: "invoices"))
    next.clusterLog.merge(timeline)
    _ = state.update(.monitor(next), at: next.time)
    #expect(state.lines[22] == " ! orders.eu and at least 1 other queue lost their leaders: press 7")
}

@Test("the menu of a node that is down begins at what can be done to it")
func faultMenuOfDeadNode() throws {
    var state = try FailoverFixture.console()
    _ = state.press(["f"])
    #expect(state.lines.contains { $0.contains("Fault: ‹ warren2 ›  crashed") })
    guard case .reread(_, let consoleOrder)? = state.press([.enter]).first else {
        Issue.record("nothing was asked")
        return
    }
    #expect(consoleOrder == .inject(.node("warren2", .restart)))
}

@Test("a panel that is opened shows at once what came while another was open")
func panelIsFresh() throws {
    var state = try FailoverFixture.console()
    _ = state.press(["6"])
    #expect(state.lines.contains { $0.dropFirst().hasPrefix("warren2 ") && $0.contains("crashed") })
}
