import WarrenChanges
import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

/// Lets the user choose and order the columns of the open list. Each change applies at once.
struct ColumnMenu: ConsoleDialog {
    /// The indices of the columns that the user can move, in the order of the menu.
    private var menuOrder: [Int]
    private var shownColumns: Set<Int>
    private var cursor = 0

    let hints: [KeyHint] = [("space", "show or hide"), ("←→", "move"), ("r", "reset"), ("enter", "done")]

    /// Lists the columns that are shown now, in their order, followed by the hidden ones.
    init(_ state: ConsoleState) {
        let columns = state.panel.listing?.columns ?? []
        let movableColumns = columns.indices.filter { !columns[$0].isBeforeName }
        let chosenColumns = state.chosenColumns(of: state.panel) ?? movableColumns
        menuOrder = chosenColumns + movableColumns.filter { !chosenColumns.contains($0) }
        shownColumns = Set(chosenColumns)
    }

    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect] {
        guard key != .enter, !key.closesMenu, let columns = state.panel.listing?.columns else {
            state.closeDialog()
            return []
        }
        var next = self
        switch key {
        case " " where columns[menuOrder[cursor]].isName: state.status = .note("The name column cannot be hidden.")
        case " ": next.toggleColumn(menuOrder[cursor])
        case .left, "h", "K": next.moveColumn(by: -1)
        case .right, "l", "J": next.moveColumn(by: 1)
        case "r":
            // Reset the panel to its default columns.
            state.preferences.columns[state.panel.name] = nil
            state.dialog = ColumnMenu(state)
            return []
        default: next.cursor = key.move(cursor, inMenuOf: menuOrder.count) ?? cursor
        }
        if next.menuOrder != menuOrder || next.shownColumns != shownColumns {
            next.saveChoice(of: columns, in: &state)
        }
        state.dialog = next
        return []
    }

    /// Stores the shown columns in the preferences, and scrolls the list back to its first column.
    private func saveChoice(of columns: [Column<ObjectRow>], in state: inout ConsoleState) {
        let chosenColumns = menuOrder.filter(shownColumns.contains)
        state.preferences.columns[state.panel.name] = chosenColumns.map { columns[$0].id }
        state.list.firstColumn = 0
    }

    private mutating func toggleColumn(_ column: Int) {
        if shownColumns.contains(column) { shownColumns.remove(column) } else { shownColumns.insert(column) }
    }

    private mutating func moveColumn(by step: Int) {
        guard menuOrder.indices.contains(cursor + step) else { return }
        menuOrder.swapAt(cursor, cursor + step)
        cursor += step
    }

    func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        guard let columns = state.panel.listing?.columns else { return }
        let columnsOnScreen = Set(state.tableLayout.places.map(\.index))
        let titleWidth = 16
        let lines = menuOrder.enumerated().map { line, index -> DialogLine in
            let title = columns[index].wholeTitle
            let isShown = shownColumns.contains(index)
            let isOnScreen = columnsOnScreen.contains(index)
            let text = isShown && !isOnScreen ? TextWidth.padRight(title, titleWidth) + " no room" : title
            return .choice(DialogLine.check(isShown), text, isFocused: line == cursor, isGrey: !isOnScreen)
        }
        canvas.putDialog("Columns", lines)
    }
}
