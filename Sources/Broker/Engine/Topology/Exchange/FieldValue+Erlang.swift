internal import WarrenAMQP

/// Field values as RabbitMQ's error texts show them and as its headers exchange compares them.
extension FieldValue {
    /// RabbitMQ's name for the type (`rabbit_binary_parser`).
    var erlangType: String {
        switch self {
        case .boolean: "bool"
        case .int8: "byte"
        case .uint8: "unsignedbyte"
        case .int16: "short"
        case .uint16: "unsignedshort"
        case .int32: "signedint"
        case .uint32: "unsignedint"
        case .int64: "long"
        case .float: "float"
        case .double: "double"
        case .decimal: "decimal"
        case .bytes: "longstr"
        case .array: "array"
        case .timestamp: "timestamp"
        case .table: "table"
        case .binary: "binary"
        case .void: "void"
        }
    }

    /// The value as an Erlang term (`~p`), for error messages.
    var erlangText: String {
        switch self {
        case .bytes(let bytes), .binary(let bytes):
            bytes.isEmpty ? "<<>>" : "<<\"\(String(decoding: bytes, as: UTF8.self))\">>"
        default: plainText
        }
    }

    /// The value as RabbitMQ's error messages print it, with text unquoted. The elements of arrays and tables are
    /// printed as Erlang tuples.
    var plainText: String {
        switch self {
        case .boolean(let flag): flag ? "true" : "false"
        case .bytes(let bytes), .binary(let bytes): String(decoding: bytes, as: UTF8.self)
        case .float(let value): "\(value)"
        case .double(let value): "\(value)"
        case .decimal(let scale, let value): "{\(scale),\(value)}"
        case .timestamp(let seconds): "\(seconds)"
        case .array(let values): Self.erlangList(values.map { "{\($0.erlangType),\($0.erlangText)}" })
        case .table(let table):
            Self.erlangList(table.pairs.map { "{<<\"\($0.name)\">>,\($0.value.erlangType),\($0.value.erlangText)}" })
        case .void: "undefined"
        case .int8, .uint8, .int16, .uint16, .int32, .uint32, .int64: integer.map(String.init) ?? ""
        }
    }

    private static func erlangList(_ elements: [String]) -> String { "[" + elements.joined(separator: ",") + "]" }

    /// Whether two header values are equal under Erlang's `==`, which RabbitMQ uses. Numbers are compared by value
    /// regardless of their types, and a string equals a byte array with the same bytes.
    func isSameHeader(as other: FieldValue) -> Bool {
        switch (self, other) {
        case (.bytes(let left), .binary(let right)), (.binary(let left), .bytes(let right)): left == right
        default:
            if let left = comparable, let right = other.comparable { left == right } else { self == other }
        }
    }

    /// Whether a redeclaration has an equivalent argument. The comparison is the same as for headers, except that 10.0
    /// is not 10.
    func isSameArgument(as other: FieldValue) -> Bool {
        isFloatingPoint == other.isFloatingPoint && isSameHeader(as: other)
    }

    private var isFloatingPoint: Bool {
        switch self {
        case .float, .double: true
        default: false
        }
    }

    /// The value in a form that can be compared across numeric types; nil if it is not a number.
    private var comparable: ComparableNumber? {
        switch self {
        case .float(let value): ComparableNumber(Double(value))
        case .double(let value): ComparableNumber(value)
        case .timestamp(let seconds): Int64(exactly: seconds).map(ComparableNumber.whole)
        default: integer.map(ComparableNumber.whole)
        }
    }

    private enum ComparableNumber: Equatable {
        case whole(Int64)
        case fraction(Double)

        init(_ value: Double) {
            self = Int64(exactly: value).map(ComparableNumber.whole) ?? .fraction(value)
        }
    }
}
