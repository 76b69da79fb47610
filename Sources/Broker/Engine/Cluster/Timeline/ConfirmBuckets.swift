internal import WarrenManagementModel

/// Counts confirms in a ring buffer of 10 ms buckets. The ring covers a little more than the longest timeline.
struct ConfirmBuckets {
    private static let bucketNanoseconds = UInt64(ClusterTimeline.bucketMilliseconds) * 1_000_000
    private static let ringSize = (ClusterTimeline.secondsMax + 1) * 1000 / ClusterTimeline.bucketMilliseconds
    /// The counts, indexed by bucket number modulo the ring's size. Empty until something is counted.
    private var counts: [UInt32] = []
    /// The number of the newest bucket.
    private var newest: UInt64 = 0

    /// Adds `count` to the bucket that contains `now`.
    mutating func add(_ count: Int, at now: Instant) {
        let bucket = now.nanoseconds / Self.bucketNanoseconds
        if counts.isEmpty {
            counts = [UInt32](repeating: 0, count: Self.ringSize)
            newest = bucket
        }
        // Clear the slots that are reused for the buckets since the last call.
        if bucket > newest {
            let staleCount = min(bucket - newest, UInt64(Self.ringSize))
            let firstStaleBucket = bucket - staleCount + 1
            for staleBucket in firstStaleBucket...bucket { counts[Self.slot(of: staleBucket)] = 0 }
            newest = bucket
        }
        counts[Self.slot(of: bucket)] += UInt32(clamping: count)
    }

    private static func slot(of bucket: UInt64) -> Int { Int(bucket % UInt64(ringSize)) }

    /// The time at which the bucket that contains `moment` begins.
    static func start(of moment: Instant) -> Instant {
        Instant(nanoseconds: moment.nanoseconds / bucketNanoseconds * bucketNanoseconds)
    }

    /// The count of each bucket from `start` to `end`, both included. A bucket that is not in the ring counts as 0.
    func counts(from start: Instant, to end: Instant) -> [Int] {
        let firstBucket = start.nanoseconds / Self.bucketNanoseconds
        let lastBucket = end.nanoseconds / Self.bucketNanoseconds
        guard firstBucket <= lastBucket else { return [] }
        return (firstBucket...lastBucket).map { bucket in
            let isInRing = bucket <= newest && bucket + UInt64(Self.ringSize) > newest
            guard !counts.isEmpty, isInRing else { return 0 }
            return Int(counts[Self.slot(of: bucket)])
        }
    }
}
