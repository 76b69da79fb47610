package import WarrenTerminal

/// The box of a list, and the area below it that describes the selected row. A short list gives all its spare rows to
/// that area.
package struct ListLayout: Hashable, Sendable {
    /// A panel of at least this many rows reserves room for the details of the selected row, not just for one sentence.
    package static let previewHeight = 32

    /// The list with its border.
    package let box: Rect
    /// The area of the selected row; nil if the list is empty or the panel is too low.
    package let preview: Rect?

    /// The column heads and the rows. The mark of the selection stands next to the left border.
    package var table: Rect { Rect(column: 1, row: 1, columns: box.columns - 3, rows: box.rows - 2) }
    /// How many rows fit under the heads.
    package var rowCount: Int { max(0, table.rows - 1) }

    /// How many rows are reserved for the selected row, however long the list is.
    private static func reservedRows(inPanelOf rows: Int) -> Int {
        if rows >= previewHeight { return 14 }
        if rows >= 12 { return 4 }
        return rows >= 9 ? 3 : 0
    }

    /// The layout for `count` rows in a panel of a size.
    package init(_ size: Size, count: Int) {
        let kept = Self.reservedRows(inPanelOf: size.rows)
        // Two borders and the heads take three rows.
        let height = count == 0 || kept == 0 ? size.rows : min(size.rows - kept, min(count, size.rows) + 3)
        box = Rect(size).top(height)
        preview = height < size.rows ? Rect(size).below(height) : nil
    }
}
