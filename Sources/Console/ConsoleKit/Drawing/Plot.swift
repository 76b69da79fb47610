package import WarrenTerminal

/// A line chart of related figures, under a legend that shows the name and the latest value of each.
package struct Plot {
    package struct Line {
        let name: String
        let latest: Double?
        let role: ThemeRole
        /// Returns `count` values that are spread over the time that the chart shows, the oldest first.
        let values: (_ count: Int) -> [Double?]

        package init(_ name: String, _ latest: Double?, _ role: ThemeRole, values: @escaping (Int) -> [Double?]) {
            self.name = name
            self.latest = latest
            self.role = role
            self.values = values
        }
    }

    /// The minimum height, in rows, at which a chart has labels on its scale.
    private static let minLabelledRows = 2
    /// The minimum height, in rows, at which a chart has a time axis.
    private static let minRowsForAxis = 4
    /// The minimum width, in columns, at which a chart has scale labels and a time axis.
    private static let minLabelledColumns = 24
    /// The minimum width, in columns, at which the legend shows a coloured dot before the name of each line.
    private static let minDottedColumns = 30
    /// How many values of a line are compared to decide whether it is flat.
    private static let flatnessSamples = 120
    private static let minFigureWidth = 6

    private let lines: [Line]
    private let unit: ChartUnit
    /// Additional text, drawn after the names and latest values of the lines.
    private let remarks: [Phrase]

    package init(_ lines: [Line], _ unit: ChartUnit, remarks: [Phrase] = []) {
        self.lines = lines
        self.unit = unit
        self.remarks = remarks
    }

    /// Whether every line is flat, so that a chart would add nothing to the latest values.
    package var isConstant: Bool { lines.allSatisfy { $0.values(Self.flatnessSamples).isConstant } }

    /// The name and latest value of each line, such as "in 412/s".
    package var figures: [Phrase] { lines.map { ("\($0.name) \(unit.figure($0.latest))", $0.role) } }

    /// Draws the names and the newest values in the first row, and the chart below them unless all lines are flat.
    package func draw(in area: Rect, axis: TimeAxis, _ canvas: inout Canvas) {
        guard area.rows > 0 else { return }
        drawLegend(in: area, &canvas)
        var chartArea = area.below(1)
        guard chartArea.rows > 0, !isConstant else { return }
        let hasAxis = chartArea.rows >= Self.minRowsForAxis && chartArea.columns >= Self.minLabelledColumns
        if hasAxis { chartArea = chartArea.top(chartArea.rows - 1) }
        chartArea = drawChart(in: chartArea, &canvas)
        if hasAxis {
            axis.draw(
                in: Rect(column: chartArea.column, row: chartArea.endRow, columns: chartArea.columns, rows: 1), &canvas)
        }
    }

    /// Draws as many names, newest values and remarks as fit in the first row of an area.
    private func drawLegend(in area: Rect, _ canvas: inout Canvas) {
        var pen = area.column
        for line in lines {
            let hasColorDot = lines.count > 1 && area.columns >= Self.minDottedColumns
            let name = (hasColorDot ? "● " : "") + line.name
            let figure = unit.figure(line.latest)
            let isFirst = pen == area.column
            let gap = 1
            let fits = pen + TextWidth.of(name + figure) + gap <= area.endColumn
            guard isFirst || fits else { break }
            let phrases: [Phrase] = [(name, line.role), (figure, .text)]
            // One more column separates this figure from the next name.
            pen = canvas.put(phrases, column: pen, row: area.row, end: area.endColumn, gap: gap) + 1
        }
        // `put` truncates only its first phrase. Pass an empty one first, so that each remark is either drawn in full
        // or left out.
        canvas.put([("", .dim)] + remarks, column: pen, row: area.row, end: area.endColumn)
    }

    /// Draws the chart, with the labels of its scale at the left if there is room. Returns the area without the labels.
    private func drawChart(in area: Rect, _ canvas: inout Canvas) -> Rect {
        let hasLabels = area.rows >= Self.minLabelledRows && area.columns >= Self.minLabelledColumns
        // The labels depend on the chart, whose width depends on the labels. So measure them on a trial chart of the
        // full width.
        let labelWidth = hasLabels ? labels(of: chart(columns: area.columns)).widest { $0 } : 0
        let gap = hasLabels ? 1 : 0
        let indent = labelWidth + gap
        let chartArea = Rect(
            column: area.column + indent, row: area.row, columns: area.columns - indent, rows: area.rows)
        let lineChart = self.chart(columns: chartArea.columns)
        let labelRows = [chartArea.row, chartArea.endRow - 1]
        for (label, row) in zip(labels(of: lineChart), labelRows) where hasLabels {
            let paddedLabel = TextWidth.padLeft(label, max(labelWidth, TextWidth.of(label)))
            canvas.put(paddedLabel, .dim, column: area.column, row: row)
        }
        lineChart.draw(in: chartArea, &canvas)
        // A spike is cut off only if it is old, so the upper right corner is free.
        if hasLabels, let peak = lineChart.cutOffPeak {
            canvas.put("peak \(unit.figure(peak))", .dim, endingAt: chartArea.endColumn, row: chartArea.row)
        }
        return chartArea
    }

    /// Draws the plots as a list, with one row for each figure: its name, its latest value and a sparkline. Use it in
    /// an area that is too short for a chart.
    package static func list(_ plots: [Plot], in area: Rect, _ canvas: inout Canvas) {
        let entries = plots.flatMap { plot in plot.lines.map { (line: $0, unit: plot.unit) } }.prefix(max(0, area.rows))
        let figureWidth = max(minFigureWidth, entries.widest { $0.unit.figure($0.line.latest) })
        let figureEnd = area.column + entries.widest(\.line.name) + 1 + figureWidth
        let trendColumn = figureEnd + 1
        for (row, (line, unit)) in zip(area.row..., entries) {
            canvas.put(line.name, line.role, column: area.column, row: row)
            canvas.put(unit.figure(line.latest), .text, endingAt: figureEnd, row: row)
            canvas.putTrend(
                line.values, line.role, unit: unit,
                in: Rect(column: trendColumn, row: row, columns: area.endColumn - trendColumn, rows: 1))
        }
    }

    /// The chart of all lines for a width. A braille cell is two dots wide, so each column takes two values.
    private func chart(columns: Int) -> LineChart {
        LineChart(
            lines.map { ($0.values(max(0, columns) * 2), $0.role) }, fromZero: unit.startsAtZero,
            minRange: unit.minRange)
    }

    /// The labels for the top and the bottom of a chart's scale.
    private func labels(of chart: LineChart) -> [String] {
        [unit.label(chart.scale.upperBound), unit.label(chart.scale.lowerBound)]
    }
}

/// The time axis under a chart, with marks for events.
package struct TimeAxis {
    package typealias Mark = (age: Duration, sign: String, role: ThemeRole)

    package let span: ChartSpan
    private let marks: [Mark]
    /// Returns the time of day at `age` before the end of the chart.
    private let label: (_ age: Duration) -> String

    package init(span: ChartSpan, marks: [Mark], label: @escaping (_ age: Duration) -> String) {
        self.span = span
        self.marks = marks
        self.label = label
    }

    /// Draws evenly spaced time labels, with the newest time at the right, and the marks of the events in the span.
    fileprivate func draw(in area: Rect, _ canvas: inout Canvas) {
        var visibleMarks: [(column: Int, mark: Mark)] = []
        for mark in marks where mark.age >= .zero && mark.age < span.length {
            let columnsFromRight = Int(mark.age / span.length * Double(area.columns))
            visibleMarks.append((column: area.endColumn - 1 - columnsFromRight, mark: mark))
        }
        let columnsPerLabel = 24
        let intervalCount = max(1, area.columns / columnsPerLabel)
        for labelIndex in 0...intervalCount {
            let age = span.length * (intervalCount - labelIndex) / intervalCount
            let text = label(age)
            let width = TextWidth.of(text)
            let column = area.column + (area.columns - width) * labelIndex / intervalCount
            // Leave out a label that a mark would cover or touch, because it would read as a different time.
            let labelAndNeighbours = (column - 1)...(column + width)
            if !visibleMarks.contains(where: { labelAndNeighbours.contains($0.column) }) {
                canvas.put(text, .dim, column: column, row: area.row)
            }
        }
        for (column, mark) in visibleMarks { canvas.put(mark.sign, mark.role, column: column, row: area.row) }
    }
}
