import Testing
import WarrenAdminPanels
import WarrenChanges
import WarrenClientPanels
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenClusterPanels
@testable import WarrenConsoleApp
@testable import WarrenDiagnosis
@testable import WarrenMonitor
@testable import WarrenOverviewPanels
@testable import WarrenQueuePanels
@testable import WarrenRecording

/// One check for each action, by its first key or else its command, in the first place it applies. An action without a
/// check fails.
struct ActionCheck {
    let action: Action
    var state: ConsoleState
    let keys: [Key]

    init(_ action: Action) throws {
        self.action = action
        keys = action.defaultKeys.first.map { [$0] } ?? ":\(action.name)".map(Key.character) + [.enter]
        state = try Fixture.console(columns: 120, rows: 40, monitor: Fixture.objects())
        // The overview offers the actions of other panels too, but only on some of its rows.
        let own = action.places.first { $0 != .panel(.overview) } ?? .panel(.overview)

        go(to: action.places.contains(.panel(.queues)) ? .panel(.queues) : own)
    }

    private mutating func go(to place: KeyScope) {
        switch place {
        case .panel(let panel): _ = state.show(panel)
        case .detail(let panel): _ = state.show(panel) + state.press([.enter])
        }
        _ = state.update(.tick, at: state.now)
        #expect(state.keyScope == place)
    }

    /// Presses the key and returns the effects.
    mutating func press(after keys: [Key] = []) -> [Effect] {
        _ = state.press(keys)
        return state.press(self.keys)
    }

    mutating func check() throws {
        switch action {
        case _ where PanelID.allCases.contains { action == .show($0) }:
            let effects = press(after: [action == .show(.queues) ? "1" : "2"])
            #expect(effects.contains(.monitor(.show(state.panel.resources))) && action == .show(state.panel))
        case .up: checkRow(after: ["j", "j"], is: 1)
        case .down: checkRow(after: [], is: 1)
        case .pageUp: checkRow(after: ["G"], is: 0)
        case .pageDown, .last: checkRow(after: [], is: state.queues.rows.count - 1)
        case .first: checkRow(after: ["G"], is: 0)
        case .columnsLeft, .columnsRight, .allColumns: checkColumns()
        case .open, .back, .nextPane, .previousPane, .lastView, .tree: checkOpening()
        case .filter, .sortMenu, .command, .help, .actions, .panels, .pickVhost: checkDialog()
        case .chooseColumns:
            _ = press()
            #expect(state.dialog is ColumnMenu)
        case .problemsOnly:
            _ = press()
            #expect(state.queues.rows.count < Fixture.names.count && state.queues.rows.allSatisfy(\.isProblem))
        case .sortLeft, .sortRight, .sortInvert: checkSorting()
        case .allVhosts:
            state.pageRequest.vhost = "/"
            #expect(press().contains { if case .monitor(.list(let page)) = $0 { page.vhost == nil } else { false } })
        case .declareQueue, .declareExchange, .bind, .publish, .browse, .move, .setPolicy, .editPolicy: checkForm()
        case .purgeQueue, .deleteQueue, .deleteExchange, .closeConnection, .clearPolicy, .convert: checkConfirmation()
        case _ where Self.administration[action] != nil: try checkAdministration()
        case .tail, .tailQueue, .readStream, .filterMessages, .bodyFormat, .previousMessage, .nextMessage,
            .changeReading,
            .readAgain:
            try checkReading()
        case .switchToGroups, .groupBy, .markMessage, .markMessages, .moveMessages, .dropMessages, .saveMessages,
            .editMessage,
            .copyBody, .copies:
            try checkBrowsing()
        case .fix, .showDrill, .runDrill, .runAllDrills, .runDrillHere: checkReliability()
        case .editQueue:
            _ = press()
            #expect(state.status?.text == "reading the settings of invoices …")
        case .unbind:
            _ = press()
            #expect(state.status?.text.hasPrefix("unbind: choose a binding") == true)
        case .undo:
            _ = press()
            #expect(state.status?.text == "undo: nothing to undo; U lists the safety copies")
        case .restartShovel, .restartLink, .fixForUpgrade: checkPlugins()
        case .upgradeTarget:
            _ = press()
            #expect(state.flowingText.contains("takes 2 steps: 3.13 → 4.2 → 4.3."))
        case .faster: #expect(press().isEmpty && state.status?.text == "faster: only in warren replay")
        case .savePast:
            _ = state.update(.monitor(state.monitor), at: state.now)
            #expect(press().contains { if case .save(let saved) = $0 { saved.past.moments.count == 1 } else { false } })
        case .mark, .markRange, .markAll, .invertMarks: checkMarks()
        case .faultMenu, .restartNode, .watch, .probe, .addReplica, .removeReplica, .transferLeader,
            .rebalance:
            checkCluster()
        case .nextBox, .previousBox:
            _ = press()
            #expect(OverviewPanel.focus(state) == (action == .nextBox ? .queues : .unacked))
        case .chartSpan:
            _ = press()
            #expect(state.chartSpan == .tenMinutes)
        case .admit: checkAdmission()
        case .mute:
            _ = state.press(["1", "j", "i", .enter])
            #expect(state.verdict.muted.map(\.problem.subject.name) == ["payments"])
        case .pause: #expect(press() == [.monitor(.pause(true))])
        case .refresh: #expect(press() == [.monitor(.refresh)])
        case .interval: #expect(press() == [.monitor(.setInterval(.seconds(2)))])
        case .past, .future: checkTime()
        case .follow:
            _ = press()
            #expect(state.queues.window.keepsRowInPlace)
        case .copy: #expect(press() == [.copy("invoices")])
        case .export: #expect(press() == [.export(TableExport(state.queues))])
        case .nextTheme:
            let before = state.theme.name
            _ = press()
            #expect(state.theme.name != before)
        case .stopMove:
            _ = press()
            #expect(state.status?.text == "stop: no move, tail or drill is running")
        case .switchEvents:
            _ = press()
            #expect(state.panel == .timeline)
        case .fold:
            _ = press()
            #expect(state.status?.text == "Every queue has its own row.")
        case .testRoute:
            _ = press()
            #expect(state.dialog is RouteTester)
        case .openFile:
            _ = press()
            #expect(state.form?.title == "Open a file of messages")
        case .takeAll, .restoreAll:
            state = try TailFixture.browser()
            _ = press()
            #expect(
                state.status?.text.contains(
                    action == .takeAll ? "messages that the browser has not read" : "no file is open") == true)
        case .addContext:
            _ = press()
            #expect((state.dialog as? Form)?.title == "Add a context")
        case _ where action.name == "built-ins":
            #expect(!state.shows("amq.topic"))
            _ = press()
            #expect(state.shows("amq.topic"))
        case .redraw: #expect(press() == [.redraw])
        case .suspend: #expect(press() == [.suspend])
        case .quit: #expect(press() == [.quit])
        default: Issue.record("no check for \(action.name)")
        }
    }

    private mutating func checkAdmission() {
        var refusals = Refusals()
        refusals.clients = [RefusedClient(.unknownVhost, signature: "vhost")]
        var diagnosis = Diagnosis()
        diagnosis.record(.refusals(refusals), at: 0)
        diagnosis.evaluate(at: 0)
        var monitor = state.monitor
        monitor.problems = diagnosis.log
        _ = state.update(.monitor(monitor), at: state.now)
        let expected = AnyRequest(base: AdmissionRequest(refusals.clients[0], from: .diagnosis))
        #expect(press(after: ["g"]) == [.request(expected)])
    }

    private mutating func checkRow(after keys: [Key], is row: Int) {
        _ = press(after: keys)
        #expect(state.queues.cursor == row)
    }

    private mutating func checkColumns() {
        _ = state.update(.resize(Size(columns: 80, rows: 24)), at: state.now)
        let before = state.lines[3]
        switch action {
        case .columnsLeft:
            _ = press(after: [.right, .right])
            #expect(state.queues.firstColumn > 0 && state.lines[3] != before)
        default:
            _ = press()
            #expect(state.lines[3] != before)
        }
    }

    private mutating func checkOpening() {
        switch action {
        case .open:
            #expect(press().contains(.monitor(.open(.queue(QueueID(vhost: "/", name: "invoices"))))))
            #expect(state.keyScope == .detail(.queues))
        case .back:
            _ = press(after: [.enter])
            #expect(state.keyScope == .panel(.queues))
        case .nextPane, .previousPane:
            _ = press()
            #expect(state.queuePane == (action == .nextPane ? .bindings : QueuePane.allCases.last))
        case .lastView:
            _ = press(after: ["3"])
            #expect(state.panel == .queues)
        default:
            #expect(press().contains(.monitor(.open(.topology(vhost: nil)))))
            #expect(state[.exchanges].opened == .tree(from: nil))
        }
    }

    private mutating func checkDialog() {
        _ = press()
        let isOpen =
            switch action {
            case .filter: state.dialog is FilterPrompt
            case .command: state.dialog is CommandPrompt
            case .help: state.dialog is HelpScreen
            case .sortMenu: (state.dialog as? ChoiceMenu)?.title == "Sort by"
            case .pickVhost: (state.dialog as? ChoiceMenu)?.title == "Vhost"
            default: state.dialog is ActionMenu
            }
        #expect(isOpen, "\(action)")
    }

    private mutating func checkSorting() {
        let sorts: [QueuePageRequest] = press().compactMap {
            if case .monitor(.list(let page)) = $0 { page } else { nil }
        }
        switch action {
        case .sortLeft: #expect(sorts.last?.sort == .type)
        case .sortRight: #expect(sorts.isEmpty && state.lines[3].contains("TREND▼"))
        default: #expect(sorts.last?.sort == .messagesReady && sorts.last?.descending == false)
        }
    }

    private mutating func checkForm() {
        #expect(!press().contains { if case .perform = $0 { true } else { false } })
        guard let form = state.dialog as? Form else {
            Issue.record("no form for \(action)")
            return
        }
        let words: [Action: String] = [
            .declareQueue: "Declare a queue", .declareExchange: "Declare an exchange", .bind: "Bind invoices",
            .publish: "Publish to the default exchange", .browse: "Browse the messages of invoices",
            .move: "Move messages of invoices", .setPolicy: "Set a policy", .editPolicy: "Set policy mirrored",
        ]
        #expect(form.title == words[action])
    }

    private mutating func checkConfirmation() {
        var consoleOrder: ConsoleOrder?
        let selecting: [Key] =
            switch action {
            // The first exchange is the default exchange, which cannot be deleted.
            case .deleteExchange: ["j"]
            case .closeConnection: ["j"]
            case .convert: ["g", "j", "j", "j"]
            default: []
            }
        for case .reread(_, let read) in press(after: selecting) { consoleOrder = read }
        let queue = QueueID(vhost: "/", name: "invoices")
        switch action {
        case .convert:
            #expect(
                consoleOrder
                    == .convert(Conversion.order(for: QueueID(vhost: "/", name: "payments"), safetyCopies: nil)))
        case .purgeQueue: #expect(consoleOrder == .purgeQueue(queue))
        case .deleteQueue: #expect(consoleOrder == .deleteQueue(queue, ifEmpty: false, ifUnused: false))
        case .deleteExchange: #expect(consoleOrder == .deleteExchange(ObjectID(vhost: "/", name: "audit")))
        case .clearPolicy: #expect(consoleOrder == .clearPolicy(ObjectID(vhost: "/", name: "mirrored")))
        default: #expect(consoleOrder == .closeConnection(Fixture.peer, of: "order-taker", reason: "closed by hand"))
        }
        guard state.dialog is ConfirmDialog else {
            Issue.record("no confirmation for \(action)")
            return
        }
    }

    private mutating func checkCluster() {
        // This endpoint lacks these abilities, and the console must say so. The Failover panel's tests cover the rest.
        let effects = press()
        switch action {
        case .watch: #expect(effects == [.monitor(.watch([state.failover.target(state.monitor)].compactMap { $0 }))])
        case .faultMenu, .restartNode: #expect(state.status?.text.contains("only Warren's own cluster") == true)
        case .probe: #expect(state.status?.text.contains("no AMQP address is known") == true)
        case .rebalance: #expect(effects.contains { if case .reread(_, .rebalance) = $0 { true } else { false } })
        case .transferLeader: #expect(state.status?.text.contains("cannot move one leader over HTTP") == true)
        default: #expect(state.status?.text.contains("rabbitmq-queues grow and shrink") == true)
        }
    }

    private mutating func checkMarks() {
        switch action {
        case .mark:
            _ = press()
            #expect(state.queues.marks.map(\.name) == ["invoices"] && state.queues.cursor == 1)
        case .markRange:
            _ = press(after: [" ", "j"])
            #expect(state.queues.marks.count == 3)
        case .markAll:
            _ = press()
            #expect(state.queues.marks.count == Fixture.names.count)
        default:
            _ = press(after: [" "])
            #expect(state.queues.marks.count == Fixture.names.count - 1)
        }
    }

    private mutating func checkTime() {
        for step in 1...3 {
            let monitor = Fixture.objects {
                $0.overview.sampledAt = .seconds(60 + step); $0.time = .seconds(60 + step)
            }
            _ = state.update(.monitor(monitor), at: monitor.time)
        }
        _ = press(after: action == .past ? [] : [",", ","])
        #expect(state.past.shownTime == .seconds(62))
    }
}

@Test("every action does by its key what it is there for", arguments: Action.all)
private func everyAction(action: Action) throws {
    var check = try ActionCheck(action)
    try check.check()
}
