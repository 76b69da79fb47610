/// The order that a query asks for: `sort=message_stats.publish` names any field, and `sort_reverse=true` reverses the
/// whole list.
struct RequestedOrder {
    /// The path of the field to sort by, such as `["message_stats", "publish"]`; empty to keep the order.
    private let field: [Substring]
    private let isReversed: Bool

    /// Nil if the query asks for no order.
    init?(_ query: [String: String]) {
        field = query["sort"]?.split(separator: ".") ?? []
        isReversed = query["sort_reverse"] == "true"
        if field.isEmpty, !isReversed { return nil }
    }

    /// The indices of the items in the requested order. The sort is stable, and any reversal is applied after it.
    func positions(of items: [WrittenJSON]) -> [Int] {
        var positions = Array(items.indices)
        if !field.isEmpty {
            let keys = items.map { item in Key(item[field]) }
            positions.sort { keys[$0] < keys[$1] }
        }
        return isReversed ? positions.reversed() : positions
    }

    /// Orders values as Erlang does: numbers, then `false`, `null` and `true`, then objects and arrays, then strings. A
    /// missing value counts as 0, as in RabbitMQ.
    private struct Key: Comparable {
        /// The kinds of JSON value, in the order in which they sort.
        private enum Rank: Comparable { case number, literal, container, string }

        private var rank = Rank.number
        private var number = 0.0
        private var bytes: ArraySlice<UInt8> = []

        /// The first character of a JSON value tells its kind: "f", "n" and "t" begin `false`, `null` and `true`.
        init(_ value: WrittenJSON?) {
            guard let value, let first = value.bytes.first else { return }
            switch Unicode.Scalar(first) {
            case "f", "n", "t":
                rank = .literal
                bytes = value.bytes
            case "{", "[":
                rank = .container
                bytes = value.bytes
            case "\"":
                rank = .string
                bytes = value.bytes.dropFirst().dropLast()
            default: number = Double(String(decoding: value.bytes, as: UTF8.self)) ?? 0
            }
        }

        static func < (left: Key, right: Key) -> Bool {
            guard left.rank == right.rank else { return left.rank < right.rank }
            if left.rank == .number { return left.number < right.number }
            return left.bytes.lexicographicallyPrecedes(right.bytes)
        }
    }
}
