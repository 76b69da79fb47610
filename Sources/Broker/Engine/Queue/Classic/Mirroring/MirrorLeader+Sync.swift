internal import WarrenJournal

/// Sends new mirrors the messages from before they joined; see `MirrorSync`.
extension MirrorLeader {
    /// Whether unsynchronised mirrors should be sent the messages that they lack.
    var wantsSync: Bool { isSyncAsked || queue.mirrorPolicy?.synchronisesAutomatically == true }

    /// Handles an operator's request to synchronise the mirrors that lack messages.
    func askForSync() {
        isSyncAsked = true
        mirrors.scheduleReview()
    }

    /// Cancels the synchronisation at an operator's request. The mirror is treated as if it had gone down, so that it
    /// is removed and joins again empty. A later synchronisation would otherwise send it some messages twice.
    func cancelSync() {
        isSyncAsked = false
        if let sync { peerDown(sync.session.node) }
    }

    /// Queues an older message for sending to a mirror that is being synchronised. This is not a new change of the
    /// queue, so it reuses the number of the last operation.
    func send(_ entry: QueueEntry, to session: MirrorSession) {
        // The session releases the record once it has sent or discarded the message.
        node.store.memory.retain(entry.record)
        session.append(lastOperation, content(of: entry), byteCount: Int(entry.bodyBytes))
        noteSending()
    }

    /// Adds an operation that changes nothing, and returns its number. A mirror that acknowledges this marker has all
    /// earlier operations.
    func appendMarker() -> UInt64 {
        // The marker is a repeated `delivered` operation, which has no effect on a mirror. Setting this flag makes
        // `flushPendingChanges` add one.
        hasUnsentDeliveries = true
        flushPendingChanges()
        noteSending()
        return lastOperation
    }

    func returned(_ entry: QueueEntry) { sync?.returned(entry) }
}
