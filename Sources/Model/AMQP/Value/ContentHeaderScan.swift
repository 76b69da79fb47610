/// The parts of a content header that a broker needs, read in place. The structure of the whole property list is
/// checked; nothing is copied or allocated.
@frozen
public struct ContentHeaderScan {
    /// The size of the body that follows, in bytes.
    public let bodySize: UInt64
    /// The delivery mode: 1 for transient, 2 for persistent, or 0 if the property is absent.
    public let deliveryMode: UInt8
    /// The `priority` property, or nil if the publisher did not set it.
    public let priority: UInt8?
    /// The message's time to live in milliseconds, as text, or nil if it has none.
    public let expiration: UnsafeRawBufferPointer?
    /// The user that the publisher claims to be, if any.
    public let userID: UnsafeRawBufferPointer?
    /// The encoded name-value pairs of the header table, without the length prefix. Use
    /// `FieldTable.init(decodingPairs:)` to decode them.
    public let headers: UnsafeRawBufferPointer?
    /// Whether routing needs more than the routing key, because there is a `CC` or `BCC` header, or `reply_to` is
    /// `DirectReplyTo.name`.
    public let hasAddresses: Bool

    /// Scans a header frame's payload. The buffers in the result point into `payload`, and are valid only as long as it
    /// is.
    /// - Throws: `malformed` for a class other than 60 (basic), a weight other than 0, or bytes after the last
    ///   property.
    @inlinable @inline(__always)
    public init(payload: UnsafeRawBufferPointer) throws(WireError) {
        var reader = WireReader(payload)
        // Check the class (60, basic) and the weight (0) with a single read.
        guard try reader.readUInt32() == UInt32(60) << 16 else { throw .malformed }
        let bodySize = try reader.readUInt64()
        let flags = PropertyFlags(rawValue: try reader.readUInt16())
        // Fast path: most messages have no properties, or only a delivery mode and a content type.
        if flags.isSubset(of: [.contentType, .deliveryMode]) {
            if flags.contains(.contentType) { _ = try reader.readShortBytes() }
            let deliveryMode = flags.contains(.deliveryMode) ? try reader.readUInt8() : 0
            guard reader.remaining == 0 else { throw .malformed }
            self.init(bodySize: bodySize, deliveryMode: deliveryMode)
        } else {
            try self.init(bodySize: bodySize, flags: flags, properties: reader)
        }
    }

    /// Creates the scan of a message that has no properties other than a delivery mode and a content type.
    @inlinable
    init(bodySize: UInt64, deliveryMode: UInt8) {
        self.bodySize = bodySize
        self.deliveryMode = deliveryMode
        priority = nil
        expiration = nil
        userID = nil
        headers = nil
        hasAddresses = false
    }

    /// Reads the properties that `flags` marks as present, in their order on the wire, and skips those that the broker
    /// does not need. `properties` must be positioned just after the flags.
    @usableFromInline
    init(bodySize: UInt64, flags: PropertyFlags, properties: WireReader) throws(WireError) {
        var reader = properties
        // The `more` bit announces a second word of flags, which is invalid because all properties fit into one.
        guard !flags.contains(.more) else { throw .malformed }
        self.bodySize = bodySize
        if flags.contains(.contentType) { _ = try reader.readShortBytes() }
        if flags.contains(.contentEncoding) { _ = try reader.readShortBytes() }
        headers = flags.contains(.headers) ? try reader.readLongBytes() : nil
        // Validate the headers, and look for `CC` and `BCC` among them.
        var hasAddresses = false
        var pairs = WireReader(headers ?? UnsafeRawBufferPointer(start: nil, count: 0))
        while pairs.remaining > 0 {
            if CopyHeader(name: try pairs.readShortBytes()) != nil { hasAddresses = true }
            try FieldValue.skip(&pairs)
        }
        deliveryMode = flags.contains(.deliveryMode) ? try reader.readUInt8() : 0
        priority = flags.contains(.priority) ? try reader.readUInt8() : nil
        if flags.contains(.correlationID) { _ = try reader.readShortBytes() }
        if flags.contains(.replyTo), DirectReplyTo.isName(try reader.readShortBytes()) { hasAddresses = true }
        self.hasAddresses = hasAddresses
        expiration = flags.contains(.expiration) ? try reader.readShortBytes() : nil
        if flags.contains(.messageID) { _ = try reader.readShortBytes() }
        if flags.contains(.timestamp) { _ = try reader.readUInt64() }
        if flags.contains(.type) { _ = try reader.readShortBytes() }
        userID = flags.contains(.userID) ? try reader.readShortBytes() : nil
        if flags.contains(.appID) { _ = try reader.readShortBytes() }
        if flags.contains(.clusterID) { _ = try reader.readShortBytes() }
        guard reader.remaining == 0 else { throw .malformed }
    }
}

extension FieldTable {
    /// Validates the encoded name-value pairs of a table without decoding them. `depth` is the number of tables and
    /// arrays that enclose the table.
    static func check(_ pairs: UnsafeRawBufferPointer, depth: Int = 0) throws(WireError) {
        guard depth < nestingLimit else { throw .malformed }
        var reader = WireReader(pairs)
        while reader.remaining > 0 {
            _ = try reader.readShortBytes()
            try FieldValue.check(&reader, depth: depth)
        }
    }
}

extension FieldValue {
    /// Skips a value: checks its structure without building it.
    /// - Throws: If the bytes are truncated or malformed.
    public static func skip(_ reader: inout WireReader) throws(WireError) { try check(&reader, depth: 0) }

    /// Reads a value's type letter (see the cases of ``FieldValue``), and skips as many bytes as that type takes.
    /// Tables (`F`) and arrays (`A`) are checked recursively. `depth` is the nesting depth of the value's container.
    fileprivate static func check(_ reader: inout WireReader, depth: Int) throws(WireError) {
        switch try reader.readUInt8() {
        case UInt8(ascii: "t"), UInt8(ascii: "b"), UInt8(ascii: "B"): _ = try reader.readBytes(1)
        case UInt8(ascii: "s"), UInt8(ascii: "u"): _ = try reader.readBytes(2)
        case UInt8(ascii: "I"), UInt8(ascii: "i"), UInt8(ascii: "f"): _ = try reader.readBytes(4)
        case UInt8(ascii: "D"): _ = try reader.readBytes(5)
        case UInt8(ascii: "l"), UInt8(ascii: "L"), UInt8(ascii: "d"), UInt8(ascii: "T"): _ = try reader.readBytes(8)
        case UInt8(ascii: "S"), UInt8(ascii: "x"): _ = try reader.readLongBytes()
        case UInt8(ascii: "V"): break
        case UInt8(ascii: "F"): try FieldTable.check(try reader.readLongBytes(), depth: depth + 1)
        case UInt8(ascii: "A"):
            guard depth + 1 < FieldTable.nestingLimit else { throw .malformed }
            var inner = WireReader(try reader.readLongBytes())
            while inner.remaining > 0 { try check(&inner, depth: depth + 1) }
        default:
            throw .malformed
        }
    }
}
