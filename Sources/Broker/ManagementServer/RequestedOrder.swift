/// The order that a query asks for: `sort=message_stats.publish` names any field, and `sort_reverse=true` reverses the
/// whole list.
struct RequestedOrder {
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
            let keys = items.map { Key($0[field]) }
            positions.sort { keys[$0] < keys[$1] }
        }
        return isReversed ? positions.reversed() : positions
    }

    /// Orders values as Erlang does: numbers, then `false`, `null` and `true`, then objects and arrays, then strings. A
    /// missing value counts as 0, as in RabbitMQ.
    private struct Key: Comparable {
        /// The position of the value's type in that order; 0 for numbers.
        private var rank = 0
        private var number = 0.0
        private var bytes: ArraySlice<UInt8> = []

        init(_ value: WrittenJSON?) {
            guard let value, let first = value.bytes.first else { return }
            switch Unicode.Scalar(first) {
            case "f", "n", "t":
                rank = 1
                bytes = value.bytes
            case "{", "[":
                rank = 2
                bytes = value.bytes
            case "\"":
                rank = 3
                bytes = value.bytes.dropFirst().dropLast()
            default: number = Double(String(decoding: value.bytes, as: UTF8.self)) ?? 0
            }
        }

        static func < (left: Key, right: Key) -> Bool {
            guard left.rank == right.rank else { return left.rank < right.rank }
            return left.rank == 0 ? left.number < right.number : left.bytes.lexicographicallyPrecedes(right.bytes)
        }
    }
}
