internal import WarrenJournal

/// The layout of a message's record.
///
///     0   location         8 bytes   where the journal holds it, 0 for nowhere        | known in memory only
///     8   publish          8 bytes   the number of the publish that waits for the disk | and not journaled
///     16  publisher        8 bytes   the channel that made it, 0 for none              |
///     24  body size        8 bytes
///     32  header size      4 bytes   the content header's payload as it came (AMQP 0-9-1 §4.2.6.1)
///     36  key size         2 bytes   exchange and routing key as `basic.publish` carried them, then each key of `BCC`:
///                                     all are short strings
///     38  flags            2 bytes
///     40  key, header, then the body; or, above `Limits.chunkBytes`, the body's id and a table of its chunks
///
/// The key, header and body are stored in wire format, so a delivery needs only three memory copies. The journal stores
/// everything after the first 24 bytes unchanged, so journaling needs only one.
enum MessageRecord {
    /// The size of `MemoryFields`, with which a record begins.
    static let memoryBytes = 24
    /// The size of `FixedFields`, which follow the `MemoryFields`.
    static let fixedBytes = 16
    /// The size of the id that a record stores in place of a chunked body.
    private static let bodyIDBytes = 8
    /// Bit in the flags: the body is stored in chunks.
    static let chunked: UInt16 = 1

    /// The first fields of a record, which are never journaled.
    struct MemoryFields: BitwiseCopyable {
        var location = JournalLocation.none
        var publish: UInt64 = 0
        var publisher: UInt64 = 0
    }

    /// The sizes and flags of a record. The journal stores them exactly as they are laid out in memory.
    struct FixedFields: BitwiseCopyable {
        let bodyBytes: UInt64
        let headerBytes: UInt32
        let keyBytes: UInt16
        let flags: UInt16
    }

    struct Shape {
        let bodyBytes: Int
        let headerBytes: Int
        let keyBytes: Int
        let isChunked: Bool

        var keyOffset: Int { MessageRecord.memoryBytes + MessageRecord.fixedBytes }
        var headerOffset: Int { keyOffset + keyBytes }
        /// Offset of the body, or of its id if it is in chunks.
        var bodyOffset: Int { keyOffset + keyBytes + headerBytes }
        var chunkCount: Int { isChunked ? MessageRecord.chunkCount(bodyBytes) : 0 }
        /// Bytes of the message in the journal, without its chunks.
        var journaledBytes: Int {
            bodyOffset - MessageRecord.memoryBytes + (isChunked ? MessageRecord.bodyIDBytes : bodyBytes)
        }
    }

    /// Bytes of a whole record in memory, without the body's chunks.
    @inline(__always)
    static func byteCount(key: Int, header: Int, body: Int, isChunked: Bool) -> Int {
        // In place of a chunked body, the record holds the body's id and a table of its chunks.
        let bodyPart = isChunked ? bodyIDBytes + chunkCount(body) * MemoryLayout<Chunk>.stride : body
        return memoryBytes + fixedBytes + key + header + bodyPart
    }

    static func chunkCount(_ bodyBytes: Int) -> Int { (bodyBytes + Limits.chunkBytes - 1) / Limits.chunkBytes }

    /// Writes everything but the body and returns where the body belongs.
    @inline(__always)
    static func begin(
        _ record: UnsafeMutableRawPointer, key: UnsafeRawBufferPointer, header: UnsafeRawBufferPointer,
        bodyBytes: Int, isChunked: Bool
    ) -> UnsafeMutableRawPointer {
        begin(record, key: key, headerBytes: header.count, bodyBytes: bodyBytes, isChunked: isChunked) {
            if let start = header.baseAddress { $0.copyMemory(from: start, byteCount: header.count) }
        }
    }

    /// Writes everything but the body, and returns where the body belongs. `writeHeader` must write the `headerBytes`
    /// bytes of the content header to the address that it is given.
    @inline(__always)
    static func begin(
        _ record: UnsafeMutableRawPointer, key: UnsafeRawBufferPointer, headerBytes: Int, bodyBytes: Int,
        isChunked: Bool, writeHeader: (UnsafeMutableRawPointer) -> Void
    ) -> UnsafeMutableRawPointer {
        record.storeBytes(of: MemoryFields(), as: MemoryFields.self)
        let fixed = FixedFields(
            bodyBytes: UInt64(bodyBytes), headerBytes: UInt32(truncatingIfNeeded: headerBytes),
            keyBytes: UInt16(truncatingIfNeeded: key.count), flags: isChunked ? chunked : 0)
        (record + memoryBytes).storeBytes(of: fixed, as: FixedFields.self)
        var target = record + memoryBytes + fixedBytes
        if let start = key.baseAddress { target.copyMemory(from: start, byteCount: key.count) }
        target += key.count
        writeHeader(target)
        return target + headerBytes
    }

    @inline(__always)
    static func shape(of record: UnsafeRawPointer) -> Shape {
        let fixed = (record + memoryBytes).loadUnaligned(as: FixedFields.self)
        return Shape(
            bodyBytes: Int(truncatingIfNeeded: fixed.bodyBytes), headerBytes: Int(fixed.headerBytes),
            keyBytes: Int(fixed.keyBytes), isChunked: fixed.flags & chunked != 0)
    }

    /// Bytes at the start of the key that clients see: exchange and routing key, without the keys of `BCC`.
    @inline(__always)
    static func visibleKeyBytes(of record: UnsafeRawPointer, _ shape: Shape) -> Int {
        let key = record + shape.keyOffset
        // Both are short strings: one length byte, followed by the text.
        let exchangeBytes = 1 + Int(key.load(as: UInt8.self))
        let routingKeyBytes = 1 + Int(key.load(fromByteOffset: exchangeBytes, as: UInt8.self))
        return min(shape.keyBytes, exchangeBytes + routingKeyBytes)
    }

    @inline(__always)
    static func isChunked(_ record: UnsafeRawPointer) -> Bool { shape(of: record).isChunked }

    /// The shape of a message as the journal holds it; nil if the bytes are malformed.
    static func shape(journaled message: UnsafeRawBufferPointer) -> Shape? {
        guard message.count >= fixedBytes, let start = message.baseAddress else { return nil }
        // The journal omits the in-memory fields. Pointing before the buffer is safe, because `shape(of:)` never reads
        // them.
        let shape = shape(of: start - memoryBytes)
        guard shape.bodyBytes >= 0, UInt64(shape.bodyBytes) <= Limits.messageBytes,
            shape.journaledBytes == message.count
        else { return nil }
        return shape
    }

    /// The size of the body of a journaled message whose shape has been checked.
    @inline(__always)
    static func bodyBytes(journaled message: UnsafeRawBufferPointer) -> UInt32 {
        UInt32(truncatingIfNeeded: message.loadUnaligned(as: FixedFields.self).bodyBytes)
    }

    // MARK: In memory only

    /// Where the journal holds the message.
    @inline(__always)
    static func location(of record: UnsafeRawPointer) -> JournalLocation {
        record.load(as: MemoryFields.self).location
    }

    @inline(__always)
    static func setLocation(_ location: JournalLocation, of record: UnsafeMutableRawPointer) {
        var fields = record.load(as: MemoryFields.self)
        fields.location = location
        record.storeBytes(of: fields, as: MemoryFields.self)
    }

    /// The publish whose confirm waits for the disk: its channel's number in `Node.publishers` (0 for none), and its
    /// sequence number.
    @inline(__always)
    static func publish(of record: UnsafeRawPointer) -> (publisher: UInt64, number: UInt64) {
        let fields = record.load(as: MemoryFields.self)
        return (fields.publisher, fields.publish)
    }

    /// Sets the publish whose confirm waits for the disk; see `publish(of:)`. A `publisher` of 0 means that none waits.
    @inline(__always)
    static func setPublish(_ number: UInt64, by publisher: UInt64, of record: UnsafeMutableRawPointer) {
        let fields = MemoryFields(location: location(of: record), publish: number, publisher: publisher)
        record.storeBytes(of: fields, as: MemoryFields.self)
    }

    // MARK: Chunks

    /// A part of a large body: where it is in memory, and where the journal holds it.
    struct Chunk: BitwiseCopyable {
        private static let nowhere = UInt64.max
        private var rawMemory = Self.nowhere
        var location = JournalLocation.none

        init(memory: RecordPosition? = nil, location: JournalLocation = .none) {
            self.location = location
            self.memory = memory
        }

        /// Nil while the chunk is only on disk.
        var memory: RecordPosition? {
            get { rawMemory == Self.nowhere ? nil : RecordPosition(rawValue: rawMemory) }
            set { rawMemory = newValue?.rawValue ?? Self.nowhere }
        }
    }

    /// The id that links a large body to its chunk records in the journal; 0 until one is assigned.
    static func bodyID(of record: UnsafeRawPointer, _ shape: Shape) -> UInt64 {
        UInt64(littleEndian: record.loadUnaligned(fromByteOffset: shape.bodyOffset, as: UInt64.self))
    }

    static func setBodyID(_ id: UInt64, of record: UnsafeMutableRawPointer, _ shape: Shape) {
        record.storeBytes(of: id.littleEndian, toByteOffset: shape.bodyOffset, as: UInt64.self)
    }

    static func chunk(_ index: Int, of record: UnsafeRawPointer, _ shape: Shape) -> Chunk {
        record.loadUnaligned(fromByteOffset: chunkOffset(of: index, shape), as: Chunk.self)
    }

    static func setChunk(_ index: Int, to chunk: Chunk, of record: UnsafeMutableRawPointer, _ shape: Shape) {
        record.storeBytes(of: chunk, toByteOffset: chunkOffset(of: index, shape), as: Chunk.self)
    }

    /// Where entry `index` of the chunk table begins, in bytes from the start of the message's record. The table
    /// follows the body's id.
    private static func chunkOffset(of index: Int, _ shape: Shape) -> Int {
        shape.bodyOffset + bodyIDBytes + index * MemoryLayout<Chunk>.stride
    }

    /// The size in bytes of chunk `index` of a body. Only the last chunk can be smaller than `Limits.chunkBytes`.
    static func chunkBytes(_ index: Int, of bodyBytes: Int) -> Int {
        min(Limits.chunkBytes, bodyBytes - index * Limits.chunkBytes)
    }
}
