import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

/// Draws one queue: what it is, its charts, its consumers, its arguments.
enum QueueDetailView {
    /// The boxes of the view, from the top.
    private struct Layout {
        let summary: Rect
        let charts: Rect
        let panes: Rect
        /// The layout of the panes; nil if they share one box as tabs.
        let grid: PaneGrid?
        /// The sentence in the summary box: an error, or else the description of the queue.
        let sentence: RowDescription

        init(_ row: QueueRow, _ state: any PanelContext) {
            let whole = Rect(state.panelSize)
            let errorSentence = state.problem.map { RowDescription(text: $0, role: .critical) }
            sentence = errorSentence ?? state.targetWords ?? RowDescription(row)
            // A narrow box keeps two lines for the sentence, so that the boxes do not move when the sentence changes.
            let minSentenceRows = whole.columns < 120 ? 2 : 1
            let sentenceRows = max(minSentenceRows, sentence.lines(width: whole.columns - 4, limit: 2).count)
            // The summary box has two rows of border, one of figures and one of traits, plus the sentence. On a short
            // screen the sentence gets a single row. On a very short one, only the figures are shown.
            let summaryRows =
                switch whole.rows {
                case 14...: 4 + sentenceRows
                case 9...: 5
                default: 3
                }
            summary = whole.top(summaryRows)
            let belowSummary = whole.below(summary.rows)
            // The charts get a third of the remaining rows. If the panes fit in a grid, they get all that it leaves
            // free.
            let hasRoomForCharts = whole.rows >= 18
            let minChartRows = hasRoomForCharts ? max(5, belowSummary.rows / 3) : 0
            grid = hasRoomForCharts ? PaneGrid(state, in: belowSummary.below(minChartRows).size) : nil
            let rowsLeftByGrid = grid.map { belowSummary.rows - $0.rows }
            charts = belowSummary.top(rowsLeftByGrid ?? minChartRows)
            panes = belowSummary.below(charts.rows)
        }

        /// The area of a pane: its place in the grid, or the box that all panes share as tabs.
        func box(of pane: QueuePane) -> Rect {
            guard var area = grid?.areas[pane] else { return panes }
            area.row += panes.row
            return area
        }
    }

    static func draw(_ ref: ObjectRef, _ state: any PanelContext, _ canvas: inout Canvas) {
        let box = TitledBox("queue \(ref.id.name)", titleRole: .title)
        guard let row = state.targetRow else {
            let words = RowDescription(
                text: state.problem ?? "Loading the queue …", role: state.problem == nil ? .dim : .critical)
            return canvas.draw(box, in: Rect(canvas.size)) { words.draw(in: Rect($0.size), &$0) }
        }
        let layout = Layout(row, state)
        canvas.draw(box, in: layout.summary) { inner in
            drawFigures(row, state, &inner)
            drawTraits(["vhost \(ref.id.vhost)"] + traits(row.queue), &inner)
            layout.sentence.draw(in: Rect(inner.size).below(2), &inner)
        }
        TimeChart.draw(QueueCharts.all(ref, state.monitor), state, in: layout.charts, &canvas)
        drawPanes(layout, state, &canvas)
    }

    /// Draws short facts about the queue, such as its vhost and type, on the second row. Any that do not fit are
    /// skipped.
    private static func drawTraits(_ traits: [String], _ canvas: inout Canvas) {
        var pen = 0
        for text in traits
        where pen + TextWidth.of(text) <= canvas.size.columns {
            pen += canvas.put(text, .dim, column: pen, row: 1) + 2
        }
    }

    /// Draws all panes if they fit in a grid, and otherwise the selected pane with tabs.
    private static func drawPanes(_ layout: Layout, _ state: any PanelContext, _ canvas: inout Canvas) {
        guard layout.grid != nil else {
            drawTabs(state, in: layout.panes, &canvas)
            return drawLines(state.queuePane, state, in: TitledBox.inside(layout.panes), &canvas)
        }
        for pane in QueuePane.allCases {
            let area = layout.box(of: pane)
            TitledBox(pane.title(state), isFocused: pane == state.queuePane).drawBorder(in: area, &canvas)
            drawLines(pane, state, in: TitledBox.inside(area), &canvas)
        }
    }

    /// The short facts under the figures: the queue's type and flags, its node, its running members and its policies.
    private static func traits(_ queue: QueueInfo) -> [String] {
        let isMirrored = queue.mirrors?.isEmpty == false
        let typeName = queue.type?.rawValue ?? "type –"
        var kind = [isMirrored ? "mirrored classic (deprecated)" : typeName]
        if queue.durable == true { kind.append("durable") }
        if queue.durable == false { kind.append("transient") }
        if queue.autoDelete == true { kind.append("auto-delete") }
        if queue.exclusive == true { kind.append("exclusive") }
        var traits = [kind.joined(separator: ", ")]
        if let node = queue.leader ?? queue.node { traits.append("on \(node)") }
        if let members = queue.members, members.count > 1 {
            traits.append("members \(Figures.count(queue.online?.count))/\(members.count)")
        }
        let policies = SettingsInForce.policyNames(of: queue)
        if !policies.isEmpty { traits.append(policies) }
        return traits
    }

    /// Draws the queue's main figures on the first row, as many as fit. Delayed messages and dead letters are inserted
    /// after the unacked count.
    private static func drawFigures(_ row: QueueRow, _ state: any PanelContext, _ canvas: inout Canvas) {
        let queue = row.queue
        let leadingFigures: [(String, String)] = [
            ("state", queue.state ?? Figures.notProvided), ("ready", row.readyText),
            ("unacked", row.unackedText + (row.isStalled ? "!" : "")),
        ]
        let ageFigures = row.age.flatMap { $0.seconds > 0 ? [("oldest", $0.words)] : nil } ?? []
        let trailingFigures: [(String, String)] =
            ageFigures + [
                ("consumers", Figures.count(queue.consumers)), ("bytes", Figures.bytes(queue.messageBytes)),
                ("memory", Figures.bytes(queue.memory)),
            ]
        var pen = 0
        for (label, value) in leadingFigures + queue.heldBackFigures + trailingFigures {
            guard pen + TextWidth.of(label) + 1 + TextWidth.of(value) <= canvas.size.columns else { break }
            pen += canvas.put(label, .dim, column: pen, row: 0) + 1
            pen += canvas.put(value, state.showsOldFigures ? .stale : .text, column: pen, row: 0) + 2
        }
    }

    // MARK: Panes

    /// How many lines of the active pane are on the screen.
    static func paneRows(_ state: any PanelContext) -> Int {
        guard let row = state.targetRow else { return 1 }
        let box = Layout(row, state).box(of: state.queuePane)
        let borderRows = 2
        return max(1, box.rows - borderRows)
    }

    /// Draws the box that the panes share, with their titles as tabs in its border. A narrow box shows only the title
    /// of the active pane.
    private static func drawTabs(_ state: any PanelContext, in area: Rect, _ canvas: inout Canvas) {
        let hint = state.isSnapshot ? nil : "\(state.keyName(of: .nextPane)): next section"
        TitledBox("", note: hint, isFocused: true).drawBorder(in: area, &canvas)
        var tabs: [Phrase] = QueuePane.allCases.map {
            $0 == state.queuePane ? ("[\($0.title(state))]", .title) : ($0.title(state), .dim)
        }
        // The ends of the border take four columns, and each tab has a space on either side.
        let neededWidth = tabs.reduce(4) { $0 + TextWidth.of($1.text) + 2 }
        // The inactive tabs are the dimmed ones.
        if neededWidth > area.columns { tabs.removeAll { $0.role == .dim } }
        canvas.putInBorder(tabs, column: 2, row: area.row, of: area)
    }

    /// Draws the lines of a pane that fit in `area`. Only the active pane scrolls and has a cursor.
    private static func drawLines(
        _ pane: QueuePane, _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas
    ) {
        let lines = pane.detail(state).lines
        let isActive = pane == state.queuePane
        let cursor = state.queues.detail
        let top = isActive ? cursor.top(height: area.rows, count: lines.count) : 0
        for (offset, line) in lines.dropFirst(top).prefix(area.rows).enumerated() {
            let row = Rect(column: area.column, row: area.row + offset, columns: area.columns, rows: 1)
            let hiddenCount = lines.count - top - area.rows
            let hasCursor = isActive && cursor.line == top + offset
            // If lines remain below the box, the last row says how many. That hides one more line, hence the + 1.
            if offset == area.rows - 1, hiddenCount > 0, !hasCursor {
                canvas.put(Figures.andMore(hiddenCount + 1, before: "… "), .dim, column: area.column + 2, row: row.row)
                continue
            }
            let isSelected = hasCursor && !state.isSnapshot
            ObjectDetailView.draw(line, isOld: state.showsOldFigures, isSelected: isSelected, in: row, &canvas)
        }
    }
}
