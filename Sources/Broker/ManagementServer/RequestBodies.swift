internal import Synchronization

/// Counts the memory of request bodies, for all listeners of a process, and limits it.
package final class RequestBodies: Sendable {
    /// The maximum size of one request body, in bytes.
    package static let maxSize = 32 << 20
    /// The maximum number of bytes that all bodies may take together.
    static let limit = 2 * maxSize

    private let reservedBytes = Atomic<Int>(0)

    package init() {}

    /// The memory that the bodies of all current requests take together.
    package var bytes: Int { reservedBytes.load(ordering: .relaxed) }

    /// Reserves memory for more bytes; false if the limit is reached.
    func reserve(_ count: Int) -> Bool {
        guard reservedBytes.add(count, ordering: .relaxed).newValue <= Self.limit else {
            release(count)
            return false
        }
        return true
    }

    func release(_ count: Int) { reservedBytes.subtract(count, ordering: .relaxed) }
}
