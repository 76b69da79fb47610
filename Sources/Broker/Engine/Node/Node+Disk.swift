internal import WarrenAMQP
package import WarrenJournal

/// What the node does when a disk write completes or fails. The completion itself is handled in
/// `MessageStore.writeCompleted`.
extension Node {
    /// The disk failure after which nothing can be stored any more.
    package var storageFailure: StorageError? { store.failure }

    /// Calls `done` once everything that was journaled has been written, or the disk has failed.
    package func whenWritten(_ done: @escaping () -> Void) { store.whenAllWritten(done) }

    /// Called after a batch of journal records has been written and its waiters have been notified. Resumes the writers
    /// and publishers that waited for the disk to catch up, and reclaims journal space. During a shutdown, it only
    /// writes and sends what is left.
    func journalBecameDurable() {
        recorder?.becameDurable(store.journal.durable, at: now)
        if isShuttingDown {
            store.flush()
            // Records that have just been written may have been held back from mirrors, so send them before the node
            // stops.
            cluster?.flushBeforeStop()
            return
        }
        store.resumeWriters()
        if !alarms.isRaised, !isDiskBehind { resumeReading() }
        store.space.reclaim()
        wakeUnlessTicking()
    }

    /// Called by `MessageStore.fail`: closes all connections. The node cannot be used any more.
    func storageFailed(_ error: StorageError) {
        // Answer the management requests that wait for a metadata change, because they have no connection to close.
        cluster?.metadata.abandon()
        for connection in sortedConnections {
            connection.fail(ProtocolException(.internalError, "the broker's disk failed"))
            noteDirty(connection)
        }
        onStorageFailure?(error)
        wakeUnlessTicking()
    }
}
