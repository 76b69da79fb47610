/// One series with its name and its newest figure, as a filled chart.
struct Plot {
    let name: String
    let latest: String
    let role: ThemeRole
    /// Further figures, for a chart that has a line of its own for them.
    var remarks: [Phrase] = []
    /// Plots of the same scale can be compared by their heights.
    var scale: String?
    /// One value for each of a number of columns.
    let values: (_ count: Int) -> [Double?]

    /// Draws plots one below the other. A plot with one or two rows has its words at the left, a taller one above.
    static func stack(_ plots: [Plot], in area: Rect, _ canvas: inout Canvas) {
        let plots = Array(plots.prefix(max(0, area.rows)))
        guard !plots.isEmpty else { return }
        let isTall = area.rows >= plots.count * 2
        let name = plots.map { TextWidth.of($0.name) }.max() ?? 0
        let indent = isTall ? 0 : name + 1 + max(6, plots.map { TextWidth.of($0.latest) }.max() ?? 0) + 1
        let charts = charts(plots, columns: area.columns - indent)
        for (place, plot) in plots.enumerated() {
            let top = area.row + (area.rows * place + plots.count - 1) / plots.count
            let end = area.row + (area.rows * (place + 1) + plots.count - 1) / plots.count
            let part = Rect(column: area.column + indent, row: top, columns: area.columns - indent, rows: end - top)
            guard !isTall else {
                plot.draw(charts[place], in: part, &canvas)
                continue
            }
            canvas.put(plot.name, plot.role, column: area.column, row: top)
            canvas.put(plot.latest, .text, endingAt: part.column - 1, row: top)
            charts[place].draw(in: part, &canvas)
        }
    }

    /// Draws plots side by side.
    static func row(_ plots: [Plot], _ canvas: inout Canvas) {
        let gap = 3
        let width = (canvas.size.columns + gap) / max(1, plots.count) - gap
        for (place, chart) in charts(plots, columns: width).enumerated() {
            let area = Rect(column: place * (width + gap), row: 0, columns: width, rows: canvas.size.rows)
            plots[place].draw(chart, in: area, &canvas)
        }
    }

    private static func charts(_ plots: [Plot], columns: Int) -> [FilledChart] {
        let values = plots.map { $0.values(max(0, columns)) }
        return plots.indices.map { place in
            let peers = plots.indices.filter { $0 == place || plots[$0].scale.map { $0 == plots[place].scale } == true }
            return FilledChart(
                values[place], plots[place].role, top: FilledChart.roundTop(of: peers.flatMap { values[$0] }))
        }
    }

    private func draw(_ chart: FilledChart, in area: Rect, _ canvas: inout Canvas) {
        let top = "0–" + Figures.scale(chart.top)
        let hasScale = TextWidth.of(name + latest + top) + 3 <= area.columns
        if hasScale { canvas.put(top, .dim, endingAt: area.endColumn, row: area.row) }
        let end = area.endColumn - (hasScale ? TextWidth.of(top) + 2 : 0)
        let pen = canvas.put([(name, role), (latest, .title)], column: area.column, row: area.row, end: end, gap: 1)
        canvas.put([("", .dim)] + remarks, column: pen + 1, row: area.row, end: end)
        let below = Rect(column: area.column, row: area.row + 1, columns: area.columns, rows: area.rows - 1)
        chart.draw(in: below, &canvas)
    }
}

extension PanelContext {
    /// The values of one of the broker's totals over the span that the user has chosen.
    func traffic(_ figure: @escaping (TrafficLog.Point) -> Double?) -> (Int) -> [Double?] {
        let (own, time) = (self[OverviewPanel.self], viewedAt)
        return { own.traffic.values(figure, over: own.span, endingAt: time, count: $0) }
    }
}
