internal import WarrenJournal

/// The pending removal of a message that a mirrored queue has dead-lettered.
///
/// If the queue's mirrors dropped the message at once, a crash of this node could lose both the message and the dead
/// letter. So they keep the message until the dead letter is on this node's disk and on the mirrors of its target
/// queues.
final class MirroredDeadLetter {
    private let sequence: UInt64
    private let sourceQueue: Queue
    private let leader: MirrorLeader
    /// The dead letter. This object holds a reference to its record, in case it must be published again.
    private let letter: Publish
    /// The leaders of the target queues whose mirrors may still lack the dead letter.
    private var pendingTargets: [MirrorLeader]
    /// The leader of the target queue whose mirrors are being waited for.
    private var currentTarget: MirrorLeader?
    /// The commit that has rejected the message; nil if it was dead-lettered for another reason.
    private let commit: TransactionEnd?

    init(of sequence: UInt64, in leader: MirrorLeader, as letter: Publish, commit: TransactionEnd?) {
        self.sequence = sequence
        sourceQueue = leader.queue
        self.leader = leader
        self.letter = letter
        pendingTargets = leader.node.mirrorsAwaited(letter.queues)
        self.commit = commit
    }

    /// Called first when the dead letter is on this node's disk, and then each time the mirrors of one target queue
    /// have it. Waits for the next target queue, or finishes after the last one.
    ///
    /// - Parameter isDone: False if another node now leads the current target queue, and may lack the dead letter.
    func stepEnded(isDone: Bool) {
        guard isDone else { return publishAgain() }
        currentTarget = pendingTargets.popLast()
        if let currentTarget { return currentTarget.wait(.deadLetter(self)) }
        // The dead letter is safe in all target queues, so the mirrors may drop the original message.
        if let record = letter.message.record { leader.node.store.release(record) }
        leader.ended(sequence)
        // The commit that rejected the message is complete only when the mirrors have removed the message too.
        if let commit { leader.wait(.commit(commit)) }
    }

    /// Sends the dead letter to the current leader of the target queue, which may then have it twice.
    private func publishAgain() {
        // Use a later task, so that this node first applies the rest of the current batch of metadata changes.
        leader.node.scheduleTask(
            .control { [self] node in
                commitLetterAgain(in: node)
                return true
            })
    }

    /// Publishes the dead letter to the current target queue again. It uses a transaction of the node's own, which
    /// reaches the queue on any node and reports the result to `stepEnded`.
    private func commitLetterAgain(in node: Node) {
        // If the source queue has a new leader too, that leader still has the original message, so no dead letter is
        // needed.
        guard sourceQueue.isLocal, let target = currentTarget?.queue else {
            pendingTargets = []
            return stepEnded(isDone: true)
        }
        var repeatedLetter = letter
        repeatedLetter.queues = [target]
        if let record = repeatedLetter.message.record { node.store.memory.retain(record) }
        var transaction = Transaction()
        transaction.publishes = [repeatedLetter]
        let end = TransactionEnd(committing: transaction) { [self] isWhole in stepEnded(isDone: isWhole) }
        node.scheduleTask(.endTransaction(end))
    }
}
