/// Collects the messages of one queue during recovery: those that the journal has published and not yet settled
/// ("ended").
///
/// Records mostly come in arrival order, and messages mostly end in that order too. So the entries are kept in a ring,
/// and the search for the next message to end starts right after the previous one.
final class RecoveredMessages {
    /// The bit in `QueueEntry.flags` that marks an entry as settled during recovery.
    private static let ended: UInt32 = 128

    /// The entries whose records came in order, sorted by arrival.
    private var entries = EntryRing<QueueEntry>()
    /// The index in `entries` just after the message that ended last. A search tries it first.
    private var searchHint = 0
    /// Entries whose records came out of order.
    private var outOfOrderEntries: [UInt64: QueueEntry] = [:]
    /// The sequence numbers of settled messages that are not in `entries`. Later records for them are ignored.
    private var endedOutsideRing: Set<UInt64> = []
    /// The purged ranges of sequences. A later record with a sequence in one of them is ignored.
    private var endedRanges: [ClosedRange<UInt64>] = []
    /// The highest arrival number in any of `endedRanges`. That need not be in the last range, because a later purge
    /// may cover older messages that were requeued.
    private var endedUpTo: UInt64 = 0
    /// The highest arrival number (see `QueueEntry.arrival`) in any record of this queue so far.
    private(set) var lastArrival: UInt64 = 0
    /// The messages up to this arrival number may have been delivered. Unless the node was shut down cleanly, that is
    /// all of them.
    var deliveredUpTo = UInt64.max

    /// Whether a record with this sequence should be restored: its message is neither known already nor ended. Also
    /// advances `lastArrival`.
    func expects(_ sequence: UInt64) -> Bool {
        lastArrival = max(lastArrival, QueueEntry.arrival(of: sequence))
        let isKnown = ringIndex(of: sequence) != nil || outOfOrderEntries[sequence] != nil
        if isKnown { return false }
        let hasEnded = endedOutsideRing.contains(sequence) || isInEndedRange(sequence)
        return !hasEnded
    }

    private func isInEndedRange(_ sequence: UInt64) -> Bool {
        guard QueueEntry.arrival(of: sequence) <= endedUpTo else { return false }
        return endedRanges.contains { $0.contains(sequence) }
    }

    /// Adds an entry to the ring if it arrived after all entries there, and otherwise to `outOfOrderEntries`.
    func add(_ entry: QueueEntry) {
        if !entries.isEmpty, entries[entries.count - 1].arrival >= entry.arrival {
            outOfOrderEntries[entry.sequence] = entry
        } else {
            entries.append(entry)
        }
    }

    /// Marks a message as settled. Returns its entry, or nil if the message is unknown or was already settled.
    func end(_ sequence: UInt64) -> QueueEntry? {
        lastArrival = max(lastArrival, QueueEntry.arrival(of: sequence))
        if let index = ringIndex(of: sequence) {
            searchHint = index + 1
            let entry = entries[index]
            guard entry.flags & Self.ended == 0 else { return nil }
            entries[index].flags |= Self.ended
            return entry
        }
        if let entry = outOfOrderEntries.removeValue(forKey: sequence) {
            endedOutsideRing.insert(sequence)
            return entry
        }
        endedOutsideRing.insert(sequence)
        return nil
    }

    /// Marks all messages in a range of sequence numbers as settled, and returns the entries that this affects.
    func end(_ range: ClosedRange<UInt64>) -> [QueueEntry] {
        let lastArrivalInRange = QueueEntry.arrival(of: range.upperBound)
        lastArrival = max(lastArrival, lastArrivalInRange)
        endedRanges.append(range)
        endedUpTo = max(endedUpTo, lastArrivalInRange)
        // order-free: the result is sorted below.
        var sequences = outOfOrderEntries.keys.filter(range.contains)
        var index = firstRingIndex(from: range.lowerBound)
        while index < entries.count, entries[index].arrival <= lastArrivalInRange {
            let entry = entries[index]
            if entry.flags & Self.ended == 0, range.contains(entry.sequence) { sequences.append(entry.sequence) }
            index += 1
        }
        return sequences.sorted().compactMap { end($0) }
    }

    /// Removes all entries, and calls `visit` for those that have not ended. The ring and the out-of-order entries are
    /// merged, so that the calls are in order of arrival.
    func removeRemaining(_ visit: (QueueEntry) -> Void) {
        let allOutOfOrder = outOfOrderEntries.values.sorted { ($0.arrival, $0.sequence) < ($1.arrival, $1.sequence) }
        var unvisitedOutOfOrder = allOutOfOrder[...]
        outOfOrderEntries = [:]
        while !entries.isEmpty {
            let entry = entries.first
            entries.removeFirst()
            while let outOfOrderEntry = unvisitedOutOfOrder.first, outOfOrderEntry.arrival < entry.arrival {
                unvisitedOutOfOrder.removeFirst()
                visit(outOfOrderEntry)
            }
            if entry.flags & Self.ended == 0 { visit(entry) }
        }
        for outOfOrderEntry in unvisitedOutOfOrder { visit(outOfOrderEntry) }
    }

    /// The index in `entries` of the message with this sequence number, whether or not it has ended; nil if it is not
    /// there.
    private func ringIndex(of sequence: UInt64) -> Int? {
        if searchHint < entries.count, entries[searchHint].sequence == sequence { return searchHint }
        let index = firstRingIndex(from: sequence)
        return index < entries.count && entries[index].sequence == sequence ? index : nil
    }

    /// The index of the first entry that arrived no earlier than the message with this sequence number.
    private func firstRingIndex(from sequence: UInt64) -> Int {
        entries.firstPlace(from: QueueEntry.arrival(of: sequence)) { $0.arrival }
    }
}
