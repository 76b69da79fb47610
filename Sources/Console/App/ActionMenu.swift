import Terminal

/// A menu of all actions for the selected row or the panel, with their keys, for users who do not know the keys yet.
struct ActionMenu: Sendable {
    let title: String
    let actions: [Action]
    var cursor = 0

    /// The menu of the panels, those without a tab first.
    static func panels(_ state: ConsoleState) -> ActionMenu {
        let panels = Panel.all.filter { $0.key == nil } + Panel.all.filter { $0.key != nil }
        let cursor = state.panel.key == nil ? panels.firstIndex(of: state.panel) : nil
        return ActionMenu(title: "Panels", actions: panels.map(Action.show), cursor: cursor ?? 0)
    }

    private init(title: String, actions: [Action], cursor: Int) {
        (self.title, self.actions, self.cursor) = (title, actions, cursor)
    }

    init(_ state: ConsoleState) {
        title = "Actions"
        let groups: [Action.Group] = [.change, .list, .console]
        actions = groups.flatMap { group in
            state.place.actions.filter { $0.group == group && $0 != .actions }
        }
    }

    mutating func move(_ step: Int) {
        guard !actions.isEmpty else { return }
        cursor = (cursor + step + actions.count) % actions.count
    }

    /// Moves the cursor to an entry, or to the nearest one.
    mutating func go(to place: Int) { cursor = max(0, min(place, actions.count - 1)) }
}
