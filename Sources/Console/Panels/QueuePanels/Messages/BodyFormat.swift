import WarrenConsoleKit
import WarrenMessagesModel

/// A message body as it is shown: decompressed, and no longer than ``ReadMessage/keptBytes``.
struct ShownBody: Sendable {
    let bytes: [UInt8]
    /// Whether the body is longer than ``bytes``.
    let isCut: Bool
    /// "gzip" or "deflate" if it was unpacked.
    let encoding: String?

    init(_ message: ReadMessage, unpacks: Bool = true) {
        let unpacked = unpacks ? UnpackedBody(message) : nil
        bytes = unpacked?.bytes ?? Array(message.body.prefix(ReadMessage.keptBytes))
        isCut = unpacked?.isCut ?? (bytes.count < message.size)
        encoding = unpacked?.encoding
    }

    /// What the context's `decode_command` has printed.
    init(decoded output: [UInt8]) {
        bytes = Array(output.prefix(ReadMessage.keptBytes))
        isCut = bytes.count < output.count
        encoding = nil
    }

    /// The body as text; nil if it is binary.
    var text: String? { Self.text(bytes[...], isCut: isCut) }

    /// The beginning of the body, on one line.
    func preview(width: Int) -> String {
        let maxBytesPerCharacter = 4
        let firstBytes = bytes.prefix(max(0, width) * maxBytesPerCharacter)
        guard let text = Self.text(firstBytes, isCut: isCut || firstBytes.count < bytes.count) else {
            let columnsPerByte = 3
            let bytesToFillLine = max(0, width) / columnsPerByte + 1
            return BodyFormat.hex(firstBytes.prefix(bytesToFillLine), " ")
        }
        return text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    /// Decodes the bytes as UTF-8; nil if they look binary. `isCut` says that they are only the beginning of a body.
    static func text(_ bytes: ArraySlice<UInt8>, isCut: Bool) -> String? {
        // Treat control characters below the tab as a sign of binary data. Protocol Buffers and MessagePack are often
        // valid UTF-8, but contain such characters.
        guard !bytes.contains(where: { $0 < UInt8(ascii: "\t") }) else { return nil }
        // A truncated body may end with up to three bytes of an incomplete character.
        let maxIncompleteBytes = isCut ? 3 : 0
        for droppedCount in 0...maxIncompleteBytes {
            if let text = String(validating: bytes.dropLast(droppedCount), as: UTF8.self) { return text }
        }
        return nil
    }
}

/// A way to show the body of a message.
enum BodyFormat: String, CaseIterable, Sendable {
    case json = "JSON"
    case text
    case hex
    /// The output of the context's `decode_command`.
    case decoded

    /// The formats that suit a body, the best first. The content type is ignored, because it is often missing or wrong.
    static func fitting(_ body: ShownBody, hasDecoder: Bool = false) -> [BodyFormat] {
        let decoded: [BodyFormat] = hasDecoder ? [.decoded] : []
        guard let text = body.text else { return decoded + [.hex, .text] }
        let isJSON = JSONLayout.lines(text, isCut: body.isCut) != nil
        return (isJSON ? [.json, .text, .hex] : [.text, .hex]) + decoded
    }

    /// The body in lines. Only the hex format depends on the width.
    func lines(_ body: ShownBody, width: Int) -> [[Phrase]] {
        let text = body.text ?? String(decoding: body.bytes, as: UTF8.self)
        switch self {
        case .hex: return Self.hexLines(body.bytes, width: width)
        case .json, .decoded:
            guard let lines = JSONLayout.lines(text, isCut: body.isCut) else { fallthrough }
            return lines.map(Self.colored)
        case .text:
            return text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
                .map { [(String($0).replacing("\t", with: "    "), .text)] }
        }
    }

    /// Colours a line of ``JSONLayout``, which has an optional key, a value or a bracket, and an optional comma.
    private static func colored(_ line: String) -> [Phrase] {
        let bytes = Array(line.utf8)
        let value = bytes.dropFirst(valueStart(in: bytes))
        let commaLength = value.last == UInt8(ascii: ",") ? 1 : 0
        // The theme has no colours for JSON, so keys use the chart colour `.publish`, and literals use `.confirm`.
        let role: ThemeRole =
            switch value.first {
            case UInt8(ascii: "\"")?: .text
            case let first? where "{}[]".utf8.contains(first): .dim
            default: .confirm
            }
        let indentAndKey = String(decoding: bytes[..<value.startIndex], as: UTF8.self)
        let valueText = String(decoding: value.dropLast(commaLength), as: UTF8.self)
        let comma = String(decoding: value.suffix(commaLength), as: UTF8.self)
        return [(indentAndKey, .publish), (valueText, role), (comma, .dim)]
    }

    /// The index of the value in a line of JSON, after the indentation and the key.
    private static func valueStart(in bytes: [UInt8]) -> Int {
        let quote = UInt8(ascii: "\"")
        let backslash = UInt8(ascii: "\\")
        let indentEnd = bytes.prefix { $0 == UInt8(ascii: " ") }.count
        guard bytes.dropFirst(indentEnd).first == quote else { return indentEnd }
        var closingQuote = indentEnd + 1
        while closingQuote < bytes.count, bytes[closingQuote] != quote {
            let isEscape = bytes[closingQuote] == backslash
            closingQuote += isEscape ? 2 : 1
        }
        let hasKey = bytes.dropFirst(closingQuote + 1).first == UInt8(ascii: ":")
        // After a key, skip its closing quote, the colon and the space.
        return hasKey ? closingQuote + 3 : indentEnd
    }

    /// Each line has the offset, the bytes in hex, and the same bytes as ASCII characters.
    private static func hexLines(_ body: [UInt8], width: Int) -> [[Phrase]] {
        // A byte takes three columns in hex and one as a character. The offset and the gaps take seven more.
        let bytesPerLine = [32, 16, 8].first { 7 + 4 * $0 <= width } ?? 4
        return stride(from: 0, to: body.count, by: bytesPerLine).map { start in
            let bytes = body[start..<min(start + bytesPerLine, body.count)]
            let gap = String(repeating: "   ", count: bytesPerLine - bytes.count)
            let printable = UInt8(ascii: " ")...UInt8(ascii: "~")
            let letters = String(decoding: bytes.map { printable.contains($0) ? $0 : UInt8(ascii: ".") }, as: UTF8.self)
            let highByte = UInt8(truncatingIfNeeded: start >> 8)
            let lowByte = UInt8(truncatingIfNeeded: start)
            let offset = hex([highByte, lowByte], "")
            return [(offset + "  ", .dim), (hex(bytes, " ") + gap, .text), ("  " + letters, .dim)]
        }
    }

    /// Formats each byte as two hexadecimal digits.
    static func hex(_ bytes: some Sequence<UInt8>, _ separator: String) -> String {
        bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined(separator: separator)
    }
}
