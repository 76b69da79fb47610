internal import WarrenAMQP
package import WarrenJournal

/// What the node does when its disk answers or fails. The answer itself arrives in `MessageStore.written`.
extension Node {
    /// The disk failure after which nothing can be stored any more.
    package var storageFailure: StorageError? { store.failure }

    /// Calls `done` once the disk has taken everything that was journaled, or has failed.
    package func whenWritten(_ done: @escaping () -> Void) { store.whenAllWritten(done) }

    /// The disk has taken a batch, and the events that waited for it have happened.
    func journalBecameDurable() {
        recorder?.becameDurable(store.journal.durable, at: now)
        if isShuttingDown {
            store.flush()
            // Mirrors may wait for what the disk has now.
            cluster?.sendLast()
            return
        }
        store.resumeWriters()
        if !alarms.isShort, !isDiskBehind { resumeReading() }
        store.space.reclaim()
        wakeUnlessTicking()
    }

    /// Called by `MessageStore.fail`: closes all connections. The node cannot be used any more.
    func storageFailed(_ error: StorageError) {
        cluster?.metadata.abandon()
        for connection in sortedConnections {
            connection.fail(ProtocolException(.internalError, "the broker's disk failed"))
            noteDirty(connection)
        }
        onStorageFailure?(error)
        wakeUnlessTicking()
    }
}
