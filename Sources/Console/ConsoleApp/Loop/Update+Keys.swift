import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

extension ConsoleState {
    /// Passes a key to the open dialog or, if there is none, performs the action that is bound to the key.
    mutating func press(_ key: Key) -> [Effect] {
        if isSecondInterrupt(key) { return [.quit] }
        // Any key means that the user has moved on: a refused form no longer reopens, and the welcome message is
        // removed.
        sentForm?.isAwaited = false
        if showsWelcome { status = nil }
        settings.welcome = nil
        if let opening { return press(key, while: opening) }
        let action = action(for: key)
        if isTooSmall { return performOnTooSmallScreen(action) }
        guard let dialog else { return action.map { perform($0) } ?? [] }
        return press(key, in: dialog, boundTo: action)
    }

    /// Performs an action on a screen that is too small to show a panel or a dialog. Only suspend and redraw work, and
    /// quit if it needs no warning about the embedded broker.
    private mutating func performOnTooSmallScreen(_ action: Action?) -> [Effect] {
        if action == .quit, lossOnQuit == nil { return [.quit] }
        guard let action, action == .suspend || action == .redraw else { return [] }
        return perform(action)
    }

    /// Handles a key while a dialog is open. `action` is what the key would do without the dialog.
    private mutating func press(_ key: Key, in dialog: any Dialog, boundTo action: Action?) -> [Effect] {
        let hasPages = dialog is ConfirmDialog || dialog is Form
        if hasPages, key == .pageDown || key == .pageUp {
            dialogPage += key == .pageDown ? 1 : -1
            return []
        }
        if hasPages, dialog.detailKeys.contains(key) {
            showsDialogDetails.toggle()
            dialogPage = 0
            return []
        }
        // A key file may bind `y` to the action that opened the dialog. Holding that key down must not confirm it.
        if key == "y", dialog.isConfirmedByY, let action {
            let isKeyThatOpenedDialog = (action.substitute(self) ?? action) == lastAction
            if isKeyThatOpenedDialog { return [] }
        }
        if action == .redraw { return perform(.redraw) }
        if let consoleDialog = dialog as? any ConsoleDialog { return consoleDialog.handle(key, &self) }
        return apply((dialog as? any PanelDialog)?.handle(key, self) ?? [])
    }

    /// Records a ctrl-c, and returns whether it is the second in a row. A second ctrl-c always quits the console.
    private mutating func isSecondInterrupt(_ key: Key) -> Bool {
        // Ctrl-c counts only if it closes a dialog or is bound to quit, because a key file may bind it to another
        // action.
        let closesOrQuits = dialog != nil || action(for: key) == .quit
        let isInterrupt = key == .control("c") && closesOrQuits
        defer { interruptedAt = isInterrupt ? now : nil }
        guard isInterrupt, let interruptedAt else { return false }
        // While the question that the first ctrl-c opened is on the screen, there is no time limit for the second.
        if dialog is LeaveQuestion { return true }
        return now - interruptedAt <= Self.interruptTime
    }

    /// The maximum time between two presses of ctrl-c for the second one to quit the console.
    private static let interruptTime: Duration = .seconds(2)

    /// Whether an input is a `y` that would confirm a dialog, but arrived together with other keys. That is how a
    /// terminal without bracketed paste sends pasted text.
    func isPastedYes(_ input: InputEvent, among inputs: [InputEvent]) -> Bool {
        guard input == .key("y"), dialog?.isConfirmedByY == true else { return false }
        let keyCount = inputs.count { if case .key = $0 { true } else { false } }
        return keyCount > 1
    }

    /// Inserts pasted text into the open dialog. Without a dialog the text is ignored, so that it cannot act as key
    /// presses.
    mutating func paste(_ text: String) {
        guard var dialog else {
            status = .note("Paste ignored. Press / to filter or : for a command first.")
            return
        }
        // A single-line field takes only the first line, because any further lines were probably meant for a shell.
        let takesLines = (dialog as? Form)?.focused?.takesLines == true
        dialog.paste(takesLines ? text : String(text.prefix { !$0.isNewline }))
        self.dialog = dialog
        // The filter prompt leaves the rows unfrozen, so that they show the effect of the text at once.
        if !dialog.freezesRows { updateRows() }
    }
}

extension ConsoleState {
    /// Closes the dialog and unfreezes the order of the rows.
    mutating func closeDialog() {
        dialog = nil
        updateRows()
    }

    /// Closes the dialog and runs what the user has chosen in it. The rows are reordered only afterwards, so that the
    /// choice applies to the row that the user saw selected.
    mutating func closeDialog(running choice: (inout ConsoleState) -> [Effect]) -> [Effect] {
        dialog = nil
        defer { updateRows() }
        return choice(&self)
    }
}
