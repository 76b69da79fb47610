import WarrenChanges
package import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// Sorting and filtering a list.
extension ConsoleState {

    /// The table that draws the rows of a list, with the user's choice of columns, scroll position and sort order.
    package func table(of list: ObjectList) -> Table<ObjectRow> {
        var table = Table(list.panel.listing?.columns ?? [], longestCells: list.longestCells)
        table.firstColumn = list.firstColumn
        table.showsAllColumns = showsAllColumns
        table.chosen = chosenColumns(of: list.panel)
        table.shorten = nodeNames.fit
        if let order = list.order, let column = list.panel.listing?.sortKeys[order.key].column {
            table.sort = (column, order.isDescending)
        }
        return table
    }

    /// The positions and widths of the open list's columns on the screen.
    var tableLayout: TableLayout { table(of: list).layout(width: listLayout.table.columns) }

    /// The order that the user has chosen for the open list.
    var wantedOrder: ListOrder? { panel.listing?.arranger.wantedOrder(self) }

    /// The column that the open list is sorted by; nil if no column shows the sort key.
    var sortColumn: Int? { wantedOrder.flatMap { panel.listing?.sortKeys[$0.key].column } }

    /// Sorts by the next sortable column to the left (`step` is -1) or to the right (`step` is 1).
    mutating func sort(towards step: Int) -> [Effect] {
        let sortableColumns = tableLayout.places.map(\.index).filter { sortKey(of: $0) != nil }
        guard !sortableColumns.isEmpty else { return [] }
        guard let currentIndex = sortColumn.flatMap(sortableColumns.firstIndex(of:)) else {
            // The current sort column is not visible, so start at the first or the last column.
            let edgeIndex = step > 0 ? 0 : sortableColumns.count - 1
            return sort(byColumn: sortableColumns[edgeIndex])
        }
        let nextIndex = (currentIndex + step + sortableColumns.count) % sortableColumns.count
        return sort(byColumn: sortableColumns[nextIndex])
    }

    /// Sorts by a column if the list can be sorted by it.
    mutating func sort(byColumn column: Int) -> [Effect] { sortKey(of: column).map { sort(byKey: $0) } ?? [] }

    /// The index of the sort key that a column shows; nil if the list cannot be sorted by that column.
    private func sortKey(of column: Int) -> Int? { panel.listing?.sortKeys.firstIndex { $0.column == column } }

    /// Sorts by the sort key at an index, or reverses the order if the list is already sorted by it. At first, numbers
    /// are sorted in descending order and text in ascending order. The choice is saved in the preferences.
    mutating func sort(byKey key: Int) -> [Effect] {
        guard let listing = panel.listing else { return [] }
        let isDescending: Bool
        if let currentOrder = wantedOrder, currentOrder.key == key {
            isDescending = !currentOrder.isDescending
        } else if let column = listing.sortKeys[key].column {
            isDescending = listing.columns[column].kind != .text
        } else {
            // No column shows this key, so there is no kind to go by.
            isDescending = false
        }
        preferences.orders[panel.name] = Preferences.Order(by: listing.sortKeys[key].id, descending: isDescending)
        return setOrder(ListOrder(key: key, isDescending: isDescending), of: panel)
    }

    /// Reverses the order of the open list, by choosing its current sort key again.
    mutating func invertSort() -> [Effect] { wantedOrder.map { sort(byKey: $0.key) } ?? [] }

    /// Sorts the loaded rows of a list. If the broker sorts that list, as it does the queues, a new page is requested
    /// too.
    mutating func setOrder(_ order: ListOrder, of panel: PanelID) -> [Effect] {
        self[panel].order = order
        updateList(of: panel)
        guard let request = panel.listing?.arranger.request(orderedBy: order, self) else { return [] }
        return requestPage(request)
    }

    mutating func requestPage(_ request: QueuePageRequest) -> [Effect] {
        pageRequest = request
        return [.monitor(.list(request))]
    }

    /// Applies a filter to the open list, and requests a new page if the broker has to apply a part of the filter.
    mutating func setFilter(_ text: String) -> [Effect] {
        list.filter = text.allSatisfy(\.isWhitespace) ? "" : text
        updateList(of: panel)
        guard let request = panel.listing?.arranger.requestAfterFilter(self) else { return [] }
        return requestPage(request)
    }
}
