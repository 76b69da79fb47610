internal import Journal

/// Sends new mirrors the messages from before they joined; see `MirrorSync`.
extension MirrorLeader {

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
