/// The broker's totals over the last hour, for the charts of the overview.
package struct TrafficLog: Sendable {
    /// The time that the charts show.
    package enum Span: String, CaseIterable, Sendable {
        case minute = "1m"
        case tenMinutes = "10m"
        case hour = "1h"

        var length: Duration { .seconds(self == .minute ? 60 : self == .tenMinutes ? 600 : 3_600) }
        package var next: Span { self == .minute ? .tenMinutes : self == .tenMinutes ? .hour : .minute }
    }

    package struct Point: Sendable {
        let totals: OverviewPoint
        /// Publishes that wait for their confirms; nil while the channels are not polled.
        package var waiting: Double?
    }

    /// A column without a sample repeats the last one for at least this time. After that the chart has a gap.
    private static let minHold: Duration = .seconds(15)

    private var points: [Point] = []
    private var hold = minHold

    /// Adds the samples that are new. Those that the broker has kept arrive late, and go to the front.
    package mutating func record(_ monitor: MonitorState, waiting: Int?) {
        let history = monitor.history.overview
        hold = max(Self.minHold, monitor.overview.interval * 3)
        // RabbitMQ leaves out a figure that has always been 0, and the chart shows that as its base line.
        let current: [(WritableKeyPath<OverviewPoint, Double?>, Double?)] = [
            (\.publish, monitor.rate(\.publish)), (\.deliver, monitor.rate(\.deliverGet)),
            (\.confirm, monitor.rate(\.confirm)),
        ]
        func point(_ totals: OverviewPoint) -> Point {
            var totals = totals
            for (figure, rate) in current where rate == 0 && totals[keyPath: figure] == nil {
                totals[keyPath: figure] = 0
            }
            return Point(totals: totals)
        }
        if let first = points.first?.totals.time {
            let earlier = history.prefix { $0.time < first }
            points.insert(contentsOf: earlier.map(point), at: 0)
        }
        let last = points.last?.totals.time
        let later = history.reversed().prefix { sample in last.map { sample.time > $0 } ?? true }
        points += later.reversed().map(point)
        guard let newest = points.last?.totals.time else { return }
        points[points.count - 1].waiting = waiting.map(Double.init)
        points.removeFirst(points.prefix { newest - $0.totals.time > Span.hour.length }.count)
    }

    /// The mean of a figure in each of `count` equal parts of a span, the oldest first; nil where it is unknown.
    package func values(_ figure: (Point) -> Double?, over span: Span, endingAt time: Duration, count: Int) -> [Double?]
    {
        guard count > 0 else { return [] }
        let step = span.length / count
        // The parts begin at multiples of their length, so that a column keeps its height while it moves.
        let start = step * (Int((time / step).rounded(.up)) - count)
        var next = points.lastIndex { $0.totals.time <= start } ?? 0
        var latest: Point?
        return (1...count).map { part in
            var (sum, samples) = (0.0, 0.0)
            let end = min(start + step * part, time)
            while next < points.count, points[next].totals.time <= end {
                if points[next].totals.time > start, let value = figure(points[next]) {
                    (sum, samples) = (sum + value, samples + 1)
                }
                latest = points[next]
                next += 1
            }
            if samples > 0 { return sum / samples }
            guard let latest else { return nil }
            // Once it is known that samples are missing, the gap begins when the first of them was due.
            let isGap = next < points.count && points[next].totals.time - latest.totals.time > hold
            return end - latest.totals.time <= (isGap ? hold / 3 : hold) ? figure(latest) : nil
        }
    }
}
