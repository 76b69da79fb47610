/// Decides how much the demo's traffic slows down on a machine that cannot keep up with it.
///
/// Only delays that last for several periods count. Confirms that were held up by a failed node arrive all at once,
/// within one period. They therefore cause no slowdown, and the Failover panel measures the outage at the usual rate.
struct DemoThrottle {
    /// A delay that grows when the machine is overloaded.
    enum Delay {
        /// From a publish to its confirm.
        case confirm
        /// The time to draw the screen.
        case frame

        /// The longest acceptable delay. Beyond it, confirms lag by a whole publishing interval, or the console
        /// responds noticeably late to keys.
        fileprivate var limit: Duration { self == .confirm ? DemoBeat.calm : .milliseconds(100) }
    }

    /// How often ``endPeriod()`` must be called. This is long enough for even a slow console to draw a frame.
    static let period = Duration.seconds(2)
    /// The largest slowdown factor. Publishers then still send more than once a second, so the console's diagnosis does
    /// not report them as stopped.
    private static let maxSlowdown = 4
    /// A period is quiet if its delays are at most this fraction of their limits. The traffic can then be doubled
    /// without exceeding the limits.
    private static let maxLoadToRecover = 0.5
    /// How many slow periods in a row cause a slowdown. Two are not enough, because the loss of a node and its return
    /// can make two periods slow.
    private static let periodsToSlowDown = 3
    /// How many quiet periods in a row speed the traffic up again. This is more than `periodsToSlowDown`, so that the
    /// rate does not oscillate.
    private static let periodsToRecover = 5

    /// How many times slower than usual the traffic runs.
    private(set) var slowdown = 1
    /// The longest delays of this period, as multiples of their limits.
    private var loads: [Delay: Double] = [:]
    private var slowPeriods = 0
    private var quietPeriods = 0

    mutating func record(_ delay: Delay, _ duration: Duration) {
        loads[delay] = max(loads[delay] ?? 0, duration / delay.limit)
    }

    /// Ends a measuring period. Halves the traffic after several periods in a row with a delay above its limit, and
    /// doubles it again after several quiet periods.
    mutating func endPeriod() {
        // Until a confirm has arrived, the broker's delay is unknown, so extend the period.
        guard loads[.confirm] != nil, let worstLoad = loads.values.max() else { return }
        loads = [:]
        // A load is a delay divided by its limit.
        let wasLimitExceeded = worstLoad > 1
        let wasQuiet = worstLoad <= Self.maxLoadToRecover
        slowPeriods = wasLimitExceeded ? slowPeriods + 1 : 0
        quietPeriods = wasQuiet ? quietPeriods + 1 : 0
        if slowPeriods >= Self.periodsToSlowDown {
            slowdown = min(slowdown * 2, Self.maxSlowdown)
        } else if quietPeriods == Self.periodsToRecover {
            slowdown = max(slowdown / 2, 1)
            quietPeriods = 0
        }
    }
}
