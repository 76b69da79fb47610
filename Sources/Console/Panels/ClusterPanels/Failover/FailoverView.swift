import Foundation
import WarrenBasics
import WarrenCluster
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenRecording
import WarrenReports
import WarrenTerminal

/// Draws the timeline of an incident, to the hundredth of a second. It shows leaders, confirms, events, and which
/// queues one more failure would stop.
enum FailoverView {
    static func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        // An error replaces the whole panel only if the broker answered and refused the request.
        if let error = FailoverPanel.refusal(state), error.isRefusal {
            return canvas.draw(TitledBox("Failover"), in: Rect(canvas.size)) {
                putWrapped(error.message, .critical, &$0)
            }
        }
        let body = body(state, canvas.size)
        let stripHeight = body.row
        if stripHeight > 0 { canvas.draw(in: Rect(canvas.size).top(stripHeight)) { ClusterStrip.draw(state, &$0) } }
        canvas.draw(in: body) { drawBody(state, &$0) }
    }

    /// The area under the ``ClusterStrip``.
    static func body(_ state: any PanelContext, _ size: Size) -> Rect {
        let top = ClusterStrip.height(state, size)
        return Rect(column: 0, row: top, columns: size.columns, rows: size.rows - top)
    }

    /// Draws each part that the layout has room for: the summary, the timeline with its nodes and queues, the events,
    /// the replicas and the safety note.
    private static func drawBody(_ state: any PanelContext, _ canvas: inout Canvas) {
        let rows = state.failover.rows(state.monitor)
        let visibleRows = shownRows(rows, state)
        let timeline = state.failoverTimeline(canvas.size)
        let layout = layout(state, canvas.size, timeline, queueCount: visibleRows.count)
        if let area = layout.summary { drawSummary(timeline, state, in: area, &canvas) }
        if let area = layout.timelineBox {
            let note = returnToLiveNote(timeline, state)
            TitledBox("", note: note, isFocused: state.failover.part == .queues).drawBorder(in: area, &canvas)
            // The legend shares the lower border with the note, which has a space on each side, a dash and the corner.
            let noteFrameWidth = 4
            let legendEnd = area.endColumn - noteFrameWidth - TextWidth.of(note ?? "")
            drawLegend(timeline, state, row: area.endRow - 1, end: legendEnd, &canvas)
        }
        drawHeader(timeline, layout, state, &canvas)
        if let row = layout.ruler { drawRuler(timeline, layout, row: row, &canvas) }
        for (lane, row) in zip(timeline.lanes, layout.lanes) {
            drawLane(lane, timeline, layout, state, row: row, &canvas)
        }
        if let row = layout.queueHead {
            let fittingCount = layout.queues.count / layout.queueHeight
            let hiddenCount = visibleRows.count - fittingCount
            drawQueueHead(rows, hidden: hiddenCount, timeline, layout, state, row: row, &canvas)
        }
        drawQueues(visibleRows, timeline, layout, state, &canvas)
        if let text = explanation(timeline, state), layout.notes.rows > 0 {
            canvas.draw(in: layout.notes) { putWrapped(text, .warning, &$0) }
        }
        FailoverEventsView.draw(timeline, layout, state, &canvas)
        if let area = layout.replicas { drawReplicas(rows, state, in: area, &canvas) }
        if layout.safetyNote.rows > 0 { canvas.draw(in: layout.safetyNote) { drawSafetyNote(state, &$0) } }
    }

    static func layout(
        _ state: any PanelContext, _ size: Size, _ timeline: FailoverTimeline, queueCount: Int
    ) -> FailoverLayout {
        FailoverLayout(
            size, covered: state.coveredRows, nodes: timeline.lanes.count, queues: queueCount,
            hasBars: timeline.queues.contains(where: \.isMeasured), showsFlow: state.monitor.clusterLog.isPolled,
            noteLines: explanation(timeline, state).map {
                TextWidth.wrap($0, TitledBox.inside(Rect(size)).columns).count
            } ?? 0)
    }

    /// Draws wrapped text from the top of a canvas. If the text does not fit, its last visible line ends in "…".
    static func putWrapped(_ text: String, _ role: ThemeRole, _ canvas: inout Canvas) {
        let width = canvas.size.columns
        let rows = canvas.size.rows
        let lines = TextWidth.wrap(text, width, limit: rows + 1)
        for (row, line) in lines.prefix(rows).enumerated() {
            let isCut = row == rows - 1 && lines.count > rows
            canvas.put(isCut ? TextWidth.cutEnd(line + " …", width) : line, role, column: 0, row: row)
        }
    }

    /// The note that says how to return to live data; nil while live data is shown. It is also nil in a snapshot, which
    /// has no key hints, and while the whole console shows an earlier moment.
    private static func returnToLiveNote(_ timeline: FailoverTimeline, _ state: any PanelContext) -> String? {
        guard !state.isSnapshot, !state.showsPast else { return nil }
        if timeline.isLive, state.failover.frozen == nil { return nil }
        let key = state.keyName(of: .pause)
        return state.failover.frozen?.isAutomatic == false ? "paused; \(key) live" : "\(key) live"
    }

    /// How many cells wide the timeline is in a panel of this size.
    static func cellCount(_ size: Size, _ monitor: MonitorState) -> Int {
        FailoverLayout(size, nodes: 0, queues: 0, showsFlow: monitor.clusterLog.isPolled).cells.count
    }

    /// The rows to show: normally the watched queues, but all queues if the selected queue is unwatched or none is
    /// watched.
    static func shownRows(_ rows: [FailoverPanel.Row], _ state: any PanelContext) -> [FailoverPanel.Row] {
        let watchedRows = rows.filter(\.isWatched)
        guard !watchedRows.isEmpty else { return rows }
        guard let selectedID = state.failover.selection else { return watchedRows }
        let isListed = rows.contains { $0.id == selectedID }
        let isWatched = watchedRows.contains { $0.id == selectedID }
        return isListed && !isWatched ? rows : watchedRows
    }

    // MARK: Header and safety

    /// Draws the headline in the upper border of the timeline. If the layout has no summary boxes, the message counts
    /// follow the headline.
    private static func drawHeader(
        _ timeline: FailoverTimeline, _ layout: FailoverLayout, _ state: any PanelContext, _ canvas: inout Canvas
    ) {
        let isBoxed = layout.timelineBox != nil
        // In a box, the text starts after a corner and a dash, and ends before the other corner.
        let startColumn = isBoxed ? 2 : 0
        let endColumn = canvas.size.columns - (isBoxed ? 1 : 0)
        // Each piece has a space on either side.
        let padding = 2
        let width = endColumn - startColumn - padding
        var pieces = [headline(timeline, state, width: width)]
        if timeline.incident != nil, layout.summary == nil {
            pieces += counts(timeline, state).map { ("\($0.label) \($0.value)", $0.role) }
        }
        // The pieces are the headline and the confirmed, lost and duplicated counts. If they are too wide, remove
        // "confirmed", then "duplicated", and then shorten the headline. The number of lost messages always stays.
        func excess() -> Int {
            let textWidth = pieces.reduce(0) { $0 + TextWidth.of($1.text) }
            let gapWidth = padding * (pieces.count - 1)
            return textWidth + gapWidth - width
        }
        let hasCounts = pieces.count > 1
        let confirmedIndex = 1
        if hasCounts, excess() > 0 { pieces.remove(at: confirmedIndex) }
        if hasCounts, excess() > 0 { pieces.removeLast() }
        if excess() > 0 { pieces[0].text = state.nodeNames.shortened(pieces[0].text) }
        pieces[0].text = TextWidth.cutEnd(pieces[0].text, max(1, TextWidth.of(pieces[0].text) - excess()))
        var pen = startColumn
        for (text, role) in pieces { pen += canvas.put(" \(text) ", role, column: pen, row: layout.header) }
    }

    /// The timeline's title. It describes the incident, or else a current problem, or says that nothing has happened.
    private static func headline(
        _ timeline: FailoverTimeline, _ state: any PanelContext, width: Int
    ) -> (text: String, role: ThemeRole) {
        guard let incident = timeline.incident else {
            let problem = state.problem ?? state.monitor.timeline.error?.message ?? earlierFailure(state)
            return (state.nodeNames.fit(problem ?? idleText(state), width), problem == nil ? .title : .critical)
        }
        // A node may restart between two polls, which only its uptime reveals. The outage is then known only as an
        // upper bound.
        let restarts = state.failover.recording(state.monitor).restarts(in: incident)
        if let lastRestart = restarts.last {
            let nodes =
                restarts.count == 1 ? state.nodeNames.shortened(lastRestart.node) : restarts.count.counting("node")
            let outage = FailoverWords.length(least: 0, most: lastRestart.at - incident.earliest)
            let time = FailoverWords.clock(of: incident, timeline, on: state.clock)
            return ("\(nodes) restarted \(time), down for \(outage)", .title)
        }
        return (incidentText(incident, timeline, state, width: width), .title)
    }

    /// Says what happened to which node, when, and how soon the node came back.
    private static func incidentText(
        _ incident: Incident, _ timeline: FailoverTimeline, _ state: any PanelContext, width: Int
    ) -> String {
        // If the incident is only the loss of a leader, the sentence names the queue instead of a node.
        let node = incident.cause.kind == .leaderLost ? incident.cause.subject : incident.cause.node
        let nodeState = state.monitor.clusterLog.nodes.first { $0.name == node }?.state
        let clock = FailoverWords.clock(of: incident, timeline, on: state.clock)
        let injectorNote = state.injector(of: incident.cause).map { " " + $0 } ?? ""
        let minNameWidth = 8
        let restOfSentenceWidth = 56
        let nameWidth = max(minNameWidth, width - restOfSentenceWidth)
        let name = TextWidth.cutMiddle(state.nodeNames.fit(node, nameWidth), nameWidth)
        let recoveryEvent = state.failover.recording(state.monitor).events.first {
            $0.at > incident.at && $0.node == node && [.nodeServing, .healed].contains($0.kind)
        }
        // If polling detected the node's return, the time is only an upper bound, so say "within" instead of "after".
        let recoveryNote = recoveryEvent.map { event -> String in
            let isTimeExact = event.notBefore == nil
            return ", back \(isTimeExact ? "after" : "within") \(FailoverWords.span(event.at - incident.earliest))"
        }
        return "\(name) \(incident.verb(nodeState)) \(clock)\(injectorNote)\(recoveryNote ?? "")"
    }

    /// Describes a failure that began before it could be recorded: the first node, link or queue that is still down or
    /// cut. Nil if there is none.
    private static func earlierFailure(_ state: any PanelContext) -> String? {
        let log = state.monitor.clusterLog
        let downNodes = log.nodes.filter { !$0.isServing && $0.state != .unknown }
        let leaderlessQueues = log.queues.filter { $0.leader == nil && !$0.isLeaderUnknown(at: log.now) }
        typealias Failure = (name: String, word: String, since: Milliseconds?)
        let nodeFailures = downNodes.map { node -> Failure in
            (node.name, node.state == .crashed ? "down" : node.state.rawValue, node.since)
        }
        let linkFailures = log.linkPeriods.filter { $0.end == nil }.map { period -> Failure in
            let ends = (period.begin.link ?? []).sorted().joined(separator: " – ")
            return ("The link " + ends, "cut", period.from)
        }
        let nodeAndLinkFailures = nodeFailures + linkFailures
        // Queues are mentioned only if no node or link has failed.
        let failureCount = nodeAndLinkFailures.isEmpty ? leaderlessQueues.count : nodeAndLinkFailures.count
        func queueFailure() -> Failure? {
            guard let queue = leaderlessQueues.first else { return nil }
            return (queue.id.name, "down", log.periods(of: queue).last?.from)
        }
        let firstFailure: Failure? = nodeAndLinkFailures.first ?? queueFailure()
        guard let (name, word, since) = firstFailure else { return nil }
        let otherCount = failureCount - 1
        let time = since.map { state.clock.time(log.wallClock(at: $0)) } ?? "the console started"
        return "\(name) has been \(word) since before \(time)" + Figures.andMore(otherCount, before: ", ") + "."
    }

    /// The headline while no incident has been recorded.
    private static func idleText(_ state: any PanelContext) -> String {
        guard !state.monitor.clusterLog.nodes.isEmpty else { return "No data about the cluster yet." }
        if let node = state.monitor.cluster.nodes.first(where: { $0.state == .draining }) {
            return "\(node.name) is in maintenance: its quorum queue members are stopped."
        }
        guard !state.monitor.cluster.isOutOfContact else { return "No node answers." }
        if let refusal = state.monitor.health.refusals.first {
            let others = Figures.andMore(state.monitor.health.refusals.count - 1, before: ", ")
            return "\(refusal.node ?? "A node") refuses new clients\(others)."
        }
        guard !state.monitor.cluster.hasUnknownNodes else { return "The state of some nodes is not known." }
        if state.monitor.capabilities?.has(.singleLeader) == true {
            let followers = state.monitor.nodes.value?.compactMap(\.followers).first
            return followers.map { "The leader is up, with \($0.count.counting("follower"))." }
                ?? "The leader is up. Followers and failovers require the administrator tag."
        }
        guard state.monitor.injectsFaults else {
            return "All nodes are up. If a queue loses its leader, this panel shows it."
        }
        if let refusal = state.refusal(of: .faultMenu) { return "No failure so far. Faults: \(refusal)" }
        return "No failure so far: press \(state.keyName(of: .faultMenu)) to crash, pause or cut off a node."
    }

    /// Draws the safety note: whether a majority of the nodes is up, and which queues one more failure would stop.
    static func drawSafetyNote(_ state: any PanelContext, _ canvas: inout Canvas) {
        let safety = state.monitor.stillSafe
        let isCluster = safety.total > 1
        let lacksMajority = isCluster && state.monitor.cluster.lacksMajority
        let isStopped = lacksMajority || !safety.inMinority.isEmpty
        let role: ThemeRole =
            if isStopped {
                .critical
            } else if isCluster, !safety.isSafe {
                .warning
            } else {
                .text
            }
        let names = state.nodeNames
        let sentence = names.fit(safety.sentence, canvas.size.columns * canvas.size.rows)
        let fits = TextWidth.wrap(sentence, canvas.size.columns).count <= canvas.size.rows
        putWrapped(fits ? sentence : names.shortened(safety.shortSentence), role, &canvas)
    }

    // MARK: Time

    /// Draws the time axis: the time labels, and the heading of the status column on the right.
    private static func drawRuler(
        _ timeline: FailoverTimeline, _ layout: FailoverLayout, row: Int, _ canvas: inout Canvas
    ) {
        let confirmsTitle = timeline.isLive ? "CONFIRMS" : "OUTAGE"
        let title = timeline.queues.contains(where: \.isMeasured) ? confirmsTitle : "NO LEADER"
        canvas.put(title, .header, endingAt: layout.firstStatusEnd ?? layout.words.upperBound, row: row)
        if layout.firstStatusEnd != nil {
            canvas.put("NO DELIVERY", .header, endingAt: layout.words.upperBound, row: row)
        }
        drawTicks(timeline, layout, row: row, &canvas)
    }

    /// Draws the time labels at round intervals from the window's origin, which is now, the incident or its repair. A
    /// label that would overlap the previous one is skipped.
    private static func drawTicks(
        _ timeline: FailoverTimeline, _ layout: FailoverLayout, row: Int, _ canvas: inout Canvas
    ) {
        let window = timeline.window
        // Keep the labels ten cells apart.
        let minStep = window.cell * 10
        let steps: [Milliseconds] = [
            100, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000, 50_000, 100_000, 200_000, 600_000,
        ]
        let step = steps.first { $0 >= minStep } ?? minStep
        // The origin is later than the incident only if the window has moved on to the repair.
        let showsRepair = window.origin > (timeline.incident?.at ?? .infinity)
        let originLabel = if timeline.isLive { "now" } else if showsRepair { "repair" } else { "0" }
        var firstFreeColumn = 0
        // The time from the origin, starting at the first multiple of `step` inside the window.
        var tick = step * ((window.start - window.origin) / step).rounded(.up)
        while tick <= window.end - window.origin {
            let cellIndex = Int(((window.origin + tick - window.start) / window.cell).rounded(.down))
            let text = tick == 0 ? originLabel : tickLabel(tick)
            let column = min(layout.cells.lowerBound + cellIndex, layout.cells.upperBound - TextWidth.of(text))
            if column >= max(firstFreeColumn, layout.cells.lowerBound) {
                firstFreeColumn = column + canvas.put(text, tick == 0 ? .header : .dim, column: column, row: row) + 1
            }
            tick += step
        }
    }

    /// A time relative to the origin of the axis, such as "-0.5s", "+2.0s" or "+20s".
    private static func tickLabel(_ time: Milliseconds) -> String {
        let tenths = Int((time.magnitude.count / 100).rounded())
        // From ten seconds on, whole seconds are written without a decimal.
        let omitsDecimal = tenths % 10 == 0 && tenths >= 100
        let number = omitsDecimal ? "\(tenths / 10)" : "\(tenths / 10).\(tenths % 10)"
        return (time < 0 ? "-" : "+") + number + "s"
    }

    /// Draws a node's row of the timeline: its name, its phase in each cell, and its current state.
    private static func drawLane(
        _ lane: NodeLane, _ timeline: FailoverTimeline, _ layout: FailoverLayout, _ state: any PanelContext, row: Int,
        _ canvas: inout Canvas
    ) {
        let isOld = state.showsOldFigures
        let name = state.nodeNames.fit(lane.node, layout.label.count)
        canvas.put(
            TextWidth.cutMiddle(name, layout.label.count), isOld ? .stale : .text, column: layout.label.lowerBound,
            row: row)
        for case let (cell, phase?) in lane.phases.enumerated() {
            canvas.put(String(phase.look.sign), phase.look.role, column: layout.cells.lowerBound + cell, row: row)
        }
        let isKnown = !state.monitor.cluster.isOutOfContact
        let (word, role) = isKnown ? FailoverWords.lane(lane, hasFocus: timeline.focus != nil) : ("unknown", .warning)
        canvas.put(word, isOld ? .stale : role, endingAt: layout.words.upperBound, row: row)
    }
}
