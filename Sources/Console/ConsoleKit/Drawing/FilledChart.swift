package import WarrenTerminal

/// A bar chart of one series, with one value in each column and the newest at the right.
///
/// A missing value is left blank, 0 is a faint baseline, and every value above 0 is coloured.
package struct FilledChart {
    private static let levels: [Unicode.Scalar] = [" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"]

    private let values: [Double?]
    private let role: ThemeRole
    /// The value at the upper edge.
    package let top: Double

    /// Charts that get the same `top` share a scale. Without one, the scale ends at a round number.
    package init(_ values: [Double?], _ role: ThemeRole, top: Double? = nil) {
        self.values = values
        self.role = role
        self.top = top ?? Self.roundTop(of: values)
    }

    /// The lowest round number that no value exceeds; at least 1. A round number is a power of ten times 1, 1.5, 2, 3,
    /// 4, 5, 6 or 8.
    package static func roundTop(of values: [Double?]) -> Double {
        // Larger values are cut to this, so that the result is always finite.
        let maxTop = 1e15
        var highest = 1.0
        for case let value? in values where value.isFinite { highest = max(highest, min(value, maxTop)) }
        var power = 1.0
        while power * 10 <= highest { power *= 10 }
        let factors: [Double] = [1, 1.5, 2, 3, 4, 5, 6, 8]
        return (factors.first { $0 * power >= highest } ?? 10) * power
    }

    /// Draws one bar in each column of `area`. If there are more values than columns, the oldest are left out.
    package func draw(in area: Rect, on background: ThemeRole? = nil, _ canvas: inout Canvas) {
        guard area.rows > 0, area.columns > 0 else { return }
        let barStyle = canvas.style(role, on: background)
        let baselineStyle = canvas.style(.border, on: background)
        canvas.draw { frame in
            for (columnsFromRight, value) in values.reversed().prefix(area.columns).enumerated() {
                let column = area.endColumn - 1 - columnsFromRight
                // Heights are counted in eighths of a cell.
                let height = height(of: value, steps: area.rows * 8)
                for level in 0..<area.rows {
                    let eighthsInCell = min(max((height ?? 0) - level * 8, 0), 8)
                    let sign = Self.levels[eighthsInCell]
                    frame.put(sign: sign, column: column, row: area.endRow - 1 - level, style: barStyle)
                }
                if height == 0 { frame.put(sign: "▁", column: column, row: area.endRow - 1, style: baselineStyle) }
            }
        }
    }

    /// The height of a bar, from 0 to `steps`; nil if there is no value. A positive value is at least one step high.
    private func height(of value: Double?, steps: Int) -> Int? {
        guard let value, value.isFinite else { return nil }
        guard value > 0, top > 0 else { return 0 }
        return max(1, Int((min(value / top, 1) * Double(steps)).rounded()))
    }
}
