import WarrenChanges
package import WarrenPanelKit
import WarrenQueuePanels
import WarrenRecording

extension ConsoleState {
    /// The panels for features that this broker lacks. They are left out of the tabs, menus, help and completions, but
    /// their keys and commands still explain why they are unavailable.
    var hiddenPanels: [PanelID] {
        PanelID.allCases.filter { candidate in
            let isOpen = candidate == panel
            guard !isOpen else { return false }
            return candidate.needs.contains { need in need.isFeature && need.refusal(self) != nil }
        }
    }

    /// The actions of the current panel or detail view, without those that open a hidden panel.
    var shownActions: [Action] {
        let hiddenNames = Set(hiddenPanels.map(\.name))
        return keyScope.actions.filter { !hiddenNames.contains($0.name) }
    }

    /// Why nothing on the broker can be changed now; nil if changes are allowed.
    var changeRefusal: String? {
        if let refusal = writeGuard.refusal(at: now) { return refusal }
        return past.shownTime == nil ? nil : "you are viewing past data; press \(keyName(of: .pause)) for live data"
    }

    /// Why an action cannot be done now on the selected object; `nil` if it can.
    package func refusal(of action: Action) -> String? {
        if let reason = refusalInAnyPanel(of: action) { return reason }
        // For some selected objects, another action runs in place of this one.
        let actionToRun = action.substitute(self) ?? action
        if let reason = panel.type.refusal(of: actionToRun, self) { return reason }
        return keyScope.offers(action) ? nil : "not available in \(keyScope.title)"
    }

    /// Like ``refusal(of:)``, but without the checks that depend on the current panel. A command that names its object
    /// needs only these checks, because it works in every panel.
    package func refusalInAnyPanel(of action: Action) -> String? {
        // For some selected objects, another action runs in place of this one.
        let action = action.substitute(self) ?? action
        if action.isDangerous, let changeRefusal { return changeRefusal }
        if let refusal = majorityRefusal(of: action) { return refusal }
        // The same action also stops waiting for a change whose result is unknown.
        if action == .stopMove, activities.isEmpty, unknownResults.isEmpty {
            return "no move, tail or drill is running"
        }
        if action == .undo, undoable.isEmpty {
            return "nothing to undo; \(keyName(of: .copies)) lists the safety copies"
        }
        for need in action.needs { if let reason = need.refusal(self) { return reason } }
        return nil
    }
}
