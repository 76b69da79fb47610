/// Sums over all queues for the memory check, computed in slices because reading 50,000 queues at once takes
/// milliseconds.
struct QueueMemoryScan {
    struct Sums {
        /// Memory of the queues' entries.
        var residentBytes = 0
        var readyMessages = 0
    }

    /// The result of the last whole scan.
    private(set) var sums = Sums()
    /// The scan in progress: the slots that it has not read yet, and the sums so far.
    private var running: (rest: Range<Int>, sums: Sums)?

    var isRunning: Bool { running != nil }

    /// Begins a scan, unless one is under way.
    mutating func begin(_ queues: borrowing SlotList<Queue>) {
        if running == nil { running = (queues.slots.indices, Sums()) }
    }

    /// Reads the next slice; returns whether a scan has ended with it.
    mutating func proceed(_ queues: borrowing SlotList<Queue>) -> Bool {
        guard var (rest, found) = running else { return false }
        // Start over if the list has been compacted, because unread queues have then moved to the front.
        if rest.upperBound > queues.slots.count {
            rest = queues.slots.indices
            found = Sums()
        }
        for case let queue? in queues.slots[rest.prefix(Limits.countedPerSlice)] {
            guard let stored = queue.stored else { continue }
            found.residentBytes += stored.residentBytes
            found.readyMessages += stored.readyCount
        }
        rest = rest.dropFirst(Limits.countedPerSlice)
        running = rest.isEmpty ? nil : (rest, found)
        if rest.isEmpty { sums = found }
        return rest.isEmpty
    }
}
