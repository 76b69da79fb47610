internal import Synchronization

/// How often the demo's publishers send what is due. Each beat wakes all nodes and makes each of them sync its journal,
/// so the beat decides what the demo costs.
final class DemoBeat: Sendable {
    static let calm: Duration = .milliseconds(200)
    /// Short enough that every 10 ms bucket of the timeline has confirms.
    private static let quick: Duration = .milliseconds(10)
    /// How long the quick beat continues after the timeline is hidden, so that it outlasts the dialog that confirms a
    /// fault.
    private static let quickLinger: Duration = .seconds(20)

    private let state = Mutex((isWatched: false, quickUntil: ContinuousClock.now))
    private let throttle = Mutex(DemoThrottle())

    var interval: Duration {
        let isQuick = state.withLock { $0.isWatched || .now < $0.quickUntil }
        return (isQuick ? Self.quick : Self.calm) * slowdown
    }

    /// How many times longer than usual a beat is. A beat always has the same number of messages.
    var slowdown: Int { throttle.withLock { $0.slowdown } }

    func record(_ delay: DemoThrottle.Delay, _ duration: Duration) { throttle.withLock { $0.record(delay, duration) } }

    /// Adapts the beat to the recorded delays until the task is cancelled.
    func adapt() async {
        while (try? await Task.sleep(for: DemoThrottle.period)) != nil { throttle.withLock { $0.endPeriod() } }
    }

    func set(isWatched: Bool) {
        state.withLock { $0 = (isWatched, $0.isWatched ? .now + Self.quickLinger : $0.quickUntil) }
    }
}
