import WarrenDiagnosis

/// How the ready messages of a queue have changed over the last minute.
package struct BacklogTrend: Sendable {
    private static let window = Duration.seconds(Backlog.period)
    /// The minimum time that the samples must span. It covers three of RabbitMQ's samples, which are about five seconds
    /// apart.
    private static let minSpan = Duration.seconds(9)

    /// The ready messages in the newest sample.
    package let ready: Double
    /// The change in messages per second.
    package let rate: Double
    /// Whether the backlog moved in the same direction in each third of the period, which a burst does not.
    package let isSteady: Bool
    /// The seconds until a shrinking queue is empty, or a growing one is full. Nil if the trend is not steady, or if
    /// that would take more than a day.
    package private(set) var secondsLeft: Double?

    /// Computes the trend from the last minute of `points`; nil until they span enough time. `headroom` is the room
    /// that is left below the queue's limit, if it has one.
    init?(_ points: Ring<QueuePoint>, headroom: Headroom?) {
        guard let now = points.last?.time else { return nil }
        let recentPoints = points.reversed().prefix { now - $0.time <= Self.window }
        let depths = recentPoints.compactMap { point in point.ready.map { Depth(time: point.time, ready: $0) } }
        guard let newest = depths.first, let oldest = depths.last, newest.time - oldest.time >= Self.minSpan else {
            return nil
        }
        let rate = newest.rate(since: oldest)
        // The four samples that divide the period into thirds.
        let boundaries = (0...3).map { depths[$0 * (depths.count - 1) / 3] }
        self.rate = rate
        ready = newest.ready
        isSteady = zip(boundaries, boundaries.dropFirst()).allSatisfy { newer, older in
            // The product is positive if this third moves in the same direction as the whole period.
            newer.rate(since: older) * rate > 0
        }
        guard isSteady else { return }
        let seconds = rate < 0 ? ready / -rate : headroom?.seconds(growingBy: rate)
        if let seconds, (1...Headroom.horizon).contains(seconds) { secondsLeft = seconds }
    }

    private struct Depth {
        let time: Duration
        let ready: Double

        func rate(since older: Depth) -> Double {
            time > older.time ? (ready - older.ready) / ((time - older.time) / .seconds(1)) : 0
        }
    }
}
