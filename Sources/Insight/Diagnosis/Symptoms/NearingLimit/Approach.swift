import WarrenBasics

/// A level that will soon reach its limit, or is close to it already.
///
/// Memory and disk use rise and fall like a sawtooth, because the broker frees them in batches. So only the troughs
/// count.
struct Approach: Sendable {
    /// The periods, in seconds, over which the troughs (the lowest values) are compared. Unlike most periods they do
    /// not scale with ``Facts/patience``, which describes how slow consumers may be.
    private static let periods: [Seconds] = [120, 540, 3_000]
    /// A trend is extrapolated for at most this many times the period in which it was observed.
    private static let maxExtrapolation = 5.0
    /// The lowest values in the three thirds of a period are compared. Each of the two rises between them must be at
    /// least this share of the total rise, so that a single jump does not count as a trend.
    private static let minStepShare = 0.25
    /// A level counts as close to its limit once it has been at or above `closeFrom` for this long.
    private static let minCloseTime: Seconds = 30

    /// How far the level is from the limit; zero or negative once it has been reached.
    let room: Int
    /// The rise per second; nil unless the level is rising.
    let perSecond: Double?
    /// How far the level is above its lowest known value.
    let grown: Int
    let lasted: Seconds
    /// The period that shows the rise.
    private let period: Seconds?

    /// Nil unless the level has reached its limit, has stayed close to it, or rises fast enough to reach it soon.
    ///
    /// - Parameters:
    ///   - levels: What is used, over time.
    ///   - closeFrom: The level that is a problem even if it does not rise.
    ///   - earlier: The previous result. Its trend continues for as long as the level keeps moving towards the limit.
    init?(_ levels: Timeline<Int>, limit: Int, closeFrom: Int, earlier: Approach?) {
        guard let level = levels.last else { return nil }
        let room = limit - level
        self.room = room
        grown = level - (levels.rows.map(\.value).min() ?? level)
        let closeFor = levels.duration { $0 >= closeFrom }
        let isClose = level >= closeFrom && closeFor >= min(Self.minCloseTime, levels.span)
        let trend = Self.trend(of: levels, room: room, earlierPeriod: earlier?.period)
        guard trend != nil || isClose || room <= 0 else { return nil }
        perSecond = room > 0 ? trend?.rate : nil
        period = trend?.period
        lasted = max(closeFor, trend?.period ?? 0)
    }

    /// Finds the shortest period over which the level rose fast enough to use up `room` soon, and returns it with the
    /// rise per second; nil if there is none. `earlierPeriod` is the period that the previous evaluation found.
    private static func trend(of levels: Timeline<Int>, room: Int, earlierPeriod: Seconds?) -> (
        rate: Double, period: Seconds
    )? {
        for period in periods {
            // A trend that was found before need not stay steady. It lasts while the level has risen recently.
            let lastThird = period / 3
            let continuesEarlierTrend = period == earlierPeriod && levels.change(over: lastThird) > 0
            let continuedRate = continuesEarlierTrend ? levels.rate(over: period) : nil
            guard let rate = steadyRise(of: levels, over: period) ?? continuedRate, rate > 0 else { continue }
            let secondsToLimit = Double(room) / rate
            if secondsToLimit <= maxExtrapolation * period { return (rate, period) }
        }
        return nil
    }

    /// The rise per second; nil unless the troughs rise, and the level is still rising and higher than it has been
    /// before.
    private static func steadyRise(of levels: Timeline<Int>, over period: Seconds) -> Double? {
        let troughs = levels.valuesByThird(over: period).compactMap { $0.min() }
        guard let firstTrough = troughs.first, let latestTrough = troughs.last, let level = levels.last,
            latestTrough > firstTrough
        else {
            return nil
        }
        let minStep = minStepShare * Double(latestTrough - firstTrough)
        let troughsRiseSteadily = zip(troughs, troughs.dropFirst()).allSatisfy { earlier, later in
            Double(later - earlier) >= minStep
        }
        guard troughsRiseSteadily, Double(level - latestTrough) >= minStep else { return nil }
        let peakBeforePeriod = levels.values(from: levels.span, to: period).max() ?? .min
        guard level > peakBeforePeriod else { return nil }
        return levels.rate(over: period)
    }

    var secondsLeft: Seconds? { perSecond.map { Double(room) / $0 } }

    /// The end of a summary, such as ", and will reach it in 3m"; empty if the level is not rising.
    var forecast: String { secondsLeft.map { ", and will reach it in \($0.asAge)" } ?? "" }
}
