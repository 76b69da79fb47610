import WarrenBasics
import WarrenCluster
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenDrillModel
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenReports
import WarrenTerminal

/// Drawing the rows of the watched queues: a chart of each queue's confirms over time, and its outage.
extension FailoverView {
    /// Text in a border of the timeline's box stays this many columns away from either edge.
    private static let borderTextInset = 2

    /// Draws the heading above the queues, as a divider if the timeline has a box. `hidden` is the number of queues
    /// that do not fit.
    static func drawQueueHead(
        _ rows: [FailoverPanel.Row], hidden: Int, _ timeline: FailoverTimeline, _ layout: FailoverLayout,
        _ state: any PanelContext, row: Int, _ canvas: inout Canvas
    ) {
        let text = queueHeading(rows, state)
        let columns = canvas.size.columns
        if layout.timelineBox != nil {
            let line = "├" + String(repeating: "─", count: max(0, columns - 2)) + "┤"
            canvas.put(line, state.failover.part == .queues ? .focusBorder : .border, column: 0, row: row)
        }
        let start = layout.timelineBox == nil ? 0 : borderTextInset
        // Each side of the heading has the inset and one space.
        let maxTextWidth = columns - 2 * (borderTextInset + 1)
        let textEnd = start + canvas.put(" \(TextWidth.cutEnd(text, maxTextWidth)) ", .header, column: start, row: row)
        let hiddenLines = timeline.queues.suffix(max(0, hidden))
        let hidesNoPause =
            state.failover.selection == nil && hiddenLines.count == hidden
            && hiddenLines.allSatisfy { !$0.wasDown && [.moving, .idle].contains($0.flow?.delivery) }
        let hiddenText = hidesNoPause ? "more had no pause over \(FailoverWords.shortestPause)" : "not shown"
        let note = hidden > 0 ? " \(hidden) \(hiddenText) " : ""
        let noteEnd = columns - borderTextInset
        if textEnd + TextWidth.of(note) < noteEnd { canvas.put(note, .dim, endingAt: noteEnd, row: row) }
    }

    /// The heading above the queues' charts. It says whether they show confirms or the broker's counters.
    private static func queueHeading(
        _ rows: [FailoverPanel.Row], _ state: any PanelContext
    ) -> String {
        let watchedCount = rows.count(where: \.isWatched)
        if !state.monitor.recordsTimeline {
            let hasTraffic = state.monitor.overview.value?.countsMessages != false
            let subject = hasTraffic ? "Messages in and out" : "The broker counts no messages"
            let canStartProbe = state.monitor.probe?.hasEnded != false && state.refusal(of: .probe) == nil
            return subject + (canStartProbe ? "; \(state.keyName(of: .probe)) probes confirms" : "")
        }
        if watchedCount == 1, rows.count == 1 { return "Confirms" }
        let countText = watchedCount == rows.count ? "\(watchedCount)" : "\(watchedCount) of \(rows.count)"
        return "Confirms of \(countText) queues"
    }

    /// Draws the queues that fit, scrolled so that the selected one is visible. Each takes `layout.queueHeight` rows,
    /// and has its label in the lowest of them.
    static func drawQueues(
        _ rows: [FailoverPanel.Row], _ timeline: FailoverTimeline, _ layout: FailoverLayout, _ state: any PanelContext,
        _ canvas: inout Canvas
    ) {
        guard !rows.isEmpty else { return }
        let target = state.failover.target(state.monitor)
        let selectedIndex = rows.firstIndex { $0.id == target }
        let height = layout.queueHeight
        let fittingCount = layout.queues.count / height
        let top = RowWindow.top(
            previous: 0, selected: selectedIndex ?? 0, visible: max(1, fittingCount), count: rows.count)
        let bottomLines = stride(from: layout.queues.lowerBound + height - 1, to: layout.queues.upperBound, by: height)
        let visibleRows = Array(rows.dropFirst(top).prefix(fittingCount))
        let showsFlow = state.monitor.clusterLog.isPolled
        let labels =
            showsFlow ? flowLabels(of: visibleRows, layout) : labels(of: visibleRows, width: layout.label.count)
        for ((row, label), line) in zip(zip(visibleRows, labels), bottomLines) {
            drawQueue(row, label, isSelected: row.id == target, timeline, layout, state, row: line, &canvas)
        }
    }

    /// Draws one queue: its name and type on the left, its chart, and its status on the right. `line` is the lowest
    /// screen row of the chart.
    private static func drawQueue(
        _ row: FailoverPanel.Row, _ label: (name: String, type: String), isSelected: Bool, _ timeline: FailoverTimeline,
        _ layout: FailoverLayout, _ state: any PanelContext, row line: Int, _ canvas: inout Canvas
    ) {
        // With two charts, the name is beside the upper one and the type beside the lower one.
        let nameLine = state.monitor.clusterLog.isPolled ? line - 1 : line
        let showsSelection = isSelected && !state.isSnapshot
        if showsSelection {
            canvas.put(
                state.failover.part == .queues ? ">" : " ", .key, column: layout.label.lowerBound - 1, row: nameLine)
        }
        let queue = timeline.queues.first { $0.id == row.id }
        let nameRole: ThemeRole =
            if queue?.wasDown == true {
                .critical
            } else if showsSelection {
                .title
            } else if row.isWatched {
                .text
            } else {
                .dim
            }
        let nameWidth = canvas.put(label.name, nameRole, column: layout.label.lowerBound, row: nameLine)
        let typeColumn = layout.label.lowerBound + (nameLine == line ? nameWidth + 1 : 0)
        canvas.put(label.type, .dim, column: typeColumn, row: line, width: max(0, layout.label.upperBound - typeColumn))
        guard let queue else {
            let text = row.isWatched ? "waiting for the first answer …" : "not watched"
            canvas.put(
                TextWidth.cutEnd(text, layout.cells.count), .dim, column: layout.cells.lowerBound, row: line)
            return
        }
        if let flow = queue.flow {
            drawFlow(flow, of: queue, timeline, layout, state, row: nameLine, &canvas)
        } else {
            drawCells(queue, timeline.window, layout, state, row: line, &canvas)
        }
        let statusEnd = layout.firstStatusEnd ?? layout.words.upperBound
        let (statusText, role) =
            state.monitor.cluster.isOutOfContact
            ? ("unknown", .warning) : status(of: queue, timeline, width: statusEnd - layout.words.lowerBound)
        canvas.put(
            statusText, state.showsOldFigures ? .stale : role, endingAt: statusEnd,
            row: layout.firstStatusEnd == nil ? nameLine : line)
    }

    /// The name and type labels that fit in `width`. The type is shortened to one letter before the name is truncated,
    /// and truncated names stay distinct.
    private static func labels(of rows: [FailoverPanel.Row], width: Int) -> [(name: String, type: String)] {
        let minNameWidth = 4
        let spaceAndLetterWidth = 2
        let minWidthForFullType = 18
        let names = TextWidth.cutDistinct(rows.map(\.id.name), max(minNameWidth, width - spaceAndLetterWidth))
        return zip(names, rows).map { name, row in
            let hasRoom = width >= minWidthForFullType && TextWidth.of(name) + 1 + TextWidth.of(row.type) <= width
            return (name, hasRoom ? row.type : row.type.prefix(1).uppercased())
        }
    }

    /// The character that marks a cell without confirms. An ASCII terminal gets "!", because "░" would be shown there
    /// with the same character as a low bar.
    static func gapSign(_ glyphs: GlyphSet) -> Character { glyphs == .ascii ? "!" : "░" }

    /// Draws a queue's chart, whose lowest row is `line`. If confirms are measured, it has bars with the outage marked.
    /// Otherwise it is a line that is broken where the queue had no leader.
    private static func drawCells(
        _ queue: FailoverTimeline.QueueLine, _ window: FailoverWindow, _ layout: FailoverLayout,
        _ state: any PanelContext,
        row line: Int, _ canvas: inout Canvas
    ) {
        let area = Rect(
            column: layout.cells.lowerBound, row: line - layout.queueHeight + 1, columns: layout.cells.count,
            rows: layout.queueHeight)
        let leaderlessCells = queue.leaderless.indices.filter { queue.leaderless[$0] == true }
        if queue.isMeasured {
            drawConfirms(of: queue, window, layout, state, in: area, &canvas)
            if let cells = outageCells(of: queue, window) {
                fillCells(cells, gapSign(state.glyphs), queue.outage.isOver ? .warning : .critical, in: area, &canvas)
            }
        } else {
            // A cell stays blank if it is not known whether the queue had a leader.
            for cell in queue.leaderless.indices where queue.leaderless[cell] == false {
                canvas.put("─", .dim, column: area.column + cell, row: line)
            }
            let role: ThemeRole = queue.leader == nil ? .critical : .warning
            fillCells(leaderlessCells, gapSign(state.glyphs), role, in: area, &canvas)
        }
        // Draw the time in which the queue was down over either kind of chart. The confirms alone would not show it if
        // the queue has no publishers.
        if queue.wasDown { fillCells(leaderlessCells, "×", .critical, in: area, &canvas) }
    }

    /// The cells to mark for a queue's outage. An outage that is shorter than a cell gets the cell that contains its
    /// midpoint, or its beginning if it has not ended.
    private static func outageCells(of queue: FailoverTimeline.QueueLine, _ window: FailoverWindow) -> Range<Int>? {
        if let cells = queue.gap { return cells }
        guard let gap = queue.outage.gap else { return nil }
        let end = gap.to ?? gap.from
        guard let cell = window.place(of: (gap.from + end) * 0.5) else { return nil }
        return cell..<cell + 1
    }

    /// Fills the full height of these cells of a chart with a character.
    static func fillCells(
        _ cells: some Sequence<Int>, _ sign: Character, _ role: ThemeRole, in area: Rect, _ canvas: inout Canvas
    ) {
        for cell in cells {
            for row in area.row..<area.endRow { canvas.put(String(sign), role, column: area.column + cell, row: row) }
        }
    }

    /// Draws the confirms per second as bars, with their scale if there is room.
    private static func drawConfirms(
        of queue: FailoverTimeline.QueueLine, _ window: FailoverWindow, _ layout: FailoverLayout,
        _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas
    ) {
        let rates = queue.confirms.map { count in count.map { Double($0) * 1_000 / window.cell.count } }
        // Leave 20% headroom above the bars, so that the charts of adjacent queues do not touch.
        let top = FilledChart.roundTop(of: rates.map { rate in rate.map { $0 * 1.2 } })
        let chart = FilledChart(rates, state.showsOldFigures ? .stale : .confirm, top: top)
        chart.draw(in: area, &canvas)
        let hasRoomForScale = area.rows > 2
        // The top is 1 even if nothing was confirmed, so only a higher one is worth showing.
        if hasRoomForScale, chart.top > 1 {
            canvas.put(Figures.scale(chart.top) + "/s", .dim, endingAt: layout.label.upperBound, row: area.row)
        }
    }

    /// The status at the right of a queue's chart, such as "down 4.2s", "minority" or its confirm rate. Some texts have
    /// a longer form, which is used if it fits in `width`.
    private static func status(
        of queue: FailoverTimeline.QueueLine, _ timeline: FailoverTimeline, width: Int
    ) -> (String, ThemeRole) {
        let wasSeenToFail = queue.wasDown || queue.leaderlessTime != nil
        let mayHaveFailedUnseen = queue.isPartlyUnobserved && !timeline.isLive && !wasSeenToFail
        if queue.isLeaderUnknown || mayHaveFailedUnseen { return ("unknown", .warning) }
        // A live timeline stops saying "down" as soon as the queue has a leader again.
        let showsDowntime = queue.leader == nil || !timeline.isLive
        if queue.wasDown, !queue.isInMinority, showsDowntime {
            guard let time = FailoverWords.downTime(queue, precision: timeline.precision) else {
                return ("down", .critical)
            }
            let fullText = "down " + time
            return (TextWidth.of(fullText) <= width ? fullText : time, .critical)
        }
        // While an outage lasts, its duration is shown instead of "minority".
        if queue.isInMinority, queue.outage.isOver { return ("minority", .critical) }
        if queue.smallSide != nil, queue.leaderlessTime == nil { return ("one side", .warning) }
        guard queue.isMeasured else { return (FailoverWords.leadership(queue), queue.leadershipRole) }
        if timeline.isLive, queue.outage.isOver {
            return confirmRate(of: queue, timeline)
        }
        let outage = FailoverWords.outage(queue)
        guard let outcome = queue.waitedForClient ? "client" : takeover(of: queue.id, timeline) else {
            return (outage, queue.outageRole)
        }
        // For example "elected 850 ms", but "elected, no gap".
        let hasDuration = queue.outage.gap != nil
        let combinedText = outcome + (hasDuration ? " " : ", ") + outage
        return (TextWidth.of(combinedText) <= width ? combinedText : outage, queue.outageRole)
    }

    /// Confirms per second, over the time that is shown.
    private static func confirmRate(of queue: FailoverTimeline.QueueLine, _ timeline: FailoverTimeline) -> (
        String, ThemeRole
    ) {
        let confirmCounts = queue.confirms.compactMap { $0 }
        guard !confirmCounts.isEmpty else { return (Figures.notProvided, .dim) }
        let seconds = timeline.window.cell.inSeconds * Double(confirmCounts.count)
        return (Figures.rate(confirmCounts.reduce(0.0) { $0 + Double($1) } / seconds) + "/s", .text)
    }

    /// "promoted" or "elected" if another node has taken over the queue; nil otherwise.
    private static func takeover(of queue: QueueID, _ timeline: FailoverTimeline) -> String? {
        let kinds = timeline.events.filter { $0.event.isAbout(queue) }.map(\.event.kind)
        if kinds.contains(.promoted) { return "promoted" }
        return kinds.contains(.leaderElected) ? "elected" : nil
    }

    /// Draws the legend of the timeline's symbols in the lower border, stopping before the column `end`.
    static func drawLegend(
        _ timeline: FailoverTimeline, _ state: any PanelContext, row: Int, end: Int, _ canvas: inout Canvas
    ) {
        let maxNameWidth = 18
        let focusedQueue = timeline.focus.map { TextWidth.cutMiddle($0.name, maxNameWidth) } ?? "nothing"
        let showsFlow = state.monitor.clusterLog.isPolled
        let gapMeaning = showsFlow ? "messages waited" : "outage"
        let flowEntries: [(Character, ThemeRole, String)] = showsFlow ? [(unobservedSign, .dim, "not observed")] : []
        let meanings: [(NodeLane.Phase, String)] = [
            (.down, "down"), (.leader, "leads \(focusedQueue)"), (.follower, "follows"), (.starting, "starting"),
            (.cutOff, "cut off"), (.minority, "minority"), (.unknown, "unknown"),
        ]
        let shownPhases = meanings.filter { phase, _ in timeline.lanes.contains { $0.phases.contains(phase) } }
        let phaseEntries = shownPhases.map { phase, meaning in (phase.look.sign, phase.look.role, meaning) }
        let entries = [(gapSign(state.glyphs), ThemeRole.warning, gapMeaning)] + flowEntries + phaseEntries
        let signAndSpacesWidth = 4
        var pen = borderTextInset
        for (sign, role, meaning) in entries {
            guard pen + signAndSpacesWidth + TextWidth.of(meaning) <= end else { return }
            pen += canvas.put(" \(sign)", role, column: pen, row: row)
            pen += canvas.put(" \(meaning) ", .dim, column: pen, row: row)
        }
    }
}
