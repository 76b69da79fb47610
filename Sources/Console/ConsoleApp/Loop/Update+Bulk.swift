import WarrenBasics
import WarrenChanges
package import WarrenConsoleKit
import WarrenMonitor
package import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

/// Bulk changes: applying an action to all marked rows, or running the steps of an undo.
extension ConsoleState {

    /// Opens the confirmation of a bulk change. This is refused while another one is running, because a second run
    /// would replace the first.
    mutating func openBulkDialog(_ question: BulkDialog) {
        guard let run = bulkRun else {
            dialog = question
            return
        }
        let stopHint = hasWaitingBulk ? "; \(keyName(of: .back)) stops it" : ""
        status = .note(
            "\(question.button.lowercased()): wait, \(run.verb) is still at \(run.done) of \(run.total)\(stopHint)")
    }

    /// Requests the side effects of the changes in the open bulk dialog. This happens when the dialog opens, and again
    /// whenever "keep a copy" is toggled.
    mutating func requestBulkSideEffects() -> [Effect] {
        guard var question = dialog as? BulkDialog, case .pending = question.lookup else { return [] }
        let isAlreadyRequested = question.ticket != nil
        guard !isAlreadyRequested, let firstChange = question.consoleOrders.first else { return [] }
        let ticket = nextTicket()
        question.ticket = ticket
        // Merge the changes into one order, so that a single request reads all their side effects.
        var combinedChange = firstChange
        combinedChange.order.operations = question.consoleOrders.flatMap(\.order.operations)
        // The broker checks the permissions for each object, and a refusal does not stop the others.
        combinedChange.order.permissions = []
        // The first change's description covers only its own object, so replace it with the details of all the plans.
        combinedChange.order.readBlastRadius = { _, effects in BlastRadius { _ in effects.planDetails } }
        dialog = question
        return [.reread(ticket, combinedChange)]
    }

    /// Asks for confirmation to undo the last change that can be undone.
    mutating func askUndo() {
        guard let undo = undoable.last else { return }
        // The selected row stays selected, even if the list is reordered meanwhile.
        list.keepSelection()
        if let refusal = undo.refusal ?? undo.consoleOrders.compactMap({ $0.refusal(self) }).first {
            status = .note("undo: \(refusal)")
            return
        }
        let steps = BulkDialog.Variant(consoleOrders: undo.consoleOrders) { _ in undo.sentences }
        openBulkDialog(BulkDialog(undo.question, button: undo.button, steps, undo: undo, at: now))
    }

    /// Begins the changes that the user has confirmed. Nothing is sent if one of them is no longer allowed, or if the
    /// counts that the user saw are too old.
    fileprivate mutating func start(_ bulk: BulkDialog) -> [Effect] {
        let verb = bulk.button.lowercased()
        let majorityRefusals = bulk.consoleOrders.compactMap { majorityRefusal(of: $0.order) }
        if let refusal = writeGuard.refusal(at: now) ?? majorityRefusals.first {
            status = .note("\(bulk.button): \(refusal)")
            return []
        }
        if let refusal = bulk.consoleOrders.lazy.compactMap({ [self] in $0.refusal(self) }).first {
            status = .note(refusal)
            return []
        }
        guard !bulk.isOutdated(at: now) else {
            status = .note("\(verb): nothing was sent: the counts were over a minute old. Try again.")
            return [.monitor(.refresh)]
        }
        list.clearMarks()
        // A user who keeps safety copies may expect the undo key to restore them, but a bulk change cannot be undone.
        // Clear the undo history, so that the key does not revert an older change instead.
        if bulk.keepsCopies { undoable = [] }
        bulkRun = BulkRun(bulk.consoleOrders, verb: verb, undo: bulk.undo)
        return sendNextBulkChange()
    }

    /// Sends the next change, or ends the bulk run if none is left. Only one change is in flight, so that the user can
    /// stop the run and the broker is not flooded.
    mutating func sendNextBulkChange() -> [Effect] {
        guard let next = bulkRun?.waiting.popFirst() else {
            if let status = bulkRun?.status { self.status = status }
            bulkRun = nil
            return [.monitor(.refresh)]
        }
        bulkRun?.sent = next
        if let status = bulkRun?.status { self.status = status }
        let effectsOfStarting = apply(next.willStart(self))
        return effectsOfStarting + [.perform(next)]
    }

    /// Whether a bulk change still has unsent steps, so that it can be stopped.
    package var hasWaitingBulk: Bool { bulkRun?.waiting.isEmpty == false }

    /// Drops the unsent steps of the bulk change. The step that is in flight still finishes.
    mutating func stopBulk(because reason: String? = nil) {
        bulkRun?.stop(because: reason)
        if let status = bulkRun?.status { self.status = status }
    }

    /// Stops a bulk purge or deletion if the console did not run for a long time, as when the computer sleeps. The
    /// remaining queues may have filled up in the meantime. `pause` is the time since the previous event.
    mutating func stopBulk(afterPause pause: Duration) {
        // Let an undo finish: it destroys nothing, and stopping halfway could leave a restored queue without its
        // bindings.
        guard pause > BlastRadius.maxAge, hasWaitingBulk, bulkRun?.undo == nil else { return }
        stopBulk(because: "the console was suspended for \(Figures.age(pause))")
    }
}

extension BulkDialog: ConsoleDialog {
    package var hints: [KeyHint] {
        [("esc", "cancel"), ("tab", "next"), ("enter", "choose")] + (isConfirmedByY ? [("y", "confirm")] : [])
    }
    /// The instruction to type the number of queues normally follows the description of the changes. If that
    /// description has more lines than this, the instruction comes first.
    private static let maxLinesAboveRequest = 6

    package var preparesChange: Bool { true }

    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect] {
        var next = self
        let outcome = next.press(key, at: state.now)
        if outcome == .stays { state.dialog = next } else { state.closeDialog() }
        return outcome == .confirmed ? state.start(next) : []
    }

    func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        var lines = descriptionLines(at: state.now, width: canvas.dialogWidth)
        let asksForNumber = typingReason != nil
        let offersCopies = alternative != nil
        if asksForNumber { lines += [.empty, .field("number", field, isFocused: focus == .field)] }
        if offersCopies {
            lines += [.empty, .choice(DialogLine.check(keepsCopies), QueueCopy.label, isFocused: focus == .option)]
        }
        let buttons = DialogLine.buttons([
            ("Cancel", isFocused: focus == .cancel, isEnabled: true),
            (button, isFocused: focus == .confirm, isEnabled: canConfirm),
        ])
        canvas.putDialog(title, lines + [.empty, buttons], badge: state.contextBadge, page: state.dialogPage)
    }

    /// What the changes do, the request to type their number if that is required, and the affected objects.
    private func descriptionLines(at now: Duration, width: Int) -> [DialogLine] {
        let sentenceLines = phrases(at: now).flatMap { DialogLine.wrap($0.text, $0.role, width) }
        let objectLines = objects.flatMap { DialogLine.wrap($0, .dim, width) }
        guard let typingReason else { return sentenceLines + objectLines }
        let text = "\(typingReason): type \(consoleOrders.count), the number of queues, to confirm."
        let requestLines = DialogLine.wrap(text, .warning, width, limit: 3)
        // The request goes near the top, where a long plan or a long list of objects cannot push it off the screen.
        if sentenceLines.count > Self.maxLinesAboveRequest { return requestLines + sentenceLines + objectLines }
        return sentenceLines + requestLines + objectLines
    }
}
