/// Looks at a JSON list without decoding it. This runs for every byte of a reply, so it is in an optimised module.
package enum JSONList {
    /// Finds the byte ranges of the objects in the outermost arrays of a JSON text. Validation is left to the decoder.
    package static func objectRanges(in bytes: UnsafeRawBufferPointer) -> [Range<Int>] {
        var ranges: [Range<Int>] = []
        var isInArray = false
        var isInString = false
        var depth = 0
        var start = 0
        var index = 0
        while index < bytes.count {
            switch bytes[index] {
            // Skip the character that a backslash escapes.
            case UInt8(ascii: "\\"): index += 1
            case UInt8(ascii: "\""): isInString.toggle()
            case _ where isInString: break
            case UInt8(ascii: "[") where depth == 0: isInArray = true
            case UInt8(ascii: "]") where depth == 0: isInArray = false
            case UInt8(ascii: "{") where isInArray:
                if depth == 0 { start = index }
                depth += 1
            case UInt8(ascii: "}") where depth > 0:
                depth -= 1
                if depth == 0 { ranges.append(start..<index + 1) }
            default: break
            }
            index += 1
        }
        return ranges
    }

    /// Returns the JSON text with `placeholder` for each array or object that is nested more than `maxDepth` deep.
    package static func flattened(_ bytes: UnsafeRawBufferPointer, beyond maxDepth: Int, placeholder: String) -> [UInt8]
    {
        var result: [UInt8] = []
        var isInString = false
        var isEscaped = false
        var depth = 0
        for byte in bytes {
            let opens = !isInString && (byte == UInt8(ascii: "[") || byte == UInt8(ascii: "{"))
            let closes = !isInString && (byte == UInt8(ascii: "]") || byte == UInt8(ascii: "}"))
            if byte == UInt8(ascii: "\""), !isEscaped { isInString.toggle() }
            isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
            if opens { depth += 1 }
            if depth <= maxDepth { result.append(byte) }
            if opens, depth == maxDepth + 1 { result += placeholder.utf8 }
            if closes { depth -= 1 }
        }
        return result
    }
}
