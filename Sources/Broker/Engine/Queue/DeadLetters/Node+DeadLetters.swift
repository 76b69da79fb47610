internal import DequeModule
internal import WarrenAMQP
internal import WarrenJournal

/// A message that a full queue has refused, and that waits to be published to that queue's dead-letter exchange.
struct RefusedMessage {
    /// The message's record. This value owns one reference to it.
    let record: RecordPosition
    let queue: Queue
}

/// The dead-lettering budget of a tick, and the work that waits for the next one.
struct DeadLetterTurn {
    /// How many more messages, and how many more bytes, may be dead-lettered in this tick.
    var messages = Limits.deadLettersPerTick
    var bytes = Limits.deadLetterBytesPerTick
    /// How many dead-letter publishes are nested now. They nest when a full queue refuses a dead letter and
    /// dead-letters it in turn.
    var depth = 0
    var refused = Deque<RefusedMessage>()
    /// Whether a task is scheduled that dead-letters the messages in `refused`.
    var isServingRefused = false

    /// Work that waits for the disk or other nodes to catch up. Each closure returns whether it has finished.
    var waiting: [(Node) -> Bool] = []

    var isTickFull: Bool { messages <= 0 || bytes <= 0 }

    /// Resets the budget at the start of a tick.
    mutating func begin(messages: Int) {
        self.messages = messages
        bytes = Limits.deadLetterBytesPerTick
    }
}

/// Dead-lettering: messages that leave queues without an acknowledgement.
///
/// A crash neither loses nor duplicates a persistent message of a durable queue: its arrival in the target queue and
/// its removal from the source queue are journaled in one batch. A message for another node goes into an outbox, as in
/// a transaction. A quorum queue keeps the message until the dead letter has reached its targets; see
/// `QuorumMember+DeadLetters`. RabbitMQ promises less ("Dead Letter Exchanges": at-most-once).
extension Node {
    /// Whether more messages may be dead-lettered now: the tick has budget left, the policies are settled
    /// (`areLimitsFinal`), and the disk and the other nodes are keeping up. A slow quorum queue does not pause
    /// dead-lettering, because its outbox sends one batch at a time and keeps the rest on disk.
    var mayDeadLetter: Bool {
        guard !deadLetters.isTickFull, areLimitsFinal, !isDiskBehind else { return false }
        guard let cluster else { return true }
        return !cluster.relays.isControlBackedUp
    }

    /// When to check again whether messages may be dropped or dead-lettered. The pause depends on what is being waited
    /// for.
    var nextDeadLetterTry: Instant {
        guard isServing, !policyRollout.isImporting(at: now) else {
            // Catching up with the cluster or importing definitions may take long, so check less often.
            return now.advanced(milliseconds: Limits.heldLimitsMilliseconds)
        }
        // The next tick has a fresh budget, so a full tick needs only the shortest possible pause.
        let pauseNanoseconds: UInt64 = deadLetters.isTickFull ? 1 : Limits.deadLetterPauseNanoseconds
        return Instant(nanoseconds: now.nanoseconds + pauseNanoseconds)
    }

    /// Runs `work` once dead-lettering is allowed again, and keeps retrying it until it returns true.
    func whenMayDeadLetter(_ work: @escaping (Node) -> Bool) {
        // A budget that is used up is renewed with the next tick, so a task is enough to try again.
        guard !deadLetters.isTickFull else { return scheduleTask(.control { $0.runDeadLetterWork(work) }) }
        // Any other cause may last longer, so wait for a timer, which all waiting work shares.
        if deadLetters.waiting.isEmpty { timers.insert(Timer(deadline: nextDeadLetterTry, target: .deadLetters)) }
        deadLetters.waiting.append(work)
    }

    /// Runs `work` once, and schedules it again if it is unfinished. Always returns true, which ends the task that
    /// called this function.
    private func runDeadLetterWork(_ work: @escaping (Node) -> Bool) -> Bool {
        // During shutdown unfinished work is dropped.
        if !work(self), !isShuttingDown { whenMayDeadLetter(work) }
        return true
    }

    /// Retries the work that waited for the disk or other nodes to catch up.
    func retryDeadLetterWork() {
        let waitingWork = deadLetters.waiting
        deadLetters.waiting = []
        for work in waitingWork { scheduleTask(.control { $0.runDeadLetterWork(work) }) }
    }

    /// Removes a message from its queue, and dead-letters it if the queue has a dead-letter exchange. In that case the
    /// message must be in memory; see `ClassicQueue.ensureInMemory`.
    ///
    /// The mirrors of a queue keep the message until its dead letter is safely stored, so their leader is given the
    /// dead letter to wait for.
    func deadLetter(_ entry: QueueEntry, of queue: Queue, _ reason: DeathReason) {
        var awaitedLetter: Publish?
        if queue.deadLetters == nil { statistics.classicDrops.count(reason) }
        if let target = queue.deadLetters, !entry.isCold {
            awaitedLetter = publishDeadLetter(
                entry.record, of: queue, to: target, reason, movingChunks: mayMoveChunks(of: entry),
                isAwaited: queue.mirrorLeader != nil
            )
        }
        drop(entry, of: queue)
        if let awaitedLetter { queue.mirrorLeader?.deadLettered(entry, as: awaitedLetter) }
    }

    /// Whether a body's chunks may be moved to the dead letter instead of copied, because nothing else can need them.
    private func mayMoveChunks(of entry: QueueEntry) -> Bool {
        // Another unfinished commit may have acked the message in other queues. A crash would undo that ack, and those
        // queues would then need the chunks again.
        let ownCommitCount = store.currentCommit == nil ? 0 : 1
        let hasOtherCommits = store.openCommits > ownCommitCount
        return store.memory.references(to: entry.record) == 1 && !hasOtherCommits
    }

    /// Dead-letters a message that a client rejected without requeueing, now or as soon as that is possible. The
    /// message is dropped if the queue has no dead-letter exchange.
    func reject(_ entry: QueueEntry, of queue: Queue) {
        // While the policies are not settled, the queue may still turn out to have a dead-letter exchange. A commit
        // cannot wait for that, and a deleted queue gets no new policy.
        let mustAwaitPolicies = committing == nil && !areLimitsFinal && !queue.isDeleted
        let mayHaveTarget = queue.deadLetters != nil || mustAwaitPolicies
        guard mayHaveTarget, let classic = queue.classic else {
            if queue.classic != nil, !queue.isDeleted { statistics.classicDrops.count(.rejected) }
            return drop(entry, of: queue)
        }
        // A commit cannot postpone dead-lettering, because the dead letter must be journaled together with the commit.
        let isInCommit = committing != nil
        let isAllowedNow = isInCommit || canDeadLetterNow(entry, of: classic)
        guard isAllowedNow, classic.ensureInMemory(entry) else {
            return classic.deadLetterLater(entry)
        }
        deadLetter(entry, of: queue, .rejected)
    }

    /// Whether a rejected message can be dead-lettered at once, without overtaking those that are waiting.
    private func canDeadLetterNow(_ entry: QueueEntry, of classic: ClassicQueue) -> Bool {
        mayDeadLetter && classic.rejected.isEmpty && classic.isCommitted(entry)
    }

    /// Dead-letters a message that a full queue refused. The caller keeps its reference to the record.
    func deadLetterRefused(_ record: RecordPosition, by queue: Queue) {
        guard let target = queue.deadLetters else { return }
        // A message that cannot safely wait in memory goes ahead even while other dead-lettering is paused.
        let isAllowedNow = mayDeadLetter || mustDeadLetter
        if isAllowedNow, deadLetters.depth < Limits.deadLetterDepth {
            _ = publishDeadLetter(record, of: queue, to: target, .maxLength, movingChunks: false, isAwaited: false)
            return
        }
        // A refused dead letter can cause further refusals without end, so deeper ones wait for a later tick.
        postponeRefused(record, by: queue)
    }

    /// Keeps a refused message to be dead-lettered in a later tick, or drops it if too many are waiting.
    private func postponeRefused(_ record: RecordPosition, by queue: Queue) {
        guard deadLetters.refused.count < Limits.refusedDeadLetters else {
            return statistics.messages.dropUnroutable &+= 1
        }
        store.memory.retain(record)
        deadLetters.refused.append(RefusedMessage(record: record, queue: queue))
        guard !deadLetters.isServingRefused else { return }
        deadLetters.isServingRefused = true
        // `runDeadLetterWork` repeats the work until no refused message is left.
        let work: (Node) -> Bool = { node in node.deadLetterPostponedRefusals() }
        scheduleTask(.control { node in node.runDeadLetterWork(work) })
    }

    /// Whether a refused message must be dead-lettered now, even though the tick's budget is used up. That is so during
    /// a commit, and for a message that is itself a dead letter. Such a message has already left its old queue, so a
    /// crash would lose it while it waited in memory. Because one refusal can cause another, these dead letters may use
    /// at most one extra budget.
    private var mustDeadLetter: Bool {
        if committing != nil { return true }
        let isDeadLetter = deadLetters.depth > 0
        // The remaining budget goes negative once it is exceeded.
        let messagesOverBudget = -deadLetters.messages
        let isWithinOverdraft = messagesOverBudget < Limits.deadLettersPerTick
        return isDeadLetter && isWithinOverdraft && !store.isBehind
    }

    /// Dead-letters the refused messages that are waiting, as far as possible. Returns whether none is left.
    private func deadLetterPostponedRefusals() -> Bool {
        // Refused messages that are still waiting when the node stops are lost, so shutdown gets an extra budget. That
        // budget is limited, because queues may keep refusing each other's messages.
        var shutdownBudget = isShuttingDown ? Limits.refusedDeadLetters : 0
        while mayDeadLetter || shutdownBudget > 0, let message = deadLetters.refused.first {
            shutdownBudget -= 1
            // If another queue has the message too, its chunks may have left memory meanwhile. Passing a callback
            // starts reading them back. A shutdown cannot wait for that, so it drops the message.
            let isInMemory = store.bodies.hasChunks(of: message.record, ready: isShuttingDown ? nil : { _ in })
            guard isInMemory || isShuttingDown else { return false }
            deadLetters.refused.removeFirst()
            if isInMemory, let target = message.queue.deadLetters {
                _ = publishDeadLetter(
                    message.record, of: message.queue, to: target, .maxLength, movingChunks: false, isAwaited: false)
            }
            store.release(message.record)
        }
        let isFinished = deadLetters.refused.isEmpty
        deadLetters.isServingRefused = !isFinished
        return isFinished
    }

    // MARK: One message

    /// Publishes a copy of a message as a dead letter. Does nothing if the dead letter cannot be built or routed.
    ///
    /// - Parameters:
    ///   - movingChunks: Whether the chunks of a large body are moved to the dead letter instead of being copied.
    ///   - isAwaited: Whether the caller needs the dead letter, to wait until it is safely stored.
    /// - Returns: The published dead letter if `isAwaited` is set, otherwise nil. The caller owns one reference to its
    ///   record.
    private func publishDeadLetter(
        _ record: RecordPosition, of queue: Queue, to target: DeadLetterTarget, _ reason: DeathReason,
        movingChunks: Bool, isAwaited: Bool
    ) -> Publish? {
        let bytes = store.memory.bytes(of: record)
        let shape = MessageRecord.shape(of: bytes)
        guard let letter = rewriteAsDeadLetter(UnsafeRawPointer(bytes), shape, of: queue, to: target, reason) else {
            // As in RabbitMQ, a missing dead-letter exchange counts like none.
            statistics.classicDrops.count(reason)
            return nil
        }
        guard letter.isRouted else { return nil }
        let newRecord = store.allocate(key: letter.key, header: letter.header.bytes, bodyBytes: shape.bodyBytes)
        if shape.isChunked, movingChunks {
            store.bodies.moveChunks(from: record, to: newRecord)
        } else {
            store.copyBody(of: record, to: newRecord)
        }
        if isAwaited { store.memory.retain(newRecord) }
        let publish = letter.publish(newRecord, bodyBytes: shape.bodyBytes)
        if let committing {
            for targetQueue in letter.queues { committing.willEnqueue(in: targetQueue, bodyBytes: shape.bodyBytes) }
        }
        // A full target queue may refuse the dead letter, and so re-enter this function.
        deadLetters.depth += 1
        self.publish(publish, from: .deadLetter)
        deadLetters.depth -= 1
        return isAwaited ? publish : nil
    }

    /// What becomes of a message that a quorum queue dropped.
    enum Dropped {
        case published(Publish)
        /// The message is discarded: no queue is bound for it, or it cannot be turned into a dead letter.
        case gone
        /// The message stays in the quorum queue, and is offered again later.
        case kept
    }

    /// Creates the dead letter for a message that a quorum queue has dropped.
    ///
    /// - Parameters:
    ///   - message: The message in the format of the queue's log.
    ///   - mustKeep: Receives the queues that the dead letter would go to, and returns whether it must stay in the
    ///     quorum queue for now.
    func deadLetter(
        ofDropped message: UnsafeRawBufferPointer, by queue: Queue, to target: DeadLetterTarget,
        _ reason: DeathReason, mustKeep: ([Queue]) -> Bool
    ) -> Dropped {
        // A quorum queue's log always has a body in one piece, so a message with chunks is malformed.
        guard let shape = MessageRecord.shape(journaled: message), !shape.isChunked, let base = message.baseAddress
        else { return .gone }
        // The offsets in `shape` assume a record in memory, which has extra fields in front of the journaled bytes.
        let start = base - MessageRecord.memoryBytes
        let hasExchange = queue.virtualHost.exchanges[String(decoding: target.exchange, as: UTF8.self)] != nil
        // A missing exchange counts as having no target queues.
        if !hasExchange, mustKeep([]) { return .kept }
        // Do not keep a dead letter that cannot be encoded, because it would wait forever.
        guard let letter = rewriteAsDeadLetter(start, shape, of: queue, to: target, reason) else {
            statistics.quorumDrops.count(reason)
            return .gone
        }
        guard !mustKeep(letter.queues) else { return .kept }
        guard letter.isRouted else { return .gone }
        let newRecord = store.allocate(key: letter.key, header: letter.header.bytes, bodyBytes: shape.bodyBytes)
        store.storeBody(UnsafeRawBufferPointer(start: start + shape.bodyOffset, count: shape.bodyBytes), in: newRecord)
        return .published(letter.publish(newRecord, bodyBytes: shape.bodyBytes))
    }

    /// A message with the routing key and header that it has as a dead letter, and the queues that it is routed to.
    private struct RewrittenMessage {
        let key: [UInt8]
        let header: DeathHeader
        let route: CachedRoute
        let queues: [Queue]
        let isPersistent: Bool

        /// Whether the dead letter goes to any queue or direct reply-to address. If not, it is dropped without being
        /// counted as unroutable, as in RabbitMQ, because that counter is meant to reveal publishers' mistakes.
        var isRouted: Bool { !queues.isEmpty || !route.replies.isEmpty }

        func publish(_ record: RecordPosition, bodyBytes: Int) -> Publish {
            let message = PublishedMessage(record: record, bodyBytes: bodyBytes, isPersistent: isPersistent)
            return Publish(message: message, route: route, queues: queues)
        }
    }

    /// Rewrites and routes a message as a dead letter, and charges it to the tick's budget. Returns nil if the virtual
    /// host or the exchange does not exist, or if the dead letter cannot be encoded.
    private func rewriteAsDeadLetter(
        _ record: UnsafeRawPointer, _ shape: MessageRecord.Shape, of queue: Queue, to target: DeadLetterTarget,
        _ reason: DeathReason
    ) -> RewrittenMessage? {
        deadLetters.messages -= 1
        // A chunked body is not copied here. It still counts against the budget, because a tick's dead letters go to
        // another node as one transaction.
        deadLetters.bytes -= shape.bodyBytes + shape.headerBytes
        let oldKey = UnsafeRawBufferPointer(start: record + shape.keyOffset, count: shape.keyBytes)
        let oldHeader = UnsafeRawBufferPointer(start: record + shape.headerOffset, count: shape.headerBytes)
        let isVirtualHostDeleted = topology.virtualHosts[queue.virtualHost.name] !== queue.virtualHost
        guard !isVirtualHostDeleted else { return nil }
        guard let originalPublish = PublishMethod(key: oldKey), let scan = try? ContentHeaderScan(payload: oldHeader)
        else { return nil }
        guard let key = target.key(for: originalPublish.routingKey),
            let routeWithoutCopies = route(key, in: queue.virtualHost)
        else { return nil }
        let secondsSince1970 = (now.nanoseconds &+ configuration.clockOffset) / 1_000_000_000
        // A dead-letter routing key replaces all the original keys, including those in `CC` and `BCC`.
        let keepsOriginalKeys = target.routingKey == nil
        let header = DeathHeader(
            oldHeader, key: originalPublish, queue: queue.name, reason: reason, seconds: secondsSince1970,
            keepsCopies: keepsOriginalKeys)
        guard let header else {
            statistics.messages.dropUnroutable &+= 1
            return nil
        }
        let route = routeWithoutCopies.including(header.copies, header: header.bytes)
        let queues = targetQueues(of: route, header: header, reason)
        // Count the queue entries against the budget too, because a dead letter may go to very many queues.
        deadLetters.bytes -= queues.count * MemoryLayout<QueueEntry>.stride
        let persistentDeliveryMode: UInt8 = 2
        return RewrittenMessage(
            key: key + header.blindCopies.shortStrings, header: header, route: route, queues: queues,
            isPersistent: scan.deliveryMode == persistentDeliveryMode)
    }

    /// The queues that a dead letter is routed to, without those that would close a cycle. A rejection by a client
    /// never counts as a cycle; see `DeathHeader.isCycle`.
    private func targetQueues(of route: CachedRoute, header: DeathHeader, _ reason: DeathReason) -> [Queue] {
        var queues = header.bytes.withUnsafeBytes { route.queues(for: $0) }
        if reason != .rejected { queues.removeAll { header.isCycle($0.name) } }
        return queues
    }
}
