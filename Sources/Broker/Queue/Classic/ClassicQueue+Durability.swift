internal import Journal

/// Restoring messages from the journal, and finding them by sequence.
extension ClassicQueue {
    /// Restores one message from the journal. Call it in the order of the sequences.
    func restore(_ entry: QueueEntry) {
        ready.append(entry)
        readyBytes += Int(entry.bodyBytes)
        if entry.isCold { coldReady += 1 }
        lastSequence = max(lastSequence, entry.sequence)
        // The body is only on disk: there is nothing to cool.
        cooledUpTo = entry.sequence
        spilledUpTo = entry.sequence
        if entry.expiry != QueueEntry.never { noteExpiring() }
    }

    /// Finishes the restore with the highest sequences found in the journal.
    func restored(lastSequence: UInt64, deliveredUpTo: UInt64) {
        self.lastSequence = lastSequence
        self.deliveredUpTo = deliveredUpTo
        if limits.limitsLength { noteLength() }
    }

    /// The waiting message with this sequence; nil if it has left the queue.
    func entry(_ sequence: UInt64) -> QueueEntry? {
        let place = ready.firstPlace(from: sequence) { $0.sequence }
        if place < ready.count, ready[place].sequence == sequence { return ready[place] }
        return returned.entry(sequence) ?? dying.entry(sequence)
    }

    /// Changes the waiting message with this sequence. Returns whether it was there and `change` returned something.
    func update(_ sequence: UInt64, _ change: (QueueEntry) -> QueueEntry?) -> Bool {
        let place = ready.firstPlace(from: sequence) { $0.sequence }
        if place < ready.count, ready[place].sequence == sequence {
            guard let changed = change(ready[place]) else { return false }
            ready[place] = changed
            return true
        }
        return returned.update(sequence, change) || dying.update(sequence, change)
    }

    /// Visits at most `limit` returned messages in the order of their sequences, until `visit` returns false. Returns
    /// whether it never did.
    func visitReturned(limit: Int, _ visit: (QueueEntry) -> Bool) -> Bool { returned.visit(limit: limit, visit) }

    /// The sequences of all ready messages, as ranges without any other message.
    var readyRanges: [ClosedRange<UInt64>] {
        var ranges = returned.sequenceRuns
        // Returned messages have lower sequences than those in `ready`.
        if !ready.isEmpty { ranges.append(ready.first.sequence...lastSequence) }
        return ranges
    }
}
