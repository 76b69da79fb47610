internal import Synchronization

/// The beat: the interval at which the demo's publishers send their due messages. Each beat wakes all nodes and makes
/// them sync their journals, so this interval determines the demo's CPU and disk load.
final class DemoBeat: Sendable {
    /// The usual interval between two rounds of publishes.
    static let calm: Duration = .milliseconds(200)
    /// The interval around a fault. The timeline counts confirms per 10 ms, so a longer interval would leave gaps in it.
    private static let quick: Duration = .milliseconds(10)
    /// How long the `quick` interval is in use before a fault, and after it.
    private static let quickTimes = (before: Duration.milliseconds(700), after: Duration.seconds(20))

    private let quickUntil = Mutex(ContinuousClock.now)
    private let throttle = Mutex(DemoThrottle())

    /// The current time between two beats. It is short around a fault, and grows under overload.
    var interval: Duration { (quickUntil.withLock { .now < $0 } ? Self.quick : Self.calm) * slowdown }

    /// The factor by which the interval is stretched on an overloaded machine. The number of messages per beat stays
    /// the same, so the rate drops by this factor.
    var slowdown: Int { throttle.withLock { $0.slowdown } }

    /// Records a measured delay, from which ``adapt()`` decides whether the machine is overloaded.
    func record(_ delay: DemoThrottle.Delay, _ duration: Duration) { throttle.withLock { $0.record(delay, duration) } }

    /// Adapts the beat to the recorded delays until the task is cancelled.
    func adapt() async {
        while (try? await Task.sleep(for: DemoThrottle.period)) != nil { throttle.withLock { $0.endPeriod() } }
    }

    /// Switches to the `quick` interval, and returns when the fault may come.
    func quicken() async {
        let wasQuick = quickUntil.withLock { .now < exchange(&$0, with: .now + Self.quickTimes.after) }
        // A task that is cancelled need not wait.
        if !wasQuick { try? await Task.sleep(for: Self.quickTimes.before) }
    }
}
