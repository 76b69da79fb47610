internal import WarrenJournal

/// The state of a classic queue's dead-lettering while it has to wait.
struct DeadLetterWait {
    /// When to retry dead-lettering; nil if no retry is scheduled.
    var retry: Instant?
    /// The sequences of the expired messages among `ClassicQueue.rejected`.
    var expired: Set<UInt64> = []
    /// Whether rejected messages are being read from disk.
    var isFetching = false
    /// Whether a chunk of a large body is being read from disk. `resumeDeadLettering` is called when it arrives.
    var isReadingChunks = false
    /// Whether a request has timed out waiting for dead letters; see `catchUp`. Until the queue has caught up, further
    /// requests skip the wait.
    var isBehind = false
    /// Set while a deletion of the queue waits for dead letters. Holds the arrival number of the last message that it
    /// waits for, and the time at which it stops waiting.
    var deletion: (arrival: UInt64, deadline: Instant)?
}

/// Dead-lettering from this queue. This may have to wait: the message must be in memory, and the node must have budget
/// left in this tick and room for the dead letter.
extension ClassicQueue {
    /// Returns whether a message and its whole body are in memory, as dead-lettering requires. If only chunks of the
    /// body are missing, starts reading them from disk.
    func ensureInMemory(_ entry: QueueEntry) -> Bool {
        guard !entry.isCold else { return false }
        // The `isChunked` flag is set only when the chunks are written to the journal, so check the size too.
        let hasChunkedBody = entry.isChunked || Int(entry.bodyBytes) > Limits.chunkBytes
        guard hasChunkedBody else { return true }
        // The chunks are needed too, because a full target queue may refuse the dead letter and dead-letter it again
        // straight from memory.
        let wasReading = deadLettering.isReadingChunks
        // Set the flag before starting a read, because the read may complete synchronously.
        deadLettering.isReadingChunks = true
        // `self.queue` is unowned, so the callback keeps the queue alive in case it is deleted during the read.
        let queue: Queue = queue
        let onChunkRead: (Node) -> Void = { [self] _ in
            deadLettering.isReadingChunks = false
            withExtendedLifetime(queue) { resumeDeadLettering() }
        }
        // `hasChunks` starts a disk read only if it is given a callback. Start none if one is already under way,
        // because the end of that read resumes all dead-lettering in this queue.
        let hasAllChunks = node.store.bodies.hasChunks(of: entry.record, ready: wasReading ? nil : onChunkRead)
        // No read was started, so restore the flag.
        if hasAllChunks { deadLettering.isReadingChunks = wasReading }
        return hasAllChunks
    }

    /// Whether the first message can be dropped or dead-lettered now. If not, the queue retries later, unless the
    /// disk has failed.
    func canDropHead() -> Bool {
        // Until the node knows the final policies, the queue may still turn out to have a dead-letter exchange.
        let mayNeedDeadLetter = queue.deadLetters != nil || !node.areLimitsFinal
        guard mayNeedDeadLetter, let head = firstEntry else { return true }
        guard node.store.failure == nil else { return false }
        // Wait if the node cannot dead-letter now, or if the message belongs to a commit that a crash could still undo.
        guard node.mayDeadLetter, isCommitted(head) else {
            retryDeadLetteringLater()
            return false
        }
        // A message that is only on disk must be read back first.
        if coldReady > 0, !ensureHeadIsLoaded() { return false }
        // Look up the first entry again, because `ensureHeadIsLoaded` may have replaced it.
        return ensureInMemory(firstEntry ?? head)
    }

    /// Sets a timer to retry dead-lettering and the requests that wait for it, unless such a timer is already set.
    func retryDeadLetteringLater() {
        guard deadLettering.retry == nil else { return }
        let deadline = node.nextDeadLetterTry
        deadLettering.retry = deadline
        node.watch(queue, until: deadline)
    }

    /// Retries dead-lettering and the postponed requests, if the time set by `retryDeadLetteringLater` has come.
    func retryDeadLetteringIfDue() {
        guard let deadline = deadLettering.retry, deadline <= node.now else { return }
        deadLettering.retry = nil
        deadLetterRejected()
        checkLengthLimit()
        queue.retryPostponed()
    }

    /// Returns whether the deletion of the queue must wait for messages that are still to be dead-lettered, which would
    /// otherwise be lost. If so, the request is postponed and retried.
    ///
    /// The deletion does not wait for messages that expire or exceed the length limit later, because a busy queue
    /// always has some. It also has a deadline, because clients may keep rejecting messages, the target may be stuck,
    /// or messages may be dead-lettered in a cycle.
    func mustWait(toCarryOut request: NodeRequest, from origin: Origin) -> Bool {
        let newDeadline = node.now.advanced(milliseconds: Limits.deletionMilliseconds)
        // The first attempt fixes the last message to wait for and the deadline. A retried deletion keeps both.
        let wait = deadLettering.deletion ?? (arrival: lastArrivalToDeadLetter, deadline: newDeadline)
        guard isDeadLettering(through: wait.arrival), node.now < wait.deadline, node.store.failure == nil else {
            deadLettering.deletion = nil
            return false
        }
        deadLettering.deletion = wait
        queue.postpone(request, from: origin)
        retryDeadLetteringLater()
        return true
    }

    /// Called when messages have been read from disk. Retries all three kinds of dead-lettering: of rejected messages,
    /// of expired ones, and of those that exceed the length limit.
    func resumeDeadLettering() {
        guard !queue.isDeleted else { return dropRejected() }
        deadLetterRejected()
        // No timer has fired, but its handler is what dead-letters the expired messages.
        expiryTimerFired()
        checkLengthLimit()
    }

    // MARK: Rejected messages

    /// Keeps a rejected message that cannot be dead-lettered yet.
    func deadLetterLater(_ entry: QueueEntry) {
        rejected.insert(entry)
        retryDeadLetteringLater()
    }

    /// Dead-letters the messages in `rejected`, in order. Stops at the first one that must wait for the node, for its
    /// commit or for a disk read; a timer or the end of that read calls this function again. Does nothing once the disk
    /// has failed.
    func deadLetterRejected() {
        while let entry = rejected.first {
            guard node.store.failure == nil else { return }
            guard node.mayDeadLetter, isCommitted(entry) else { return retryDeadLetteringLater() }
            guard !entry.isCold else { return fetchRejected() }
            // The message is in memory now, but chunks of a large body may still be only on disk.
            guard ensureInMemory(entry) else { return }
            _ = rejected.popFirst()
            let hasExpired = deadLettering.expired.remove(entry.sequence) != nil
            node.deadLetter(entry, of: queue, hasExpired ? .expired : .rejected)
        }
    }

    /// Reads the next cold rejected messages from disk, and then dead-letters them. Only one such read runs at a time.
    private func fetchRejected() {
        guard !deadLettering.isFetching else { return }
        let coldEntries = nextColdRejected()
        deadLettering.isFetching = true
        fetch(coldEntries) { [self] fetch in
            deadLettering.isFetching = false
            guard !queue.isDeleted else { return dropRejected() }
            warmRejected(coldEntries, from: fetch)
            deadLetterRejected()
        }
    }

    /// Replaces the cold entries in `rejected` with the messages that were read from disk.
    private func warmRejected(_ coldEntries: [QueueEntry], from fetch: JournalFetch) {
        for (index, requestedEntry) in coldEntries.enumerated() {
            _ = rejected.update(requestedEntry.sequence) { [self] entry in
                // The journal may have moved the message meanwhile.
                guard entry.isCold, entry.location == requestedEntry.location else { return nil }
                return warmed(entry, from: fetch, index)
            }
        }
    }

    /// The cold messages among the next rejected ones, as many as one read may fetch.
    private func nextColdRejected() -> [QueueEntry] {
        var coldEntries: [QueueEntry] = []
        var bytes = 0
        _ = rejected.visit(limit: node.sliceLimit(Limits.deadLettersPerTick)) { entry in
            guard bytes < Limits.maxColdReadBytes else { return false }
            if entry.isCold {
                coldEntries.append(entry)
                bytes += Int(entry.bodyBytes)
            }
            return true
        }
        return coldEntries
    }

    /// Drops the rejected messages that wait to be dead-lettered. Called when the queue is deleted or another node
    /// takes over as its leader.
    func dropRejected() {
        deadLettering.expired = []
        while let entry = rejected.popFirst() { node.drop(entry, of: queue) }
    }
}
