public import WarrenBasics

/// Builds AMQP 0-9-1 bytes (§4.2.5) in one growing block of memory: a connection's outbound buffer.
///
/// A write costs a bounds check and a store. The block doubles when it is full, and is reused after each flush.
/// `reset()` discards the bytes, and `shrink(to:)` releases memory after a burst.
@frozen
public struct WireWriter: ~Copyable {
    @usableFromInline var base: UnsafeMutableRawPointer
    @usableFromInline var capacity: Int
    @usableFromInline var used: Int

    /// The number of bytes in the buffer.
    @inlinable public var count: Int { used }

    /// An empty buffer with room for `capacity` bytes.
    @inlinable
    public init(capacity: Int = 256) {
        precondition(capacity > 0)
        base = .allocate(byteCount: capacity, alignment: 16)
        self.capacity = capacity
        used = 0
    }

    @inlinable
    deinit { base.deallocate() }

    /// The bytes written; valid until the next write.
    @inlinable
    public var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: base, count: count) }

    /// Discards the written bytes and keeps the memory.
    @inlinable
    public mutating func reset() { used = 0 }

    /// Discards everything after the first `newCount` bytes.
    @inlinable
    public mutating func truncate(to newCount: Int) {
        precondition(newCount >= 0 && newCount <= count)
        used = newCount
    }

    /// Reduces the capacity to `limit` bytes. Does nothing if the written bytes would not fit.
    public mutating func shrink(to limit: Int) {
        guard capacity > limit, count <= limit, limit > 0 else { return }
        reallocate(capacity: limit)
    }

    /// Makes sure that `extra` more bytes fit without growing again.
    @inlinable @inline(__always)
    public mutating func reserve(_ extra: Int) {
        if capacity - count < extra { grow(extra) }
    }

    /// Doubles the capacity, or grows further if that is too little for `extra` more bytes.
    @usableFromInline @inline(never)
    mutating func grow(_ extra: Int) { reallocate(capacity: max(capacity * 2, count + extra)) }

    private mutating func reallocate(capacity newCapacity: Int) {
        let newBase = UnsafeMutableRawPointer.allocate(byteCount: newCapacity, alignment: 16)
        newBase.copyMemory(from: base, byteCount: count)
        base.deallocate()
        base = newBase
        capacity = newCapacity
    }

    /// Appends `size` uninitialised bytes, which the caller must fill through the returned writer before the next
    /// write.
    @inlinable @inline(__always)
    public mutating func append(size: Int) -> ByteWriter {
        reserve(size)
        let start = base + used
        used += size
        return ByteWriter(start, count: size)
    }

    @inlinable @inline(__always)
    mutating func writeInteger<Integer: FixedWidthInteger & BitwiseCopyable>(_ value: Integer) {
        var writer = append(size: MemoryLayout<Integer>.size)
        writer.write(value, .big)
    }

    /// Writes one byte.
    @inlinable @inline(__always)
    public mutating func write(_ value: UInt8) { writeInteger(value) }

    /// Writes a two-byte integer in network byte order.
    @inlinable @inline(__always)
    public mutating func write(_ value: UInt16) { writeInteger(value) }

    /// Writes a four-byte integer in network byte order.
    @inlinable @inline(__always)
    public mutating func write(_ value: UInt32) { writeInteger(value) }

    /// Writes an eight-byte integer in network byte order.
    @inlinable @inline(__always)
    public mutating func write(_ value: UInt64) { writeInteger(value) }

    /// Appends the bytes without a length prefix.
    @inlinable @inline(__always)
    public mutating func write(_ bytes: UnsafeRawBufferPointer) {
        guard let start = bytes.baseAddress, bytes.count > 0 else { return }
        var writer = append(size: bytes.count)
        writer.write(from: start, count: bytes.count)
    }

    /// Overwrites the four bytes at `offset`, for lengths that are known only afterwards.
    @inlinable
    public mutating func overwrite(_ value: UInt32, at offset: Int) {
        precondition(offset >= 0 && offset + 4 <= count)
        (base + offset).storeBytes(of: value.bigEndian, as: UInt32.self)
    }

    /// Overwrites the two bytes at `offset`, for flags that are known only afterwards.
    @inlinable
    public mutating func overwrite(_ value: UInt16, at offset: Int) {
        precondition(offset >= 0 && offset + 2 <= count)
        (base + offset).storeBytes(of: value.bigEndian, as: UInt16.self)
    }

    /// Writes a short string: a one-byte length, then the bytes. Text over 255 bytes is cut before the first Unicode
    /// scalar that does not fit, so the result is always valid UTF-8.
    public mutating func writeShortString(_ text: String) {
        var text = text
        text.withUTF8 { bytes in
            var count = min(bytes.count, 255)
            if count < bytes.count {
                // Move the cut back to the start of a scalar.
                while count > 0, UTF8.isContinuation(bytes[count]) { count -= 1 }
            }
            writeShortBytes(UnsafeRawBufferPointer(rebasing: UnsafeRawBufferPointer(bytes)[..<count]))
        }
    }

    /// Writes a short string of at most 255 raw bytes.
    @inlinable
    public mutating func writeShortBytes(_ bytes: UnsafeRawBufferPointer) {
        precondition(bytes.count <= 255)
        write(UInt8(truncatingIfNeeded: bytes.count))
        write(bytes)
    }

    /// Writes a long string: a four-byte length, then the bytes.
    public mutating func writeLongBytes(_ bytes: UnsafeRawBufferPointer) {
        write(UInt32(bytes.count))
        write(bytes)
    }
}
