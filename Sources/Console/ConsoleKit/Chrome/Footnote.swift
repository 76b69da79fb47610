package import WarrenTerminal

/// A text above the footer, in up to three lines.
package struct Footnote {
    private let text: String
    private let role: ThemeRole
    private let sign: (String, ThemeRole)?
    private let hint: String?

    /// `sign` is drawn before the first line, and `hint` at the end of the last line.
    package init(_ text: String, _ role: ThemeRole, sign: (String, ThemeRole)? = nil, hint: String? = nil) {
        self.text = text
        self.role = role
        self.sign = sign
        self.hint = hint
    }

    /// The column at which the text begins: after the margin, and after the sign and a space if there is a sign.
    private var indent: Int { sign == nil ? 1 : 3 }

    /// The text wrapped into at most three lines, or two on a short screen. A truncated text ends with an ellipsis.
    private func lines(on size: Size) -> [String] {
        let gapBeforeHint = 2
        let rightMargin = 1
        let hintWidth = hint.map { TextWidth.of($0) + gapBeforeHint } ?? 0
        let width = size.columns - indent - rightMargin - hintWidth
        // The layout leaves out the activity row only on a short screen.
        let isShortScreen = ChromeLayout(size).activity == nil
        let limit = isShortScreen ? 2 : 3
        // Ask for one more line, to find out whether the text must be truncated.
        let lines = TextWidth.wrap(text, width, limit: limit + 1)
        guard lines.count > limit else { return lines }
        return lines.prefix(limit - 1) + [TextWidth.cutEnd(lines[limit - 1] + " …", width)]
    }

    /// How many rows it takes on a screen; at least one.
    package func rowCount(on size: Size) -> Int { max(1, lines(on: size).count) }

    /// Draws the text so that its last line is in `row`. Returns the row of its first line.
    @discardableResult
    package func draw(row: Int, _ canvas: inout Canvas) -> Int {
        let lines = lines(on: canvas.size)
        let columns = canvas.size.columns
        let height = max(1, lines.count)
        let top = row + 1 - height
        canvas.fill(Rect(column: 0, row: top, columns: columns, rows: height), .text)
        if let (signText, signRole) = sign { canvas.put(signText, signRole, column: 1, row: top) }
        for (lineRow, line) in zip(top..., lines) { canvas.put(line, role, column: indent, row: lineRow) }
        if let hint { canvas.put(hint, .dim, endingAt: columns - 1, row: row) }
        return top
    }
}
