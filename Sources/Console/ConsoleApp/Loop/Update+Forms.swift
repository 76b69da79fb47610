import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
package import WarrenPanelKit
import WarrenTerminal

extension ConsoleState {
    /// Opens a form. If the broker rejected this form's previous submission while the form was closed, the form opens
    /// with the submitted values and the broker's reason.
    mutating func open(_ form: Form) {
        var form = form
        // It is the same form if, given the rejected values, it would send the same change.
        if let submission = sentForm, let reason = submission.form.refusal,
            form.sends(submission.consoleOrder, with: submission.form.fields)
        {
            form.fields = submission.form.fields
            form = form.refused(reason, at: now)
            sentForm = nil
        }
        dialog = form
    }

    /// Sends the change of a submitted form. If the change may have side effects that the form did not preview, it goes
    /// to the confirmation dialog instead, which checks for them and asks the user if there are any.
    fileprivate mutating func submit(_ consoleOrder: ConsoleOrder, of form: Form) -> [Effect] {
        let effects: [Effect]
        if let radius = previewedRadius(of: consoleOrder, in: form) {
            effects = send(consoleOrder.confirmed(after: radius))
        } else if SideEffects.areRuledOut(for: consoleOrder.operations) {
            // Only another client's change of the same object could still make it harmful.
            effects = send(
                consoleOrder.confirmed(after: BlastRadius { _ in [] }, isCurrent: consoleOrder.baseline == nil))
        } else {
            effects = confirm(consoleOrder, followsForm: true)
        }
        // An empty `effects` means that the console itself refused the change, for example because the endpoint is
        // locked again.
        let refusal = effects.isEmpty ? status?.text : nil
        // Keep the form, so that it can be reopened with the typed values if the change is cancelled or refused.
        sentForm = SentForm(form: form.refused(refusal, at: now), consoleOrder: consoleOrder)
        return effects
    }

    /// Reopens a form with what was typed, after the user has cancelled the confirmation that followed it.
    mutating func reopenForm(of consoleOrder: ConsoleOrder) {
        guard let submission = sentForm, submission.consoleOrder == consoleOrder else { return }
        sentForm = nil
        // With a nil reason, `refused` only resets the form for showing it again.
        dialog = submission.form.refused(nil, at: now)
    }

    /// Handles the result of a form's change. It selects the created object, or reopens the form with the reason for a
    /// refusal.
    mutating func finishForm(of consoleOrder: ConsoleOrder, _ result: Result<OrderResult, EndpointError>) {
        guard let submission = sentForm, submission.consoleOrder == consoleOrder else { return }
        sentForm = nil
        let isUserStillWaiting = submission.isAwaited
        if case .success = result, isUserStillWaiting, let createdObject = consoleOrder.creates {
            self[createdObject.panel].pendingSelection = createdObject
        }
        // After a timeout the change may have been made: do not invite the user to send it twice.
        guard case .failure(let error) = result, !error.isUnanswered, !error.leavesResultUnknown else { return }
        let form = submission.form.refused(error.message, at: now)
        if isUserStillWaiting, dialog == nil {
            dialog = form
        } else {
            // The user has moved on, so do not interrupt. `open(_:)` shows the reason when the form is next opened.
            sentForm = SentForm(form: form, consoleOrder: consoleOrder, isAwaited: false)
        }
    }
}

extension Form: ConsoleDialog {
    package var preparesChange: Bool { changesBroker }

    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect] {
        var next = self
        switch next.press(key, state.monitor, at: state.now) {
        case .stays: state.dialog = next
        case .cancelled: state.closeDialog()
        case .done(.change(let consoleOrder)): return state.submit(consoleOrder, of: next)
        case .done(.step(let step)):
            state.closeDialog()
            return state.apply(step(state))
        }
        return []
    }

    func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        // A form grows with the screen, so that long arguments can be read.
        let maxWidth = 96
        let shareOfScreen = canvas.size.columns * 3 / 5
        let width = min(maxWidth, max(canvas.dialogWidth, shareOfScreen))
        let addressLines = usesAMQP ? state.amqpAddressLines : []
        let preview = state.previewLines(of: self, width: width) + addressLines
        let badge = changesBroker ? state.contextBadge : nil
        let lines = lines(state.monitor, preview: preview, width: width)
        canvas.putForm(title, lines, width: width, badge: badge, page: state.dialogPage)
    }
}

/// A form whose change was sent. The console keeps it until the broker has accepted the change.
struct SentForm: Sendable {
    var form: Form
    let consoleOrder: ConsoleOrder
    /// Whether the user has pressed no key since submitting. Only then may a refusal reopen the form.
    var isAwaited = true
}
