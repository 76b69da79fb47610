/// Records in anonymous memory: a log cut into segments, each freed when the last record in it is released.
///
/// Records are reference-counted, so that the body of a message in many queues is stored only once. Allocating a record
/// only advances an offset. When the active segment becomes empty, filling restarts at its beginning, so a queue whose
/// consumers keep up reuses the same few cache lines.
///
/// A record that outlives its neighbours keeps a whole segment in memory. `isWorthRelocating` detects this, and the
/// record's owner may then call `relocate`.
///
/// Not thread-safe: it belongs to one node's loop.
public final class VolatileSegments {
    /// The size of an ordinary segment in bytes. It is a little over 1 MiB, so that four body chunks of 256 KiB fit
    /// with their headers. A larger record gets a segment of its own.
    public static let segmentBytes = 1 << 20 + 4096
    /// The maximum number of empty segments that are kept for reuse instead of being returned to the system.
    static let sparesKept = 8
    @usableFromInline static let headerBytes = 8

    /// The reference count and size that are stored directly before each record.
    @usableFromInline @frozen
    struct Header: BitwiseCopyable {
        @usableFromInline var references: UInt32
        /// The size of the record with this header, in units of 8 bytes.
        @usableFromInline let words: UInt32

        @inlinable
        init(size: Int) {
            references = 1
            words = UInt32(truncatingIfNeeded: size >> 3)
        }

        @inlinable var size: Int { Int(words) << 3 }
    }

    @usableFromInline
    struct Segment {
        @usableFromInline var base: UnsafeMutableRawPointer?
        @usableFromInline var capacity: Int
        @usableFromInline var used: Int
        /// Bytes of the records that are not released yet, with their headers.
        @usableFromInline var live: Int
    }

    @exclusivity(unchecked) @usableFromInline var segments: UnsafeMutablePointer<Segment>
    private var slotCapacity: Int
    private(set) var slotCount = 0
    private var freeSlots: [Int] = []
    private var spares: [UnsafeMutableRawPointer] = []
    /// The index of the segment that new records are allocated in.
    @exclusivity(unchecked) @usableFromInline var active: Int
    /// The index of the segment that receives relocated records; nil while there is no such segment.
    private var relocationSlot: Int?

    /// Memory held, spare segments included, in bytes.
    public private(set) var residentBytes = 0

    /// Memory held without the spare segments, in bytes.
    public var occupiedBytes: Int { residentBytes - spares.count * Self.segmentBytes }

    /// Bytes of the records and parts of bodies that are not released yet.
    public var liveBytes: Int { (0..<slotCount).reduce(0) { $0 + segments[$1].live } }

    /// Creates an empty log with one segment allocated.
    public init() {
        slotCapacity = 16
        segments = .allocate(capacity: slotCapacity)
        active = 0
        active = openSegment(capacity: Self.segmentBytes)
    }

    deinit {
        for slot in 0..<slotCount {
            if let base = segments[slot].base { AnonymousMemory.free(base, segments[slot].capacity) }
        }
        for spare in spares { AnonymousMemory.free(spare, Self.segmentBytes) }
        segments.deallocate()
    }

    /// Makes room for a record of `byteCount` bytes, held by one reference. The bytes are not initialised.
    @inlinable
    public func allocate(_ byteCount: Int) -> RecordPosition {
        // Round up to a multiple of 8 bytes.
        let size = (byteCount + Self.headerBytes + 7) & ~7
        if segments[active].used + size > segments[active].capacity { makeRoom(size) }
        let slot = active
        let offset = segments[slot].used
        segments[slot].used = offset + size
        segments[slot].live += size
        // The segment being filled always has memory.
        (segments[slot].base.unsafelyUnwrapped + offset).storeBytes(of: Header(size: size), as: Header.self)
        return RecordPosition(segment: slot, offset: offset)
    }

    /// The record's bytes, valid until its last release.
    @inlinable
    public func bytes(of record: RecordPosition) -> UnsafeMutableRawPointer {
        // The segment of a record that has not been released always has memory.
        segments[record.segment].base.unsafelyUnwrapped + record.offset + Self.headerBytes
    }

    /// Adds `count` references, each of which must be dropped with `release`.
    @inlinable
    public func retain(_ record: RecordPosition, by count: UInt32 = 1) {
        let start = bytes(of: record) - Self.headerBytes
        var header = start.load(as: Header.self)
        header.references &+= count
        start.storeBytes(of: header, as: Header.self)
    }

    /// The record's reference count. It is 1 after `allocate`.
    @inlinable
    public func references(to record: RecordPosition) -> UInt32 {
        (bytes(of: record) - Self.headerBytes).load(as: Header.self).references
    }

    /// Drops one reference; with the last one the record is gone.
    @inlinable
    public func release(_ record: RecordPosition) {
        let start = bytes(of: record) - Self.headerBytes
        var header = start.load(as: Header.self)
        header.references &-= 1
        start.storeBytes(of: header, as: Header.self)
        if header.references == 0 {
            let slot = record.segment
            segments[slot].live -= header.size
            if segments[slot].live == 0 { emptied(slot) }
        }
    }

    /// Called when the last record of a segment has been released. The active segment is refilled from its beginning,
    /// and any other segment is closed.
    @usableFromInline
    func emptied(_ slot: Int) {
        if slot == active {
            segments[slot].used = 0
        } else {
            if slot == relocationSlot { relocationSlot = nil }
            close(slot)
        }
    }

    /// Opens a new active segment that can hold a record of `size` bytes. Closes the previous one if it has no records
    /// left.
    @usableFromInline @inline(never)
    func makeRoom(_ size: Int) {
        let previous = active
        active = openSegment(capacity: max(size, Self.segmentBytes))
        if segments[previous].live == 0 { close(previous) }
    }

    /// Whether less than a quarter of the record's segment is still in use, so that the record is worth relocating.
    /// Always false for the two segments that are still being filled.
    public func isWorthRelocating(_ record: RecordPosition) -> Bool {
        let slot = record.segment
        return slot != active && slot != relocationSlot && segments[slot].live < segments[slot].capacity / 4
    }

    /// Copies a record out of a mostly unused segment into the segment for relocated records, and drops one reference
    /// to the original. The copy has one reference.
    public func relocate(_ record: RecordPosition) -> RecordPosition {
        let source = bytes(of: record)
        let size = (source - Self.headerBytes).load(as: Header.self).size
        let slot = relocationSegment(for: size)
        let offset = segments[slot].used
        segments[slot].used = offset + size
        segments[slot].live += size
        let relocated = RecordPosition(segment: slot, offset: offset)
        let destination = bytes(of: relocated)
        (destination - Self.headerBytes).storeBytes(of: Header(size: size), as: Header.self)
        destination.copyMemory(from: source, byteCount: size - Self.headerBytes)
        release(record)
        return relocated
    }

    /// The slot of the segment for relocated records. A new segment is opened if `size` more bytes do not fit.
    private func relocationSegment(for size: Int) -> Int {
        if let relocationSlot, segments[relocationSlot].used + size <= segments[relocationSlot].capacity {
            return relocationSlot
        }
        let slot = openSegment(capacity: Self.segmentBytes)
        relocationSlot = slot
        return slot
    }

    /// Creates an empty segment, from a spare if possible, and returns its slot: its index in `segments`.
    private func openSegment(capacity: Int) -> Int {
        let base: UnsafeMutableRawPointer
        if capacity == Self.segmentBytes, let spare = spares.popLast() {
            base = spare
        } else {
            base = AnonymousMemory.allocate(capacity)
            residentBytes += capacity
        }
        let slot = freeSlots.popLast() ?? newSlot()
        segments[slot] = Segment(base: base, capacity: capacity, used: 0, live: 0)
        return slot
    }

    /// Appends an unused slot to `segments` and returns its index. Doubles the table first if it is full.
    private func newSlot() -> Int {
        if slotCount == slotCapacity {
            let largerTable = UnsafeMutablePointer<Segment>.allocate(capacity: slotCapacity * 2)
            largerTable.moveInitialize(from: segments, count: slotCount)
            segments.deallocate()
            segments = largerTable
            slotCapacity *= 2
        }
        slotCount += 1
        segments.advanced(by: slotCount - 1).initialize(
            to: Segment(base: nil, capacity: 0, used: 0, live: 0))
        return slotCount - 1
    }

    /// Frees a segment's slot. Its memory is kept as a spare if it has the ordinary size and there are not enough
    /// spares. Otherwise it is returned to the system.
    private func close(_ slot: Int) {
        guard let base = segments[slot].base else { return }
        if segments[slot].capacity == Self.segmentBytes, spares.count < Self.sparesKept {
            spares.append(base)
        } else {
            AnonymousMemory.free(base, segments[slot].capacity)
            residentBytes -= segments[slot].capacity
        }
        segments[slot] = Segment(base: nil, capacity: 0, used: 0, live: 0)
        freeSlots.append(slot)
    }
}
