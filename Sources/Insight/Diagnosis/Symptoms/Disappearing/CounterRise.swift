import WarrenTopology

/// How an exact count of lost messages has risen in the last ten minutes: steadily, in bursts, or only earlier.
struct CounterRise {
    /// The seconds that show it.
    let window: Seconds
    private(set) var isSteady = true
    private(set) var continues = true
    private(set) var sinceLastGrowth: Seconds = 0

    /// Nil unless the count has risen by more than `tolerated`.
    init?(_ counter: Timeline<Int>, tolerating tolerated: Int, _ facts: Facts) {
        if let steady = facts.steadyRate(of: counter, slack: { _ in tolerated }) {
            window = steady.window
            return
        }
        guard let course = counter.recentLoss(), course.count > tolerated else { return nil }
        window = min(Balance.span, course.end - course.start)
        isSteady = false
        // A single burst may have come before its exchange or binding, as when an application starts.
        let hasJustGrown = course.pause < facts.periods.recent
        let minDuration = hasJustGrown ? facts.periods.recent : facts.patience
        continues = course.count > 2 * tolerated && course.duration >= minDuration && facts.continues(course)
        sinceLastGrowth = course.pause
        // The next readings will tell whether a loss that has only just begun goes on.
        let isUndecided = hasJustGrown && course.duration < minDuration
        if isUndecided { return nil }
    }
}
