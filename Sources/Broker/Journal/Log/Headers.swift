internal import CWarrenJournal
internal import WarrenBasics

/// The header of a batch. Numbers are little-endian.
///
///     0   magic            4 bytes
///     4   checksum         4 bytes   CRC-32C of everything after it
///     8   size             4 bytes   of the batch, this header included; a multiple of 8
///     12  records          4 bytes
///     16  segment          8 bytes   so that a batch of another segment is recognised
///     24  sequence         8 bytes   counts batches; a gap is damage
///     32  position         8 bytes   of the journal, where the batch begins
///     40  durable          8 bytes   the position known to be durable when the batch was handed over
struct BatchHeader {
    /// The bytes "WRNJ" as a little-endian number. Every batch begins with them.
    static let magic: UInt32 = 0x4A4E_5257
    static let byteCount = 48
    /// Bytes of the magic and the checksum, which the checksum does not cover.
    private static let uncheckedBytes = 8

    var checksum: UInt32 = 0
    let batchBytes: Int
    let recordCount: Int
    let segment: UInt64
    let sequence: UInt64
    let position: UInt64
    let durable: UInt64

    static func checksum(ofBatch batch: UnsafeRawBufferPointer) -> UInt32 {
        let checked = ByteReader(batch, at: uncheckedBytes).rest
        return cjournal_crc32c(0, checked.baseAddress, checked.count)
    }

    func write(to batch: UnsafeMutableRawPointer) {
        var writer = ByteWriter(batch, count: Self.byteCount)
        writer.write(Self.magic)
        writer.write(checksum)
        writer.write(UInt32(truncatingIfNeeded: batchBytes))
        writer.write(UInt32(truncatingIfNeeded: recordCount))
        writer.write(segment)
        writer.write(sequence)
        writer.write(position)
        writer.write(durable)
    }
}

extension BatchHeader {
    /// Nil if the bytes are too short or the magic is missing.
    init?(_ bytes: UnsafeRawBufferPointer, at offset: Int) {
        var reader = ByteReader(bytes, at: offset)
        guard reader.uint32() == Self.magic, let checksum = reader.uint32(), let size = reader.uint32(),
            let records = reader.uint32(), let segment = reader.uint64(), let sequence = reader.uint64(),
            let position = reader.uint64(), let durable = reader.uint64()
        else { return nil }
        self.init(
            checksum: checksum, batchBytes: Int(size), recordCount: Int(records), segment: segment, sequence: sequence,
            position: position, durable: durable)
    }
}

/// The header of a record. It is followed by the payload, padded with zeros to a multiple of 8 bytes.
///
///     0   size             4 bytes   of the payload
///     4   kind             1 byte
///     5   checksum         3 bytes   of the payload alone, for a record that is read by itself; 0 in format 1
struct RecordHeader {
    static let byteCount = 8

    let payloadBytes: Int
    let kind: UInt8
    var checksum: UInt32 = 0

    /// The size of the record with its header, rounded up to a multiple of 8 bytes.
    var recordBytes: Int { (Self.byteCount + payloadBytes + 7) & ~7 }

    /// The low 24 bits of the payload's CRC-32C. The result is never 0, because 0 means that a record has no checksum.
    static func checksum(of payload: UnsafeRawBufferPointer) -> UInt32 {
        max(cjournal_crc32c(0, payload.baseAddress, payload.count) & 0xFF_FFFF, 1)
    }

    /// Whether a payload has the header's checksum; true if the header has none.
    func matches(_ payload: UnsafeRawBufferPointer) -> Bool { checksum == 0 || checksum == Self.checksum(of: payload) }

    @inline(__always)
    func write(to record: UnsafeMutableRawPointer) {
        var writer = ByteWriter(record, count: Self.byteCount)
        writer.write(UInt32(truncatingIfNeeded: payloadBytes))
        // The kind takes the lowest byte of the word, and the checksum the other three.
        writer.write(UInt32(kind) | checksum << 8)
    }
}

extension RecordHeader {
    /// Nil if the bytes are too short.
    @inline(__always)
    init?(_ bytes: UnsafeRawBufferPointer, at offset: Int) {
        var reader = ByteReader(bytes, at: offset)
        guard let size = reader.uint32(), let kindAndChecksum = reader.uint32() else { return nil }
        self.init(
            payloadBytes: Int(size), kind: UInt8(truncatingIfNeeded: kindAndChecksum), checksum: kindAndChecksum >> 8)
    }
}
