/// Finds the bindings of one exchange that match a message. A binding is identified by a number, which its `Exchange`
/// assigns in order of creation.
enum BindingIndex {
    case direct(DirectIndex)
    case fanout
    case topic(TopicTrie)
    case headers(HeadersIndex)

    init(_ kind: ExchangeKind) {
        switch kind {
        case .direct: self = .direct(DirectIndex())
        case .fanout: self = .fanout
        case .topic: self = .topic(TopicTrie())
        case .headers: self = .headers(HeadersIndex())
        }
    }

    func insert(_ number: UInt64, _ binding: Binding) {
        switch self {
        case .direct(let index): index.insert(number, key: binding.routingKey)
        case .fanout: break
        case .topic(let trie): trie.insert(number, pattern: binding.routingKey)
        case .headers(let index): index.insert(number, HeadersMatch(binding.arguments))
        }
    }

    func remove(_ number: UInt64, _ binding: Binding) {
        switch self {
        case .direct(let index): index.remove(number, key: binding.routingKey)
        case .fanout: break
        case .topic(let trie): trie.remove(number, pattern: binding.routingKey)
        case .headers(let index): index.remove(number)
        }
    }
}

/// Bindings of a direct exchange by their keys.
final class DirectIndex {
    private var numbers: [[UInt8]: [UInt64]] = [:]

    func insert(_ number: UInt64, key: [UInt8]) { numbers[key, default: []].append(number) }

    func remove(_ number: UInt64, key: [UInt8]) {
        guard var keyNumbers = numbers[key] else { return }
        keyNumbers.remove(ascending: number)
        numbers[key] = keyNumbers.isEmpty ? nil : keyNumbers
    }

    /// The numbers of the bindings with this routing key, oldest first.
    func match(_ routingKey: UnsafeRawBufferPointer) -> [UInt64] { numbers[Array(routingKey)] ?? [] }
}

extension [UInt64] {
    /// Removes a number from an ascending array.
    mutating func remove(ascending number: UInt64) {
        let index = firstPlace { $0 >= number }
        if index < count, self[index] == number { remove(at: index) }
    }
}

extension Array {
    /// The index of the first element that satisfies the condition, or `count` if none does. This is a binary search,
    /// so all later elements must satisfy the condition too.
    func firstPlace(where condition: (Element) -> Bool) -> Int {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if condition(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
