internal import DequeModule
internal import WarrenBasics

extension QuorumMachine {
    /// Restores the state from a snapshot in the format that `QuorumSnapshot` describes.
    ///
    /// - Throws: `QuorumSnapshotError` if the format is unknown, or the bytes are malformed or inconsistent.
    init(snapshot: [UInt8]) throws(QuorumSnapshotError) {
        self.init(limits: QuorumLimits())
        try snapshot.withUnsafeBufferPointer { bytes throws(QuorumSnapshotError) in
            try restore(from: UnsafeRawBufferPointer(bytes))
        }
    }

    /// Reads the parts of a snapshot in the order in which they were written, and rebuilds the counters on the way.
    private mutating func restore(from snapshot: UnsafeRawBufferPointer) throws(QuorumSnapshotError) {
        var reader = QuorumSnapshotReader(snapshot)
        let format = try reader.number(UInt32.self)
        guard format == QuorumSnapshot.format || format == QuorumSnapshot.formerFormat else {
            throw reader.error("another format")
        }
        let bytes = try reader.bytes(QuorumLimits.byteCount)
        guard let limits = QuorumLimits(bytes) else { throw reader.error("the limits") }
        self.limits = limits
        now = try reader.number()
        for field in QuorumTotals.fields { totals[keyPath: field] = try reader.number() }
        let isOldFormat = format == QuorumSnapshot.formerFormat
        for _ in 0..<(try reader.number(UInt32.self)) { try readOrigin(&reader, isOldFormat: isOldFormat) }
        let violatesExclusiveUse = exclusiveCount != 0 && consumerCount != 1
        if violatesExclusiveUse { throw reader.error("an exclusive consumer not alone") }
        try readRotation(&reader)
        try readQueuedMessages(&reader, isOldFormat: isOldFormat)
        guard reader.isAtEnd else { throw reader.error("more bytes than it has parts") }
    }

    /// Reads the messages that no consumer holds: those that came back, the other ready ones, and the dead letters.
    private mutating func readQueuedMessages(
        _ reader: inout QuorumSnapshotReader, isOldFormat: Bool
    ) throws(QuorumSnapshotError) {
        if !isOldFormat { deadLettersTaken = try reader.number() }
        guard deadLettersTaken < QuorumBatch.numberLimit else { throw reader.error("a dead letter's number") }
        let returnedCount: UInt64 = try reader.number()
        var readyCount: UInt64 = try isOldFormat ? 0 : reader.number()
        let deadCount: UInt64 = try isOldFormat ? 0 : reader.number()
        for _ in 0..<returnedCount { returned.append(try readReady(&reader)) }
        // In the old format, this count follows the messages that came back.
        if isOldFormat { readyCount = try reader.number() }
        for _ in 0..<readyCount { ready.append(try readReady(&reader)) }
        for _ in 0..<deadCount { try readDeadLetter(&reader) }
        reader.closeBatch(&batches)
    }

    /// Reads the state of one node with its consumers and transactions, and appends it to `origins`. The nodes must
    /// come in ascending order.
    private mutating func readOrigin(
        _ reader: inout QuorumSnapshotReader, isOldFormat: Bool
    ) throws(QuorumSnapshotError) {
        let node: UInt32 = try reader.number()
        let incarnation: UInt64 = try reader.number()
        let nextCommand: UInt64 = try reader.number()
        let answerFloor: UInt64 = try reader.number()
        let lastTransaction: UInt64 = try reader.number()
        let storedAnswers = try readAnswers(&reader)
        let previousNode = origins.last?.node ?? 0
        guard node > previousNode,
            let origin = QuorumOrigin(
                node: node, incarnation: incarnation, next: nextCommand, floor: answerFloor,
                lastTransaction: lastTransaction, stored: storedAnswers)
        else { throw reader.error("a node out of order, or its answers") }
        origins.append(origin)
        try readConsumers(of: origin, &reader)
        if !isOldFormat { try readTransactions(of: origin, &reader) }
    }

    /// Reads a node's consumers, which must come in the order of their ids. Only the listed ones count as the queue's
    /// consumers: those that are neither cancelled nor pseudo-consumers.
    private mutating func readConsumers(
        of origin: QuorumOrigin, _ reader: inout QuorumSnapshotReader
    ) throws(QuorumSnapshotError) {
        for _ in 0..<(try reader.number(UInt32.self)) {
            let consumer = try readConsumer(of: origin.node, origin.incarnation, &reader)
            if let previousConsumer = origin.consumers.last, previousConsumer.id >= consumer.id {
                throw reader.error("a consumer out of order")
            }
            origin.add(consumer)
            guard consumer.isListed else { continue }
            consumerCount += 1
            if consumer.isExclusive { exclusiveCount += 1 }
        }
    }

    /// Reads the pseudo-consumers that hold deliveries for a node's prepared transactions.
    private mutating func readTransactions(
        of origin: QuorumOrigin, _ reader: inout QuorumSnapshotReader
    ) throws(QuorumSnapshotError) {
        for _ in 0..<(try reader.number(UInt32.self)) {
            let incarnation: UInt64 = try reader.number()
            let prepared = try readConsumer(of: origin.node, incarnation, &reader)
            let isPseudoConsumer = prepared.isForGets
            // A transaction survives a restart of its node, so it may be from an earlier incarnation.
            guard isPseudoConsumer, incarnation <= origin.incarnation else { throw reader.error("a transaction") }
            origin.prepared.append(prepared)
        }
    }

    /// Reads the answers that a node may not have received yet. Each has its command's number, a kind, and two values
    /// whose meaning depends on the kind (see `QuorumAnswer`).
    private func readAnswers(
        _ reader: inout QuorumSnapshotReader
    ) throws(QuorumSnapshotError) -> Deque<QuorumOrigin.Stored> {
        var stored: Deque<QuorumOrigin.Stored> = []
        for _ in 0..<(try reader.number(UInt32.self)) {
            let number: UInt64 = try reader.number()
            let rawKind: UInt8 = try reader.number()
            let kind = QuorumAnswer(rawValue: rawKind)
            let isRefusedPublish = rawKind == QuorumSnapshot.refusedPublishKind
            guard kind != nil || isRefusedPublish else { throw reader.error("an unknown answer") }
            stored.append(
                QuorumOrigin.Stored(
                    number: number, kind: kind, value: try reader.number(), second: try reader.number()))
        }
        return stored
    }

    private mutating func readConsumer(
        of node: UInt32, _ incarnation: UInt64, _ reader: inout QuorumSnapshotReader
    ) throws(QuorumSnapshotError) -> QuorumConsumer {
        typealias Flags = QuorumSnapshot.ConsumerFlags
        let id: UInt64 = try reader.number()
        let nextSequence: UInt64 = try reader.number()
        guard nextSequence >= 1, nextSequence <= QuorumBatch.numberLimit else { throw reader.error("a sequence") }
        let prefetch: UInt32 = try reader.number()
        let priority: Int32 = try reader.number()
        let flags: UInt8 = try reader.number()
        let tagBytes: UInt8 = try reader.number()
        let tag = try reader.bytes(Int(tagBytes))
        let consumer = QuorumConsumer(
            node: node, incarnation: incarnation, id: id, tag: Array(tag), prefetch: prefetch,
            isExclusive: flags & Flags.exclusive != 0, isAutomaticAck: flags & Flags.automaticAck != 0,
            priority: priority, isForGets: flags & Flags.forGets != 0)
        consumer.isCancelled = flags & Flags.cancelled != 0
        consumer.nextSequence = nextSequence
        try readHeldDeliveries(of: consumer, &reader)
        return consumer
    }

    private mutating func readHeldDeliveries(
        of consumer: QuorumConsumer, _ reader: inout QuorumSnapshotReader
    ) throws(QuorumSnapshotError) {
        var previousSequence: UInt64 = 0
        for _ in 0..<(try reader.number(UInt64.self)) {
            let sequence: UInt64 = try reader.number()
            guard sequence > previousSequence, sequence < consumer.nextSequence else {
                throw reader.error("a delivery out of order")
            }
            previousSequence = sequence
            let entry = try readEntry(&reader)
            guard entry.dropReason == nil else { throw reader.error("a dead letter in a consumer's hands") }
            consumer.held.append(entry, sequence)
            unackedCount += 1
            unackedBytes += Int(entry.bodyBytes)
        }
    }

    /// Reads the rotation and, with a single active consumer, the succession. Checks that the rotation holds exactly
    /// the active consumers that have credit.
    private mutating func readRotation(_ reader: inout QuorumSnapshotReader) throws(QuorumSnapshotError) {
        rotation = try readConsumerList(&reader)
        if limits.hasSingleActiveConsumer {
            succession = try readConsumerList(&reader)
            guard succession.count == consumerCount else { throw reader.error("a consumer left out of the succession") }
        }
        for consumer in rotation { consumer.isInRotation = true }
        for origin in origins {
            // order-free: `consumers` is an array.
            for consumer in origin.consumers {
                let belongsInRotation = isActive(consumer) && consumer.hasCredit
                guard consumer.isInRotation == belongsInRotation else {
                    throw reader.error("a rotation of others than the consumers with credit")
                }
            }
        }
    }

    /// Reads a list of node numbers and consumer ids, and returns these consumers, which have been restored already.
    /// None may be cancelled or a pseudo-consumer, and each may appear only once.
    private func readConsumerList(
        _ reader: inout QuorumSnapshotReader
    ) throws(QuorumSnapshotError) -> Deque<QuorumConsumer> {
        var listedConsumers = Deque<QuorumConsumer>()
        var seenConsumers: Set<ObjectIdentifier> = []
        for _ in 0..<(try reader.number(UInt32.self)) {
            let node: UInt32 = try reader.number()
            let id: UInt64 = try reader.number()
            guard let consumer = origin(node)?.consumer(id), consumer.isListed,
                seenConsumers.insert(ObjectIdentifier(consumer)).inserted
            else { throw reader.error("a list of others than its consumers") }
            listedConsumers.append(consumer)
        }
        return listedConsumers
    }

    /// Reads a ready message and counts its bytes. The caller appends it to `returned` or `ready`.
    private mutating func readReady(_ reader: inout QuorumSnapshotReader) throws(QuorumSnapshotError) -> QuorumEntry {
        let entry = try readEntry(&reader)
        guard entry.dropReason == nil else { throw reader.error("a dead letter among the others") }
        readyBytes += Int(entry.bodyBytes)
        return entry
    }

    /// Reads a dead letter and appends it to `deadLetters`. A dead letter has a reason, and never expires.
    private mutating func readDeadLetter(_ reader: inout QuorumSnapshotReader) throws(QuorumSnapshotError) {
        let entry = try readEntry(&reader)
        guard entry.dropReason != nil, entry.expiry == QuorumEntry.never else { throw reader.error("a dead letter") }
        deadLetters.append(entry)
        deadLetterBytes += Int(entry.bodyBytes)
    }

    private mutating func readEntry(_ reader: inout QuorumSnapshotReader) throws(QuorumSnapshotError) -> QuorumEntry {
        let entry = try reader.entry(&batches)
        messageBytes += Int(entry.byteCount)
        if entry.expiry != QuorumEntry.never { hasExpiring = true }
        return entry
    }
}

/// A `ByteReader` whose errors include the offset, and that puts a snapshot's messages into new batches.
private struct QuorumSnapshotReader {
    private let snapshotBytes: Int
    private var reader: ByteReader
    /// The batch that is being filled with messages, and its slot in the table, which stays empty until the batch is
    /// full.
    private var openBatch: [UInt8] = []
    private var openBatchSlot: UInt32?

    init(_ snapshot: UnsafeRawBufferPointer) {
        snapshotBytes = snapshot.count
        reader = ByteReader(snapshot)
    }

    var isAtEnd: Bool { reader.remaining == 0 }

    func error(_ what: String) -> QuorumSnapshotError {
        QuorumSnapshotError(what: "\(what), before byte \(snapshotBytes - reader.remaining)")
    }

    mutating func bytes(_ count: Int) throws(QuorumSnapshotError) -> UnsafeRawBufferPointer {
        guard let bytes = reader.bytes(count) else { throw error("it ends too early") }
        return bytes
    }

    mutating func number<Number: FixedWidthInteger & BitwiseCopyable>(
        _ type: Number.Type = Number.self
    ) throws(QuorumSnapshotError) -> Number {
        guard let number: Number = reader.integer(.little) else { throw error("it ends too early") }
        return number
    }

    /// Reads one message, copies its bytes into the batch that is being filled, and returns an entry that refers to
    /// them there. A full batch is first put into `table`.
    mutating func entry(_ table: inout QuorumBatchTable) throws(QuorumSnapshotError) -> QuorumEntry {
        let size: UInt32 = try number()
        let deliveryCount: UInt32 = try number()
        let expiry: UInt64 = try number()
        let flags: UInt32 = try number()
        let message = try bytes(Int(size))
        guard let shape = MessageRecord.shape(journaled: message), !shape.isChunked else {
            throw error("a message that is none")
        }
        if !openBatch.isEmpty, openBatch.count + message.count > QuorumSnapshot.pieceBytes { closeBatch(&table) }
        let slot = openBatchSlot ?? table.addEmpty()
        openBatchSlot = slot
        table.retain(slot)
        let entry = QuorumEntry(
            batch: slot, offset: UInt32(openBatch.count), byteCount: size, bodyBytes: UInt32(shape.bodyBytes),
            expiry: expiry, deliveryCount: deliveryCount, flags: flags)
        guard entry.isPlausible else { throw error("a message with other flags") }
        openBatch += message
        return entry
    }

    /// Puts the batch that is being filled into the table, and gives up the reference from `addEmpty`. From then on
    /// only its messages keep the batch alive.
    mutating func closeBatch(_ table: inout QuorumBatchTable) {
        guard let slot = openBatchSlot else { return }
        table.fill(slot, with: openBatch)
        table.release(slot)
        openBatch = []
        openBatchSlot = nil
    }
}
