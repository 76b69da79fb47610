/// The commands that transactions send to a quorum queue.
extension QuorumQueue {
    /// Adds one command. `CommitWaiter.partEnded` tells the waiter when it has been applied.
    func enqueue(for waiter: any CommitWaiter, _ write: (inout QuorumBatch) -> Void) {
        flushSettlements()
        commits.append((command(write), waiter))
    }

    /// Asks the queue to keep deliveries of a consumer for a transaction; `Preparation.answered` follows.
    func prepare(
        _ number: UInt64, _ consumer: UInt64, _ ranges: [ClosedRange<UInt64>], for preparation: Preparation
    ) {
        addRequest(QuorumRequest(kind: .prepare(preparation), origin: .node)) { $0.prepare(number, consumer, ranges) }
    }
}
