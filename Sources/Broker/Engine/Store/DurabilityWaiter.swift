internal import WarrenAMQP
internal import WarrenJournal

/// An event that waits until the journal is durable up to a position.
struct DurabilityWaiter {
    enum Event {
        case confirms(ConfirmRun)
        /// Answers the request for a topology change.
        case answer(Origin, NodeAnswer)
        /// Continues a transaction's commit.
        case commit(TransactionEnd)
        /// Lets an outbox send its transactions up to this number.
        case posted(TransactionOutbox, UInt64)
        /// Tells a Raft replica that its records are durable.
        case raft(RaftReplica, RaftDurability)
        /// Lets a mirror acknowledge an operation to its leader.
        case mirrored(Mirror, generation: UInt64, operation: UInt64)
        /// Reports that a message which a mirrored queue has dead-lettered is on disk.
        case deadLetter(MirroredDeadLetter)
    }

    var position: JournalPosition
    var event: Event
}

extension DurabilityWaiter.Event {
    /// Carries out the event, now that the records it waited for are durable.
    func carryOut(in node: Node) {
        switch self {
        case .confirms(let run): run.channel.settleConfirms(run.first, through: run.last)
        case .answer(let origin, let answer): node.answer(origin, answer)
        case .commit(let end): end.durable(in: node)
        case .posted(let outbox, let number): outbox.markDurable(upTo: number)
        case .raft(let replica, let event): replica.handleDurable(event)
        case .mirrored(let mirror, let generation, let operation): mirror.durable(generation, operation)
        case .deadLetter(let letter): letter.stepEnded(isDone: true)
        }
    }

    /// Fails the event after a disk failure. Publishers get a `basic.nack`, and the control plane gets the error. All
    /// others find out when their connections close.
    func fail(_ error: StorageError, in node: Node) {
        switch self {
        case .confirms(let run):
            run.channel.settleConfirms(run.first, through: run.last, isRefused: true)
            run.channel.sendConfirms()
        case .answer(.control(let number), _):
            node.answerControl(number, .failed(ProtocolException(.internalError, error.description)))
        case .answer, .commit, .posted, .raft, .mirrored, .deadLetter: break
        }
    }
}

/// Consecutive publishes of one channel whose confirms wait for the same write.
final class ConfirmRun {
    let channel: Channel
    let first: UInt64
    @exclusivity(unchecked) var last: UInt64

    init(_ number: UInt64, of channel: Channel) {
        self.channel = channel
        first = number
        last = number
    }
}
