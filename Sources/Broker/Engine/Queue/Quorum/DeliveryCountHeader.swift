internal import WarrenAMQP
internal import WarrenBasics
internal import WarrenJournal

extension MessageStore {
    /// Copies a message that a quorum queue has delivered into a new record in memory. The caller owns one reference to
    /// the record.
    ///
    /// - Parameters:
    ///   - message: The message in the format of the journal.
    ///   - count: The value for an `x-delivery-count` header; nil leaves the headers as they are.
    /// - Returns: The record and the size of its body, or nil if the bytes are malformed.
    func allocate(delivered message: UnsafeRawBufferPointer, count: UInt32?) -> (
        record: RecordPosition, bodyBytes: Int
    )? {
        // A quorum queue's message always has its body in one piece. Only the copy splits a large body into chunks.
        guard let shape = MessageRecord.shape(journaled: message), !shape.isChunked, let base = message.baseAddress
        else { return nil }
        // The offsets in `shape` assume a record in memory, which has extra fields in front of the journaled bytes.
        let start = base - MessageRecord.memoryBytes
        let key = UnsafeRawBufferPointer(start: start + shape.keyOffset, count: shape.keyBytes)
        let header = UnsafeRawBufferPointer(start: start + shape.headerOffset, count: shape.headerBytes)
        let countedHeader = count.flatMap { DeliveryCountHeader(header, $0) }
        let isHeaderMalformed = count != nil && countedHeader == nil
        if isHeaderMalformed { return nil }
        let headerBytes = countedHeader?.byteCount ?? header.count
        let isChunked = shape.bodyBytes > Limits.chunkBytes
        let record = memory.allocate(
            MessageRecord.byteCount(
                key: key.count, header: headerBytes, body: shape.bodyBytes, isChunked: isChunked))
        let target = memory.bytes(of: record)
        _ = MessageRecord.begin(
            target, key: key, headerBytes: headerBytes, bodyBytes: shape.bodyBytes, isChunked: isChunked
        ) { headerTarget in
            if let countedHeader {
                countedHeader.write(to: headerTarget)
            } else {
                headerTarget.copyMemory(from: start + shape.headerOffset, byteCount: headerBytes)
            }
        }
        storeBody(UnsafeRawBufferPointer(start: start + shape.bodyOffset, count: shape.bodyBytes), in: record)
        return (record, shape.bodyBytes)
    }
}

/// Rewrites a content header so that it includes `x-delivery-count`, the number of times that the message has been
/// requeued (RabbitMQ, "Quorum Queues": poison message handling).
struct DeliveryCountHeader {
    private static let name = Array("x-delivery-count".utf8)
    /// The size of the table entry: the name's length, the name, the type tag and the value.
    private static let pairBytes = 1 + 16 + 1 + 8
    /// The offset of the property flags in a content header. They follow the class, the weight and the body size.
    private static let flagsOffset = 12
    private static let flagsBytes = 2
    /// The size of the length field in front of the headers table.
    private static let tableLengthBytes = 4

    private let header: UnsafeRawBufferPointer
    private let count: UInt32
    /// The offset in `header` at which the headers table begins with its length field, or must be inserted.
    private let tableOffset: Int
    /// The name-value pairs of the headers table; nil if the message has no such table.
    private let pairs: UnsafeRawBufferPointer?
    /// The range in `pairs` of an `x-delivery-count` that the message already had. It is replaced.
    private let oldCountRange: Range<Int>?

    /// Finds the headers table in a content header, so that `write(to:)` can add `count` to it. Returns nil if the
    /// bytes are not a content header.
    init?(_ header: UnsafeRawBufferPointer, _ count: UInt32) {
        self.header = header
        self.count = count
        do throws(WireError) {
            var reader = WireReader(header)
            _ = try reader.readBytes(Self.flagsOffset)
            let flags = PropertyFlags(rawValue: try reader.readUInt16())
            // Skip the two properties that come before the headers table.
            if flags.contains(.contentType) { _ = try reader.readShortBytes() }
            if flags.contains(.contentEncoding) { _ = try reader.readShortBytes() }
            tableOffset = header.count - reader.remaining
            pairs = flags.contains(.headers) ? try reader.readLongBytes() : nil
            oldCountRange = try pairs.flatMap(Self.countRange(in:))
        } catch {
            return nil
        }
    }

    /// The range of the `x-delivery-count` entry in the contents of a headers table; nil if there is none.
    private static func countRange(in pairs: UnsafeRawBufferPointer) throws(WireError) -> Range<Int>? {
        var reader = WireReader(pairs)
        while reader.remaining > 0 {
            let start = pairs.count - reader.remaining
            let isCount = try reader.readShortBytes().elementsEqual(name)
            try FieldValue.skip(&reader)
            if isCount { return start..<pairs.count - reader.remaining }
        }
        return nil
    }

    /// The size of the new header.
    var byteCount: Int {
        let addedLengthBytes = pairs == nil ? Self.tableLengthBytes : 0
        let removedBytes = oldCountRange?.count ?? 0
        return header.count + addedLengthBytes - removedBytes + Self.pairBytes
    }

    /// Writes the new header, which is exactly `byteCount` bytes long.
    func write(to target: UnsafeMutableRawPointer) {
        guard let source = header.baseAddress else { return }
        var writer = ByteWriter(target, count: byteCount)
        func copy(_ bytes: Range<Int>) { writer.write(from: source + bytes.lowerBound, count: bytes.count) }
        // Copy everything in front of the headers table, and set the flag that says that there is such a table.
        var flagsReader = ByteReader(header, at: Self.flagsOffset)
        copy(0..<Self.flagsOffset)
        let oldFlags = flagsReader.uint16(.big) ?? 0
        writer.write(oldFlags | PropertyFlags.headers.rawValue, .big)
        copy((Self.flagsOffset + Self.flagsBytes)..<tableOffset)
        // Write the table with its new length and the count as its last entry. The remaining properties follow.
        let keptPairBytes = (pairs?.count ?? 0) - (oldCountRange?.count ?? 0)
        writer.write(UInt32(keptPairBytes + Self.pairBytes), .big)
        let tableEnd = copyOtherHeaders(using: copy)
        writeCount(to: &writer)
        copy(tableEnd..<header.count)
    }

    /// Passes the byte ranges of the existing headers, without any old count, to `copy`. Returns the offset at which
    /// the properties after the headers table begin.
    private func copyOtherHeaders(using copy: (Range<Int>) -> Void) -> Int {
        guard let pairs else { return tableOffset }
        let start = tableOffset + Self.tableLengthBytes
        let end = start + pairs.count
        if let oldCountRange {
            copy(start..<start + oldCountRange.lowerBound)
            copy(start + oldCountRange.upperBound..<end)
        } else {
            copy(start..<end)
        }
        return end
    }

    /// Writes the table entry for the count. The type tag "l" stands for a signed 64-bit integer.
    private func writeCount(to writer: inout ByteWriter) {
        writer.write(UInt8(Self.name.count))
        Self.name.withUnsafeBytes { writer.write($0) }
        writer.write(UInt8(ascii: "l"))
        writer.write(Int64(count), .big)
    }
}
