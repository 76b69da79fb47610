/// The first phase of a commit that settles deliveries from quorum queues. Each queue is asked to hold these deliveries
/// for the transaction, and not to requeue them even if this node fails. In the second phase, each queue's
/// `TransactionOutbox` tells it to settle them.
final class Preparation {
    /// A group of deliveries that one quorum queue holds for the transaction. `name` identifies the group in the second
    /// phase.
    struct Part {
        let queue: UInt64
        let name: PreparedName
        let settlement: QuorumSettlement
    }

    /// What the deliveries of one group have in common: their queue, their consumer and how they are settled.
    private struct GroupKey: Hashable {
        let queue: UInt64
        let consumer: UInt64
        let settlement: QuorumSettlement
    }

    private(set) var parts: [Part] = []
    /// Retains the transaction until all queues have answered, because its channel may close before then.
    private var end: TransactionEnd?
    private var pendingAnswers = 0
    /// Whether the commit must be abandoned, because a delivery was requeued before its queue could hold it, or because
    /// the channel ended.
    private(set) var isRefused = false

    var isDone: Bool { pendingAnswers == 0 }

    /// Asks each quorum queue to hold the deliveries that `settlements` ack or discard. `end` is scheduled again when
    /// all queues have answered. If there is no queue to ask, `isDone` is true at once.
    init(_ settlements: ArraySlice<PendingSettlement>, of end: TransactionEnd, in node: Node) {
        self.end = end
        var deliveryGroups = Self.groupDeliveries(settlements)
        // A deleted queue has nothing to keep.
        deliveryGroups.removeAll { node.quorum.queue($0.key.queue)?.isDeleted ?? true }
        pendingAnswers = deliveryGroups.count
        // If no answer is to come, nothing would ever release `end`.
        if pendingAnswers == 0 { self.end = nil }
        for (key, sequences) in deliveryGroups {
            // The queue holds the deliveries by moving them to a pseudo-consumer. That consumer's id is the number in
            // the group's name.
            let name = PreparedName(incarnation: node.incarnation, number: node.quorum.newConsumerID())
            parts.append(Part(queue: key.queue, name: name, settlement: key.settlement))
            node.quorum.queue(key.queue)?.prepare(name.number, key.consumer, Self.ranges(sequences), for: self)
        }
    }

    /// Groups the sequences of the deliveries that must be prepared by queue, consumer and kind of settlement. The
    /// groups are in the order of their first deliveries.
    private static func groupDeliveries(
        _ settlements: ArraySlice<PendingSettlement>
    ) -> [(key: GroupKey, sequences: [UInt64])] {
        var groupIndices: [GroupKey: Int] = [:]
        var deliveryGroups: [(key: GroupKey, sequences: [UInt64])] = []
        for (delivery, settlement) in settlements {
            guard let how = Self.finalSettlement(settlement, of: delivery) else { continue }
            let queueID = delivery.queue.takeUnretainedValue().id
            let key = GroupKey(queue: queueID, consumer: delivery.entry.subscription, settlement: how)
            if let index = groupIndices[key] {
                deliveryGroups[index].sequences.append(delivery.entry.sequence)
            } else {
                groupIndices[key] = deliveryGroups.count
                deliveryGroups.append((key, [delivery.entry.sequence]))
            }
        }
        return deliveryGroups
    }

    /// How a delivery permanently leaves its quorum queue; nil for a requeue and for other kinds of queues. A requeue
    /// need not be prepared: if this node fails, the queue requeues the delivery anyway.
    static func finalSettlement(_ settlement: Settlement, of delivery: UnackedDelivery) -> QuorumSettlement? {
        guard delivery.queue.takeUnretainedValue().settings.isQuorum else { return nil }
        return switch settlement {
        case .ack: .ack
        case .discard: .discard
        case .requeue: nil
        }
    }

    /// Sorts the sequences and merges consecutive ones into ranges.
    private static func ranges(_ sequences: [UInt64]) -> [ClosedRange<UInt64>] {
        var ranges: [ClosedRange<UInt64>] = []
        for sequence in sequences.sorted() {
            if let lastRange = ranges.last, lastRange.upperBound + 1 == sequence {
                ranges[ranges.count - 1] = lastRange.lowerBound...sequence
            } else {
                ranges.append(sequence...sequence)
            }
        }
        return ranges
    }

    /// Called when a queue has answered. `isWhole` is true if it holds all the deliveries that it was asked to hold.
    /// Otherwise the commit is refused.
    func answered(isWhole: Bool, in node: Node) {
        // If the channel has ended meanwhile, later answers are ignored.
        guard pendingAnswers > 0 else { return }
        pendingAnswers -= 1
        if !isWhole { isRefused = true }
        if pendingAnswers == 0 { scheduleEndOfTransaction(in: node) }
    }

    /// Abandons the commit if its channel ends before all queues have answered. Nothing has been written yet, and a
    /// queue that never answers would otherwise tie up the deliveries.
    func channelEnds(in node: Node) {
        guard pendingAnswers > 0 else { return }
        pendingAnswers = 0
        isRefused = true
        scheduleEndOfTransaction(in: node)
    }

    private func scheduleEndOfTransaction(in node: Node) {
        if let end = end.take() { node.scheduleTask(.endTransaction(end)) }
    }

    /// Tells the queues that the transaction is abandoned, so that they take the deliveries back.
    func abort(in node: Node) {
        for part in parts {
            guard let queue = node.quorum.queue(part.queue), !queue.isDeleted else { continue }
            queue.addCommand { $0.abort(part.name) }
        }
    }
}
