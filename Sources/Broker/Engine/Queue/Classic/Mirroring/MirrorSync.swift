internal import WarrenJournal

/// Sends a new mirror the messages from before it joined (RabbitMQ, "Classic Queue Mirroring": `ha-sync-mode`),
/// including those that clients hold unacknowledged. Meanwhile the queue delivers nothing, as in RabbitMQ, so that
/// ready messages stay ready.
final class MirrorSync {
    let session: MirrorSession
    /// Unowned: not used once the copying is over.
    private unowned(unsafe) let leader: MirrorLeader
    private let queue: Queue
    private let classic: ClassicQueue
    private let node: Node
    /// Messages that have been sent and are still in the queue.
    private var copied: Set<UInt64> = []
    /// Messages that clients settled before all unacknowledged ones had been read. A requeued one is ready again: it is
    /// sent from there, or has been purged.
    private var settled: Set<UInt64> = []
    private var lookedUpTo: UInt64 = 0
    private var isReading = false
    private var hasSeenReady = false
    /// Requeued messages that are only on disk, and still to be sent.
    private var givenBack: [QueueEntry] = []
    private var hasSeenHeld = false
    /// How often the unacknowledged messages were read again because compaction had moved some.
    private var looks = 0
    private static let maxLooks = 100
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

    /// Sends what the mirror has room for; returns whether the mirror has everything.
    func proceed() -> Bool {
        guard !isOver, !isReading else { return false }
        while !givenBack.isEmpty, session.backlog < Limits.mirrorWindowBytes {
            let part = Array(givenBack.suffix(node.slice(Limits.mirrorCopiedPerSlice)))
            givenBack.removeLast(part.count)
            read(part.compactMap { classic.entry($0.sequence) }, isCertain: true) { [self] in classic.entry($0.sequence)
            }
            if isReading { return false }
        }
        while !hasSeenReady, session.backlog < Limits.mirrorWindowBytes {
            let entries = classic.readyEntries(
                after: lookedUpTo, through: classic.highestSequence(ofArrival: session.predatesThrough),
                limit: node.slice(Limits.mirrorCopiedPerSlice))
            guard let last = entries.last else {
                hasSeenReady = true
                break
            }
            lookedUpTo = last.sequence
            read(entries.filter { $0.arrival <= session.predatesThrough }, isCertain: true) { [self] entry in
                classic.entry(entry.sequence)
            }
            if isReading { return false }
        }
        if hasSeenReady, !hasSeenHeld {
            lookAtHeld()
            return false
        }
        if let lastOperation { return session.acknowledged >= lastOperation }
        // An ended channel requeues its deliveries in slices: some may be still to come.
        if hasSeenHeld, givenBack.isEmpty, copied.count >= session.predating { lastOperation = leader.mark() }
        return false
    }

    /// Sends the messages that clients hold, and those that wait to be dead-lettered.
    private func lookAtHeld() {
        isReading = true
        var cold: [QueueEntry] = []
        // This takes several ticks. A message in memory is sent at once, because it may move or end in the meantime.
        func look(at entry: QueueEntry) {
            if entry.isCold { cold.append(entry) } else { copy(entry) }
        }
        _ = classic.rejected.visit(limit: .max) { entry in
            look(at: entry)
            return true
        }
        node.visitUnacked(
            { [self] _, entry, other, _, _ in
                if other === queue, !queue.isStale(entry), !entry.isRelayed { look(at: entry) }
                return nil
            },
            finished: { [self] _ in
                isReading = false
                guard !isOver else { return }
                cold.removeAll { $0.arrival > session.predatesThrough || settled.contains($0.sequence) }
                readHeld(cold)
            })
    }

    private func readHeld(_ entries: [QueueEntry]) {
        looks += 1
        read(
            entries, isCertain: looks >= Self.maxLooks,
            { [self] entry in settled.contains(entry.sequence) ? nil : entry }
        ) { [self] isWhole in
            // Otherwise they are read again: compaction has moved some of them.
            guard isWhole || looks >= Self.maxLooks else { return }
            hasSeenHeld = true
            settled = []
        }
        if !isReading {
            hasSeenHeld = true
            leader.continueSync()
        }
    }

    /// Sends messages; those that are not in memory are read back first.
    ///
    /// - Parameters:
    ///   - isCertain: Whether a message that is missing at its location means a failure of the disk.
    ///   - current: Returns a message's current entry; nil if the message has ended, and with it perhaps its place in
    ///     the journal.
    ///   - completed: Called when they have been read from the journal, with whether that was all of them.
    private func read(
        _ entries: [QueueEntry], isCertain: Bool, _ current: @escaping (QueueEntry) -> QueueEntry?,
        completed: @escaping (Bool) -> Void = { _ in }
    ) {
        let cold = entries.filter { $0.isCold && !copied.contains($0.sequence) }
        for entry in entries where !entry.isCold { copy(entry) }
        guard !cold.isEmpty else { return }
        isReading = true
        classic.fetch(cold) { [self] fetch in
            isReading = false
            guard !isOver, !queue.isDeleted else { return }
            var again: [QueueEntry] = []
            var isWhole = true
            for (place, entry) in cold.enumerated() {
                guard let now = current(entry) else { continue }
                if !now.isCold {
                    copy(now)
                } else if now.location != entry.location {
                    again.append(now)
                } else if let warm = isCertain
                    // Compaction may have moved an unacknowledged message: that it is missing here is no failure.
                    ? classic.warmed(entry, from: fetch, place) : try? classic.found(entry, in: fetch, place)
                {
                    copy(warm)
                    node.store.release(warm.record)
                } else {
                    isWhole = false
                }
            }
            if !again.isEmpty { return read(again, isCertain: isCertain, current, completed: completed) }
            completed(isWhole)
            leader.continueSync()
        }
    }

    /// Sends a message, unless it has been sent.
    func copy(_ entry: QueueEntry) {
        guard !isOver, entry.arrival <= session.predatesThrough, !entry.isCold, copied.insert(entry.sequence).inserted
        else { return }
        leader.send(entry, to: session)
    }

    // MARK: Meanwhile

    /// Whether requeued messages wait to be sent.
    var hasReturned: Bool { !givenBack.isEmpty }

    /// A message has been requeued.
    func returned(_ entry: QueueEntry) {
        if !hasSeenHeld { settled.insert(entry.sequence) }
        guard entry.isCold else { return copy(entry) }
        guard entry.arrival <= session.predatesThrough, !copied.contains(entry.sequence) else { return }
        // It is among the ready messages now, which may have been read already.
        givenBack.append(entry)
        leader.noteSending()
    }

    func ended(_ sequence: UInt64) {
        copied.remove(sequence)
        if !hasSeenHeld { settled.insert(sequence) }
    }

    func purged(_ ranges: [ClosedRange<UInt64>]) {
        copied = copied.filter { !ranges.hold($0) }  // order-free: each is looked at alone
    }
}
