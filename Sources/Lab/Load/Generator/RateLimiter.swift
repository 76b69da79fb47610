/// Computes when messages are due at a given rate.
///
/// After a delay it catches up on a limited part of the missed time, so that a long stop is not followed by an equally
/// long burst.
struct RateLimiter {
    /// Nanoseconds from one message to the next.
    private let interval: Double
    /// After a delay, at most this many nanoseconds' worth of missed messages become due.
    private let maxCatchUp: Double
    /// When the next message is due, in nanoseconds.
    private var nextDueTime: Double

    /// Creates a limiter for `rate` messages per second. The first message is due at `begin`, in nanoseconds.
    init(rate: Double, from begin: UInt64, maxCatchUpNanoseconds: UInt64) {
        interval = 1e9 / rate
        maxCatchUp = Double(maxCatchUpNanoseconds)
        nextDueTime = Double(begin)
    }

    /// Returns how many messages are due at `now`, in nanoseconds.
    mutating func due(at now: UInt64) -> Int {
        // Skip the messages that were due more than `maxCatchUp` ago.
        nextDueTime = max(nextDueTime, Double(now) - maxCatchUp)
        if nextDueTime > Double(now) { return 0 }
        // The next message is due, and one more for each whole interval that has passed since its time.
        return Int((Double(now) - nextDueTime) / interval) + 1
    }

    /// Records that `count` messages were sent or acknowledged.
    mutating func advance(_ count: Int) { nextDueTime += Double(count) * interval }

    /// The nanoseconds until the next message is due, or 0 if it is already due.
    func wait(at now: UInt64) -> UInt64 {
        nextDueTime > Double(now) ? UInt64((nextDueTime - Double(now)).rounded(.up)) : 0
    }
}
