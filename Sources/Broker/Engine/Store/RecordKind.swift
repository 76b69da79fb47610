internal import WarrenBasics
internal import WarrenJournal

/// The kinds of records in a node's journal. Sizes are in bytes; numbers are little-endian.
///
///     publish, transient    a `PublishRecord`
///     settle                for each message: `MessageName` 16
///     settleRange           for each range: queue's id 8 | first sequence 8 | last sequence 8
///     transactionPublish    transaction 8 | the fields of `publish`
///     transactionSettle     transaction 8 | the fields of `settle`
///     committed             transaction 8
///     topology              see `TopologyRecord`
///     chunk                 a `ChunkRecord`
///     raftWrite, raftSnapshot   see `RaftRecord`
///     begunAnew             queue's id 8
///     stopped               for each queue: id 8 | arrival 8
///
/// A settlement removes the message that it identifies, whether the message's record comes before or after the
/// settlement. A large transaction is written in several steps, and its records count only if its `committed` record
/// follows.
enum RecordKind: UInt8 {
    case publish = 1
    /// Messages that have left their queues for good.
    case settle = 2
    /// Ready messages that were purged.
    case settleRange = 3
    case transactionPublish = 4
    case transactionSettle = 5
    /// Marks a multi-step commit as complete, so that recovery applies its records.
    case committed = 6
    case topology = 7
    /// A part of a large body. It takes effect only when a publish refers to the body.
    case chunk = 8
    /// No longer written, and ignored when read. Earlier versions used it to record how far a queue had delivered.
    case delivered = 9
    /// A message that was journaled only to free memory. A restart ignores the message.
    case transient = 10
    /// The hard state of a Raft group and entries of its log.
    case raftWrite = 11
    /// A piece of a snapshot of a Raft group.
    case raftSnapshot = 12
    /// Earlier records of the queue's messages are obsolete. Later records may reuse the same sequence numbers.
    case begunAnew = 13
    /// Written at a clean shutdown. It gives the arrival number of each queue's last delivered message. Only the last
    /// such record counts, and the next start cancels it with an empty one.
    case stopped = 14

    /// The size of one range in a `settleRange` record.
    static let rangeBytes = 24
}

/// Identifies one message of one queue in the journal's records.
struct MessageName: Hashable {
    static let byteCount = 16
    /// The bit that earlier versions set in a journaled sequence to mark the message as delivered.
    static let deliveredBit: UInt64 = 1 << 63

    let queue: UInt64
    let sequence: UInt64

    @inline(__always)
    func write(to writer: inout ByteWriter) {
        writer.write(queue)
        writer.write(sequence)
    }
}

extension MessageName {
    /// Nil if the bytes are malformed.
    init?(from reader: inout ByteReader) {
        guard let queue = reader.uint64(), let sequence = reader.uint64(),
            queue.isPlausibleID, (sequence & ~Self.deliveredBit).isPlausibleID
        else { return nil }
        self.init(queue: queue, sequence: sequence)
    }
}

/// A message's record in the journal, read in place.
///
///     0   expiry           8 bytes   nanoseconds since 1970, all ones for never
///     8   queues           4 bytes   with the bit `ownExpiries`, the expiry above does not count
///     12  message size     4 bytes
///     16  for each queue:  16 bytes  a `MessageName`; the highest bit of its sequence does not count
///                          8 bytes   only with `ownExpiries`: the message's expiry in this queue
///         message                     see `MessageRecord`; of a body in chunks only the id
struct PublishRecord {
    static let headerBytes = 16
    /// A flag in the journaled number of queues. If it is set, each queue has its own expiry for the message.
    static let ownExpiries = 1 << 31

    private let wallExpiry: UInt64
    let nameCount: Int
    /// The size of one queue's row in `nameTable`: a `MessageName`, followed by an expiry if each queue has its own.
    private let rowBytes: Int
    let shape: MessageRecord.Shape
    /// The message as in `MessageRecord`, without the fields that exist only in memory.
    let message: UnsafeRawBufferPointer
    private let nameTable: UnsafeRawBufferPointer

    /// Reads the payload of a record; nil if it is malformed. The caller must first strip any leading transaction
    /// number.
    init?(_ payload: UnsafeRawBufferPointer) {
        var reader = ByteReader(payload)
        guard let wallExpiry = reader.uint64(), let countAndFlag = reader.uint32(), let messageBytes = reader.uint32()
        else { return nil }
        let queueCount = Int(countAndFlag) & ~Self.ownExpiries
        let hasOwnExpiries = countAndFlag != queueCount
        let rowBytes = MessageName.byteCount + (hasOwnExpiries ? MemoryLayout<UInt64>.size : 0)
        guard queueCount > 0, let nameTable = reader.bytes(queueCount * rowBytes), reader.remaining == messageBytes,
            let shape = MessageRecord.shape(journaled: reader.rest)
        else { return nil }
        for index in 0..<queueCount {
            var row = ByteReader(nameTable, at: index * rowBytes)
            if MessageName(from: &row) == nil { return nil }
        }
        self.wallExpiry = wallExpiry
        nameCount = queueCount
        self.rowBytes = rowBytes
        self.shape = shape
        message = reader.rest
        self.nameTable = nameTable
    }

    /// Writes the fixed fields. `names` is the number of queues, combined with the `ownExpiries` flag if that applies.
    @inline(__always)
    static func writeHeader(to writer: inout ByteWriter, wallExpiry: UInt64, names: Int, messageBytes: Int) {
        writer.write(wallExpiry)
        writer.write(UInt32(truncatingIfNeeded: names))
        writer.write(UInt32(truncatingIfNeeded: messageBytes))
    }

    /// Reads a message's record, including one that is part of a transaction. Nil for any other record.
    init?(_ record: JournalRecord) {
        switch RecordKind(rawValue: record.kind) {
        case .publish?, .transient?: self.init(record.payload)
        case .transactionPublish?:
            let commitNumberBytes = MemoryLayout<UInt64>.size
            self.init(record.payload.dropFirst(commitNumberBytes))
        default: return nil
        }
    }

    /// The queue id and sequence in row `index` of the record's list of queues. The obsolete `deliveredBit` is cleared.
    func name(_ index: Int) -> MessageName {
        var row = ByteReader(nameTable, at: index * rowBytes)
        // `init` has checked that all names are there.
        let name = MessageName(from: &row) ?? MessageName(queue: 0, sequence: 0)
        return MessageName(queue: name.queue, sequence: name.sequence & ~MessageName.deliveredBit)
    }

    /// When the message expires in one of the queues: nanoseconds since 1970, or `QueueEntry.never`.
    func expiry(_ index: Int) -> UInt64 {
        let hasOwnExpiries = rowBytes > MessageName.byteCount
        guard hasOwnExpiries else { return wallExpiry }
        // In the queue's row, the expiry follows the name.
        let expiryOffset = index * rowBytes + MessageName.byteCount
        return nameTable.dropFirst(expiryOffset).firstNumber ?? wallExpiry
    }

    /// The id of the body. It is meaningful only if `shape.isChunked`, because otherwise these are the body's first
    /// bytes.
    var bodyID: UInt64? { message.dropFirst(shape.bodyOffset - MessageRecord.memoryBytes).firstNumber }

    /// Whether the record holds the message with this queue and sequence.
    func names(_ name: MessageName) -> Bool { (0..<nameCount).contains { self.name($0) == name } }
}

/// A part of a large body in the journal, read in place.
///
///     0   body             8 bytes   its id
///     8   index            8 bytes   of the part
///     16  bytes
struct ChunkRecord {
    static let headerBytes = 16

    let body: UInt64
    let index: UInt64
    let bytes: UnsafeRawBufferPointer

    /// Nil if the payload is too short.
    init?(_ payload: UnsafeRawBufferPointer) {
        var reader = ByteReader(payload)
        guard let body = reader.uint64(), let index = reader.uint64() else { return nil }
        self.body = body
        self.index = index
        bytes = reader.rest
    }
}

extension UInt64 {
    /// Whether an id, index or sequence that was read from the journal is below 2^62. Real ones never get that high,
    /// and adding to a damaged one could overflow.
    @inline(__always)
    var isPlausibleID: Bool { self >> 62 == 0 }
}

extension UnsafeRawBufferPointer {
    /// The number in the first 8 bytes; nil if there are fewer.
    var firstNumber: UInt64? {
        var reader = ByteReader(self)
        return reader.uint64()
    }

    func dropFirst(_ bytes: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: self[Swift.min(bytes, count)...])
    }
}
