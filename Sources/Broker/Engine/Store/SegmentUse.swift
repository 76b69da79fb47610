/// Counts unsettled messages and chunks by segment. A segment is removed only if it and all before it have none;
/// `JournalSpace.reclaim` has the other conditions.
struct SegmentUse {
    private var first: UInt64 = 0
    private var counts: ContiguousArray<Int> = []

    @inline(__always)
    mutating func add(_ count: Int, to segment: UInt64) {
        if counts.isEmpty { first = segment }
        if segment < first { makeRoom(before: segment) }
        while segment >= first + UInt64(counts.count) { counts.append(0) }
        counts[Int(segment - first)] += count
    }

    /// Extends `counts` back to an earlier segment. Recovery needs this, because it counts the records of commits and
    /// chunks late, after records from later segments.
    @inline(never)
    private mutating func makeRoom(before segment: UInt64) {
        counts.insert(contentsOf: repeatElement(0, count: Int(first - segment)), at: 0)
        first = segment
    }

    /// Subtracts one from a segment, given the low bits of its number.
    @inline(__always)
    mutating func remove(from segment: UInt32) {
        let place = Int((segment &- UInt32(truncatingIfNeeded: first)) & (UInt32.max >> QueueEntry.segmentShift))
        if place < counts.count { counts[place] -= 1 }
    }

    func count(in segment: UInt64) -> Int {
        segment >= first && segment - first < UInt64(counts.count) ? counts[Int(segment - first)] : 0
    }

    /// Forgets all segments through `last`.
    mutating func forget(through last: UInt64) {
        guard last >= first else { return }
        let gone = min(Int(clamping: last - first) + 1, counts.count)
        counts.removeFirst(gone)
        first += UInt64(gone)
    }

    /// Unsettled messages in all segments.
    var total: Int { counts.reduce(0, +) }
}
