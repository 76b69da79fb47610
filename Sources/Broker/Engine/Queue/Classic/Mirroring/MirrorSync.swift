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
    /// The sequences of deliveries that clients settled before the sync had sent all unacknowledged messages, so that
    /// it skips them. Requeued messages are included, because they are either sent as ready messages or have been
    /// purged.
    private var settledSequences: Set<UInt64> = []
    private var scannedUpTo: UInt64 = 0
    private var isReading = false
    private var hasSentReady = false
    /// Requeued messages that are only on disk, and still to be sent.
    private var requeuedEntries: [QueueEntry] = []
    private var hasSentUnacked = false
    /// How often the unacknowledged messages were read again because compaction had moved some.
    private var readAttempts = 0
    private static let maxReadAttempts = 100
    /// The mirror has everything once it acknowledges this operation.
    private var lastOperation: UInt64?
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

    /// Sends messages until the mirror has `Limits.mirrorWindowBytes` unacknowledged bytes. Returns whether the mirror
    /// has acknowledged all messages, which completes the synchronisation.
    func proceed() -> Bool {
        guard !isOver, !isReading else { return false }
        sendRequeued()
        if isReading { return false }
        continueScanOfReady()
        if isReading { return false }
        if hasSentReady, !hasSentUnacked {
            sendUnacked()
            return false
        }
        if let lastOperation { return session.acknowledged >= lastOperation }
        // A closed channel requeues its deliveries over several ticks, so wait until every message from before the
        // mirror joined has been sent.
        if hasSentUnacked, requeuedEntries.isEmpty, copiedSequences.count >= session.predating {
            lastOperation = leader.appendMarker()
        }
        return false
    }

    /// Sends the mirror the next ready messages. Stops early if the mirror has too many unacknowledged bytes, or if
    /// some messages must first be read from disk.
    private func continueScanOfReady() {
        while !isReading, !hasSentReady, session.backlog < Limits.mirrorWindowBytes {
            let entries = classic.readyEntries(
                after: scannedUpTo, through: classic.highestSequence(ofArrival: session.predatesThrough),
                limit: node.sliceLimit(Limits.mirrorCopiedPerSlice))
            guard let lastEntry = entries.last else {
                hasSentReady = true
                return
            }
            scannedUpTo = lastEntry.sequence
            sendReady(entries.filter { $0.arrival <= session.predatesThrough })
        }
    }

    /// Sends the mirror the messages that were requeued during the synchronisation. Stops early if the mirror has too
    /// many unacknowledged bytes, or if some messages must first be read from disk.
    private func sendRequeued() {
        while !isReading, !requeuedEntries.isEmpty, session.backlog < Limits.mirrorWindowBytes {
            let part = Array(requeuedEntries.suffix(node.sliceLimit(Limits.mirrorCopiedPerSlice)))
            requeuedEntries.removeLast(part.count)
            sendReady(part.compactMap { classic.entry($0.sequence) })
        }
    }

    /// Sends messages that are waiting in the queue. Sets `isReading` if some must first be read from disk.
    private func sendReady(_ entries: [QueueEntry]) {
        readAndSend(entries, isMissingAFailure: true, currentEntry: { [self] entry in classic.entry(entry.sequence) })
    }

    /// Sends the messages that clients hold, and those that wait to be dead-lettered.
    private func sendUnacked() {
        isReading = true
        var coldEntries: [QueueEntry] = []
        // Visiting the deliveries takes several ticks. A message that is in memory is sent at once, because it may be
        // moved or removed before the visit ends.
        func sendOrCollect(_ entry: QueueEntry) {
            if entry.isCold { coldEntries.append(entry) } else { copy(entry) }
        }
        _ = classic.rejected.visit(limit: .max) { entry in
            sendOrCollect(entry)
            return true
        }
        node.visitUnacked(
            { [self] _, entry, entryQueue, _, _ in
                if entryQueue === queue, !queue.isStale(entry), !entry.isRelayed { sendOrCollect(entry) }
                return nil
            },
            finished: { [self] _ in
                isReading = false
                guard !isOver else { return }
                coldEntries.removeAll { $0.arrival > session.predatesThrough || settledSequences.contains($0.sequence) }
                readUnacked(coldEntries)
            })
    }

    private func readUnacked(_ entries: [QueueEntry]) {
        readAttempts += 1
        readAndSend(
            entries, isMissingAFailure: readAttempts >= Self.maxReadAttempts,
            currentEntry: { [self] entry in settledSequences.contains(entry.sequence) ? nil : entry }
        ) { [self] foundAll in
            // If compaction has moved some of the messages, they are read again.
            guard foundAll || readAttempts >= Self.maxReadAttempts else { return }
            hasSentUnacked = true
            settledSequences = []
        }
        // If nothing had to be read from disk, the completion handler above is not called, so finish this step here.
        if !isReading {
            hasSentUnacked = true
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
        for entry in entries where !entry.isCold { copy(entry) }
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

    /// Sends the messages that `readAndSend` has fetched. Returns those that compaction has moved meanwhile, and
    /// whether all others were found.
    private func sendFetched(
        _ coldEntries: [QueueEntry], from fetch: JournalFetch, isMissingAFailure: Bool,
        currentEntry: (QueueEntry) -> QueueEntry?
    ) -> (movedEntries: [QueueEntry], foundAll: Bool) {
        var movedEntries: [QueueEntry] = []
        var foundAll = true
        for (place, entry) in coldEntries.enumerated() {
            guard let latestEntry = currentEntry(entry) else { continue }
            if !latestEntry.isCold {
                copy(latestEntry)
            } else if latestEntry.location != entry.location {
                movedEntries.append(latestEntry)
            } else if let warmEntry = warmed(entry, from: fetch, place, isMissingAFailure: isMissingAFailure) {
                copy(warmEntry)
                node.store.release(warmEntry.record)
            } else {
                foundAll = false
            }
        }
        return (movedEntries, foundAll)
    }

    /// Returns the in-memory entry of a message that was read from disk; nil if the journal does not have the message
    /// at that location.
    private func warmed(
        _ entry: QueueEntry, from fetch: JournalFetch, _ index: Int, isMissingAFailure: Bool
    ) -> QueueEntry? {
        if isMissingAFailure { return classic.warmed(entry, from: fetch, index) }
        // Compaction may have moved an unacknowledged message, so a missing record is not a disk failure.
        return try? classic.entryIfFound(entry, in: fetch, index)
    }

    /// Sends the mirror a message from before it joined. Skips a message that is newer, is only on disk, or has been
    /// sent already.
    func copy(_ entry: QueueEntry) {
        guard !isOver, entry.arrival <= session.predatesThrough, !entry.isCold,
            copiedSequences.insert(entry.sequence).inserted
        else { return }
        leader.send(entry, to: session)
    }

    // MARK: Meanwhile

    /// Whether requeued messages wait to be sent.
    var hasReturned: Bool { !requeuedEntries.isEmpty }

    /// Makes sure that the mirror gets a requeued message: at once if it is in memory, and otherwise through
    /// `requeuedEntries`.
    func returned(_ entry: QueueEntry) {
        if !hasSentUnacked { settledSequences.insert(entry.sequence) }
        guard entry.isCold else { return copy(entry) }
        guard entry.arrival <= session.predatesThrough, !copiedSequences.contains(entry.sequence) else { return }
        // The message is ready again, but the scan of the ready messages may already have passed its position.
        requeuedEntries.append(entry)
        leader.noteSending()
    }

    func ended(_ sequence: UInt64) {
        copiedSequences.remove(sequence)
        if !hasSentUnacked { settledSequences.insert(sequence) }
    }

    func purged(_ ranges: [ClosedRange<UInt64>]) {
        copiedSequences = copiedSequences.filter { !ranges.containsNumber($0) }  // order-free: the result is a set.
    }
}
