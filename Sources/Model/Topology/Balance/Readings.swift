/// The figures of some queues at common times, and their sums. Each array has one value for each time, the oldest first.
struct Readings {
    /// A sample stands for the times that are at most this share of the interval between two readings away.
    private static let reach = 0.75
    /// A purge removes more than this many times what consumers take between two readings.
    private static let consumerMargin = 1.5
    /// A backlog that vanishes this often, each time within `shortStay` seconds, is expiring rather than being purged.
    private static let routine = (count: 3, shortStay: 60.0)
    /// With a TTL below this many seconds, a backlog that is older than the readings may have reached it.
    private static let maxRoutineTTL = 3_600.0

    private(set) var times: [Double] = []
    private(set) var entered: [Int] = []
    private(set) var left: [Int] = []
    private(set) var held: [Int] = []
    /// The messages that have entered and not left, less those that were purged.
    private var owed: [Int] = []
    /// By how much each queue has changed since the previous reading; empty for a single queue.
    private var movements: [[Int]] = []

    var count: Int { times.count }

    /// Takes up to `maxCount` readings, at the times for which every history has a sample. Nil if there are none.
    init?(_ histories: [[Balance.Sample]], since: Double, timing: Balance.Timing, maxCount: Double) {
        guard histories.allSatisfy({ !$0.isEmpty }), let end = histories.compactMap(\.last?.until).min(),
            let first = histories.compactMap(\.first?.from).max()
        else { return nil }
        let span = end - max(first, since, end - Balance.span)
        guard span >= 0 else { return nil }
        let interval = max(timing.lag, span / maxCount)

        var indices = [Int](repeating: 0, count: histories.count)
        var previous: [Balance.Sample] = []
        if histories.count > 1 { movements = histories.map { _ in [] } }
        for age in (0...Int(span / interval)).reversed() {
            let time = end - Double(age) * interval
            let samples = histories.indices.map { histories[$0].nearest(to: time, from: &indices[$0]) }
            guard samples.allSatisfy({ $0.distance(to: time) <= Self.reach * interval }) else { continue }
            // A sample that was seen only once is one reading, however many times it is nearest to.
            let isRepeat = samples.elementsEqual(previous) { $0.from == $1.from }
            if isRepeat, samples.contains(where: { $0.from == $0.until }) { continue }
            append(samples, after: previous.isEmpty ? samples : previous, at: time)
            previous = samples
        }
    }

    private mutating func append(_ samples: [Balance.Sample], after previous: [Balance.Sample], at time: Double) {
        times.append(time)
        entered.append(samples.reduce(0) { $0 + $1.entered })
        left.append(samples.reduce(0) { $0 + $1.left })
        held.append(samples.reduce(0) { $0 + $1.held })
        owed.append(samples.reduce(0) { $0 + $1.owed })
        for queue in movements.indices {
            let heldChange = abs(samples[queue].held - previous[queue].held)
            let owedChange = abs(samples[queue].owed - previous[queue].owed)
            movements[queue].append(max(heldChange, owedChange))
        }
    }

    /// The range in which the difference between what is owed and what is held lies, during a window of readings.
    ///
    /// The lowest values of both agree, however late a burst shows in either. What remains is the error of a backlog
    /// that keeps growing or shrinking, and that of messages which are on their way from one queue to another.
    func difference(endingAt end: Int, window: Int) -> ClosedRange<Int> {
        func range(endingAt end: Int) -> Range<Int> { (end - window + 1..<end + 1).clamped(to: times.indices) }
        let floor = held[range(endingAt: end)].min() ?? 0
        let floorBefore = held[range(endingAt: end - 1)].min() ?? floor
        let floorAfter = held[range(endingAt: end + 1)].min() ?? floor
        let trend = max(abs(floor - floorBefore), abs(floor - floorAfter))

        // A transfer changes two queues, so the largest change alone is none.
        let largestMovements = movements.map { $0[range(endingAt: end)].max() ?? 0 }
        let transfers = largestMovements.reduce(0, +) - (largestMovements.max() ?? 0)

        let estimate = (owed[range(endingAt: end)].min() ?? 0) - floor
        let error = trend + transfers
        return estimate - error...estimate + error
    }

    /// The most messages per second that have entered or left between two of these readings; 0 for a single reading.
    func busiestRate(in range: Range<Int>) -> Double { range.dropFirst().map(rate(before:)).max() ?? 0 }

    /// The highest rate that was kept up between all readings of a window.
    func sustainedRate(window: Int) -> Double {
        let rates = times.indices.dropFirst().map(rate(before:))
        let length = min(max(1, window - 1), rates.count)
        return (0...rates.count - length).compactMap { rates[$0..<$0 + length].min() }.max() ?? 0
    }

    private func rate(before index: Int) -> Double {
        let count = max(entered[index] - entered[index - 1], left[index] - left[index - 1], 0)
        return Double(count) / (times[index] - times[index - 1])
    }

    /// Takes the backlogs that have vanished at once out of what is owed, and returns them. Those that have expired stay
    /// owed, and so show as a loss. `ttl` is in seconds.
    mutating func removeFalls(ttl: Double?) -> [Balance.Fall] {
        let candidates = times.indices.dropFirst().filter { hasBacklogVanished(at: $0) }
        let shortStays = candidates.filter { stay(before: $0) < Self.routine.shortStay }
        let isRoutine = shortStays.count >= Self.routine.count
        var falls: [Balance.Fall] = []
        for index in candidates {
            if isRoutine, shortStays.contains(index) { continue }
            if let ttl, ttl <= stay(before: index), ttl < Self.maxRoutineTTL { continue }
            let count = vanished(at: index)
            for later in index..<times.count { owed[later] -= count }
            falls.append(Balance.Fall(time: times[index - 1]...times[index], count: count))
        }
        return falls
    }

    private func vanished(at index: Int) -> Int { vanished(from: index - 1, to: index) }

    private func vanished(from start: Int, to end: Int) -> Int { (owed[end] - held[end]) - (owed[start] - held[start]) }

    /// Whether a backlog has gone at once since the previous reading, and consumers have not taken it.
    private func hasBacklogVanished(at index: Int) -> Bool {
        let fall = held[index - 1] - held[index]
        let arrivals = entered[index] - entered[index - 1]
        guard fall > Balance.tolerance, fall > arrivals else { return false }
        // The depth may show late what consumers have taken, or early.
        let around = max(index - 2, 0)...min(index + 1, count - 1)
        let mostTaken = around.dropFirst().map { left[$0] - left[$0 - 1] }.max() ?? 0
        let exceedsConsumers = Double(fall) > Self.consumerMargin * Double(mostTaken)
        // More than half of the fall must be missing at once, and still a reading later.
        let missing = min(vanished(at: index), vanished(from: around.lowerBound, to: around.upperBound))
        let staysMissing = 2 * missing > fall
        // Other messages may wait beside the purged ones, so the sum need not fall far if the fall stands out.
        let isAbrupt = held[index] < fall || 2 * fall > vanishedAround(index)
        return exceedsConsumers && staysMissing && isAbrupt
    }

    /// How many messages have vanished at a reading, and at the two before and after it.
    private func vanishedAround(_ index: Int) -> Int {
        (index - 2..<index + 3).clamped(to: 1..<count).reduce(0) { $0 + max(0, vanished(at: $1)) }
    }

    /// The most seconds for which messages were held without a break before a reading; infinite if they always were.
    private func stay(before index: Int) -> Double {
        held[..<index].lastIndex(of: 0).map { times[index] - times[$0] } ?? .infinity
    }
}

extension Balance.Sample {
    fileprivate var owed: Int { entered - left }

    fileprivate func distance(to time: Double) -> Double { max(from - time, time - until, 0) }
}

extension [Balance.Sample] {
    /// The sample that is closest to a time. The search begins at `index`, and leaves it at the result.
    fileprivate func nearest(to time: Double, from index: inout Int) -> Balance.Sample {
        while index + 1 < count, self[index + 1].distance(to: time) <= self[index].distance(to: time) { index += 1 }
        return self[index]
    }
}
