internal import WarrenJournal

/// Restoring messages from the journal, and finding them by sequence.
extension ClassicQueue {
    /// Restores one message from the journal. Messages must be restored in their order of arrival.
    func restore(_ entry: QueueEntry) {
        // A queue with priorities keeps all its messages in `sorted`.
        if maxPriority == 0 { ready.append(entry) } else { sorted.insert(entry) }
        addBytes(of: entry)
        if entry.isCold { coldReady += 1 }
        raiseLastSequence(to: entry.sequence)
        // Eviction need not examine the restored messages, because they are already on disk.
        eviction[level(of: entry)] = EvictionProgress(spilledUpTo: entry.sequence, evictedUpTo: entry.sequence)
        if entry.expiry != QueueEntry.never { noteExpiring() }
    }

    /// Called when all messages have been restored. `lastArrival` is the highest arrival number in the journal.
    /// Messages up to `deliveredUpTo` may have been delivered before the restart, so they will be marked as
    /// redelivered.
    func restored(lastArrival: UInt64, deliveredUpTo: UInt64) {
        lastSequence = lastArrival
        markedUpTo = min(deliveredUpTo, lastArrival)
        checkLengthLimit()
    }

    /// The message with this sequence, if it is ready or waits to be dead-lettered; otherwise nil.
    func entry(_ sequence: UInt64) -> QueueEntry? {
        let index = ready.firstPlace(from: sequence) { $0.sequence }
        if index < ready.count, ready[index].sequence == sequence { return ready[index] }
        return sorted.entry(sequence) ?? rejected.entry(sequence)
    }

    /// Replaces the message with this sequence, which is ready or waits to be dead-lettered, with the result of
    /// `change`. Returns false if there is no such message, or if `change` returns nil.
    func update(_ sequence: UInt64, _ change: (QueueEntry) -> QueueEntry?) -> Bool {
        let index = ready.firstPlace(from: sequence) { $0.sequence }
        if index < ready.count, ready[index].sequence == sequence {
            guard let changedEntry = change(ready[index]) else { return false }
            ready[index] = changedEntry
            return true
        }
        return sorted.update(sequence, change) || rejected.update(sequence, change)
    }

    /// The sequences of the ready messages, with consecutive ones merged into ranges. Unacknowledged deliveries are not
    /// included.
    var heldRanges: [ClosedRange<UInt64>] {
        var ranges = sorted.sequenceRuns
        for index in 0..<ready.count {
            let sequence = ready[index].sequence
            if let lastRange = ranges.last, lastRange.upperBound + 1 == sequence {
                ranges[ranges.count - 1] = lastRange.lowerBound...sequence
            } else {
                ranges.append(sequence...sequence)
            }
        }
        return ranges
    }

    /// The number of messages that have not left the queue for good: those that are ready, wait to be dead-lettered,
    /// are unacknowledged, or are being handed to a `basic.get`.
    var heldCount: Int { readyCount + rejected.count + queue.unackedCount + queue.pendingGets }

    /// The ready messages in a range of sequences.
    func entries(in range: ClosedRange<UInt64>) -> [QueueEntry] {
        // Sequences begin with 1, so treating a lower bound of 0 as 1 skips no message and avoids an underflow.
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
        // Continue in `ready`, whose sequences are all higher than those in `sorted`.
        var index = ready.firstPlace(from: sequence + 1) { $0.sequence }
        while entries.count < limit, index < ready.count, ready[index].sequence <= upperBound {
            if ready[index].sequence > sequence { entries.append(ready[index]) }
            index += 1
        }
        return entries
    }

    /// The number of ready messages whose arrival number is at most `arrival`.
    func readyCount(through arrival: UInt64) -> Int {
        // In `ready`, the index of the first later message equals the number of messages to count.
        var count = ready.firstPlace(from: arrival + 1) { $0.sequence }
        if !ready.isEmpty, ready.first.sequence > arrival { count = 0 }
        // `sorted` is ordered by priority first, so the messages to count are spread over all levels. The last of them
        // is at or before `upperBound`.
        let upperBound = highestSequence(ofArrival: arrival)
        _ = sorted.visit(limit: .max) { entry in
            if entry.arrival <= arrival { count += 1 }
            return entry.sequence < upperBound
        }
        return count
    }

    /// Ranges of sequences that cover all ready messages, but no message that is unacknowledged or waits to be
    /// dead-lettered. Unlike `heldRanges`, they may include unused sequences, so not every message has to be visited.
    var readyRanges: [ClosedRange<UInt64>] {
        guard maxPriority == 0 else { return readyRangesByLevel }
        var ranges = sorted.sequenceRuns
        // The messages in `sorted` have lower sequences than those in `ready`.
        if !ready.isEmpty { ranges.append(ready.first.sequence...lastSequence) }
        return ranges
    }
}
