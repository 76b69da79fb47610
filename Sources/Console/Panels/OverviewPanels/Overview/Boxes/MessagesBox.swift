/// What comes in, what goes out, and what waits.
struct MessagesBox: BoxView {
    private let state: any PanelContext
    private var monitor: MonitorState { state.monitor }
    let wantedRows = 3

    init(_ state: any PanelContext) { self.state = state }

    private var ready: Measured? { monitor.total(\.messagesReady, \.messagesReady) }

    /// The three figures in one line, for a screen without room for the box.
    var line: [Phrase] { plots.map { ("\($0.name) \($0.latest)", state.showsOldFigures ? .stale : $0.role) } }

    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        // The totals may cover only one user, or all vhosts while the lists show one.
        let whose = monitor.ownerOfTotals.map { "of user \($0)" } ?? state.pageRequest.vhost.map { _ in "all vhosts" }
        let waiting = size.rows < 3 ? "ready " + Figures.count(ready?.value) : nil
        let growth = size.rows < 6 ? ready?.rate.flatMap { $0 == 0 ? nil : Figures.signedRate($0) + "/s" } : nil
        let trend = [waiting ?? growth.map { _ in "ready" }, whose == nil || waiting == nil ? growth : nil]
        let others = monitor.problems.uncountedProtocols
        let uncounted = others.isEmpty ? "" : "\(others.count == 1 ? others[0] : "others than 0-9-1") not counted"
        let notes = [trend.compactMap { $0 }.joined(separator: " "), whose ?? "", uncounted].filter { !$0.isEmpty }
        let hasRoom = TextWidth.of(notes.joined(separator: ", ")) <= size.columns - 2
        return TitledBox(
            "Messages", count: state[OverviewPanel.self].span.rawValue, key: state.keyName(of: .chartSpan),
            note: hasRoom ? notes.joined(separator: ", ") : notes.last)
    }

    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        if let absence = monitor.overview.absence { return canvas.putEmpty(absence) }
        guard let gap = monitor.ratesGap else { return Plot.stack(plots, in: Rect(canvas.size), &canvas) }
        canvas.put([("no rates:", .dim), (gap, .dim)], row: 0, gap: 1)
        let fits = TextWidth.of("no rates: " + gap) <= canvas.size.columns
        if !fits { canvas.put(gap, .dim, column: 0, row: 1) }
        let top = fits ? 1 : 2
        let rest = Rect(column: 0, row: top, columns: canvas.size.columns, rows: canvas.size.rows - top)
        Plot.stack(plots.suffix(1), in: rest, &canvas)
    }

    private var plots: [Plot] {
        func remark(_ words: String, _ rate: Double?, _ role: ThemeRole = .dim) -> [Phrase] {
            (rate ?? 0) > 0 ? [("\(Figures.perSecond(rate)) \(words)", role)] : []
        }
        let growth = ready?.rate ?? 0
        let trend = (growth > 0 ? "growing by " : "draining by ") + Figures.perSecond(abs(growth))
        let role =
            state.verdict.alarms.flatMap(\.problems).filter { $0.kind == .unroutable }.map(\.severity).max()?.role
            ?? .dim
        let lost =
            remark("reach no queue", monitor.rate(\.dropUnroutable), role)
            + remark("returned", monitor.rate(\.returnUnroutable), role)
        let settled = remark("acked", monitor.rate(\.ack)) + remark("redelivered", monitor.rate(\.redeliver))
        return [
            Plot(
                name: "in", latest: Figures.perSecond(monitor.rate(\.publish)), role: .publish, remarks: lost,
                scale: "rates", values: state.traffic(\.totals.publish)),
            Plot(
                name: "out", latest: Figures.perSecond(monitor.rate(\.deliverGet)), role: .deliver, remarks: settled,
                scale: "rates", values: state.traffic(\.totals.deliver)),
            Plot(
                name: "ready", latest: Figures.count(ready?.value), role: .depth,
                remarks: growth == 0 ? [] : [(trend, .dim)], values: state.traffic(\.totals.ready)),
        ]
    }
}

extension MonitorState {
    /// A total of the broker. Without statistics it gives none; then a list that has all queues is added up.
    package func total(_ total: (QueueTotals) -> Measured?, _ figure: (QueueInfo) -> Int?) -> Measured? {
        guard let overview = overview.value else { return nil }
        if let measured = total(overview.queueTotals) { return measured }
        guard let queues = queues.value?.items, queues.count == overview.objectTotals.queues,
            areStatisticsOff || queues.isEmpty
        else { return nil }
        return Measured(queues.compactMap(figure).reduce(0, &+))
    }
}
