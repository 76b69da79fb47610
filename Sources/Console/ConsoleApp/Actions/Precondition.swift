import WarrenManagementModel
import WarrenMonitor
import WarrenRecording

typealias Precondition = PreconditionOf<ConsoleState>

extension Precondition {
    /// A condition on the endpoint. It counts as met until the endpoint has answered.
    static func endpoint(_ refusal: @escaping @Sendable (EndpointCapabilities, ConsoleState) -> String?) -> Precondition
    {
        Precondition { state in state.monitor.capabilities.flatMap { refusal($0, state) } }
    }

    /// The broker must have a feature.
    static func feature(_ refusal: @escaping @Sendable (EndpointCapabilities) -> String?) -> Precondition {
        var condition = endpoint { endpoint, _ in refusal(endpoint) }
        condition.isFeature = true
        return condition
    }

    /// The user must have a tag.
    static func tag(_ tag: EndpointUser.Tag) -> Precondition {
        endpoint { endpoint, _ in
            guard let user = endpoint.user, !user.has(tag) else { return nil }
            return "the user \(user.name) needs the tag \(tag.rawValue)"
        }
    }
}

extension PanelID {
    /// What it takes to open the panel.
    var needs: [Precondition] {
        var live = Precondition { $0.playback == nil ? nil : "a recording does not have this" }
        live.isFeature = true
        return (isRecorded ? [] : [live]) + type.needs
    }
}

extension ConsoleState {
    /// The panels of features that this broker lacks. Tabs, menus, the help and completions leave them out; their keys
    /// and commands still say why.
    var hiddenPanels: [PanelID] {
        PanelID.all.filter { $0 != panel && $0.needs.contains { $0.isFeature && $0.refusal(self) != nil } }
    }

    /// The actions of this place, without those that open a hidden panel.
    var shownActions: [Action] {
        let hidden = Set(hiddenPanels.map(\.name))
        return keyScope.actions.filter { !hidden.contains($0.name) }
    }

    /// Why an action cannot be done now on the selected object; `nil` if it can.
    func refusal(of action: Action) -> String? {
        refusal(ofAnyPlace: action) ?? panel.type.refusal(of: action.standIn(self) ?? action, self)
            ?? (keyScope.offers(action) ? nil : "not available in \(keyScope.title)")
    }

    /// The same for a command that names its object, and so works in every place.
    func refusal(ofAnyPlace action: Action) -> String? {
        let action = action.standIn(self) ?? action
        if action.isDangerous, let refusal = writeGuard.refusal(at: now) { return refusal }
        if action.isDangerous, past.shownTime != nil {
            return "old data is shown; press \(keyName(of: .pause)) for live data"
        }
        if let refusal = majorityRefusal(of: action) { return refusal }
        for need in action.needs { if let reason = need.refusal(self) { return reason } }
        return nil
    }
}
