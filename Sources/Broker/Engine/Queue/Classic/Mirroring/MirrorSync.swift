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
    private var copied: Set<UInt64> = []
    /// The sequences of deliveries that clients settled before the sync had sent all unacknowledged messages, so that
    /// it skips them. Requeued messages are included, because they are either sent as ready messages or have been
    /// purged.
    private var settled: Set<UInt64> = []
    private var scannedUpTo: UInt64 = 0
    private var isReading = false
    private var hasSentReady = false
    /// Requeued messages that are only on disk, and still to be sent.
    private var requeued: [QueueEntry] = []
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

    /// Sends as many messages as the mirror's window allows. Returns whether the mirror has acknowledged all messages.
    func proceed() -> Bool {
        guard !isOver, !isReading else { return false }
        while !requeued.isEmpty, session.backlog < Limits.mirrorWindowBytes {
            let part = Array(requeued.suffix(node.slice(Limits.mirrorCopiedPerSlice)))
            requeued.removeLast(part.count)
            read(part.compactMap { classic.entry($0.sequence) }, isMissingAFailure: true) { [self] in
                classic.entry($0.sequence)
            }
            if isReading { return false }
        }
        while !hasSentReady, session.backlog < Limits.mirrorWindowBytes {
            let entries = classic.readyEntries(
                after: scannedUpTo, through: classic.highestSequence(ofArrival: session.predatesThrough),
                limit: node.slice(Limits.mirrorCopiedPerSlice))
            guard let last = entries.last else {
                hasSentReady = true
                break
            }
            scannedUpTo = last.sequence
            read(entries.filter { $0.arrival <= session.predatesThrough }, isMissingAFailure: true) { [self] entry in
                classic.entry(entry.sequence)
            }
            if isReading { return false }
        }
        if hasSentReady, !hasSentUnacked {
            sendUnacked()
            return false
        }
        if let lastOperation { return session.acknowledged >= lastOperation }
        // A closed channel requeues its deliveries over several ticks, so wait until every message from before the
        // mirror joined has been sent.
        if hasSentUnacked, requeued.isEmpty, copied.count >= session.predating { lastOperation = leader.mark() }
        return false
    }

    /// Sends the messages that clients hold, and those that wait to be dead-lettered.
    private func sendUnacked() {
        isReading = true
        var cold: [QueueEntry] = []
        // Visiting the deliveries takes several ticks. A message that is in memory is sent at once, because it may be
        // moved or removed before the visit ends.
        func sendOrCollect(_ entry: QueueEntry) {
            if entry.isCold { cold.append(entry) } else { copy(entry) }
        }
        _ = classic.rejected.visit(limit: .max) { entry in
            sendOrCollect(entry)
            return true
        }
        node.visitUnacked(
            { [self] _, entry, other, _, _ in
                if other === queue, !queue.isStale(entry), !entry.isRelayed { sendOrCollect(entry) }
                return nil
            },
            finished: { [self] _ in
                isReading = false
                guard !isOver else { return }
                cold.removeAll { $0.arrival > session.predatesThrough || settled.contains($0.sequence) }
                readUnacked(cold)
            })
    }

    private func readUnacked(_ entries: [QueueEntry]) {
        readAttempts += 1
        read(
            entries, isMissingAFailure: readAttempts >= Self.maxReadAttempts,
            { [self] entry in settled.contains(entry.sequence) ? nil : entry }
        ) { [self] foundAll in
            // If compaction has moved some of the messages, they are read again.
            guard foundAll || readAttempts >= Self.maxReadAttempts else { return }
            hasSentUnacked = true
            settled = []
        }
        if !isReading {
            hasSentUnacked = true
            leader.continueSync()
        }
    }

    /// Sends messages; those that are not in memory are read back first.
    ///
    /// - Parameters:
    ///   - isMissingAFailure: Whether a message that is missing at its location means a failure of the disk.
    ///   - current: Returns a message's current entry; nil if the message has been removed, and perhaps its journal
    ///     record with it.
    ///   - completed: Called after the messages have been read from the journal, with whether all were found.
    private func read(
        _ entries: [QueueEntry], isMissingAFailure: Bool, _ current: @escaping (QueueEntry) -> QueueEntry?,
        completed: @escaping (Bool) -> Void = { _ in }
    ) {
        let cold = entries.filter { $0.isCold && !copied.contains($0.sequence) }
        for entry in entries where !entry.isCold { copy(entry) }
        guard !cold.isEmpty else { return }
        isReading = true
        classic.fetch(cold) { [self] fetch in
            isReading = false
            guard !isOver, !queue.isDeleted else { return }
            var moved: [QueueEntry] = []
            var foundAll = true
            for (place, entry) in cold.enumerated() {
                guard let latest = current(entry) else { continue }
                if !latest.isCold {
                    copy(latest)
                } else if latest.location != entry.location {
                    moved.append(latest)
                } else if let warm = warmed(entry, from: fetch, place, isMissingAFailure: isMissingAFailure) {
                    copy(warm)
                    node.store.release(warm.record)
                } else {
                    foundAll = false
                }
            }
            if !moved.isEmpty {
                return read(moved, isMissingAFailure: isMissingAFailure, current, completed: completed)
            }
            completed(foundAll)
            leader.continueSync()
        }
    }

    /// The entry of a message that was read back; nil if the journal does not have it at that location.
    private func warmed(
        _ entry: QueueEntry, from fetch: JournalFetch, _ index: Int, isMissingAFailure: Bool
    ) -> QueueEntry? {
        if isMissingAFailure { return classic.warmed(entry, from: fetch, index) }
        // Compaction may have moved an unacknowledged message, so a missing record is not a disk failure.
        return try? classic.found(entry, in: fetch, index)
    }

    /// Sends a message, unless it has been sent.
    func copy(_ entry: QueueEntry) {
        guard !isOver, entry.arrival <= session.predatesThrough, !entry.isCold, copied.insert(entry.sequence).inserted
        else { return }
        leader.send(entry, to: session)
    }

    // MARK: Meanwhile

    /// Whether requeued messages wait to be sent.
    var hasReturned: Bool { !requeued.isEmpty }

    /// A message has been requeued.
    func returned(_ entry: QueueEntry) {
        if !hasSentUnacked { settled.insert(entry.sequence) }
        guard entry.isCold else { return copy(entry) }
        guard entry.arrival <= session.predatesThrough, !copied.contains(entry.sequence) else { return }
        // The message is ready again, but the scan of the ready messages may already have passed its position.
        requeued.append(entry)
        leader.noteSending()
    }

    func ended(_ sequence: UInt64) {
        copied.remove(sequence)
        if !hasSentUnacked { settled.insert(sequence) }
    }

    func purged(_ ranges: [ClosedRange<UInt64>]) {
        copied = copied.filter { !ranges.hold($0) }  // order-free: each is looked at alone
    }
}
