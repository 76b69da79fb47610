/// The order of a number's bytes. Warren's own records are little-endian; AMQP is big-endian.
@frozen
public enum ByteOrder {
    case little, big
}

/// Reads fields from borrowed bytes, one after the other, without copying.
///
///     var reader = ByteReader(payload)
///     guard let epoch = reader.uint64(), let flags = reader.uint8() else { return nil }
///
/// It is safe for any input: if too few bytes are left, a read returns nil and consumes nothing. The bytes must stay
/// valid while the reader is in use.
@frozen
public struct ByteReader {
    @usableFromInline var next: UnsafeRawPointer
    @usableFromInline var left: Int

    /// Starts at the first byte.
    @inlinable @inline(__always)
    public init(_ bytes: UnsafeRawBufferPointer) {
        // An empty buffer may have no address. The stand-in is never read, because no bytes are left.
        next = bytes.baseAddress ?? UnsafeRawPointer(bitPattern: 1).unsafelyUnwrapped
        left = bytes.count
    }

    /// Starts at an offset. No bytes are left if the offset is outside the buffer.
    @inlinable @inline(__always)
    public init(_ bytes: UnsafeRawBufferPointer, at offset: Int) {
        self.init(bytes)
        // Skip `offset` bytes by reading them.
        if self.bytes(offset) == nil { left = 0 }
    }

    /// Number of bytes that are not read yet.
    @inlinable public var remaining: Int { left }

    /// The bytes that are not read yet.
    @inlinable public var rest: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: next, count: left) }

    /// Returns the next `count` bytes without copying them, or nil if too few are left or `count` is negative.
    @inlinable @inline(__always)
    public mutating func bytes(_ count: Int) -> UnsafeRawBufferPointer? {
        guard count >= 0, left >= count else { return nil }
        let start = next
        next += count
        left &-= count
        return UnsafeRawBufferPointer(start: start, count: count)
    }

    /// Reads an integer of the size of its type.
    @inlinable @inline(__always)
    public mutating func integer<Integer: FixedWidthInteger & BitwiseCopyable>(_ order: ByteOrder) -> Integer? {
        let size = MemoryLayout<Integer>.size
        guard left >= size else { return nil }
        let stored = next.loadUnaligned(as: Integer.self)
        next += size
        left &-= size
        switch order {
        case .little: return Integer(littleEndian: stored)
        case .big: return Integer(bigEndian: stored)
        }
    }

    /// The next byte.
    @inlinable @inline(__always)
    public mutating func uint8() -> UInt8? { integer(.little) }

    /// The number in the next 2 bytes.
    @inlinable @inline(__always)
    public mutating func uint16(_ order: ByteOrder = .little) -> UInt16? { integer(order) }

    /// The number in the next 4 bytes.
    @inlinable @inline(__always)
    public mutating func uint32(_ order: ByteOrder = .little) -> UInt32? { integer(order) }

    /// The number in the next 8 bytes.
    @inlinable @inline(__always)
    public mutating func uint64(_ order: ByteOrder = .little) -> UInt64? { integer(order) }
}
