internal import WarrenJournal

/// Restoring messages from the journal, and finding them by sequence.
extension ClassicQueue {
    /// Restores one message from the journal. Messages must be restored in their order of arrival.
    func restore(_ entry: QueueEntry) {
        if maxPriority == 0 { ready.append(entry) } else { sorted.insert(entry) }
        addBytes(of: entry)
        if entry.isCold { coldReady += 1 }
        raiseLastSequence(to: entry.sequence)
        // Mark the message as already evicted, because its body is only on disk.
        eviction[level(of: entry)] = EvictionProgress(spilledUpTo: entry.sequence, evictedUpTo: entry.sequence)
        if entry.expiry != QueueEntry.never { noteExpiring() }
    }

    /// Finishes the restore. `lastArrival` is the highest arrival number in the journal, and `deliveredUpTo` is the
    /// highest that may have been delivered.
    func restored(lastArrival: UInt64, deliveredUpTo: UInt64) {
        lastSequence = lastArrival
        markedUpTo = min(deliveredUpTo, lastArrival)
        noteLength()
    }

    /// The waiting message with this sequence; nil if it has left the queue.
    func entry(_ sequence: UInt64) -> QueueEntry? {
        let place = ready.firstPlace(from: sequence) { $0.sequence }
        if place < ready.count, ready[place].sequence == sequence { return ready[place] }
        return sorted.entry(sequence) ?? rejected.entry(sequence)
    }

    /// Changes the waiting message with this sequence. Returns false if there is no such message, or if `change`
    /// returns nil.
    func update(_ sequence: UInt64, _ change: (QueueEntry) -> QueueEntry?) -> Bool {
        let place = ready.firstPlace(from: sequence) { $0.sequence }
        if place < ready.count, ready[place].sequence == sequence {
            guard let changedEntry = change(ready[place]) else { return false }
            ready[place] = changedEntry
            return true
        }
        return sorted.update(sequence, change) || rejected.update(sequence, change)
    }

    /// The sequences of the ready messages, as ranges without gaps. They cover all unsettled messages only if no
    /// delivery is unacknowledged.
    var heldRanges: [ClosedRange<UInt64>] {
        var ranges = sorted.sequenceRuns
        for place in 0..<ready.count {
            let sequence = ready[place].sequence
            if let lastRange = ranges.last, lastRange.upperBound + 1 == sequence {
                ranges[ranges.count - 1] = lastRange.lowerBound...sequence
            } else {
                ranges.append(sequence...sequence)
            }
        }
        return ranges
    }

    /// Number of unsettled messages.
    var heldCount: Int { readyCount + rejected.count + queue.unackedCount + queue.pendingGets }

    /// The ready messages in a range of sequences.
    func entries(in range: ClosedRange<UInt64>) -> [QueueEntry] {
        // Sequences begin with 1.
        readyEntries(after: max(range.lowerBound, 1) - 1, through: range.upperBound, limit: .max)
    }

    /// Up to `limit` ready messages with sequences above `sequence` and up to `upperBound`.
    func readyEntries(after sequence: UInt64, through upperBound: UInt64, limit: Int) -> [QueueEntry] {
        var entries: [QueueEntry] = []
        sorted.visit(after: sequence) { entry in
            guard entry.sequence <= upperBound, entries.count < limit else { return false }
            entries.append(entry)
            return true
        }
        // All requeued messages come before those that were never delivered.
        var place = ready.firstPlace(from: sequence + 1) { $0.sequence }
        while entries.count < limit, place < ready.count, ready[place].sequence <= upperBound {
            if ready[place].sequence > sequence { entries.append(ready[place]) }
            place += 1
        }
        return entries
    }

    /// The number of ready messages whose arrival number is at most `arrival`.
    func readyCount(through arrival: UInt64) -> Int {
        // The index of the first later message equals the number of messages before it.
        var count = ready.firstPlace(from: arrival + 1) { $0.sequence }
        if !ready.isEmpty, ready.first.sequence > arrival { count = 0 }
        let upperBound = highestSequence(ofArrival: arrival)
        _ = sorted.visit(limit: .max) { entry in
            if entry.arrival <= arrival { count += 1 }
            return entry.sequence < upperBound
        }
        return count
    }

    /// The sequences of all ready messages, as ranges that contain no other message.
    var readyRanges: [ClosedRange<UInt64>] {
        guard maxPriority == 0 else { return readyRangesByLevel }
        var ranges = sorted.sequenceRuns
        // The messages in `sorted` have lower sequences than those in `ready`.
        if !ready.isEmpty { ranges.append(ready.first.sequence...lastSequence) }
        return ranges
    }
}
