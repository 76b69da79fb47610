internal import WarrenJournal

/// Work that would take too long for one tick. It is done in limited steps, called slices, so that clients are served
/// in between.
enum SliceTask {
    /// Frees the messages that a purge or a deletion removed.
    case release(PendingRelease)
    /// Requeues the deliveries of a channel that has ended.
    case giveBack(Returning)
    /// Continues an ack or nack with `multiple` that covers very many deliveries.
    case settle(ChannelReference)
    /// Commits or rolls back a transaction.
    case endTransaction(TransactionEnd)
    /// Any other work. The closure does one slice, and returns whether the work is finished.
    case control((Node) -> Bool)

    /// An estimate of how many entries the task handles next, which is charged to the tick's budget. For a task that
    /// needs several ticks, it may exceed what one step handles.
    var sliceSize: Int {
        switch self {
        case .release(let removed): removed.count
        case .giveBack(let returning): returning.count
        case .settle, .endTransaction: Limits.sliceEntries
        // These tasks choose their own slice size, which is usually small.
        case .control: Limits.sliceEntries / 8
        }
    }
}

/// Messages that a purge or a deletion removed from their queue, and that have not been freed yet.
final class PendingRelease {
    private var removed: RemovedEntries

    init(_ removed: consuming RemovedEntries) { self.removed = removed }

    var count: Int { removed.count }

    /// Frees a limited number of the messages, and returns whether all have been freed.
    func releaseSome(in node: Node) -> Bool {
        var budget = node.sliceLimit(Limits.sliceEntries)
        while budget > 0, !removed.ready.isEmpty {
            node.store.forget(removed.ready.first)
            removed.ready.removeFirst()
            budget -= 1
        }
        while budget > 0, let entry = removed.sorted.popFirst() {
            node.store.forget(entry)
            budget -= 1
        }
        return removed.count == 0
    }
}

/// Deliveries that are being requeued because their channel ended. If the client had already acked or rejected a
/// delivery, that decision is carried out instead.
final class Returning {
    private var unacked: Unacked
    /// The channel's consumers. They are kept alive here, because the deliveries refer to them without retaining them.
    private let consumers: [Consumer]
    /// Whether to skip deliveries of a transaction that is being committed.
    private let exceptPending: Bool

    init(_ unacked: consuming Unacked, _ consumers: [Consumer], exceptPending: Bool) {
        self.unacked = unacked
        self.consumers = consumers
        self.exceptPending = exceptPending
    }

    var count: Int { unacked.count }

    /// Whether the client had already acked or rejected any of the remaining deliveries. An ack or nack with `multiple`
    /// covers all delivery tags up to a limit, so it is enough to check the oldest delivery.
    var hasDecided: Bool {
        guard let decided = unacked.decided, let oldest = unacked.oldest else { return false }
        return oldest.tag <= decided.upTo
    }

    /// Requeues or settles a limited number of the deliveries, and returns whether none is left.
    func continueReturning(in node: Node) -> Bool {
        for _ in 0..<node.sliceLimit(Limits.sliceEntries) {
            guard let delivery = unacked.popFirst() else { return true }
            // The transaction that is being committed settles its own deliveries.
            if exceptPending, delivery.state == .pending { continue }
            // An ack or nack with `multiple` that the channel had not finished takes precedence over requeueing.
            var settlement = Settlement.requeue
            if let decided = unacked.decided, delivery.tag <= decided.upTo { settlement = decided.settlement }
            node.settle(delivery.entry, of: delivery.queue.takeUnretainedValue(), settlement)
        }
        return unacked.count == 0
    }
}
