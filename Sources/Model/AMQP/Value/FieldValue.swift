/// A value in a field table. Each case names the letter that marks its type on the wire. The letters follow RabbitMQ,
/// which differs from the specification (RabbitMQ, "AMQP 0-9-1 Errata" §3).
public enum FieldValue: Hashable, Sendable {
    /// Marked on the wire by the letter `t`.
    case boolean(Bool)
    /// Marked on the wire by the letter `b`.
    case int8(Int8)
    /// Marked on the wire by the letter `B`.
    case uint8(UInt8)
    /// Marked on the wire by the letter `s`, which the specification uses for a short string instead.
    case int16(Int16)
    /// Marked on the wire by the letter `u`.
    case uint16(UInt16)
    /// Marked on the wire by the letter `I`.
    case int32(Int32)
    /// Marked on the wire by the letter `i`.
    case uint32(UInt32)
    /// Marked on the wire by the letter `l`. Like RabbitMQ, the decoder also accepts `L`.
    case int64(Int64)
    /// Marked on the wire by the letter `f`.
    case float(Float)
    /// Marked on the wire by the letter `d`.
    case double(Double)
    /// The integer divided by 10 to the power of `scale`. Marked on the wire by the letter `D`.
    case decimal(scale: UInt8, UInt32)
    /// A long string, which usually holds text. Marked on the wire by the letter `S`.
    case bytes([UInt8])
    /// Marked on the wire by the letter `A`.
    case array([FieldValue])
    /// Seconds since 1970. Marked on the wire by the letter `T`.
    case timestamp(UInt64)
    /// Marked on the wire by the letter `F`.
    case table(FieldTable)
    /// Bytes that are not text. Marked on the wire by the letter `x`.
    case binary([UInt8])
    /// The absence of a value. Marked on the wire by the letter `V`.
    case void

    /// Whether two values have the same type and value. A NaN equals itself: otherwise a binding with a NaN argument
    /// could never be found again.
    public static func == (left: FieldValue, right: FieldValue) -> Bool {
        switch (left, right) {
        case (.boolean(let left), .boolean(let right)): left == right
        case (.int8(let left), .int8(let right)): left == right
        case (.uint8(let left), .uint8(let right)): left == right
        case (.int16(let left), .int16(let right)): left == right
        case (.uint16(let left), .uint16(let right)): left == right
        case (.int32(let left), .int32(let right)): left == right
        case (.uint32(let left), .uint32(let right)): left == right
        case (.int64(let left), .int64(let right)): left == right
        case (.float(let left), .float(let right)): left.bitPattern == right.bitPattern || left == right
        case (.double(let left), .double(let right)): left.bitPattern == right.bitPattern || left == right
        case (.decimal(let leftScale, let left), .decimal(let rightScale, let right)):
            leftScale == rightScale && left == right
        case (.bytes(let left), .bytes(let right)), (.binary(let left), .binary(let right)): left == right
        case (.array(let left), .array(let right)): left == right
        case (.timestamp(let left), .timestamp(let right)): left == right
        case (.table(let left), .table(let right)): left == right
        case (.void, .void): true
        default: false
        }
    }

    /// Creates a long string (type `S`) from text.
    public static func string(_ text: String) -> FieldValue { .bytes(Array(text.utf8)) }

    /// The value as text, or nil if it is not a long string (type `S`) or not valid UTF-8.
    public var text: String? {
        guard case .bytes(let bytes) = self else { return nil }
        return String(validating: bytes, as: UTF8.self)
    }

    /// The value as an integer; nil for any other type.
    public var integer: Int64? {
        switch self {
        case .int8(let value): Int64(value)
        case .uint8(let value): Int64(value)
        case .int16(let value): Int64(value)
        case .uint16(let value): Int64(value)
        case .int32(let value): Int64(value)
        case .uint32(let value): Int64(value)
        case .int64(let value): value
        default: nil
        }
    }
}
