import WarrenClusterPanels
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

/// A menu of actions with their keys, for users who do not know the keys yet.
struct ActionMenu: ConsoleDialog {
    private static let linesPerPage = 10
    /// The panels whose rows are identified by a number or a key that means nothing to the user.
    private static let panelsWithoutNames: Set<PanelID> = [
        .events, .timeline, .diagnosis, .audit, .upgrade, .definitions, .consumers, .messages,
    ]

    let title: String
    let actions: [Action]
    /// Why the menu has no action that changes the broker; nil if changes are allowed.
    var changeRefusal: String?
    var cursor = 0

    let hints: [KeyHint] = [("↑↓", "choose"), ("enter", "run"), ("esc", "cancel")]

    /// The menu of what can be done with the selected object, with the changes of the broker first; nil if there is
    /// nothing.
    static func onSelection(_ state: ConsoleState) -> ActionMenu? {
        guard let target = state.targetObject else { return nil }
        let selectionActions = state.keyScope.actions.filter { action in
            guard state.refusal(of: action) == nil else { return false }
            // A fault applies to the selected node. Following and marking a range apply to the list, not to the
            // selection.
            if action == .faultMenu || action == .restartNode { return target.panel == .nodes }
            return action.needsSelection && action != .follow && action != .markRange
        }
        let actions = selectionActions.filter { $0.group == .change } + selectionActions.filter { $0.group != .change }
        guard !actions.isEmpty else { return nil }
        return ActionMenu(title: title(for: target), actions: actions, changeRefusal: state.changeRefusal)
    }

    private static func title(for target: ObjectRef) -> String {
        let hasName = !target.id.name.isEmpty && !panelsWithoutNames.contains(target.panel)
        if hasName { return "Actions on \(target.noun) \(target.name)" }
        return target.panel.noun.map { "Actions on this \($0)" } ?? "Actions"
    }

    /// The menu of the panels that this broker supports. Panels without a tab come first.
    static func panels(_ state: ConsoleState) -> ActionMenu {
        let hiddenPanels = state.hiddenPanels
        let availablePanels = PanelID.allCases.filter { !hiddenPanels.contains($0) }
        func hasTab(_ panel: PanelID) -> Bool { panel.key != nil }
        let panels = availablePanels.filter { !hasTab($0) } + availablePanels.filter(hasTab)
        // Start on the open panel if it has no tab, and otherwise on the first line.
        let cursor = hasTab(state.panel) ? nil : panels.firstIndex(of: state.panel)
        return ActionMenu(title: "Panels", actions: panels.map(Action.show), cursor: cursor ?? 0)
    }

    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect] {
        // Also accept the key that opens the command prompt, because actions without a key are listed as `:command`.
        let chosenAction =
            key == .enter ? actions[cursor] : state.settings.keys.action(for: key, among: actions + [.command])
        if let chosenAction { return state.closeDialog { $0.perform(chosenAction) } }
        if let newCursor = cursor(after: key) {
            state.dialog = ActionMenu(title: title, actions: actions, changeRefusal: changeRefusal, cursor: newCursor)
        } else if key.closesMenu {
            state.closeDialog()
        }
        return []
    }

    /// The line to which a key moves the cursor; nil if the key does not move it.
    private func cursor(after key: Key) -> Int? {
        switch key {
        case .pageUp: max(0, cursor - Self.linesPerPage)
        case .pageDown: min(cursor + Self.linesPerPage, actions.count - 1)
        case .home, "g": 0
        case .end, "G": actions.count - 1
        // The key `a` opens the actions menu, and pressing it again moves to the next line.
        case "a": Key.down.move(cursor, inMenuOf: actions.count)
        default: key.move(cursor, inMenuOf: actions.count)
        }
    }

    /// The key or the command that the menu shows in front of an action.
    private static func keyLabel(of action: Action, _ state: ConsoleState) -> String {
        let name = state.keyName(of: action)
        guard let key = state.settings.keys.keys(of: action).first else { return name }
        // Do not show Enter as an action's key, because in a menu it runs the focused line.
        if key == .enter { return "" }
        // Add the panel's name, because the key of a tab alone does not say which panel it opens.
        let isTab = PanelID(rawValue: action.name) != nil
        return isTab ? "\(name) \(action.name)" : name
    }

    func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        let keys = actions.map { Self.keyLabel(of: $0, state) }
        let keyWidth = keys.map(TextWidth.of).max() ?? 0
        let lines = actions.enumerated().map { index, action in
            let refusal = state.refusal(of: action)
            let text = refusal.map { "\(action.label): \($0)" } ?? action.description
            return DialogLine.choice(
                TextWidth.padRight(keys[index], keyWidth + 1), text, isFocused: index == cursor, isGrey: refusal != nil)
        }
        let hasChanges = actions.contains { $0.group == .change }
        let note =
            changeRefusal.map { "No changes: \($0)" }
            ?? (hasChanges ? "Nothing is deleted before you confirm it." : nil)
        canvas.putDialog(title, lines + (note.map { [.empty] + DialogLine.wrap($0, .dim, canvas.dialogWidth) } ?? []))
    }
}
