import WarrenBasics

/// What a chart measures. It decides how the newest value and the scale are written.
package enum ChartUnit {
    case count, perSecond, bytes, bytesPerSecond

    /// The minimum count that is abbreviated in the labels of a chart's scale.
    private static let minAbbreviatedCount = 1e7

    private var isBytes: Bool { self == .bytes || self == .bytesPerSecond }
    var isRate: Bool { self == .perSecond || self == .bytesPerSecond }
    /// Whether the scale starts at 0. Only a number of messages is charted by its changes, because a backlog that grows
    /// slowly matters at any size, while a few megabytes more of memory do not.
    var startsAtZero: Bool { self != .count }
    /// The smallest change that is shown as a trend: ten messages, or half a message per second.
    private var minChange: Double { isRate ? 0.5 : 10 }
    /// The minimum distance from the bottom to the top of a scale. It keeps a tiny change from filling the whole chart.
    var minRange: Double { self == .count ? 2 * minChange : 1 }

    /// Whether the values have changed by more than ordinary noise.
    package func isWorthTrend(_ values: [Double?]) -> Bool { values.range >= minChange }

    private var suffix: String { isRate ? "/s" : "" }

    /// A value with its unit: "1816/s", "212M"; "–" for nil.
    func figure(_ value: Double?) -> String {
        guard let value else { return Figures.notProvided }
        let number =
            switch self {
            case .bytes, .bytesPerSecond: Figures.wholeBytes(value)
            case .count: Figures.whole(value)
            case .perSecond: Figures.rate(value)
            }
        return number + suffix
    }

    /// The label for the top or bottom of a scale. Counts keep all their digits unless they are huge, because the two
    /// ends of a backlog's scale may differ only slightly.
    func label(_ value: Double) -> String {
        if isBytes { return Figures.wholeBytes(value) }
        if isRate || value >= Self.minAbbreviatedCount { return Figures.scale(value) }
        return String(Int(exactly: value.rounded()) ?? 0)
    }
}
