/// The worst and the busiest queues.
struct QueuesBox: BoxView {
    private let state: any PanelContext
    private let queues: [QueueRow]

    init(_ state: any PanelContext) { (self.state, queues) = (state, state[OverviewPanel.self].dashboard.queues) }

    var wantedRows: Int { 1 + queues.count }
    var targets: [ObjectRef] { state[OverviewPanel.self].dashboard.queueTargets }
    var isStale: Bool { state.monitor.queues.isStale }

    func slots(_ size: Size, selected: ObjectRef?) -> [Slot] { rows(size, from: 1, selected: selected) }

    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        let monitor = state.monitor
        let count = monitor.queues.value.map { Figures.part(slots.count, of: $0.totalCount) }
        var note = monitor.hidden(from: .queues)
        if monitor.counted != nil {
            let age = state[OverviewPanel.self].ranking.rankedAt.map { Figures.wholeAge(state.viewedAt - $0) }
            note = age.map { "the worst, and the busiest of \($0) ago" } ?? "the worst; not ranked by rate"
        } else if let page = monitor.queues.value, !page.isWhole {
            note = "the worst and busiest of \(page.itemCount.grouped) loaded"
        }
        return TitledBox("Queues", count: count, note: note)
    }

    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        guard !queues.isEmpty else {
            let hint =
                state.refusal(of: .declareQueue) == nil ? " \(state.keyName(of: .declareQueue)) declares one." : ""
            return canvas.putEmpty(state.monitor.queues.absence ?? state.monitor.emptyText(.queues) + hint)
        }
        let shown = slots.compactMap { slot in queues.first { $0.id == slot.ref.id } }
        var columns: [BoxColumn<QueueRow>] = [
            .text("TYPE", need: 4) { ($0.queue.shownType?.rawValue ?? "", .dim) },
            .number("READY", need: 0) { (Figures.count($0.queue.messagesReady), $0.severity.role) },
        ]
        if shown.contains(where: { $0.fill != nil }) {
            columns.append(
                BoxColumn("OF LIMIT", width: 8, need: 6) { row, area, canvas in
                    guard let fill = row.fill else { return }
                    let role = fill > 0.8 && row.isProblem ? row.severity.role : .meter
                    canvas.putMeter(fill, role, column: area.column, row: area.row, width: area.columns)
                })
        }
        columns += [
            .number("UNACKED", need: 3) {
                (Figures.count($0.queue.messagesUnacknowledged), $0.isStalled ? .warning : .text)
            },
            .number("IN/s", need: 1) { (Figures.rate($0.inRate), .text) },
            .number("OUT/s", need: 2) { (Figures.rate($0.outRate), .text) },
            .number("CONSUMERS", need: 7) { (Figures.count($0.queue.consumers), $0.lacksConsumer ? .warning : .text) },
            sparkline("READY", .depth, need: 5, shown) { $0.ready },
            sparkline("IN/s", .publish, need: 8, shown) { $0.publish },
        ]
        let showsVhost = state.monitor.showsVhost
        BoxColumn.drawTable(shown, columns, &canvas) { row in
            let isIdle = (row.queue.messages ?? 0) == 0 && (row.inRate ?? 0) == 0
            return (
                (showsVhost ? row.id.vhost + " " : "") + row.id.name,
                row.isProblem ? row.severity.role : isIdle ? .dim : .text
            )
        }
    }

    /// The last minute of a figure. All rows share one scale, which the head names.
    private func sparkline(
        _ title: String, _ role: ThemeRole, need: Int, _ rows: [QueueRow], _ figure: @escaping (QueuePoint) -> Double?
    ) -> BoxColumn<QueueRow> {
        let end = state.viewedAt
        let top = FilledChart.roundTop(
            of: rows.flatMap { $0.points.reversed().prefix { end - $0.time <= TimeSeries.span }.map(figure) })
        var column = BoxColumn<QueueRow>("\(title) 0–\(Figures.scale(top))", width: 12, need: need) {
            row, area, canvas in
            let values = row.values(figure, endingAt: end)(area.columns)
            canvas.putSparkline(values, role, top: top, column: area.column, row: area.row, width: area.columns)
        }
        column.grows = true
        return column
    }
}

/// The last minute of the selected queue or exchange, in the rows that the list above does not need.
enum SelectionCharts {
    static func draw(queue id: QueueID?, _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas) {
        let row = state[OverviewPanel.self].dashboard.queues.first { $0.id == id }
        let box = TitledBox(row?.id.name ?? "Queue", count: row == nil ? nil : "1m")
        canvas.draw(box, in: area) { canvas in
            guard let row else { return }
            let (queue, end) = (row.queue, state.viewedAt)
            func latest(_ rate: Double?, _ uncounted: UncountedTraffic.Rate?) -> String {
                rate == nil && uncounted != nil ? "not counted" : Figures.perSecond(rate)
            }
            Plot.row(
                [
                    Plot(
                        name: "in", latest: latest(row.inRate, row.uncounted?.incoming), role: .publish, scale: "rates",
                        values: row.values(\.publish, endingAt: end)),
                    Plot(
                        name: "out", latest: latest(row.outRate, row.uncounted?.outgoing), role: .deliver,
                        scale: "rates", values: row.values(\.deliver, endingAt: end)),
                    Plot(
                        name: "ready", latest: Figures.count(queue.messagesReady), role: .depth,
                        values: row.values(\.ready, endingAt: end)),
                ], &canvas)
        }
    }

    static func draw(exchange id: ObjectID?, _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas) {
        let exchange = state.monitor.exchanges.value?.items.first { $0.id == id }
        let box = TitledBox(exchange.map { ObjectRef.exchange($0.id).name } ?? "Exchange", count: id.map { _ in "1m" })
        canvas.draw(box, in: area) { canvas in
            guard let exchange else { return }
            let (points, end) = (state.monitor.history.object(.exchange(exchange.id)), state.viewedAt)
            Plot.row(
                [
                    Plot(
                        name: "in", latest: Figures.perSecond(exchange.publishIn?.rate), role: .publish, scale: "rates"
                    ) {
                        TimeSeries.buckets(points, time: \.time, value: \.incoming, end: end, count: $0)
                    },
                    Plot(
                        name: "routed", latest: Figures.perSecond(exchange.publishOut?.rate), role: .deliver,
                        scale: "rates"
                    ) {
                        TimeSeries.buckets(points, time: \.time, value: \.outgoing, end: end, count: $0)
                    },
                ], &canvas)
        }
    }
}

extension QueueRow {
    /// The share of its length limit that it uses; nil without a limit.
    fileprivate var fill: Double? {
        let rules = QueueRules(queue)
        let shares = [both(queue.messagesReady, rules.maxLength), both(queue.messageBytesReady, rules.maxBytes)]
        return shares.compactMap { $0.map { used, limit in Double(used) / Double(max(1, limit)) } }.max()
    }

    fileprivate func values(_ figure: @escaping (QueuePoint) -> Double?, endingAt end: Duration) -> (Int) -> [Double?] {
        let known = points.lazy.filter { !$0.hasOnlyCounts || figure($0) != nil }
        return { TimeSeries.buckets(known, time: \.time, value: figure, end: end, count: $0) }
    }
}
