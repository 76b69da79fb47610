/// What to do with one header when a message is forwarded.
public enum HeaderChange: Hashable, Sendable {
    /// Copy the header byte for byte.
    case keep
    /// Leave the header out of the forwarded message.
    case drop
    /// Give the header this name of at most 255 bytes.
    case rename(String)
}

extension ContentHeader {
    /// Copies the property flags and properties of a header frame's payload, with some headers changed and others added
    /// at the end.
    ///
    /// Everything else is copied byte for byte, so values that this library cannot read are kept. A header table that
    /// becomes empty is left out. `change` is called with the name of each existing header, and decides what happens
    /// to that header.
    /// - Throws: If the payload is not a content header.
    public static func rewriteProperties(
        of payload: UnsafeRawBufferPointer, into writer: inout WireWriter, adding newHeaders: FieldTable = FieldTable(),
        _ change: (_ name: UnsafeRawBufferPointer) -> HeaderChange
    ) throws(WireError) {
        let scan = try ContentHeaderScan(payload: payload)
        var reader = WireReader(payload)
        let classWeightAndBodySizeBytes = 2 + 2 + 8
        _ = try reader.readBytes(classWeightAndBodySizeBytes)
        var flags = PropertyFlags(rawValue: try reader.readUInt16())
        let hasHeadersToChangeOrAdd = scan.headers?.isEmpty == false || !newHeaders.isEmpty
        guard hasHeadersToChangeOrAdd else {
            writer.write(flags.rawValue)
            return writer.write(reader.readRest())
        }

        // Copy the flags and the two properties that come before the header table.
        let flagsOffset = writer.count
        flags.insert(.headers)
        writer.write(flags.rawValue)
        if flags.contains(.contentType) { writer.writeShortBytes(try reader.readShortBytes()) }
        if flags.contains(.contentEncoding) { writer.writeShortBytes(try reader.readShortBytes()) }
        // Skip the original header table, which `scan` already points to.
        if scan.headers != nil { _ = try reader.readLongBytes() }

        // Write the new table. Its length is not known yet, so write 0 and overwrite it afterwards.
        let lengthOffset = writer.count
        writer.write(UInt32(0))
        if let headers = scan.headers { try rewriteHeaders(headers, into: &writer, change) }
        newHeaders.encodePairs(into: &writer)
        let tableSize = writer.count - lengthOffset - MemoryLayout<UInt32>.size
        if tableSize == 0 {
            // No header remains, so remove the table's length field and clear its flag.
            flags.remove(.headers)
            writer.truncate(to: lengthOffset)
            writer.overwrite(flags.rawValue, at: flagsOffset)
        } else {
            writer.overwrite(UInt32(tableSize), at: lengthOffset)
        }

        // The properties after the table are unchanged.
        writer.write(reader.readRest())
    }

    /// Copies the encoded name-value pairs of a header table. Each is kept, dropped or renamed, as `change` decides.
    private static func rewriteHeaders(
        _ pairs: UnsafeRawBufferPointer, into writer: inout WireWriter,
        _ change: (_ name: UnsafeRawBufferPointer) -> HeaderChange
    ) throws(WireError) {
        var reader = WireReader(pairs)
        while reader.remaining > 0 {
            let name = try reader.readShortBytes()
            let valueStart = pairs.count - reader.remaining
            try FieldValue.skip(&reader)
            let valueEnd = pairs.count - reader.remaining
            let value = UnsafeRawBufferPointer(rebasing: pairs[valueStart..<valueEnd])
            switch change(name) {
            case .keep: writer.writeShortBytes(name)
            case .drop: continue
            case .rename(let newName): writer.writeShortString(newName)
            }
            writer.write(value)
        }
    }
}
