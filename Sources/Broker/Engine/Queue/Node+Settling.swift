internal import WarrenJournal

/// Messages that leave a queue, or come back to it.
extension Node {
    /// Removes an acknowledged message. If no other queue has it and it is not on disk yet, the publish is confirmed at
    /// once, because a crash can no longer lose anything (RabbitMQ, "Publisher Confirms": "when it is delivered and
    /// acknowledged"). During a commit the publisher waits for the disk, because a crash may undo the commit and
    /// everything that it has published.
    @inline(__always)
    func acknowledge(_ entry: QueueEntry, of queue: Queue) {
        guard mayConfirmEarly else { return drop(entry, of: queue) }
        // A cold message is on disk already, so it needs no early confirm.
        let isLastReferenceInMemory = !entry.isCold && store.memory.references(to: entry.record) == 1
        if isLastReferenceInMemory { confirmEarly(store.memory.bytes(of: entry.record)) }
        removeForGood(entry, of: queue)
    }

    /// Whether an ack may confirm a publish that is not on disk yet. It may not during a commit; see `acknowledge`.
    private var mayConfirmEarly: Bool {
        #if PLANTED_FAULTS
            if plantedFault == .confirmInCommit { return true }
        #endif
        return committing == nil
    }

    /// Removes a message from a queue without confirming its publish early, so the confirm waits for the disk.
    @inline(__always)
    func drop(_ entry: QueueEntry, of queue: Queue) {
        // Clear the record's publish number, so that an ack in another queue cannot confirm the publish early either.
        if !entry.isCold { MessageRecord.setPublish(0, by: 0, of: store.memory.bytes(of: entry.record)) }
        removeForGood(entry, of: queue)
    }

    /// Frees a message, and tells the queue's mirrors to remove it too unless another node delivered it.
    @inline(__always)
    private func removeForGood(_ entry: QueueEntry, of queue: Queue) {
        if let leader = queue.mirrorLeader, !entry.isRelayed { leader.ended(entry) }
        store.end(entry, of: queue)
    }

    /// Records that a message was delivered. The mirrors need to know this, and a clean shutdown writes it to the
    /// journal.
    @inline(__always)
    func noteDelivered(_ entry: QueueEntry, of queue: Queue) {
        guard let classic = queue.stored else { return }
        if let leader = classic.mirrorLeader { leader.delivered(upTo: entry.arrival) }
        classic.deliveredUpTo = max(classic.deliveredUpTo, entry.arrival)
    }

    /// Settles a delivery: the message is requeued, dead-lettered or removed. A deleted queue is released once nothing
    /// refers to it any more.
    func settle(_ entry: QueueEntry, of queue: Queue, _ settlement: Settlement) {
        if entry.isRelayed || queue.isStale(entry) {
            // The message is not in this node's current copy of the queue, so only the reference to it is released.
            // `relayedUnacked` counts stale deliveries too.
            queue.relayedUnacked -= 1
            store.forget(entry)
        } else {
            queue.unackedCount -= 1
            queue.unackedBytes -= Int(entry.bodyBytes)
            queue.unackedPersistentBytes -= entry.persistentBytes
            switch settlement {
            case .requeue where !queue.isDeleted: queue.requeue(entry)
            case .discard: reject(entry, of: queue)
            case .ack: acknowledge(entry, of: queue)
            // The queue has been deleted, so the message cannot be requeued.
            case .requeue: drop(entry, of: queue)
            }
        }
        topology.releaseIfUnreferenced(queue)
    }
}
