internal import WarrenJournal

/// Storage that completes each batch at once and keeps nothing: measures the journal without a disk. It seals the
/// batch, as the disk's thread would.
final class InstantStorage: Storage {
    var keepsBytes: Bool { true }

    func write(_ batch: JournalBatch, completed: @escaping (StorageError?) -> Void) {
        batch.seal()
        completed(nil)
    }

    func remove(segment: UInt64) {}

    // Never needed: every workload's backlog fits in memory.
    func fetch(_ fetch: JournalFetch, completed: @escaping () -> Void) { completed() }
    func read(_ contents: SegmentContents, byteCount: Int, completed: @escaping () -> Void) { completed() }
}
