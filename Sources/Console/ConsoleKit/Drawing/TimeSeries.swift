/// How much time a chart shows.
package enum ChartSpan: String, CaseIterable, Sendable {
    case minute = "1m"
    case tenMinutes = "10m"
    case hour = "1h"

    package var length: Duration { .seconds(self == .minute ? 60 : self == .tenMinutes ? 600 : 3_600) }
    package var next: ChartSpan { self == .minute ? .tenMinutes : self == .tenMinutes ? .hour : .minute }
}

/// Converts samples to the points of a chart.
@usableFromInline package enum TimeSeries {
    /// One value for each of `count` equal parts of the span before `end`, the oldest first: the mean of the samples in that part,
    /// or else a point on the line between its neighbours. Nil before the first sample, where samples are missing, and for a value
    /// that was not reported.
    @inlinable package static func buckets<Point>(
        _ points: some BidirectionalCollection<Point>, time: (Point) -> Duration, value: (Point) -> Double?,
        end: Duration, count: Int, span: Duration = .seconds(60)
    ) -> [Double?] {
        var samples: [(time: Double, value: Double?)] = []
        var earlier = 0
        for point in points.reversed() where time(point) <= end {
            samples.append((time(point) / .seconds(1), value(point)))
            // The last sample before the span reaches into it, and the one before that gives the interval.
            if time(point) <= end - span { earlier += 1 }
            if earlier == 3 { break }
        }
        return buckets(samples.reversed(), end: end / .seconds(1), count: count, span: span / .seconds(1))
    }

    @usableFromInline static func buckets(
        _ samples: [(time: Double, value: Double?)], end: Double, count: Int, span: Double
    ) -> [Double?] {
        guard count > 0 else { return [] }
        let step = span / Double(count)
        // The parts begin at multiples of their length, so that a point keeps its height while it moves.
        let start = ((end / step).rounded(.up) - Double(count)) * step
        var next = samples.firstIndex { $0.time > start } ?? samples.count
        return (1...count).map { part in
            let limit = min(start + step * Double(part), end)
            var sum = 0.0
            var known = 0.0
            while next < samples.count, samples[next].time <= limit || part == count {
                if let value = samples[next].value {
                    sum = sum + value
                    known = known + 1
                }
                next += 1
            }
            if known > 0 { return sum / known }
            guard next > 0, case (let time, let value?) = samples[next - 1] else { return nil }
            // Samples are missing after three of their intervals, and at least three of RabbitMQ's.
            let neighbour = next > 1 ? next - 1 : min(2, samples.count - 1)
            let patience = 3 * max(5, samples[neighbour].time - samples[max(0, neighbour - 1)].time)
            guard next < samples.count else { return limit - time <= patience ? value : nil }
            let gap = samples[next].time - time
            guard gap <= patience, let later = samples[next].value else { return nil }
            return value + (later - value) * (limit - time) / gap
        }
    }
}
