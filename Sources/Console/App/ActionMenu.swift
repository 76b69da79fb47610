import Terminal

/// A menu of all actions for the selected row or the panel, with their keys, for users who do not know the keys yet.
struct ActionMenu: Sendable {
    let actions: [Action]
    var cursor = 0

    init(_ state: ConsoleState) {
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
