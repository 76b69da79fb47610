import WarrenBasics
import WarrenPanelKit

extension Action {
    /// Every action, without duplicates.
    static let all: [Action] = {
        KeyScope.all.flatMap(\.actions).uniqued()
    }()

    static func named(_ name: String) -> Action? { all.first { $0.name == name } }

    /// The action that opens a panel. If the panel is a list, its command may also name an object: `:queues NAME`.
    static func show(_ panel: PanelID) -> Action {
        Action(
            name: panel.name, defaultKeys: panel.key.map { [$0] } ?? [], label: panel.name,
            description: panel.type.title.summary,
            scope: .everywhere, group: .view, needs: panel.needs,
            naming: panel.listing == nil ? .none : .object)
    }

    /// The panels and detail views that offer this action.
    var places: [KeyScope] { KeyScope.all.filter { $0.offers(self) } }

    /// The panels whose objects are searched for NAME when the user types this action as a command: `:delete NAME`.
    var panelsForNameLookup: [PanelID] {
        switch naming {
        case .none: []
        // The action applies to an object, so search every panel whose detail view offers it, except Diagnosis.
        case .target: PanelID.allCases.filter { $0 != .diagnosis && KeyScope.detail($0).offers(self) }
        // The action opens a panel, as in `:queues NAME`, so search only that panel.
        case .object: PanelID.allCases.filter { $0.name == name }
        }
    }
}
