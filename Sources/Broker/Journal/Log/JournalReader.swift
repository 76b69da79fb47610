internal import WarrenBasics

/// The state of a journal after it has been read.
package struct RecoveredJournal: Hashable, Sendable {
    /// The position after the last whole batch.
    package var end = JournalPosition.zero
    /// The segment with the highest number; 0 where there is none.
    package var lastSegment: UInt64 = 0
    /// The sequence number of the next batch.
    package var nextSequence: UInt64 = 1
    /// The size of each segment, in ascending order of segment number.
    package var segments: [SegmentSize] = []
    /// The damaged places that were skipped in salvage mode.
    package var damage: [JournalDamage] = []

    /// Creates the state of a journal that has never been written to.
    package init() {}
}

/// A segment and the number of its bytes that are in use.
package struct SegmentSize: Hashable, Sendable {
    /// Segments are numbered from 1.
    package var segment: UInt64
    package var bytes: Int

    package init(segment: UInt64, bytes: Int) {
        self.segment = segment
        self.bytes = bytes
    }
}

/// A place where durable bytes differ from what was written.
package struct JournalDamage: Error, Hashable, Sendable, CustomStringConvertible {
    /// The number of the damaged segment; 0 if the whole journal is gone.
    package var segment: UInt64
    /// The first byte of the batch that cannot be read.
    package var offset: Int
    package var reason: String

    package init(segment: UInt64, offset: Int, reason: String) {
        self.segment = segment
        self.offset = offset
        self.reason = reason
    }

    /// The damage that is reported when a node's whole journal has disappeared.
    package static let gone = JournalDamage(segment: 0, offset: 0, reason: "the journal is gone")

    /// The reason, with its place if there is one.
    package var description: String { segment == 0 ? reason : "segment \(segment), offset \(offset): \(reason)" }
}

/// One record as it is read.
package struct JournalRecord {
    /// The record's kind, as numbered by the journal's owner.
    package let kind: UInt8
    /// The record's bytes. They are valid only inside the closure that receives the record.
    package let payload: UnsafeRawBufferPointer
    /// The segment and the offset of the record's header.
    package let location: JournalLocation
}

extension JournalRecord {
    /// The record at an offset in the bytes of a segment; nil if the bytes end too early.
    init?(in bytes: UnsafeRawBufferPointer, at offset: Int, of segment: UInt64) {
        var reader = ByteReader(bytes, at: offset + RecordHeader.byteCount)
        guard let header = RecordHeader(bytes, at: offset), let payload = reader.bytes(header.payloadBytes) else {
            return nil
        }
        self.init(kind: header.kind, payload: payload, location: JournalLocation(segment: segment, offset: offset))
    }
}

/// Reads segments in order and yields their records. It does no I/O, so tests can pass it any bytes.
///
/// A batch is written only when all earlier batches are durable. So unreadable bytes with no complete batch after them
/// are a write that was interrupted: the journal's "torn end". They are damage instead if a complete batch follows
/// them, or if a batch header shows that they were already durable.
package struct JournalReader {
    private(set) var recovered = RecoveredJournal()
    private let salvages: Bool
    /// The first unreadable place after the last complete batch. It is the torn end, unless a later segment has a
    /// complete batch.
    private var tornEnd: JournalDamage?
    /// The position at which the next batch begins; nil if something before it is missing.
    private var expectedPosition: UInt64?
    private var highestDurable: UInt64 = 0
    private var isFirstBatch = true

    /// The offset and the size of every batch are multiples of this number of bytes.
    private static let batchAlignment = 8

    /// Creates a reader that throws on damage, or skips the damaged bytes if `salvages` is true.
    package init(salvages: Bool = false) { self.salvages = salvages }

    /// Reads the next segment. Segments must be passed in ascending order. Returns the length of the readable part; the
    /// caller truncates the rest once all segments have been read.
    /// - Throws: If durable bytes are damaged.
    package mutating func read(
        segment: UInt64, _ bytes: UnsafeRawBufferPointer, _ visit: (JournalRecord) -> Void
    ) throws(JournalDamage) -> Int {
        // If the previous segment is missing, the position at which this one begins is unknown.
        if segment != recovered.lastSegment &+ 1 { expectedPosition = nil }
        var offset = 0
        var readableBytes = 0
        while offset < bytes.count {
            let problem: String
            switch batch(at: offset, of: bytes, segment) {
            case .whole(let header):
                try checkSequenceAndAdvance(header, segment, offset)
                visitRecords(of: header, at: offset, of: bytes, segment, visit)
                offset += header.batchBytes
                readableBytes = offset
                continue
            case .unreadable(let reason): problem = reason
            }
            // Trailing zeros are preallocated space that was never used.
            if Self.isZero(bytes, from: offset) { break }
            let damage = JournalDamage(segment: segment, offset: offset, reason: problem)
            guard let nextOffset = nextBatch(after: offset, of: bytes, segment) else {
                // No whole batch follows in this segment, so this is the torn end unless a later segment has one.
                if tornEnd == nil { tornEnd = damage }
                expectedPosition = nil
                break
            }
            // A batch is written only once the earlier ones are durable, so these unreadable bytes are damage.
            guard salvages else { throw damage }
            recovered.damage.append(damage)
            offset = nextOffset
        }
        recovered.lastSegment = segment
        recovered.segments.append(SegmentSize(segment: segment, bytes: readableBytes))
        return readableBytes
    }

    /// The result once all segments have been read.
    /// - Throws: If a batch header shows that the journal was durable beyond the last readable batch.
    package mutating func finish() throws(JournalDamage) -> RecoveredJournal {
        if highestDurable > recovered.end.rawValue {
            let damage =
                tornEnd
                ?? JournalDamage(segment: recovered.lastSegment, offset: 0, reason: "the end of the journal is missing")
            guard salvages else { throw damage }
            recovered.damage.append(damage)
        }
        return recovered
    }

    private enum Found {
        case whole(BatchHeader)
        case unreadable(reason: String)
    }

    /// Checks whether a complete, undamaged batch of `segment` begins at `offset`. Returns its header, or else the
    /// reason why not.
    private func batch(at offset: Int, of bytes: UnsafeRawBufferPointer, _ segment: UInt64) -> Found {
        guard bytes.count - offset >= BatchHeader.byteCount else {
            return .unreadable(reason: "less than a batch's header")
        }
        guard let header = BatchHeader(bytes, at: offset) else { return .unreadable(reason: "no batch begins here") }
        let size = header.batchBytes
        guard size >= BatchHeader.byteCount, size % Self.batchAlignment == 0, size <= bytes.count - offset else {
            return .unreadable(reason: "a batch of \(size) bytes where there are \(bytes.count - offset)")
        }
        let batch = UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + size])
        guard BatchHeader.checksum(ofBatch: batch) == header.checksum else {
            return .unreadable(reason: "the checksum is wrong")
        }
        // No real journal reaches a sequence number or a position of 2^62, and adding to such values could overflow.
        guard header.sequence >> 62 == 0, header.position >> 62 == 0 else {
            return .unreadable(reason: "a batch with impossible counts")
        }
        guard header.segment == segment else { return .unreadable(reason: "a batch of segment \(header.segment)") }
        return .whole(header)
    }

    /// Checks that a whole batch directly follows the previous batch, and advances the recovered state past it. A gap
    /// is damage, which is thrown, or only recorded in salvage mode.
    private mutating func checkSequenceAndAdvance(_ header: BatchHeader, _ segment: UInt64, _ offset: Int)
        throws(JournalDamage)
    {
        let isOutOfSequence = !isFirstBatch && header.sequence != recovered.nextSequence
        // Skipping damaged bytes also leaves a gap, which must not be reported a second time.
        let isDamageReported = recovered.damage.last?.segment == segment
        if let tornEnd {
            // A whole batch follows the bytes that looked like a torn end, so they are damage.
            guard salvages else { throw tornEnd }
            recovered.damage.append(tornEnd)
            self.tornEnd = nil
        } else if isOutOfSequence, !isDamageReported {
            let damage = JournalDamage(
                segment: segment, offset: offset,
                reason:
                    "batch \(header.sequence) where \(recovered.nextSequence) should be: something between is missing")
            guard salvages else { throw damage }
            recovered.damage.append(damage)
        }
        isFirstBatch = false
        recovered.nextSequence = header.sequence &+ 1
        recovered.end = JournalPosition(header.position &+ UInt64(header.batchBytes))
        expectedPosition = recovered.end.rawValue
        highestDurable = max(highestDurable, header.durable)
    }

    /// Passes the records of the batch at `offset` to `visit`. Stops at a record that does not fit in the batch.
    private func visitRecords(
        of header: BatchHeader, at offset: Int, of bytes: UnsafeRawBufferPointer, _ segment: UInt64,
        _ visit: (JournalRecord) -> Void
    ) {
        var recordOffset = offset + BatchHeader.byteCount
        let bytesToBatchEnd = UnsafeRawBufferPointer(rebasing: bytes[..<(offset + header.batchBytes)])
        for _ in 0..<header.recordCount {
            guard let record = JournalRecord(in: bytesToBatchEnd, at: recordOffset, of: segment) else { return }
            visit(record)
            recordOffset += RecordHeader(payloadBytes: record.payload.count, kind: record.kind).recordBytes
        }
    }

    /// The offset of the segment's next whole batch after `offset`.
    ///
    /// A client's message may contain bytes that look like a batch. So a batch counts only if its header holds the
    /// correct journal position. No client can know that position, because each journal begins at a random position.
    /// The check also avoids computing a checksum at the wrong offsets.
    private func nextBatch(after offset: Int, of bytes: UnsafeRawBufferPointer, _ segment: UInt64) -> Int? {
        var candidateOffset = offset + Self.batchAlignment
        while candidateOffset + BatchHeader.byteCount <= bytes.count {
            let candidatePosition = expectedPosition.map { $0 &+ UInt64(candidateOffset - offset) }
            if let header = BatchHeader(bytes, at: candidateOffset) {
                // The position cannot be checked if an earlier part of the journal is missing.
                let isPositionPlausible = candidatePosition == nil || header.position == candidatePosition
                if isPositionPlausible, case .whole = batch(at: candidateOffset, of: bytes, segment) {
                    return candidateOffset
                }
            }
            candidateOffset += Self.batchAlignment
        }
        return nil
    }

    /// Whether all bytes from `offset` to the end are zero.
    static func isZero(_ bytes: UnsafeRawBufferPointer, from offset: Int) -> Bool {
        var cursor = offset
        // Compare 8 bytes at a time, because preallocated space is megabytes of zeros.
        while cursor + 8 <= bytes.count {
            if bytes.loadUnaligned(fromByteOffset: cursor, as: UInt64.self) != 0 { return false }
            cursor += 8
        }
        return bytes[cursor...].allSatisfy { $0 == 0 }
    }
}
