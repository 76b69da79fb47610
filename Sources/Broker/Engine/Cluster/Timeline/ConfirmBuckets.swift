internal import WarrenManagementModel

/// Counts confirms in a ring buffer of 10 ms buckets. The ring covers a little more than the longest timeline.
struct ConfirmBuckets {
    private static let width = UInt64(ClusterTimeline.bucketMilliseconds) * 1_000_000
    private static let count = (ClusterTimeline.secondsMax + 1) * 1000 / ClusterTimeline.bucketMilliseconds
    /// The counts, indexed by bucket number modulo the ring's size. Empty until something is counted.
    private var counts: [UInt32] = []
    /// The number of the newest bucket.
    private var newest: UInt64 = 0

    /// Adds `count` to the bucket that contains `now`.
    mutating func add(_ count: Int, at now: Instant) {
        let bucket = now.nanoseconds / Self.width
        if counts.isEmpty {
            counts = [UInt32](repeating: 0, count: Self.count)
            newest = bucket
        }
        // Clear the slots that are reused for the buckets since the last call.
        if bucket > newest {
            let staleCount = min(bucket - newest, UInt64(Self.count))
            for staleBucket in bucket - staleCount + 1...bucket { counts[Int(staleBucket % UInt64(Self.count))] = 0 }
            newest = bucket
        }
        counts[Int(bucket % UInt64(Self.count))] += UInt32(clamping: count)
    }

    /// When the bucket of a moment begins.
    static func start(of moment: Instant) -> Instant { Instant(nanoseconds: moment.nanoseconds / width * width) }

    /// The counts of all buckets from that of `start` to that of `end`.
    func counts(from start: Instant, to end: Instant) -> [Int] {
        let firstBucket = start.nanoseconds / Self.width
        let lastBucket = end.nanoseconds / Self.width
        guard firstBucket <= lastBucket else { return [] }
        return (firstBucket...lastBucket).map { bucket in
            let isInRing = bucket <= newest && bucket + UInt64(Self.count) > newest
            guard !counts.isEmpty, isInRing else { return 0 }
            return Int(counts[Int(bucket % UInt64(Self.count))])
        }
    }
}
