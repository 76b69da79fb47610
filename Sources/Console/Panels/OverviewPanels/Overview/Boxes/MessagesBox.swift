import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// The broker's publish rate, delivery rate and number of ready messages.
struct MessagesBox: BoxView {
    private let state: any PanelContext
    private var monitor: MonitorState { state.monitor }
    let wantedRows = 3

    init(_ state: any PanelContext) { self.state = state }

    private var ready: Measured? { monitor.total(\.messagesReady) { $0.messagesReady } }

    /// The three figures in one line, for a screen without room for the box.
    var line: [Phrase] { (rates.figures + backlog.figures).map { ($0.text, state.showsOldFigures ? .stale : $0.role) } }

    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        // Say whose totals these are, because they may cover only one user, or all vhosts while the lists show one.
        let scope = monitor.ownerOfTotals.map { "of user \($0)" } ?? state.pageRequest.vhost.map { _ in "all vhosts" }
        let readyText = size.rows < 3 ? "ready " + Figures.count(ready?.value) : nil
        let growth = size.rows <= 3 ? ready?.rate.flatMap { $0 == 0 ? nil : Figures.signedRate($0) + "/s" } : nil
        // The note has room for only two of the scope, the ready count and the growth.
        let showsGrowth = scope == nil || readyText == nil
        let trend = [readyText ?? growth.map { _ in "ready" }, showsGrowth ? growth : nil]
        let protocols = monitor.problems.uncountedProtocols
        let uncountedNote =
            protocols.isEmpty ? "" : "\(protocols.count == 1 ? protocols[0] : "other protocols") not counted"
        let notes = [trend.compactMap { $0 }.joined(separator: " "), scope ?? "", uncountedNote].filter { !$0.isEmpty }
        let hasRoom = TextWidth.of(notes.joined(separator: ", ")) <= size.columns - 2
        return TitledBox(
            "Messages", count: state.chartSpan.rawValue, key: state.keyName(of: .chartSpan),
            note: hasRoom ? notes.joined(separator: ", ") : notes.last)
    }

    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        if let placeholderText = monitor.overview.placeholderText { return canvas.putEmpty(placeholderText) }
        let area = Rect(canvas.size)
        let axis = state.trafficAxis
        if let gap = monitor.noRatesReason {
            let words = TextWidth.wrap("No rates: " + gap, area.columns, limit: 2)
            for (row, line) in words.enumerated() { canvas.put(line, .dim, column: 0, row: row) }
            return backlog.draw(in: area.below(words.count), axis: axis, &canvas)
        }
        guard area.rows > 3 else { return Plot.list([rates, backlog], in: area, &canvas) }
        // The backlog gets a full chart if it is changing and the box is tall enough, and otherwise a single row.
        let backlogRows = area.rows >= 12 && !backlog.isConstant ? area.rows * 2 / 5 : 1
        rates.draw(in: area.top(area.rows - backlogRows), axis: axis, &canvas)
        backlog.draw(in: area.below(area.rows - backlogRows), axis: axis, &canvas)
    }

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

    private var backlog: Plot {
        let growth = ready?.rate ?? 0
        let trend = (growth > 0 ? "growing by " : "draining by ") + Figures.perSecond(abs(growth))
        return Plot(
            [state.traffic("ready", ready.map { Double($0.value) }, .depth, \.ready)], .count,
            remarks: growth == 0 ? [] : [(trend, .dim)])
    }
}

extension MonitorState {
    /// A message count for the whole broker. If all queues are loaded, this is their sum, so that it matches the rows
    /// on the screen. Otherwise it is the total in the broker's overview, which was counted at another moment.
    package func total(_ total: (QueueTotals) -> Measured?, _ figure: (QueueInfo) -> Int?) -> Measured? {
        guard let overview = overview.value else { return nil }
        let reportedTotal = total(overview.queueTotals)
        guard listedQueues.vhost == nil, let sum = sumOfRows(figure) else { return reportedTotal }
        return Measured(sum, rate: reportedTotal?.rate)
    }

    /// The sum of a count over the queues of the chosen vhost; nil unless all of them are loaded, and fresh.
    func sumOfRows(_ figure: (QueueInfo) -> Int?) -> Int? {
        guard let page = queues.value, !queues.isStale || overview.isStale else { return nil }
        if let counted {
            var totals = QueueInfo(vhost: "", name: "")
            totals.messagesReady = counted.ready
            totals.messagesUnacknowledged = counted.unacknowledged
            return counted.filter.isEmpty ? figure(totals) : nil
        }
        // The broker's totals include the vhosts in which the user may not list the queues.
        let hasHiddenQueues = listedQueues.vhost == nil && vhosts.value?.contains(where: \.isClosed) == true
        guard page.itemCount >= page.totalCount, !hasHiddenQueues else { return nil }
        let counts = page.items.compactMap(figure)
        return counts.isEmpty && !page.items.isEmpty ? nil : counts.reduce(0, &+)
    }
}
