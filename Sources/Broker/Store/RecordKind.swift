internal import Journal

/// The kinds of records in a node's journal. Fields are listed with their sizes in octets; numbers are little-endian.
///
/// A message is named by its queue's id and its sequence. A settlement ends the message of that name, whether the
/// message's record comes before it or after it. Records of a commit of several ticks count only if its `committed`
/// record follows.
enum RecordKind: UInt8 {
    /// A message: expiry 8 (nanoseconds since 1970, all ones for never), number of queues 4, message bytes 4, then for
    /// each queue its id 8 and the message's sequence 8 (its highest bit does not count), then the message (see
    /// `MessageRecord`; of a body in chunks only the id). If the highest bit of the number of queues is set, the message's
    /// expiry in each queue, 8, follows its sequence there, and the first one does not count.
    case publish = 1
    /// Messages that ended: for each its queue's id 8 and its sequence 8.
    case settle = 2
    /// Ready messages that were purged: for each range the queue's id 8, the first sequence 8 and the last 8.
    case settleRange = 3
    /// The number of the transaction 8, then the fields of `publish` or `settle`.
    case transactionPublish = 4
    case transactionSettle = 5
    /// The end of a commit: the number of the transaction 8.
    case committed = 6
    /// A change of the topology; see `TopologyRecord`.
    case topology = 7
    /// A part of a large body: the body's id 8, which part 8, then its bytes. It counts once a publish names the body.
    case chunk = 8
    /// Ignored. Earlier versions noted with it how far a queue had delivered, but only after the deliveries.
    case delivered = 9
    /// As `publish`, for a message that was journaled only to free memory. It is ignored after a restart.
    case transient = 10
    /// The hard state of a Raft group and entries of its log; see `RaftRecord`.
    case raftWrite = 11
    /// A piece of a snapshot of a Raft group; see `RaftRecord`.
    case raftSnapshot = 12
    /// A queue's id 8: earlier records of its messages do not count any more. The same names may follow again.
    case begunAnew = 13
    /// An orderly stop. For each queue its id 8 and an arrival 8: later messages have never been delivered. Only the last
    /// such record counts, and a start cancels it with an empty one.
    case stopped = 14
}

/// One message of one queue, as records name it.
struct MessageName: Hashable {
    static let byteCount = 16
    /// Bit in a written sequence with which earlier versions marked a message that had been delivered.
    static let deliveredBit: UInt64 = 1 << 63

    let queue: UInt64
    let sequence: UInt64

    @inline(__always)
    func write(_ target: UnsafeMutableRawPointer) {
        target.storeBytes(of: queue.littleEndian, as: UInt64.self)
        target.storeBytes(of: sequence.littleEndian, toByteOffset: 8, as: UInt64.self)
    }
}

/// A message's record in the journal, read in place.
struct PublishRecord {
    /// Bit in the written number of queues: the message has an expiry of its own in each.
    static let ownExpiries = 1 << 31

    private let wallExpiry: UInt64
    let nameCount: Int
    /// Bytes of each name, with the expiry behind it if there is one.
    private let nameBytes: Int
    let shape: MessageRecord.Shape
    /// The message as in `MessageRecord`, without the fields that exist only in memory.
    let message: UnsafeRawBufferPointer
    private let payload: UnsafeRawBufferPointer

    /// Reads a payload without the number of a transaction before it; nil if it is malformed.
    init?(_ payload: UnsafeRawBufferPointer) {
        guard let wallExpiry = payload.number(at: 0), let sizes = payload.number(at: 8) else { return nil }
        let (written, messageBytes) = (Int(sizes & 0xFFFF_FFFF), Int(sizes >> 32))
        let names = written & ~Self.ownExpiries
        let nameBytes = MessageName.byteCount + (written == names ? 0 : 8)
        let start = 16 + names * nameBytes
        guard names > 0, payload.count - start == messageBytes,
            let shape = MessageRecord.shape(journaled: payload.dropFirst(start)),
            (0..<names).allSatisfy({ payload.name(at: 16 + $0 * nameBytes) != nil })
        else { return nil }
        self.wallExpiry = wallExpiry
        nameCount = names
        self.nameBytes = nameBytes
        self.shape = shape
        message = payload.dropFirst(start)
        self.payload = payload
    }

    /// Reads a record of a message, also one of a transaction.
    init?(_ record: JournalRecord) {
        switch RecordKind(rawValue: record.kind) {
        case .publish?, .transient?: self.init(record.payload)
        case .transactionPublish?: self.init(record.payload.dropFirst(8))
        default: return nil
        }
    }

    /// One of the names.
    func name(_ index: Int) -> MessageName {
        // `init` has checked that all names are there.
        let name = payload.name(at: 16 + index * nameBytes) ?? MessageName(queue: 0, sequence: 0)
        return MessageName(queue: name.queue, sequence: name.sequence & ~MessageName.deliveredBit)
    }

    /// When the message expires in one of the queues: nanoseconds since 1970, or `QueueEntry.never`.
    func expiry(_ index: Int) -> UInt64 {
        guard nameBytes > MessageName.byteCount else { return wallExpiry }
        return payload.number(at: 16 + index * nameBytes + MessageName.byteCount) ?? wallExpiry
    }

    func names(_ name: MessageName) -> Bool { (0..<nameCount).contains { self.name($0) == name } }
}

extension UnsafeRawBufferPointer {
    /// The number at an offset; nil if the buffer is too short.
    func number(at place: Int) -> UInt64? {
        guard place >= 0, count - place >= 8 else { return nil }
        return UInt64(littleEndian: loadUnaligned(fromByteOffset: place, as: UInt64.self))
    }

    /// The name of a message at an offset; nil if it is malformed.
    func name(at place: Int) -> MessageName? {
        guard let queue = number(at: place), let sequence = number(at: place + 8),
            // No id or sequence gets this high. Adding to one that is damaged could overflow.
            queue >> 62 == 0, (sequence & ~MessageName.deliveredBit) >> 62 == 0
        else { return nil }
        return MessageName(queue: queue, sequence: sequence)
    }

    func dropFirst(_ bytes: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: self[Swift.min(bytes, count)...])
    }
}
