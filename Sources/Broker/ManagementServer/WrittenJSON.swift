/// A JSON value as written by ``JSONWriter``, and therefore valid and free of whitespace. This type locates the value's
/// items and fields without decoding them, so that any reply can be sorted or reduced to some columns.
struct WrittenJSON {
    let bytes: ArraySlice<UInt8>

    /// The items of an array; nil for another value.
    var items: [WrittenJSON]? { bytes.first == UInt8(ascii: "[") ? parts.map(WrittenJSON.init) : nil }

    /// The fields of an object, with names as they are written between the quotes; nil for another value.
    var fields: [(name: ArraySlice<UInt8>, value: WrittenJSON)]? {
        guard bytes.first == UInt8(ascii: "{") else { return nil }
        let parts = parts
        // Names and values alternate.
        return stride(from: 1, to: parts.count, by: 2).map { valueIndex in
            let nameWithoutQuotes = parts[valueIndex - 1].dropFirst().dropLast()
            return (nameWithoutQuotes, WrittenJSON(bytes: parts[valueIndex]))
        }
    }

    /// The value at a path of field names; nil if there is none.
    subscript(path: [Substring]) -> WrittenJSON? {
        var value = self
        for name in path {
            guard let field = value.fields?.first(where: { $0.name.elementsEqual(name.utf8) }) else { return nil }
            value = field.value
        }
        return value
    }

    /// The items of an array, or the names and values of an object in turn. The text is split only at this value's own
    /// commas and colons, not at those inside a string or a nested value.
    private var parts: [ArraySlice<UInt8>] {
        let inner = bytes.dropFirst().dropLast()
        guard !inner.isEmpty else { return [] }
        var parts: [ArraySlice<UInt8>] = []
        var start = inner.startIndex
        var depth = 0
        var isInString = false
        var isEscaped = false
        for index in inner.indices {
            switch inner[index] {
            case _ where isEscaped: isEscaped = false
            case UInt8(ascii: "\\"): isEscaped = true
            case UInt8(ascii: "\""): isInString.toggle()
            case _ where isInString: break
            case UInt8(ascii: "["), UInt8(ascii: "{"): depth += 1
            case UInt8(ascii: "]"), UInt8(ascii: "}"): depth -= 1
            case UInt8(ascii: ",") where depth == 0, UInt8(ascii: ":") where depth == 0:
                parts.append(inner[start..<index])
                start = index + 1
            default: break
            }
        }
        return parts + [inner[start...]]
    }
}
