/// A node's journal: records of everything that must outlive the node, in order, and how many of them are durable.
///
/// The loop appends during a tick and flushes at its end. While one batch is being written the next one collects
/// records, so that one sync serves every queue, channel and transaction that came meanwhile. To wait for durability,
/// remember ``appended`` and wait until ``durable`` reaches it.
public struct Journal {
    /// The size in bytes at which a segment is full and the next one is started.
    public static let segmentBytes = 32 << 20

    private let storage: any Storage
    private let segmentLimit: Int
    /// Whether records are stored. If not, there is no need to append any.
    public let keepsBytes: Bool
    /// The position after the last record.
    public private(set) var appended: JournalPosition
    /// The position up to which all records are durable.
    public private(set) var durable: JournalPosition
    /// The segment of the last record, and the offset in it at which the next batch begins.
    public private(set) var segment: UInt64
    private var offset = 0
    private var sequence: UInt64
    private var gathering = JournalBatch()
    private var spare: JournalBatch? = JournalBatch()
    private var isWriting = false
    /// The location of the last record.
    public private(set) var location = JournalLocation.none
    /// Every record before this one has been written, so that it can be read back.
    public private(set) var readable = JournalLocation.none
    private var handedEnd = JournalLocation.none
    /// The error after which nothing is written any more.
    package private(set) var failure: StorageError?
    /// Bytes of all segments that have not been removed, in the order of their numbers.
    package private(set) var segmentSizes: [SegmentSize] = []

    /// Continues the journal that was recovered from its storage, or begins a new one.
    package init(
        storage: any Storage, after recovered: RecoveredJournal = RecoveredJournal(),
        segmentLimit: Int = Journal.segmentBytes
    ) {
        self.storage = storage
        self.segmentLimit = segmentLimit
        keepsBytes = storage.keepsBytes
        appended = recovered.end
        durable = recovered.end
        segment = recovered.lastSegment + 1
        sequence = recovered.nextSequence
        segmentSizes = recovered.segments
        // All recovered records can be read back.
        readable = JournalLocation(segment: segment, offset: 0)
        handedEnd = readable
    }

    /// Adds a record to ``segment`` and returns the memory for its payload, valid until the next record is added. Call
    /// this only if ``keepsBytes`` is true.
    @inline(__always)
    public mutating func append(kind: UInt8, byteCount: Int) -> UnsafeMutableRawPointer {
        if gathering.isEmpty { beginBatch() }
        let before = gathering.byteCount
        location = JournalLocation(segment: segment, offset: offset &+ before)
        let payload = gathering.append(kind: kind, byteCount: byteCount)
        appended = JournalPosition(appended.rawValue + UInt64(gathering.byteCount - before))
        return payload
    }

    /// The segment that the next record will go to.
    public mutating func openSegment() -> UInt64 {
        if gathering.isEmpty, offset >= segmentLimit {
            segment += 1
            offset = 0
        }
        return segment
    }

    @inline(never)
    private mutating func beginBatch() {
        _ = openSegment()
        appended = JournalPosition(appended.rawValue + UInt64(BatchHeader.byteCount))
    }

    /// Counts bytes without keeping them, so that confirms still wait for the storage's answer.
    public mutating func pass(byteCount: Int) {
        appended = JournalPosition(appended.rawValue + UInt64(max(byteCount, 1)))
    }

    /// Whether something waits to be handed to the storage.
    public var hasUnwritten: Bool { !isWriting && failure == nil && written < appended }
    /// Memory of records that the storage has not written yet, in bytes.
    public var pendingBytes: Int {
        (gathering.isEmpty ? 0 : gathering.byteCount) + (isWriting && keepsBytes ? handedBytes : 0)
    }
    private var handedBytes = 0
    /// Whether something is being written or waits to be.
    public var isBusy: Bool {
        guard failure == nil else { return false }
        return isWriting || durable < appended
    }
    /// Everything up to here is durable or on its way to the storage.
    public var written: JournalPosition { isWriting ? handedOver : durable }
    private var handedOver = JournalPosition.zero

    /// The batch to hand to the storage: nil while one is under way or nothing has been appended.
    package mutating func beginFlush() -> (storage: any Storage, batch: JournalBatch)? {
        guard hasUnwritten else { return nil }
        isWriting = true
        handedOver = appended
        let batch = gathering
        gathering = spare ?? JournalBatch()
        spare = nil
        if keepsBytes {
            if offset == 0 { segmentSizes.append(SegmentSize(segment: segment, bytes: 0)) }
            batch.close(
                segment: segment, offset: offset, sequence: sequence,
                position: appended.rawValue - UInt64(batch.byteCount), durable: durable.rawValue)
            sequence += 1
            handedBytes = batch.byteCount
            offset += batch.byteCount
            handedEnd = JournalLocation(segment: segment, offset: offset)
            segmentSizes[segmentSizes.count - 1].bytes = offset
        }
        return (storage, batch)
    }

    /// Records the result of writing the batch that was in flight.
    package mutating func completed(_ batch: JournalBatch, _ error: StorageError?) {
        isWriting = false
        batch.reset()
        spare = batch
        if let error {
            failure = failure ?? error
        } else {
            durable = handedOver
            readable = handedEnd
        }
    }

    /// Removes the oldest segments, up to and including `last`.
    public mutating func removeSegments(through last: UInt64) {
        while let oldest = segmentSizes.first, oldest.segment <= last, oldest.segment < segment {
            segmentSizes.removeFirst()
            storage.remove(segment: oldest.segment)
        }
    }

    /// Bytes in all segments.
    public var byteCount: Int { segmentSizes.reduce(0) { $0 + $1.bytes } }
}
