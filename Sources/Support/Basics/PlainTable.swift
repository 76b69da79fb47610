/// Lays out tables for a shell or a file. `TextTable` does that on the screen, where texts are measured in columns and cut.
package enum PlainTable {
    /// Pads each cell to the longest of its column, with two spaces between the columns. A row may lack its last cells.
    package static func padded(_ rows: [[String]], rightAligned: Set<Int> = []) -> [String] {
        let columnCount = rows.map(\.count).max() ?? 0
        let fullRows = rows.map { $0 + repeatElement("", count: columnCount - $0.count) }
        let widths = (0..<columnCount).map { column in fullRows.map { $0[column].count }.max() ?? 0 }
        return fullRows.map { cells in
            cells.enumerated().map { column, text in
                let padding = String(repeating: " ", count: widths[column] - text.count)
                return rightAligned.contains(column) ? padding + text : text + padding
            }.joined(separator: "  ")
        }
    }

    /// Like ``padded(_:rightAligned:)``, without spaces at the ends of the lines.
    package static func lines(_ rows: [[String]], rightAligned: Set<Int> = []) -> [String] {
        padded(rows, rightAligned: rightAligned).map(\.withoutTrailingSpaces)
    }

    /// The lines of a Markdown table. The caller must escape the cells.
    package static func markdown(_ heads: [String], _ rows: [[String]]) -> [String] {
        ([heads, heads.map { _ in "---" }] + rows).map { "| " + $0.joined(separator: " | ") + " |" }
    }
}

extension String {
    package var withoutTrailingSpaces: String { String(reversed().drop { $0 == " " }.reversed()) }
}
