package import WarrenConsoleKit
package import WarrenManagementModel
package import WarrenTerminal

/// Related figures of one broker object, which share a chart.
package struct TimeChart {
    package struct Series {
        fileprivate let name: String
        fileprivate let unit: ChartUnit
        fileprivate let hasValues: Bool
        fileprivate let line: (_ end: Duration, ChartSpan) -> Plot.Line

        /// Creates one line of a chart from `points`, oldest first. `time` and `value` read a point, and a nil value is
        /// a missing sample.
        package init<Point>(
            _ name: String, _ role: ThemeRole, _ points: some BidirectionalCollection<Point>,
            at time: @escaping (Point) -> Duration, _ value: @escaping (Point) -> Double?,
            _ unit: ChartUnit = .perSecond
        ) {
            self.name = name
            self.unit = unit
            hasValues = points.contains { value($0) != nil }
            line = { end, span in
                // The newest value counts as current only if it is among the last three points.
                let latest = points.reversed().prefix(3).lazy.compactMap(value).first
                return Plot.Line(name, latest, role) { count in
                    TimeSeries.buckets(points, time: time, value: value, end: end, count: count, span: span.length)
                }
            }
        }
    }

    /// The height of the shortest box that shows a chart.
    package static let minRows = 4
    /// The maximum height of a chart's box, because a taller one would not show more detail.
    package static let maxRows = 14
    /// The width of the narrowest box that shows a chart.
    private static let minColumns = 26

    /// The object whose history is requested from the broker, so that the charts do not start empty. If an object has
    /// several charts, only the first needs to set this.
    package let subject: ChartSubject?
    private let title: String
    private let series: [Series]

    package init(_ title: String, subject: ChartSubject? = nil, _ series: [Series]) {
        self.title = title
        self.subject = subject
        self.series = series
    }

    /// Whether any series has a sample.
    package var hasValues: Bool { series.contains(where: \.hasValues) }

    /// Draws as many charts as fit, side by side. A figure that has not changed is not charted; its value is shown in
    /// the border of another chart. The user can choose the time span only for a queue, because only queues have more
    /// than a few minutes of history.
    ///
    /// - Parameter owner: The name of the charted object, as the title of the first chart. Pass nil if the screen
    /// already shows that name.
    package static func draw(
        _ charts: [TimeChart], of owner: String? = nil, _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas
    ) {
        guard area.rows > 0, !charts.isEmpty else { return }
        let queue = charts[0].subject?.queue
        let queueSpan = state.chartSpan == .day ? .hour : state.chartSpan
        let axis = state.timeAxis(queue == nil ? .minute : queueSpan, about: queue?.name)
        let plots = charts.map { chart in
            Plot(chart.series.map { $0.line(state.viewedAt, axis.span) }, chart.series.first?.unit ?? .count)
        }
        let maxCharts = area.rows < minRows ? 0 : area.columns / minColumns
        let chartedIndices = plots.indices.filter { !plots[$0].isConstant }.prefix(maxCharts)
        var unchartedFigures = plots.indices.filter { !chartedIndices.contains($0) }.flatMap { plots[$0].figures }[...]
        guard !chartedIndices.isEmpty else { return drawFigures(Array(unchartedFigures), of: owner, in: area, &canvas) }
        let canChangeSpan = queue != nil && !state.isSnapshot && state.refusal(of: .chartSpan) == nil
        let spanKey = canChangeSpan ? state.keyName(of: .chartSpan) : nil
        for (position, index) in chartedIndices.enumerated() {
            let box = area.top(maxRows).share(position, of: chartedIndices.count)
            let ownerTitle = position == 0 ? owner : nil
            let title = ownerTitle ?? charts[index].title
            // A note in the border needs a corner, a dash and a space on each side.
            let noteMargin = 3
            let note = takeNote(from: &unchartedFigures, width: box.columns - 2 * noteMargin)
            TitledBox(title, count: axis.span.rawValue, key: spanKey, note: note).drawBorder(in: box, &canvas)
            plots[index].draw(in: TitledBox.inside(box), axis: axis, &canvas)
            if state.showsOldFigures { canvas.restyle(TitledBox.inside(box), .stale) }
        }
    }

    /// Removes as many of `figures` as fit in `width`, and returns them as one note for a box's border.
    private static func takeNote(from figures: inout ArraySlice<Phrase>, width: Int) -> String {
        var texts: [String] = []
        while let next = figures.first, TextWidth.of((texts + [next.text]).joined(separator: " · ")) <= width {
            texts.append(figures.removeFirst().text)
        }
        return texts.joined(separator: " · ")
    }

    /// Draws the latest figures in one line instead of charts, in a box if there is room for one.
    private static func drawFigures(_ figures: [Phrase], of owner: String?, in area: Rect, _ canvas: inout Canvas) {
        let boxRows = 3
        guard area.rows >= boxRows else {
            let columnAsInBox = area.column + 2
            canvas.put(figures, column: columnAsInBox, row: area.row, end: area.endColumn, gap: 3)
            return
        }
        canvas.draw(TitledBox(owner ?? "Now"), in: area.top(boxRows)) { $0.put(figures, row: 0, gap: 3) }
    }
}
