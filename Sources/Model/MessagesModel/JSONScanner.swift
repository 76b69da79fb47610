/// Splits a JSON object or array into its tokens, and checks their order (RFC 8259).
///
/// The tokens are the bytes that were sent. A decoder would round `0.10000000000000000001`, lose the order of the keys,
/// drop a repeated key, and refuse a body of which only the beginning was kept.
package struct JSONScanner {
    package enum Token: Sendable {
        /// The bracket that begins or ends an object or an array.
        case open, close
        case comma, colon
        /// A string before a colon, with its quotes.
        case key
        /// A string with its quotes, a number, `true`, `false` or `null`.
        case value
        /// The last token of a text that was cut off, if it may be incomplete.
        case fragment
    }

    /// The kind of token that the grammar allows next.
    private enum Expected { case value, key, colon, commaOrEnd }

    private var rest: ArraySlice<UInt8>
    /// The closing brackets of the open objects and arrays.
    private var pendingClosers: [Unicode.Scalar] = []
    private var expected = Expected.value

    /// Calls `visit` with each token and its bytes. Returns false if the text is not a JSON object or array; the tokens
    /// before the fault have then been visited. If `isCut` is true, the text may end anywhere.
    package static func scan(_ text: ArraySlice<UInt8>, isCut: Bool, _ visit: (Token, ArraySlice<UInt8>) -> Void)
        -> Bool
    {
        var scanner = JSONScanner(rest: text)
        guard let first = scanner.peek(), first == "{" || first == "[" else { return false }
        while let next = scanner.peek() {
            let start = scanner.rest.startIndex
            let token = scanner.read(next)
            let bytes = text[start..<scanner.rest.startIndex]
            guard let token else {
                guard isCut, scanner.rest.isEmpty else { return false }
                visit(.fragment, bytes)
                break
            }
            visit(token, bytes)
        }
        return isCut || scanner.pendingClosers.isEmpty
    }

    /// Skips white space, and returns the first byte of the next token.
    private mutating func peek() -> Unicode.Scalar? {
        while let byte = rest.first {
            switch Unicode.Scalar(byte) {
            case " ", "\n", "\r", "\t": rest.removeFirst()
            case let other: return other
            }
        }
        return nil
    }

    /// Consumes one token. Returns nil if it is not valid at this position, or if the text ends within it.
    private mutating func read(_ next: Unicode.Scalar) -> Token? {
        switch (next, expected) {
        case ("{", .value): return begin(closedBy: "}")
        case ("[", .value): return begin(closedBy: "]")
        case (_, .commaOrEnd) where next == pendingClosers.last:
            pendingClosers.removeLast()
            rest.removeFirst()
            return .close
        case (",", .commaOrEnd) where !pendingClosers.isEmpty:
            rest.removeFirst()
            expected = pendingClosers.last == "}" ? .key : .value
            return .comma
        case (":", .colon):
            rest.removeFirst()
            expected = .value
            return .colon
        case ("\"", .key):
            expected = .colon
            return skipString() ? .key : nil
        case (_, .value):
            expected = .commaOrEnd
            let isValid = next == "\"" ? skipString() : skipLiteral()
            return isValid ? .value : nil
        default: return nil
        }
    }

    /// Consumes an opening bracket.
    private mutating func begin(closedBy end: Unicode.Scalar) -> Token {
        rest.removeFirst()
        pendingClosers.append(end)
        expected = end == "}" ? .key : .value
        // `peek` would also consume the white space, which is not part of this token.
        var lookahead = self
        if lookahead.peek() == end { expected = .commaOrEnd }
        return .open
    }

    /// Consumes a string with its quotes. Returns false if the text ends before the closing quote.
    private mutating func skipString() -> Bool {
        var end = rest.startIndex + 1
        while end < rest.endIndex, rest[end] != UInt8(ascii: "\"") {
            let isEscape = rest[end] == UInt8(ascii: "\\")
            end += isEscape ? 2 : 1
        }
        let isClosed = end < rest.endIndex
        rest = rest.dropFirst(end + 1 - rest.startIndex)
        return isClosed
    }

    /// Consumes a token that has no quotes or brackets. Returns whether it is a number, `true`, `false` or `null` that
    /// ends before the text does.
    private mutating func skipLiteral() -> Bool {
        let bytes = rest.prefix { byte in byte > UInt8(ascii: " ") && !",]}".utf8.contains(byte) }
        rest = rest.dropFirst(bytes.count)
        let token = String(decoding: bytes, as: UTF8.self)
        let isNumber = bytes.allSatisfy("0123456789+-.eE".utf8.contains) && Double(token) != nil
        let isLiteral = isNumber || ["true", "false", "null"].contains(token)
        return isLiteral && !rest.isEmpty
    }
}
