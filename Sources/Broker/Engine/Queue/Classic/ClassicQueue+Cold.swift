internal import WarrenJournal

/// A classic queue's progress in reading cold messages (those that are only on disk) back into memory.
struct ReadAhead {
    /// The sequence up to which the queue has searched for messages that must be read from disk.
    var checkedUpTo: UInt64 = 0
    /// The maximum number of messages that the next disk read may load.
    var runLength = Limits.fetchedFirst
    /// How many more messages may be taken from `ClassicQueue.sorted` before the queue checks whether to load further
    /// messages from disk.
    var messagesUntilCheck = 0
    var isUnderWay = false
}

/// How far a classic queue has moved the messages of one priority level out of memory.
struct EvictionProgress {
    /// Messages up to this sequence have been written to the journal, except for those that must stay in memory.
    var spilledUpTo: UInt64 = 0
    /// Messages up to this sequence have been checked for eviction.
    var evictedUpTo: UInt64 = 0
    /// The value of `lastSequence` when eviction last ran to completion. There is nothing to do until it changes.
    var doneAt: UInt64?
    /// The bytes of late messages: those that were requeued, or reached a mirror, after eviction had passed their
    /// position. Once there are enough of them, `spilledUpTo` and `evictedUpTo` are reset to the head.
    var lateBytes = 0
    /// Messages in `ready` up to this sequence need not be checked again after `lateBytes` has caused a reset, because
    /// all late messages are in `sorted`.
    var readyEvictedUpTo: UInt64 = 0
}

/// A backlog that does not fit into memory: the middle of the queue is only in the journal.
///
/// Messages near the head stay in memory. Later ones are evicted from memory, oldest first, once they are on disk. They
/// are read back in runs ahead of the consumers, each run twice as long as the one before while consumers keep taking.
/// While a queue reads back its head, the other queues keep working.
extension ClassicQueue {
    // MARK: Reading back

    /// Returns whether the first message is in memory, and starts reading it from disk if it is not. Also loads the
    /// following messages before consumers reach them.
    @inline(never)
    func prepareHead() -> Bool {
        guard let head = firstEntry else { return true }
        guard node.store.failure == nil else { return false }
        if head.isCold {
            if !reading.isUnderWay { fetch(from: head.sequence) }
            // Check again, because the read may have completed synchronously.
            return firstEntry?.isCold == false
        }
        reading.messagesUntilCheck -= 1
        if isReadAheadDue(head: head), !reading.isUnderWay { fetch(from: max(head.sequence, reading.checkedUpTo + 1)) }
        return true
    }

    /// Whether it is time for the next disk read, because consumers have used up at least half of the messages that the
    /// previous read covered.
    private func isReadAheadDue(head: QueueEntry) -> Bool {
        // The sequences in `sorted` may have gaps, so count the messages taken instead.
        guard sorted.isEmpty else { return reading.messagesUntilCheck < 0 }
        let halfRun = UInt64(reading.runLength / 2)
        return reading.checkedUpTo < head.sequence + halfRun
    }

    /// Reads the next group of cold messages from disk into memory: first those in `sorted`, then those in `ready` from
    /// `sequence` on.
    private func fetch(from sequence: UInt64) {
        let (coldEntries, bytes) = collectColdRun(from: sequence)
        // Plan the next read for when consumers have taken half of these messages. There are fewer than `runLength` of
        // them if they reached the byte limit.
        let actualRunLength = bytes < Limits.maxColdReadBytes ? reading.runLength : coldEntries.count
        reading.messagesUntilCheck = actualRunLength / 2
        guard !coldEntries.isEmpty else { return }
        // Each read is twice as long as the one before, so that a long backlog needs few reads.
        reading.runLength = min(reading.runLength * 2, Limits.maxColdReadMessages)
        reading.isUnderWay = true
        fetch(coldEntries) { [self] records in
            reading.isUnderWay = false
            for (index, entry) in coldEntries.enumerated() { warm(entry, from: records, index) }
            resumeAfterFetch()
        }
    }

    /// Returns the cold messages that the next disk read should load, and the total size of their bodies. Advances
    /// `reading.checkedUpTo`.
    private func collectColdRun(from sequence: UInt64) -> (entries: [QueueEntry], bytes: Int) {
        var coldEntries: [QueueEntry] = []
        var bytes = 0
        /// Adds a message to the run if it is cold. Returns false if the run is already full.
        func add(_ entry: QueueEntry) -> Bool {
            guard coldEntries.count < reading.runLength, bytes < Limits.maxColdReadBytes else { return false }
            if entry.isCold {
                coldEntries.append(entry)
                bytes += Int(entry.bodyBytes)
            }
            return true
        }
        let visitedAllSorted = sorted.visit(limit: reading.runLength, add)
        if visitedAllSorted {
            var place = ready.firstPlace(from: sequence) { $0.sequence }
            // Limit the search, because there may be very many messages that are in memory already.
            let end = min(ready.count, place + 2 * reading.runLength)
            while place < end, add(ready[place]) { place += 1 }
            if place > 0 { reading.checkedUpTo = max(reading.checkedUpTo, ready[place - 1].sequence) }
        }
        return (coldEntries, bytes)
    }

    /// Reads the records of cold messages from the journal. `completed` is called even if the queue is deleted
    /// meanwhile.
    func fetch(_ entries: [QueueEntry], completed: @escaping (JournalFetch) -> Void) {
        let pieces = entries.map {
            JournalFetch.Piece(at: $0.location, expectedBytes: Int($0.bodyBytes) + Limits.fetchedOverhead)
        }
        let queue: Queue = queue
        node.store.fetch(pieces) { fetch, _ in withExtendedLifetime(queue) { completed(fetch) } }
    }

    /// Replaces a cold entry with the message that was read from disk, if the entry is still in the queue and still
    /// cold.
    func warm(_ requestedEntry: QueueEntry, from fetch: JournalFetch, _ index: Int) {
        guard !queue.isDeleted else { return }
        let isReplaced = update(requestedEntry.sequence) { [self] entry in
            guard entry.isCold, entry.location == requestedEntry.location else { return nil }
            return warmed(entry, from: fetch, index)
        }
        if isReplaced { coldReady -= 1 }
    }

    /// Returns the in-memory entry of a message that was read from disk. If the read failed or found a different
    /// record, reports a failure of the store and returns nil.
    func warmed(_ entry: QueueEntry, from fetch: JournalFetch, _ index: Int) -> QueueEntry? {
        do throws(StorageError) {
            guard let warmEntry = try entryIfFound(entry, in: fetch, index) else {
                node.store.fail(misplaced: entry.location)
                return nil
            }
            return warmEntry
        } catch {
            node.store.fail(error)
            return nil
        }
    }

    /// Returns the in-memory entry of a message that was read from disk; nil if the journal has a different record at
    /// the message's location.
    func entryIfFound(
        _ entry: QueueEntry, in fetch: JournalFetch, _ index: Int
    ) throws(StorageError) -> QueueEntry? {
        let name = MessageName(queue: queue.id, sequence: entry.sequence)
        let record = try fetch.withRecord(index) { journalRecord -> RecordPosition? in
            // Make sure that the record at this location really belongs to this message.
            guard let publish = PublishRecord(journalRecord), publish.names(name), !publish.shape.isChunked else {
                return nil
            }
            return node.store.allocate(readBack: publish, at: entry.location)
        }
        return record.map(entry.warmed)
    }

    /// Resumes the dead-lettering and the deliveries that waited for messages to be read from disk.
    private func resumeAfterFetch() {
        if coldReady == 0 { reading.runLength = Limits.fetchedFirst }
        if queue.deadLetters != nil || !rejected.isEmpty, !queue.isDeleted { resumeDeadLettering() }
        resumeDeliveries()
    }

    /// Resumes deliveries, and the requests that waited for the first message.
    func resumeDeliveries() {
        if !isScheduled { schedule() }
        queue.retryPostponed()
    }

    // MARK: Eviction

    /// Frees the memory of messages that are on disk, except for `keptBytes` at the head. Examines at most `budget`
    /// messages. Returns whether there may be more to evict.
    func evict(keeping keptBytes: Int, budget: inout Int) -> Bool {
        guard !queue.isDeleted, readyCount > 0 else { return false }
        // Share `keptBytes` among the priority levels, because the head of any level may soon be the head of the queue.
        for level in levels {
            let mayHaveMore = evict(level, keeping: keptBytes / levels.count, &budget)
            if mayHaveMore { return true }
        }
        return false
    }

    /// Evicts the messages of one priority level. Returns true if the budget ran out.
    private func evict(_ level: Int, keeping keptBytes: Int, _ budget: inout Int) -> Bool {
        let hasManyLateMessages = eviction[level].lateBytes > keptBytes
        guard hasManyLateMessages || eviction[level].doneAt != lastSequence else { return false }
        let lastKeptSequence = lastSequenceToKeep(in: level, keptBytes: keptBytes)
        spill(level, behind: lastKeptSequence, &budget)
        let hasEvictedAll = evict(level, behind: lastKeptSequence, &budget)
        // Once everything possible has been evicted, there is nothing to do until a message arrives.
        if hasEvictedAll { eviction[level].doneAt = lastSequence }
        guard budget > 0 else { return true }
        if hasManyLateMessages {
            // Start again at the head, now that enough late messages have accumulated. If eviction restarted for every
            // late message, it would never reach the newest messages.
            let progress = eviction[level]
            eviction[level] = EvictionProgress(readyEvictedUpTo: max(progress.readyEvictedUpTo, progress.evictedUpTo))
        }
        return false
    }

    /// The sequence of the last message at the head of a level that stays in memory.
    private func lastSequenceToKeep(in level: Int, keptBytes: Int) -> UInt64 {
        var count = 0
        var bytes = 0
        var lastKeptSequence = sequence(ofArrival: 0, in: level)
        func keepIfRoom(_ entry: QueueEntry) -> Bool {
            guard count < Limits.keptWarm / levels.count, bytes < keptBytes, self.level(of: entry) == level else {
                return false
            }
            count += 1
            bytes += Int(entry.bodyBytes) + MessageRecord.memoryBytes + Limits.fetchedOverhead
            lastKeptSequence = entry.sequence
            return true
        }
        let keptAllSorted = sorted.visit(after: lastKeptSequence, keepIfRoom)
        if keptAllSorted {
            var place = 0
            while place < ready.count, keepIfRoom(ready[place]) { place += 1 }
        }
        return lastKeptSequence
    }

    /// Notes that a message was inserted into `sorted`, so that it is checked for eviction even if later messages
    /// already were.
    func noteLate(_ entry: QueueEntry) {
        guard !entry.isCold else { return }
        let level = level(of: entry)
        let checkedUpTo = max(eviction[level].spilledUpTo, eviction[level].readyEvictedUpTo)
        if entry.sequence <= checkedUpTo {
            eviction[level].lateBytes += Int(entry.bodyBytes) + MessageRecord.memoryBytes + Limits.fetchedOverhead
        } else {
            // Eviction has not passed this position yet, so its next run will find the message.
            eviction[level].doneAt = nil
        }
    }

    /// Writes messages to the journal that are not there yet, so that they can be evicted later.
    private func spill(_ level: Int, behind lastKeptSequence: UInt64, _ budget: inout Int) {
        _ = replace(in: level, after: max(lastKeptSequence, eviction[level].spilledUpTo)) { entry in
            // Let the disk catch up first.
            guard budget > 0, !node.store.isBusy,
                let journaledEntry = entry.isJournaled ? entry : node.store.spill(entry, of: queue)
            else { return nil }
            budget -= 1
            eviction[level].spilledUpTo = entry.sequence
            return journaledEntry
        }
    }

    /// Evicts the messages of a level that follow `lastKeptSequence`. Returns whether no message is left to be
    /// evicted.
    private func evict(_ level: Int, behind lastKeptSequence: UInt64, _ budget: inout Int) -> Bool {
        replace(in: level, after: max(lastKeptSequence, eviction[level].evictedUpTo)) { entry in
            guard budget > 0, entry.sequence <= eviction[level].spilledUpTo,
                let evictedEntry = entry.isCold ? entry : node.store.eviction.evicted(entry)
            else { return nil }
            budget -= 1
            if evictedEntry.isCold, !entry.isCold { coldReady += 1 }
            eviction[level].evictedUpTo = entry.sequence
            return evictedEntry
        }
    }

    /// Replaces the ready messages of a level that follow `sequence` with the results of `change`, in order. Stops when
    /// `change` returns nil. Returns whether it reached the end.
    private func replace(in level: Int, after sequence: UInt64, _ change: (QueueEntry) -> QueueEntry?) -> Bool {
        var isInLevel = true
        let replacedAllSorted = sorted.replace(after: sequence) { entry in
            isInLevel = self.level(of: entry) == level
            return isInLevel ? change(entry) : nil
        }
        // Stopping at the first message of the next level counts as reaching the end.
        guard replacedAllSorted else { return !isInLevel }
        var place = ready.firstPlace(from: max(sequence, eviction[level].readyEvictedUpTo) + 1) { $0.sequence }
        while place < ready.count {
            guard let changedEntry = change(ready[place]) else { return false }
            ready[place] = changedEntry
            place += 1
        }
        return true
    }
}
