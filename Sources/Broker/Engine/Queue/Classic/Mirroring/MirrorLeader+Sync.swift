internal import WarrenJournal

/// Sends new mirrors the messages from before they joined; see `MirrorSync`.
extension MirrorLeader {
    /// Whether unsynchronised mirrors should be sent the messages that they lack.
    var wantsSync: Bool { isSyncAsked || queue.mirrorPolicy?.synchronisesAutomatically == true }

    /// An operator asks to synchronise the mirrors that lack messages now.
    func askForSync() {
        isSyncAsked = true
        mirrors.review()
    }

    /// An operator stops the synchronisation. The mirror is removed and joins again, because a later synchronisation
    /// would otherwise send it some messages twice.
    func cancelSync() {
        isSyncAsked = false
        if let sync { peerDown(sync.session.node) }
    }

    /// Sends an earlier message to one mirror only.
    func send(_ entry: QueueEntry, to session: MirrorSession) {
        node.store.memory.retain(entry.record)
        session.append(lastOperation, content(of: entry), byteCount: Int(entry.bodyBytes))
        noteSending()
    }

    /// Adds an operation that changes nothing: a mirror that acknowledges it has everything before it.
    func mark() -> UInt64 {
        hasDelivered = true
        flushEnded()
        noteSending()
        return lastOperation
    }

    /// A message has been requeued.
    func returned(_ entry: QueueEntry) { sync?.returned(entry) }
}
