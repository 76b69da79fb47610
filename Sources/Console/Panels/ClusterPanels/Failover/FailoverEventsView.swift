import WarrenCluster
import WarrenConsoleKit
import WarrenMonitor
import WarrenPanelKit
import WarrenRecording
import WarrenReports
import WarrenTerminal

/// Draws the Failover panel's list of events. Each event has one line, with its time relative to the incident.
enum FailoverEventsView {
    static func draw(
        _ timeline: FailoverTimeline, _ layout: FailoverLayout, _ state: any PanelContext, _ canvas: inout Canvas
    ) {
        if let area = layout.eventsBox {
            let box = TitledBox(
                "Events", count: timeline.events.isEmpty ? nil : "\(timeline.events.count)",
                key: state.isSnapshot ? nil : state.keyName(of: .nextPane), isFocused: state.failover.part == .events)
            box.drawBorder(in: area, &canvas)
        }
        let noteLines = aftermathLines(state, in: layout.events)
        let list = layout.events.top(layout.events.rows - noteLines.count)
        if list.rows > 0 { canvas.draw(in: list) { drawList(timeline, state, &$0) } }
        for (row, line) in zip(list.endRow..., noteLines) {
            canvas.put(
                line, state.monitor.aftermath.findings.isEmpty ? .good : .warning, column: list.column + 1, row: row)
        }
    }

    /// The wrapped lines of the note under the events, which compares the present with the time before the incident.
    /// They take at most half the rows of `area`, and end in "…" if the note is cut short.
    static func aftermathLines(_ state: any PanelContext, in area: Rect) -> [String] {
        guard let text = state.monitor.aftermath.text, area.rows > 0, area.columns > 2 else { return [] }
        let limit = max(1, area.rows / 2)
        let lines = TextWidth.wrap(state.nodeNames.shortened(text), area.columns - 2, limit: limit + 1)
        guard lines.count > limit else { return lines }
        return lines.prefix(limit - 1) + [TextWidth.cutEnd(lines[limit - 1] + " …", area.columns - 2)]
    }

    /// Draws as many events as fit. The list scrolls only while it has the focus. Without the focus, if an incident has
    /// too many events, its first and last events are drawn.
    private static func drawList(_ timeline: FailoverTimeline, _ state: any PanelContext, _ canvas: inout Canvas) {
        let height = canvas.size.rows
        let events = timeline.events
        guard !events.isEmpty else {
            canvas.put("None yet. Failures, elections and recoveries are listed here.", .dim, column: 1, row: 0)
            return
        }
        let hasFocus = state.failover.part == .events && !state.isSnapshot
        if !hasFocus, !timeline.isLive, events.count > height {
            return drawFirstAndLast(timeline, 0..<height, state, &canvas)
        }
        let selectedIndex = hasFocus ? state.failover.selectedIndex(in: events) : nil
        let top = hasFocus ? state.failover.firstVisibleIndex(of: events, height: height) : 0
        let hiddenCount = events.count - top - height
        for (row, event) in events.dropFirst(top).prefix(height).enumerated() {
            let isSelected = selectedIndex == top + row
            let isLastRow = row == height - 1
            if isLastRow, hiddenCount > 0, !isSelected {
                let isNewestFirst = timeline.isLive
                let word = isNewestFirst ? "earlier" : "more"
                // This note takes the last row, so it hides one more event.
                canvas.put("  … and \(hiddenCount + 1) \(word)", .dim, column: 1, row: row)
                continue
            }
            drawEvent(event, timeline, state, isSelected: isSelected, row: row, &canvas)
        }
    }

    /// Draws both ends of a list of events that is longer than `rows`.
    private static func drawFirstAndLast(
        _ timeline: FailoverTimeline, _ rows: Range<Int>, _ state: any PanelContext, _ canvas: inout Canvas
    ) {
        let events = timeline.events
        // One row in the middle counts the omitted events. With fewer than three rows, only the last events are drawn.
        let hasMiddleRow = rows.count > 2
        let leadingCount = hasMiddleRow ? (rows.count - 1) / 2 : 0
        let trailingCount = hasMiddleRow ? rows.count - 1 - leadingCount : rows.count
        for (event, row) in zip(events.prefix(leadingCount), rows) {
            drawEvent(event, timeline, state, isSelected: false, row: row, &canvas)
        }
        for (event, row) in zip(events.suffix(trailingCount), rows.suffix(trailingCount)) {
            drawEvent(event, timeline, state, isSelected: false, row: row, &canvas)
        }
        guard hasMiddleRow else { return }
        canvas.put(
            "  … \(events.count - leadingCount - trailingCount) more", .dim, column: 1,
            row: rows.lowerBound + leadingCount)
    }

    /// Draws one event in three columns: its time, its node or queue, and what happened.
    private static func drawEvent(
        _ event: FailoverTimeline.EventLine, _ timeline: FailoverTimeline, _ state: any PanelContext, isSelected: Bool,
        row: Int, _ canvas: inout Canvas
    ) {
        let width = canvas.size.columns
        let isNarrow = width < 60
        let offset = FailoverWords.offset(event.offset, precision: timeline.precision) + "s"
        if isSelected { canvas.put(">", .key, column: 0, row: row) }
        let offsetEndColumn = isNarrow ? 8 : 9
        canvas.put(offset, .dim, endingAt: offsetEndColumn, row: row)
        let subjectColumn = offsetEndColumn + 1
        let subjectWidth = subjectWidth(in: width)
        let names = state.nodeNames
        canvas.put(
            TextWidth.cutMiddle(names.fit(event.subject, subjectWidth), subjectWidth), .text, column: subjectColumn,
            row: row)
        let textColumn = subjectColumn + subjectWidth + 1
        // A wide list also says who injected the fault behind the event, such as "by you".
        let isWide = width >= 100
        let injector = isWide ? state.injector(of: event.event) : nil
        let injectorNote = injector.map { " (\($0))" } ?? ""
        let textWidth = max(1, width - textColumn - 1)
        canvas.put(
            TextWidth.cutEnd(names.fit(event.text + injectorNote, textWidth), textWidth), event.event.level.role,
            column: textColumn,
            row: row)
        if isSelected {
            canvas.restyle(Rect(column: 0, row: row, columns: width, rows: 1), .selection)
        }
    }

    private static func subjectWidth(in width: Int) -> Int {
        switch width {
        case ..<50: 10
        case ..<100: 15
        default: 24
        }
    }
}
