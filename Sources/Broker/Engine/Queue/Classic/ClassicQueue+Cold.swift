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
    /// The queue's `lastSequence` when eviction last ran to completion. Eviction has nothing to do until that changes.
    var doneAt: UInt64?
    /// The bytes of late messages: those that were requeued, or reached a mirror, after eviction had passed their
    /// position. Once there are enough of them, `spilledUpTo` and `evictedUpTo` are reset to the head.
    var lateBytes = 0
    /// When eviction restarts at the head, it skips the messages in `ClassicQueue.ready` up to this sequence. It has
    /// evicted them already, and late messages are never in that list.
    var readyEvictedUpTo: UInt64 = 0
}

/// A backlog that does not fit into memory: the middle of the queue is only in the journal.
///
/// Messages near the head stay in memory. Later ones are evicted from memory, oldest first, once they are on disk. They
/// are read back in runs ahead of the consumers, each run twice as long as the one before while consumers keep taking.
/// While a queue reads back its head, the other queues keep working.
extension ClassicQueue {
    // MARK: Reading back

    /// Returns false if the first message cannot be used yet, because it is only on disk or the disk has failed. Starts
    /// to read that message if necessary, and reads ahead so that consumers need not wait for the following ones.
    @inline(never)
    func ensureHeadIsLoaded() -> Bool {
        guard let head = firstEntry else { return true }
        guard node.store.failure == nil else { return false }
        if head.isCold {
            if !reading.isUnderWay { fetch(from: head.sequence) }
            // Check again, because the read may have completed synchronously.
            return firstEntry?.isCold == false
        }
        reading.messagesUntilCheck -= 1
        if isReadAheadDue(head: head), !reading.isUnderWay {
            let firstUncheckedSequence = max(head.sequence, reading.checkedUpTo + 1)
            fetch(from: firstUncheckedSequence)
        }
        return true
    }

    /// Whether it is time for the next disk read, because consumers have used up at least half of the messages that the
    /// previous read covered.
    private func isReadAheadDue(head: QueueEntry) -> Bool {
        // While messages come from `sorted`, whose sequences may have gaps, rely on a countdown instead of comparing
        // sequences.
        guard sorted.isEmpty else { return reading.messagesUntilCheck < 0 }
        let halfRun = UInt64(reading.runLength / 2)
        return reading.checkedUpTo < head.sequence + halfRun
    }

    /// Reads the next group of cold messages from disk into memory: first those in `sorted`, then those in `ready` from
    /// `sequence` on.
    private func fetch(from sequence: UInt64) {
        let (coldEntries, bytes) = collectColdRun(from: sequence)
        // Plan the next read for when consumers have taken half of this run. The run is shorter than `runLength` if it
        // reached the byte limit.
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

    /// Returns the cold messages that the next disk read should load, and the total size of their bodies. Searches
    /// `sorted` first, and then `ready` from `sequence` on. Records in `reading.checkedUpTo` how far it has searched.
    private func collectColdRun(from sequence: UInt64) -> (entries: [QueueEntry], bytes: Int) {
        var coldEntries: [QueueEntry] = []
        var bytes = 0
        /// Adds a message to the run if it is cold. Returns false if the run is already full.
        func collectIfRoom(_ entry: QueueEntry) -> Bool {
            guard coldEntries.count < reading.runLength, bytes < Limits.maxColdReadBytes else { return false }
            if entry.isCold {
                coldEntries.append(entry)
                bytes += Int(entry.bodyBytes)
            }
            return true
        }
        let visitedAllSorted = sorted.visit(limit: reading.runLength, collectIfRoom)
        if visitedAllSorted {
            var index = ready.firstPlace(from: sequence) { $0.sequence }
            // Limit the search, because there may be very many messages that are in memory already.
            let maxSearchedMessages = 2 * reading.runLength
            let end = min(ready.count, index + maxSearchedMessages)
            while index < end, collectIfRoom(ready[index]) { index += 1 }
            if index > 0 { reading.checkedUpTo = max(reading.checkedUpTo, ready[index - 1].sequence) }
        }
        return (coldEntries, bytes)
    }

    /// Reads the records of cold messages from the journal. `completed` is called even if the queue is deleted
    /// meanwhile.
    func fetch(_ entries: [QueueEntry], completed: @escaping (JournalFetch) -> Void) {
        let pieces = entries.map {
            JournalFetch.Piece(at: $0.location, expectedBytes: Int($0.bodyBytes) + Limits.fetchedOverhead)
        }
        // The `queue` property is unowned, so hold a strong reference until the read has completed.
        let queue: Queue = queue
        node.store.fetch(pieces) { fetch, _ in withExtendedLifetime(queue) { completed(fetch) } }
    }

    /// Replaces a cold entry with its message, which is the record at `index` in `fetch`. Does nothing if the message
    /// has left the queue, been loaded or been moved in the journal since the read began.
    func warm(_ requestedEntry: QueueEntry, from fetch: JournalFetch, _ index: Int) {
        guard !queue.isDeleted else { return }
        let isReplaced = update(requestedEntry.sequence) { [self] entry in
            guard entry.isCold, entry.location == requestedEntry.location else { return nil }
            return warmed(entry, from: fetch, index)
        }
        if isReplaced { coldReady -= 1 }
    }

    /// Copies a cold message, the record at `index` in `fetch`, into memory and returns its new entry. If the read
    /// failed or found a different record, reports a failure of the store and returns nil.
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

    /// Copies a cold message, the record at `index` in `fetch`, into memory and returns its new entry. Returns nil if
    /// that record is not this message. Throws if the read failed.
    func entryIfFound(
        _ entry: QueueEntry, in fetch: JournalFetch, _ index: Int
    ) throws(StorageError) -> QueueEntry? {
        let name = MessageName(queue: queue.id, sequence: entry.sequence)
        let record = try fetch.withRecord(index) { journalRecord -> RecordPosition? in
            // Make sure that the record at this location really belongs to this message. A chunked record belongs to
            // another one, because a message with a chunked body keeps its record in memory and is never cold.
            guard let publish = PublishRecord(journalRecord), publish.names(name), !publish.shape.isChunked else {
                return nil
            }
            return node.store.allocate(readBack: publish, at: entry.location)
        }
        guard let record else { return nil }
        return entry.warmed(at: record)
    }

    /// Resumes the dead-lettering and the deliveries that waited for messages to be read from disk.
    private func resumeAfterFetch() {
        // The whole backlog is in memory, so the next backlog starts with a short read again.
        if coldReady == 0 { reading.runLength = Limits.fetchedFirst }
        let mayHaveDeadLetters = queue.deadLetters != nil || !rejected.isEmpty
        if mayHaveDeadLetters, !queue.isDeleted { resumeDeadLettering() }
        resumeDeliveries()
    }

    /// Resumes deliveries, and the requests that waited for the first message.
    func resumeDeliveries() {
        if !isScheduled { schedule() }
        queue.retryPostponed()
    }

    // MARK: Eviction

    /// The estimated memory that a message takes in addition to its body.
    private static var estimatedBytesBesideBody: Int { MessageRecord.memoryBytes + Limits.fetchedOverhead }

    /// Frees the memory of ready messages, except for `keptBytes` at the head, writing them to the journal first if
    /// necessary. Each message examined reduces `budget` by one. Returns true if the budget ran out.
    func evict(keeping keptBytes: Int, budget: inout Int) -> Bool {
        guard !queue.isDeleted, readyCount > 0 else { return false }
        // Keep the first messages of every priority level in memory, because any level may be delivered from next. The
        // levels share `keptBytes` equally.
        for level in levels {
            let mayHaveMore = evict(level, keeping: keptBytes / levels.count, &budget)
            if mayHaveMore { return true }
        }
        return false
    }

    /// Writes the messages of one priority level to the journal and evicts them, except for `keptBytes` at its head.
    /// Returns true if the budget ran out. See `EvictionProgress.lateBytes` for what makes a message late.
    private func evict(_ level: Int, keeping keptBytes: Int, _ budget: inout Int) -> Bool {
        let hasManyLateMessages = eviction[level].lateBytes > keptBytes
        // There is nothing to do unless messages have arrived since the last complete run, or many are late.
        guard hasManyLateMessages || eviction[level].doneAt != lastSequence else { return false }
        let lastKeptSequence = lastSequenceToKeep(in: level, keptBytes: keptBytes)
        spill(level, behind: lastKeptSequence, &budget)
        let hasEvictedAll = evict(level, behind: lastKeptSequence, &budget)
        if hasEvictedAll { eviction[level].doneAt = lastSequence }
        guard budget > 0 else { return true }
        if hasManyLateMessages {
            // Start again at the head, now that enough late messages have accumulated. If eviction restarted for every
            // late message, it would never reach the newest messages.
            let progress = eviction[level]
            let furthestEvictedSequence = max(progress.readyEvictedUpTo, progress.evictedUpTo)
            eviction[level] = EvictionProgress(readyEvictedUpTo: furthestEvictedSequence)
        }
        return false
    }

    /// The sequence of the last message that stays in memory at the head of a priority level. Messages stay until they
    /// fill `keptBytes`, or reach the level's share of `Limits.keptWarm` messages.
    private func lastSequenceToKeep(in level: Int, keptBytes: Int) -> UInt64 {
        var count = 0
        var bytes = 0
        // Start just before the level's first message.
        var lastKeptSequence = sequence(ofArrival: 0, in: level)
        func keepIfRoom(_ entry: QueueEntry) -> Bool {
            let hasRoom = count < Limits.keptWarm / levels.count && bytes < keptBytes
            guard hasRoom, self.level(of: entry) == level else { return false }
            count += 1
            bytes += Int(entry.bodyBytes) + Self.estimatedBytesBesideBody
            lastKeptSequence = entry.sequence
            return true
        }
        let keptAllSorted = sorted.visit(after: lastKeptSequence, keepIfRoom)
        if keptAllSorted {
            var index = 0
            while index < ready.count, keepIfRoom(ready[index]) { index += 1 }
        }
        return lastKeptSequence
    }

    /// Called when a message is inserted into `sorted`, possibly at a position that eviction has already passed. Makes
    /// sure that eviction returns to it; see `EvictionProgress.lateBytes`.
    func revisitForEviction(_ entry: QueueEntry) {
        guard !entry.isCold else { return }
        let level = level(of: entry)
        let checkedUpTo = max(eviction[level].spilledUpTo, eviction[level].readyEvictedUpTo)
        let hasEvictionPassed = entry.sequence <= checkedUpTo
        if hasEvictionPassed {
            eviction[level].lateBytes += Int(entry.bodyBytes) + Self.estimatedBytesBesideBody
        } else {
            // Make eviction run again. It has not passed this position yet, so it will find the message.
            eviction[level].doneAt = nil
        }
    }

    /// Writes the messages of a level that follow `lastKeptSequence` to the journal, unless they are there already, so
    /// that they can be evicted later. Continues where the last call stopped.
    private func spill(_ level: Int, behind lastKeptSequence: UInt64, _ budget: inout Int) {
        _ = replaceReady(in: level, after: max(lastKeptSequence, eviction[level].spilledUpTo)) { entry in
            // Stop at this message if the budget is used up, or if the disk cannot take it now.
            guard budget > 0, !node.store.isBusy else { return nil }
            let journaledEntry = entry.isJournaled ? entry : node.store.spill(entry, of: queue)
            guard let journaledEntry else { return nil }
            budget -= 1
            eviction[level].spilledUpTo = entry.sequence
            return journaledEntry
        }
    }

    /// Frees the memory of the messages of a level that follow `lastKeptSequence`. Continues where the last call
    /// stopped, and returns whether it reached the end of the level.
    private func evict(_ level: Int, behind lastKeptSequence: UInt64, _ budget: inout Int) -> Bool {
        replaceReady(in: level, after: max(lastKeptSequence, eviction[level].evictedUpTo)) { entry in
            // Stop at this message if the budget is used up, or if the message has not reached the disk yet.
            guard budget > 0, entry.sequence <= eviction[level].spilledUpTo else { return nil }
            let evictedEntry = entry.isCold ? entry : node.store.eviction.evicted(entry)
            guard let evictedEntry else { return nil }
            budget -= 1
            if evictedEntry.isCold, !entry.isCold { coldReady += 1 }
            eviction[level].evictedUpTo = entry.sequence
            return evictedEntry
        }
    }

    /// Replaces the ready messages of a level that follow `sequence` with the results of `change`, in order. Stops when
    /// `change` returns nil. Returns whether it reached the end.
    private func replaceReady(in level: Int, after sequence: UInt64, _ change: (QueueEntry) -> QueueEntry?) -> Bool {
        var isInLevel = true
        let replacedAllSorted = sorted.replace(after: sequence) { entry in
            isInLevel = self.level(of: entry) == level
            return isInLevel ? change(entry) : nil
        }
        // Stopping at the first message of the next level counts as reaching the end.
        guard replacedAllSorted else { return !isInLevel }
        // Only a queue without priorities uses `ready`, so its messages need no check of their level. Skip the part
        // that an earlier run has already evicted.
        let lastSkippedSequence = max(sequence, eviction[level].readyEvictedUpTo)
        var index = ready.firstPlace(from: lastSkippedSequence + 1) { $0.sequence }
        while index < ready.count {
            guard let changedEntry = change(ready[index]) else { return false }
            ready[index] = changedEntry
            index += 1
        }
        return true
    }
}
