import WarrenMessagesModel

/// Indents JSON. It changes only the space between the tokens, so numbers, escapes and the order of keys stay as they
/// were sent.
enum JSONLayout {
    /// Levels deeper than this are not indented further, so that deep nesting cannot make the output huge.
    private static let deepestIndent = 12

    /// The lines of a JSON object or array; nil for any other text. If `isCut` is true, the text may end anywhere.
    static func lines(_ text: String, isCut: Bool) -> [String]? {
        var lines: [String] = []
        var line = ""
        var depth = 0
        var previous: JSONScanner.Token?
        let isJSON = JSONScanner.scan(Array(text.utf8)[...], isCut: isCut) { token, bytes in
            if token == .close { depth -= 1 }
            // An empty object or array stays on one line.
            let startsLine = token == .close ? previous != .open : previous == .open || previous == .comma
            if startsLine {
                lines.append(line)
                line = String(repeating: "  ", count: min(depth, deepestIndent))
            }
            line += token == .colon ? ": " : String(decoding: bytes, as: UTF8.self)
            if token == .open { depth += 1 }
            previous = token
        }
        return isJSON ? lines + [line] : nil
    }
}
