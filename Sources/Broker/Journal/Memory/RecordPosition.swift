/// Where a record lies in memory: its segment and the byte it starts at.
///
/// A position does not identify a message, because it changes when the message is paged out and read back. A message is
/// identified by its queue and its sequence number in that queue.
@frozen
public struct RecordPosition: Hashable, BitwiseCopyable, Sendable {
    /// The segment in the upper 32 bits, the byte in the lower.
    public let rawValue: UInt64

    /// Unpacks a position from its `rawValue`, without checking that a record is there.
    @inlinable
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    @inlinable
    init(segment: Int, offset: Int) {
        rawValue = UInt64(truncatingIfNeeded: segment) << 32 | UInt64(truncatingIfNeeded: offset)
    }

    /// The segment's slot in `VolatileSegments`. Slots are reused, so this says nothing about the record's age.
    @inlinable
    public var segment: Int { Int(truncatingIfNeeded: rawValue >> 32) }

    /// Byte at which the record starts in its segment.
    @inlinable
    public var offset: Int { Int(truncatingIfNeeded: rawValue & 0xFFFF_FFFF) }
}
