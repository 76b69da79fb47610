import Terminal

/// Draws the parts around every panel: header, tabs, lines, receipt, footer.
enum Chrome {
    static func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        let layout = ChromeLayout(canvas.size)
        drawHeader(Header(state), row: layout.header, &canvas)
        drawTabs(state, row: layout.tabs, &canvas)
        if let row = layout.upperRule { canvas.rule(row: row, state.settings.context?.color?.role ?? .rule) }
        if let row = layout.lowerRule { canvas.rule(row: row) }
        var top = drawReceipt(state, row: layout.receipt, &canvas)
        if let line = state.unknownResultLine {
            canvas.fill(Rect(column: 0, row: top - 1, columns: canvas.size.columns, rows: 1), .text)
            top = drawWords(line, .warning, sign: ("?", .warning), hint: state.unknownResultHint, row: top - 1, &canvas)
        }
        if let row = layout.lowerRule { drawMove(state, row: min(row, top - 1), &canvas) }
        if state.isSnapshot { return }
        drawFooter(state, row: layout.footer, &canvas)
    }

    /// Shows the progress of a move, or else a running drill or tail, on the line above the receipt, in every panel.
    private static func drawMove(_ state: ConsoleState, row: Int, _ canvas: inout Canvas) {
        guard let move = state.moveWords ?? state.drillLine ?? state.readingLine else { return }
        canvas.rule(row: row)
        let words = TextWidth.cutEnd(move, canvas.size.columns - 6)
        canvas.put(" \(words) ", .title, column: 2, row: row)
    }

    private static func drawHeader(_ header: Header, row: Int, _ canvas: inout Canvas) {
        let gap = 2
        let width = header.right.reduce(0) { $0 + TextWidth.of($1.text) } + gap * (header.right.count - 1)
        var column = max(0, canvas.size.columns - 1 - width)
        let room = column - 1 - gap
        for piece in header.right {
            column += canvas.put(piece.text, piece.role, column: column, row: row) + gap
        }
        var pen = 1
        for (place, piece) in header.left.enumerated() {
            let left = room + 1 - pen
            // Only the endpoint's name is cut; other pieces without room are left out.
            guard place == 0 || TextWidth.of(piece.text) <= left, left > 0 else { break }
            let text = TextWidth.cutMiddle(piece.text, left)
            if piece.isBadge {
                pen += canvas.putBadge(text, piece.role, column: pen, row: row) + gap
            } else {
                pen += canvas.put(text, piece.role, column: pen, row: row) + gap
            }
        }
    }

    private static func drawTabs(_ state: ConsoleState, row: Int, _ canvas: inout Canvas) {
        let tabs = Tab.all(state, width: canvas.size.columns)
        for tab in tabs {
            let key = canvas.put(tab.key, .key, column: tab.column, row: row)
            canvas.put(tab.title, tab.isOpen ? .title : .dim, column: tab.column + key, row: row)
        }
        let hint = state.keyName(of: .help) + " help"
        if !state.isSnapshot, (tabs.last?.columns.upperBound ?? 0) + TextWidth.of(hint) + 2 < canvas.size.columns {
            canvas.put(hint, .dim, endingAt: canvas.size.columns - 1, row: row)
        }
    }

    /// Draws the receipt, or else the line of the tour. Returns the row where it begins.
    private static func drawReceipt(_ state: ConsoleState, row: Int, _ canvas: inout Canvas) -> Int {
        // On the lowest screens a move has no line of its own, so it takes the receipt's.
        if let moving = state.moving, ChromeLayout(canvas.size).lowerRule == nil, !state.isSnapshot {
            let words = moving.words(at: state.now, stopKey: state.keyName(of: .stopMove))
            canvas.put(TextWidth.cutEnd(words, canvas.size.columns - 2), .title, column: 1, row: row)
            return row
        }
        guard let receipt = state.shownReceipt else {
            guard let tour = state.tour, !state.isSnapshot else { return row }
            return drawWords(tour.line(state), .good, hint: ":tour off", row: row, &canvas)
        }
        let (sign, role): (String, ThemeRole) =
            switch receipt.outcome {
            case .pending: ("…", .text)
            case .accepted: ("✓", .good)
            case .failed: ("!", .critical)
            case .note: ("·", .dim)
            }
        return drawWords(receipt.text, role == .good ? .text : role, sign: (sign, role), row: row, &canvas)
    }

    /// Maximum number of lines of a text above the footer.
    private static let wordsMax = 3

    /// Writes a text above the footer. A text of several lines begins higher, and covers the rule and the end of the
    /// panel. Returns the row where it begins.
    @discardableResult
    static func drawWords(
        _ text: String, _ role: ThemeRole, sign: (String, ThemeRole)? = nil, hint: String? = nil, row: Int,
        _ canvas: inout Canvas
    ) -> Int {
        let columns = canvas.size.columns
        let start = sign == nil ? 1 : 3
        let width = columns - start - 1 - (hint.map { TextWidth.of($0) + 2 } ?? 0)
        let limit = ChromeLayout(canvas.size).lowerRule == nil ? wordsMax - 1 : wordsMax
        var lines = TextWidth.wrap(text, width, limit: limit + 1)
        if lines.count > limit { lines = lines.prefix(limit - 1) + [TextWidth.cutEnd(lines[limit - 1] + " …", width)] }
        let top = row - max(0, lines.count - 1)
        if top < row { canvas.fill(Rect(column: 0, row: top, columns: columns, rows: row - top), .text) }
        if let sign { canvas.put(sign.0, sign.1, column: 1, row: top) }
        for (place, line) in lines.enumerated() { canvas.put(line, role, column: start, row: top + place) }
        if let hint { canvas.put(hint, .dim, endingAt: columns - 1, row: row) }
        return top
    }

    private static func drawFooter(_ state: ConsoleState, row: Int, _ canvas: inout Canvas) {
        if case .command(let prompt) = state.dialog {
            CommandPromptView.draw(prompt, state, &canvas)
            return
        }
        // On the lowest screens the list has no line of its own for the filter.
        if case .filter(let field) = state.dialog, ListLayout(canvas.size).scope == nil {
            canvas.put("/", .key, column: 1, row: row)
            Fields.draw(field, column: 2, row: row, width: canvas.size.columns - 3, isFocused: true, &canvas)
            return
        }
        let footer = Footer(state, width: canvas.size.columns)
        var pen = 1
        for item in footer.left { pen += draw(item, column: pen, row: row, &canvas) + 2 }
        var end = canvas.size.columns - 1
        for item in footer.right.reversed() {
            draw(item, column: end - item.width, row: row, &canvas)
            end -= item.width + 2
        }
    }

    @discardableResult
    private static func draw(_ item: Footer.Item, column: Int, row: Int, _ canvas: inout Canvas) -> Int {
        let key = canvas.put(item.key, .key, column: column, row: row)
        return key + 1 + canvas.put(item.label, .text, column: column + key + 1, row: row)
    }
}
