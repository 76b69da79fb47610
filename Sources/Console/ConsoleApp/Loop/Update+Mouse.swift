import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

extension ConsoleState {
    /// Handles the mouse. The wheel moves the selection. A click selects a row, opens a tab, sorts by a column or
    /// presses a key of the footer. While a dialog is open only the footer works, so that an accidental click elsewhere
    /// cannot confirm anything.
    mutating func handleMouse(_ mouse: MouseEvent) -> [Effect] {
        if mouse.button == .left, mouse.row == ChromeLayout(size).footer, !isTooSmall {
            guard let clickedKey = Footer(self, width: size.columns).key(at: mouse.column) else { return [] }
            return press(clickedKey)
        }
        let isConnecting = opening != nil
        guard dialog == nil, !isConnecting else { return [] }
        switch mouse.button {
        case .wheelUp: return perform(.up)
        case .wheelDown: return perform(.down)
        case .left: return handleLeftClick(column: mouse.column, row: mouse.row)
        case .middle, .right, .release: return []
        }
    }

    /// Handles a left click on a tab or in the panel. The panel may handle the click itself; otherwise its list does.
    private mutating func handleLeftClick(column: Int, row: Int) -> [Effect] {
        let chrome = ChromeLayout(size)
        if row == chrome.tabs {
            let tab = Tab.all(self, width: size.columns).first { $0.columns.contains(column) }
            return tab.map { perform($0.action) } ?? []
        }
        let rowInPanel = row - chrome.panel.row
        if let effects = click(column: column, row: rowInPanel, in: panel.type) { return effects }
        return keyScope.isList ? clickList(column: column, row: rowInPanel) : []
    }

    /// Sorts by a clicked header, selects a clicked row, or opens it if it was selected. `row` counts from the panel's
    /// top.
    private mutating func clickList(column: Int, row: Int) -> [Effect] {
        let layout = listLayout
        // Line 0 holds the column headers.
        let line = row - layout.table.row
        if line == 0 {
            guard let clickedColumn = tableLayout.index(at: column - layout.table.column) else { return [] }
            return sort(byColumn: clickedColumn)
        }
        let index = list.top(height: layout.rowCount) + line - 1
        guard line > 0, line <= layout.rowCount, list.rows.indices.contains(index) else { return [] }
        let wasSelected = list.cursor == index
        list.select(row: index)
        selectedAt = now
        return wasSelected ? perform(.open) : []
    }
}
