import WarrenConsoleKit
import WarrenPanelKit

extension Footer {
    /// Creates the footer with the keys of the open dialog, or else with the available actions in the order of their
    /// `footerRank`.
    init(_ state: ConsoleState, width: Int) {
        if let hints = state.dialog?.hints ?? state.opening.map({ _ in [("esc", "cancel")] }) {
            // The hint that confirms a change is placed far from the hints that start one, so that a double click
            // cannot hit both.
            let yes = state.dialog?.preparesChange == true ? hints.filter { $0.key == "y" } : []
            self.init(left: hints.filter { $0.key != yes.first?.key }, right: yes, width: width)
            return
        }
        func hint(_ action: Action) -> KeyHint { (state.keyName(of: action), action.label) }
        let actions = state.keyScope.actions.filter { !state.settings.keys.keys(of: $0).isEmpty }
        let left = actions.filter { ($0.footerRank ?? 0) > 0 && $0 != .show(state.panel) }
            .sorted { ($0.footerRank ?? 0) < ($1.footerRank ?? 0) }.lazy.filter { state.refusal(of: $0) == nil }
        let back: [Action] = state.keyScope.isDetail || state.panel == .messages ? [.back] : []
        self.init(left: left.map(hint), right: (back + actions.filter { $0.footerRank == 0 }).map(hint), width: width)
    }
}
