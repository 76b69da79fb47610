import WarrenChanges
import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

/// Lets the user choose and order the columns of the open list. Each change applies at once.
struct ColumnMenu: ConsoleDialog {
    /// The indices of all columns, in the order of the menu.
    private var order: [Int]
    private var shown: Set<Int>
    private var cursor = 0

    let hints: [KeyHint] = [("space", "show or hide"), ("←→", "move"), ("r", "reset"), ("enter", "done")]

    init(_ state: ConsoleState) {
        let columns = state.panel.listing?.columns ?? []
        let movableColumns = columns.indices.filter { !columns[$0].isBeforeName }
        let chosenColumns = state.chosenColumns(of: state.panel) ?? movableColumns
        order = chosenColumns + movableColumns.filter { !chosenColumns.contains($0) }
        shown = Set(chosenColumns)
    }

    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect] {
        guard key != .enter, !key.closesMenu, let columns = state.panel.listing?.columns else {
            state.closeDialog()
            return []
        }
        var next = self
        switch key {
        case " " where columns[order[cursor]].isName: state.status = .note("The name column cannot be hidden.")
        case " ": next.shown.formSymmetricDifference([order[cursor]])
        case .left, "h", "K": next.moveColumn(by: -1)
        case .right, "l", "J": next.moveColumn(by: 1)
        case "r":
            state.preferences.columns[state.panel.name] = nil
            state.dialog = ColumnMenu(state)
            return []
        default: next.cursor = key.move(cursor, inMenuOf: order.count) ?? cursor
        }
        if next.order != order || next.shown != shown {
            next.saveChoice(of: columns, in: &state)
        }
        state.dialog = next
        return []
    }

    /// Stores the shown columns in the preferences, and scrolls the list back to its first column.
    private func saveChoice(of columns: [Column<ObjectRow>], in state: inout ConsoleState) {
        let chosenColumns = order.filter(shown.contains)
        state.preferences.columns[state.panel.name] = chosenColumns.map { columns[$0].id }
        state.list.firstColumn = 0
    }

    private mutating func moveColumn(by step: Int) {
        guard order.indices.contains(cursor + step) else { return }
        order.swapAt(cursor, cursor + step)
        cursor += step
    }

    func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        guard let columns = state.panel.listing?.columns else { return }
        let columnsOnScreen = Set(state.tableLayout.places.map(\.index))
        let titleWidth = 16
        let lines = order.enumerated().map { place, index -> DialogLine in
            let title = columns[index].wholeTitle
            let isShown = shown.contains(index)
            let isOnScreen = columnsOnScreen.contains(index)
            let text = isShown && !isOnScreen ? TextWidth.padRight(title, titleWidth) + " no room" : title
            return .choice(DialogLine.check(isShown), text, isFocused: place == cursor, isGrey: !isOnScreen)
        }
        canvas.putDialog("Columns", lines)
    }
}
