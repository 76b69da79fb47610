/// How a number of missing messages has grown. Times are seconds on the clock of its samples.
package struct Loss: Sendable {
    /// A loss is over once it has paused for this many times its longest earlier pause.
    private static let pauseMargin = 2.5
    /// The smallest rise that counts as growth.
    private static let minRise = 2
    /// The largest share that one rise of a gradual loss can have.
    private static let gradualShare = 1.0 / 3

    package let count: Int
    /// Each time at which it had clearly grown, with its count then. The oldest is first, and there is at least one.
    package private(set) var rises: [(time: Double, count: Int)] = []
    /// When it began, and the time of the last reading.
    package private(set) var start: Double
    package let end: Double
    /// Whether it already grew between the first two readings, so that it may have begun earlier.
    package private(set) var predatesReadings = true

    /// Follows a running difference, with one value for each time. Nil unless it has risen for good.
    ///
    /// - Parameter delay: The seconds that a rise takes to show in the differences.
    package init?(times: [Double], differences: [Int], delay: Double = 0) {
        guard let first = times.first, let end = times.last, !differences.isEmpty else { return nil }
        // Lost messages do not come back, so only the part of a rise that has stayed counts. Each fall shows how large
        // the noise is.
        let lasting = Self.lastingParts(of: differences)
        let lowest = lasting[0]
        let lowestIndex = differences.firstIndex(of: lowest) ?? 0
        let noise = zip(differences, lasting).dropFirst(lowestIndex).map { $0 - $1 }.max() ?? 0
        count = (lasting.last ?? lowest) - lowest
        start = first - delay
        self.end = end

        for (time, difference) in zip(times, lasting) {
            let countThen = difference - lowest
            if countThen == 0, time > first {
                start = time - delay
                predatesReadings = false
            }
            if countThen - (rises.last?.count ?? 0) >= Self.minRise + noise { rises.append((time, countThen)) }
        }
        if rises.isEmpty { return nil }
    }

    /// For each value, the lowest that follows it or is it: 0, 7, 4, 9 becomes 0, 4, 4, 9.
    private static func lastingParts(of values: [Int]) -> [Int] {
        var lasting = values
        for index in lasting.indices.dropLast().reversed() { lasting[index] = min(lasting[index], lasting[index + 1]) }
        return lasting
    }

    /// The seconds since it last grew.
    package var pause: Double { end - (rises.last?.time ?? end) }

    /// The seconds from its first rise to its last; 0 if all messages went missing at once.
    package var duration: Double { (rises.last?.time ?? 0) - (rises.first?.time ?? 0) }

    /// The average number of messages per second, for as long as it grew.
    package var perSecond: Double {
        guard let first = rises.first, duration > 0 else {
            return Double(count) / max(1, (rises.first?.time ?? end) - start)
        }
        return Double((rises.last?.count ?? 0) - first.count) / duration
    }

    /// The messages that have been missing for at least `seconds`.
    func count(lastingFor seconds: Double) -> Int {
        pause >= seconds ? count : rises.last { end - $0.time >= seconds }?.count ?? 0
    }

    /// Whether it has grown for at least `seconds`, and no single rise makes up much of it.
    func isGradual(over seconds: Double) -> Bool {
        let counts = rises.map(\.count)
        let largestRise = zip([0] + counts, counts).map { $1 - $0 }.max() ?? count
        return duration >= seconds && Double(largestRise) <= Self.gradualShare * Double(count)
    }

    /// Whether it is still going on: it has not paused for clearly longer than before, or for less than `minPause`.
    package func continues(minPause: Double) -> Bool { pause <= max(minPause, maxExpectedPause) }

    /// The seconds within which it grows again if it keeps its rhythm.
    package var maxExpectedPause: Double {
        let longestPause = zip(rises, rises.dropFirst()).map { $1.time - $0.time }.max() ?? 0
        return Self.pauseMargin * longestPause
    }
}
