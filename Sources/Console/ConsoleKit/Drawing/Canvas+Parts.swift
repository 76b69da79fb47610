package import WarrenTerminal

extension Canvas {
    package mutating func put(field: TextField, column: Int, row: Int, width: Int, isFocused: Bool = true) {
        let style = style(.input)
        draw { field.draw(into: &$0, column: column, row: row, width: width, style: style, hasFocus: isFocused) }
    }

    /// Clears a row and draws a prompt character followed by a text field.
    package mutating func putPrompt(_ sign: String, _ field: TextField, row: Int) {
        fill(Rect(column: 0, row: row, columns: size.columns, rows: 1), .text)
        put(sign, .key, column: 1, row: row)
        put(field: field, column: 2, row: row, width: size.columns - 3)
    }

    /// Lets `body` draw on a canvas that covers only `area`, with coordinates relative to that area. Nothing outside
    /// the area changes.
    package mutating func draw(in area: Rect, _ body: (inout Canvas) -> Void) {
        var part = Canvas(area.size, theme: theme)
        body(&part)
        draw { $0.draw(part.frame, column: area.column, row: area.row) }
    }
}
