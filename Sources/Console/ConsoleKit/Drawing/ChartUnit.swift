/// What a chart measures. It decides how the newest value and the scale are written.
package enum ChartUnit {
    case count, perSecond, bytes, bytesPerSecond

    private var isBytes: Bool { self == .bytes || self == .bytesPerSecond }
    var isRate: Bool { self == .perSecond || self == .bytesPerSecond }
    /// The smallest change that is worth a trend: ten messages, or half a message a second.
    private var minChange: Double { isRate ? 0.5 : 10 }
    /// The least distance between the edges of a scale, so that a small change looks small.
    var minRange: Double { self == .count ? 2 * minChange : 1 }

    /// Whether some values have changed by more than the usual coming and going.
    package func isWorthTrend(_ values: [Double?]) -> Bool { values.range >= minChange }

    private var suffix: String { isRate ? "/s" : "" }

    /// A value with its unit: "1816/s", "212M"; "–" for nil.
    func figure(_ value: Double?) -> String {
        guard let value else { return Figures.notProvided }
        return (isBytes ? Figures.octets(value) : self == .count ? Figures.whole(value) : Figures.rate(value)) + suffix
    }

    /// A value at the edge of a scale. A count has all its digits, because the range of a backlog may be narrow.
    func label(_ value: Double) -> String {
        isBytes
            ? Figures.octets(value)
            : isRate || value >= 1e7 ? Figures.scale(value) : String(Int(exactly: value.rounded()) ?? 0)
    }
}
