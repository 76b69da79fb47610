import WarrenTerminal

/// Formats a small table as lines of text, for a detail view.
package enum TextTable {
    /// Pads each column to its longest text, up to `widest`. Longer text is truncated, except in the last cell of a
    /// row. The columns in `figures` are right-aligned.
    package static func lines(_ rows: [[String]], figures: Range<Int> = 0..<0, widest: Int = 40) -> [String] {
        let columnCount = rows.map(\.count).max() ?? 0
        var widths = [Int](repeating: 0, count: columnCount)
        for cells in rows {
            for (column, text) in cells.enumerated() {
                widths[column] = min(widest, max(widths[column], TextWidth.of(text)))
            }
        }
        return rows.map { line($0, widths: widths, figures: figures) }
    }

    /// One row with given column widths. A last cell that is no figure needs none.
    package static func line(_ cells: [String], widths: [Int], figures: Range<Int>) -> String {
        cells.enumerated().map { column, text in
            let isLastCell = column == cells.count - 1
            if figures.contains(column) {
                // An extra space separates the last figure from the left-aligned text after it.
                let isBeforeText = column == figures.last && !isLastCell
                return TextWidth.padLeft(text, widths[column]) + (isBeforeText ? " " : "")
            }
            return isLastCell ? text : text.cell(widths[column])
        }.joined(separator: " ")
    }
}
