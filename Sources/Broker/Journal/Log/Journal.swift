/// A node's journal: the ordered records of everything that must survive a restart. It tracks how many of them are
/// durable.
///
/// The node's event loop appends records during a tick and flushes them at its end. While one batch is being written,
/// the next batch collects records, so that one sync serves every queue, channel and transaction that appended in the
/// meantime. To wait for durability, remember ``appended`` and wait until ``durable`` reaches it.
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
    /// The number of the segment that holds the last record.
    public private(set) var segment: UInt64
    /// The offset in `segment` at which the next batch begins.
    private var offset = 0
    private var sequence: UInt64
    /// The batch that collects new records.
    private var gathering = JournalBatch()
    /// An empty batch that replaces `gathering` at the next flush; nil while a batch is being written.
    private var spare: JournalBatch? = JournalBatch()
    private var isWriting = false
    /// The location of the last record.
    public private(set) var location = JournalLocation.none
    /// All records before this location have been written and can be read back.
    public private(set) var readable = JournalLocation.none
    /// The location after the batch that was last handed to the storage.
    private var flushEndLocation = JournalLocation.none
    /// The error after which nothing is written any more.
    package private(set) var failure: StorageError?
    /// The size of each segment that has not been removed, in ascending order of segment number.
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
        flushEndLocation = readable
    }

    /// Adds a record to ``segment`` and returns the memory for its payload, valid until the next record is added. Call
    /// this only if ``keepsBytes`` is true.
    @inline(__always)
    public mutating func append(kind: UInt8, byteCount: Int) -> UnsafeMutableRawPointer {
        if gathering.isEmpty { beginBatch() }
        let bytesBefore = gathering.byteCount
        location = JournalLocation(segment: segment, offset: offset &+ bytesBefore)
        let payload = gathering.append(kind: kind, byteCount: byteCount)
        appended = JournalPosition(appended.rawValue + UInt64(gathering.byteCount - bytesBefore))
        return payload
    }

    /// Returns the segment that the next record will go to. Starts a new segment if the current one is full, but only
    /// between batches, because a batch never spans two segments.
    public mutating func openSegment() -> UInt64 {
        if gathering.isEmpty, offset >= segmentLimit {
            segment += 1
            offset = 0
        }
        return segment
    }

    /// Called before the first record of a batch. Starts a new segment if necessary, and counts the batch's header in
    /// `appended`.
    @inline(never)
    private mutating func beginBatch() {
        _ = openSegment()
        appended = JournalPosition(appended.rawValue + UInt64(BatchHeader.byteCount))
    }

    /// Advances ``appended`` without storing a record, so that a confirm still waits until the storage has answered.
    public mutating func advanceWithoutStoring(byteCount: Int) {
        appended = JournalPosition(appended.rawValue + UInt64(max(byteCount, 1)))
    }

    /// Whether a flush can begin: new records are waiting, no write is in progress, and no write has failed.
    public var hasUnwritten: Bool { !isWriting && failure == nil && written < appended }
    /// Memory of records that the storage has not written yet, in bytes.
    public var pendingBytes: Int {
        let gatheredBytes = gathering.isEmpty ? 0 : gathering.byteCount
        let bytesBeingWritten = isWriting && keepsBytes ? flushByteCount : 0
        return gatheredBytes + bytesBeingWritten
    }
    private var flushByteCount = 0
    /// Whether something is being written or waits to be.
    public var isBusy: Bool {
        guard failure == nil else { return false }
        return isWriting || durable < appended
    }
    /// The position up to which all records are durable or being written.
    public var written: JournalPosition { isWriting ? flushEndPosition : durable }
    private var flushEndPosition = JournalPosition.zero

    /// Starts a flush: closes the batch that has collected the new records, and returns it with the storage that must
    /// write it. Later records go into the spare batch. Returns nil unless ``hasUnwritten`` is true.
    package mutating func beginFlush() -> (storage: any Storage, batch: JournalBatch)? {
        guard hasUnwritten else { return nil }
        isWriting = true
        flushEndPosition = appended
        let batch = gathering
        gathering = spare ?? JournalBatch()
        spare = nil
        if keepsBytes {
            // The first batch of a segment adds that segment to the list.
            if offset == 0 { segmentSizes.append(SegmentSize(segment: segment, bytes: 0)) }
            let batchStart = appended.rawValue - UInt64(batch.byteCount)
            batch.close(
                segment: segment, offset: offset, sequence: sequence,
                position: batchStart, durable: durable.rawValue)
            sequence += 1
            flushByteCount = batch.byteCount
            offset += batch.byteCount
            flushEndLocation = JournalLocation(segment: segment, offset: offset)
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
            durable = flushEndPosition
            readable = flushEndLocation
        }
    }

    /// Removes the oldest segments, up to and including `last`. The current segment is never removed.
    public mutating func removeSegments(through last: UInt64) {
        while let oldest = segmentSizes.first, oldest.segment <= last, oldest.segment < segment {
            segmentSizes.removeFirst()
            storage.remove(segment: oldest.segment)
        }
    }

    /// Bytes in all segments.
    public var byteCount: Int { segmentSizes.reduce(0) { $0 + $1.bytes } }
}
