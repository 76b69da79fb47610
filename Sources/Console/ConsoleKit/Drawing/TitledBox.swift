package import WarrenTerminal

/// A box with rounded corners, whose border says what is inside.
///
/// ```
/// ╭─ Queues 7 ──────────── 2 ─╮
/// │ the body                  │
/// ╰───────────────── 7 of 7 ─╯
/// ```
///
/// A narrow box leaves out the key first, then cuts the title.
package struct TitledBox {
    package var title: String
    /// A count that is shown after the title, such as "7" or "6 of 7".
    package var count: String?
    /// The key that opens the full panel, at the right of the upper border.
    package var key: String?
    /// A note that is shown at the right of the lower border.
    package var note: String?
    /// The box with the focus has a bright border.
    package var isFocused: Bool
    /// Overrides the title's colour, for example to show the state of a node.
    package var titleRole: ThemeRole?
    package var noteRole: ThemeRole

    package init(
        _ title: String, count: String? = nil, key: String? = nil, note: String? = nil, isFocused: Bool = false,
        titleRole: ThemeRole? = nil, noteRole: ThemeRole = .dim
    ) {
        self.title = title
        self.count = count
        self.key = key
        self.note = note
        self.isFocused = isFocused
        self.titleRole = titleRole
        self.noteRole = noteRole
    }

    /// The part of a box that its body gets: without the border, and without one blank column on each side.
    package static func inside(_ area: Rect) -> Rect { area.inset(columns: 2, rows: 1) }

    /// Draws the border around an area and leaves the inside as it is.
    package func drawBorder(in area: Rect, _ canvas: inout Canvas) {
        guard area.columns >= 2, area.rows >= 2 else { return }
        drawEdges(of: area, &canvas)
        drawTexts(inBorderOf: area, &canvas)
    }

    private func drawEdges(of area: Rect, _ canvas: inout Canvas) {
        let borderRole: ThemeRole = isFocused ? .focusBorder : .border
        let left = area.column
        let top = area.row
        let right = area.endColumn - 1
        let bottom = area.endRow - 1
        let edge = String(repeating: "─", count: area.columns - 2)
        canvas.put("╭" + edge + "╮", borderRole, column: left, row: top)
        canvas.put("╰" + edge + "╯", borderRole, column: left, row: bottom)
        for row in (top + 1)..<bottom {
            canvas.put("│", borderRole, column: left, row: row)
            canvas.put("│", borderRole, column: right, row: row)
        }
    }

    /// Writes the title, the count and the key into the upper border, and the note into the lower one.
    private func drawTexts(inBorderOf area: Rect, _ canvas: inout Canvas) {
        let top = area.row
        let right = area.endColumn - 1
        // Text in a border needs three columns on each side: a corner, a dash and a space.
        let room = area.columns - 6
        guard room > 0 else { return }
        let countText = count.map { $0 + " " } ?? ""
        // The title makes room for the count, but keeps at least half of the border.
        let name = TextWidth.cutMiddle(title, max(room / 2, room - TextWidth.of(countText)))
        var pen = area.column + 2
        let defaultRole: ThemeRole = isFocused ? .title : .header
        if !name.isEmpty { pen += canvas.put(" \(name) ", titleRole ?? defaultRole, column: pen, row: top) }
        if pen + TextWidth.of(countText) < right { pen += canvas.put(countText, .dim, column: pen, row: top) }
        // The key needs a space on each side, and a dash before and after it.
        if let key, pen + TextWidth.of(key) + 4 <= right { canvas.put(" \(key) ", .key, endingAt: right - 1, row: top) }
        if let note, !note.isEmpty {
            canvas.put(" \(TextWidth.cutEnd(note, room)) ", noteRole, endingAt: right - 1, row: area.endRow - 1)
        }
    }
}

extension Canvas {
    /// Writes texts into the border of a box, starting at `column`. Each is padded with spaces, and truncated before
    /// the corner. Returns the column after the last text.
    @discardableResult
    package mutating func putInBorder(_ parts: [(String, ThemeRole)], column: Int, row: Int, of box: Rect) -> Int {
        var pen = column
        let minTextWidth = 3
        for (text, role) in parts {
            // The two spaces, the last dash and the corner take four columns.
            let room = box.endColumn - pen - 4
            guard room >= minTextWidth else { break }
            pen += put(" \(TextWidth.cutEnd(text, room)) ", role, column: pen, row: row)
        }
        return pen
    }

    /// Writes the first of `texts` that fits into the unused space at the right of a box's upper border.
    package mutating func putInCorner(_ texts: [String], _ role: ThemeRole, of box: Rect) {
        let dashAndCornerWidth = 2
        let end = box.endColumn - dashAndCornerWidth
        let paddingWidth = 2
        let columnsFromRight = (box.column..<max(box.column, end)).reversed()
        let freeWidth = columnsFromRight.prefix { frame[$0, box.row].text == "─" }.count
        guard let text = texts.first(where: { TextWidth.of($0) + paddingWidth <= freeWidth }), !text.isEmpty else {
            return
        }
        put(" \(text) ", role, endingAt: end, row: box.row)
    }

    /// Draws a box, and lets `body` draw on a canvas that has the size and the origin of the box's inside.
    package mutating func draw(_ box: TitledBox, in area: Rect, _ body: (inout Canvas) -> Void) {
        box.drawBorder(in: area, &self)
        let inside = TitledBox.inside(area)
        if inside.columns > 0, inside.rows > 0 { draw(in: inside, body) }
    }
}
