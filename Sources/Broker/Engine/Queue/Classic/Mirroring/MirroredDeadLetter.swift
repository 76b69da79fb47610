internal import WarrenJournal

/// The end of a message that a mirrored queue has dead-lettered.
///
/// If the queue's mirrors dropped the message at once, a crash of this node could lose both the message and the dead
/// letter. So they keep the message until the dead letter is on this node's disk and with the mirrors of its queues.
final class MirroredDeadLetter {
    private let sequence: UInt64
    private let queue: Queue
    private let leader: MirrorLeader
    /// The dead letter, with a reference to its record.
    private let letter: Publish
    /// Leaders of the dead letter's queues whose mirrors may lack it, and the one whose mirrors are to have it next.
    private var awaited: [MirrorLeader]
    private var next: MirrorLeader?
    /// The commit that has rejected the message; nil if the message died otherwise.
    private let commit: TransactionEnd?

    init(of sequence: UInt64, in leader: MirrorLeader, as letter: Publish, commit: TransactionEnd?) {
        self.sequence = sequence
        queue = leader.queue
        self.leader = leader
        self.letter = letter
        awaited = leader.node.mirrorsAwaited(letter.queues)
        self.commit = commit
    }

    /// The disk or the mirrors of a queue have the dead letter; `isDone` is false if another node leads that queue now
    /// and may lack it.
    func goOn(isDone: Bool) {
        guard isDone else { return publishAgain() }
        next = awaited.popLast()
        if let next { return next.wait(.deadLetter(self)) }
        if let record = letter.message.record { leader.node.store.release(record) }
        leader.ended(sequence)
        if let commit { leader.wait(.commit(commit)) }
    }

    /// Sends the dead letter to the queue's present leader, which may get it twice.
    private func publishAgain() {
        // Later, when this node has applied all changes of the metadata that came together.
        leader.node.later(
            .control { [self] node in
                // If another node leads the message's own queue too, it has the message, and no dead letter is needed.
                guard queue.isLocal, let target = next?.queue else {
                    awaited = []
                    goOn(isDone: true)
                    return true
                }
                var again = letter
                again.queues = [target]
                if let record = again.message.record { node.store.memory.retain(record) }
                var transaction = Transaction()
                transaction.publishes = [again]
                let end = TransactionEnd(committing: transaction) { [self] isWhole in goOn(isDone: isWhole) }
                node.later(.endTransaction(end))
                return true
            })
    }
}
