internal import WarrenBasics

/// Identifies a node's prepared transaction, and thereby the deliveries that a quorum queue has reserved for it.
///
///     0   incarnation      8 bytes    of the node
///     8   number           8 bytes    unique in the incarnation
struct PreparedName: Hashable {
    static let byteCount = 16

    let incarnation: UInt64
    let number: UInt64

    func append(to bytes: inout [UInt8]) {
        bytes.appendNumber(incarnation)
        bytes.appendNumber(number)
    }
}

extension PreparedName {
    /// Nil if the bytes are malformed.
    init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = ByteReader(bytes)
        guard let incarnation = reader.uint64(), let number = reader.uint64()
        else { return nil }
        self.init(incarnation: incarnation, number: number)
    }
}

/// Two-phase commit of the deliveries that a transaction settles. First the queue takes them from their consumer and
/// keeps them, even if the consumer or its node ends (prepare). When the transaction is durable on its node, the node
/// tells the queue to settle them, even if the node has restarted in between (`QuorumOutboxItem`). If the transaction
/// was not committed, the deliveries are requeued (abort).
extension QuorumBatch {
    /// Asks the queue to keep the deliveries in `ranges` of a consumer for the transaction with this `number`. The
    /// answer says how many of them the consumer no longer held.
    mutating func prepare(_ number: UInt64, _ consumer: UInt64, _ ranges: some Collection<ClosedRange<UInt64>>) {
        begin(.prepare)
        write(ranges, of: consumer)
        append(number)
    }

    /// Requeues the deliveries that were kept for a transaction that was not committed.
    mutating func abort(_ name: PreparedName) {
        begin(.abort)
        append(name.incarnation)
        append(name.number)
    }
}

extension QuorumCommand {
    /// Whether all ranges of a `prepare` are valid, in ascending order and without overlap.
    func hasAscendingRanges(_ batch: UnsafeRawBufferPointer) -> Bool {
        // Sequences start at 1, so every valid range begins after 0.
        var previousEnd: UInt64 = 0
        for index in 0..<rangeCount {
            guard let range = range(batch, index), range.lowerBound > previousEnd else { return false }
            previousEnd = range.upperBound
        }
        return true
    }
}

extension QuorumMachine {
    /// Moves deliveries from their consumer to a pseudo-consumer, which holds them for a transaction. Answers with the
    /// number of requested deliveries that the consumer no longer held.
    mutating func prepare(
        _ command: QuorumCommand, _ bytes: UnsafeRawBufferPointer, _ commandNumber: UInt64, of origin: QuorumOrigin,
        effects: inout QuorumEffects
    ) {
        let transaction = command.transaction(bytes)
        // `isForGets` marks every kind of pseudo-consumer, including this one for a transaction.
        let holder = QuorumConsumer(
            node: origin.node, incarnation: origin.incarnation, id: transaction, isAutomaticAck: false, isForGets: true)
        let consumer = origin.consumer(command.consumerID(bytes))
        var missingCount: UInt64 = 0
        for index in 0..<command.rangeCount {
            guard let range = command.range(bytes, index) else { continue }
            // Count the whole range as missing, then subtract each delivery that is found.
            missingCount += UInt64(range.count)
            var nextSequence = range.lowerBound
            while let entry = consumer?.held.popFirst(from: &nextSequence, through: range.upperBound) {
                // `popFirst` has advanced `nextSequence` past the entry.
                holder.held.append(entry, nextSequence - 1)
                holder.nextSequence = nextSequence
                missingCount -= 1
            }
        }
        if holder.held.count > 0 { origin.prepared.append(holder) }
        answer(commandNumber, of: origin, .prepared, missingCount, effects: &effects)
        // The consumer holds fewer deliveries now, so it may have credit again.
        if let consumer { enterRotation(consumer) }
    }

    /// Settles the deliveries that were kept for a transaction. If the name is unknown, they have been settled before.
    mutating func commit(_ name: PreparedName, _ how: QuorumSettlement, of origin: QuorumOrigin) {
        guard let prepared = origin.removePrepared(name) else { return }
        var nextSequence: UInt64 = 0
        while let entry = prepared.held.popFirst(from: &nextSequence, through: .max) {
            // A requeued message goes ahead of the undelivered ones, not to the end of the queue.
            settle(entry, how, toEnd: false)
        }
    }

    /// Requeues the deliveries that were kept for a transaction, by ending the pseudo-consumer that holds them.
    mutating func abort(_ name: PreparedName, of origin: QuorumOrigin) {
        if let prepared = origin.removePrepared(name) { end(prepared) }
    }
}
