package import WarrenTerminal

/// One or two sentences that explain the selected row of a list, or why a list is empty.
package struct RowDescription: Hashable {
    package var text: String
    /// A second sentence, shown if there is room.
    package var more: String?
    package var role: ThemeRole

    package init(text: String, more: String? = nil, role: ThemeRole) {
        self.text = text
        self.more = more
        self.role = role
    }

    /// Draws as much of the text as an area holds.
    package func draw(in area: Rect, _ canvas: inout Canvas) {
        for (row, line) in zip(area.row..<area.endRow, lines(width: area.columns, limit: area.rows)) {
            canvas.put(line, role, column: area.column, row: row)
        }
    }

    /// Wraps the text into at most `limit` lines, and ends it with "…" if it is cut off. The second sentence is
    /// included only if it fits completely.
    package func lines(width: Int, limit: Int) -> [String] {
        // Wrapping to one line more than the limit reveals whether a text is too long.
        if let more {
            let bothSentences = TextWidth.wrap(text + " " + more, width, limit: limit + 1)
            if bothSentences.count <= limit { return bothSentences }
        }
        let lines = TextWidth.wrap(text, width, limit: limit + 1)
        guard lines.count > limit, limit > 0 else { return lines }
        return lines.prefix(limit - 1) + [TextWidth.cutEnd(lines[limit - 1] + " …", width)]
    }
}
