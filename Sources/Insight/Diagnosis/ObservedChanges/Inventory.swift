/// The last complete list of one kind of object, for comparison with the next.
struct Inventory<Key: Hashable & Sendable, Value: Equatable & Sendable>: Sendable {
    struct Difference {
        let key: Key
        /// Nil if the object did not exist, or no longer does.
        let old, new: Value?
        /// The times of the two readings.
        let time: ClosedRange<Seconds>
    }

    private(set) var items: [Key: Value] = [:]
    private var readAt: Seconds?
    /// The objects that the last reading has missed for the first time, and the times of that reading and the one before.
    private var missedOnce: [Key: ClosedRange<Seconds>] = [:]

    var wasRead: Bool { readAt != nil }

    /// The inventory without the objects that a later run need not compare.
    func keeping(_ isKept: (Key, Value) -> Bool) -> Inventory {
        Inventory(items: items.filter { isKept($0.key, $0.value) }, readAt: readAt)
    }

    mutating func shift(by offset: Seconds) { readAt = readAt.map { min($0 + offset, Seconds.zero.nextDown) } }

    /// Compares a new reading with the last one. The first reading has no differences.
    ///
    /// - Parameter isPaged: Whether the list was read in pages. An object can slip between two of them, so it must be
    ///   missing twice.
    mutating func update(readAt time: Seconds?, isPaged: Bool = false, _ list: () -> [(Key, Value)]) -> [Difference] {
        guard let time, time > readAt ?? -.infinity else { return [] }
        let oldItems = items
        items = Dictionary(list()) { first, _ in first }
        defer { readAt = time }
        guard let readAt else { return [] }

        let missedBefore = missedOnce
        missedOnce = [:]
        var differences = items.filter { oldItems[$0.key] != $0.value }.map {
            Difference(key: $0.key, old: oldItems[$0.key], new: $0.value, time: readAt...time)
        }
        for (key, value) in oldItems where items[key] == nil {
            if isPaged, missedBefore[key] == nil {
                missedOnce[key] = readAt...time
                items[key] = value
            } else {
                differences.append(Difference(key: key, old: value, new: nil, time: missedBefore[key] ?? readAt...time))
            }
        }
        return differences
    }
}

extension Inventory: Codable where Key: Codable, Value: Codable {
    private enum CodingKeys: CodingKey { case items, readAt }
}
