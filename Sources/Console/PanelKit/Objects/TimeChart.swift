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
            self.name = name
            self.unit = unit
            hasValues = points.contains { value($0) != nil }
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
        self.title = title
        self.subject = subject
        self.series = series
    }

    /// Whether any series has a sample.
    package var hasValues: Bool { series.contains(where: \.hasValues) }

    /// Draws as many charts as fit, side by side. A figure that has not changed gets no chart, only its number in a border.
    /// Only a queue has more than the last minutes, so only there does the user choose the span.
    ///
    /// - Parameter owner: The name of their object, unless the screen shows it elsewhere.
    package static func draw(
        _ charts: [TimeChart], of owner: String? = nil, _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas
    ) {
        guard area.rows > 0, !charts.isEmpty else { return }
        let queue = charts[0].subject?.queue
        let axis = state.timeAxis(queue == nil ? .minute : state.chartSpan, about: queue?.name)
        let plots = charts.map { chart in
            Plot(chart.series.map { $0.line(state.viewedAt, axis.span) }, chart.series.first?.unit ?? .count)
        }
        let room = area.rows < minRows ? 0 : area.columns / minColumns
        let changing = plots.indices.filter { !plots[$0].isConstant }.prefix(room)
        var others = plots.indices.filter { !changing.contains($0) }.flatMap { plots[$0].figures }[...]
        guard !changing.isEmpty else { return drawFigures(Array(others), of: owner, in: area, &canvas) }
        let hasKey = queue != nil && !state.isSnapshot && state.refusal(of: .chartSpan) == nil
        let key = hasKey ? state.keyName(of: .chartSpan) : nil
        for (place, index) in changing.enumerated() {
            let box = area.top(maxRows).share(place, of: changing.count)
            let title = place == 0 ? owner ?? charts[index].title : charts[index].title
            let note = takeNote(from: &others, width: box.columns - 6)
            TitledBox(title, count: axis.span.rawValue, key: key, note: note).drawBorder(in: box, &canvas)
            plots[index].draw(in: TitledBox.inside(box), axis: axis, &canvas)
            if state.showsOldFigures { canvas.restyle(TitledBox.inside(box), .stale) }
        }
    }

    /// Takes as many figures as fit in a border.
    private static func takeNote(from figures: inout ArraySlice<Phrase>, width: Int) -> String {
        var texts: [String] = []
        while let next = figures.first, TextWidth.of((texts + [next.text]).joined(separator: " · ")) <= width {
            texts.append(figures.removeFirst().text)
        }
        return texts.joined(separator: " · ")
    }

    /// The newest figures in one line, in a box if there is room for one.
    private static func drawFigures(_ figures: [Phrase], of owner: String?, in area: Rect, _ canvas: inout Canvas) {
        let boxRows = 3
        guard area.rows >= boxRows else {
            canvas.put(figures, column: area.column + 2, row: area.row, end: area.endColumn, gap: 3)
            return
        }
        canvas.draw(TitledBox(owner ?? "Now"), in: area.top(boxRows)) { $0.put(figures, row: 0, gap: 3) }
    }
}
