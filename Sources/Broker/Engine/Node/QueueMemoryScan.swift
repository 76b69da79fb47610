/// Adds up the memory and the ready messages of all queues for the memory check. The work is spread over several ticks,
/// because reading 50,000 queues at once takes milliseconds.
struct QueueMemoryScan {
    struct Sums {
        /// Memory of the queues' entries.
        var residentBytes = 0
        var readyMessages = 0
    }

    /// The result of the most recent scan that has finished.
    private(set) var sums = Sums()
    /// The scan in progress: the slots that it has not read yet, and the sums so far.
    private var running: (rest: Range<Int>, sums: Sums)?

    var isRunning: Bool { running != nil }

    mutating func begin(_ queues: borrowing SlotList<Queue>) {
        if running == nil { running = (queues.slots.indices, Sums()) }
    }

    /// Adds the next batch of queues to the scan in progress. Returns true if that completes the scan, whose result is
    /// then in `sums`.
    mutating func proceed(_ queues: borrowing SlotList<Queue>) -> Bool {
        guard var (unreadSlots, partialSums) = running else { return false }
        // Start over if the list has been compacted, because unread queues have then moved to the front.
        if unreadSlots.upperBound > queues.slots.count {
            unreadSlots = queues.slots.indices
            partialSums = Sums()
        }
        for case let queue? in queues.slots[unreadSlots.prefix(Limits.countedPerSlice)] {
            guard let stored = queue.stored else { continue }
            partialSums.residentBytes += stored.residentBytes
            partialSums.readyMessages += stored.readyCount
        }
        unreadSlots = unreadSlots.dropFirst(Limits.countedPerSlice)
        guard unreadSlots.isEmpty else {
            running = (unreadSlots, partialSums)
            return false
        }
        running = nil
        sums = partialSums
        return true
    }
}
