internal import Synchronization

/// How often the demo's publishers send what is due. Each beat wakes all nodes and makes each of them sync its journal,
/// so the beat decides what the demo costs.
final class DemoBeat: Sendable {
    static let calm: Duration = .milliseconds(100)
    /// Short enough that every 10 ms bucket of the timeline has confirms.
    private static let quick: Duration = .milliseconds(10)
    /// The quick beat outlasts the dialog that confirms a fault.
    private static let afterglow: Duration = .seconds(20)

    private let state = Mutex((isWatched: false, quickUntil: ContinuousClock.now))

    var interval: Duration { state.withLock { $0.isWatched || .now < $0.quickUntil } ? Self.quick : Self.calm }

    func set(isWatched: Bool) {
        state.withLock { $0 = (isWatched, $0.isWatched ? .now + Self.afterglow : $0.quickUntil) }
    }
}
