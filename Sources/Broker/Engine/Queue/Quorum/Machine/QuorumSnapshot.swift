internal import DequeModule
internal import WarrenBasics

/// The whole state of a quorum queue as bytes: the same state produces the same bytes on every member.
///
/// In the table, the number after a field is its size in bytes. Numbers are little-endian. A list consists of its
/// length (4 bytes) and its elements.
///
///     snapshot      format 4 | limits 40 | the log's time 8 | each total 8 | list of nodes | rotation
///                   | succession, only with a single active consumer | last dead letter that has arrived 8
///                   | messages that came back 8 | other ready messages 8 | dead letters 8 | these messages
///     node          number 4 | incarnation 8 | next command 8 | floor 8 | last transaction 8
///                   | list of answers | list of consumers | list of transactions
///     answer        command 8 | kind 1 (0: a refused publish) | value 8 | second value 8
///     consumer      id 8 | next sequence 8 | prefetch 4 | priority 4 | flags 1 | size of the tag 1 | tag
///                   | held deliveries 8 | of each: sequence 8, message
///     transaction   incarnation 8 | the fields of a consumer
///     rotation, succession   list of: node 4 | consumer's id 8
///     message       size 4 | delivery count 4 | expiry 8 | flags 4 | its bytes in the format of the journal
enum QuorumSnapshot {
    static let format: UInt32 = 2
    /// The previous format, which can still be read. It has no dead letters or transactions, and stores the count of
    /// `ready` messages after the `returned` messages instead of before them.
    static let formerFormat: UInt32 = 1
    /// The sizes of the parts of a snapshot, for the estimate in `QuorumMachine.liveBytes`.
    static let entryBytes = 20
    static let originBytes = 44
    static let answerBytes = 25
    static let consumerBytes = 48
    /// The approximate size, in bytes, of the batches that restored messages are packed into.
    static let pieceBytes = 65_536
    /// The kind that is stored for the answer to a refused publish, which has no `QuorumAnswer`.
    static let refusedPublishKind: UInt8 = 0

    enum ConsumerFlags {
        static let exclusive: UInt8 = 1
        static let automaticAck: UInt8 = 2
        static let forGets: UInt8 = 4
        static let cancelled: UInt8 = 8
    }
}

struct QuorumSnapshotError: Error, Hashable {
    let what: String
}

extension QuorumMachine {
    /// Encodes the whole state.
    func snapshot() -> [UInt8] {
        var bytes: [UInt8] = []
        var writer = QuorumSnapshotWriter()
        _ = writer.write(self, atMost: .max, to: &bytes)
        return bytes
    }

    /// Appends the snapshot's head, which is everything except the messages. `holders` receives each consumer that has
    /// deliveries, with the offset in the head at which those deliveries belong.
    fileprivate func appendHead(to bytes: inout [UInt8], _ holders: inout [QuorumSnapshotWriter.Holder]) {
        bytes.appendNumber(QuorumSnapshot.format)
        limits.append(to: &bytes)
        bytes.appendNumber(now)
        for field in QuorumTotals.fields { bytes.appendNumber(totals[keyPath: field]) }
        bytes.appendNumber(UInt32(origins.count))
        for origin in origins { append(origin, to: &bytes, &holders) }
        appendConsumerList(of: rotation.filter { !$0.isCancelled }, to: &bytes)
        if limits.hasSingleActiveConsumer { appendConsumerList(of: succession, to: &bytes) }
        bytes.appendNumber(deadLettersTaken)
        for count in [returned.count, ready.count, deadLetters.count] { bytes.appendNumber(UInt64(count)) }
    }

    /// Appends the node and the id of each consumer. The rest of a consumer's state is written as part of its node's
    /// state.
    private func appendConsumerList(of consumers: some Collection<QuorumConsumer>, to bytes: inout [UInt8]) {
        bytes.appendNumber(UInt32(consumers.count))
        // order-free: `consumers` is an ordered collection.
        for consumer in consumers {
            bytes.appendNumber(consumer.node)
            bytes.appendNumber(consumer.id)
        }
    }

    /// Appends a node's state with its answers, consumers and prepared transactions. For `holders`, see `appendHead`.
    private func append(
        _ origin: QuorumOrigin, to bytes: inout [UInt8], _ holders: inout [QuorumSnapshotWriter.Holder]
    ) {
        bytes.appendNumber(origin.node)
        bytes.appendNumber(origin.incarnation)
        bytes.appendNumber(origin.next)
        bytes.appendNumber(origin.floor)
        bytes.appendNumber(origin.lastTransaction)
        bytes.appendNumber(UInt32(origin.storedAnswers.count))
        for answer in origin.storedAnswers {
            bytes.appendNumber(answer.number)
            bytes.append(answer.kind?.rawValue ?? QuorumSnapshot.refusedPublishKind)
            bytes.appendNumber(answer.value)
            bytes.appendNumber(answer.second)
        }
        bytes.appendNumber(UInt32(origin.consumers.count))
        // order-free: `consumers` is an array.
        for consumer in origin.consumers { append(consumer, to: &bytes, &holders) }
        bytes.appendNumber(UInt32(origin.prepared.count))
        for prepared in origin.prepared {
            bytes.appendNumber(prepared.incarnation)
            append(prepared, to: &bytes, &holders)
        }
    }

    /// Appends a consumer's fields and the number of its deliveries. The deliveries themselves are written later, so a
    /// consumer that has any is added to `holders` with the offset at which they belong.
    private func append(
        _ consumer: QuorumConsumer, to bytes: inout [UInt8], _ holders: inout [QuorumSnapshotWriter.Holder]
    ) {
        typealias Flags = QuorumSnapshot.ConsumerFlags
        bytes.appendNumber(consumer.id)
        bytes.appendNumber(consumer.nextSequence)
        bytes.appendNumber(consumer.prefetch)
        bytes.appendNumber(consumer.priority)
        var flags: UInt8 = 0
        if consumer.isExclusive { flags |= Flags.exclusive }
        if consumer.isAutomaticAck { flags |= Flags.automaticAck }
        if consumer.isForGets { flags |= Flags.forGets }
        if consumer.isCancelled { flags |= Flags.cancelled }
        bytes.append(flags)
        bytes.append(UInt8(truncatingIfNeeded: consumer.tag.count))
        bytes.append(contentsOf: consumer.tag)
        bytes.appendNumber(UInt64(consumer.held.count))
        if consumer.held.count > 0 { holders.append((bytes.count, consumer)) }
    }

    fileprivate func append(_ entry: QuorumEntry, to bytes: inout [UInt8]) {
        bytes.appendNumber(entry.byteCount)
        bytes.appendNumber(entry.deliveryCount)
        bytes.appendNumber(entry.expiry)
        bytes.appendNumber(entry.flags)
        batches.withBytes(of: entry) { bytes.append(contentsOf: $0) }
    }
}

/// Writes a machine's snapshot part by part. The machine must not change meanwhile.
struct QuorumSnapshotWriter {
    /// A consumer with deliveries, and the offset in the head at which they are to be inserted.
    fileprivate typealias Holder = (headOffset: Int, consumer: QuorumConsumer)

    /// Room for the parts of a snapshot that `QuorumMachine.liveBytes` does not count, such as the limits and totals.
    private static let headroomBytes = 1024

    /// The encoded snapshot without its messages, and how many of these bytes have been written.
    private var head: [UInt8] = []
    private var headWritten = 0
    private var holders: [Holder] = []
    /// The index in `holders` of the consumer whose deliveries are written next, and its first unwritten sequence.
    private var holderIndex = 0
    private var nextSequence: UInt64 = 0
    /// How many messages have been written from `returned`, `ready` and `deadLetters`, which are written in that order.
    private var queuedWritten = 0

    /// Appends about `limit` more bytes of the snapshot to `bytes`, and returns whether the snapshot is complete.
    mutating func write(_ machine: borrowing QuorumMachine, atMost limit: Int, to bytes: inout [UInt8]) -> Bool {
        if head.isEmpty {
            // Reserves room for the whole snapshot, so that it is not copied as it grows.
            bytes.reserveCapacity(machine.liveBytes + Self.headroomBytes)
            machine.appendHead(to: &head, &holders)
        }
        // The size of `bytes` at which this call stops.
        let wouldOverflow = limit >= Int.max - bytes.count
        let end = wouldOverflow ? Int.max : bytes.count + limit
        guard writeHeldDeliveries(of: machine, until: end, to: &bytes) else { return false }
        writeHead(upTo: head.count, to: &bytes)
        return writeQueuedMessages(of: machine, until: end, to: &bytes)
    }

    /// Writes the deliveries that consumers hold. They belong inside `head`, so each consumer's deliveries follow the
    /// part of `head` that ends with that consumer. Returns false if `bytes` reached the size `end` first.
    private mutating func writeHeldDeliveries(
        of machine: borrowing QuorumMachine, until end: Int, to bytes: inout [UInt8]
    ) -> Bool {
        while holderIndex < holders.count {
            writeHead(upTo: holders[holderIndex].headOffset, to: &bytes)
            while let delivery = holders[holderIndex].consumer.held.first(from: nextSequence) {
                guard bytes.count < end else { return false }
                bytes.appendNumber(delivery.sequence)
                machine.append(delivery.entry, to: &bytes)
                nextSequence = delivery.sequence + 1
            }
            holderIndex += 1
            nextSequence = 0
        }
        return true
    }

    /// Writes the messages that no consumer holds. Returns false if `bytes` reached the size `end` first.
    private mutating func writeQueuedMessages(
        of machine: borrowing QuorumMachine, until end: Int, to bytes: inout [UInt8]
    ) -> Bool {
        let returnedCount = machine.returned.count
        let deadLettersStart = returnedCount + machine.ready.count
        let totalCount = deadLettersStart + machine.deadLetters.count
        while queuedWritten < totalCount, bytes.count < end {
            let entry =
                if queuedWritten < returnedCount {
                    machine.returned[queuedWritten]
                } else if queuedWritten < deadLettersStart {
                    machine.ready[queuedWritten - returnedCount]
                } else {
                    machine.deadLetters[queuedWritten - deadLettersStart]
                }
            machine.append(entry, to: &bytes)
            queuedWritten += 1
        }
        return queuedWritten == totalCount
    }

    /// Appends the bytes of the head before `offset` that have not been written yet.
    private mutating func writeHead(upTo offset: Int, to bytes: inout [UInt8]) {
        bytes += head[headWritten..<offset]
        headWritten = offset
    }
}
