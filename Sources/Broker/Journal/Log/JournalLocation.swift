/// Where a record is stored on disk: its segment and the byte at which it begins there.
///
/// A record's location can change. Code that stores a location must keep that segment from being removed, and must
/// update the location when compaction moves the record. Later records have greater locations.
@frozen
public struct JournalLocation: Hashable, Comparable, BitwiseCopyable, Sendable {
    /// The segment's number in the upper 32 bits, and the offset in the lower 32 bits. 0 means no location.
    public let rawValue: UInt64

    /// Unpacks a location from its `rawValue`, without checking that a record is there.
    @inlinable
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// The location of a byte in a segment. Offsets stay below 4 GiB, because the broker stops reading from publishers
    /// while too much data is waiting to be written.
    @inlinable
    public init(segment: UInt64, offset: Int) {
        rawValue = segment << 32 | UInt64(truncatingIfNeeded: offset) & 0xFFFF_FFFF
    }

    /// Stands for no location. Segments are numbered from 1, so no record has it.
    public static let none = JournalLocation(rawValue: 0)

    /// The number in the name of the segment's file. Segments are numbered from 1.
    @inlinable
    public var segment: UInt64 { rawValue >> 32 }

    /// Byte in the segment at which the record's header begins.
    @inlinable
    public var offset: Int { Int(truncatingIfNeeded: rawValue & 0xFFFF_FFFF) }

    /// Orders locations as they appear in the log.
    @inlinable
    public static func < (left: JournalLocation, right: JournalLocation) -> Bool { left.rawValue < right.rawValue }
}
