/// The parts of a queue that filtering and sorting need. It is a tenth of a ``QueueInfo`` in size, so that an endpoint
/// can sort very many queues cheaply, and then build a ``QueueInfo`` only for those on the requested page.
@usableFromInline package struct QueueSortKey: Hashable, Sendable {
    package let id: QueueID
    private let number: Double?
    private let text: String?

    /// Creates the key for sorting a queue by `field`. Pass nil for an unsorted list.
    package init(_ queue: QueueInfo, by field: QueueSortField?) {
        self.init(queue.id, number: field?.number(of: queue), text: field?.text(of: queue))
    }

    /// Creates a key from the queue's value of the sort field, which is a number or a text. Pass neither if the broker
    /// did not report the value.
    package init(_ id: QueueID, number: Double? = nil, text: String? = nil) {
        self.id = id
        self.number = number
        self.text = text
    }

    /// Whether this queue comes before another. Missing values come last in both directions. Equal values are sorted by
    /// queue id, so that rows do not jump between two refreshes.
    package func isBefore(_ other: QueueSortKey, descending: Bool) -> Bool {
        Self.isBefore(number, other.number, descending) ?? Self.isBefore(text, other.text, descending)
            ?? (id < other.id)
    }

    /// Whether `left` comes before `right`; nil if they are equal, so that the caller can break the tie. A missing
    /// value comes last, even in descending order.
    @inlinable package static func isBefore<Value: Comparable>(_ left: Value?, _ right: Value?, _ descending: Bool)
        -> Bool?
    {
        switch (left, right) {
        case (nil, nil): nil
        case (_?, nil): true
        case (nil, _?): false
        // A descending order inverts the result. Splitting this case in two makes sorting take twice as long.
        case (let left?, let right?): left == right ? nil : (left < right) != descending
        }
    }
}
