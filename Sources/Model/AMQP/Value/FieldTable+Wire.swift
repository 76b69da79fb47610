extension FieldTable {
    /// Reads name-value pairs until the bytes end. This decodes a table that has no length prefix, such as the response
    /// in SASL AMQPLAIN.
    /// - Throws: If the bytes are truncated or malformed.
    public init(decodingPairs reader: inout WireReader) throws(WireError) { try self.init(&reader, depth: 0) }

    /// Reads name-value pairs until the bytes end. `depth` is the number of tables and arrays that enclose this table.
    init(_ reader: inout WireReader, depth: Int) throws(WireError) {
        guard depth < Self.nestingLimit else { throw .malformed }
        self.init()
        while reader.remaining > 0 {
            let name = String(decoding: try reader.readShortBytes(), as: UTF8.self)
            append(name, try FieldValue(&reader, depth: depth))
        }
    }

    /// Writes the name-value pairs without the table's length prefix.
    func encodePairs(into writer: inout WireWriter) {
        for pair in pairs {
            writer.writeShortString(pair.name)
            pair.value.encode(into: &writer)
        }
    }
}

extension WireReader {
    /// Reads a field table: a four-byte length, then the pairs.
    /// - Throws: If the bytes are truncated or malformed.
    public mutating func readTable() throws(WireError) -> FieldTable {
        var inner = WireReader(try readLongBytes())
        return try FieldTable(&inner, depth: 0)
    }

    /// Reads a long string, and returns a copy of its bytes.
    /// - Throws: `truncated` if the bytes end too early.
    public mutating func readLongByteArray() throws(WireError) -> [UInt8] { Array(try readLongBytes()) }
}

extension WireWriter {
    /// Writes a field table: a four-byte length, then the pairs.
    public mutating func write(_ table: FieldTable) { writeSized { table.encodePairs(into: &$0) } }

    /// Writes a long string: a four-byte length, then the bytes.
    public mutating func write(long bytes: [UInt8]) { bytes.withUnsafeBytes { writeLongBytes($0) } }

    /// Writes a four-byte length, followed by whatever `content` writes.
    mutating func writeSized(_ content: (inout WireWriter) -> Void) {
        let offset = count
        write(UInt32(0))
        content(&self)
        let contentSize = count - offset - MemoryLayout<UInt32>.size
        overwrite(UInt32(truncatingIfNeeded: contentSize), at: offset)
    }
}
