/// The commands that transactions send to a quorum queue.
extension QuorumQueue {
    /// Lets `write` add a transaction's command to the open batch. Calls `partEnded` on `waiter` once the leader has
    /// applied that command.
    func enqueue(for waiter: any CommitWaiter, _ write: (inout QuorumBatch) -> Void) {
        flushSettlements()
        commits.append((command(write), waiter))
    }

    /// Asks the queue to keep the deliveries in `ranges` of a consumer for the transaction with this `number`. The
    /// result comes later, through `Preparation.answered`.
    func prepare(
        _ number: UInt64, _ consumer: UInt64, _ ranges: [ClosedRange<UInt64>], for preparation: Preparation
    ) {
        addRequest(QuorumRequest(kind: .prepare(preparation), origin: .node)) { $0.prepare(number, consumer, ranges) }
    }
}
