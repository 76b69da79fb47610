extension JSONValue {
    /// The value as Erlang prints it, because RabbitMQ's error texts contain such terms: `<<"text">>`, `[1,2]`.
    package var erlangTerm: String {
        switch self {
        case .null: return "null"
        case .bool(let value): return String(value)
        case .integer(let value): return String(value)
        case .number(let value): return String(value)
        case .string(let text): return Self.erlangBinary(text)
        case .array(let values): return "[" + values.map(\.erlangTerm).joined(separator: ",") + "]"
        case .object(let fields):
            let sortedFields = fields.sorted { $0.key < $1.key }
            let pairs = sortedFields.map { "\(Self.erlangBinary($0.key)) => \($0.value.erlangTerm)" }
            return "#{" + pairs.joined(separator: ",") + "}"
        }
    }

    /// Text as Erlang prints a binary: `<<"text">>`, or the bytes as numbers, `<<1,2>>`, if the text contains an ASCII
    /// control character.
    private static func erlangBinary(_ text: String) -> String {
        if text.isEmpty { return "<<>>" }
        let space: UInt32 = 0x20
        let delete: UInt32 = 0x7F
        let isPrintable = text.unicodeScalars.allSatisfy { $0.value >= space && $0.value != delete }
        guard isPrintable else { return "<<" + text.utf8.map { "\($0)" }.joined(separator: ",") + ">>" }
        let escaped = text.reduce(into: "") { result, character in
            let needsEscape = character == "\"" || character == "\\"
            result += needsEscape ? "\\\(character)" : "\(character)"
        }
        return "<<\"\(escaped)\">>"
    }
}
