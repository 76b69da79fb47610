import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

/// The dialog that asks for confirmation before quitting or suspending a console whose broker runs in this process.
struct LeaveQuestion: ConsoleDialog {
    enum Way: Hashable, Sendable { case quit, suspend }

    let way: Way
    let openedAt: Duration
    /// Whether the Quit or Suspend button has the focus, instead of Stay.
    var focusesLeave = false

    let isConfirmedByY = true
    var hints: [KeyHint] {
        [("y", way == .quit ? "quit" : "suspend"), ("esc", "stay"), ("tab", "next"), ("enter", "choose")]
    }

    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect] {
        let leaves: Bool
        switch key {
        case .escape, .control("c"): leaves = false
        case .tab, .backTab, .left, .right:
            state.dialog = LeaveQuestion(way: way, openedAt: openedAt, focusesLeave: !focusesLeave)
            return []
        // Ignore answers until the user has had time to read the question.
        case _ where state.now - openedAt < .confirmDelay: return []
        case .enter: leaves = focusesLeave
        case "y", "n": leaves = key == "y"
        default: return []
        }
        state.closeDialog()
        guard leaves else { return [] }
        return [way == .quit ? .quit : .suspend]
    }

    func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        let loss = state.lossOnQuit
        let verb = way == .quit ? "Quit" : "Suspend"
        let text = DialogLine.wrap(
            loss ?? "This also stops the embedded broker.", loss == nil ? .text : .warning, canvas.dialogWidth, limit: 4
        )
        let buttons = DialogLine.buttons([
            ("Stay", isFocused: !focusesLeave, isEnabled: true),
            (verb, isFocused: focusesLeave, isEnabled: true),
        ])
        canvas.putDialog("\(verb)?", text + [.empty, buttons])
    }
}
