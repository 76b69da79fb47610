package import WarrenAMQP
package import WarrenManagementModel

extension FieldValue {
    /// The name of its type, on the screen and in files.
    package var typeName: String {
        switch self {
        case .boolean: "boolean"
        case .int8: "int8"
        case .uint8: "uint8"
        case .int16: "int16"
        case .uint16: "uint16"
        case .int32: "int32"
        case .uint32: "uint32"
        case .int64: "int64"
        case .float: "float"
        case .double: "double"
        case .decimal: "decimal"
        case .bytes: "string"
        case .array: "array"
        case .timestamp: "timestamp"
        case .table: "table"
        case .binary: "bytes"
        case .void: "void"
        }
    }

    /// The value for display. Bytes that are not UTF-8 are shown in hexadecimal, and the contents of a table or an
    /// array are left out. The text may contain control characters.
    package var words: String {
        switch self {
        case .boolean(let flag): "\(flag)"
        case .float(let number): number.debugDescription
        case .double(let number): number.debugDescription
        case .decimal(let scale, let digits): "\(digits)e-\(scale)"
        case .timestamp(let seconds): "\(seconds)"
        case .bytes(let bytes), .binary(let bytes):
            String(validating: bytes, as: UTF8.self)
                ?? "0x" + bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        case .table(let table): table.isEmpty ? "{}" : "{…}"
        case .array(let values): values.isEmpty ? "[]" : "[…]"
        case .void: ""
        case .int8, .uint8, .int16, .uint16, .int32, .uint32, .int64: integer.map { "\($0)" } ?? ""
        }
    }

    /// The bytes of a string; nil for any other type.
    var bytes: [UInt8]? { if case .bytes(let bytes) = self { bytes } else { nil } }

    /// The upper bound of a plausible timestamp, in seconds since 1970 (after the year 5000). It rules out the
    /// timestamps of clients that send milliseconds.
    private static let maxPlausibleSeconds = 100_000_000_000

    /// The value as seconds since 1970; nil if it is not a plausible time.
    package var seconds: Int? {
        let number =
            if case .timestamp(let timestamp) = self { Int(clamping: timestamp) } else { integer.map(Int.init) }
        guard let number, (0..<Self.maxPlausibleSeconds).contains(number) else { return nil }
        return number
    }

    fileprivate init(_ json: JSONValue) {
        switch json {
        case .null: self = .void
        case .bool(let flag): self = .boolean(flag)
        case .integer(let number): self = .int64(Int64(number))
        case .number(let number): self = .double(number)
        case .string(let text): self = .string(text)
        case .array(let values): self = .array(values.map(FieldValue.init))
        case .object(let fields): self = .table(FieldTable(json: fields))
        }
    }
}

extension FieldTable {
    /// Converts a JSON object from the management API to a table, with its fields sorted by name.
    package init(json: [String: JSONValue]) {
        self.init(json.sorted { $0.key < $1.key }.map { Pair(name: $0.key, value: FieldValue($0.value)) })
    }
}
