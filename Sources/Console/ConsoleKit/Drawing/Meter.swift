/// A bar that shows how much of a limit is used, in steps of half a cell: `■■■▪······`. It uses squares because full
/// blocks would merge with the meters in adjacent rows.
package enum Meter {
    /// The bar of a share, 0 to 1, in exactly `width` columns. Only a share of 1 or more fills the bar.
    package static func text(_ share: Double, width: Int) -> String {
        let bar = filledPart(share, width: width)
        return bar + String(repeating: "·", count: max(0, width - bar.count))
    }

    /// The squares for the used share, without padding. A share below 1 always leaves at least half a cell empty.
    fileprivate static func filledPart(_ share: Double, width: Int) -> String {
        guard share > 0, width > 0 else { return "" }
        let maxHalves = width * 2
        let halves = share >= 1 ? maxHalves : min(Int((share * Double(maxHalves)).rounded()), maxHalves - 1)
        return String(repeating: "■", count: halves / 2) + String(repeating: "▪", count: halves % 2)
    }
}

extension Canvas {
    /// Draws a ``Meter``, with the filled part in the style of `role` and the rest faint.
    package mutating func putMeter(
        _ share: Double, _ role: ThemeRole = .meter, column: Int, row: Int, width: Int,
        on background: ThemeRole? = nil
    ) {
        put(Meter.text(0, width: width), .border, column: column, row: row, on: background)
        put(Meter.filledPart(share, width: width), role, column: column, row: row, on: background)
    }
}
