package import WarrenManagementModel

/// The sum of the last ten minutes for one queue or several: what has entered has left, is still held, or is missing.
///
/// ```swift
/// let balance = Balance([orders, deadLetters], timing: .sampled(lag: 10))
/// if let loss = balance?.loss { print(loss.count, "of", balance?.entered ?? 0, "are missing") }
/// ```
///
/// RabbitMQ samples a queue's counters and its depth at different moments, so one reading proves nothing. The balance
/// compares the lowest values of several readings instead, and counts only what their timing cannot explain. Arrivals
/// that no counter shows can hide a loss, but never invent one. Departures that no counter shows do look like a loss,
/// so leave out a queue whose consumers are not counted.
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

    /// How far apart in time a broker takes the figures of one reading.
    package struct Timing: Sendable {
        /// In seconds.
        let lag: Double
        /// How many readings in a row must show a difference.
        let readings: Int

        /// For a broker that computes its figures for each request.
        package static let live = Timing(lag: 1, readings: 2)

        /// For a broker that collects statistics now and then, so that its figures are up to `lag` seconds apart.
        package static func sampled(lag: Double) -> Timing { Timing(lag: max(lag, live.lag), readings: 5) }
    }

    /// The most seconds that a balance covers.
    package static let span = Double(KeptCounters.span)
    /// A difference of this many messages is never a loss.
    package static let tolerance = 4
    /// The most readings that a balance is made from.
    private static let maxReadings = 60.0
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
    /// The messages that vanished all at once from a backlog, as in a purge. They are not among the ``missing`` ones.
    package let purged: Int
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
        purged = readings.removePurges(ttl: ttl)

        let level = Self.differences(in: readings, window: timing.readings)
        // The lowest values of a window date from its start, so the totals end there too.
        let last = level.count - 1
        period = readings.times[last] - readings.times[0]
        entered = readings.entered[last] - readings.entered[0]
        left = readings.left[last] - readings.left[0]

        let times = Array(readings.times.suffix(level.count))
        let course = Loss(times: times, differences: level, delay: times[0] - readings.times[0])
        missing = course?.count ?? 0
        loss = course.flatMap { Self.exceedsTiming($0, level, readings, timing, weight: wasLosing ? 2 : 1) ? $0 : nil }

        let noise = Self.tolerance + Int(Self.lagMargin * timing.lag * readings.busiestRate(in: 0..<readings.count))
        hasSurplus = Self.smallestFall(in: readings, window: timing.readings) > noise
    }

    /// Whether more messages are missing than the timing of the readings can explain. `level` has the difference for
    /// each window, and each missing message counts `weight` times.
    private static func exceedsTiming(
        _ course: Loss, _ level: [Int], _ readings: Readings, _ timing: Timing, weight: Double
    ) -> Bool {
        let lastingCount = course.count(lastingFor: lastingLags * timing.lag)
        let excess = weight * Double(lastingCount - tolerance)
        // Timing can shift the difference once or twice, but cannot make it grow again and again.
        let keepsGrowing = course.isGradual(over: Double(timing.readings) * timing.lag)
        if keepsGrowing, excess > drift(in: readings, timing) { return true }

        // Otherwise each end of the rise can be wrong by the traffic of one lag, in the quietest window that shows it.
        func quietestRate(where shows: (Int) -> Bool) -> Double {
            let windows = level.indices.filter { shows(level[$0]) }.map { $0..<$0 + timing.readings }
            return windows.map(readings.busiestRate).min() ?? 0
        }
        let lowest = level.min() ?? 0
        let risen = lowest + (course.rises.last?.count ?? 0)
        let rates = quietestRate { $0 == lowest } + quietestRate { $0 >= risen }
        return excess > lagMargin * timing.lag * rates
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
