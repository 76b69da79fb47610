import WarrenChanges
import WarrenCluster
import WarrenConfig
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenRecording
import WarrenReports
import WarrenTerminal

extension ConsoleState {
    /// How long the selection must stay on one row before that object's details are requested. The delay keeps the
    /// console from requesting every queue that the user scrolls past.
    static let restTime: Duration = .milliseconds(250)
    /// How often the ages on the screen are updated.
    static let ageStep: Duration = .milliseconds(500)
    /// The console keeps redrawing frequently for this long after a key press or a new status message. That is longer
    /// than any of the short timers that these start.
    private static let settlingTime: Duration = .seconds(6)

    /// How often to redraw ages that are shown in seconds. It is slightly more than a second, so that no extra frames
    /// are drawn if the broker answers every second anyway.
    private static let secondsTick: Duration = .milliseconds(1_100)
    /// The age, in seconds, below which a problem's age is displayed in seconds and so has to be redrawn every second.
    private static let maxAgeInSeconds = 100.0

    /// Applies an event at a time of the monitor's clock, and returns the effects for the runner.
    mutating func update(_ event: ConsoleEvent, at now: Duration) -> [Effect] {
        let elapsed = now - self.now
        self.now = max(self.now, now)
        // A bulk change stops only if the pause was long, as after the computer has slept.
        stopBulk(afterPause: elapsed)
        // Advance a replay, if one is playing.
        play(for: elapsed)
        if event.isUserInput {
            inputAt = self.now
            // The user has moved on, so a moment that is still being read must not take over the screen.
            pendingSearch = nil
        }
        var effects = handle(event)
        effects += finishEvent()
        effects += advanceTour()
        return effects
    }

    private mutating func handle(_ event: ConsoleEvent) -> [Effect] {
        var effects: [Effect] = []
        switch event {
        case .key(let key): effects += press(key)
        case .paste(let text): paste(text)
        case .mouse(let mouse): effects += handleMouse(mouse)
        case .edited(.success(let body)):
            effects += run(MessagesPanel.self) { messages, context in messages.edited(body, context) } ?? []
        case .edited(.failure(let error)): status = StatusMessage(outcome: .failed, text: "edit: \(error.reason)")
        case .suspendAsked: effects += quitOrSuspend(.suspend)
        case .resize(let size):
            self.size = size
            // The user must not confirm a change that the screen can no longer show.
            if isTooSmall, dialog is ConfirmDialog { closeDialog() }
        case .monitor(let monitor):
            receive(monitor)
        case .reread(let ticket, let result): effects += receiveBlastRadius(ticket, result)
        case .contextOpened(let ticket, .success): effects += finishOpeningContext(ticket, failure: nil)
        case .contextOpened(let ticket, .failure(let error)): effects += finishOpeningContext(ticket, failure: error)
        case .performed(let consoleOrder, let result):
            if consoleOrder.kind == .purge, case .success = result {
                effects.append(.monitor(.purged(consoleOrder.target)))
            }
            if case .success = result {
                effects += consoleOrder.operations.compactMap(\.intervention).map { .monitor(.intervened($0)) }
            }
            effects += finishChange(consoleOrder, result)
        case .surprised(let consoleOrder, let surprise): effects += askAgain(about: consoleOrder, surprise)
        case .verified(let consoleOrder, let isDone): effects += recordVerification(of: consoleOrder, isDone: isDone)
        case .news(let news): effects += apply(news)
        case .interrupted(let moves): status = .interrupted(moves)
        case .earlierEvents(let events): restore(events)
        case .found(let search, let find): effects += finish(search, with: find)
        case .trouble(let text): status = StatusMessage(outcome: .failed, text: text)
        case .done(let text): status = .note(text)
        case .tick: break
        }
        return effects
    }

    /// Marks the tour's finished steps, and selects the row that its current step is about.
    private mutating func advanceTour() -> [Effect] {
        guard var tour else { return [] }
        tour.observe(self)
        let row = tour.rowToSelect(self)
        self.tour = tour
        guard let row else { return [] }
        list.select(row: row)
        // The selection has moved, so the derived state has to be updated once more.
        return finishEvent()
    }

    /// The next time at which the screen changes without an event. The runner sends a tick no later than that.
    var nextTick: Duration {
        let regularTick = now + Self.ageStep
        // Wake up when the user has paused for long enough to request a form's preview or the selection's details.
        let lastActivityAt = dialog is Form ? inputAt : selectedAt
        let restEndsAt = lastActivityAt + Self.restTime
        if restEndsAt > now { return min(regularTick, restEndsAt) }
        guard isCalm, let sampledAt = freshness.sampledAt else { return regularTick }
        // No timer is running, so nothing changes until the data is old enough for the header to show its age.
        let outdatedAt = sampledAt + Header.oldAge
        let nextSecond = now + Self.secondsTick
        let ageChangesAt = showsSeconds || outdatedAt <= now ? nextSecond : outdatedAt
        let bellRingsAt = bell?.dueTime(refresh: liveMonitor.overview.interval) ?? ageChangesAt
        return max(regularTick, min(ageChangesAt, bellRingsAt))
    }

    /// Whether the panel may show an age that changes every second. Such ages appear in a detail view, on a broker with
    /// so many queues that only their message counts are listed, and beside a recent problem in the overview or the
    /// diagnosis.
    private var showsSeconds: Bool {
        if monitor.counted != nil || list.opened != nil { return true }
        guard [.overview, .diagnosis].contains(panel) else { return false }
        return verdict.alarms.contains { alarm in
            let ageInSeconds = now / .seconds(1) - alarm.problem.begin
            return ageInSeconds < Self.maxAgeInSeconds
        }
    }

    /// Whether no timer is running, so that the screen changes only when the broker answers.
    private var isCalm: Bool {
        let isIdle = now - max(inputAt, statusAt) > Self.settlingTime && dialog == nil && opening == nil
        let isLive = monitor.status == .live && !monitor.isPaused && past.shownTime == nil && playback == nil
        guard isIdle, isLive else { return false }
        let panelChangesBetweenPolls = [.messages, .contexts, .events, .timeline].contains(panel)
        if panelChangesBetweenPolls { return false }
        guard monitor.cluster.nodes.allSatisfy(\.isServing), !hasWork else { return false }
        let isUnlockRunningOut = writeGuard.lock.openFor(at: now) != nil
        return !isUnlockRunningOut
    }

    /// Whether background work is running, or a change with an unknown result is being checked. If so, this broker
    /// needs ticks even while another one is on the screen.
    var hasWork: Bool { !activities.isEmpty || !unknownResults.isEmpty }

    /// Closes any dialog that prepares a change, because the console has switched to `newEndpoint` and the change was
    /// meant for the previous endpoint.
    mutating func cancelDialog(for newEndpoint: String) {
        guard dialog?.preparesChange == true else { return }
        closeDialog()
        status = StatusMessage(outcome: .failed, text: "Nothing was sent: the console has switched to \(newEndpoint).")
    }

    /// Updates the rows from the monitor's data. Pass `hasSameLists` if only the totals and the nodes have changed, so
    /// that the queues and the problems are not recomputed.
    mutating func updateRows(hasSameLists: Bool = false) {
        if !hasSameLists {
            updateProblems()
            updateList(of: .queues)
        }
        if panel != .queues { updateList(of: panel) }
        for panel in PanelID.inBackground { monitorDidUpdate(in: panel, hasSameLists: hasSameLists) }
        if let detail = openDetail { list.detail.followLink(in: detail.lines) }
    }

    /// Brings the rows of one panel up to date with the monitor. Pass `hasSameObjects` if only the filter has changed,
    /// so that the loaded rows are reused.
    mutating func updateList(of panel: PanelID, hasSameObjects: Bool = false) {
        var list = self[panel]
        let filterBeingTyped = panel == self.panel ? typedFilter?.text : nil
        let isFrozen = dialog?.freezesRows == true
        list.update(self, preview: filterBeingTyped, frozen: isFrozen, hasSameObjects: hasSameObjects)
        self[panel] = list
    }

    /// Recomputes the problems to show from the monitor's diagnosis, the user's mutes and the chosen vhost.
    mutating func updateProblems() {
        problems = ShownProblems(muting.verdict(monitor.problems, vhost: pageRequest.vhost))
    }

    /// Whether the selection has stayed in place long enough to request the details of its object.
    package var isSelectionResting: Bool { list.opened != nil || now - selectedAt >= Self.restTime }

    /// Updates the derived state and collects the due effects. It runs after every event.
    private mutating func finishEvent() -> [Effect] {
        panelSize = panelArea(on: size).size
        list.scrollToSelection(height: listLayout.rowCount)
        // `follow` mutates a property of `self`, so it has to read from a copy.
        let state = self
        var effects = follower.follow(state).map(Effect.monitor)
        for panel in PanelID.inBackground { effects += afterEvent(in: panel) }
        effects += ringBell()
        effects += checkUnknownResults() + requestFormPreview()
        effects += refreshConfirmation()
        return effects
    }

    /// If a confirmation dialog is open, requests its figures from the broker again when they are too old or the user
    /// has toggled an option.
    private mutating func refreshConfirmation() -> [Effect] {
        guard var confirmation = dialog as? ConfirmDialog else { return [] }
        let ticket = nextTicket()
        guard confirmation.beginRereadIfDue(at: now, ticket: ticket) else { return [] }
        dialog = confirmation
        return [.reread(ticket, confirmation.consoleOrder)]
    }

    // MARK: Answers

    /// Notes what a dialog needs to say how old the figures of a plan are.
    func stamp(_ radius: inout BlastRadius) {
        radius.readAt = now
        radius.statisticsInterval = monitor.capabilities?.statisticsInterval ?? .zero
    }

    /// Passes the blast radius of a change to the form or dialog that requested it with `ticket`.
    private mutating func receiveBlastRadius(_ ticket: Ticket, _ result: Result<BlastRadius, EndpointError>) -> [Effect]
    {
        let result = result.map { radius in
            var radius = radius
            stamp(&radius)
            return radius
        }
        if formPreview?.ticket == ticket { formPreview?.lookup = .init(result) }

        guard var confirmation = dialog as? ConfirmDialog, confirmation.ticket == ticket else { return [] }
        // After a form, the dialog opens only to look for side effects. If there are none, do not ask again.
        if case .success(let radius) = result, confirmation.isNeedless(after: result) {
            return send(confirmation.consoleOrder.confirmed(after: radius, isCurrent: true))
        }
        confirmation.recordLookup(result)
        dialog = confirmation
        return []
    }

    /// Handles the result of a change: records it, shows it in the status message, and tells the panel and the form
    /// that made the change. After a success it also offers the undo and refreshes the data.
    private mutating func finishChange(_ consoleOrder: ConsoleOrder, _ result: Result<OrderResult, EndpointError>)
        -> [Effect]
    {
        trackIfResultUnknown(consoleOrder, after: result)
        log(consoleOrder, result)
        if case .success(let outcome) = result { tour?.observe(consoleOrder, outcome, by: lastAction, at: now) }
        if bulkRun?.sent == consoleOrder { return finishBulkStep(consoleOrder, result) }
        status = .finished(consoleOrder, result)
        let effects = apply(consoleOrder.didEnd(self, result))
        finishForm(of: consoleOrder, result)
        guard case .success(let outcome) = result else { return effects }
        followUpOnSuccess(of: consoleOrder.adjusted(to: outcome))
        return effects + [.monitor(.refresh)]
    }

    /// Records the result of one change of a bulk run, and sends the next.
    private mutating func finishBulkStep(_ consoleOrder: ConsoleOrder, _ result: Result<OrderResult, EndpointError>)
        -> [Effect]
    {
        let effects = apply(consoleOrder.didEnd(self, result))
        bulkRun?.record(result)
        if case .success(let outcome) = result {
            let step = consoleOrder.adjusted(to: outcome)
            if let ref = step.removes { closeDetail(of: ref) }
            if let undo = step.undo { bulkRun?.undos.append(undo) }
        }
        // An undo that has been completed is no longer offered.
        if let undo = bulkRun?.completedUndo { undoable.removeAll(where: undo.supersedes) }
        return effects + sendNextBulkChange()
    }

    /// Follows up on a successful change: closes the object that it removed, and offers its undo.
    mutating func followUpOnSuccess(of consoleOrder: ConsoleOrder) {
        if let ref = consoleOrder.removes { closeDetail(of: ref) }
        if let undo = consoleOrder.undo, !undo.steps.isEmpty { offer(undo) }
    }

    /// Makes an undo the next one, and adds its key to the status message.
    mutating func offer(_ undo: Undo) {
        undoable.append(undo)
        let key = keyName(of: .undo)
        status?.text += "; \(key) \(undo.hint)"
    }

    /// Closes the detail of an object that is gone.
    private mutating func closeDetail(of ref: ObjectRef) {
        if self[ref.panel].opened == ref { self[ref.panel].opened = nil }
    }
}

extension BrokerOperation {
    /// What the diagnosis must be told about this operation; nil if the broker's lists show it well enough.
    fileprivate var intervention: Intervention? {
        switch self {
        case .deleteQueue(let id): .deletedQueue(id)
        case .purgeQueue(let id): .purgedQueue(id)
        case .closeConnection(let name): .closedConnection(name)
        default: nil
        }
    }
}
