internal import WarrenJournal

/// Limits the memory that messages use. While `MessageStore.isEvicting` is true, messages that are on disk are removed
/// from memory, and are then called cold. `ClassicQueue+Cold.swift` chooses these messages and loads them again when
/// they are needed.
final class Eviction {
    /// Unowned: the store outlives its parts.
    private unowned(unsafe) let store: MessageStore
    /// The index in `Topology.queues.slots` of the queue to evict messages from next.
    private var nextQueue = 0
    /// Whether a pass over the unacknowledged deliveries is under way.
    private var isEvictingUnacked = false
    /// The period in which a pass over the unacknowledged deliveries was last due. A period lasts
    /// `Limits.evictionWindows` memory checks.
    private var lastPeriod: UInt64 = 0

    init(_ store: MessageStore) { self.store = store }

    /// Evicts a limited number of messages: first those that wait in outboxes, then ready ones, with the queues taking
    /// turns. Returns whether there is more to do.
    func evictSome() -> Bool {
        let node: Node = store.node
        var budget = node.sliceLimit(Limits.evictedPerTick)
        let outboxesHaveMore = node.rollForward.evict(&budget)
        let queues = node.topology.queues.slots
        guard !queues.isEmpty else { return outboxesHaveMore }
        // Each queue keeps its first messages in memory. Together they may use at most half of the eviction threshold.
        let evictionThreshold = node.configuration.warmBytesInForce
        let warmBytesPerQueue = min(Limits.keptWarmBytes, evictionThreshold / 2 / queues.count)
        for _ in 0..<min(Limits.evictingQueuesPerTick, queues.count) {
            if nextQueue >= queues.count { nextQueue = 0 }
            let queueHasMore = queues[nextQueue]?.stored?.evict(keeping: warmBytesPerQueue, budget: &budget) ?? false
            if queueHasMore { return true }
            nextQueue += 1
        }
        return outboxesHaveMore
    }

    /// Evicts unacknowledged messages over several ticks, once every `Limits.evictionWindows` memory checks. `number`
    /// counts those checks. This is needed because many messages reach the disk only after their delivery, and so
    /// cannot be evicted when they are sent.
    func evictUnacked(inMemoryCheck number: UInt64) {
        // Compare periods instead of testing for an exact multiple, because the caller skips a check while it counts
        // very many queues.
        let checksPerPeriod = Limits.evictionWindows
        let period = number / checksPerPeriod
        guard period > lastPeriod else { return }
        lastPeriod = period
        // Skip the pass during a commit, which may be reading some of these messages back from disk.
        guard store.isEvicting, !isEvictingUnacked, store.openCommits == 0 else { return }
        isEvictingUnacked = true
        store.node.visitUnacked(
            { [self] _, entry, _, _, _ in
                guard entry.isJournaled, !entry.isCold else { return nil }
                // The delivery's entry is replaced only if its message has really left memory.
                guard let newEntry = evicted(entry), newEntry.isCold else { return nil }
                return newEntry
            },
            finished: { [self] _ in isEvictingUnacked = false })
    }

    /// Frees the memory of a message that is on disk, and returns its cold entry. Returns the same entry if the message
    /// must stay in memory, and nil if the disk does not have it yet.
    func evicted(_ entry: QueueEntry) -> QueueEntry? {
        let location = MessageRecord.location(of: store.memory.bytes(of: entry.record))
        // A message that is not in the journal stays in memory.
        guard location != .none else { return entry }
        guard location < store.journal.readable else { return nil }
        if entry.isChunked {
            // Only the chunks of a large body are evicted. Its record stays, because it holds their locations.
            store.bodies.evictChunks(of: entry.record)
            return entry
        }
        // Compaction may have copied the message for other queues only. `location` is then not valid for this entry, so
        // the message stays in memory.
        guard entry.isJournaled(in: location.segment) else { return entry }
        store.release(entry.record)
        return entry.evicted(at: location)
    }
}

extension MessageStore {
    /// Returns the entry to keep for an unacknowledged delivery. If memory is short and the message is on disk, the
    /// message is evicted from memory first.
    @inline(__always)
    func entryToHold(_ entry: QueueEntry) -> QueueEntry {
        // A large body is not evicted here, because its chunks have yet to be sent.
        guard isEvicting, entry.isJournaled, !entry.isChunked else { return entry }
        return eviction.evicted(entry) ?? entry
    }
}

extension NodeConfiguration {
    /// The eviction threshold in bytes. While messages take more memory than this, those that are on disk are evicted.
    var warmBytesInForce: Int { warmBytes ?? memoryLimit / Limits.warmPart }
}
