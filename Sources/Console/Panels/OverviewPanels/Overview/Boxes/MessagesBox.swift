import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
import WarrenPanelKit
import WarrenReports
import WarrenTerminal

/// The broker's publish rate, delivery rate and number of ready messages.
struct MessagesBox: BoxView {
    private let state: any PanelContext
    private var monitor: MonitorState { state.monitor }
    /// One row for each of the three figures. A taller box draws charts.
    let wantedRows = 3
    /// The minimum height at which the backlog gets a chart of its own.
    private static let minRowsForBacklogChart = 12

    init(_ state: any PanelContext) { self.state = state }

    private var ready: Measured? { monitor.total(\.messagesReady) { $0.messagesReady } }

    /// The publish rate, the delivery rate and the ready count on one line, for a screen without room for the box.
    var line: [Phrase] { (rates.figures + backlog.figures).map { ($0.text, state.showsOldFigures ? .stale : $0.role) } }

    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        let notes = borderNotes(size)
        let allNotes = notes.joined(separator: ", ")
        // A note has a dash of the border and a space on each side, so it gets two columns less than the box's body.
        let hasRoom = TextWidth.of(allNotes) <= size.columns - 2
        return TitledBox(
            "Messages", count: state.chartSpan.rawValue, key: state.keyName(of: .chartSpan),
            note: hasRoom ? allNotes : notes.last)
    }

    /// The notes for the border, with the most important last. They give any figures that do not fit inside the box,
    /// the user or vhosts that the totals cover, and the protocols that the totals leave out.
    private func borderNotes(_ size: Size) -> [String] {
        // The totals may cover only one user, or all vhosts while the lists show one.
        let vhostScope: String? = state.pageRequest.vhost == nil ? nil : "all vhosts"
        let scope = monitor.ownerOfTotals.map { "of user \($0)" } ?? vhostScope
        // Without room for charts, the box lists its figures. That list ends with the ready count and omits its growth.
        let isDrawnAsList = size.rows <= wantedRows
        let isReadyCountCutOff = size.rows < wantedRows
        let readyText = isReadyCountCutOff ? "ready " + Figures.count(ready?.value) : nil
        let growthText = isDrawnAsList ? backlogChange : nil
        var notes: [String] = []
        // The growth gives way to the scope, and to the ready count in a narrow box.
        let isWide = size.columns >= "ready 46.9k +15.7k in 10m".count + 4
        let hasRoomForBoth = scope == nil && isWide
        let hasRoomForGrowth = readyText == nil || hasRoomForBoth
        if let growthText, hasRoomForGrowth {
            notes.append("\(readyText ?? "ready") \(growthText)")
        } else if let readyText {
            notes.append(readyText)
        }
        if let scope { notes.append(scope) }
        if isDrawnAsList, let totals = state.verdict.balance?.totals {
            notes.insert("lost \(totals.lost.grouped) in \(totals.period)", at: 0)
        }
        let protocols = monitor.problems.uncountedProtocols
        if !protocols.isEmpty {
            notes.append("\(protocols.count == 1 ? protocols[0] : "other protocols") not counted")
        }
        return notes
    }

    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        if let placeholderText = monitor.overview.placeholderText { return canvas.putEmpty(placeholderText) }
        var area = Rect(canvas.size)
        let axis = state.trafficAxis
        if let reason = monitor.noRatesReason {
            let reasonLines = TextWidth.wrap("No rates: " + reason, area.columns, limit: 2)
            for (row, line) in reasonLines.enumerated() { canvas.put(line, .dim, column: 0, row: row) }
            return backlog.draw(in: area.below(reasonLines.count), axis: axis, &canvas)
        }
        guard area.rows > wantedRows else { return Plot.list([rates, backlog], in: area, &canvas) }
        area = area.top(area.rows - 1)
        canvas.put(balance(fitting: area.columns), row: area.rows)
        // The backlog's chart takes two fifths of the height. Without a chart, its figure needs a single row.
        let hasBacklogChart = area.rows >= Self.minRowsForBacklogChart && !backlog.isConstant
        let backlogRows = hasBacklogChart ? area.rows * 2 / 5 : 1
        rates.draw(in: area.top(area.rows - backlogRows), axis: axis, &canvas)
        backlog.draw(in: area.below(area.rows - backlogRows), axis: axis, &canvas)
    }

    /// What has become of the recent messages.
    private func balance(fitting columns: Int) -> [Phrase] {
        let sheet = state.verdict.balance
        guard let totals = sheet?.totals else {
            return [(sheet?.isBlank == true ? "no losses seen" : "losses not counted", .dim)]
        }
        return state.phrases(of: totals, fitting: columns, after: [("last \(totals.period)", .dim)])
    }

    /// The chart of publishes and deliveries. The other rates are added as remarks if they are above zero.
    private var rates: Plot {
        func remark(_ words: String, _ rate: Double?, _ role: ThemeRole = .dim) -> [Phrase] {
            (rate ?? 0) > 0 ? [("\(Figures.perSecond(rate)) \(words)", role)] : []
        }
        let unroutableProblems = state.verdict.alarms.flatMap(\.problems).filter { $0.kind == .unroutable }
        let role = unroutableProblems.map(\.severity).max()?.role ?? .dim
        let lines = [
            state.traffic("in", monitor.rate(\.publish), .publish, \.publish),
            state.traffic("out", monitor.rate(\.deliverGet), .deliver, \.deliver),
        ]
        let unroutableRemarks =
            remark("unroutable", monitor.rate(\.dropUnroutable), role)
            + remark("returned", monitor.rate(\.returnUnroutable), role)
        return Plot(
            lines, .perSecond,
            remarks: unroutableRemarks + remark("acked", monitor.rate(\.ack))
                + remark("redelivered", monitor.rate(\.redeliver)))
    }

    /// The chart of ready messages, with a remark on how their number has changed.
    private var backlog: Plot {
        Plot(
            [state.traffic("ready", ready.map { Double($0.value) }, .depth, \.ready)], .count,
            remarks: backlogChange.map { [($0, .dim)] } ?? [])
    }

    /// How the ready messages have changed over the time that the chart shows, such as "+320 in 4m"; nil for a change
    /// that is mere noise. The broker's own rate covers five seconds, and often points the other way.
    private var backlogChange: String? {
        let points = state[OverviewPanel.self].traffic.points
        let oldest = points.first { $0.ready != nil && state.viewedAt - $0.time <= state.chartSpan.length }
        guard let oldest, let (then, now) = both(oldest.ready, ready.map { Double($0.value) }),
            ChartUnit.count.isWorthTrend([then, now])
        else { return nil }
        let change = (now > then ? "+" : "-") + Figures.count(Int(exactly: abs(now - then).rounded()))
        return "\(change) in \(Figures.wholeAge(state.viewedAt - oldest.time))"
    }
}

extension MonitorState {
    /// A message count for the whole broker. If all queues are loaded, this is their sum, so that it matches the rows
    /// on the screen. Otherwise it is the total in the broker's overview, which was counted at another moment.
    ///
    /// - Parameters:
    ///   - countInOverview: Reads the count from the broker's totals.
    ///   - countInQueue: Reads the same count from one queue.
    /// - Returns: The count with its rate of change; nil if it is unknown.
    package func total(_ countInOverview: (QueueTotals) -> Measured?, _ countInQueue: (QueueInfo) -> Int?) -> Measured?
    {
        guard let overview = overview.value else { return nil }
        let reportedTotal = countInOverview(overview.queueTotals)
        let listsAllVhosts = listedQueues.vhost == nil
        guard listsAllVhosts, let sum = sumOfRows(countInQueue) else { return reportedTotal }
        return Measured(sum, rate: reportedTotal?.rate)
    }

    /// Adds up one message count over the queues of the chosen vhost. Returns nil if the sum would be incomplete, or
    /// more out of date than the broker's own totals.
    func sumOfRows(_ figure: (QueueInfo) -> Int?) -> Int? {
        let areTotalsFresher = queues.isStale && !overview.isStale
        guard let page = queues.value, !areTotalsFresher else { return nil }
        if let countsOfAllQueues = counted {
            // On a broker with many queues, the monitor has already computed the sums, but they are incomplete if a
            // filter is set. `figure` reads from a queue, so put the sums in a dummy queue.
            var totals = QueueInfo(vhost: "", name: "")
            totals.messagesReady = countsOfAllQueues.ready
            totals.messagesUnacknowledged = countsOfAllQueues.unacknowledged
            return countsOfAllQueues.filter.isEmpty ? figure(totals) : nil
        }
        // The broker's totals include the vhosts in which the user may not list the queues.
        let hasHiddenQueues = listedQueues.vhost == nil && vhosts.value?.contains(where: \.isClosed) == true
        guard page.itemCount >= page.totalCount, !hasHiddenQueues else { return nil }
        let counts = page.items.compactMap(figure)
        let isCountUnreported = counts.isEmpty && !page.items.isEmpty
        return isCountUnreported ? nil : counts.reduce(0, &+)
    }
}
