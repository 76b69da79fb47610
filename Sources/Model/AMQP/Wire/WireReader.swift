public import WarrenBasics

/// Why bytes could not be read as the type that was asked for.
@frozen
public enum WireError: Error, Equatable, Sendable {
    /// The bytes ended inside a value.
    case truncated
    /// A value that the protocol does not allow here, or extra bytes after the last value.
    case malformed
    /// A short string is not valid UTF-8, although the protocol requires text here (AMQP 0-9-1 §4.2.5.3).
    case notText
    /// A method that AMQP 0-9-1 does not have.
    case unknownMethod
}

/// A `ByteReader` for the data types of AMQP 0-9-1 (§4.2.5): numbers are big-endian, and strings have a length.
@frozen
public struct WireReader {
    @usableFromInline var reader: ByteReader

    /// The number of bytes that have not been read yet.
    @inlinable public var remaining: Int { reader.remaining }

    /// Creates a reader that does not copy `bytes`, so they must stay valid while it is in use.
    @inlinable
    public init(_ bytes: UnsafeRawBufferPointer) { reader = ByteReader(bytes) }

    @inlinable @inline(__always)
    mutating func readInteger<Integer: FixedWidthInteger & BitwiseCopyable>() throws(WireError) -> Integer {
        guard let value: Integer = reader.integer(.big) else { throw .truncated }
        return value
    }

    /// - Throws: `truncated` if the bytes end too early.
    @inlinable @inline(__always)
    public mutating func readUInt8() throws(WireError) -> UInt8 { try readInteger() }

    /// - Throws: `truncated` if the bytes end too early.
    @inlinable @inline(__always)
    public mutating func readUInt16() throws(WireError) -> UInt16 { try readInteger() }

    /// - Throws: `truncated` if the bytes end too early.
    @inlinable @inline(__always)
    public mutating func readUInt32() throws(WireError) -> UInt32 { try readInteger() }

    /// - Throws: `truncated` if the bytes end too early.
    @inlinable @inline(__always)
    public mutating func readUInt64() throws(WireError) -> UInt64 { try readInteger() }

    /// The bytes of a short string, without the byte that holds its length.
    /// - Throws: `truncated` if the bytes end too early.
    @inlinable @inline(__always)
    public mutating func readShortBytes() throws(WireError) -> UnsafeRawBufferPointer {
        try readBytes(Int(try readUInt8()))
    }

    /// The bytes of a long string, without the four bytes that hold its length.
    /// - Throws: `truncated` if the bytes end too early.
    @inlinable
    public mutating func readLongBytes() throws(WireError) -> UnsafeRawBufferPointer {
        try readBytes(Int(try readUInt32()))
    }

    /// Reads a one-byte length, and then that many bytes as UTF-8.
    /// - Throws: `truncated` if the bytes end too early, and `notText` if they are not UTF-8.
    public mutating func readShortString() throws(WireError) -> String {
        let bytes = try readShortBytes()
        // Fast path: names are nearly always ASCII, and skipping UTF-8 validation for them is four times as fast.
        if bytes.allSatisfy({ $0 < 0x80 }) { return String(decoding: bytes, as: UTF8.self) }
        guard let text = String(validating: bytes, as: UTF8.self) else { throw .notText }
        return text
    }

    /// Reads the next `count` bytes without copying them.
    /// - Throws: `truncated` if the bytes end too early.
    @inlinable @inline(__always)
    public mutating func readBytes(_ count: Int) throws(WireError) -> UnsafeRawBufferPointer {
        guard let bytes = reader.bytes(count) else { throw .truncated }
        return bytes
    }

    /// Reads all the bytes that are left.
    @inlinable
    public mutating func readRest() -> UnsafeRawBufferPointer {
        // Reading exactly the remaining bytes cannot fail, so the fallback is never used.
        reader.bytes(remaining) ?? reader.rest
    }
}
