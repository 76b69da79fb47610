/// How much time a chart shows.
package enum ChartSpan: String, CaseIterable, Sendable {
    case minute = "1m"
    case tenMinutes = "10m"
    case hour = "1h"
    /// Only the totals of a broker are kept for this long.
    case day = "24h"

    package var length: Duration {
        switch self {
        case .minute: .seconds(60)
        case .tenMinutes: .seconds(600)
        case .hour: .seconds(3_600)
        case .day: .seconds(86_400)
        }
    }

    /// The next longer span. The longest is followed by the shortest.
    package var next: ChartSpan {
        switch self {
        case .minute: .tenMinutes
        case .tenMinutes: .hour
        case .hour: .day
        case .day: .minute
        }
    }
}

/// Converts samples to the points of a chart.
@usableFromInline package enum TimeSeries {
    /// The maximum gap between two samples, in sampling intervals. A longer gap means that samples are missing.
    private static let maxGapIntervals = 3.0
    /// The shortest sampling interval that is assumed. RabbitMQ updates its statistics this often.
    private static let minIntervalSeconds = 5.0

    /// Divides the span before `end` into `count` equal buckets, and returns one value for each, the oldest first.
    ///
    /// A value is the mean of the samples in its bucket. A bucket without samples is interpolated from its neighbours.
    /// The value is nil before the first sample, where samples are missing, and if it was not reported.
    @inlinable package static func buckets<Point>(
        _ points: some BidirectionalCollection<Point>, time: (Point) -> Duration, value: (Point) -> Double?,
        end: Duration, count: Int, span: Duration = .seconds(60)
    ) -> [Double?] {
        var samples: [(time: Double, value: Double?)] = []
        var samplesBeforeSpan = 0
        for point in points.reversed() where time(point) <= end {
            samples.append((time(point) / .seconds(1), value(point)))
            // Keep three samples from before the span. The newest is needed to interpolate the first buckets, and the
            // older ones give the sampling interval.
            if time(point) <= end - span { samplesBeforeSpan += 1 }
            if samplesBeforeSpan == 3 { break }
        }
        return buckets(samples.reversed(), end: end / .seconds(1), count: count, span: span / .seconds(1))
    }

    /// Does the work of the generic `buckets`, for samples that are sorted oldest first. All times are in seconds.
    @usableFromInline static func buckets(
        _ samples: [(time: Double, value: Double?)], end: Double, count: Int, span: Double
    ) -> [Double?] {
        guard count > 0 else { return [] }
        let step = span / Double(count)
        // Buckets begin at multiples of their length, so that a point keeps its height as the chart scrolls.
        let stepsToEnd = (end / step).rounded(.up)
        let start = (stepsToEnd - Double(count)) * step
        // The index of the first sample that no bucket has taken yet.
        var next = samples.firstIndex { $0.time > start } ?? samples.count
        return (1...count).map { bucket in
            let bucketEnd = min(start + step * Double(bucket), end)
            // The last bucket takes all the remaining samples, so that rounding cannot leave out the newest.
            let isLastBucket = bucket == count
            var sum = 0.0
            var valueCount = 0.0
            while next < samples.count, samples[next].time <= bucketEnd || isLastBucket {
                if let value = samples[next].value {
                    sum += value
                    valueCount += 1
                }
                next += 1
            }
            if valueCount > 0 { return sum / valueCount }
            return interpolated(at: bucketEnd, samples, next: next)
        }
    }

    /// The value at the end of an empty bucket, from the samples around it; nil if they are too far apart.
    /// `next` is the index of the first sample after the bucket.
    private static func interpolated(at bucketEnd: Double, _ samples: [(time: Double, value: Double?)], next: Int)
        -> Double?
    {
        guard next > 0, let value = samples[next - 1].value else { return nil }
        let time = samples[next - 1].time
        let maxGap = maxGapIntervals * max(minIntervalSeconds, samplingInterval(of: samples, before: next))
        // After the last sample, repeat its value until it is too old.
        guard next < samples.count else {
            let age = bucketEnd - time
            return age <= maxGap ? value : nil
        }
        let gap = samples[next].time - time
        guard gap <= maxGap, let nextValue = samples[next].value else { return nil }
        return value + (nextValue - value) * (bucketEnd - time) / gap
    }

    /// Estimates the sampling interval from the two samples before `index`. If only one precedes it, this uses the
    /// second and third samples of the series or, in a shorter series, the samples that there are.
    private static func samplingInterval(of samples: [(time: Double, value: Double?)], before index: Int) -> Double {
        let thirdOrLast = min(2, samples.count - 1)
        let later = index >= 2 ? index - 1 : thirdOrLast
        let earlier = max(0, later - 1)
        return samples[later].time - samples[earlier].time
    }
}
