public import WarrenBasics

/// Class and method number of a method (AMQP 0-9-1 §4.2.4).
@frozen
public struct MethodID: Hashable, Sendable, CustomStringConvertible {
    /// The first four bytes of a method frame's payload. The upper half is the class, and the lower half is the method.
    public let rawValue: UInt32

    /// Creates an id from the first four bytes of a method frame's payload, as a big-endian integer.
    @inlinable
    public init(rawValue: UInt32) { self.rawValue = rawValue }

    /// Reads the id at the start of a method frame's payload. Returns nil if the payload is shorter than four bytes.
    @inlinable @inline(__always)
    public init?(payload: UnsafeRawBufferPointer) {
        var reader = ByteReader(payload)
        guard let rawValue = reader.uint32(.big) else { return nil }
        self.rawValue = rawValue
    }

    /// Creates an id from the two numbers in the specification, such as 60 and 40 for `basic.publish`.
    @inlinable
    public init(classID: UInt16, methodID: UInt16) { rawValue = UInt32(classID) << 16 | UInt32(methodID) }

    /// The number of the method's AMQP class, such as 60 for `basic`.
    @inlinable
    public var classID: UInt16 { UInt16(truncatingIfNeeded: rawValue >> 16) }

    /// The number of the method within its class, such as 40 for `basic.publish`.
    @inlinable
    public var methodID: UInt16 { UInt16(truncatingIfNeeded: rawValue) }

    /// The method's name, such as "queue.declare", or its class and method numbers if the method is unknown.
    public var name: String { MethodNames.all[self] ?? "\(classID).\(methodID)" }

    /// The same as ``name``.
    public var description: String { name }

    /// Matches a `case` such as `BasicPublish.id` in a `switch` by comparing the two integers.
    @inlinable
    static func ~= (pattern: MethodID, value: MethodID) -> Bool { pattern.rawValue == value.rawValue }
}

/// The arguments of one method.
public protocol MethodPayload {
    /// The two numbers that identify this method on the wire.
    static var id: MethodID { get }

    /// Reads the arguments that follow the method id.
    /// - Throws: If the arguments are truncated or malformed.
    init(decoding reader: inout WireReader) throws(WireError)

    /// Writes the arguments that follow the method id.
    func encodeArguments(into writer: inout WireWriter)
}

extension MethodPayload {
    /// Writes a method frame's payload: the class and method numbers, then the arguments.
    public func encode(into writer: inout WireWriter) {
        writer.write(Self.id.rawValue)
        encodeArguments(into: &writer)
    }
}

/// A method without arguments.
public protocol EmptyMethod: MethodPayload {
    init()
}

extension EmptyMethod {
    /// Leaves `reader` untouched, because there are no arguments to read.
    public init(decoding reader: inout WireReader) { self.init() }

    /// Does nothing, because there are no arguments to write.
    public func encodeArguments(into writer: inout WireWriter) {}
}

/// Why a method frame's payload could not be read.
public enum MethodError: Error, Hashable, Sendable {
    /// AMQP 0-9-1 has no such method.
    case unknown(MethodID)
    /// The arguments are too short, too long, or have an invalid value. The id is 0 if the payload is too short to
    /// contain one.
    case malformed(MethodID, WireError)
}
