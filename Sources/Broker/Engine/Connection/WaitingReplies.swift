internal import WarrenJournal

/// Bounds the memory of the direct replies that wait on a node.
///
/// Replies are never paged to disk, so clients that do not read theirs would end up blocking all publishers. When
/// replies exceed their share of the memory limit (`Limits.repliesPart`), the node drops replies, starting with the
/// client that has been behind the longest.
final class WaitingReplies {
    /// Unowned: the node outlives everything it owns.
    private unowned(unsafe) let node: Node
    /// For each reply queue's id, when its current backlog began: the last time that a reply arrived in the empty
    /// queue.
    private var backlogStarts: [UInt64: Instant] = [:]
    /// An upper bound on the replies' memory: the last exact count plus everything that has arrived since.
    private var estimatedBytes = 0
    /// Whether a task that runs `dropExcessReplies` is scheduled.
    private var isDropping = false

    init(node: Node) { self.node = node }

    private var maxBytes: Int { node.configuration.memoryLimit / Limits.repliesPart }

    /// The non-empty reply queues, starting with the queue whose client has been behind the longest.
    var queues: [Queue] {
        // order-free: the result is sorted below.
        let backlogs = backlogStarts.filter { queueID, _ in
            guard let queue = node.queue(id: queueID) else { return false }
            return queue.readyCount > 0
        }
        // Sort by the time since which the queue has had a backlog, and then by the queue's id.
        let oldestFirst = backlogs.sorted { ($0.value, $0.key) < ($1.value, $1.key) }
        return oldestFirst.compactMap { queueID, _ in node.queue(id: queueID) }
    }

    /// Appends a reply to a queue on this node, and retains the reply's record. If the replies may now use too much
    /// memory, this schedules a task that drops some.
    func append(_ record: RecordPosition, to queue: Queue) {
        // Store the reply's whole size as the entry's `bodyBytes`, because a reply may have large properties and no
        // body.
        let shape = node.store.shape(of: record)
        let bytes = shape.bodyOffset + shape.bodyBytes + MemoryLayout<QueueEntry>.stride
        if queue.readyCount == 0 { backlogStarts[queue.id] = node.now }
        node.store.memory.retain(record)
        queue.enqueue(record, bodyBytes: UInt32(clamping: bytes), flags: 0, expiry: QueueEntry.never)
        estimatedBytes += bytes
        guard estimatedBytes > maxBytes, !isDropping else { return }
        isDropping = true
        node.scheduleTask(.control { [self] _ in dropExcessReplies() })
    }

    func forget(_ queue: Queue) { backlogStarts[queue.id] = nil }

    /// Drops a limited number of replies, and returns whether enough have been dropped. The target is an eighth below
    /// the limit, so that the replies need not be counted again soon.
    private func dropExcessReplies() -> Bool {
        let replyQueues = queues.compactMap(\.classic)
        var budget = Limits.sliceEntries
        // Deliver before dropping, so that a client that is reading gets its reply, however large it is.
        for replyQueue in replyQueues where budget > 0 { replyQueue.deliverWaiting(budget: &budget) }
        estimatedBytes = replyQueues.reduce(0) { $0 + $1.readyBytes }
        let targetBytes = maxBytes - maxBytes / 8
        budget = Limits.sliceEntries
        for replyQueue in replyQueues {
            while estimatedBytes > targetBytes, budget > 0, let entry = replyQueue.removeFirst() {
                estimatedBytes -= Int(entry.bodyBytes)
                budget -= 1
                node.statistics.messages.dropUnroutable &+= 1
                node.drop(entry, of: replyQueue.queue)
            }
        }
        isDropping = estimatedBytes > targetBytes
        return !isDropping
    }
}
