/// What must be sent to nodes after a log entry was applied. The leader sends it; followers drop it.
///
/// One value is reused for many entries: `removeAll` keeps the memory.
struct QuorumEffects {
    /// Identifies a command by its node, incarnation and number.
    struct Place: Hashable {
        let node: UInt32
        let incarnation: UInt64
        let number: UInt64
    }

    /// The location of a message in one of `batches`.
    struct Message: Hashable {
        let batch: UInt32
        let offset: UInt32
        let byteCount: UInt32
    }

    struct Delivery: Hashable {
        let node: UInt32
        /// How often the message has been requeued. If this is more than 0, the delivery is marked as redelivered.
        let deliveryCount: UInt32
        let incarnation: UInt64
        let consumer: UInt64
        /// The delivery's number. Each consumer's deliveries are numbered from 1, without gaps.
        let sequence: UInt64
        let message: Message
    }

    struct Answer: Hashable {
        let place: Place
        let kind: QuorumAnswer
        /// The numbers that come with the answer. Each case of `QuorumAnswer` says what they mean.
        let value: UInt64
        let second: UInt64
    }

    /// For each sending node, the last command that has been applied. Publishes up to that command may still have been
    /// refused; see `QuorumMachine.refusals`.
    private(set) var confirmed: [Place] = []
    /// For each batch that was skipped because earlier commands are missing, the first missing command.
    private(set) var gaps: [Place] = []
    private(set) var deliveries: [Delivery] = []
    private(set) var answers: [Answer] = []
    /// Consumers that the queue has ended because their node was considered down. If the node is in fact alive, it must
    /// be told.
    private(set) var ended: [(node: UInt32, incarnation: UInt64, consumer: UInt64)] = []
    /// The log batches that contain the bytes of the messages in `deliveries`.
    private(set) var batches: [[UInt8]] = []
    /// The `QuorumBatchTable` slot of the last element of `batches`, so that consecutive deliveries can share it.
    private var lastSlot: UInt32?

    var isEmpty: Bool {
        confirmed.isEmpty && gaps.isEmpty && deliveries.isEmpty && answers.isEmpty && ended.isEmpty
    }

    mutating func removeAll() {
        confirmed.removeAll(keepingCapacity: true)
        gaps.removeAll(keepingCapacity: true)
        deliveries.removeAll(keepingCapacity: true)
        answers.removeAll(keepingCapacity: true)
        ended.removeAll(keepingCapacity: true)
        batches.removeAll(keepingCapacity: true)
        lastSlot = nil
    }

    /// Calls `body` with a message in the format of the journal.
    @inline(__always)
    func withBytes<Result>(of message: Message, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        batches[Int(message.batch)].withUnsafeBytes {
            body(UnsafeRawBufferPointer(rebasing: $0[Int(message.offset)..<Int(message.offset + message.byteCount)]))
        }
    }

    // MARK: For the machine

    /// Call this before each log entry. It clears `lastSlot`, because the machine may have reused that slot for another
    /// batch.
    mutating func begin() { lastSlot = nil }

    /// Records a confirm. Confirms are cumulative, so this replaces the previous one if that is for the same sender.
    mutating func confirm(_ place: Place) {
        if let last = confirmed.last, last.node == place.node, last.incarnation == place.incarnation {
            confirmed[confirmed.count - 1] = place
        } else {
            confirmed.append(place)
        }
    }

    /// Records that a batch was skipped. `place` is the first missing command, from which its node must resend.
    mutating func gap(_ place: Place) { gaps.append(place) }
    mutating func answer(_ answer: Answer) { answers.append(answer) }

    /// Records that consumers have ended. Skips `basic.get` pseudo-consumers; their node finds out on its next get.
    mutating func end(_ consumers: ContiguousArray<QuorumConsumer>) {
        // order-free: `consumers` is an array.
        for consumer in consumers where !consumer.isForGets {
            ended.append((consumer.node, consumer.incarnation, consumer.id))
        }
    }

    /// Records the delivery of a message to a consumer. `table` holds the message's bytes, and `sequence` numbers the
    /// delivery.
    @inline(__always)
    mutating func deliver(
        _ entry: QuorumEntry, in table: borrowing QuorumBatchTable, to consumer: QuorumConsumer, _ sequence: UInt64
    ) {
        let message = retainMessage(of: entry, in: table)
        deliveries.append(
            Delivery(
                node: consumer.node, deliveryCount: entry.deliveryCount, incarnation: consumer.incarnation,
                consumer: consumer.id, sequence: sequence, message: message))
    }

    /// Keeps the batch that contains a message in `batches`, so that the message can be sent even if the machine
    /// releases it first. Returns the message's location there.
    @inline(__always)
    private mutating func retainMessage(of entry: QuorumEntry, in table: borrowing QuorumBatchTable) -> Message {
        let isSameBatchAsLast = lastSlot == entry.batch
        if !isSameBatchAsLast {
            lastSlot = entry.batch
            batches.append(table.bytes(entry.batch))
        }
        return Message(
            batch: UInt32(truncatingIfNeeded: batches.count - 1), offset: entry.offset, byteCount: entry.byteCount)
    }
}

/// The answer to a command. It comes with up to two numbers, called its values; see `QuorumEffects.Answer`.
enum QuorumAnswer: UInt8 {
    /// The consumer has been added.
    case attached = 1
    /// Another consumer is exclusive, or this one wants to be exclusive and is not the only one.
    case inExclusiveUse
    /// The node has a consumer with that id already. For a `get`: that consumer is not a pseudo-consumer.
    case consumerExists
    /// A `get` found a message. The values are the delivery's sequence and the number of ready messages left.
    case got
    /// A `get` found the queue empty.
    case empty
    /// The queue was purged. The value is the number of messages removed.
    case purged
    /// The queue may be deleted. The value is the number of ready messages.
    case mayDelete
    /// The queue must not be deleted because it has messages. The value is the number of ready messages.
    case notEmpty
    /// The queue must not be deleted because it has consumers. The value is their number.
    case inUse
    /// The command was applied, but the leader has since considered the sending node down. The queue has therefore
    /// discarded the answer and ended that node's consumers.
    case forgotten
    /// The queue has reserved the deliveries that a transaction will settle. The value is the number of requested
    /// deliveries that the consumer no longer held.
    case prepared
}

/// Why a message left the queue without an acknowledgement (RabbitMQ, "Dead Letter Exchanges").
enum QuorumDropReason: UInt8 {
    case rejected = 1
    case expired
    case maxLength
    case deliveryLimit
}
