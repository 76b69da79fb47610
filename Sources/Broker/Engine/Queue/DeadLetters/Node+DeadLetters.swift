internal import DequeModule
internal import WarrenAMQP
internal import WarrenJournal

/// A message that a queue over its length refused, on its way to that queue's dead-letter exchange.
struct RefusedMessage {
    /// Held by one reference.
    let record: RecordPosition
    let queue: Queue
}

/// The dead-lettering budget of a tick, and the work that waits for the next one.
struct DeadLetterTurn {
    var messages = Limits.deadLettersPerTick
    var bytes = Limits.deadLetterBytesPerTick
    /// Nesting depth: a queue can refuse a dead letter, which is then dead-lettered itself.
    var depth = 0
    var refused = Deque<RefusedMessage>()
    /// Whether a task that dead-letters `refused` is scheduled.
    var isServingRefused = false

    /// Work that waits for the disk or other nodes to catch up.
    var waiting: [(Node) -> Bool] = []

    var isTickFull: Bool { messages <= 0 || bytes <= 0 }

    mutating func begin(messages: Int) {
        self.messages = messages
        bytes = Limits.deadLetterBytesPerTick
    }
}

/// Dead-lettering: messages that leave queues without an acknowledgement.
///
/// A crash neither loses nor duplicates a persistent message of a durable queue: its arrival and its removal are
/// journaled in one batch. A message for another node goes into an outbox, as in a transaction. A quorum queue keeps
/// the message until it has arrived; see `QuorumMember+DeadLetters`. RabbitMQ promises less ("Dead Letter Exchanges":
/// at-most-once).
extension Node {
    /// Whether more may be dead-lettered now: the tick has budget left, the targets are final, and disk and other nodes
    /// keep up. Quorum queues need not: each has an outbox, which sends it one batch at a time and keeps the rest on the
    /// disk.
    var mayDeadLetter: Bool {
        !deadLetters.isTickFull && areLimitsFinal && !isDiskBehind && !(cluster?.relays.isControlBackedUp ?? false)
    }

    /// When to look again whether messages may be dropped or dead-lettered.
    var nextDeadLetterTry: Instant {
        guard isServing, !policyRollout.isImporting(at: now) else {
            return now.advanced(milliseconds: Limits.heldLimitsMilliseconds)
        }
        return Instant(nanoseconds: now.nanoseconds + (deadLetters.isTickFull ? 1 : Limits.deadLetterPauseNanoseconds))
    }

    /// Retries work when more may be dead-lettered. `work` returns whether it is done.
    func whenMayDeadLetter(_ work: @escaping (Node) -> Bool) {
        guard !deadLetters.isTickFull else { return later(.control { $0.carryOnDeadLettering(work) }) }
        if deadLetters.waiting.isEmpty { timers.insert(Timer(deadline: nextDeadLetterTry, target: .deadLetters)) }
        deadLetters.waiting.append(work)
    }

    private func carryOnDeadLettering(_ work: @escaping (Node) -> Bool) -> Bool {
        // During shutdown unfinished work is dropped.
        if !work(self), !isShuttingDown { whenMayDeadLetter(work) }
        return true
    }

    /// Retries the work that waited for others to catch up.
    func goOnDeadLettering() {
        let waiting = deadLetters.waiting
        deadLetters.waiting = []
        for work in waiting { later(.control { $0.carryOnDeadLettering(work) }) }
    }

    /// Removes a message from its queue, and dead-letters it if the queue has a dead-letter exchange. Then the message
    /// must be in memory; see `ClassicQueue.isWhole`.
    func deadLetter(_ entry: QueueEntry, of queue: Queue, _ reason: DeathReason) {
        var awaited: Publish?
        if let target = queue.deadLetters, !entry.isCold {
            // Another commit may have settled the body's other copies, and a crash undo that.
            let hasOtherCommits = store.openCommits > (store.currentCommit == nil ? 0 : 1)
            let mayMove = store.memory.references(to: entry.record) == 1 && !hasOtherCommits
            awaited = publishDeadLetter(
                entry.record, of: queue, to: target, reason, movingChunks: mayMove, isAwaited: queue.mirrorLeader != nil
            )
        }
        drop(entry, of: queue)
        if let awaited { queue.mirrorLeader?.deadLettered(entry, as: awaited) }
    }

    /// Handles a message that a client rejected without requeueing.
    func reject(_ entry: QueueEntry, of queue: Queue) {
        let mayGetTarget = committing == nil && !areLimitsFinal && !queue.isDeleted
        guard queue.deadLetters != nil || mayGetTarget, let classic = queue.classic else {
            return drop(entry, of: queue)
        }
        // A commit cannot postpone a dead letter: both must be journaled together.
        let isInTime = committing != nil || mayDeadLetter && classic.rejected.isEmpty && classic.isCommitted(entry)
        guard isInTime, classic.isWhole(entry) else { return classic.deadLetterLater(entry) }
        deadLetter(entry, of: queue, .rejected)
    }

    /// Dead-letters a message that a full queue refused. The caller keeps its reference to the record.
    func deadLetterRefused(_ record: RecordPosition, by queue: Queue) {
        guard let target = queue.deadLetters else { return }
        if mayDeadLetter || mustDeadLetter, deadLetters.depth < Limits.deadLetterDepth {
            _ = publishDeadLetter(record, of: queue, to: target, .maxLength, movingChunks: false, isAwaited: false)
            return
        }
        // A refused dead letter can cause further refusals without end, so deeper ones wait for a later tick.
        guard deadLetters.refused.count < Limits.refusedDeadLetters else {
            return statistics.messages.dropUnroutable &+= 1
        }
        store.memory.retain(record)
        deadLetters.refused.append(RefusedMessage(record: record, queue: queue))
        guard !deadLetters.isServingRefused else { return }
        deadLetters.isServingRefused = true
        later(.control { $0.carryOnDeadLettering { $0.deadLetterRefused() } })
    }

    /// Whether the refused message is a dead letter itself. Its old queue's record of it ends with this batch, so a crash
    /// would lose it if it waited in memory. It may exceed the tick's budget, but not without end, because refusals can
    /// cause further ones.
    private var mustDeadLetter: Bool {
        committing != nil
            || deadLetters.depth > 0 && deadLetters.messages > -Limits.deadLettersPerTick && !store.isBehind
    }

    private func deadLetterRefused() -> Bool {
        // What is left when the node stops is lost. Queues may go on refusing each other's messages, so this ends too.
        var extra = isShuttingDown ? Limits.refusedDeadLetters : 0
        while mayDeadLetter || extra > 0, let next = deadLetters.refused.first {
            extra -= 1
            // If another queue has the message too, its chunks may have left memory meanwhile.
            let isThere = store.bodies.hasChunks(of: next.record, ready: isShuttingDown ? nil : { _ in })
            guard isThere || isShuttingDown else { return false }
            deadLetters.refused.removeFirst()
            if isThere, let target = next.queue.deadLetters {
                _ = publishDeadLetter(
                    next.record, of: next.queue, to: target, .maxLength, movingChunks: false, isAwaited: false)
            }
            store.release(next.record)
        }
        deadLetters.isServingRefused = !deadLetters.refused.isEmpty
        return !deadLetters.isServingRefused
    }

    // MARK: One message

    /// Publishes a message as a dead letter. With `isAwaited`, returns the dead letter with a reference to its record;
    /// nil if no queue takes it.
    private func publishDeadLetter(
        _ record: RecordPosition, of queue: Queue, to target: DeadLetterTarget, _ reason: DeathReason,
        movingChunks: Bool, isAwaited: Bool
    ) -> Publish? {
        let bytes = store.memory.bytes(of: record)
        let shape = MessageRecord.shape(of: bytes)
        guard let letter = letter(UnsafeRawPointer(bytes), shape, of: queue, to: target, reason), letter.isRouted
        else { return nil }
        let fresh = store.allocate(key: letter.key, header: letter.header.bytes, bodyBytes: shape.bodyBytes)
        if shape.isChunked, movingChunks {
            store.bodies.moveChunks(from: record, to: fresh)
        } else {
            store.copyBody(of: record, to: fresh)
        }
        if isAwaited { store.memory.retain(fresh) }
        let publish = letter.publish(fresh, bodyBytes: shape.bodyBytes)
        if let committing {
            for queue in letter.queues { committing.isAboutToFill(queue, bodyBytes: shape.bodyBytes) }
        }
        deadLetters.depth += 1
        self.publish(publish, from: .deadLetter)
        deadLetters.depth -= 1
        return isAwaited ? publish : nil
    }

    /// What becomes of a message that a quorum queue dropped.
    enum Dropped {
        case published(Publish)
        /// No queue takes it.
        case gone
        case kept
    }

    /// Makes a dead letter of a message that a quorum queue dropped, in its log's format. `keeps` gets the queues that it
    /// would go to, and says whether it stays where it is.
    func deadLetter(
        ofDropped message: UnsafeRawBufferPointer, by queue: Queue, to target: DeadLetterTarget,
        _ reason: DeathReason, keeps: ([Queue]) -> Bool
    ) -> Dropped {
        guard let shape = MessageRecord.shape(journaled: message), !shape.isChunked, let base = message.baseAddress
        else { return .gone }
        let start = base - MessageRecord.memoryBytes
        let hasExchange = queue.virtualHost.exchanges[String(decoding: target.exchange, as: UTF8.self)] != nil
        if !hasExchange, keeps([]) { return .kept }
        // A dead letter that cannot be written would wait for ever.
        guard let letter = letter(start, shape, of: queue, to: target, reason) else { return .gone }
        guard !keeps(letter.queues) else { return .kept }
        guard letter.isRouted else { return .gone }
        let fresh = store.allocate(key: letter.key, header: letter.header.bytes, bodyBytes: shape.bodyBytes)
        store.storeBody(UnsafeRawBufferPointer(start: start + shape.bodyOffset, count: shape.bodyBytes), in: fresh)
        return .published(letter.publish(fresh, bodyBytes: shape.bodyBytes))
    }

    /// A message with its new key and header, and its queues.
    private struct RewrittenMessage {
        let key: [UInt8]
        let header: DeathHeader
        let route: Route
        let queues: [Queue]
        let isPersistent: Bool

        /// A dead letter that goes nowhere is in no counter, as in RabbitMQ: the counter of unroutable messages tells of
        /// publishers' mistakes.
        var isRouted: Bool { !queues.isEmpty || !route.replies.isEmpty }

        func publish(_ record: RecordPosition, bodyBytes: Int) -> Publish {
            let message = PublishedMessage(record: record, bodyBytes: bodyBytes, isPersistent: isPersistent)
            return Publish(message: message, route: route, queues: queues)
        }
    }

    /// Nil if the exchange does not exist, or the dead letter cannot be written.
    private func letter(
        _ record: UnsafeRawPointer, _ shape: MessageRecord.Shape, of queue: Queue, to target: DeadLetterTarget,
        _ reason: DeathReason
    ) -> RewrittenMessage? {
        deadLetters.messages -= 1
        // A body in chunks costs no copy here, but the dead letters of a tick go to another node as one transaction.
        deadLetters.bytes -= shape.bodyBytes + shape.headerBytes
        let old = UnsafeRawBufferPointer(start: record + shape.keyOffset, count: shape.keyBytes)
        let oldHeader = UnsafeRawBufferPointer(start: record + shape.headerOffset, count: shape.headerBytes)
        // A virtual host that is being deleted dead-letters nothing.
        guard topology.virtualHosts[queue.virtualHost.name] === queue.virtualHost,
            let published = PublishMethod(key: old),
            let scan = try? ContentHeaderScan(payload: oldHeader), let key = target.key(for: published.routingKey),
            let plain = route(key, in: queue.virtualHost)
        else { return nil }
        let header = DeathHeader(
            oldHeader, key: published, queue: queue.name, reason: reason,
            seconds: (now.nanoseconds &+ configuration.clockOffset) / 1_000_000_000,
            keepsCopies: target.routingKey == nil)
        guard let header else {
            statistics.messages.dropUnroutable &+= 1
            return nil
        }
        let route = plain.including(header.copies, header: header.bytes)
        var queues = header.bytes.withUnsafeBytes { route.queues(for: $0) }
        if reason != .rejected { queues.removeAll { header.isCycle($0.name) } }
        // Each queue keeps an entry for the dead letter, and there may be very many.
        deadLetters.bytes -= queues.count * MemoryLayout<QueueEntry>.stride
        return RewrittenMessage(
            key: key + header.blindCopies.shortStrings, header: header, route: route, queues: queues,
            isPersistent: scan.deliveryMode == 2)
    }
}
