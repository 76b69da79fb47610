/// Decides how much the demo's traffic slows down on a machine that cannot keep up with it.
///
/// Only delays that last for several periods count. The confirms that have waited for a failed node arrive all at once, so
/// they slow nothing down, and the Failover panel measures that outage at the usual pace.
struct DemoThrottle {
    /// A delay that grows when the machine is overloaded.
    enum Delay {
        /// From a publish to its confirm.
        case confirm
        /// The time to draw the screen.
        case frame

        /// Above this, the broker is a whole beat behind, or a key feels slow.
        fileprivate var limit: Duration { self == .confirm ? DemoBeat.calm : .milliseconds(100) }
    }

    /// How often ``endPeriod()`` must be called. Even a slow console draws a frame in this time.
    static let period = Duration.seconds(2)
    /// Even at this factor, publishers send more than once a second, so the diagnosis does not report that they have
    /// stopped.
    private static let maxSlowdown = 4
    /// The traffic doubles only if the delays could double too.
    private static let maxLoadToRecover = 0.5
    /// The loss of a node and its return can make two periods slow.
    private static let periodsToSlowDown = 3
    /// Recovery takes longer, so that the rate does not swing back and forth.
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

    /// Halves the traffic if the broker or the screen stays behind, and doubles it once both have time to spare.
    mutating func endPeriod() {
        // Without a confirm, the broker's delay is not known yet. The period goes on until it is.
        guard loads[.confirm] != nil, let load = loads.values.max() else { return }
        loads = [:]
        slowPeriods = load > 1 ? slowPeriods + 1 : 0
        quietPeriods = load <= Self.maxLoadToRecover ? quietPeriods + 1 : 0
        if slowPeriods >= Self.periodsToSlowDown {
            slowdown = min(slowdown * 2, Self.maxSlowdown)
        } else if quietPeriods == Self.periodsToRecover {
            slowdown = max(slowdown / 2, 1)
            quietPeriods = 0
        }
    }
}
