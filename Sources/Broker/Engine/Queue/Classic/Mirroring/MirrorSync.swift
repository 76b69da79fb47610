internal import WarrenJournal

/// Sends a new mirror the messages from before it joined (RabbitMQ, "Classic Queue Mirroring": `ha-sync-mode`),
/// including those that clients hold unacknowledged. Meanwhile the queue delivers nothing, as in RabbitMQ, so that
/// ready messages stay ready.
final class MirrorSync {
    let session: MirrorSession
    /// Unowned: not used once the synchronisation has ended.
    private unowned(unsafe) let leader: MirrorLeader
    private let queue: Queue
    private let classic: ClassicQueue
    private let node: Node
    /// The sequences of the messages that have been sent to the mirror and are still in the queue.
    private var copiedSequences: Set<UInt64> = []
    /// The deliveries that `sendUnacked` must skip, because clients have settled or requeued them since the
    /// synchronisation began. A requeued message is sent as a ready one instead, unless it has been purged.
    private var noLongerUnacked: Set<UInt64> = []
    /// The sequence up to which the ready messages have been sent.
    private var scannedUpTo: UInt64 = 0
    /// Whether the synchronisation is waiting for a disk read, or for the search of the unacknowledged deliveries.
    private var isReading = false
    private var hasSentAllReady = false
    /// Requeued messages that are only on disk, and still to be sent.
    private var requeuedEntries: [QueueEntry] = []
    private var hasSentAllUnacked = false
    /// How often the unacknowledged messages have been read from disk. The read is repeated if compaction has moved
    /// any.
    private var readAttempts = 0
    private static let maxReadAttempts = 100
    /// The mirror has everything once it acknowledges this operation.
    private var markerOperation: UInt64?
    private(set) var isOver = false

    init(_ session: MirrorSession, of leader: MirrorLeader, in node: Node) {
        self.session = session
        self.leader = leader
        self.node = node
        queue = leader.queue
        classic = leader.classic
    }

    func end() { isOver = true }

    // MARK: Copying

    /// Takes the synchronisation as far as it can go without waiting for the disk or the mirror. It sends the requeued
    /// and ready messages, then the unacknowledged ones, and finally a marker. Returns true once the mirror has
    /// acknowledged that marker, which completes the synchronisation.
    func proceed() -> Bool {
        guard !isOver, !isReading else { return false }
        sendRequeued()
        if isReading { return false }
        continueScanOfReady()
        if isReading { return false }
        if hasSentAllReady, !hasSentAllUnacked {
            sendUnacked()
            return false
        }
        if let markerOperation { return session.acknowledged >= markerOperation }
        // Some messages may have been neither ready nor unacknowledged so far, because a closed channel requeues its
        // deliveries over several ticks. Send the marker only once these have been sent too.
        let hasCopiedAll = requeuedEntries.isEmpty && copiedSequences.count >= session.olderMessageCount
        if hasSentAllUnacked, hasCopiedAll { markerOperation = leader.appendMarker() }
        return false
    }

    /// Sends the mirror the next ready messages. Stops early if the mirror has too many unacknowledged bytes, or if
    /// some messages must first be read from disk.
    private func continueScanOfReady() {
        while !isReading, !hasSentAllReady, session.backlog < Limits.mirrorWindowBytes {
            let entries = classic.readyEntries(
                after: scannedUpTo, through: classic.highestSequence(ofArrival: session.lastArrivalBeforeJoin),
                limit: node.sliceLimit(Limits.mirrorCopiedPerSlice))
            guard let lastEntry = entries.last else {
                hasSentAllReady = true
                return
            }
            scannedUpTo = lastEntry.sequence
            // With priorities, the range of sequences also covers newer messages, which the mirror already has.
            sendReady(entries.filter { $0.arrival <= session.lastArrivalBeforeJoin })
        }
    }

    /// Sends the mirror the messages that were requeued during the synchronisation. Stops early if the mirror has too
    /// many unacknowledged bytes, or if some messages must first be read from disk.
    private func sendRequeued() {
        while !isReading, !requeuedEntries.isEmpty, session.backlog < Limits.mirrorWindowBytes {
            let batch = Array(requeuedEntries.suffix(node.sliceLimit(Limits.mirrorCopiedPerSlice)))
            requeuedEntries.removeLast(batch.count)
            // Look the messages up again, because they may have been loaded, moved or removed since.
            sendReady(batch.compactMap { classic.entry($0.sequence) })
        }
    }

    /// Sends messages that are waiting in the queue. Sets `isReading` if some must first be read from disk.
    private func sendReady(_ entries: [QueueEntry]) {
        readAndSend(entries, isMissingAFailure: true, currentEntry: { [self] entry in classic.entry(entry.sequence) })
    }

    /// Sends the messages that clients hold unacknowledged, and those that wait to be dead-lettered. Those that are
    /// only on disk are collected first, and then read together.
    private func sendUnacked() {
        // The search counts as a read, so that `proceed` waits for it.
        isReading = true
        var coldEntries: [QueueEntry] = []
        // Visiting the deliveries takes several ticks. A message that is in memory is sent at once, because it may be
        // moved or removed before the visit ends.
        func sendOrCollect(_ entry: QueueEntry) {
            if entry.isCold { coldEntries.append(entry) } else { sendIfMissing(entry) }
        }
        _ = classic.rejected.visit(limit: .max) { entry in
            sendOrCollect(entry)
            return true
        }
        node.visitUnacked(
            { [self] _, entry, entryQueue, _, _ in
                // Skip the deliveries of other queues, those from an earlier term, and those that another node made.
                if entryQueue === queue, !queue.isStale(entry), !entry.isRelayed { sendOrCollect(entry) }
                return nil
            },
            finished: { [self] _ in
                isReading = false
                guard !isOver else { return }
                // Skip messages that arrived after the mirror joined, or that clients have settled meanwhile.
                coldEntries.removeAll {
                    $0.arrival > session.lastArrivalBeforeJoin || noLongerUnacked.contains($0.sequence)
                }
                readUnacked(coldEntries)
            })
    }

    /// Reads unacknowledged messages from disk and sends them. If compaction has moved some of them,
    /// `hasSentAllUnacked` stays false, so that `proceed` searches for them again. After `maxReadAttempts`, a missing
    /// message counts as a disk failure.
    private func readUnacked(_ entries: [QueueEntry]) {
        readAttempts += 1
        let isLastAttempt = readAttempts >= Self.maxReadAttempts
        readAndSend(
            entries, isMissingAFailure: isLastAttempt,
            currentEntry: { [self] entry in noLongerUnacked.contains(entry.sequence) ? nil : entry }
        ) { [self] foundAll in
            guard foundAll || isLastAttempt else { return }
            hasSentAllUnacked = true
            noLongerUnacked = []
        }
        // If nothing had to be read from disk, the completion handler above is not called, so finish this step here.
        if !isReading {
            hasSentAllUnacked = true
            leader.continueSync()
        }
    }

    /// Sends messages to the mirror. Those that are not in memory are read from disk first.
    ///
    /// - Parameters:
    ///   - isMissingAFailure: Whether a message that is missing at its location means a failure of the disk.
    ///   - currentEntry: Returns a message's current entry; nil if the message has been removed, and perhaps its
    ///     journal record with it.
    ///   - completed: Called after the messages have been read from the journal, with whether all were found.
    private func readAndSend(
        _ entries: [QueueEntry], isMissingAFailure: Bool, currentEntry: @escaping (QueueEntry) -> QueueEntry?,
        completed: @escaping (Bool) -> Void = { _ in }
    ) {
        let coldEntries = entries.filter { $0.isCold && !copiedSequences.contains($0.sequence) }
        for entry in entries where !entry.isCold { sendIfMissing(entry) }
        guard !coldEntries.isEmpty else { return }
        isReading = true
        classic.fetch(coldEntries) { [self] fetch in
            isReading = false
            guard !isOver, !queue.isDeleted else { return }
            let (movedEntries, foundAll) = sendFetched(
                coldEntries, from: fetch, isMissingAFailure: isMissingAFailure, currentEntry: currentEntry)
            if !movedEntries.isEmpty {
                return readAndSend(
                    movedEntries, isMissingAFailure: isMissingAFailure, currentEntry: currentEntry, completed: completed
                )
            }
            completed(foundAll)
            leader.continueSync()
        }
    }

    /// Sends the messages that `readAndSend` has read from disk; see there for the parameters. Returns those that
    /// compaction has moved meanwhile, which must be read again, and whether all others were found.
    private func sendFetched(
        _ coldEntries: [QueueEntry], from fetch: JournalFetch, isMissingAFailure: Bool,
        currentEntry: (QueueEntry) -> QueueEntry?
    ) -> (movedEntries: [QueueEntry], foundAll: Bool) {
        var movedEntries: [QueueEntry] = []
        var foundAll = true
        for (index, entry) in coldEntries.enumerated() {
            guard let latestEntry = currentEntry(entry) else { continue }
            if !latestEntry.isCold {
                // The queue has loaded the message itself meanwhile.
                sendIfMissing(latestEntry)
            } else if latestEntry.location != entry.location {
                movedEntries.append(latestEntry)
            } else if let warmEntry = warmed(entry, from: fetch, index, isMissingAFailure: isMissingAFailure) {
                sendIfMissing(warmEntry)
                node.store.release(warmEntry.record)
            } else {
                foundAll = false
            }
        }
        return (movedEntries, foundAll)
    }

    /// Returns the in-memory entry of a message that was read from disk; nil if the journal does not have the message
    /// at that location. With `isMissingAFailure`, a missing message is also reported as a failure of the store.
    private func warmed(
        _ entry: QueueEntry, from fetch: JournalFetch, _ index: Int, isMissingAFailure: Bool
    ) -> QueueEntry? {
        if isMissingAFailure { return classic.warmed(entry, from: fetch, index) }
        // Compaction may have moved an unacknowledged message, so a missing record is not a disk failure.
        return try? classic.entryIfFound(entry, in: fetch, index)
    }

    /// Sends the mirror a message from before it joined. Skips a message that is newer, is only on disk, or has been
    /// sent already.
    func sendIfMissing(_ entry: QueueEntry) {
        guard !isOver, entry.arrival <= session.lastArrivalBeforeJoin, !entry.isCold else { return }
        let isFirstCopy = copiedSequences.insert(entry.sequence).inserted
        if isFirstCopy { leader.send(entry, to: session) }
    }

    // MARK: Meanwhile

    var hasRequeuedToSend: Bool { !requeuedEntries.isEmpty }

    /// Called when a message is requeued. Makes sure that the mirror gets it: at once if it is in memory, and otherwise
    /// through `requeuedEntries`.
    func returned(_ entry: QueueEntry) {
        // The message is no longer unacknowledged, so `sendUnacked` must skip it.
        if !hasSentAllUnacked { noLongerUnacked.insert(entry.sequence) }
        guard entry.isCold else { return sendIfMissing(entry) }
        // The mirror already has the message if it arrived after the mirror joined, or if it has been copied.
        guard entry.arrival <= session.lastArrivalBeforeJoin, !copiedSequences.contains(entry.sequence) else { return }
        // The message is ready again, but the scan of the ready messages may already have passed its position.
        requeuedEntries.append(entry)
        leader.noteSending()
    }

    /// Called when a message has left the queue. It no longer counts as copied, and `sendUnacked` must not send it.
    func ended(_ sequence: UInt64) {
        copiedSequences.remove(sequence)
        if !hasSentAllUnacked { noLongerUnacked.insert(sequence) }
    }

    /// Called when the messages in `ranges` have been purged. They no longer count as copied.
    func purged(_ ranges: [ClosedRange<UInt64>]) {
        copiedSequences = copiedSequences.filter { !ranges.containsNumber($0) }  // order-free: the result is a set.
    }
}
