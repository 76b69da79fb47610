import WarrenManagementModel
import WarrenTerminal

/// A short menu from which the user chooses one line.
struct ChoiceMenu: Dialog {
    let title: String
    /// What Enter does, for the footer.
    let verb: String
    /// The key that has opened the menu. It moves to the next line.
    let key: Key
    let choices: [(mark: String, text: String)]
    var cursor: Int
    let choose: @Sendable (_ place: Int, inout ConsoleState) -> [Effect]

    var hints: [KeyHint] { [("↑↓", "choose"), ("enter", verb), ("esc", "cancel")] }

    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect] {
        if key == .enter || key.closesMenu {
            state.closeDialog()
            return key == .enter ? choose(cursor, &state) : []
        }
        var next = self
        next.cursor = (key == self.key ? .down : key).move(cursor, inMenuOf: choices.count) ?? cursor
        state.dialog = next
        return []
    }

    func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        canvas.putDialog(title, choices.enumerated().map { .choice($1.mark, $1.text, isFocused: $0 == cursor) })
    }
}

extension ChoiceMenu {
    static func vhosts(_ state: ConsoleState) -> ChoiceMenu {
        let vhosts = [nil] + state.vhosts.map(Optional.some)
        return ChoiceMenu(
            title: "Vhost", verb: "show", key: "v", choices: vhosts.map { ($0 == nil ? "0" : " ", $0 ?? "all vhosts") },
            cursor: vhosts.firstIndex(of: state.pageRequest.vhost) ?? 0, choose: { $1.pick(vhost: vhosts[$0]) })
    }

    /// The orders of the open list; nil if the panel is no list.
    static func sortOrders(_ state: ConsoleState) -> ChoiceMenu? {
        guard let keys = state.panel.listing?.sortKeys, !keys.isEmpty else { return nil }
        let order = state.wantedOrder
        let mark = order?.isDescending == true ? "▼" : "▲"
        return ChoiceMenu(
            title: "Sort by", verb: "sort by it", key: "s",
            choices: keys.enumerated().map { ($0 == order?.key ? mark : " ", $1.title) }, cursor: order?.key ?? 0,
            choose: { $1.sort(byKey: $0) })
    }
}
