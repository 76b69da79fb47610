import Synchronization

/// Collects what a ``BrokerReader`` has left out of its lists.
package final class ListGaps: Sendable {
    private let gaps = Mutex<Set<String>>([])

    package init() {}

    /// Clauses such as "1 of the queues cannot be read", sorted.
    package var clauses: [String] { gaps.withLock { $0.sorted() } }

    func add(_ clause: String) { gaps.withLock { _ = $0.insert(clause) } }
}
