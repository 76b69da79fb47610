import WarrenConsoleKit
import WarrenPanelKit

extension Footer {
    /// Creates the footer. It shows the keys of the open dialog or, if no dialog is open, the available actions in the
    /// order of their `footerRank`.
    init(_ state: ConsoleState, width: Int) {
        let openingContextHints: [KeyHint]? = state.opening == nil ? nil : [("esc", "cancel")]
        if let hints = state.dialog?.hints ?? openingContextHints {
            // The hint that confirms a change is placed far from the hints that start one, so that a double click
            // cannot hit both.
            let confirmHints = state.dialog?.preparesChange == true ? hints.filter { $0.key == "y" } : []
            let otherHints = hints.filter { $0.key != confirmHints.first?.key }
            self.init(left: otherHints, right: confirmHints, width: width)
            return
        }
        func hint(_ action: Action) -> KeyHint {
            (state.keyName(of: action), action.labelWhileOn(state) ?? action.label)
        }
        let actions = state.keyScope.actions.filter { !state.settings.keys.keys(of: $0).isEmpty }
        // Actions of rank 0 are always shown, at the right. The others fill the remaining room from the left.
        func rank(_ action: Action) -> Int { action.footerRank ?? 0 }
        let rankedActions = actions.filter { rank($0) > 0 && $0 != .show(state.panel) }.sorted { rank($0) < rank($1) }
        let leftActions = rankedActions.lazy.filter { state.refusal(of: $0) == nil }
        let showsBack = state.keyScope.isDetail || state.panel == .messages
        let rightActions: [Action] = (showsBack ? [.back] : []) + actions.filter { $0.footerRank == 0 }
        self.init(left: leftActions.map(hint), right: rightActions.map(hint), width: width)
    }
}
