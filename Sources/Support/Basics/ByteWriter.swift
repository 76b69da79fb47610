/// Writes fields, one after the other, into memory that the caller has reserved for all of them.
///
///     var writer = ByteWriter(memory, count: 9)
///     writer.write(epoch)
///     writer.write(flags)
///
/// Only builds with assertions check that the fields fit, because this runs for every delivery.
@frozen
public struct ByteWriter {
    @usableFromInline var next: UnsafeMutableRawPointer
    @usableFromInline let end: UnsafeMutableRawPointer

    /// Starts at the first of `count` reserved bytes.
    @inlinable @inline(__always)
    public init(_ start: UnsafeMutableRawPointer, count: Int) {
        next = start
        end = start + count
    }

    /// Moves past the next `count` bytes, and returns their address for the caller to fill.
    @inlinable @inline(__always)
    mutating func advance(by count: Int) -> UnsafeMutableRawPointer {
        assert(count <= end - next, "the fields are larger than the memory reserved for them")
        let start = next
        next += count
        return start
    }

    /// Writes a number in as many bytes as its type has.
    @inlinable @inline(__always)
    public mutating func write<Integer: FixedWidthInteger & BitwiseCopyable>(
        _ value: Integer, _ order: ByteOrder = .little
    ) {
        let target = advance(by: MemoryLayout<Integer>.size)
        switch order {
        case .little: target.storeBytes(of: value.littleEndian, as: Integer.self)
        case .big: target.storeBytes(of: value.bigEndian, as: Integer.self)
        }
    }

    /// Copies `count` bytes from `source`, without writing their length first.
    @inlinable @inline(__always)
    public mutating func write(from source: UnsafeRawPointer, count: Int) {
        advance(by: count).copyMemory(from: source, byteCount: count)
    }

    /// Copies the contents of a buffer, without writing its length first.
    @inlinable @inline(__always)
    public mutating func write(_ bytes: UnsafeRawBufferPointer) {
        if let start = bytes.baseAddress { write(from: start, count: bytes.count) }
    }
}

/// Methods for building a record in an array, for when its size is not known in advance.
extension [UInt8] {
    /// Appends a number, little-endian.
    @inlinable
    public mutating func appendNumber(_ value: some FixedWidthInteger) {
        Swift.withUnsafeBytes(of: value.littleEndian) { append(contentsOf: $0) }
    }

    /// Overwrites the bytes at `offset` with a little-endian number. Use it to fill in a field, such as a length, that
    /// was not known when it was appended.
    @inlinable
    public mutating func overwrite<Integer: FixedWidthInteger & BitwiseCopyable>(_ value: Integer, at offset: Int) {
        precondition(offset >= 0 && offset + MemoryLayout<Integer>.size <= count)
        withUnsafeMutableBytes { $0.storeBytes(of: value.littleEndian, toByteOffset: offset, as: Integer.self) }
    }
}
