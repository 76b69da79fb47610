package import WarrenTerminal

/// Lines of braille dots that share a scale. A cell has two dots across and four down. A value that is not reported is
/// a gap.
package struct LineChart {
    /// The bit of each dot in a braille pattern, by column and by row from the top (Unicode, block U+2800).
    private static let dots: [[UInt32]] = [[0x01, 0x02, 0x04, 0x40], [0x08, 0x10, 0x20, 0x80]]
    private static let dotsAcross = 2
    private static let dotsDown = 4
    /// The code point of the braille pattern without dots.
    private static let blankPattern: UInt32 = 0x2800

    /// One terminal cell of the chart: its braille dots as bits, and the index of the line that decides its colour.
    private typealias DotCell = (dots: UInt32, line: Int)

    /// Values count as a spike if they are more than `spikeFactor` times as high as the usual values, and cover at most
    /// `1 / spikeWidthDivisor` of the chart's width.
    private static let spikeFactor = 3.0
    private static let spikeWidthDivisor = 5
    /// When a spike is cut off, the scale ends at this multiple of the usual values.
    private static let headroom = 2.0

    private let lines: [(values: [Double?], role: ThemeRole)]
    /// The values at the lower and the upper edge.
    package let scale: ClosedRange<Double>
    /// The peak of a spike that reaches beyond the upper edge; nil if there is none.
    let cutOffPeak: Double?

    /// Each line has two values per column, the newest last. With `fromZero`, as for rates, the scale starts at 0.
    /// Otherwise, as for a backlog, it covers the range of the values, but at least `minRange`.
    package init(_ lines: [(values: [Double?], role: ThemeRole)], fromZero: Bool, minRange: Double = 1) {
        func drawable(_ value: Double?) -> Double? {
            guard let value, value.isFinite else { return nil }
            return min(max(value, 0), 1e15)
        }
        self.lines = lines.map { ($0.values.map(drawable), $0.role) }
        let valuesByLine = self.lines.map { $0.values.compactMap { $0 } }
        let low = fromZero ? 0 : (valuesByLine.joined().min() ?? 0).rounded(.down)
        let high = valuesByLine.map { Self.peakWithoutOldSpike(of: $0, above: low) }.max() ?? 0
        let top = fromZero ? FilledChart.roundTop(of: [high]) : max(low + minRange, high.rounded(.up))
        scale = low...top
        cutOffPeak = valuesByLine.joined().filter { $0 > top }.max()
    }

    /// The highest value that the scale must cover. A single short spike in the past is cut off, because it would
    /// flatten the rest of the chart. `base` is the bottom of the scale, from which heights are measured.
    private static func peakWithoutOldSpike(of values: [Double], above base: Double) -> Double {
        guard let peak = values.max() else { return 0 }
        let maxSpikeLength = max(1, values.count / spikeWidthDivisor)
        // Find the usual peak by ignoring the `maxSpikeLength` highest values, which may belong to a spike.
        let usualPeak = values.sorted()[max(0, values.count - maxSpikeLength - 1)]
        let threshold = base + (usualPeak - base) * spikeFactor
        let spikeIndices = values.indices.filter { values[$0] > threshold }
        guard usualPeak > base, let spikeStart = spikeIndices.first, let spikeEnd = spikeIndices.last else {
            return peak
        }
        let isSingle = spikeEnd - spikeStart < maxSpikeLength
        let isOld = spikeEnd < values.count - maxSpikeLength
        let cutOffPeak = base + (usualPeak - base) * headroom
        return isSingle && isOld ? min(peak, cutOffPeak) : peak
    }

    /// Draws the lines. A cell that several lines pass through gets the colour of the first of them.
    package func draw(in area: Rect, on background: ThemeRole? = nil, _ canvas: inout Canvas) {
        guard area.rows > 0, area.columns > 0 else { return }
        var cells = [DotCell](repeating: (0, 0), count: area.columns * area.rows)
        // Plot the first line last, so that its colour wins.
        for lineIndex in lines.indices.reversed() { plotLine(lineIndex, in: area, into: &cells) }
        let styles = lines.map { canvas.style($0.role, on: background) }
        canvas.draw { frame in
            for (index, cell) in cells.enumerated() where cell.dots != 0 {
                frame.put(
                    sign: Unicode.Scalar(Self.blankPattern + cell.dots) ?? " ",
                    column: area.column + index % area.columns,
                    row: area.row + index / area.columns, style: styles[cell.line])
            }
        }
    }

    /// Sets the dots of one line in `cells`, which cover `area` row by row.
    private func plotLine(_ lineIndex: Int, in area: Rect, into cells: inout [DotCell]) {
        let values = lines[lineIndex].values
        let dotColumns = area.columns * Self.dotsAcross
        let firstX = max(0, dotColumns - values.count)
        var previousY: Int?
        for (x, value) in zip(firstX..., values.suffix(dotColumns)) {
            let y = value.map { dotRow(of: $0, bottom: area.rows * Self.dotsDown - 1) }
            defer { previousY = y }
            guard let y else { continue }
            // Fill in the dots between the previous value and this one, so that a steep change is a continuous
            // line.
            let fromY = previousY ?? y
            let stepTowardsY = (y - fromY).signum()
            let startY = fromY + stepTowardsY
            for dotY in min(startY, y)...max(startY, y) {
                let cellRow = dotY / Self.dotsDown
                let cellColumn = x / Self.dotsAcross
                let cell = cellRow * area.columns + cellColumn
                let dot = Self.dots[x % Self.dotsAcross][dotY % Self.dotsDown]
                cells[cell] = (cells[cell].dots | dot, lineIndex)
            }
        }
    }

    /// The row of dots that shows a value, from 0 at the top of the scale to `bottom`.
    private func dotRow(of value: Double, bottom: Int) -> Int {
        let share = min((value - scale.lowerBound) / (scale.upperBound - scale.lowerBound), 1)
        return bottom - Int((share * Double(bottom)).rounded())
    }
}

extension Canvas {
    /// Draws the trend of a figure in one row, on its own scale, if the figure has changed noticeably. `values` returns
    /// the requested number of values, the oldest first.
    package mutating func putTrend(
        _ values: (Int) -> [Double?], _ role: ThemeRole, unit: ChartUnit = .count, in area: Rect,
        on background: ThemeRole? = nil
    ) {
        // A braille cell is two dots wide, so each column shows two values.
        let values = values(max(0, area.columns) * 2)
        guard unit.isWorthTrend(values) else { return }
        LineChart([(values, role)], fromZero: unit.startsAtZero, minRange: unit.minRange)
            .draw(in: area, on: background, &self)
    }
}

extension [Double?] {
    /// The difference between the highest and the lowest value.
    var range: Double {
        let numbers = compactMap { $0 }
        return (numbers.max() ?? 0) - (numbers.min() ?? 0)
    }

    var isConstant: Bool { range < 1e-6 }
}
