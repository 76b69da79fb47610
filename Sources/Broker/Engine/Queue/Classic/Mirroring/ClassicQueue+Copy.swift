internal import WarrenJournal

/// A mirror's copy of a queue. The messages are in `sorted`, in order, so they are delivered first if this node
/// becomes the leader.
extension ClassicQueue {
    /// Adds a message from the leader, unless the copy has it already, and takes over one reference to its record.
    /// Returns whether the message was journaled, as a persistent message in a durable queue is.
    func addCopy(
        _ record: RecordPosition, _ shape: MessageRecord.Shape, _ message: MirrorOperation.Message
    ) -> Bool {
        raiseLastSequence(to: message.sequence)
        guard sorted.entry(message.sequence) == nil else {
            node.store.release(record)
            return false
        }
        let expiry = node.store.expiry(ofWall: message.wallExpiry)
        var flags = UInt32(message.flags) & QueueEntry.persistent
        let isPersistent = flags != 0
        let mustJournal = isPersistent && queue.isDurable
        if mustJournal {
            let name = MessageName(queue: queue.id, sequence: message.sequence)
            flags |= node.store.journal(mirrored: record, as: name, wallExpiry: message.wallExpiry)
        }
        let entry = QueueEntry(
            sequence: message.sequence, record: record, bodyBytes: UInt32(clamping: shape.bodyBytes), flags: flags,
            expiry: expiry)
        sorted.insert(entry)
        addBytes(of: entry)
        // The message may have been inserted at a position that eviction from memory has already passed.
        revisitForEviction(entry)
        return mustJournal
    }

    /// Removes a message from the copy, because the leader has removed it.
    func endCopy(of sequence: UInt64) {
        guard let entry = sorted.remove(sequence) else { return }
        subtractBytes(of: entry)
        if entry.isCold { coldReady -= 1 }
        node.drop(entry, of: queue)
    }

    /// Removes a range of messages from the copy, because the leader has removed them.
    func endCopies(in range: ClosedRange<UInt64>) {
        for entry in entries(in: range) { endCopy(of: entry.sequence) }
    }

    /// Adds a message to the copy while the journal is being replayed at startup.
    func restoreCopy(_ entry: QueueEntry) {
        sorted.insert(entry)
        addBytes(of: entry)
        if entry.isCold { coldReady += 1 }
        raiseLastSequence(to: entry.sequence)
    }

    /// Removes all messages that are outside `leaderRanges`, the sequences that the leader holds. Returns the parts of
    /// those ranges that this copy lacks.
    func keepOnly(_ leaderRanges: [ClosedRange<UInt64>]) -> [ClosedRange<UInt64>] {
        var obsoleteSequences: [UInt64] = []
        _ = sorted.visit(limit: .max) { entry in
            if !leaderRanges.containsNumber(entry.sequence) { obsoleteSequences.append(entry.sequence) }
            return true
        }
        for sequence in obsoleteSequences { endCopy(of: sequence) }
        // If this mirror is promoted, it must not reuse the sequences of messages that it has not received yet.
        for range in leaderRanges { raiseLastSequence(to: range.upperBound) }
        return leaderRanges.subtracting(sorted.sequenceRuns)
    }

    /// Empties the copy when this node joins as a new mirror. For a durable queue, it also journals a record that
    /// cancels the queue's earlier records, so that the same messages can be written again.
    func beginCopyAnew() {
        discardReady()
        deliveredUpTo = 0
        let hasJournal = node.store.journal.keepsBytes
        if hasJournal, queue.isDurable { node.store.journalNewBeginning(of: queue) }
    }

    func leaderDelivered(upTo arrival: UInt64) { deliveredUpTo = max(deliveredUpTo, arrival) }
}

extension [ClosedRange<UInt64>] {
    /// Whether any range contains the number, found by binary search. The ranges must be in ascending order.
    func containsNumber(_ number: UInt64) -> Bool {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if self[middle].upperBound < number { low = middle + 1 } else { high = middle }
        }
        return low < count && self[low].lowerBound <= number
    }

    /// The parts of these ranges that none of `others` covers. Both lists must be in ascending order.
    func subtracting(_ others: [ClosedRange<UInt64>]) -> [ClosedRange<UInt64>] {
        var result: [ClosedRange<UInt64>] = []
        var firstOverlap = 0
        for range in self {
            // The lowest number in `range` that has been neither added to the result nor excluded.
            var start = range.lowerBound
            while firstOverlap < others.count, others[firstOverlap].upperBound < start { firstOverlap += 1 }
            // Keep the gap before each overlapping range, and continue after that range.
            var index = firstOverlap
            while index < others.count, others[index].lowerBound <= range.upperBound {
                if others[index].lowerBound > start { result.append(start...others[index].lowerBound - 1) }
                start = Swift.max(start, others[index].upperBound + 1)
                index += 1
            }
            if start <= range.upperBound { result.append(start...range.upperBound) }
        }
        return result
    }
}
