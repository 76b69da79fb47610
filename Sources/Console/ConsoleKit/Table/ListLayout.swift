package import WarrenTerminal

/// The box of a list, and the area under it that tells of the selected row. A short list leaves all its spare rows to
/// that area.
package struct ListLayout: Hashable, Sendable {
    /// From this height on, a panel keeps room for more than the sentence about the selected row.
    package static let previewHeight = 32

    /// The list with its border.
    package let box: Rect
    /// The area of the selected row; nil if the list is empty or the panel is too low.
    package let preview: Rect?

    /// The column heads and the rows. The mark of the selection stands next to the left border.
    package var table: Rect { Rect(column: 1, row: 1, columns: box.columns - 3, rows: box.rows - 2) }
    /// How many rows fit under the heads.
    package var rowCount: Int { max(0, table.rows - 1) }

    /// The layout for `count` rows in a panel of a size.
    package init(_ size: Size, count: Int) {
        let kept = size.rows >= Self.previewHeight ? 14 : size.rows >= 12 ? 4 : size.rows >= 9 ? 3 : 0
        // Two borders and the heads take three rows.
        let height = count == 0 || kept == 0 ? size.rows : min(size.rows - kept, min(count, size.rows) + 3)
        box = Rect(size).top(height)
        preview = height < size.rows ? Rect(size).below(height) : nil
    }
}
