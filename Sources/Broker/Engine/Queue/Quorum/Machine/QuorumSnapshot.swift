internal import DequeModule
internal import WarrenBasics

/// The whole state of a quorum queue as bytes: the same state produces the same bytes on every member.
///
/// Sizes are in bytes; numbers are little-endian. A list is its length 4 and its elements.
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
    /// This older format has neither dead letters nor transactions. The number of the other ready messages comes after
    /// the messages that came back.
    static let formerFormat: UInt32 = 1
    static let entryBytes = 20
    static let originBytes = 44
    static let answerBytes = 25
    static let consumerBytes = 48
    /// The approximate size, in bytes, of the batches that restored messages are packed into.
    static let pieceBytes = 65_536

    enum ConsumerFlags {
        static let exclusive: UInt8 = 1
        static let automaticAck: UInt8 = 2
        static let forGets: UInt8 = 4
        static let cancelled: UInt8 = 8
    }
}

/// Why bytes cannot be read as a snapshot.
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
        appendNames(of: rotation.filter { !$0.isCancelled }, to: &bytes)
        if limits.hasSingleActiveConsumer { appendNames(of: succession, to: &bytes) }
        bytes.appendNumber(deadLettersTaken)
        for count in [returned.count, ready.count, deadLetters.count] { bytes.appendNumber(UInt64(count)) }
    }

    private func appendNames(of consumers: some Collection<QuorumConsumer>, to bytes: inout [UInt8]) {
        bytes.appendNumber(UInt32(consumers.count))
        // order-free: `consumers` is an ordered collection.
        for consumer in consumers {
            bytes.appendNumber(consumer.node)
            bytes.appendNumber(consumer.id)
        }
    }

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
            bytes.append(answer.kind?.rawValue ?? 0)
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

    private func append(
        _ consumer: QuorumConsumer, to bytes: inout [UInt8], _ holders: inout [QuorumSnapshotWriter.Holder]
    ) {
        typealias Flags = QuorumSnapshot.ConsumerFlags
        bytes.appendNumber(consumer.id)
        bytes.appendNumber(consumer.nextSequence)
        bytes.appendNumber(consumer.prefetch)
        bytes.appendNumber(consumer.priority)
        bytes.append(
            (consumer.isExclusive ? Flags.exclusive : 0) | (consumer.isAutomaticAck ? Flags.automaticAck : 0)
                | (consumer.isForGets ? Flags.forGets : 0) | (consumer.isCancelled ? Flags.cancelled : 0))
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
    fileprivate typealias Holder = (place: Int, consumer: QuorumConsumer)

    /// Room for the parts of a snapshot that `QuorumMachine.liveBytes` does not count, such as the limits and totals.
    private static let headroomBytes = 1024

    /// The encoded snapshot without its messages, and how many of these bytes have been written.
    private var head: [UInt8] = []
    private var headWritten = 0
    private var holders: [Holder] = []
    /// The index in `holders` of the consumer whose deliveries are written next, and its first unwritten sequence.
    private var holder = 0
    private var sequence: UInt64 = 0
    /// How many messages have been written from `returned`, `ready` and `deadLetters`, which are written in that order.
    private var count = 0

    /// Appends about `limit` bytes; returns whether the snapshot is complete.
    mutating func write(_ machine: borrowing QuorumMachine, atMost limit: Int, to bytes: inout [UInt8]) -> Bool {
        if head.isEmpty {
            // Reserves room for the whole snapshot, so that it is not copied as it grows.
            bytes.reserveCapacity(machine.liveBytes + Self.headroomBytes)
            machine.appendHead(to: &head, &holders)
        }
        // The size of `bytes` at which this call stops. The comparison prevents an overflow.
        let end = limit < .max - bytes.count ? bytes.count + limit : .max
        guard writeHeldDeliveries(of: machine, until: end, to: &bytes) else { return false }
        writeHead(through: head.count, to: &bytes)
        return writeQueuedMessages(of: machine, until: end, to: &bytes)
    }

    /// Writes the consumers' deliveries, each after its part of the head. Returns false if `bytes` reached the size
    /// `end` first.
    private mutating func writeHeldDeliveries(
        of machine: borrowing QuorumMachine, until end: Int, to bytes: inout [UInt8]
    ) -> Bool {
        while holder < holders.count {
            writeHead(through: holders[holder].place, to: &bytes)
            while let delivery = holders[holder].consumer.held.first(from: sequence) {
                guard bytes.count < end else { return false }
                bytes.appendNumber(delivery.sequence)
                machine.append(delivery.entry, to: &bytes)
                sequence = delivery.sequence + 1
            }
            holder += 1
            sequence = 0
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
        while count < totalCount, bytes.count < end {
            let entry =
                if count < returnedCount {
                    machine.returned[count]
                } else if count < deadLettersStart {
                    machine.ready[count - returnedCount]
                } else {
                    machine.deadLetters[count - deadLettersStart]
                }
            machine.append(entry, to: &bytes)
            count += 1
        }
        return count == totalCount
    }

    private mutating func writeHead(through place: Int, to bytes: inout [UInt8]) {
        bytes += head[headWritten..<place]
        headWritten = place
    }
}
