internal import WarrenJournal

/// One compaction pass over the journal's oldest segments. It reads each segment, copies the records that are still
/// needed to the journal's end, and points their queue entries to the new location.
///
/// The pass misses a message that moves between its queue and a client in the meantime. That message's segment then
/// stays until a later pass.
final class CompactionPass {
    private var segments: ArraySlice<SegmentSize>
    /// Whether to compact all the segments, instead of stopping once the journal is small enough.
    private let compactsAllSegments: Bool
    /// How many attempts have failed to empty the current segment.
    private var attempt = 0
    private var contents: SegmentContents?
    private var nextRecord = 0
    /// Whether a segment could not be emptied, because a message in it was not found.
    private var hasUnemptiedSegments = false
    private var copiedBytes = 0
    /// The store's estimate of the journal bytes that messages need, at the time when the pass began.
    let keptBytes: Int
    /// Unacknowledged deliveries whose messages are in the current segment.
    private var unackedDeliveries: [MessageName: (channel: ChannelReference, tag: UInt64)] = [:]
    private var step = Step.begin
    /// Whether the pass is waiting for another operation, which calls `resume` when it is done.
    private var isParked = false
    /// Whether the pass is waiting for free disk space.
    private var lacksRoom = false

    private enum Step {
        case begin, collectUnacked, write
    }

    /// The queue or channel that holds a message which a journal record refers to.
    private enum Holder {
        case queue(ClassicQueue)
        case channel(Channel, tag: UInt64)
    }

    /// One queue's copy of a journaled message that is still needed: its identifier, its holder and its expiry in that
    /// queue.
    private typealias NeededCopy = (name: MessageName, holder: Holder, wallExpiry: UInt64)

    init(_ segments: [SegmentSize], keptBytes: Int, compactsAllSegments: Bool) {
        self.segments = segments[...]
        self.keptBytes = keptBytes
        self.compactsAllSegments = compactsAllSegments
    }

    /// Does the next step of the pass. Returns true if the pass has ended, or must wait until `resume` is called.
    func proceed(in node: Node) -> Bool {
        isParked = false
        switch step {
        case .begin: beginSegment(in: node)
        case .collectUnacked: collectUnacked(in: node)
        case .write: copyRecords(in: node)
        }
        return isParked || !node.store.space.isRunning(self)
    }

    private func resume(in node: Node) {
        node.scheduleTask(.control { [self] in proceed(in: $0) })
        node.wakeUnlessTicking()
    }

    /// Resumes the pass if it is waiting for room on the disk.
    func tryAgain(in node: Node) {
        guard lacksRoom else { return }
        lacksRoom = false
        resume(in: node)
    }

    /// Starts an attempt on the oldest segment that still holds needed records, by reading it from disk. Ends the pass
    /// if no segment is left, the journal is small enough by now, or the store has failed.
    private func beginSegment(in node: Node) {
        while let size = segments.first, node.store.segmentUse.count(in: size.segment) == 0 { moveToNextSegment() }
        guard let size = segments.first else { return end(in: node) }
        let hasFreedEnough =
            !compactsAllSegments && node.store.space.isSmallEnough(withoutSegmentsBefore: size.segment)
        if hasFreedEnough || node.store.failure != nil { return end(in: node) }
        guard node.store.space.mayCopy(size.bytes) else {
            // Wait for disk space instead of ending the pass. Only a complete pass corrects the estimate of how many
            // bytes are needed, and without that the next pass would copy the same records in vain.
            isParked = true
            lacksRoom = true
            return
        }
        step = .collectUnacked
        // Later attempts reuse the contents that the first attempt has read.
        guard attempt == 0 else { return }
        isParked = true
        let contents = SegmentContents(segment: size.segment)
        node.configuration.storage.read(contents, byteCount: size.bytes) { [self] in
            self.contents = contents
            resume(in: node)
        }
    }

    /// Ends the pass. The copied bytes are reported only if all segments were visited, because `JournalSpace` takes
    /// them as the size of everything that is still needed.
    private func end(in node: Node) {
        node.store.space.ended(
            self, hasUnemptiedSegments: hasUnemptiedSegments, copiedBytes: segments.isEmpty ? copiedBytes : nil)
    }

    private func moveToNextSegment() {
        segments = segments.dropFirst()
        attempt = 0
        contents = nil
        step = .begin
    }

    /// Fills `unackedDeliveries` for the current segment. This is needed because channels cannot look up a delivery
    /// by its `MessageName`.
    private func collectUnacked(in node: Node) {
        isParked = true
        nextRecord = 0
        unackedDeliveries = [:]
        let segment = segments.first?.segment ?? 0
        step = .write
        node.visitUnacked(
            { [self] node, entry, queue, channel, tag in
                guard entry.isJournaled(in: segment) else { return nil }
                if queue.isDeleted || entry.isRelayed || queue.isStale(entry) {
                    // Do not copy this message, and stop counting it as needed. Either its queue is deleted, or it
                    // belongs to the current leader, because it was delivered by another node or in an earlier term of
                    // this node as leader.
                    node.store.unkeep(entry)
                    return entry.uncounted
                }
                unackedDeliveries[MessageName(queue: queue.id, sequence: entry.sequence)] = (channel, tag)
                return nil
            },
            finished: { [self] in resume(in: $0) })
    }

    /// Copies the next slice of the current segment's needed records, and finishes the attempt after the last record.
    private func copyRecords(in node: Node) {
        guard let contents, let size = segments.first else { return end(in: node) }
        guard !node.store.isBusy else {
            // Let the disk catch up first.
            isParked = true
            node.store.whenBacklogShrinks { [self] in resume(in: $0) }
            return
        }
        let start = node.store.journal.appended
        var recordBudget = node.sliceLimit(Limits.rewrittenPerSlice)
        var byteBudget = Limits.rewrittenBytesPerSlice
        while nextRecord < contents.recordCount, recordBudget > 0, byteBudget > 0 {
            let cost = contents.withRecord(nextRecord) { copyIfNeeded($0, in: node) }
            byteBudget -= cost.bytesWritten
            // A record costs one unit for each queue entry that was looked up, and at least one.
            recordBudget -= max(1, cost.lookups)
            nextRecord += 1
        }
        copiedBytes += Int(node.store.journal.appended.rawValue - start.rawValue)
        guard nextRecord == contents.recordCount else { return }
        finishAttempt(on: size, contents, in: node)
    }

    /// Moves on if the segment has been emptied. Otherwise tries it again, up to `Limits.rewritingAttempts` times.
    private func finishAttempt(on size: SegmentSize, _ contents: SegmentContents, in node: Node) {
        guard node.store.segmentUse.count(in: size.segment) > 0 else { return moveToNextSegment() }
        if let failure = contents.failure, !compactsAllSegments {
            // A message that is still needed cannot be read. Only a pass over all segments tolerates that, because such
            // a pass is used to clean up a damaged journal.
            node.store.fail(failure)
            return end(in: node)
        }
        attempt += 1
        step = .begin
        if attempt == Limits.rewritingAttempts {
            hasUnemptiedSegments = true
            moveToNextSegment()
        }
    }

    /// Copies a record if it is still needed. Returns how many bytes were written, and how many queue entries were
    /// looked up.
    private func copyIfNeeded(_ record: JournalRecord, in node: Node) -> (bytesWritten: Int, lookups: Int) {
        if record.kind == RecordKind.chunk.rawValue { return (node.store.bodies.rewriteChunk(record), 1) }
        guard let publish = PublishRecord(record) else { return (0, 0) }
        let neededCopies = neededCopies(in: publish, at: record.location, in: node)
        guard !neededCopies.isEmpty else { return (0, publish.nameCount) }
        // The copy of a transaction's publish is an ordinary publish.
        let kind: RecordKind = record.kind == RecordKind.transient.rawValue ? .transient : .publish
        let location = node.store.journal(copyOf: publish, as: kind, for: neededCopies.map { ($0.name, $0.wallExpiry) })
        let bodyBytes = publish.shape.bodyBytes
        for (name, holder, _) in neededCopies {
            node.store.keep(bodyBytes: bodyBytes, in: location.segment)
            node.store.unkeep(bodyBytes: bodyBytes, in: record.location.segment)
            moveEntry(name, of: holder, from: record.location, to: location, in: node)
        }
        return (publish.message.count, publish.nameCount)
    }

    /// Points the entry that a queue or a channel holds to the message's new location in the journal.
    private func moveEntry(
        _ name: MessageName, of holder: Holder, from old: JournalLocation, to new: JournalLocation, in node: Node
    ) {
        switch holder {
        case .queue(let queue):
            _ = queue.update(name.sequence) { moved($0, from: old, to: new, in: node) }
        case .channel(let channel, let tag):
            _ = channel.unacked.update(tag) { moved($0, from: old, to: new, in: node) }
        }
    }

    /// Returns the copies of a journaled message, one per queue, that a queue or a channel still holds.
    private func neededCopies(in publish: PublishRecord, at location: JournalLocation, in node: Node) -> [NeededCopy] {
        var neededCopies: [NeededCopy] = []
        for index in 0..<publish.nameCount {
            let name = publish.name(index)
            if let holder = holder(of: name, location, in: node), usesSameBody(of: publish, name, holder, in: node) {
                neededCopies.append((name, holder, publish.expiry(index)))
            }
        }
        return neededCopies
    }

    /// Returns the entry with the message's new journal location, and updates the record in memory if there is one.
    private func moved(_ entry: QueueEntry, from old: JournalLocation, to new: JournalLocation, in node: Node)
        -> QueueEntry
    {
        let isInMemory = !entry.isCold
        if isInMemory {
            let bytes = node.store.memory.bytes(of: entry.record)
            let recordedLocation = MessageRecord.location(of: bytes)
            if recordedLocation == old {
                MessageRecord.setLocation(new, of: bytes)
            } else if recordedLocation != new {
                // The record is shared with other queues, for which the message was copied to a different location. It
                // can store only one location, so it now stores none.
                MessageRecord.setLocation(.none, of: bytes)
            }
        }
        return entry.moved(to: new)
    }

    /// The channel or queue that holds the message and refers to it in the segment of `location`. Nil if neither does,
    /// for example because the message has been settled or already copied.
    private func holder(of name: MessageName, _ location: JournalLocation, in node: Node) -> Holder? {
        guard let queue = node.queue(id: name.queue) else { return nil }
        if let delivery = unackedDeliveries[name], let channel = node.channel(delivery.channel),
            channel.unacked.holds(delivery.tag, name, in: location.segment)
        {
            return .channel(channel, tag: delivery.tag)
        }
        guard let stored = queue.stored, let entry = stored.entry(name.sequence),
            entry.isJournaled(in: location.segment)
        else {
            return nil
        }
        return .queue(stored)
    }

    /// Whether the holder's message still uses the large body that this journal record refers to; always true for a
    /// small body. A mirror that starts over receives its messages again, and large ones get new body ids, which makes
    /// their earlier records obsolete.
    private func usesSameBody(of publish: PublishRecord, _ name: MessageName, _ holder: Holder, in node: Node) -> Bool {
        guard publish.shape.isChunked else { return true }
        let entry =
            switch holder {
            case .queue(let queue): queue.entry(name.sequence)
            case .channel(let channel, let tag): channel.unacked.entry(tag)
            }
        // The record of a large body is never evicted, so a cold entry cannot refer to one.
        guard let entry, !entry.isCold else { return false }
        let bytes = UnsafeRawPointer(node.store.memory.bytes(of: entry.record))
        let currentBodyID = MessageRecord.bodyID(of: bytes, MessageRecord.shape(of: bytes))
        return currentBodyID == publish.bodyID
    }
}
