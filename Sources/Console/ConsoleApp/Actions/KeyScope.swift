import WarrenBasics
import WarrenPanelKit

/// A place in the console that has its own set of actions: a panel or a detail view. The same key may trigger different
/// actions in different places.
enum KeyScope: Hashable, Sendable {
    case panel(PanelID)
    /// The detail view of one object in a panel's list.
    case detail(PanelID)

    /// Every panel, each followed by its detail view if it has one.
    static let all = PanelID.allCases.flatMap { panel -> [KeyScope] in
        panel.listing == nil ? [.panel(panel)] : [.panel(panel), .detail(panel)]
    }

    var isList: Bool { if case .panel(let panel) = self { panel.listing != nil } else { false } }

    var isDetail: Bool { if case .detail = self { true } else { false } }

    /// The actions that are offered here, in the order in which the help lists them.
    var actions: [Action] { Self.actionsByPlace[self] ?? [] }

    func offers(_ action: Action) -> Bool { actions.contains(action) }

    /// The name of this place in the help and in error messages, such as "Queues" or "Queue details".
    var title: String {
        switch self {
        case .panel(let panel): panel.plural.capitalizedFirst
        case .detail(let panel): "\((panel.noun ?? "").capitalizedFirst) details"
        }
    }

    /// Names these places in a sentence. The details of an object are left out if its list is named.
    static func listed(_ places: [KeyScope]) -> String {
        let named = places.filter { place in
            guard case .detail(let panel) = place else { return true }
            return !places.contains(.panel(panel))
        }
        return named.map(\.title).joined(separator: ", ")
    }

    private static let actionsByPlace: [KeyScope: [Action]] = Dictionary(
        uniqueKeysWithValues: all.map { place in (place, place.collectActions()) })

    private func collectActions() -> [Action] {
        let panelOpeners = PanelID.allCases.map(Action.show)
        return panelOpeners + Action.navigation.filter(isInScope) + panelActions + Action.console.filter(isInScope)
    }

    /// The actions that the panel adds to the common ones.
    var panelActions: [Action] {
        switch self {
        case .panel(let panel): panel.type.actions.list + panel.type.actions.both
        case .detail(let panel): panel.type.actions.both + panel.type.actions.detail
        }
    }

    /// Whether a common action applies here. False for an action that only some panels offer, because those panels
    /// already include it in ``panelActions``.
    private func isInScope(_ action: Action) -> Bool {
        switch action.scope {
        case .panelsThatNameIt: false
        case .everywhere: true
        case .lists: isList
        case .details: isDetail
        case .listsAndDetails: isList || isDetail
        }
    }
}
