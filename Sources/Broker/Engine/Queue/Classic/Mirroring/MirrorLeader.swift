internal import DequeModule
internal import WarrenJournal

/// Something that must wait until all mirrors in sync have received the latest changes of a queue.
enum MirrorWaiter {
    /// The confirm of a channel's publish.
    case confirm(Channel, number: UInt64)
    /// The answer to a publish of the control plane.
    case control(UInt64)
    case commit(TransactionEnd)
    /// A dead letter in this queue. Its source queue's mirrors keep the original message until the wait is over.
    case deadLetter(MirroredDeadLetter)
}

/// The leader's side of a mirrored queue: a session with each mirror, and the confirms and commits that wait for them.
///
/// Each change of the queue is an operation, numbered from 1 and sent to every mirror in order. A mirror acknowledges
/// the last operation that it has applied. If the leader would write an operation to disk, the mirror does so too
/// before it acknowledges. A message is confirmed once all mirrors in sync have acknowledged its operation. If one of
/// them goes down, all confirms wait until the metadata has removed it.
final class MirrorLeader {
    private enum Phase {
        /// This leader has just taken over, and `held` lists its messages. Deliveries wait until the mirrors in sync
        /// have reported which of these messages they lack, because a message could not be sent to a mirror once it was
        /// delivered.
        case comparing(held: [ClosedRange<UInt64>])
        case delivering
        /// A new mirror is being sent the messages from before it joined.
        case synchronising(MirrorSync)
        /// This node no longer leads the mirrors. `isDone` says whether the waiting confirms and commits have
        /// succeeded.
        case ended(isDone: Bool)
    }

    private struct Waiting {
        let operation: UInt64
        let waiter: MirrorWaiter
    }

    /// The queue that owns this object. It must not be used after `end`, because other objects may retain this leader
    /// longer than the queue.
    unowned let classic: ClassicQueue
    /// Unowned: the node outlives everything it owns.
    unowned(unsafe) let node: Node
    unowned(unsafe) let mirrors: Mirrors
    let epoch: UInt64
    private var phase = Phase.delivering
    /// Whether a mirror knows of a newer leader. This is not a `Phase`, because it can happen in any phase.
    private var isSuperseded = false
    /// Sorted by node number.
    private(set) var sessions: [MirrorSession] = []
    /// Mirrors that went down, until the metadata has removed them.
    private(set) var failed: [UInt32] = []
    /// The mirrors in `failed` that were in sync, or about to be listed as in sync. Any of them could become the next
    /// leader until the metadata has removed it.
    private var failedInSync: [UInt32] = []
    /// Mirrors that did not answer while a large backlog built up for them. No operations are queued for them until
    /// they answer.
    private var silentMirrors: [UInt32] = []
    private(set) var lastOperation: UInt64 = 0
    private var waiting = Deque<Waiting>()
    /// The transactions that are not yet durable on this node, oldest first. `operation` is the first operation that
    /// the transaction can have caused.
    private var openTransactions: [(end: TransactionEnd, operation: UInt64)] = []
    /// The last operation whose waiters have been notified.
    private var lastReleased: UInt64 = 0
    /// The sequences of the messages that have left the queue since the last `flushPendingChanges`.
    private var unsentRemovals: [UInt64] = []
    /// The highest arrival number of any message that may have been delivered.
    private var deliveredUpTo: UInt64 = 0
    /// Whether `deliveredUpTo` still has to be sent to the mirrors.
    var hasUnsentDeliveries = false
    /// Whether an operator has asked to synchronise the mirrors, and some still lack messages.
    var isSyncAsked = false
    private var isSendScheduled = false

    /// Starts to lead a queue, and opens a session with each mirror in sync. If the queue already has messages,
    /// deliveries wait until these mirrors have compared their copies with it.
    init(_ classic: ClassicQueue, _ mirroring: QueueMirroring, in mirrors: Mirrors) {
        self.classic = classic
        self.mirrors = mirrors
        node = mirrors.node
        epoch = mirroring.epoch
        let held = classic.heldRanges
        if !held.isEmpty, !mirroring.inSync.isEmpty { phase = .comparing(held: held) }
        for mirror in mirroring.inSync { openSession(with: mirror.node, isAwaitedByConfirms: true) }
    }

    var queue: Queue { classic.queue }
    var mirroring: QueueMirroring? { queue.mirroring }

    // MARK: Phases

    /// Whether the queue must not deliver: while mirrors are being compared or synchronised, and once this node has
    /// been replaced as the leader.
    var isHoldingBack: Bool {
        guard case .delivering = phase else { return true }
        return isSuperseded
    }
    /// The synchronisation that is under way.
    var sync: MirrorSync? { if case .synchronising(let sync) = phase { sync } else { nil } }
    private var hasEnded: Bool { if case .ended = phase { true } else { false } }

    /// Ends the `comparing` phase and starts deliveries, once every mirror in sync has reported which messages it lacks
    /// and these have been queued for sending.
    private func startDeliveringIfCompared() {
        guard case .comparing = phase else { return }
        let isAnyMirrorPending = sessions.contains { $0.isAwaitedByConfirms && $0.phase != .streaming }
        guard !isAnyMirrorPending else { return }
        phase = .delivering
        classic.resumeDeliveries()
    }

    /// Starts to send a new mirror the messages from before it joined. Only one mirror is synchronised at a time.
    func beginSync() {
        // A mirror that confirms wait for needs no synchronisation: it is in sync, or about to be listed as such.
        func needsSync(_ session: MirrorSession) -> Bool {
            session.phase == .streaming && session.hasAnswered && session.isBehind && !session.isAwaitedByConfirms
        }
        // A message that is being handed to a `basic.get` is neither ready nor unacknowledged, so it would be missed.
        guard case .delivering = phase, queue.pendingGets == 0, let session = sessions.first(where: needsSync)
        else { return }
        phase = .synchronising(MirrorSync(session, of: self, in: node))
        continueSync()
    }

    /// Continues the synchronisation, and ends it once the mirror has everything.
    func continueSync() {
        let isComplete = sync?.proceed() ?? false
        guard isComplete, let session = sync?.session else { return }
        // The mirror lacks nothing now, so the next review can list it as in sync.
        session.olderMessageCount = 0
        mirrors.scheduleReview()
        endSync()
    }

    private func endSync() {
        sync?.end()
        phase = .delivering
        classic.resumeDeliveries()
    }

    /// Called when a mirror reports that there is a newer leader. This node stops delivering.
    func superseded() { isSuperseded = true }

    /// Stops leading the queue's mirrors.
    ///
    /// - Parameter isDone: True if the queue is deleted or no longer has mirrors, so the waiting confirms and commits
    ///   succeed. False if another node leads it now, so they fail, because the new leader may not have their messages.
    func end(isDone: Bool) {
        sync?.end()
        phase = .ended(isDone: isDone)
        openTransactions = []
        for session in sessions { session.end(in: node) }
        sessions = []
        let formerWaiters = waiting
        waiting.removeAll()
        for entry in formerWaiters { notify(entry.waiter, isDone: isDone) }
    }

    // MARK: Sessions

    func session(_ node: UInt32) -> MirrorSession? { sessions.first { $0.node == node } }

    /// Creates a session with the mirror on `peer`, and starts it if that node is up.
    private func openSession(with peer: UInt32, isAwaitedByConfirms: Bool) {
        // Flush first, so that the new session is not sent deliveries and removals that happened before it began.
        flushPendingChanges()
        let session = MirrorSession(
            node: peer, number: mirrors.newSessionNumber(), index: node.topology.index,
            isAwaitedByConfirms: isAwaitedByConfirms,
            after: lastOperation)
        sessions.append(session)
        sessions.sort { $0.node < $1.node }
        begin(session)
    }

    /// Sends a mirror the frame that starts its session, unless the session has begun already or the mirror is down.
    private func begin(_ session: MirrorSession) {
        guard session.phase == .waiting, mirrors.member.isUp(session.node) else { return }
        session.silentSinceHeartbeat = mirrors.member.heartbeats
        let begin: MirrorBegin
        if session.isAwaitedByConfirms {
            // A mirror in sync keeps its messages, and reports which of the leader's messages it lacks. Its
            // session was opened when this leader took over, so it is sent every operation from the first.
            session.phase = .comparing
            var heldRanges: [ClosedRange<UInt64>] = []
            if case .comparing(let held) = phase { heldRanges = held }
            begin = MirrorBegin(operation: 0, deliveredUpTo: classic.deliveredUpTo, held: heldRanges)
        } else {
            // A new mirror starts empty, and is sent only the operations from now on.
            session.phase = .streaming
            session.olderMessageCount = classic.heldCount
            session.lastArrivalBeforeJoin = classic.lastArrival
            begin = MirrorBegin(operation: lastOperation, deliveredUpTo: classic.deliveredUpTo, held: nil)
        }
        mirrors.member.write(.mirrorBegin, queue.id, to: session.node) {
            header(session).encode(into: &$0)
            begin.encode(into: &$0)
        }
        noteSending()
    }

    private func header(_ session: MirrorSession) -> MirrorHeader {
        MirrorHeader(epoch: epoch, session: session.number, index: session.index)
    }

    private func close(_ session: MirrorSession) {
        session.end(in: node)
        sessions.removeAll { $0 === session }
        if sync?.session === session { endSync() }
    }

    /// Opens and closes sessions after the metadata has changed the queue's mirrors but not its leader.
    func mirroringChanged() {
        guard let mirroring else { return }
        closeOutdatedSessions(mirroring)
        failed.removeAll { !mirroring.isMirror($0) }
        failedInSync.removeAll { !mirroring.isMirror($0) }
        silentMirrors.removeAll { !mirroring.isMirror($0) }
        for mirror in mirroring.inSync { session(mirror.node)?.isAwaitedByConfirms = true }
        openMissingSessions()
        // Confirms and deliveries may have been waiting only for a mirror that has now been removed.
        releaseWaiters()
        startDeliveringIfCompared()
    }

    /// Closes the sessions with nodes that are no longer mirrors, or that have left and joined again since the session
    /// began.
    private func closeOutdatedSessions(_ mirroring: QueueMirroring) {
        for session in sessions where !mirroring.isMirror(session.node) { close(session) }
        for mirror in mirroring.unsynchronised {
            guard let session = session(mirror.node) else { continue }
            let hasRejoinedSince = session.index < mirror.index
            if hasRejoinedSince { close(session) }
        }
    }

    /// Opens a session with each unsynchronised mirror that is up and has none, unless it has failed or is silent.
    private func openMissingSessions() {
        for mirror in mirroring?.unsynchronised ?? [] where session(mirror.node) == nil {
            guard !failed.contains(mirror.node), !silentMirrors.contains(mirror.node), mirrors.member.isUp(mirror.node)
            else { continue }
            openSession(with: mirror.node, isAwaitedByConfirms: false)
        }
    }

    /// Called when a node has connected. Starts the session that waited for it, or opens one if it is a new mirror.
    func peerUp(_ peer: UInt32) {
        if let session = session(peer) { begin(session) }
        openMissingSessions()
    }

    /// Called when a node has gone down. If it is a mirror, closes its session and lists it as failed, so that the next
    /// review asks the metadata to remove it. If confirms waited for that mirror, they are held until then.
    func peerDown(_ peer: UInt32) {
        silentMirrors.removeAll { $0 == peer }
        guard let session = session(peer) else { return }
        close(session)
        failed.append(peer)
        if session.isAwaitedByConfirms { failedInSync.append(peer) }
        startDeliveringIfCompared()
        mirrors.scheduleReview()
    }

    // MARK: Operations

    /// Queues a newly enqueued message for sending to every mirror.
    func enqueued(_ entry: QueueEntry) {
        lastOperation += 1
        append(entry)
    }

    /// Queues a message for every mirror as the operation `lastOperation`. Each session holds its own reference to the
    /// message's record.
    private func append(_ entry: QueueEntry) {
        for session in sessions {
            node.store.memory.retain(entry.record)
            session.append(lastOperation, content(of: entry), byteCount: Int(entry.bodyBytes))
        }
        noteSending()
    }

    /// Describes a message for sending to a mirror. Its expiry is converted to wall-clock time, because each node has
    /// its own clock. The caller must retain the record.
    func content(of entry: QueueEntry) -> MirrorSession.Item.Content {
        let flags = UInt8(entry.flags & QueueEntry.persistent)
        return .message(
            entry.record, sequence: entry.sequence, wallExpiry: node.store.wallExpiry(entry.expiry), flags: flags)
    }

    /// Records that a message has left the queue, so that the mirrors remove it too.
    @inline(never)
    func ended(_ entry: QueueEntry) {
        unsentRemovals.append(entry.sequence)
        sync?.ended(entry.sequence)
        // A mirror that joined after this message arrived now lacks one message fewer, and may have caught up.
        for session in sessions where session.isBehind && entry.arrival <= session.lastArrivalBeforeJoin {
            session.olderMessageCount -= 1
            if !session.isBehind { mirrors.scheduleReview() }
        }
        noteSending()
    }

    /// Called when the message just passed to `ended` has been dead-lettered. The mirrors keep the message until its
    /// dead letter is safely stored. The caller must have retained the record of `letter`.
    func deadLettered(_ entry: QueueEntry, as letter: Publish) {
        // Undo the removal that `ended` has just recorded.
        if unsentRemovals.last == entry.sequence { unsentRemovals.removeLast() }
        // If a transaction has rejected the message, its commit must wait until the mirrors have dropped the message.
        node.committing?.awaitMirroredDeadLetter()
        node.store.whenDurable(
            .deadLetter(MirroredDeadLetter(of: entry.sequence, in: self, as: letter, commit: node.committing)))
    }

    /// Called when the dead letter of the message with this sequence is safely stored. Lets the mirrors drop the
    /// message.
    func ended(_ sequence: UInt64) {
        guard !hasEnded else { return }
        unsentRemovals.append(sequence)
        noteSending()
    }

    /// Tells the mirrors that all ready messages, which `ranges` cover, have been purged.
    ///
    /// - Parameter countThrough: Returns how many of the purged messages have at most the given arrival number. A new
    ///   mirror no longer lacks those from before it joined.
    func purged(_ ranges: [ClosedRange<UInt64>], countThrough: (UInt64) -> Int) {
        guard !ranges.isEmpty else { return }
        flushPendingChanges()
        lastOperation += 1
        sync?.purged(ranges)
        for session in sessions {
            session.append(
                lastOperation, .endedRanges(ranges), byteCount: ranges.count * MirrorOperation.endedRangeBytes)
            guard session.isBehind else { continue }
            session.olderMessageCount -= countThrough(session.lastArrivalBeforeJoin)
            if !session.isBehind { mirrors.scheduleReview() }
        }
        noteSending()
    }

    /// Records, for the mirrors, that the messages up to this arrival number may have been delivered.
    func delivered(upTo arrival: UInt64) {
        guard arrival > deliveredUpTo else { return }
        deliveredUpTo = arrival
        hasUnsentDeliveries = true
        noteSending()
    }

    /// Turns the deliveries and the removals collected since the last call into one operation each, and queues these
    /// for every mirror.
    func flushPendingChanges() {
        if hasUnsentDeliveries {
            hasUnsentDeliveries = false
            lastOperation += 1
            for session in sessions {
                session.append(lastOperation, .delivered(deliveredUpTo), byteCount: MirrorOperation.deliveredBytes)
            }
        }
        guard !unsentRemovals.isEmpty else { return }
        lastOperation += 1
        let byteCount = MirrorOperation.endedBytes(count: unsentRemovals.count)
        for session in sessions { session.append(lastOperation, .ended(unsentRemovals), byteCount: byteCount) }
        unsentRemovals.removeAll(keepingCapacity: true)
    }

    /// Makes the node call `send` at the end of the tick.
    func noteSending() {
        guard !isSendScheduled else { return }
        isSendScheduled = true
        mirrors.noteSending(self)
    }

    /// Called when a transaction is about to change the queue. The mirrors are sent no later operation until the
    /// transaction is durable here, because the next leader could otherwise have part of a transaction that was never
    /// committed.
    ///
    /// - Returns: Whether this is the transaction's first change in the queue.
    func holdBack(for end: TransactionEnd) -> Bool {
        guard !hasEnded, !openTransactions.contains(where: { $0.end === end }) else { return false }
        flushPendingChanges()
        openTransactions.append((end, lastOperation + 1))
        return true
    }

    /// Whether operations are held back from the mirrors because a transaction is not durable yet.
    var isHoldingBackMirrors: Bool { !openTransactions.isEmpty }

    /// Stops holding back operations for a transaction, which is now durable.
    func stopHoldingBack(for end: TransactionEnd) {
        openTransactions.removeAll { $0.end === end }
        noteSending()
        mirrors.scheduleReview()
    }

    /// Sends each mirror its queued operations, as far as the limit on its unacknowledged bytes allows.
    func send() {
        isSendScheduled = false
        // Messages that were requeued during a synchronisation may still have to be read from disk and sent.
        if let sync, sync.hasRequeuedToSend { continueSync() }
        flushPendingChanges()
        // Send nothing from the oldest open transaction onwards.
        let limit = openTransactions.first?.operation ?? .max
        for session in sessions { sendOperations(below: limit, to: session) }
        closeSilentSessions()
    }

    /// Sends one mirror up to a tick's worth of frames, and schedules the rest for the next tick.
    private func sendOperations(below limit: UInt64, to session: MirrorSession) {
        var remainingFrames = Limits.mirrorFramesPerTick
        while session.maySend(below: limit), remainingFrames > 0 {
            remainingFrames -= 1
            mirrors.member.write(.mirrorOperations, queue.id, to: session.node) { [self] bytes in
                header(session).encode(into: &bytes)
                session.write(
                    below: limit, into: &bytes, in: node,
                    ready: { [self] in
                        // The write stopped at a chunk that was only on disk, and can now continue.
                        session.chunkWasRead()
                        noteSending()
                    })
            }
        }
        if session.maySend(below: limit) { noteSending() }
    }

    /// Closes the session of each new mirror that is far behind and has never answered. Its backlog would block
    /// publishers, and it may not learn for a long time that it is a mirror.
    private func closeSilentSessions() {
        for session in sessions where !session.isAwaitedByConfirms {
            let hasNeverAnswered = !session.hasAnswered && !session.hasAnsweredEarlierSession
            guard hasNeverAnswered, session.backlog > Limits.mirrorBacklogBytes else { continue }
            close(session)
            silentMirrors.append(session.node)
        }
    }

    /// Called when this node is stopping. Operations that have been sent count as acknowledged, because the mirrors
    /// will receive them but their answers would come too late.
    func nodeStops() {
        for session in sessions { session.acknowledgeSent(through: lastOperation) }
        releaseWaiters()
    }

    /// Bytes that the slowest mirror has not acknowledged.
    var backlog: Int { sessions.map(\.backlog).max() ?? 0 }

    // MARK: Replies

    /// Handles a mirror's reply: an acknowledgement, or its list of the messages that it lacks. A reply that belongs to
    /// an earlier session is ignored.
    func receive(_ frame: ClusterFrame, _ header: MirrorHeader, from peer: UInt32) throws(ClusterFrame.Failure) {
        // If a silent mirror has answered at last, open a new session, because its old one was closed.
        if let index = silentMirrors.firstIndex(of: peer) {
            silentMirrors.remove(at: index)
            openMissingSessions()
            session(peer)?.hasAnsweredEarlierSession = true
            return
        }
        guard let session = session(peer), session.number == header.session else { return }
        session.silentSinceHeartbeat = nil
        let payload = frame.payload.dropFirst(MirrorHeader.byteCount)
        if frame.kind == .mirrorAcknowledged {
            try receiveAcknowledgement(payload, in: session)
        } else {
            try receiveMissingRanges(payload, in: session)
        }
    }

    /// Records a mirror's acknowledgement, which may allow more to be sent and confirms to be released. Throws if it
    /// names an operation that does not exist yet.
    private func receiveAcknowledgement(
        _ payload: UnsafeRawBufferPointer, in session: MirrorSession
    ) throws(ClusterFrame.Failure) {
        let isFirstAnswer = !session.hasAnswered
        guard let operation = payload.firstNumber, session.acknowledge(operation, through: lastOperation) else {
            throw .malformed
        }
        noteSending()
        releaseWaiters()
        // A new mirror can be synchronised after its first answer. It can be listed as in sync once it has acknowledged
        // its `inSyncOperation`.
        let mayHaveAdvanced = isFirstAnswer || session.inSyncOperation != nil
        if mayHaveAdvanced, let mirroring, !mirroring.isInSync(session.node) { mirrors.scheduleReview() }
        if sync?.session === session { continueSync() }
    }

    /// Handles a mirror's list of the messages that it lacks, and sends it those messages.
    private func receiveMissingRanges(
        _ payload: UnsafeRawBufferPointer, in session: MirrorSession
    ) throws(ClusterFrame.Failure) {
        guard session.phase == .comparing, let missingRanges = MirrorRanges.decode(payload) else { throw .malformed }
        session.phase = .fetching
        let missingEntries = missingRanges.flatMap { classic.entries(in: $0) }
        sendMissing(missingEntries, to: session)
    }

    /// Sends a mirror the messages that it lacks, followed by the later operations. Messages that are only on disk are
    /// read back first.
    ///
    /// - Parameter warmEntries: The messages that are in memory so far. Their records are retained, because the queue
    ///   may drop or move them while the other messages are being read.
    private func sendMissing(_ entries: [QueueEntry], after warmEntries: [QueueEntry] = [], to session: MirrorSession) {
        var warmEntries = warmEntries
        for entry in entries where !entry.isCold {
            node.store.memory.retain(entry.record)
            warmEntries.append(entry)
        }
        let coldEntries = entries.filter(\.isCold)
        guard !coldEntries.isEmpty else { return stream(warmEntries, to: session) }
        classic.fetch(coldEntries) { [self, warmEntries] fetch in
            var warmEntries = warmEntries
            var entriesToRetry: [QueueEntry] = []
            for (index, requestedEntry) in coldEntries.enumerated() {
                // The message may have been removed meanwhile, and its journal record with it.
                guard !queue.isDeleted, let entry = classic.entry(requestedEntry.sequence) else { continue }
                if !entry.isCold || entry.location != requestedEntry.location {
                    // Meanwhile the queue has loaded the message into memory itself, or compaction has moved it.
                    entriesToRetry.append(entry)
                } else if let warmEntry = classic.warmed(entry, from: fetch, index) {
                    warmEntries.append(warmEntry)
                }
            }
            sendMissing(entriesToRetry, after: warmEntries, to: session)
        }
    }

    /// Queues the messages that a mirror lacks ahead of all other operations, and starts sending. If the session has
    /// ended meanwhile, releases the messages instead.
    private func stream(_ warmEntries: [QueueEntry], to session: MirrorSession) {
        guard session.phase == .fetching, self.session(session.node) === session else {
            for entry in warmEntries { node.store.release(entry.record) }
            return
        }
        // Use operation number 0, because these messages were enqueued before this leader took over.
        session.prepend(warmEntries.map { (content: content(of: $0), byteCount: Int($0.bodyBytes)) }, as: 0)
        session.phase = .streaming
        noteSending()
        startDeliveringIfCompared()
    }

    // MARK: Waiting

    /// Whether confirms must wait for the mirrors. They must if any mirror is in sync, is about to be, or has failed
    /// while in sync and has not been removed yet.
    var mustWait: Bool {
        #if PLANTED_FAULTS
            if node.plantedFault == .confirmBeforeMirrors { return false }
        #endif
        if let mirroring, !mirroring.inSync.isEmpty { return true }
        return !failedInSync.isEmpty || sessions.contains(where: \.isAwaitedByConfirms)
    }

    /// Notifies `waiter` once the mirrors in sync have acknowledged all operations so far, or once this leader has
    /// ended.
    func wait(_ waiter: MirrorWaiter) {
        if case .ended(let isDone) = phase { return notify(waiter, isDone: isDone) }
        // Turn pending removals into operations first, so that a commit also waits for its acks to reach the mirrors.
        if case .commit = waiter { flushPendingChanges() }
        waiting.append(Waiting(operation: lastOperation, waiter: waiter))
        releaseWaiters()
    }

    /// Notifies the waiters whose operations all mirrors in sync have acknowledged.
    private func releaseWaiters() {
        lastReleased = max(lastReleased, lastSafeOperation)
        while let first = waiting.first, first.operation <= lastReleased {
            waiting.removeFirst()
            notify(first.waiter, isDone: true)
        }
    }

    /// The last operation that is on every mirror that could become the leader.
    private var lastSafeOperation: UInt64 {
        // A failed mirror could still become the leader, so nothing new is safe until the metadata has removed it.
        guard failedInSync.isEmpty else { return lastReleased }
        var acknowledgedByAll = lastOperation
        for home in mirroring?.inSync ?? [] {
            // A mirror in sync that has no session cannot have acknowledged anything new.
            acknowledgedByAll = min(acknowledgedByAll, session(home.node)?.acknowledged ?? lastReleased)
        }
        // Also include the mirrors that the metadata is about to list as in sync.
        for session in sessions where session.isAwaitedByConfirms {
            acknowledgedByAll = min(acknowledgedByAll, session.acknowledged)
        }
        return acknowledgedByAll
    }

    /// Ends a wait for the mirrors. `isDone` is true for success, and false if another node leads the queue now and may
    /// lack the changes.
    private func notify(_ waiter: MirrorWaiter, isDone: Bool) {
        switch waiter {
        case .confirm(let channel, let number):
            guard channel.phase == .open else { return }
            channel.settleConfirms(number, through: number, isRefused: !isDone)
            if isDone, let recorder = node.recorder, recorder.isWatching { recorder.mirrored(queue, for: channel) }
        case .control(let number): node.answerControl(number, isDone ? .done : .failed(.leaderChanged))
        case .commit(let end): end.partEnded(isDone: isDone, in: node)
        case .deadLetter(let letter): letter.stepEnded(isDone: isDone)
        }
    }
}
