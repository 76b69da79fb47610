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

    /// Creates a reader that borrows `bytes`, which must stay valid while the reader is in use.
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

    /// How many bytes can still be read before the end of the buffer.
    @inlinable public var remaining: Int { left }

    /// The unread part of the buffer. Accessing it neither copies nor consumes any bytes.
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

    /// Consumes one byte; nil if none is left.
    @inlinable @inline(__always)
    public mutating func uint8() -> UInt8? { integer(.little) }

    /// Consumes 2 bytes as a number; nil if fewer are left.
    @inlinable @inline(__always)
    public mutating func uint16(_ order: ByteOrder = .little) -> UInt16? { integer(order) }

    /// Consumes 4 bytes as a number; nil if fewer are left.
    @inlinable @inline(__always)
    public mutating func uint32(_ order: ByteOrder = .little) -> UInt32? { integer(order) }

    /// Consumes 8 bytes as a number; nil if fewer are left.
    @inlinable @inline(__always)
    public mutating func uint64(_ order: ByteOrder = .little) -> UInt64? { integer(order) }
}
