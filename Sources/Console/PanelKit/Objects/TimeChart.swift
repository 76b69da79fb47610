/// Figures of an object of the broker that are compared, so that they share a chart.
package struct TimeChart {
    package struct Series {
        fileprivate let name: String
        fileprivate let unit: ChartUnit
        fileprivate let hasValues: Bool
        fileprivate let line: (_ end: Duration, ChartSpan) -> Plot.Line

        package init<Point>(
            _ name: String, _ role: ThemeRole, _ points: some BidirectionalCollection<Point>,
            at time: @escaping (Point) -> Duration, _ value: @escaping (Point) -> Double?,
            _ unit: ChartUnit = .perSecond
        ) {
            (self.name, self.unit, hasValues) = (name, unit, points.contains { value($0) != nil })
            line = { end, span in
                Plot.Line(name, points.reversed().prefix(3).lazy.compactMap(value).first, role) {
                    TimeSeries.buckets(points, time: time, value: value, end: end, count: $0, span: span.length)
                }
            }
        }
    }

    /// The lowest box that shows a chart, the tallest that shows more than a lower one, and the narrowest.
    package static let (minRows, maxRows) = (4, 14)
    private static let minColumns = 26

    /// The object whose kept samples fill the charts when they open. The first chart of an object names it.
    package let subject: ChartSubject?
    private let title: String
    private let series: [Series]

    package init(_ title: String, subject: ChartSubject? = nil, _ series: [Series]) {
        (self.title, self.subject, self.series) = (title, subject, series)
    }

    /// Whether any series has a sample.
    package var hasValues: Bool { series.contains(where: \.hasValues) }

    /// Draws as many charts as fit, side by side. A figure that has not changed gets no chart, only its number above the others.
    /// Only a queue has more than the last minutes, so only there does the user choose the span.
    package static func draw(_ charts: [TimeChart], _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas) {
        guard area.rows > 0, !charts.isEmpty else { return }
        let queue = charts[0].subject?.queue
        let axis = state.timeAxis(queue == nil ? .minute : state.chartSpan, about: queue?.name)
        let all = charts.map { chart in
            (
                title: chart.title,
                plot: Plot(chart.series.map { $0.line(state.viewedAt, axis.span) }, chart.series.first?.unit ?? .count)
            )
        }
        let changing =
            area.rows < minRows ? [] : all.indices.filter { !all[$0].plot.isConstant }.prefix(area.columns / minColumns)
        let others = all.indices.filter { !changing.contains($0) }.flatMap { all[$0].plot.figures }
        let boxes = area.below(others.isEmpty || area.rows == minRows && !changing.isEmpty ? 0 : 1).top(maxRows)
        if boxes.row > area.row {
            canvas.put(others, column: area.column + 2, row: area.row, end: area.endColumn, gap: 3)
        }
        let key =
            queue == nil || state.isSnapshot || state.refusal(of: .chartSpan) != nil
            ? nil : state.keyName(of: .chartSpan)
        for (place, index) in changing.enumerated() {
            let box = boxes.share(place, of: changing.count)
            TitledBox(all[index].title, count: axis.span.rawValue, key: key).drawBorder(in: box, &canvas)
            all[index].plot.draw(in: TitledBox.inside(box), axis: axis, &canvas)
            if state.showsOldFigures { canvas.restyle(TitledBox.inside(box), .stale) }
        }
    }
}
