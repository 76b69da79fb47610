internal import WarrenJournal

/// Sends new mirrors the messages from before they joined; see `MirrorSync`.
extension MirrorLeader {
    /// Whether mirrors that lack messages are sent them.
    var wantsSync: Bool { isSyncAsked || queue.mirrorPolicy?.synchronisesAutomatically == true }

    /// An operator asks to synchronise the mirrors that lack messages now.
    func askForSync() {
        isSyncAsked = true
        mirrors.review()
    }

    /// An operator stops the synchronisation. Its mirror is dropped and joins anew: a later synchronisation would send
    /// it some messages twice.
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
