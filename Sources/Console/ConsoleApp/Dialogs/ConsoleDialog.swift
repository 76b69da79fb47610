import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

/// A dialog that works directly on the ``ConsoleState``. Assigning it to ``ConsoleState/dialog`` opens it.
protocol ConsoleDialog: Dialog {
    /// Handles a key. A dialog that changes must store an updated copy of itself in `state.dialog`, or close itself.
    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect]
    /// Draws the dialog on top of everything else. The canvas is the whole screen.
    func draw(_ state: ConsoleState, _ canvas: inout Canvas)
}

extension ChoiceMenu {
    /// The menu of vhosts. Its first line selects all vhosts, and is marked `0`, the standard key for that.
    static func vhosts(_ state: ConsoleState) -> ChoiceMenu {
        // Nil stands for all vhosts.
        let vhosts = [nil] + state.vhosts.map(Optional.some)
        return ChoiceMenu(
            title: "Vhost", verb: "show", key: "v",
            choices: vhosts.map { vhost in (vhost == nil ? "0" : " ", vhost ?? "all vhosts") },
            cursor: vhosts.firstIndex(of: state.pageRequest.vhost) ?? 0,
            choose: { index, _ in [.pickVhost(vhosts[index])] })
    }

    /// The menu of the open list's sort orders; nil if the panel is not a list.
    static func sortOrders(_ state: ConsoleState) -> ChoiceMenu? {
        guard let keys = state.panel.listing?.sortKeys, !keys.isEmpty else { return nil }
        let order = state.wantedOrder
        let directionArrow = order?.isDescending == true ? "▼" : "▲"
        return ChoiceMenu(
            title: "Sort by", verb: "sort by it", key: "s",
            choices: keys.enumerated().map { index, key in (index == order?.key ? directionArrow : " ", key.title) },
            cursor: order?.key ?? 0,
            choose: { key, _ in [.sort(byKey: key)] })
    }
}
