internal import Journal

/// Dead-lettering from this queue. It can have to wait: the message must be in memory, and the node must have time and
/// room for it.
extension ClassicQueue {
    /// Whether everything that a dead letter needs is in memory. Starts reading back missing chunks.
    func isWhole(_ entry: QueueEntry) -> Bool {
        guard !entry.isCold else { return false }
        guard entry.isChunked || Int(entry.bodyBytes) > Limits.chunkBytes else { return true }
        // The chunks too: a target queue may refuse the dead letter, which is then dead-lettered again from memory.
        // One waiter is enough: it resumes everything that waits here.
        let wasReading = isReadingChunks
        isReadingChunks = true
        let goOn: (Node) -> Void = { [self] _ in
            isReadingChunks = false
            goOnDying()
        }
        let isThere = node.store.bodies.hasChunks(of: entry.record, ready: wasReading ? nil : goOn)
        if isThere { isReadingChunks = wasReading }
        return isThere
    }

    /// Whether the first message can be dropped or dead-lettered now. If not, the queue retries later.
    func mayHeadDie() -> Bool {
        guard deadLetters != nil, let head = firstEntry else { return true }
        guard node.store.failure == nil else { return false }
        guard node.mayDeadLetter, isCommitted(head) else {
            waitToDie()
            return false
        }
        if coldReady > 0, !prepareHead() { return false }
        return isWhole(firstEntry ?? head)
    }

    private func waitToDie() {
        guard deathDeadline == nil else { return }
        // Retry in the next tick if this one has no budget left, or else after a pause.
        let pause = node.deadLetters.isTickFull ? 1 : Limits.deadLetterPauseNanoseconds
        let deadline = Instant(nanoseconds: node.now.nanoseconds + pause)
        deathDeadline = deadline
        node.watch(self, until: deadline)
    }

    /// Retries dead-lettering if it is time.
    func timeToDie() {
        guard let deadline = deathDeadline, deadline <= node.now else { return }
        deathDeadline = nil
        letDie()
        if limits.limitsLength { noteLength() }
        resumeWaiting()
    }

    /// Whether the queue must not be deleted yet: messages that have died wait to be dead-lettered, and would end with
    /// it. The request is then carried out again. It does not wait for messages that expire or become surplus later: a
    /// busy queue always has some. Nor does it wait for ever, because clients may go on rejecting, the target may be
    /// stuck, and messages may go in circles.
    func mustWait(toCarryOut request: Request, from origin: Origin) -> Bool {
        let wait =
            deletionWait
            ?? (sequence: lastDead, deadline: node.now.advanced(milliseconds: Limits.deletionMilliseconds))
        guard isDeadLettering(through: wait.sequence), node.now < wait.deadline, node.store.failure == nil else {
            deletionWait = nil
            return false
        }
        deletionWait = wait
        whenHeadIsThere(request, from: origin)
        waitToDie()
        return true
    }

    /// Retries dead-lettering after messages were read back.
    func goOnDying() {
        guard !isDeleted else { return dropDying() }
        letDie()
        expiryIsDue()
        if limits.limitsLength { noteLength() }
    }

    // MARK: Rejected messages

    /// Keeps a rejected message that cannot be dead-lettered yet.
    func letDie(_ entry: QueueEntry) {
        dying.insert(entry)
        waitToDie()
    }

    /// Dead-letters the waiting rejected messages, as far as possible.
    func letDie() {
        while let entry = dying.first {
            guard node.store.failure == nil else { return }
            guard node.mayDeadLetter, isCommitted(entry) else { return waitToDie() }
            guard !entry.isCold else { return fetchDying() }
            guard isWhole(entry) else { return }
            _ = dying.popFirst()
            node.die(entry, of: self, .rejected)
        }
    }

    /// Reads back the next cold rejected messages, one run at a time.
    private func fetchDying() {
        guard !isFetchingDying else { return }
        var asked: [QueueEntry] = []
        var bytes = 0
        _ = dying.visit(limit: Limits.deadLettersPerTick) { entry in
            guard bytes < Limits.fetchedBytes else { return false }
            if entry.isCold {
                asked.append(entry)
                bytes += Int(entry.bodyBytes)
            }
            return true
        }
        isFetchingDying = true
        node.store.fetch(pieces(of: asked)) { [self] fetch, _ in
            isFetchingDying = false
            guard !isDeleted else { return dropDying() }
            for (index, known) in asked.enumerated() {
                _ = dying.update(known.sequence) { [self] entry in
                    // The journal may have moved the message meanwhile.
                    guard entry.isCold, entry.location == known.location else { return nil }
                    return warmed(entry, from: fetch, index)
                }
            }
            letDie()
        }
    }

    /// Drops the waiting rejected messages: the queue is deleted, or another node leads it now.
    func dropDying() {
        while let entry = dying.popFirst() { node.drop(entry, of: self) }
    }
}
