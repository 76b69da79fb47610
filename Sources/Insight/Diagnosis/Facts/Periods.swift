/// The lengths of time over which the rules look at a figure. They scale with the patience (see
/// ``Diagnosis/init(patience:maxWaits:wallClock:)``). The comments give their values for the default patience of a minute.
struct Periods {
    /// 30 s: the shortest time that covers several of the broker's samples.
    let recent: Seconds
    /// 2 min: long enough to tell a trend from a burst.
    let trend: Seconds
    /// 4 min: for slow trends, and for events that are still worth mentioning.
    let long: Seconds
    /// 9 min: the time that RabbitMQ's ten minutes of samples are sure to cover.
    let history: Seconds
    /// All periods and the patience itself, the shortest first.
    let all: [Seconds]

    init(patience: Seconds) {
        recent = 0.5 * patience
        trend = 2 * patience
        long = 4 * patience
        history = 9 * patience
        all = [recent, patience, trend, long, history]
    }

    /// The periods that are long enough for a trend, the shortest first.
    var forTrends: [Seconds] { [trend, long, history] }
}

/// The factors by which a wait must exceed an application's usual behaviour before it counts as a problem.
enum Habit {
    /// A job may take this many times as long as the longest earlier one, because the times of jobs vary widely.
    static let jobMargin = 3.0
    /// A client that connects regularly may be absent for this many of its usual pauses, so that it can skip one run.
    static let pauseMargin = 2.5
    /// A backlog must last this many times as long as any earlier one, so that regular bursts raise no alarm.
    static let burstMargin = 1.5
}
