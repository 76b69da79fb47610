internal import Journal

/// Sends new mirrors the messages from before they joined; see `MirrorSync`.
extension MirrorLeader {
    /// Starts to send a new mirror the earlier messages, one mirror at a time.
    func beginSync() {
        guard copying == nil, !isComparing, queue.pendingGets == 0,
            let session = sessions.first(where: {
                $0.phase == .streaming && $0.hasAnswered && $0.isBehind && !$0.isCounted
            })
        else { return }
        copying = MirrorSync(session, of: self, in: node)
        continueSync()
    }

    /// Continues the copying, and ends it once the mirror has everything.
    func continueSync() {
        guard copying?.proceed() == true, let session = copying?.session else { return }
        session.predating = 0
        mirrors.review()
        endSync()
    }

    func endSync() {
        copying?.end()
        copying = nil
        classic.resumeDeliveries()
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
    func returned(_ entry: QueueEntry) { copying?.returned(entry) }
}
