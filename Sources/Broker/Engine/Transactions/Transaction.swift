internal import WarrenJournal

/// The publishes and settlements of a channel in transaction mode since the last commit or rollback (AMQP 0-9-1 §1.9).
///
/// Publishes are routed when they arrive and reach their queues with the commit. Acknowledgements and rejects are
/// checked when they arrive and take effect with the commit.
struct Transaction {
    var publishes: [Publish] = []
    /// The total size of the transaction's messages, and the size of the largest one, in bytes.
    var messageBytes = 0
    var largestMessage = 0
    /// How many entries the commit will put into queues.
    private var queueEntryCount = 0
    /// Acks and rejects that take effect with the commit. Until then, their deliveries stay in the channel's `unacked`,
    /// marked as pending.
    var settlements: [PendingSettlement] = []
    /// The boundaries between the transactions that another node sends as one batch. Each element has the number of
    /// publishes up to that boundary, and the fields of its `RelayMark`.
    var marks: [(publishes: Int, transaction: UInt64, isRepeated: Bool)] = []

    /// Adds a client's publish, and updates the totals. A message that was not stored, because nothing needs it, adds
    /// no bytes.
    mutating func add(_ publish: Publish, in node: Node) {
        publishes.append(publish)
        queueEntryCount += publish.queues.count
        guard let record = publish.message.record else { return }
        let size = node.store.shape(of: record).bodyOffset + publish.message.bodyBytes
        messageBytes += size
        largestMessage = max(largestMessage, size)
    }

    /// The bytes of memory that the arrays take, plus those of the queue entries that the commit will create.
    var residentBytes: Int {
        publishes.count * MemoryLayout<Publish>.stride + queueEntryCount * MemoryLayout<QueueEntry>.stride
            + settlements.count * MemoryLayout<PendingSettlement>.stride
    }
}

/// What a client has decided about a delivery in a transaction.
typealias PendingSettlement = (delivery: UnackedDelivery, settlement: Settlement)
