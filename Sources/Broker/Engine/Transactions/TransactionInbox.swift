internal import WarrenJournal

/// The transactions that another node has sent to this one. They come in the order of their numbers, so it is enough to
/// know the last one applied.
///
/// The number of that last transaction is stored as the sequence of the only message in an internal queue. That message
/// is written in the same commit as the transaction's local effects, so the journal keeps both or neither, through
/// crashes and compaction.
final class TransactionInbox {
    private let marks: ClassicQueue
    /// The commit that is under way. No other commit begins until it is durable.
    private var applying: TransactionEnd?
    private var waiting: [TransactionEnd] = []

    init(_ marks: ClassicQueue) { self.marks = marks }

    /// The number of the last transaction that has been applied.
    var mark: UInt64 { marks.lastSequence }

    /// Returns true if `end` may begin its commit now. If another commit is under way, this returns false, and `leave`
    /// schedules `end` again when its turn comes.
    func enter(_ end: TransactionEnd) -> Bool {
        guard applying == nil else {
            waiting.append(end)
            return false
        }
        applying = end
        return true
    }

    /// Records, as part of the commit, that transactions up to this one have been applied.
    func write(_ transaction: UInt64, in node: Node) {
        guard transaction > mark else { return }
        node.storeInternalMessage([], in: marks, as: transaction)
        // Only the newest mark is needed.
        while marks.readyCount > 1, let olderMark = marks.removeFirst() { node.drop(olderMark, of: marks.queue) }
    }

    /// Called when the current commit is durable. Lets the next waiting commit begin.
    func leave(in node: Node) {
        applying = nil
        guard !waiting.isEmpty else { return }
        node.scheduleTask(.endTransaction(waiting.removeFirst()))
    }
}
