import WarrenBasics
package import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTopology

/// Where the backlog of a queue is heading.
package struct QueueOutlook: Sendable {
    /// How fast the number of ready messages has changed over the last minute, per second; nil with too few samples.
    let netRate: Double?
    /// The seconds until the queue is empty or, if ``netRate`` is positive, until it reaches its length limit. Nil
    /// without a steady trend.
    private(set) var seconds: Double?
    /// Whether the backlog has been growing steadily or draining steadily. Always false for a queue that gets no
    /// forecast, such as a stream.
    private(set) var isSteady = false
    private let isFull: Bool

    init(_ row: QueueRow) {
        isFull = row.overflows && row.problems.contains { $0.kind == .queueFull }
        let trend = row.backlogTrend
        netRate = trend?.rate
        guard let trend, trend.isSteady else { return }
        // Make no forecast for a stream, which keeps messages after they are read, or for a queue whose messages are
        // delayed and come back.
        guard !row.queue.isStream, row.queue.heldBack == 0, row.purpose != .delay else { return }
        isSteady = true
        seconds = trend.secondsLeft
    }

    private var isGrowing: Bool { (netRate ?? 0) > 0 }

    var netPerMinute: Int? { netRate.flatMap { Int(exactly: ($0 * Backlog.period).rounded()) } }

    /// The forecast as text, such as "full in 2m", "empty in 16m" or "full". Empty if there is no forecast.
    package var text: String {
        if isFull { return "full" }
        guard let seconds else { return "" }
        return "\(isGrowing ? "full" : "empty") in \(Figures.wholeAge(.seconds(seconds)))"
    }

    /// The sort key for the outlook. Full queues rank highest, then those that fill soonest, then those that take
    /// longest to drain.
    var urgency: Double? {
        // No forecast exceeds the horizon, so a draining queue scores up to one horizon, a filling one between one and
        // two, and a full one three.
        let horizon = Headroom.horizon
        if isFull { return 3 * horizon }
        guard let seconds else { return nil }
        return isGrowing ? 2 * horizon - seconds : seconds
    }
}

extension QueueRow {
    package var outlook: QueueOutlook { QueueOutlook(self) }

    package var outlookRole: ThemeRole { isProblem ? severity.role : .dim }

    /// Returns the function that supplies the queue's sparkline. Given a count, it returns that many samples of the
    /// ready messages during the minute before `end`.
    package func trend(endingAt end: Duration) -> (Int) -> [Double?] {
        { [points] in TimeSeries.buckets(points, time: \.time, value: \.ready, end: end, count: $0) }
    }
}
