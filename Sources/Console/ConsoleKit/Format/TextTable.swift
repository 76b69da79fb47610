import WarrenTerminal

/// Formats a small table as lines of text, for a detail view.
package enum TextTable {
    /// Pads each column to its longest text, and truncates text that is longer than `widest`. The columns in `figures`
    /// are right-aligned.
    package static func lines(_ rows: [[String]], figures: Range<Int> = 0..<0, widest: Int = 40) -> [String] {
        let count = rows.map(\.count).max() ?? 0
        let widths = (0..<count).map { place in
            min(widest, rows.reduce(0) { max($0, TextWidth.of($1.dropFirst(place).first ?? "")) })
        }
        return rows.map { cells in
            cells.enumerated().map { place, text in
                if figures.contains(place) {
                    let isBeforeText = place == figures.last && place < cells.count - 1
                    return TextWidth.padLeft(text, widths[place]) + (isBeforeText ? " " : "")
                }
                return place == cells.count - 1 ? text : text.cell(widths[place])
            }.joined(separator: " ")
        }
    }
}
