internal import WarrenAMQP

/// A content header, split up so that the broker can change its `headers`, `reply_to` and `expiration` properties. The
/// other properties are copied unchanged.
struct HeaderParts {
    /// The encoded name-value pairs of the headers table, without the table's length prefix.
    var pairs: [UInt8]?
    var replyTo: [UInt8]?
    var expiration: [UInt8]?

    /// The header's first three fields: the class id, the weight and the body size.
    private let start: UnsafeRawBufferPointer
    /// The length of `start` in bytes: 2 for the class id, 2 for the weight and 8 for the body size.
    private static let startBytes = 12
    private let flags: PropertyFlags
    /// The unchanged properties: those before `headers`, those between `headers` and `reply_to`, and those after
    /// `expiration`.
    private let beforeHeaders: UnsafeRawBufferPointer
    private let beforeReplyTo: UnsafeRawBufferPointer
    private let afterExpiration: UnsafeRawBufferPointer

    /// Splits a content header. The result points into `payload`, and must not outlive it.
    init(_ payload: UnsafeRawBufferPointer) throws(WireError) {
        var reader = WireReader(payload)
        /// The bytes that have been read since the reader had `remaining` bytes left.
        func part(from remaining: Int, _ reader: borrowing WireReader) -> UnsafeRawBufferPointer {
            let startOffset = payload.count - remaining
            let endOffset = payload.count - reader.remaining
            return UnsafeRawBufferPointer(rebasing: payload[startOffset..<endOffset])
        }
        start = try reader.readBytes(Self.startBytes)
        flags = PropertyFlags(rawValue: try reader.readUInt16())
        var remaining = reader.remaining
        // The properties come in a fixed order. Skip over those that never change, and keep only their byte ranges.
        if flags.contains(.contentType) { _ = try reader.readShortBytes() }
        if flags.contains(.contentEncoding) { _ = try reader.readShortBytes() }
        beforeHeaders = part(from: remaining, reader)
        pairs = flags.contains(.headers) ? Array(try reader.readLongBytes()) : nil
        remaining = reader.remaining
        if flags.contains(.deliveryMode) { _ = try reader.readUInt8() }
        if flags.contains(.priority) { _ = try reader.readUInt8() }
        if flags.contains(.correlationID) { _ = try reader.readShortBytes() }
        beforeReplyTo = part(from: remaining, reader)
        replyTo = flags.contains(.replyTo) ? Array(try reader.readShortBytes()) : nil
        expiration = flags.contains(.expiration) ? Array(try reader.readShortBytes()) : nil
        afterExpiration = reader.readRest()
    }

    /// Decodes `pairs`. The table is empty if the message has no headers.
    func headers() throws(WireError) -> FieldTable {
        let table = (pairs ?? []).withUnsafeBytes { pairs in
            var reader = WireReader(pairs)
            return try? FieldTable(decodingPairs: &reader)
        }
        guard let table else { throw .malformed }
        return table
    }

    mutating func setHeaders(_ headers: FieldTable) {
        var writer = WireWriter()
        writer.write(headers)
        // Drop the table's 4-byte length prefix.
        pairs = Array(writer.bytes.dropFirst(MemoryLayout<UInt32>.size))
    }

    /// The content header encoded again, with the current `pairs`, `replyTo` and `expiration`.
    var payload: [UInt8] {
        var flags = flags.subtracting([.headers, .replyTo, .expiration])
        if pairs != nil { flags.insert(.headers) }
        if replyTo != nil { flags.insert(.replyTo) }
        if expiration != nil { flags.insert(.expiration) }
        var writer = WireWriter(capacity: 512 + (pairs?.count ?? 0))
        writer.write(start)
        writer.write(flags.rawValue)
        writer.write(beforeHeaders)
        pairs?.withUnsafeBytes { writer.writeLongBytes($0) }
        writer.write(beforeReplyTo)
        replyTo?.withUnsafeBytes { writer.writeShortBytes($0) }
        expiration?.withUnsafeBytes { writer.writeShortBytes($0) }
        writer.write(afterExpiration)
        return Array(writer.bytes)
    }
}
