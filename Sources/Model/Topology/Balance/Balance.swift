package import WarrenManagementModel

/// The sum of the last ten minutes for one queue or several: what has entered has left, is still held, or is missing.
///
/// RabbitMQ samples a queue's counters and its depth at different moments, so one reading proves nothing. Take a queue
/// that gets 10 messages a second, drops one of them, and has a burst of 50 more before the third reading:
///
///     seconds               0    10    20    30    40    50    60    70
///     entered − left       20    30    90    50    60    70    80    90     what the queue owes
///     held                 20    20    20    70    20    20    20    20     the burst shows one reading later
///     their difference      0    10    70   −20    40    50    60    70     useless around the burst
///     lowest owed of five                           20    30    50    50
///     lowest held of five                           20    20    20    20
///     their difference                               0    10    30    30     30 are ``missing``
///
/// The lowest values of a window do not depend on when a burst was seen. They date from the window's start, so the sum is
/// 40 seconds behind. The missing messages become a ``loss`` once timing cannot explain them: here, when they have kept
/// rising for 50 seconds, and exceed the queue's largest backlog.
///
/// Arrivals that no counter shows can hide a loss, but never invent one. Departures that no counter shows do look like a
/// loss, so leave out a queue whose consumers are not counted, and see ``Timing/openSince(_:byOpenChannels:asOf:)``.
package struct Balance: Sendable {
    /// The figures of one queue, for as long as they were seen unchanged. Times are seconds on any one clock.
    package struct Sample: Sendable {
        package let from, until: Double
        /// Running counts.
        package let entered, left: Int
        package let held: Int

        package init(from: Double, until: Double, entered: Int, left: Int, held: Int) {
            self.from = from
            self.until = until
            self.entered = entered
            self.left = left
            self.held = held
        }
    }

    /// Messages that went from a backlog all at once, without a delivery.
    package struct Fall: Sendable {
        package let time: ClosedRange<Double>
        package let count: Int

        package init(time: ClosedRange<Double>, count: Int) {
            self.time = time
            self.count = count
        }
    }

    /// The most seconds that a balance covers: as many as RabbitMQ keeps a sample of every ten seconds for.
    package static let span = Double(KeptCounters.span)
    /// A difference of this many messages is never a loss. Each of a reading's figures (published, delivered, acknowledged
    /// and held) can be one message ahead of the others.
    package static let tolerance = 4
    /// The most readings that a balance is made from: one for each sample that RabbitMQ keeps.
    private static let maxReadings = Double(KeptCounters.span / KeptCounters.step)

    // The next four are margins, not properties of a broker. `BalanceTests` simulates whole queues whose figures are
    // sampled at different moments, and `situations/lossy.py` runs real ones. Neither may show a loss.

    /// Figures that are one lag apart differ by up to this many times the usual traffic of that time.
    private static let lagMargin = 1.25
    /// The share of one lag's traffic by which a difference can drift.
    private static let driftShare = 0.75
    /// A rise counts as a loss once it has stayed for this many lags. An overloaded broker can fall behind with one
    /// counter, and then catch up.
    private static let lastingLags = 3.0
    /// Consumers may hold this share of the traffic without ever being seen to.
    private static let unseenShare = 0.0025

    /// The seconds that the figures cover.
    package let period: Double
    package let entered, left: Int
    /// By how many messages the backlog has grown.
    package let growth: Int
    /// What vanished from a backlog all at once, as in a purge. These messages are not among the ``missing`` ones.
    package let falls: [Fall]
    /// The lowest estimate of the missing messages, however small.
    package let missing: Int
    /// The course of the missing messages; nil if timing can explain them.
    package let loss: Loss?
    /// Whether more has left or stayed than has entered, so that some arrivals are not counted.
    package let hasSurplus: Bool

    /// Adds up the queues over the time that all their histories cover. Nil if that time is too short.
    ///
    /// - Parameters:
    ///   - histories: The samples of each queue, the oldest first.
    ///   - since: Earlier samples are ignored.
    ///   - ttl: The seconds after which the queues drop a message. A backlog of that age that vanishes was not purged.
    ///   - wasLosing: Whether the last balance showed a loss. Half as much is then enough, so that it does not flap.
    package init?(
        _ histories: [[Sample]], timing: Timing, since: Double = -.infinity, ttl: Double? = nil, wasLosing: Bool = false
    ) {
        guard var readings = Readings(histories, since: since, timing: timing, maxCount: Self.maxReadings),
            readings.count > timing.readings
        else { return nil }
        falls = readings.removeFalls(ttl: ttl)

        let level = Self.differences(in: readings, window: timing.readings)
        // The lowest values of a window date from its start, so the totals end there too.
        let last = level.count - 1
        period = readings.times[last] - readings.times[0]
        entered = readings.entered[last] - readings.entered[0]
        left = readings.left[last] - readings.left[0]
        growth = readings.held[last] - readings.held[0]

        let times = Array(readings.times.suffix(level.count))
        let course = Loss(times: times, differences: level, delay: times[0] - readings.times[0])
        missing = course?.count ?? 0
        let isProven = course.map { course in
            let lastingCount = course.count(lastingFor: Self.lastingLags * timing.lag) - Self.tolerance
            let weightedCount = wasLosing ? 2 * lastingCount : lastingCount
            return Double(weightedCount) > Self.timingError(of: course, level, readings, timing)
        }
        loss = isProven == true ? course : nil

        let noise = Self.tolerance + Int(Self.lagMargin * timing.lag * readings.busiestRate(in: 0..<readings.count))
        hasSurplus = Self.smallestFall(in: readings, window: timing.readings) > noise
    }

    /// The most messages that can seem to be missing only because of the timing of the readings. `level` has the
    /// difference for each window.
    private static func timingError(of course: Loss, _ level: [Int], _ readings: Readings, _ timing: Timing) -> Double {
        let byJumps = jumps(of: course, level, readings, timing)
        // Timing can make the difference jump once or twice, but cannot make it grow again and again.
        let keepsGrowing = course.isGradual(over: timing.delay)
        return keepsGrowing ? min(byJumps, drift(in: readings, timing)) : byJumps
    }

    /// Each end of a rise can be wrong by the traffic of one lag, in the quietest window that shows this end.
    private static func jumps(of course: Loss, _ level: [Int], _ readings: Readings, _ timing: Timing) -> Double {
        func quietestRate(where shows: (Int) -> Bool) -> Double {
            let windows = level.indices.filter { shows(level[$0]) }.map { $0..<$0 + timing.readings }
            return windows.map(readings.busiestRate).min() ?? 0
        }
        let levelBefore = level.min() ?? 0
        let levelAfter = levelBefore + (course.rises.last?.count ?? 0)
        let rateBefore = quietestRate { $0 == levelBefore }
        let rateAfter = quietestRate { $0 >= levelAfter }
        return lagMargin * timing.lag * (rateBefore + rateAfter)
    }

    /// The difference at the end of each window of readings. It moves only as far as the readings force it to.
    private static func differences(in readings: Readings, window: Int) -> [Int] {
        var level = Int.max
        return (window - 1..<readings.count).map { end in
            let bounds = readings.difference(endingAt: end, window: window)
            level = min(max(level, bounds.lowerBound), bounds.upperBound)
            return level
        }
    }

    /// By how much the difference has fallen from the first window to the last, at least.
    private static func smallestFall(in readings: Readings, window: Int) -> Int {
        let first = readings.difference(endingAt: window - 1, window: window)
        let last = readings.difference(endingAt: readings.count - 1, window: window)
        return first.lowerBound - last.upperBound
    }

    /// How far the difference can drift little by little, as work that comes and goes in a rhythm slides past the samples.
    private static func drift(in readings: Readings, _ timing: Timing) -> Double {
        let byRhythm = driftShare * timing.lag * readings.sustainedRate(window: timing.readings)
        // A large batch would have been seen at least in part.
        let traffic = Double(readings.left[readings.count - 1] - readings.left[0])
        let byDepth = Double(readings.held.max() ?? 0) + unseenShare * max(0, traffic)
        return min(byRhythm, byDepth)
    }
}

extension KeptCounters {
    /// A queue's samples for a ``Balance``, in which the newest has the time 0.
    package var balanceSamples: [Balance.Sample] {
        let count = figures.values.map(\.count).max() ?? 0
        return (0..<count).reversed().map { index in
            let time = -Double(index * Self.step)
            func figure(_ name: String) -> Int { self[name, at: index] }
            return Balance.Sample(
                from: time, until: time, entered: figure("publish"),
                left: figure("ack") + figure("deliver_no_ack") + figure("get_no_ack"), held: figure("messages"))
        }
    }
}

extension [Balance.Sample] {
    /// When a queue first showed a message, if its samples begin without one. RabbitMQ also reports zeros for the time
    /// before a queue was declared, when another of the same name may have had the messages.
    package var firstSignOfLife: Double? {
        guard let index = firstIndex(where: { $0.entered > 0 || $0.left > 0 || $0.held > 0 }), index > 0 else {
            return nil
        }
        return self[index].from
    }
}
