package import WarrenTerminal

/// Series of the last minute that share a scale, so that the eye can compare them. Each gets a box of its own.
package struct ChartGroup<Subject> {
    package struct Series {
        let name: String
        let role: ThemeRole
        /// The newest value as text.
        let latest: String
        let unit: ChartUnit
        /// The values for `count` equal parts of the minute before `end`.
        let values: (_ end: Duration, _ count: Int) -> [Double?]
        let hasValues: Bool

        /// A series of samples.
        package init<Point>(
            _ name: String, _ role: ThemeRole, _ points: some BidirectionalCollection<Point>,
            at time: @escaping (Point) -> Duration, _ value: @escaping (Point) -> Double?,
            _ unit: ChartUnit = .perSecond
        ) {
            (self.name, self.role, self.unit) = (name, role, unit)
            latest = unit.figure(points.last.flatMap(value))
            values = { TimeSeries.buckets(points, time: time, value: value, end: $0, count: $1) }
            hasValues = points.contains { value($0) != nil }
        }
    }

    /// The lowest box that shows a chart.
    package static var minRows: Int { 4 }
    private static var minColumns: Int { 20 }
    /// More series stand in two bands if there is room.
    private static var maxPerBand: Int { 3 }

    /// The most rows that these charts can use. A taller chart shows no more, and a steady series makes it a slab.
    package static func maxRows(of groups: [Self]) -> Int {
        let count = groups.reduce(0) { $0 + $1.series.count }
        return count == 0 ? 0 : count > maxPerBand ? 26 : 13
    }

    /// The object whose kept samples fill the charts when they open. One of an object's groups names it: the first.
    package let subject: Subject?
    private let series: [Series]

    package init(subject: Subject? = nil, _ series: [Series]) { (self.subject, self.series) = (subject, series) }

    /// Whether any series has a sample.
    package var hasValues: Bool { series.contains(where: \.hasValues) }

    /// Fills an area with the boxes of as many series as fit, in two bands if the area is tall. Their minute ends at
    /// `end`; `isOld` greys them.
    package static func draw(
        _ groups: [Self], endingAt end: Duration, isOld: Bool, in area: Rect, _ canvas: inout Canvas
    ) {
        guard area.rows >= minRows else { return }
        let all = groups.flatMap { group in
            // The scale must not depend on the width of a box, so it comes from a fixed number of parts.
            // It leaves room above, so that a constant series does not look like a full box.
            let values = group.series.flatMap { $0.values(end, 120) }
            let top = FilledChart.roundTop(of: values.map { $0.map { $0 * 1.1 } })
            return group.series.map { (series: $0, top: top) }
        }
        let upper = all.count > maxPerBand && area.rows >= 12 ? all.count / 2 : all.count
        let bands =
            upper == all.count
            ? [(all[...], area)]
            : [(all[..<upper], area.top(area.rows / 2)), (all[upper...], area.below(area.rows / 2))]
        for (charts, band) in bands {
            let shown = charts.prefix(band.columns / minColumns)
            for (place, chart) in shown.enumerated() {
                chart.series.draw(
                    top: chart.top, endingAt: end, isOld: isOld, in: band.share(place, of: shown.count), &canvas)
            }
        }
    }
}

extension ChartGroup.Series {
    fileprivate func draw(top: Double, endingAt end: Duration, isOld: Bool, in area: Rect, _ canvas: inout Canvas) {
        let inside = TitledBox.inside(area)
        let scales = [unit.scale(top: top) + " · last 60s", unit.scale(top: top)]
        let note = hasValues ? scales.first { TextWidth.of($0) <= area.columns - 6 } : "no figures"
        TitledBox(name, count: latest, note: note).drawBorder(in: area, &canvas)
        FilledChart(values(end, inside.columns), isOld ? .stale : role, top: top).draw(in: inside, &canvas)
    }
}
