import Foundation

/// Writes times as the user's clock shows them. Times are seconds since 1970.
package struct LocalClock: Hashable, Sendable {
    /// How far the clock is ahead of UTC.
    package let offset: Duration

    package init(offset: Duration) { self.offset = offset }

    /// Formats a time as "11:02:14", or with up to three decimals, as in "11:02:14.000". Returns an empty string for a
    /// time that is not finite.
    package func time(_ seconds: Double, decimals: Int = 0) -> String {
        let localSeconds = seconds + offset / .seconds(1)
        // Larger times are not real, and could overflow when they are converted to whole milliseconds.
        let maxSeconds = 1e13
        guard localSeconds.isFinite, abs(localSeconds) < maxSeconds else { return "" }
        let millisecondsPerDay = 86_400_000
        let milliseconds = Int((localSeconds * 1_000).rounded())
        // The double modulo keeps the result from being negative for times before 1970.
        let sinceMidnight = (milliseconds % millisecondsPerDay + millisecondsPerDay) % millisecondsPerDay
        let hour = sinceMidnight / 3_600_000
        let minute = sinceMidnight / 60_000 % 60
        let second = sinceMidnight / 1_000 % 60
        let wholeTime = [hour, minute, second].map { Self.zeroPadded($0, toDigits: 2) }.joined(separator: ":")
        guard decimals != 0 else { return wholeTime }
        let fraction = Self.zeroPadded(sinceMidnight % 1_000, toDigits: 3).prefix(decimals)
        return "\(wholeTime).\(fraction)"
    }

    private static func zeroPadded(_ number: Int, toDigits width: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, width - digits.count)) + digits
    }

    /// The month, the day and the time: "12-28 11:02:14".
    package func dayAndTime(_ seconds: Double, decimals: Int = 0) -> String {
        // Keep the date between 1970 and about the year 5000.
        let maxSeconds = 1e11
        let clampedSeconds = min(max(seconds, 0), maxSeconds)
        let date = Date(timeIntervalSince1970: clampedSeconds + offset / .seconds(1))
        return date.formatted(.iso8601.month().day()) + " " + time(seconds, decimals: decimals)
    }
}
