internal import Synchronization

/// The beat: the interval at which the demo's publishers send their due messages. Each beat wakes all nodes and makes
/// them sync their journals, so this interval determines the demo's CPU and disk load.
final class DemoBeat: Sendable {
    /// The usual interval between two rounds of publishes.
    static let calm: Duration = .milliseconds(200)
    /// The interval while the console shows the timeline of confirms. The timeline counts confirms per 10 ms, so a
    /// longer interval would leave gaps in it.
    private static let quick: Duration = .milliseconds(10)
    /// How long the `quick` interval stays in use after the timeline is hidden. This gives the user time to confirm the
    /// dialog that injects a fault.
    private static let quickLinger: Duration = .seconds(20)

    private let state = Mutex((isWatched: false, quickUntil: ContinuousClock.now))
    private let throttle = Mutex(DemoThrottle())

    /// The current time between two beats. It is short while the timeline is shown, and grows under overload.
    var interval: Duration {
        let isQuick = state.withLock { $0.isWatched || .now < $0.quickUntil }
        return (isQuick ? Self.quick : Self.calm) * slowdown
    }

    /// The factor by which the interval is stretched on an overloaded machine. The number of messages per beat stays
    /// the same, so the rate drops by this factor.
    var slowdown: Int { throttle.withLock { $0.slowdown } }

    /// Records a measured delay, from which ``adapt()`` decides whether the machine is overloaded.
    func record(_ delay: DemoThrottle.Delay, _ duration: Duration) { throttle.withLock { $0.record(delay, duration) } }

    /// Adapts the beat to the recorded delays until the task is cancelled.
    func adapt() async {
        while (try? await Task.sleep(for: DemoThrottle.period)) != nil { throttle.withLock { $0.endPeriod() } }
    }

    /// Records whether the timeline of confirms is on the screen. The `quick` interval is used while it is, and for
    /// `quickLinger` afterwards.
    func set(isWatched: Bool) {
        state.withLock { state in
            let wasWatched = state.isWatched
            if wasWatched { state.quickUntil = .now + Self.quickLinger }
            state.isWatched = isWatched
        }
    }
}
