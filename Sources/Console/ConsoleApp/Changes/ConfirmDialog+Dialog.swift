import WarrenBasics
package import WarrenConsoleKit
import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

extension ConfirmDialog: ConsoleDialog {
    package var hints: [KeyHint] {
        var hints: [KeyHint] = [("esc", "cancel"), ("tab", "next"), ("enter", "choose")]
        if let index = copyOption, focus == .cancel || focus == .confirm {
            hints.append(("space", options[index].label))
        }
        return hints + (takesYes ? [("y", "confirm")] : [])
    }
    package var resources: Set<Resource> { mutation.resources }
    package var preparesChange: Bool { true }

    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect] {
        var next = self
        switch next.press(key, at: state.now) {
        case .stays: state.dialog = next
        case .cancelled:
            state.closeDialog()
            state.status = .note("\(mutation.words.verb) \(mutation.words.title): cancelled")
            state.reopenForm(of: mutation)
        case .confirmed:
            // If the broker refuses the change, the form that led here opens again.
            if state.sentForm?.mutation == mutation { state.sentForm?.isAwaited = true }
            return state.send(confirmed)
        }
        return []
    }

    func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        let words = mutation.words
        let vhost = mutation.target.vhost
        let width = canvas.dialogWidth
        let place = "\(vhost.isEmpty ? "on" : "vhost \(vhost) on") \(state.monitor.endpoint)"
        var lines: [DialogLine] = [.text(words.title, .title), .text(place, .dim)]
        lines += (mutation.usesAMQP ? state.amqpAddressLines : []) + [.empty]
        switch lookup {
        case .pending where followsForm:
            lines += DialogLine.wrap(
                "Checking for side effects. If there are none, the change is made without a question …", .text, width)
        case .pending: lines.append(.text("Refreshing the \(words.noun) …", .text))
        case .failed(let error): lines += DialogLine.wrap(error.message, .critical, width, limit: 4)
        case .known(let radius):
            lines += radius.phrases(at: state.now).flatMap { DialogLine.wrap($0.text, $0.role, width) }
        }
        if stops.contains(.name) {
            let reason = typingReason == .manyMessages ? "Many messages" : "No message count yet"
            let request = typingReason == .always ? "Type" : "\(reason): type"
            let name =
                mutation.target.name == words.title || words.isAboutQueue
                ? "the \(words.noun)'s name" : mutation.target.name
            lines += [.empty] + DialogLine.wrap("\(request) \(name) to confirm.", .warning, width)
            lines.append(.field("name", typedName, isFocused: focus == .name))
            if refusedPaste { lines.append(.text("Type the name; pasting is disabled.", .warning)) }
        }
        if !options.isEmpty { lines.append(.empty) }
        lines += options.enumerated().map { index, option in
            .choice(DialogLine.check(option.isOn), option.label, isFocused: focus == .option(index))
        }
        var buttons = [("Cancel", isFocused: focus == .cancel, isEnabled: true)]
        if stops.contains(.confirm) {
            let label = words.button ?? words.verb.capitalizedFirst
            buttons.append((label, isFocused: focus == .confirm, isEnabled: canConfirm))
        }
        var title = "\(words.verb.capitalizedFirst) \(words.noun)?"
        if case .known(let radius) = lookup, let lostCount = radius.lostMessages, lostCount > 0 {
            title += " \(Figures.messages(lostCount)) will be deleted"
        }
        canvas.putDialog(title, lines + [.empty, .buttons(buttons)], badge: state.contextBadge, page: state.dialogPage)
    }
}

extension ConsoleState {
    /// The line of a dialog that names the AMQP address; none if the address is unknown.
    var amqpAddressLines: [DialogLine] {
        settings.amqpAddress(monitor.endpoint, monitor.overview.value).map { [.text("over AMQP at \($0)", .dim)] } ?? []
    }
}
