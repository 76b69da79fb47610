import WarrenChanges
import WarrenClientPanels
import WarrenCluster
import WarrenClusterPanels
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenRecording

/// Guides the user to the goal of a step, from any panel and any dialog.
extension Tour.Step {
    /// The step's goal in a few words, for the tour's line on the screen.
    func goal(_ state: ConsoleState) -> String {
        switch self {
        case .bind: "'activity' drops messages; bind a queue"
        case .purge: "\(Tour.full.name) is growing; purge it"
        case .free: "pay-2 is stuck; close its connection"
        case .sendBack: "browse the dead letters, send them back"
        case .crash: "crash a node and watch the failover"
        // A node's name is shown without its host, which follows the "@".
        case .restart: "bring \(state.liveMonitor.deadNode?.prefix { $0 != "@" } ?? "the node") back"
        }
    }

    /// The instruction for the user's next input, such as "press 2" or "wait".
    func nextMove(_ state: ConsoleState) -> String {
        // In the message browser, sending back takes two actions: marking the messages, and then moving them.
        let hasMarks = state.feed?.log.marks.isEmpty == false
        let browserAction: Action = hasMarks ? .moveMessages : .markMessages
        let action = isBrowsing(state) ? browserAction : self.action
        if let dialog = state.dialog {
            // Guide the user through the dialog only if it belongs to this step's action and object. Otherwise the tour
            // could lead them to confirm the wrong change.
            let isDialogOfStep = state.lastAction == action && isAimedAtTarget(state)
            return isDialogOfStep ? move(in: dialog) : "press esc"
        }
        // First tell the user to return to live data, and to close the message browser if this step does not need it.
        let showsLiveData = state.past.shownTime == nil && !state.monitor.isPaused
        if !showsLiveData { return press(.pause, state) }
        if state.panel == .messages, state.feed?.isActive == true, !isBrowsing(state) { return press(.back, state) }
        if isBusy(state) { return "wait" }
        // The node has been restarted, but the step is done only when it is serving again.
        if self == .restart, state.monitor.deadNode == nil { return "watch it catch up" }
        if state.tour?.awaitsEffect(of: action, at: state.now) == true { return "wait" }
        // Messages that the message browser holds can be neither moved nor purged, so stop the browser first.
        if state.panel != .messages, isTargetHeldByBrowser(state) { return press(.stopMove, state) }
        if isAimedAtTarget(state), state.refusal(of: action) == nil { return press(action, state) }
        return moveTowardsTarget(state)
    }

    private func press(_ action: Action, _ state: ConsoleState) -> String { "press \(state.keyName(of: action))" }

    /// Whether the user has to wait for messages that are being read, or for a change that is in progress.
    private func isBusy(_ state: ConsoleState) -> Bool {
        if isBrowsing(state) {
            // The browser is busy until it has read the messages and holds them.
            guard let hold = state.feed?.hold, !hold.isReading else { return true }
        }
        if state.status?.outcome == .pending || state[QueuesPanel.self].move != nil { return true }
        guard let feed = state.feed else { return false }
        return feed.isActive && feed.sendBack != nil
    }

    /// Leads the user to the step's object: opens its panel, selects its row, or removes whatever hides that row.
    private func moveTowardsTarget(_ state: ConsoleState) -> String {
        if state.keyScope != .panel(panel) { return press(.show(panel), state) }
        let list = state.list
        if let targetRow = row(state), !state.actsOnMarks {
            // The right row is selected already, so the action is not possible yet.
            if targetRow == list.cursor { return "wait" }
            return press(targetRow > list.cursor ? .down : .up, state)
        }
        // The action would apply to any marked rows instead, and a filter may hide the row. The back key clears both.
        if state.actsOnMarks || !list.filter.isEmpty || list.problemsOnly { return press(.back, state) }
        let isInAnotherRow = list.rows.contains { row in
            row.queueRow?.family?.members.contains { isTarget(.queue($0.id), state) } == true
        }
        if isInAnotherRow { return press(.fold, state) }
        // The row is either in another vhost, or has not been loaded yet.
        return state.pageRequest.vhost == nil ? "wait" : press(.allVhosts, state)
    }

    /// The action with which the user starts this step.
    private var action: Action {
        switch self {
        case .bind: .bind
        case .purge: .purgeQueue
        case .free: .closeConnection
        case .sendBack: .browse
        case .crash: .faultMenu
        case .restart: .restartNode
        }
    }

    /// The panel in which this step's action is always available.
    private var panel: PanelID {
        switch self {
        case .purge, .sendBack: .queues
        case .bind: .exchanges
        case .free: .consumers
        case .crash, .restart: .failover
        }
    }

    /// Whether this step's action would apply to the step's object if the user ran it now.
    private func isAimedAtTarget(_ state: ConsoleState) -> Bool {
        // The selection does not matter in three cases: any node may be crashed, the Failover panel finds the node to
        // restart by itself, and the browser already shows the right queue.
        if self == .crash { return true }
        if self == .restart, state.panel == .failover { return true }
        if isBrowsing(state) { return true }
        guard !state.actsOnMarks, let target = state.targetObject else { return false }
        return isTarget(target, state)
    }

    /// Whether this is the `sendBack` step and the message browser is showing the dead letters, so that the user can
    /// send them back from there.
    private func isBrowsing(_ state: ConsoleState) -> Bool {
        guard self == .sendBack, state.panel == .messages, let feed = state.feed else { return false }
        return feed.isActive && feed.isQueue && feed.order.target == Tour.deadLetters
    }

    /// Whether the message browser is at work on the queue that is this step's object.
    private func isTargetHeldByBrowser(_ state: ConsoleState) -> Bool {
        guard let feed = state.feed, feed.isActive, feed.isQueue else { return false }
        let browsedQueue = feed.order.target
        return isTarget(.queue(browsedQueue), state)
    }

    /// The row of the step's object in the open list; nil in another panel, and if the list lacks it.
    func row(_ state: ConsoleState) -> Int? {
        state.keyScope == .panel(panel) ? state.list.rows.firstIndex { isTarget($0.ref, state) } : nil
    }

    /// Whether `ref` is the object that this step works on. The crash step has none, because any node will do.
    private func isTarget(_ ref: ObjectRef, _ state: ConsoleState) -> Bool {
        switch self {
        case .crash: false
        case .bind: ref == .exchange(Tour.unbound.exchange)
        case .purge: ref == .queue(Tour.full)
        case .sendBack: ref == .queue(Tour.deadLetters)
        case .restart: ref == state.monitor.deadNode.map { .node($0) }
        // Either the stuck queue itself, or one of its consumers.
        case .free:
            ref == .queue(Tour.stuck)
                || ConsumersPanel.queue(of: ref, state.monitor) == Tour.stuck
        }
    }

    /// The instruction for the user's next input in a dialog that this step's action has opened.
    private func move(in dialog: any Dialog) -> String {
        switch dialog {
        case let question as ConfirmDialog:
            switch question.lookup {
            case .pending: "wait"
            case .known where question.isConfirmedByY: "press y"
            case .known, .failed: "press esc"
            }
        case let menu as FaultMenu:
            Self.move(inFaultMenu: menu)
        case let form as Form:
            form.fields.contains { $0.key == .targetType } ? Self.move(inMoveForm: form) : Self.move(inPlainForm: form)
        default: "press esc"
        }
    }

    /// Names the key that crashes the menu's node, or leads out of the menu if that choice is unavailable.
    private static func move(inFaultMenu menu: FaultMenu) -> String {
        let crash = menu.choices.first { $0.fault == .node(menu.node.name, .crash) && $0.reason == nil }
        return crash.map { "press \($0.key.shortName)" } ?? "press esc"
    }

    /// The next input in any form except the one that moves messages. A field for a queue, as in the form for a
    /// binding, must name the tour's queue. If the form has gone wrong, the user is told to cancel it and start again.
    private static func move(inPlainForm form: Form) -> String {
        if let field = form.fields.first(where: { $0.key == .queue }), field.text != Tour.unbound.queue {
            let isTypingName = form.focused?.key == .queue && Tour.unbound.queue.hasPrefix(field.text)
            return isTypingName ? "type \(Tour.unbound.queue)" : "press esc"
        }
        let isOnCancelButton = form.focus == form.cancel
        if isOnCancelButton { return "press tab" }
        return form.problem == nil ? "press enter" : "press esc"
    }

    /// The next input in the form that moves messages. It leads the user to choose their origin as the target, and then
    /// to submit the form.
    private static func move(inMoveForm form: Form) -> String {
        if sendsToOrigin(form) { return form.focus == form.cancel ? "press tab" : "press enter" }
        // Something is still wrong. If it is not just the target type, the quickest fix is to start a new form.
        let hasTypedTarget = !form.fields[.target].text.isEmpty
        let isOriginChosen = form.fields[.targetType].chosen(Form.TargetType.self) == .origin
        let isAnotherFieldWrong = hasTypedTarget || isOriginChosen
        if isAnotherFieldWrong { return "press esc" }
        return form.focused?.key == .targetType ? "press space" : "press tab"
    }

    /// Whether the form is valid, and submitting it would send the messages back to their origin.
    private static func sendsToOrigin(_ form: Form) -> Bool {
        guard case .change(let consoleOrder)? = try? form.make(form.fields) else { return false }
        return (consoleOrder.request as? MoveOrder)?.target == .origin
    }
}
