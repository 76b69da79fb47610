/// The first phase of a commit that settles deliveries from quorum queues: each queue keeps these deliveries for the
/// transaction, even if this node fails. In the second phase the outboxes tell the queues to settle them.
final class Preparation {
    /// The deliveries that one queue keeps under one name.
    struct Part {
        let queue: UInt64
        let name: PreparedName
        let settlement: QuorumSettlement
    }

    /// Deliveries of one consumer that are settled in the same way.
    private struct Holder: Hashable {
        let queue: UInt64
        let consumer: UInt64
        let settlement: QuorumSettlement
    }

    private(set) var parts: [Part] = []
    /// Keeps the transaction alive until all queues have answered. Its channel also refers to it, but may close
    /// earlier.
    private var end: TransactionEnd?
    /// Number of answers still to come.
    private var pendingAnswers = 0
    /// A delivery was requeued before the queue could keep it.
    private(set) var isRefused = false

    var isDone: Bool { pendingAnswers == 0 }

    /// Asks all queues at once. The transaction continues when all have answered, or at once if there is none to ask.
    init(_ settlements: ArraySlice<PendingSettlement>, of end: TransactionEnd, in node: Node) {
        self.end = end
        var places: [Holder: Int] = [:]
        var all: [(holder: Holder, sequences: [UInt64])] = []
        for (delivery, settlement) in settlements {
            guard let how = Self.lasting(settlement, of: delivery) else { continue }
            let id = delivery.queue.takeUnretainedValue().id
            let holder = Holder(queue: id, consumer: delivery.entry.subscription, settlement: how)
            if let place = places[holder] {
                all[place].sequences.append(delivery.entry.sequence)
            } else {
                places[holder] = all.count
                all.append((holder, [delivery.entry.sequence]))
            }
        }
        // A deleted queue has nothing to keep.
        all.removeAll { node.quorum.queue($0.holder.queue)?.isDeleted ?? true }
        pendingAnswers = all.count
        if pendingAnswers == 0 { self.end = nil }
        for (holder, sequences) in all {
            let name = PreparedName(incarnation: node.incarnation, number: node.quorum.newConsumerID())
            parts.append(Part(queue: holder.queue, name: name, settlement: holder.settlement))
            node.quorum.queue(holder.queue)?.prepare(name.number, holder.consumer, Self.ranges(sequences), for: self)
        }
    }

    /// How a delivery permanently leaves its quorum queue; nil for a requeue and for other kinds of queues. A requeue
    /// need not be prepared: if this node fails, the queue requeues the delivery anyway.
    static func lasting(_ settlement: Settlement, of delivery: UnackedDelivery) -> QuorumSettlement? {
        guard delivery.queue.takeUnretainedValue().settings.isQuorum else { return nil }
        return switch settlement {
        case .ack: .ack
        case .discard: .discard
        case .requeue: nil
        }
    }

    private static func ranges(_ sequences: [UInt64]) -> [ClosedRange<UInt64>] {
        var ranges: [ClosedRange<UInt64>] = []
        for sequence in sequences.sorted() {
            if let last = ranges.last, last.upperBound + 1 == sequence {
                ranges[ranges.count - 1] = last.lowerBound...sequence
            } else {
                ranges.append(sequence...sequence)
            }
        }
        return ranges
    }

    /// A queue has answered: `isWhole` if it keeps all deliveries that it was asked for.
    func answered(isWhole: Bool, in node: Node) {
        // If the channel has ended meanwhile, later answers are ignored.
        guard pendingAnswers > 0 else { return }
        pendingAnswers -= 1
        if !isWhole { isRefused = true }
        if pendingAnswers == 0 { resumeCommit(in: node) }
    }

    /// The channel ends. Nothing is written yet, so the commit is abandoned: it must not hold deliveries while a queue
    /// does not answer.
    func channelEnds(in node: Node) {
        guard pendingAnswers > 0 else { return }
        pendingAnswers = 0
        isRefused = true
        resumeCommit(in: node)
    }

    private func resumeCommit(in node: Node) {
        if let end = end.take() { node.later(.endTransaction(end)) }
    }

    /// The transaction is not committed: the queues take the deliveries back.
    func abort(in node: Node) {
        for part in parts {
            guard let queue = node.quorum.queue(part.queue), !queue.isDeleted else { continue }
            queue.tell { $0.abort(part.name) }
        }
    }
}
