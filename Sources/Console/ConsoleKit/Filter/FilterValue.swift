/// The kind of a field's value, which decides what it can be compared with.
package enum FilterKind: Hashable, Sendable {
    case text
    /// A number; k, M, G are powers of 1000.
    case number
    /// A number of bytes; k, M, G are powers of 1024, as the tables show sizes.
    case bytes
    /// A number of seconds, which is written with s, m, h or d.
    case age
    case flag

    var isNumeric: Bool { self == .number || self == .bytes || self == .age }

    /// Describes the valid values of this kind, for error messages.
    var expected: String {
        switch self {
        case .text: "text"
        case .number: "a number such as 1000, 10k or 2M"
        case .bytes: "a size such as 4096, 64k or 2G"
        case .age: "a time such as 90s, 5m or 2h"
        case .flag: "true or false"
        }
    }
}

/// The value of an item in a column.
package enum FilterValue: Hashable, Sendable {
    case text(String)
    case number(Double)
    case flag(Bool)
}

enum FilterComparison: String, CaseIterable, Sendable {
    case equal = "="
    case notEqual = "!="
    case less = "<"
    case lessOrEqual = "<="
    case greater = ">"
    case greaterOrEqual = ">="

    /// Whether the operator is `<`, `<=`, `>` or `>=`.
    var isOrder: Bool { self != .equal && self != .notEqual }
}
