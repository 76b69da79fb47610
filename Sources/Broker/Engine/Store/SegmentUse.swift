/// Counts unsettled messages and chunks by segment. A segment is removed only if it and all before it have none;
/// `JournalSpace.reclaim` has the other conditions.
struct SegmentUse {
    private var firstSegment: UInt64 = 0
    private var counts: ContiguousArray<Int> = []

    @inline(__always)
    mutating func add(_ count: Int, to segment: UInt64) {
        if counts.isEmpty { firstSegment = segment }
        if segment < firstSegment { makeRoom(before: segment) }
        while segment >= firstSegment + UInt64(counts.count) { counts.append(0) }
        counts[Int(segment - firstSegment)] += count
    }

    /// Extends `counts` back to an earlier segment. Recovery needs this, because it counts the records of commits and
    /// chunks late, after records from later segments.
    @inline(never)
    private mutating func makeRoom(before segment: UInt64) {
        counts.insert(contentsOf: repeatElement(0, count: Int(firstSegment - segment)), at: 0)
        firstSegment = segment
    }

    /// Subtracts one from a segment's count. `segment` holds only the low bits of the segment's number, because a
    /// `QueueEntry` has no room for more.
    @inline(__always)
    mutating func remove(from segment: UInt32) {
        // The distance from `firstSegment` fits into those bits, so a wrapping subtraction of the low bits yields it.
        let lowBitsMask = UInt32.max >> QueueEntry.segmentShift
        let index = Int((segment &- UInt32(truncatingIfNeeded: firstSegment)) & lowBitsMask)
        if index < counts.count { counts[index] -= 1 }
    }

    func count(in segment: UInt64) -> Int {
        guard segment >= firstSegment, segment - firstSegment < UInt64(counts.count) else { return 0 }
        return counts[Int(segment - firstSegment)]
    }

    mutating func forget(through last: UInt64) {
        guard last >= firstSegment else { return }
        let removedCount = min(Int(clamping: last - firstSegment) + 1, counts.count)
        counts.removeFirst(removedCount)
        firstSegment += UInt64(removedCount)
    }

    /// The number of unsettled messages and chunks in all segments together.
    var total: Int { counts.reduce(0, +) }
}
