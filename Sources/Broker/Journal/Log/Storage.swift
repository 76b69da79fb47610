/// The storage of a journal's bytes.
///
/// No method blocks. Each reports its result by a callback on the caller's event loop. File storage works on another
/// thread first, the simulator waits for a time chosen by its seed, and volatile storage calls back at once.
package protocol Storage: AnyObject {
    /// Whether this storage keeps any bytes. If it does not, callers need not create records.
    var keepsBytes: Bool { get }

    /// Bytes that may still be written; nil if unknown or unlimited.
    var freeBytes: Int? { get }

    /// Appends a batch to its segment (offset 0 begins a new segment) and makes it durable, then calls `completed` once
    /// on the caller's loop. Only one batch is written at a time. After a failure nothing more is written, because the
    /// state of the disk is unknown.
    func write(_ batch: JournalBatch, completed: @escaping (StorageError?) -> Void)

    /// Removes a segment whose records are no longer needed.
    func remove(segment: UInt64)

    /// Reads written records back, then calls `completed` once on the caller's loop. Several fetches may run at once.
    /// If a segment is removed meanwhile, fetches from it fail.
    func fetch(_ fetch: JournalFetch, completed: @escaping () -> Void)

    /// Reads a whole segment back, of which `byteCount` bytes are in use, then calls `completed` once on the caller's
    /// loop.
    func read(_ contents: SegmentContents, byteCount: Int, completed: @escaping () -> Void)
}

extension Storage {
    package var freeBytes: Int? { nil }
}

/// An error of the storage that keeps a journal: what is wrong, where, and what to do.
package struct StorageError: Error, Hashable, Sendable, CustomStringConvertible {
    package let isFull: Bool
    /// The message to show to the user: what is wrong, and what to do about it.
    package let description: String

    /// Whether another process is using the directory.
    package let isInUse: Bool

    package init(_ description: String, isFull: Bool = false, isInUse: Bool = false) {
        self.isInUse = isInUse
        self.description = description
        self.isFull = isFull
    }
}

/// Storage for a node without durability: it keeps nothing, and reports every batch as durable at once.
package final class VolatileStorage: Storage {
    package init() {}

    package var keepsBytes: Bool { false }

    package func write(_ batch: JournalBatch, completed: @escaping (StorageError?) -> Void) { completed(nil) }

    /// Does nothing: there are no segments.
    package func remove(segment: UInt64) {}

    /// Completes without reading, so every record of the fetch fails.
    package func fetch(_ fetch: JournalFetch, completed: @escaping () -> Void) { completed() }

    /// Completes without reading, so the contents stay empty.
    package func read(_ contents: SegmentContents, byteCount: Int, completed: @escaping () -> Void) { completed() }
}
