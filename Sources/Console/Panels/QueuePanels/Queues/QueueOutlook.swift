import WarrenBasics
package import WarrenConsoleKit
import WarrenDiagnosis
import WarrenMonitor
import WarrenPanelKit

/// Where the backlog of a queue is heading.
package struct QueueOutlook: Sendable {
    /// The change of the ready messages per second over the last minute; nil until enough samples are there.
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

    /// The change in the number of ready messages per minute, as text: "+131", "-2" or "0".
    package var netText: String { netRate?.asGrowth ?? Figures.notProvided }

    /// The forecast as text, such as "full in 2m", "empty in 16m" or "full". Empty if there is no forecast.
    package var text: String {
        if isFull { return "full" }
        guard let seconds else { return "" }
        return "\(isGrowing ? "full" : "empty") in \(Figures.wholeAge(.seconds(seconds)))"
    }

    /// The sort key for the outlook. Full queues rank highest, then those that fill soonest, then those that take
    /// longest to drain.
    var urgency: Double? {
        // A forecast is at most `horizon` seconds, so its multiples keep the three groups apart.
        if isFull { return 3 * Headroom.horizon }
        guard let seconds else { return nil }
        return isGrowing ? 2 * Headroom.horizon - seconds : seconds
    }
}

extension QueueRow {
    package var outlook: QueueOutlook { QueueOutlook(self) }

    package var outlookRole: ThemeRole { isProblem ? severity.role : .dim }

    /// Returns the source of the queue's sparkline: a function that takes a number of values, and samples the ready
    /// messages of the minute before `end` into that many.
    package func trend(endingAt end: Duration) -> (Int) -> [Double?] {
        { [points] in TimeSeries.buckets(points, time: \.time, value: \.ready, end: end, count: $0) }
    }
}
