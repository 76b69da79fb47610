internal import Journal

/// Messages that leave a queue, or come back to it.
extension Node {
    /// Removes all ready messages: the queue is empty at once, the memory is freed in slices.
    func discardReady(of queue: ClassicQueue) {
        if !queue.isDeleted {
            queue.mirrors?.purged(queue.readyRanges) { queue.readyCount(through: $0) }
            journalPurge(of: queue)
        }
        if queue.isDeleted { queue.dropDying() }
        let remains = queue.takeAllReady()
        if remains.count > 0 { later(.release(Remains(remains))) }
    }

    /// Settles a delivery: the message is requeued, dead-lettered or removed.
    func settle(_ entry: QueueEntry, of queue: ClassicQueue, _ settlement: Settlement) {
        if entry.isRelayed || queue.isForeign(entry) {
            // The message is not among this node's present contents: only the reference to it is released.
            queue.foreignUnacked -= 1
            forget(entry)
        } else {
            queue.unackedCount -= 1
            queue.unackedBytes -= Int(entry.bodyBytes)
            switch settlement {
            case .requeue where !queue.isDeleted: queue.requeue(entry)
            case .discard: reject(entry, of: queue)
            case .ack: acknowledge(entry, of: queue)
            // The queue is deleted.
            case .requeue: drop(entry, of: queue)
            }
        }
        letGo(of: queue)
    }
}
