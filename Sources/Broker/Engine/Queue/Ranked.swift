internal import DequeModule

/// A consumer with a priority: it gets a message only while no consumer with a higher priority can take one (RabbitMQ,
/// "Consumer Priorities").
protocol Ranked {
    var priority: Int32 { get }
}

extension Deque where Element: Ranked {
    /// Adds a consumer after all consumers with the same or a higher priority. The deque must be sorted by descending
    /// priority.
    @inline(__always)
    mutating func insertByPriority(_ consumer: Element) {
        guard let last, last.priority < consumer.priority else { return append(consumer) }
        // Binary search for the first consumer with a lower priority.
        var low = 0
        var high = count - 1
        while low < high {
            let middle = (low + high) / 2
            if self[middle].priority >= consumer.priority { low = middle + 1 } else { high = middle }
        }
        insert(consumer, at: low)
    }
}
