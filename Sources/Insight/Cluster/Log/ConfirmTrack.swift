package import WarrenManagementModel

/// The confirms of one watched queue over time, in consecutive buckets. A bucket is nil if it was not recorded, and 0
/// if nothing was confirmed.
package struct ConfirmTrack: Hashable, Sendable {
    /// Time of the beginning of the first bucket.
    package private(set) var start: Milliseconds
    /// Confirms in each bucket; nil if nothing was recorded.
    package private(set) var buckets: [Int?]
    /// Time of the last confirm, even if its bucket was dropped.
    package private(set) var lastConfirm: Milliseconds?

    /// The length of one bucket.
    package static let width = Milliseconds(ClusterTimeline.bucketMilliseconds)

    package var end: Milliseconds { start + Self.width * Double(buckets.count) }

    init(start: Milliseconds, confirms: [Int]) {
        self.start = start
        buckets = confirms
        noteLastConfirm()
    }

    /// Merges newer buckets, and then drops the oldest ones so that the track covers at most `span`. A newer count
    /// replaces that of the same bucket, which may have been incomplete.
    mutating func merge(start newStart: Milliseconds, confirms: [Int], keeping span: Milliseconds) {
        guard !confirms.isEmpty else { return }
        let position = ((newStart - start) / Self.width).rounded()
        // Start the track over if the new buckets begin before its start, or more than `span` after its end.
        let beginsWithinSpan = Self.width * position <= Self.width * Double(buckets.count) + span
        guard position >= 0, beginsWithinSpan, !buckets.isEmpty else {
            start = newStart
            buckets = confirms
            noteLastConfirm()
            return
        }
        let firstIndex = Int(position)
        if firstIndex > buckets.count { buckets += [Int?](repeating: nil, count: firstIndex - buckets.count) }
        for (offset, count) in confirms.enumerated() {
            let index = firstIndex + offset
            if index < buckets.count { buckets[index] = count } else { buckets.append(count) }
        }
        let excess = buckets.count - Int(span / Self.width)
        if excess > 0 {
            buckets.removeFirst(excess)
            start += Self.width * Double(excess)
        }
        noteLastConfirm()
    }

    /// Appends the buckets of `newer` that this track lacks, and updates its last one. Unlike
    /// ``merge(start:confirms:keeping:)``, it drops no old buckets, but stops at a length of `span`.
    /// - Returns: Whether there is room for more.
    mutating func extend(by newer: ConfirmTrack, atMost span: Milliseconds) -> Bool {
        let limit = Int(span / Self.width)
        guard buckets.count < limit, !buckets.isEmpty else { return false }
        let indexOfNewerStart = bucketIndex(nearest: newer.start)
        for (offset, count) in newer.buckets.enumerated() {
            let index = indexOfNewerStart + offset
            // Skip the buckets that this track already has, except for its last one, which may have been incomplete.
            guard index >= buckets.count - 1 else { continue }
            guard index < limit else { break }
            if index > buckets.count { buckets += [Int?](repeating: nil, count: index - buckets.count) }
            if index < buckets.count { buckets[index] = count } else { buckets.append(count) }
        }
        noteLastConfirm()
        return buckets.count < limit
    }

    private mutating func noteLastConfirm() {
        if let last = buckets.lastIndex(where: { ($0 ?? 0) > 0 }) { lastConfirm = time(of: last) }
    }

    func time(of bucket: Int) -> Milliseconds { start + Self.width * Double(bucket) }

    /// The index of the bucket whose beginning is nearest to a time. It may lie outside the track.
    func bucketIndex(nearest time: Milliseconds) -> Int { Int(((time - start) / Self.width).rounded().clamped) }

    /// The number of confirms between two times; nil if nothing was recorded between them.
    package func sum(from: Milliseconds, to: Milliseconds) -> Int? {
        let startIndex = max(0, bucketIndex(nearest: from))
        let endIndex = min(buckets.count, bucketIndex(nearest: to))
        guard startIndex < endIndex else { return nil }
        let recordedCounts = buckets[startIndex..<endIndex].compactMap { $0 }
        // The counts come from the endpoint, so let an overflow wrap rather than trap.
        return recordedCounts.isEmpty ? nil : recordedCounts.reduce(0) { $0 &+ $1 }
    }

    /// The start time of the first bucket after `time` that has a confirm; nil if there is none.
    func firstConfirm(after time: Milliseconds) -> Milliseconds? {
        buckets.indices.first { self.time(of: $0) > time && (buckets[$0] ?? 0) > 0 }.map(self.time)
    }
}

extension Double {
    /// The value limited to a range that fits an integer, with NaN as 0. Times come from the endpoint, and converting
    /// an out-of-range value to an integer would trap.
    package var clamped: Double { isNaN ? 0 : Swift.min(Swift.max(self, -1e15), 1e15) }
}
