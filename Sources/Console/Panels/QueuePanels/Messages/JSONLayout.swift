/// Indents JSON. It changes only the space between the tokens, so numbers, escapes and the order of keys stay as they
/// were sent; a decoder would round `0.10000000000000000001` and drop a repeated key.
struct JSONLayout {
    /// The kind of token that JSON's grammar allows next (RFC 8259).
    private enum Expected { case value, key, colon, commaOrEnd }

    /// Levels deeper than this are not indented further, so that deep nesting cannot make the output huge.
    private static let deepestIndent = 12
    private static let whitespace = Array(" \n\r\t".utf8)
    /// The bytes besides whitespace that end a number, `true`, `false` or `null`.
    private static let literalEnds = Array(",]}".utf8)

    private var rest: ArraySlice<UInt8>
    /// The closing brackets of the open objects and arrays.
    private var pendingClosers: [Unicode.Scalar] = []
    private var expected = Expected.value
    private var lines: [String] = []
    private var line = ""

    /// The lines of a JSON object or array; nil for any other text. If `isCut` is true, the text may end anywhere.
    static func lines(_ text: String, isCut: Bool) -> [String]? {
        var layout = JSONLayout(rest: Array(text.utf8)[...])
        guard let first = layout.peek(), first == "{" || first == "[" else { return nil }
        while let next = layout.peek() {
            let isValid = layout.read(next)
            let isTruncatedToken = isCut && layout.rest.isEmpty
            guard isValid || isTruncatedToken else { return nil }
        }
        let areAllBracketsClosed = layout.pendingClosers.isEmpty
        guard areAllBracketsClosed || isCut else { return nil }
        return layout.lines + [layout.line]
    }

    /// Skips white space, and returns the first byte of the next token.
    private mutating func peek() -> Unicode.Scalar? {
        rest = rest.drop { Self.whitespace.contains($0) }
        return rest.first.map { Unicode.Scalar($0) }
    }

    /// Consumes one token. Returns whether it is valid at this position.
    private mutating func read(_ next: Unicode.Scalar) -> Bool {
        switch (next, expected) {
        case ("{", .value), ("[", .value): begin(closedBy: next == "{" ? "}" : "]")
        case (_, .commaOrEnd) where next == pendingClosers.last:
            pendingClosers.removeLast()
            breakLine()
            copyBytes(1)
        case (",", .commaOrEnd) where !pendingClosers.isEmpty:
            copyBytes(1)
            breakLine()
            expected = pendingClosers.last == "}" ? .key : .value
        case (":", .colon):
            copyBytes(1)
            line += " "
            expected = .value
        case ("\"", .key), ("\"", .value):
            expected = expected == .key ? .colon : .commaOrEnd
            return readString()
        case (_, .value):
            expected = .commaOrEnd
            return readLiteral()
        default: return false
        }
        return true
    }

    /// Copies an opening bracket and starts an indented line. An empty object or array stays on one line.
    private mutating func begin(closedBy end: Unicode.Scalar) {
        copyBytes(1)
        if peek() == end {
            copyBytes(1)
            expected = .commaOrEnd
        } else {
            pendingClosers.append(end)
            breakLine()
            expected = end == "}" ? .key : .value
        }
    }

    /// Copies a string with its quotes. Returns false if the text ends before the closing quote.
    private mutating func readString() -> Bool {
        var end = rest.startIndex + 1
        while end < rest.endIndex, rest[end] != UInt8(ascii: "\"") {
            let isEscape = rest[end] == UInt8(ascii: "\\")
            end += isEscape ? 2 : 1
        }
        let isClosed = end < rest.endIndex
        copyBytes(end + 1 - rest.startIndex)
        return isClosed
    }

    /// Copies a token that has no quotes or brackets. Returns whether it is a number, `true`, `false` or `null`.
    private mutating func readLiteral() -> Bool {
        let bytes = rest.prefix { byte in
            let isSpaceOrControl = byte <= UInt8(ascii: " ")
            return !isSpaceOrControl && !Self.literalEnds.contains(byte)
        }
        let token = String(decoding: bytes, as: UTF8.self)
        copyBytes(token.utf8.count)
        let isNumber = token.utf8.allSatisfy("0123456789+-.eE".utf8.contains) && Double(token) != nil
        return isNumber || ["true", "false", "null"].contains(token)
    }

    private mutating func copyBytes(_ count: Int) {
        line += String(decoding: rest.prefix(count), as: UTF8.self)
        rest = rest.dropFirst(count)
    }

    private mutating func breakLine() {
        lines.append(line)
        line = String(repeating: "  ", count: min(pendingClosers.count, Self.deepestIndent))
    }
}
