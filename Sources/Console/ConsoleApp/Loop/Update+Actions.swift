import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenDrillModel
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels

extension ConsoleState {
    /// The refresh intervals to choose from.
    private static let intervals: [Duration] = [1, 2, 5, 10, 30].map(Duration.seconds)

    /// Performs an action while no dialog is open. If it is not possible here and now, the status message says why.
    mutating func perform(_ action: Action) -> [Effect] {
        if let reason = refusal(of: action) {
            status = .note("\(action.label): \(reason)")
            return []
        }
        // Remember the action, or the substitute that runs in its place, as the owner of any dialog that opens. Skip a
        // redraw: it also works while a dialog is open, and must not become that dialog's owner.
        if action != .redraw { lastAction = action.substitute(self) ?? action }
        // The row of the context that is being opened stays selected, even if the list is reordered.
        if action == .open, panel == .contexts { list.keepSelection() }
        // The open panel may override the action. Otherwise the action runs its own code, or is a common one.
        if let effects = perform(action, in: panel.type) { return effects }
        guard let run = (action.substitute(self) ?? action).run else { return performCommon(action) }
        // The row stays selected while the user works with it.
        if action.needsSelection { list.keepSelection() }
        let effects = apply(run(self))
        let asksAboutTarget = action.needsSelection && dialog != nil
        if asksAboutTarget, let note = panel.type.targetNote(self) { status = .note(note) }
        return effects
    }

    /// Opens a panel, and tells the monitor what to poll for it. `step` says how the move is recorded for going back.
    mutating func show(_ panel: PanelID, by step: Trail.Step = .direct) -> [Effect] {
        trail.record(step, from: self.panel, to: panel)
        let previousRequest = wantedQueues
        self.panel = panel
        // Update the rows with the data that arrived while another panel was open.
        updateRows()
        var effects: [Effect] = [.monitor(.show(panel.resources))]
        if wantedQueues != previousRequest { effects.append(.monitor(.list(wantedQueues))) }
        return effects
    }

    /// The page of queues to request. The filter applies only in the queues panel: other panels show totals of all
    /// queues.
    private var wantedQueues: QueuePageRequest {
        var request = pageRequest
        let isQueueListOpen = panel.listing?.arranger.sendsFilter == true
        if !isQueueListOpen, !request.nameFilter.isEmpty {
            request.nameFilter = ""
            request.page = 1
        }
        return request
    }

    /// Toggles whether the selected row stays on the same screen line when the list is reordered.
    mutating func toggleFollowing() {
        list.keepSelection()
        list.window.keepsRowInPlace.toggle()
        status = .note(
            list.window.keepsRowInPlace
                ? "the selected row stays in place" : "the selected row moves with the sort order")
    }

    /// Lists the objects of a vhost, or of all vhosts. The old vhost's rows are removed and its open object is closed
    /// immediately, so that no action can affect the old vhost while the screen names the new one.
    mutating func pick(vhost: String?) -> [Effect] {
        guard vhost.exact != pageRequest.vhost.exact else { return [] }
        _ = leavePast()
        pageRequest.vhost = vhost
        pageRequest.page = 1
        for panel in PanelID.allCases where panel.type.isPerVhost { self[panel].opened = nil }
        // Recording a direct step clears the way back, which may lead to objects of the old vhost.
        trail.record(.direct, from: panel, to: panel)
        monitor.forgetLists()
        updateRows()
        if status?.outcome == .failed { status = nil }
        return [.monitor(.list(wantedQueues))]
    }

    /// Opens the dialog that confirms a change, and requests the current state of the object to be changed. With
    /// `followsForm`, the user has already submitted a form, so the change is sent without asking if it proves
    /// harmless.
    mutating func confirm(_ consoleOrder: ConsoleOrder, followsForm: Bool = false) -> [Effect] {
        if let refusal = refusalOfSecondGroup(consoleOrder) {
            status = .note(refusal)
            return []
        }
        let ticket = nextTicket()
        dialog = ConfirmDialog(consoleOrder, followsForm: followsForm, at: now, ticket: ticket)
        return [.reread(ticket, consoleOrder)]
    }

    /// Sends a change that the user has confirmed. If the console refuses it after all, the result is empty and the
    /// status message says why.
    mutating func send(_ consoleOrder: ConsoleOrder) -> [Effect] {
        closeDialog()
        if let refusal = refusalToSend(consoleOrder) {
            status = .note(refusal)
            return []
        }
        if consoleOrder.isGroup { return start(group: consoleOrder) }
        status = .pending(consoleOrder)
        return apply(consoleOrder.willStart(self)) + [.perform(consoleOrder)]
    }

    /// Why a confirmed change must not be sent after all; nil if it may be sent. While the dialog was open, the broker
    /// may have been locked again or the cluster may have lost its majority.
    private func refusalToSend(_ consoleOrder: ConsoleOrder) -> String? {
        if !consoleOrder.onlyReads, let refusal = writeGuard.refusal(at: now) ?? majorityRefusal(of: consoleOrder.order)
        {
            return "\(consoleOrder.words.verb): \(refusal)"
        }
        if unknownResults.contains(where: { $0.consoleOrder == consoleOrder }) {
            return "\(consoleOrder.words.verb): the same change was already sent, and its result is unknown"
        }
        return refusalOfSecondGroup(consoleOrder) ?? consoleOrder.refusal(self)
    }

    /// Asks again about a change that the executor has held back. If another dialog is open, it only says why nothing
    /// was changed.
    mutating func askAgain(about step: ConsoleOrder, _ surprise: Surprise) -> [Effect] {
        var effects = apply(step.didEnd(self, .failure(surprise.error)))
        var consoleOrder = step
        if let group = bulkRun?.group, bulkRun?.sent == step {
            consoleOrder = group
            bulkRun?.stopBeforeSentStep(because: surprise.reason)
            effects += sendNextBulkChange()
        } else {
            status = .finished(step, .failure(surprise.error))
        }
        guard var radius = surprise.radius, dialog == nil, !isTooSmall else {
            finishForm(of: step, .failure(surprise.error))
            return effects
        }
        stamp(&radius)
        dialog = ConfirmDialog(
            askingAgain: consoleOrder.remainder(after: surprise), radius, notice: surprise.notice, at: now,
            ticket: nextTicket())
        return effects
    }

    /// Switches to the next longer refresh interval. After the longest comes the shortest.
    mutating func nextInterval() -> Effect {
        let next = Self.intervals.first { $0 > monitor.interval } ?? Self.intervals[0]
        status = .note("refresh every \(Figures.age(next)); remote lists at most every 5 s")
        return .monitor(.setInterval(next))
    }

    mutating func nextTheme() {
        guard let next = settings.themes.theme(after: theme.name) else { return }
        choose(next)
        status = .note("theme \(next.name)")
    }

    // MARK: Leaving

    /// A warning about the connections and messages of the embedded broker, which are affected when this process ends;
    /// `nil` if there is nothing to warn about.
    var lossOnQuit: String? {
        // The embedded broker may be open but off the screen.
        guard isEmbedded else { return others.lossOnQuit }
        let monitor = liveMonitor
        let connections = monitor.overview.value?.objectTotals.connections ?? 0
        let messages = monitor.overview.value?.queueTotals.messages?.value ?? 0
        guard connections > 0 || messages > 0 else {
            let isOutOfDate = monitor.isPaused || monitor.overview.isStale
            return isOutOfDate
                ? "The broker runs in this process. Clients may be connected; the data is out of date." : nil
        }
        let connectionsText = connections == 1 ? "1 connection is" : "\(connections.grouped) connections are"
        let messagesText = messages == 1 ? "1 message is" : "\(messages.grouped) messages are"
        let summary = "The broker runs in this process: \(connectionsText) open and \(messagesText) queued."
        guard messages > 0 else { return summary }
        return summary
            + (settings.keepsData
                ? " Persistent messages in durable queues are kept."
                : " Quitting deletes them; start with --data DIR to keep them.")
    }

    /// Quits or suspends the console. An embedded broker stops with the console, so in that case the user is asked
    /// first.
    mutating func quitOrSuspend(_ way: LeaveQuestion.Way) -> [Effect] {
        // If the message browser holds messages, requeue them first. A suspended process would withhold them from their
        // consumers, and then lose its connection.
        if way == .suspend, feed?.isHolding == true {
            status = .note("requeueing the held messages first; press \(keyName(of: .suspend)) again to suspend")
            return apply(stopReading())
        }
        // Suspending asks only if the embedded broker may have clients or messages. Quitting asks whenever there is an
        // embedded broker.
        if way == .suspend, lossOnQuit == nil { return [.suspend] }
        let hasEmbeddedBroker = isEmbedded || others.hasEmbedded
        if way == .quit, !hasEmbeddedBroker { return [.quit] }
        dialog = LeaveQuestion(way: way, openedAt: now)
        return []
    }

    /// Prepares for exit by stopping any bulk change, so that no further step is sent. Returns the name of the confirm
    /// probe if one is still running, in which case the caller must stop it.
    mutating func prepareToExit() -> QueueID? {
        stopBulk()
        // Use the live state, because the screen may show a time before the probe was started.
        guard let probe = liveMonitor.probe, !probe.hasEnded else { return nil }
        return probe.name
    }
}
