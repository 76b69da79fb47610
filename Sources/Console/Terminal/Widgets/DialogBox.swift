/// A box over the rest of the screen.
package struct DialogBox: Hashable, Sendable {
    /// The text in the upper edge.
    package var title: String
    /// The style of the border and of the area inside it.
    package var style: Style
    package var titleStyle: Style

    package init(title: String, style: Style = .plain, titleStyle: Style? = nil) {
        self.title = title
        self.style = style
        self.titleStyle = titleStyle ?? style.adding(.bold)
    }

    /// Draws a box and clears its inside. Returns the area for the content.
    @discardableResult
    package func draw(into frame: inout Frame, area: Rect) -> Rect {
        frame.fill(area, style: style)
        guard area.columns >= 2, area.rows >= 2 else {
            return Rect(column: area.column, row: area.row, columns: 0, rows: 0)
        }
        let left = area.column
        let top = area.row
        let right = area.endColumn - 1
        let bottom = area.endRow - 1
        let innerWidth = area.columns - 2
        frame.fill(Rect(column: left + 1, row: top, columns: innerWidth, rows: 1), with: "─", style: style)
        frame.fill(Rect(column: left + 1, row: bottom, columns: innerWidth, rows: 1), with: "─", style: style)
        frame.fill(Rect(column: left, row: top + 1, columns: 1, rows: area.rows - 2), with: "│", style: style)
        frame.fill(Rect(column: right, row: top + 1, columns: 1, rows: area.rows - 2), with: "│", style: style)
        for (corner, column, row) in [("╭", left, top), ("╮", right, top), ("╰", left, bottom), ("╯", right, bottom)] {
            frame.put(corner, column: column, row: row, style: style)
        }
        // The title needs room for at least one character, with a space on each side.
        if innerWidth >= 3, !title.isEmpty {
            let text = " " + TextWidth.cutMiddle(title, innerWidth - 2) + " "
            frame.put(text, column: left + 1, row: top, style: titleStyle, width: innerWidth)
        }
        return area.inset(columns: 2, rows: 1)
    }
}
