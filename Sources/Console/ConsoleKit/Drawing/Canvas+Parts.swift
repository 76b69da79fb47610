package import WarrenTerminal

extension Canvas {
    package mutating func put(field: TextField, column: Int, row: Int, width: Int, isFocused: Bool = true) {
        let style = style(.input)
        draw { field.draw(into: &$0, column: column, row: row, width: width, style: style, hasFocus: isFocused) }
    }

    /// Clears a row and draws a prompt character followed by a text field.
    package mutating func putPrompt(_ sign: String, _ field: TextField, row: Int) {
        fill(Rect(column: 0, row: row, columns: size.columns, rows: 1), .text)
        let margin = 1
        let fieldColumn = margin + 1
        put(sign, .key, column: margin, row: row)
        put(field: field, column: fieldColumn, row: row, width: size.columns - fieldColumn - margin)
    }

    /// Lets `body` draw on a canvas that covers only `area`, with coordinates relative to that area. Nothing outside
    /// the area changes.
    package mutating func draw(in area: Rect, _ body: (inout Canvas) -> Void) {
        var part = Canvas(area.size, theme: theme)
        body(&part)
        draw { $0.draw(part.frame, column: area.column, row: area.row) }
    }
}
