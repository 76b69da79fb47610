import WarrenBasics
import WarrenChanges
package import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

extension ConfirmDialog: ConsoleDialog {
    package var hints: [KeyHint] {
        var hints: [KeyHint] = [("esc", "cancel"), ("tab", "next"), ("enter", "choose")]
        // While a button has the focus, Space toggles the option to keep a copy.
        let isButtonFocused = focus == .cancel || focus == .confirm
        if let index = copyOption, isButtonFocused { hints.append(("space", options[index].label)) }
        if case .harm = focus { hints.append(("space", "tick")) }
        if nextHarm != nil, isButtonFocused { hints.append(("space", "tick")) }
        return hints + (isConfirmedByY && !awaitsAcceptance ? [("y", "confirm")] : [])
    }
    package var resources: Set<Resource> { consoleOrder.resources }
    package var preparesChange: Bool { true }

    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect] {
        var next = self
        switch next.press(key, at: state.now) {
        case .stays: state.dialog = next
        case .cancelled:
            state.closeDialog()
            state.status = .note("\(consoleOrder.title): cancelled")
            state.reopenForm(of: consoleOrder)
        case .confirmed:
            // If the broker refuses the change, the form that led here opens again.
            if state.sentForm?.consoleOrder == consoleOrder { state.sentForm?.isAwaited = true }
            let effects = state.send(confirmed(at: state.now))
            if consoleOrder.isOfMarkedRows, !effects.isEmpty { state.list.clearMarks() }
            return effects
        }
        return []
    }

    func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        let width = canvas.dialogWidth
        var lines = targetLines(state) + [.empty]
        lines += notice.map { DialogLine.wrap($0, .critical, width) } ?? []
        lines += planLines(state, width: canvas.consequenceWidth)
        let typing = requestToType(width: width) + typingField
        // The objects of a group come last, because there may be many.
        let objects = objectLines(width: width)
        lines += typing + (typing.isEmpty || objects.isEmpty ? [] : [.empty]) + objects
        lines += optionLines
        canvas.putDialog(question, lines + [.empty, buttonLine], badge: state.contextBadge, page: state.dialogPage)
    }

    /// The dialog's title, with the number of messages that would be deleted.
    private var question: String {
        let words = consoleOrder.words
        var title = words.question ?? "\(words.verb.capitalizedFirst) \(words.noun)?"
        if case .known(let radius) = lookup, let lostCount = radius.lostMessages, lostCount > 0 {
            title += " \(Figures.messages(lostCount)) will be deleted"
        }
        return title
    }

    /// Names the object, its vhost and its broker.
    private func targetLines(_ state: ConsoleState) -> [DialogLine] {
        let vhost = consoleOrder.target.vhost
        let place = "\(vhost.isEmpty ? "on" : "vhost \(vhost) on") \(state.monitor.endpoint)"
        let lines: [DialogLine] = [.text(consoleOrder.words.title, .title), .text(place, .dim)]
        return lines + (consoleOrder.usesAMQP ? state.amqpAddressLines : [])
    }

    /// What the change would do, or why that is not known.
    private func planLines(_ state: ConsoleState, width: Int) -> [DialogLine] {
        switch lookup {
        case .pending where followsForm:
            DialogLine.wrap(
                "Checking for side effects. If there are none, the change is made without a question …", .text, width)
        case .pending: [.text("Refreshing the \(consoleOrder.words.noun) …", .text)]
        case .failed(let error): DialogLine.wrap(error.message, .critical, width, limit: 4)
        case .known(let radius): planLines(of: radius, state, width: width)
        }
    }

    /// The decision, followed by its consequences.
    private func planLines(of radius: BlastRadius, _ state: ConsoleState, width: Int) -> [DialogLine] {
        let decision = [radius.description(at: state.now).decision, consoleOrder.omission].compactMap { $0 }
        let decisionLines = decision.flatMap { DialogLine.wrap($0, .text, width) }
        let sections = [
            harmLines(showsDetails: state.showsDialogDetails), state.consequenceLines(of: radius, width: width),
        ]
        return decisionLines + sections.flatMap { $0.isEmpty ? [] : [.empty] + $0 }
    }

    /// One box for each harm.
    private func harmLines(showsDetails: Bool) -> [DialogLine] {
        guard !harms.isEmpty else { return [] }
        let blocksAll = !consoleOrder.isGroup && harms.contains { $0.alternative == .refusal && $0.part == nil }
        let heading = blocksAll ? "Nothing is changed unless you accept this:" : "Left out unless ticked:"
        return [.text(heading, .warning)]
            + harms.enumerated().map { index, harm in
                let text = showsDetails ? harm.sentenceWithPart : harm.headlineWithPart
                return .choice(
                    DialogLine.check(acceptance.covers(harm)), Impact(harm).severity.sign.0 + text,
                    isFocused: focus == .harm(index))
            }
    }

    private func objectLines(width: Int) -> [DialogLine] {
        guard case .known(let radius) = lookup else { return [] }
        return radius.objects.flatMap { DialogLine.wrap($0, .dim, width) }
    }

    /// The request to type the object's name; empty if a key is enough.
    private func requestToType(width: Int) -> [DialogLine] {
        let isNameRequired = focusOrder.contains(.name)
        guard isNameRequired else { return [] }
        let words = consoleOrder.words
        let request =
            switch typingReason {
            case .always?: "Type"
            case .manyMessages?: "Many messages: type"
            case .unknown?, nil: "No message count yet: type"
            }
        // Spell out the name only if it is not obvious from the title above.
        let isNameObvious = consoleOrder.target.name == words.title || words.isAboutQueue
        let name = isNameObvious ? "the \(words.noun)'s name" : textToType
        let whatToType =
            consoleOrder.isGroup ? "the number of \(consoleOrder.steps[0].words.noun)s, \(textToType)," : name
        return [.empty] + DialogLine.wrap("\(request) \(whatToType) to confirm.", .warning, width)
    }

    private var typingField: [DialogLine] {
        guard focusOrder.contains(.name) else { return [] }
        var lines: [DialogLine] = [
            .field(consoleOrder.isGroup ? "number" : "name", typedName, isFocused: focus == .name)
        ]
        if refusedPaste { lines.append(.text("Type the name; pasting is disabled.", .warning)) }
        return lines
    }

    private var optionLines: [DialogLine] {
        guard !options.isEmpty else { return [] }
        let choices: [DialogLine] = options.enumerated().map { index, option in
            .choice(DialogLine.check(option.isOn), option.label, isFocused: focus == .option(index))
        }
        return [.empty] + choices
    }

    private var buttonLine: DialogLine {
        let words = consoleOrder.words
        var buttons = [("Cancel", isFocused: focus == .cancel, isEnabled: true)]
        let hasConfirmButton = focusOrder.contains(.confirm)
        if hasConfirmButton {
            let label = words.button ?? words.verb.capitalizedFirst
            buttons.append((label, isFocused: focus == .confirm, isEnabled: canConfirm))
        }
        return .buttons(buttons)
    }
}

extension ConsoleState {
    /// A dialog line that shows the broker's AMQP address. The array is empty if the address is unknown.
    var amqpAddressLines: [DialogLine] {
        guard let address = settings.amqpAddress(monitor.endpoint, monitor.overview.value) else { return [] }
        return [.text("over AMQP at \(address)", .dim)]
    }
}
