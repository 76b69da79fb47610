import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

/// Draws the parts around every panel: header, tabs, status message, footer.
enum Chrome {
    static func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        let layout = ChromeLayout(canvas.size)
        Header(state).draw(row: layout.header, &canvas)
        drawTabs(state, row: layout.tabs, &canvas)
        // The notes stack upwards from the footer, and push the activity line up if they reach its row.
        var topOfNotes = layout.footer
        for note in state.footnotes(on: canvas.size) { topOfNotes = note.draw(row: topOfNotes - 1, &canvas) }
        if let row = layout.activity { drawActivity(state, row: min(row, topOfNotes - 1), &canvas) }
        if !state.isSnapshot { Footer(state, width: canvas.size.columns).draw(row: layout.footer, &canvas) }
    }

    /// Draws the progress of background work on the line above the status message, whichever panel is open. The work
    /// may be a message move, a drill or a tail, and a move takes precedence.
    private static func drawActivity(_ state: ConsoleState, row: Int, _ canvas: inout Canvas) {
        guard let line = state.activityLine else { return }
        let margin = 2
        let spacesAroundText = 2
        let text = TextWidth.cutEnd(line, canvas.size.columns - 2 * margin - spacesAroundText)
        canvas.put(" \(text) ", .title, column: margin, row: row)
    }

    private static func drawTabs(_ state: ConsoleState, row: Int, _ canvas: inout Canvas) {
        let tabs = Tab.all(state, width: canvas.size.columns)
        for tab in tabs {
            let keyWidth = canvas.put(tab.key, tab.isOpen ? .focus : .key, column: tab.column, row: row)
            canvas.put(tab.title, tab.isOpen ? .focus : .dim, column: tab.column + keyWidth, row: row)
        }
        let tabsEnd = tabs.last?.columns.upperBound ?? 0
        let hint = " \(state.keyName(of: .help)) help"
        // If the context has a colour, fill the rest of the row with a line in that colour.
        if let role = state.settings.context?.color?.role {
            canvas.put(
                String(repeating: "━", count: max(0, canvas.size.columns - tabsEnd)), role, column: tabsEnd, row: row)
        }
        if !state.isSnapshot, tabsEnd + TextWidth.of(hint) < canvas.size.columns {
            canvas.put(hint + " ", .dim, endingAt: canvas.size.columns, row: row)
        }
    }
}

extension ConsoleState {
    /// The notes above the footer, from bottom to top: the tour's instruction, the status message, and the notice about
    /// changes whose result is unknown.
    func footnotes(on size: Size) -> [Footnote] {
        let unknownResultNote = unknownResultLine.map {
            Footnote($0, .warning, sign: ("?", .warning), hint: unknownResultHint)
        }
        // A very short screen has no line for the progress of a move, so the progress replaces the status message.
        let hasActivityRow = ChromeLayout(size).activity != nil
        if !hasActivityRow, !isSnapshot, let progress = progressOfMove {
            let margin = 1
            let progressNote = Footnote(TextWidth.cutEnd(progress, size.columns - 2 * margin), .title)
            return [progressNote, unknownResultNote].compactMap { $0 }
        }
        let tourNote = isSnapshot ? nil : tour.map { Footnote($0.line(self), .title, hint: ":tour off") }
        var status = shownStatus
        // Shorten the node names in a warning if it would not fit otherwise.
        if let warning = status, warning.outcome == .warning {
            status?.text = nodeNames.fit(warning.text, size.columns)
        }
        return [tourNote, status?.footnote, unknownResultNote].compactMap { $0 }
    }

    /// The progress line of a running move. A move is recognised as the work that goes on after a switch to another
    /// broker.
    private var progressOfMove: String? { activities.first(where: { $0.lineOnOtherBrokers != nil })?.line }
}
