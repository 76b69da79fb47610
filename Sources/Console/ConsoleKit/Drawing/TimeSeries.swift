/// Converts samples to the points of a chart: the last `span` before `end`, oldest first.
@usableFromInline package enum TimeSeries {
    /// Charts show the last minute.
    @usableFromInline package static let span: Duration = .seconds(60)

    /// One value for each of `count` equal parts of the span: the last sample in it, or the previous one if a slow
    /// endpoint sent none in that part. `nil` before the first sample, after the samples have stopped, and for a
    /// value that was not provided.
    @inlinable package static func buckets<Point>(
        _ points: some BidirectionalCollection<Point>, time: (Point) -> Duration, value: (Point) -> Double?,
        end: Duration, count: Int, span: Duration = TimeSeries.span
    ) -> [Double?] {
        var samples: [(time: Duration, value: Double?)] = []
        var earlier = 0
        for point in points.reversed() {
            samples.append((time(point), value(point)))
            // The last sample before the span may reach into it, and the one before that tells how far.
            if time(point) <= end - span { earlier += 1 }
            if earlier == 2 { break }
        }
        return buckets(newestFirst: samples, end: end, count: count, span: span)
    }

    @usableFromInline static func buckets(
        newestFirst samples: [(time: Duration, value: Double?)], end: Duration, count: Int, span: Duration
    ) -> [Double?] {
        guard count > 0 else { return [] }
        let step = span / count
        var (rest, limit) = (samples[...], end - step * count)
        var latest: (value: Double?, time: Duration, until: Duration)?
        return (0..<count).map { _ in
            limit += step
            while let (time, value) = rest.last, time <= limit {
                // A sample holds for three of its intervals, and at least for three of RabbitMQ's.
                latest = (value, time, time + max(.seconds(5), time - (latest?.time ?? time)) * 3)
                rest.removeLast()
            }
            return latest.flatMap { limit <= $0.until ? $0.value : nil }
        }
    }
}
