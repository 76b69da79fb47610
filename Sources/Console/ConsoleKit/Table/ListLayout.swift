package import WarrenTerminal

/// The layout of a list panel: the box with the list, and below it a preview that describes the selected row. The
/// preview gets all the rows that a short list does not need.
package struct ListLayout: Hashable, Sendable {
    /// A panel of at least this many rows reserves room for the details of the selected row, not just for one sentence.
    package static let previewHeight = 32

    /// The list with its border.
    package let box: Rect
    /// The area that describes the selected row; nil if the list is empty or the panel is too short.
    package let preview: Rect?

    /// The area of the column headers and the rows. It has a blank column before the right border, but none after the
    /// left border, because the selection marker is drawn there.
    package var table: Rect { Rect(column: 1, row: box.row + 1, columns: box.columns - 3, rows: box.rows - 2) }
    /// How many rows fit under the column headers.
    package var rowCount: Int { max(0, table.rows - 1) }

    /// How many screen rows are reserved for the preview, however long the list is. A taller panel reserves more.
    private static func reservedRows(inPanelOf rows: Int) -> Int {
        let detailsAndChartsRows = 14
        let twoLineBoxRows = 4
        let oneLineBoxRows = 3
        let isTallPanel = rows >= previewHeight
        if isTallPanel { return detailsAndChartsRows }
        if rows >= 12 { return twoLineBoxRows }
        return rows >= 9 ? oneLineBoxRows : 0
    }

    /// Lays out a list of `count` rows in a panel that has the given size, below `headerRows` rows of the panel's own.
    package init(_ size: Size, count: Int, headerRows: Int = 0) {
        let area = Rect(size).below(headerRows)
        let previewRows = Self.reservedRows(inPanelOf: area.rows)
        // The two borders and the column headers take three rows.
        let neededRows = min(count, area.rows) + 3
        let hasPreview = count != 0 && previewRows != 0
        let height = hasPreview ? min(area.rows - previewRows, neededRows) : area.rows
        box = area.top(height)
        preview = height < area.rows ? area.below(height) : nil
    }
}
