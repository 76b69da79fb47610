import WarrenManagementModel

/// The confirms of one watched queue over time, in consecutive buckets. A bucket is nil if it was not recorded, and 0
/// if nothing was confirmed.
package struct ConfirmTrack: Hashable, Sendable {
    /// Time of the beginning of the first bucket, milliseconds.
    package private(set) var start: Double
    /// Confirms in each bucket; nil if nothing was recorded.
    package private(set) var buckets: [Int?]
    /// Time of the last confirm, even if its bucket was dropped.
    package private(set) var lastConfirm: Double?

    package static let width = Double(ClusterTimeline.bucketMilliseconds)

    /// Time of the end of the last bucket.
    package var end: Double { start + Double(buckets.count) * Self.width }

    init(start: Double, confirms: [Int]) {
        self.start = start
        buckets = confirms
        noteLastConfirm()
    }

    /// Merges newer buckets. A newer count replaces that of the same bucket, which may have been incomplete.
    mutating func merge(start newStart: Double, confirms: [Int], keeping span: Double) {
        guard !confirms.isEmpty else { return }
        let position = ((newStart - start) / Self.width).rounded()
        // Newer buckets replace the track if they begin before it, or more than `span` after its end.
        let beginsWithinSpan = position * Self.width <= Double(buckets.count) * Self.width + span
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
            start += Double(excess) * Self.width
        }
        noteLastConfirm()
    }

    /// Appends newer buckets and updates the last one, up to a length of `span` milliseconds. Returns whether there is
    /// room for more.
    mutating func extend(by newer: ConfirmTrack, atMost span: Double) -> Bool {
        let limit = Int(span / Self.width)
        guard buckets.count < limit, !buckets.isEmpty else { return false }
        let shift = Int(((newer.start - start) / Self.width).rounded().clamped)
        for (offset, count) in newer.buckets.enumerated() where shift + offset >= buckets.count - 1 {
            let index = shift + offset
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

    /// Time of the beginning of a bucket.
    func time(of bucket: Int) -> Double { start + Double(bucket) * Self.width }

    /// Confirms between two times; nil if nothing was recorded between them.
    package func sum(from: Double, to: Double) -> Int? {
        let startIndex = max(0, Int(((from - start) / Self.width).rounded().clamped))
        let endIndex = min(buckets.count, Int(((to - start) / Self.width).rounded().clamped))
        guard startIndex < endIndex else { return nil }
        let recordedCounts = buckets[startIndex..<endIndex].compactMap { $0 }
        return recordedCounts.isEmpty ? nil : recordedCounts.reduce(0) { $0.addingReportingOverflow($1).partialValue }
    }

    func firstConfirm(after time: Double) -> Double? {
        buckets.indices.first { self.time(of: $0) > time && (buckets[$0] ?? 0) > 0 }.map(self.time)
    }
}

extension Double {
    /// The value limited to a range that fits an integer, with NaN as 0. Times come from the endpoint, and converting
    /// an out-of-range value to an integer would trap.
    package var clamped: Double { isNaN ? 0 : Swift.min(Swift.max(self, -1e15), 1e15) }
}
