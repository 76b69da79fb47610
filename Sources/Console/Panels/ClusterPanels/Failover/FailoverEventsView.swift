import WarrenConsoleKit
import WarrenMonitor
import WarrenPanelKit
import WarrenRecording
import WarrenReports
import WarrenTerminal

/// The events, one line each, with the time since the incident.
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
        let note = aftermath(state, in: layout.events)
        let list = layout.events.top(layout.events.rows - note.count)
        if list.rows > 0 { canvas.draw(in: list) { draw(timeline, state, &$0) } }
        for (row, line) in zip(list.endRow..., note) {
            canvas.put(
                line, state.monitor.aftermath.findings.isEmpty ? .good : .warning, column: list.column + 1, row: row)
        }
    }

    /// The lines under the events that compare the present with the time before the incident. They take at most half
    /// the rows.
    static func aftermath(_ state: any PanelContext, in area: Rect) -> [String] {
        guard let text = state.monitor.aftermath.text, area.rows > 0, area.columns > 2 else { return [] }
        let limit = max(1, area.rows / 2)
        let lines = TextWidth.wrap(state.nodeNames.fit(text, 0), area.columns - 2, limit: limit + 1)
        guard lines.count > limit else { return lines }
        return lines.prefix(limit - 1) + [TextWidth.cutEnd(lines[limit - 1] + " …", area.columns - 2)]
    }

    private static func draw(_ timeline: FailoverTimeline, _ state: any PanelContext, _ canvas: inout Canvas) {
        let height = canvas.size.rows
        let events = timeline.events
        guard !events.isEmpty else {
            canvas.put("None yet. Failures, elections and recoveries are listed here.", .dim, column: 1, row: 0)
            return
        }
        let isChosen = state.failover.part == .events && !state.isSnapshot
        if !isChosen, !timeline.isLive, events.count > height {
            return drawEnds(timeline, 0..<height, state, &canvas)
        }
        let selected = isChosen ? state.failover.place(in: events) : nil
        let top = isChosen ? state.failover.top(of: events, height: height) : 0
        let hidden = events.count - top - height
        for (row, event) in events.dropFirst(top).prefix(height).enumerated() {
            if row == height - 1, hidden > 0, selected != top + row {
                let word = timeline.isLive ? "earlier" : "more"
                canvas.put("  … and \(hidden + 1) \(word)", .dim, column: 1, row: row)
                continue
            }
            draw(event, timeline, state, isSelected: selected == top + row, row: row, &canvas)
        }
    }

    /// Draws the first and the last events if there is no room for those in between.
    private static func drawEnds(
        _ timeline: FailoverTimeline, _ rows: Range<Int>, _ state: any PanelContext, _ canvas: inout Canvas
    ) {
        let events = timeline.events
        let first = (rows.count - 1) / 2
        let last = rows.count > 2 ? rows.count - 1 - first : rows.count
        for (event, row) in zip(events.prefix(rows.count > 2 ? first : 0), rows) {
            draw(event, timeline, state, isSelected: false, row: row, &canvas)
        }
        for (event, row) in zip(events.suffix(last), rows.suffix(last)) {
            draw(event, timeline, state, isSelected: false, row: row, &canvas)
        }
        guard rows.count > 2 else { return }
        canvas.put("  … \(events.count - first - last) more", .dim, column: 1, row: rows.lowerBound + first)
    }

    private static func draw(
        _ event: FailoverTimeline.EventLine, _ timeline: FailoverTimeline, _ state: any PanelContext, isSelected: Bool,
        row: Int, _ canvas: inout Canvas
    ) {
        let width = canvas.size.columns
        let isNarrow = width < 60
        let offset =
            isNarrow
            ? FailoverWords.offset(event.offset, precision: timeline.precision)
            : FailoverWords.offset(event, precision: timeline.precision)
        if isSelected { canvas.put(">", .key, column: 0, row: row) }
        canvas.put(offset, .dim, endingAt: isNarrow ? 8 : 9, row: row)
        let start = isNarrow ? 9 : 10
        let room =
            switch width {
            case ..<50: 10
            case ..<100: 15
            default: 24
            }
        let names = state.nodeNames
        canvas.put(TextWidth.cutMiddle(names.fit(event.subject, room), room), .text, column: start, row: row)
        let column = start + room + 1
        let person = width >= 100 ? state.injector(of: event.event).map { " (\($0))" } ?? "" : ""
        let left = max(1, width - column - 1)
        canvas.put(
            TextWidth.cutEnd(names.fit(event.text + person, left), left), event.event.level.role, column: column,
            row: row)
        if isSelected {
            canvas.restyle(Rect(column: 0, row: row, columns: width, rows: 1), .selection)
        }
    }
}
