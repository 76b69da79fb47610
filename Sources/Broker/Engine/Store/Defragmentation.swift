internal import WarrenJournal

/// Relocates messages to regain memory. Memory is freed in whole segments, so a single remaining message can pin a MiB,
/// and a queue with a few hundred dead letters could fill the memory. When too much is wasted like that, the remaining
/// messages are copied into common segments.
final class Defragmentation {
    /// The publisher, and the publish number, in a record for which no confirm waits.
    private static let noPublisher: UInt64 = 0
    private static let noPublish: UInt64 = 0

    /// Unowned: the store outlives its parts.
    private unowned(unsafe) let store: MessageStore
    private var isRunning = false
    /// Whether the present pass has relocated a message.
    private var hasRelocated = false
    /// Wasted bytes that the last pass could not free.
    private var immovableBytes = 0

    init(_ store: MessageStore) { self.store = store }

    /// Begins a pass over all ready and unacknowledged messages if the wasted memory exceeds both the memory that
    /// messages use and the configured allowance.
    func beginIfWorthIt() {
        guard !isRunning else { return }
        let liveBytes = store.memory.liveBytes
        let wastedBytes = store.memory.occupiedBytes - liveBytes
        // Some of the bytes that the last pass could not free may have been freed since.
        immovableBytes = min(immovableBytes, wastedBytes)
        let allowedBytes =
            store.node.configuration.maxIdleBytes ?? store.node.configuration.memoryLimit / Limits.idlePart
        guard wastedBytes - immovableBytes > max(liveBytes, allowedBytes) else { return }
        isRunning = true
        hasRelocated = false
        relocateReadyMessages()
    }

    /// Visits all queues, a limited number of messages per tick, and then goes on with the unacknowledged messages.
    private func relocateReadyMessages() {
        let replyQueues: [Queue?] = store.node.waitingReplies.queues
        let declaredQueues = store.node.topology.queues.slots
        // The queues that are still to be visited. The slot of a deleted queue is nil.
        var queues = [declaredQueues, replyQueues].joined()[...]
        var cursor = DefragmentationCursor()
        // The task runs once in each tick, until it returns true.
        store.node.scheduleTask(
            .control { [self] node in
                var budget = node.sliceLimit(Limits.sliceEntries)
                while let next = queues.first, budget > 0 {
                    budget -= 1
                    if let queue = next, !queue.isDeleted, let stored = queue.stored {
                        let isQueueDone = stored.relocate(from: &cursor, budget: &budget)
                        guard isQueueDone else { return false }
                    }
                    cursor = DefragmentationCursor()
                    queues.removeFirst()
                }
                guard queues.isEmpty else { return false }
                relocateUnackedAndFinish(in: node)
                return true
            })
    }

    /// Relocates the messages of unacknowledged deliveries over several ticks, and then ends the pass.
    private func relocateUnackedAndFinish(in node: Node) {
        node.visitUnacked(
            { [self] _, entry, _, _, _ in relocated(entry) },
            finished: { [self] _ in
                isRunning = false
                // If nothing was relocated, defragmentation cannot free this memory, so later checks ignore it.
                let stillWastedBytes = store.memory.occupiedBytes - store.memory.liveBytes
                immovableBytes = hasRelocated ? 0 : stillWastedBytes
            })
    }

    /// Copies an entry's message, and the chunks of a large body, out of mostly unused memory segments. Returns the
    /// new entry, which refers to the copy; nil if the entry stays as it is.
    func relocated(_ entry: QueueEntry) -> QueueEntry? {
        // A cold message is only on disk, so it has no record in memory.
        guard !entry.isCold else { return nil }
        let oldBytes = store.memory.bytes(of: entry.record)
        let isShared = store.memory.references(to: entry.record) > 1
        guard MessageRecord.isChunked(oldBytes) else {
            guard store.memory.isWorthRelocating(entry.record) else { return nil }
            return isShared ? unshared(entry) : entry.warmed(at: relocate(entry.record))
        }
        // The chunks of a large body belong to one record, so a record that several queues share stays where it is.
        guard !isShared else { return nil }
        let shape = MessageRecord.shape(of: oldBytes)
        relocateChunks(of: oldBytes, shape)
        guard store.memory.isWorthRelocating(entry.record) else { return nil }
        let id = MessageRecord.bodyID(of: oldBytes, shape)
        let record = relocate(entry.record)
        // A journaled body has a non-zero id, and `store.bodies` must now map that id to the new record.
        if id != 0 { store.bodies[id] = record }
        return entry.warmed(at: record)
    }

    /// Relocates the chunks of a large body that lie in mostly unused memory segments, unless another record shares
    /// them.
    private func relocateChunks(of record: UnsafeMutableRawPointer, _ shape: MessageRecord.Shape) {
        for index in 0..<shape.chunkCount {
            var chunk = MessageRecord.chunk(index, of: record, shape)
            guard let memory = chunk.memory, store.memory.isWorthRelocating(memory),
                store.memory.references(to: memory) == 1
            else {
                continue
            }
            chunk.memory = relocate(memory)
            MessageRecord.setChunk(index, to: chunk, of: record, shape)
        }
    }

    /// Returns the entry with a record that no other queue shares, copying the record if necessary. Nil if the record
    /// cannot be copied yet.
    func unshared(_ entry: QueueEntry) -> QueueEntry? {
        guard store.memory.references(to: entry.record) > 1 else { return entry }
        let oldBytes = store.memory.bytes(of: entry.record)
        // Do not copy the record while its publisher waits for the disk. A publish is confirmed early once no queue
        // refers to its record any more, and a queue that holds a copy would go unnoticed.
        let hasPublisher = MessageRecord.publish(of: oldBytes).publisher != Self.noPublisher
        let isOnDisk = MessageRecord.location(of: oldBytes) < store.journal.readable
        if hasPublisher, !isOnDisk { return nil }
        let record = relocate(entry.record)
        // No confirm waits for the copy.
        MessageRecord.setPublish(Self.noPublish, by: Self.noPublisher, of: store.memory.bytes(of: record))
        return entry.warmed(at: record)
    }

    private func relocate(_ record: RecordPosition) -> RecordPosition {
        hasRelocated = true
        return store.memory.relocate(record)
    }
}

/// How far defragmentation has got in one classic queue: the sequence of the last message visited in
/// `ClassicQueue.sorted`, and of the last one visited in `ClassicQueue.ready`.
struct DefragmentationCursor {
    var sorted: UInt64 = 0
    var ready: UInt64 = 0
}

extension ClassicQueue {
    /// Relocates the messages after `cursor` and advances it. Each visited message costs one unit of `budget`. Returns
    /// true if budget is left, which means that all messages have been visited.
    func relocate(from cursor: inout DefragmentationCursor, budget: inout Int) -> Bool {
        // A queue keeps its messages in two collections, `sorted` and `ready`, which are visited in that order.
        // Collect the sequences first, because `sorted` cannot be changed while it is being visited.
        var visitedSequences: [UInt64] = []
        sorted.visit(after: cursor.sorted) { entry in
            guard budget > 0 else { return false }
            budget -= 1
            cursor.sorted = entry.sequence
            visitedSequences.append(entry.sequence)
            return true
        }
        for sequence in visitedSequences { _ = sorted.update(sequence, node.store.defragmentation.relocated) }
        var index = ready.firstPlace(from: cursor.ready + 1) { $0.sequence }
        while index < ready.count, budget > 0 {
            budget -= 1
            cursor.ready = ready[index].sequence
            if let relocated = node.store.defragmentation.relocated(ready[index]) { ready[index] = relocated }
            index += 1
        }
        return budget > 0
    }
}
