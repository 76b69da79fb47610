/// The values that something has had during the last hour. Consecutive equal values are stored once.
///
/// Every duration that it returns is a lower bound: it spans only times at which the value was seen.
struct Timeline<Value: Equatable & Sendable>: Sendable {
    struct Row: Sendable {
        /// The first and the last time at which the value was seen.
        var time, until: Seconds
        var value: Value
    }

    /// After a longer gap than this, the earlier values are dropped, because anything may have happened in between.
    static var maxGap: Seconds { 120 }
    private static var maxRows: Int { 140 }
    private static var maxAge: Seconds { 3_600 }
    /// When old rows are dropped to save space, the remaining rows are at least `age * resolution` apart: one minute at
    /// an age of 16 minutes.
    private static var resolution: Double { 1.0 / 16 }
    /// A balance needs a row from every one of the broker's sampling intervals, for as long as it looks back.
    private static var denseRows: (maxSpacing: Seconds, maxAge: Seconds) { (9, 600) }

    /// The values and the times at which they were seen, oldest first.
    private(set) var rows: [Row] = []

    var last: Value? { rows.last?.value }
    var start: Seconds { rows.first?.time ?? 0 }
    var end: Seconds { rows.last?.until ?? 0 }
    var span: Seconds { end - start }
    /// When the last value was first seen.
    var changedAt: Seconds { rows.last?.time ?? 0 }

    /// Records the value seen at `now`. A value older than the end of the timeline is ignored, and after a gap of more
    /// than ``maxGap`` the timeline starts over.
    mutating func append(_ value: Value, at now: Seconds) {
        guard now >= end || rows.isEmpty else { return }
        if now - end > Self.maxGap { rows = [] }
        if last == value {
            rows[rows.count - 1].until = now
            return
        }
        rows.append(Row(time: now, until: now, value: value))
        guard rows.count > Self.maxRows else { return }
        thinOut(at: now)
    }

    /// Drops rows, keeping recent ones densely and old ones sparsely.
    private mutating func thinOut(at now: Seconds) {
        var lastKeptTime = -Seconds.infinity
        rows = rows.filter { row in
            let age = now - row.until
            let maxSpacing = age < Self.denseRows.maxAge ? Self.denseRows.maxSpacing : .infinity
            let minSpacing = Swift.min(age * Self.resolution, maxSpacing)
            guard age < Self.maxAge, row.until - lastKeptTime >= minSpacing else { return false }
            lastKeptTime = row.until
            return true
        }
    }

    /// Notes that the last value still holds.
    mutating func extend(to now: Seconds) { if !rows.isEmpty, now > end { rows[rows.count - 1].until = now } }

    /// Transforms each value, and merges neighbouring rows whose results are equal.
    func map<Other>(_ transform: (Value) -> Other) -> Timeline<Other> {
        var other = Timeline<Other>()
        for row in rows {
            let value = transform(row.value)
            if other.last == value {
                other.rows[other.rows.count - 1].until = row.until
            } else {
                other.rows.append(.init(time: row.time, until: row.until, value: value))
            }
        }
        return other
    }

    /// The value as of `ago` seconds before the end, or the first value if the timeline is shorter.
    func value(ago: Seconds) -> Value? { (rows.last { $0.time <= end - ago } ?? rows.first)?.value }

    /// The values from `from` to `to` seconds before the end.
    func values(from: Seconds, to: Seconds = 0) -> [Value] {
        let first = rows.lastIndex { $0.time <= end - from } ?? 0
        return rows[first...].prefix { $0.time <= end - to }.map(\.value)
    }

    /// The values in each third of the last `window` seconds, oldest first; empty if the timeline is shorter than the
    /// window. Each third begins with the value with which the one before it ends.
    func valuesByThird(over window: Seconds) -> [[Value]] {
        guard span >= window, !rows.isEmpty else { return [] }
        let first = rows.lastIndex { $0.time <= end - window } ?? 0
        // A third is often a whole number of polling intervals, so a reading falls just before or just after each
        // boundary. With the nearest one, a delay of a few milliseconds cannot leave a third without a reading.
        let boundaries = [
            first, index(nearest: end - window * 2 / 3), index(nearest: end - window / 3), rows.count - 1,
        ]
        return zip(boundaries, boundaries.dropFirst()).map { rows[$0...$1].map(\.value) }
    }

    /// The row that was seen closest to `time`. The timeline must not be empty.
    private func index(nearest time: Seconds) -> Int {
        let before = rows.lastIndex { $0.time <= time } ?? 0
        guard before + 1 < rows.count else { return before }
        return rows[before + 1].time - time < time - rows[before].until ? before + 1 : before
    }

    /// For how long a condition has held without a break; 0 if it does not hold now.
    func duration(while condition: (Value) -> Bool) -> Seconds {
        let matchingRows = rows.reversed().prefix { condition($0.value) }
        guard let oldestRow = matchingRows.last else { return 0 }
        return end - oldestRow.time
    }

    var unchangedFor: Seconds { rows.last.map { $0.until - $0.time } ?? 0 }

    /// The time since the value was last seen to change; infinite if it never was.
    var sinceLastChange: Seconds { rows.count > 1 ? unchangedFor : .infinity }

    /// How long the value usually stays the same while a condition holds, judging by the pauses that have ended. The
    /// longest pause is ignored as a one-off incident, unless pauses fill most of the time.
    func usualPause(while condition: (Value) -> Bool = { _ in true }) -> Seconds {
        let endedRows = rows.dropLast().filter { condition($0.value) }
        let pauses = endedRows.map { $0.until - $0.time }.sorted(by: >)
        guard let longest = pauses.first else { return 0 }
        let firstPauseStart = rows.first { condition($0.value) }?.time ?? 0
        let elapsed = changedAt - firstPauseStart
        let isMostlyPaused = pauses.reduce(0, +) > elapsed / 2
        let secondLongest = pauses.dropFirst().first ?? 0
        return isMostlyPaused ? longest : secondLongest
    }
}

extension Timeline<Int> {
    /// A value counts as growing throughout a period only if each third of the period contributes more than a tenth
    /// (one in `growthParts`) of the total growth.
    private static let growthParts = 10
    /// The minimum number of changes that make a trend. Fewer may be a single burst.
    static let minChangesForTrend = 3
    /// Events arrive irregularly, so a pause of up to this many average intervals does not end a series.
    private static let maxEventsMissed = 4.0

    /// How much the value has changed in the last `window` seconds, or since the start if the timeline is shorter.
    func change(over window: Seconds) -> Int { (last ?? 0) - (value(ago: window) ?? 0) }

    /// This counter minus another, at the times of this counter's samples. The result starts where both have values. If
    /// `other` is empty, it is this counter unchanged.
    func subtracting(_ other: Self) -> Self {
        guard !other.rows.isEmpty else { return self }
        var difference = Self()
        for row in rows where row.until >= other.start {
            for time in [Swift.max(row.time, other.start), row.until] {
                let otherValue = other.value(ago: other.end - time) ?? 0
                // A counter that stands still for a long time is no gap in the observation.
                if time - difference.end > Self.maxGap { difference.extend(to: time) }
                difference.append(row.value - otherValue, at: time)
            }
        }
        return difference
    }

    /// The change per second over the last `window` seconds, measured from the last sample before the window.
    func rate(over window: Seconds) -> Double {
        let windowStart = end - window
        let rowAtWindowStart = rows.last { $0.time <= windowStart }
        // That row's value was last seen at `until`, which may lie before the window or within it.
        let measuredFrom = rowAtWindowStart.map { Swift.min($0.until, windowStart) } ?? start
        let minElapsed: Seconds = 1
        let elapsed = Swift.max(minElapsed, end - measuredFrom)
        return Double(change(over: window)) / elapsed
    }

    /// The change in each third of the last `window` seconds, oldest first; nil if the timeline is shorter than the
    /// window.
    func thirds(over window: Seconds) -> [Int]? {
        guard span >= window, window > 0 else { return nil }
        return valuesByThird(over: window).map { ($0.last ?? 0) - ($0.first ?? 0) }
    }

    /// Whether the value has risen in each third of the last `window` seconds. A single jump, such as from a purge or
    /// an import, does not count.
    func rises(over window: Seconds) -> Bool { thirds(over: window)?.allSatisfy { $0 > 0 } == true }

    /// By how much a level has grown over the last `window` seconds; nil unless it has grown throughout and has not
    /// come down again. A burst that is worked off does not count.
    func growth(over window: Seconds) -> Int? {
        guard let changeByThird = thirds(over: window) else { return nil }
        let totalGrowth = change(over: window)
        func isSignificant(_ rise: Int) -> Bool { rise * Self.growthParts > totalGrowth }
        let growsThroughout = changeByThird.allSatisfy { rise in isSignificant(rise) && rise > 0 }
        let levels = valuesByThird(over: window)
        guard growsThroughout, let peakOfFirstThird = levels.first?.max(), let troughOfLastThird = levels.last?.min()
        else { return nil }
        return troughOfLastThird > peakOfFirstThird ? totalGrowth : nil
    }

    /// The total growth of a value that has risen in several steps of similar size. Nil if it has changed too rarely,
    /// has fallen, or has had a step of at most a tenth of the total.
    var growthAtEachChange: Int? {
        let steps = zip(rows, rows.dropFirst()).map { $1.value - $0.value }
        let growth = steps.reduce(0, +)
        guard steps.count >= Self.minChangesForTrend else { return nil }
        return steps.allSatisfy { $0 > 0 && $0 * Self.growthParts > growth } ? growth : nil
    }

    /// How often the value has fallen by more than half from a peak of at least `level`.
    func falls(fromAtLeast level: Int) -> Int {
        var peak = 0
        var falls = 0
        for value in rows.map(\.value) {
            let hasFallen = value * 2 < peak
            if hasFallen, peak >= level { falls += 1 }
            peak = hasFallen ? value : Swift.max(peak, value)
        }
        return falls
    }

    /// For how long a counter has been rising: the time since it last stood still for longer than `gap`. A pause that
    /// is still going on is ignored.
    func risingFor(gap: Seconds) -> Seconds {
        let lastLongPause = rows.dropLast().last { $0.until - $0.time > gap }
        return end - (lastLongPause?.until ?? start)
    }

    /// For how long a counter has been rising without a break. A pause counts as a break if it is longer than `minGap`,
    /// and also unusually long for `rate` events per second.
    func risingFor(atRate rate: Double, minGap: Seconds) -> Seconds {
        risingFor(gap: Swift.max(minGap, Self.maxEventsMissed / rate))
    }

    /// The longest time for which a level was above 0 before it returned to 0.
    var longestEarlierTimeAboveZero: Seconds {
        map { $0 > 0 }.rows.dropLast().filter(\.value).map { $0.until - $0.time }.max() ?? 0
    }

    /// The longest time for which a counter stood still between two of its events.
    var longestEarlierPause: Seconds { rows.dropLast().filter { $0.value > 0 }.map { $0.until - $0.time }.max() ?? 0 }

    var notFallenFor: Seconds { notFallenFor(byMoreThan: 0) }

    /// The time since the value last fell by more than `amount` from one sample to the next.
    func notFallenFor(byMoreThan amount: Int) -> Seconds {
        let lastFallIndex = rows.indices.dropFirst().last { rows[$0].value < rows[$0 - 1].value - amount }
        guard let lastFallIndex else { return span }
        return end - rows[lastFallIndex].time
    }
}
