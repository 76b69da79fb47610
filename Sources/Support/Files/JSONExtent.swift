package import Foundation

/// How large a JSON text is, measured without parsing it. A text is decoded only if it is within the limits.
package struct JSONExtent {
    /// The deepest nesting that is decoded. It allows for the 32 levels of an AMQP field table, plus the objects around
    /// such a table in a definitions file. A limit is needed because the time to decode a `JSONValue` grows with the
    /// square of its depth.
    package static let maxDepth = 40

    /// An estimate of the number of values: one for each comma, array and object.
    package private(set) var values = 0
    /// The deepest nesting of arrays and objects.
    package private(set) var depth = 0
    /// Whether the text closes every array and object that it opens.
    package private(set) var isComplete = true

    /// Measures a text in UTF-8, which need not be valid JSON. Commas and brackets inside strings are not counted.
    package init(_ text: Data) {
        var currentDepth = 0
        var isInString = false
        var isEscaped = false
        for byte in text {
            switch byte {
            case _ where isEscaped: isEscaped = false
            case UInt8(ascii: "\\") where isInString: isEscaped = true
            case UInt8(ascii: "\""): isInString.toggle()
            case _ where isInString: break
            case UInt8(ascii: ","): values += 1
            case UInt8(ascii: "["), UInt8(ascii: "{"):
                values += 1
                currentDepth += 1
                depth = max(depth, currentDepth)
            case UInt8(ascii: "]"), UInt8(ascii: "}"): currentDepth = max(0, currentDepth - 1)
            default: break
            }
        }
        isComplete = currentDepth == 0
    }
}
