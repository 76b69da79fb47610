import Management
import Terminal

extension ConsoleState {
    /// Opens a form. If the broker refused the same form while the user was elsewhere, that one comes back instead.
    mutating func open(_ form: Form) -> [Effect] {
        var form = form
        if let sent = sentForm?.form, sent.title == form.title, let reason = sent.refusal {
            form = sent.refused(reason, at: now)
            sentForm = nil
        }
        dialog = .form(form)
        return []
    }

    /// Handles a key in a form.
    mutating func press(_ key: Key, in form: Form) -> [Effect] {
        var form = form
        switch form.press(key, monitor, at: now) {
        case .stays: dialog = .form(form)
        case .cancelled: closeDialog()
        case .done(.change(let mutation)):
            let effects = send(mutation)
            // Without effects the console itself has refused, for example because its lock has closed.
            let reason = effects.isEmpty ? receipt?.text : nil
            sentForm = SentForm(form: form.refused(reason, at: now), mutation: mutation)
            return effects
        case .done(.step(let step)):
            closeDialog()
            return step(&self)
        }
        return []
    }

    /// Brings back the form of a change that has failed, with what was typed and the reason.
    mutating func restoreForm(of mutation: Mutation, _ result: Result<MutationResult, EndpointError>) {
        guard let sent = sentForm, sent.mutation == mutation else { return }
        sentForm = nil
        // After a timeout the change may have been made: do not invite the user to send it twice.
        guard case .failure(let error) = result, !error.isUnanswered, error != .cancelled else { return }
        let form = sent.form.refused(error.message, at: now)
        if sent.isAwaited, dialog == nil {
            dialog = .form(form)
        } else {
            sentForm = SentForm(form: form, mutation: mutation, isAwaited: false)
        }
    }
}
