import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

/// Bulk changes: applying an action to all marked rows, or running the steps of an undo.
extension ConsoleState {

    /// Why a group must wait for the one that is running; nil if it need not.
    func refusalOfSecondGroup(_ consoleOrder: ConsoleOrder) -> String? {
        guard consoleOrder.isGroup, let run = bulkRun else { return nil }
        let stopHint = hasWaitingBulk ? "; \(keyName(of: .back)) stops it" : ""
        return "\(consoleOrder.words.verb): wait, \(run.verb) is still at \(run.done) of \(run.total)\(stopHint)"
    }

    /// Asks for confirmation to undo the last change that can be undone.
    mutating func askUndo() -> [Effect] {
        guard let undo = undoable.last else { return [] }
        // The selected row stays selected, even if the list is reordered meanwhile.
        list.keepSelection()
        let order = undo.consoleOrder
        if let refusal = undo.refusal ?? order.refusal(self) {
            status = .note("undo: \(refusal)")
            return []
        }
        return confirm(order)
    }

    /// Begins the steps of a group that the user has confirmed.
    mutating func start(group: ConsoleOrder) -> [Effect] {
        bulkRun = BulkRun(group)
        return sendNextBulkChange()
    }

    /// Sends the next change, or ends the bulk run if none is left. Only one change is in flight, so that the user can
    /// stop the run and the broker is not flooded.
    mutating func sendNextBulkChange() -> [Effect] {
        guard let next = bulkRun?.waiting.popFirst() else {
            if let status = bulkRun?.status { self.status = status }
            if let undo = bulkRun.flatMap({ Undo.all($0.undos) }) { offer(undo) }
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
        guard pause > BulkRun.maxPause, hasWaitingBulk, bulkRun?.group.undoing == nil else { return }
        stopBulk(because: "the console was suspended for \(Figures.age(pause))")
    }
}
