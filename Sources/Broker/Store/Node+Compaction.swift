internal import Journal

/// Compaction of the journal. If little of it is still needed, the needed records are copied to its end, oldest
/// segments first, and the old segments are removed. A settlement names a message, not a location, so it ends the
/// copies too.
extension Node {
    /// About how many bytes of the journal messages need. `keptBytes` is inexact: it lacks their headers, and counts a
    /// body for each of its queues. So this goes by what the last whole pass had to copy.
    private var neededBytes: Int {
        let (copied, kept) = lastCompaction
        guard keptBytes < kept else { return copied + keptBytes - kept }
        return Int(Double(copied) * Double(keptBytes) / Double(kept))
    }

    /// Size above which the journal is compacted.
    private var journalAllowance: Int {
        let needed = neededBytes
        guard isDiskShort else {
            return max(configuration.segmentBytes * Limits.journalSegmentsMin, needed * Limits.journalFactor)
        }
        // Publishers wait for room on the disk: a little garbage is reason enough.
        let others = topologyBytes + replicas.all.reduce(0) { $0 + $1.neededBytes }
        return needed + others + max(configuration.segmentBytes * 2, needed / Limits.shortDiskPart)
    }

    /// Begins a pass if the journal is several times as large as needed, or `always`.
    func compact(always: Bool = false) {
        compaction?.tryAgain(in: self)
        // Restored messages may not be in their queues yet, and would not be found.
        guard compaction == nil, openTransactions == 0, !storedGroups.isHeld, cluster?.recovered.isEmpty ?? true
        else { return }
        let isWorthIt = damagedThrough != nil || journal.byteCount > journalAllowance
        guard always || (isWorthIt && journal.byteCount > compactionFloor) else { return }
        // New records go to later segments, and what the disk has not written yet cannot be read.
        let end = min(journal.segment, journal.readable.segment)
        let old = journal.segmentSizes.filter { $0.segment < end }
        guard !old.isEmpty else { return }
        let pass = CompactionPass(old, keptBytes: keptBytes, isWhole: always || damagedThrough != nil)
        compaction = pass
        later(.control { pass.proceed(in: $0) })
        if !isTicking { wake?() }
    }

    /// Whether the disk has room for copies of so many bytes, which are removed only after that.
    func mayCopy(_ byteCount: Int) -> Bool { byteCount < roomForCopies }

    /// Bytes on the disk that copies may take; negative if the disk is nearly full. It visits every Raft group.
    var roomForCopies: Int {
        guard let free = configuration.storage.freeBytes else { return .max }
        return free / configuration.nodesOnDisk - configuration.segmentBytes - replicas.unwrittenBytes
    }

    /// Whether the journal is small enough once all segments before this one are removed.
    func isRoomEnough(before segment: UInt64) -> Bool {
        let left = journal.segmentSizes.reduce(0) { $0 + ($1.segment < segment ? 0 : $1.bytes) }
        return left <= journalAllowance / 2
    }

    /// A pass has ended; `copiedBytes` is nil if it did not look at all segments.
    func compactionEnded(_ pass: CompactionPass, hasLeftSome: Bool, copiedBytes: Int?) {
        compaction = nil
        if let copiedBytes { lastCompaction = (copiedBytes, pass.keptBytes) }
        // Some segments could not be emptied. Try again when the journal has grown by a segment.
        compactionFloor = hasLeftSome ? journal.byteCount + configuration.segmentBytes : 0
    }
}

/// One pass over the oldest segments. Each is read back whole. Records that are still needed are copied to the
/// journal's end, and the entries of their messages get the new location.
///
/// A message that moves between its queue and a client meanwhile is not found: its segment stays until a later pass.
final class CompactionPass {
    private var segments: ArraySlice<SegmentSize>
    private let isWhole: Bool
    private var attempt = 0
    private var contents: SegmentContents?
    private var nextRecord = 0
    /// Whether a segment stays, because a message in it was not found.
    private var hasLeftSome = false
    private var copiedBytes = 0
    /// `Node.keptBytes` when the pass began.
    let keptBytes: Int
    /// Unacknowledged deliveries whose messages are in this segment.
    private var held: [MessageName: (channel: ChannelReference, tag: UInt64)] = [:]
    private var step = Step.begin
    /// The pass waits for something else, which calls `goOn` afterwards.
    private var isParked = false
    /// The pass waits for room on the disk.
    private var lacksRoom = false

    private enum Step {
        case begin, look, write
    }

    /// Who holds the entry that a record names.
    private enum Holder {
        case queue(ClassicQueue)
        case channel(Channel, tag: UInt64)
    }

    init(_ segments: [SegmentSize], keptBytes: Int, isWhole: Bool) {
        self.segments = segments[...]
        self.keptBytes = keptBytes
        self.isWhole = isWhole
    }

    /// Does one slice; returns whether the pass has ended or waits for something else.
    func proceed(in node: Node) -> Bool {
        isParked = false
        switch step {
        case .begin: begin(in: node)
        case .look: look(in: node)
        case .write: write(in: node)
        }
        return isParked || node.compaction !== self
    }

    private func goOn(in node: Node) {
        node.later(.control { [self] in proceed(in: $0) })
        if !node.isTicking { node.wake?() }
    }

    /// Goes on if the pass waits for room on the disk.
    func tryAgain(in node: Node) {
        guard lacksRoom else { return }
        lacksRoom = false
        goOn(in: node)
    }

    private func begin(in node: Node) {
        while let size = segments.first, node.segmentUse.count(in: size.segment) == 0 { next() }
        guard let size = segments.first, isWhole || !node.isRoomEnough(before: size.segment),
            node.storageFailure == nil
        else { return end(in: node) }
        guard node.mayCopy(size.bytes) else {
            // If the pass ended here, the next one would copy in vain: only a whole pass learns how much is needed.
            (isParked, lacksRoom) = (true, true)
            return
        }
        step = .look
        guard attempt == 0 else { return }
        isParked = true
        let contents = SegmentContents(segment: size.segment)
        node.configuration.storage.read(contents, byteCount: size.bytes) { [self] in
            self.contents = contents
            goOn(in: node)
        }
    }

    private func end(in node: Node) {
        node.compactionEnded(self, hasLeftSome: hasLeftSome, copiedBytes: segments.isEmpty ? copiedBytes : nil)
    }

    private func next() {
        segments = segments.dropFirst()
        attempt = 0
        contents = nil
        step = .begin
    }

    /// Collects the unacknowledged deliveries of the segment: they cannot be looked up by the names of their messages.
    private func look(in node: Node) {
        isParked = true
        nextRecord = 0
        held = [:]
        let segment = segments.first?.segment ?? 0
        step = .write
        node.visitUnacked(
            { [self] node, entry, queue, channel, tag in
                guard entry.isJournaled(in: segment) else { return nil }
                if queue.isDeleted || entry.isRelayed || queue.isForeign(entry) {
                    // A delivery of a deleted queue does not survive a restart, nor does one from an earlier term of this
                    // node as leader: only the current leader has that message. Neither is counted any more.
                    node.noLongerKept(entry)
                    return entry.uncounted
                }
                held[MessageName(queue: queue.id, sequence: entry.sequence)] = (channel, tag)
                return nil
            },
            finished: { [self] in goOn(in: $0) })
    }

    private func write(in node: Node) {
        guard let contents, let size = segments.first else { return end(in: node) }
        guard node.journal.pendingBytes < Limits.rewritingPendingBytes else {
            // Let the disk catch up first.
            isParked = true
            node.awaitingWritten.append { [self] in goOn(in: $0) }
            return
        }
        let start = node.journal.appended
        var records = Limits.rewrittenPerSlice
        var bytes = Limits.rewrittenBytesPerSlice
        while nextRecord < contents.recordCount, records > 0, bytes > 0 {
            let written = contents.withRecord(nextRecord) { write($0, in: node) }
            bytes -= written.bytes
            records -= max(1, written.names)
            nextRecord += 1
        }
        copiedBytes += Int(node.journal.appended.rawValue - start.rawValue)
        guard nextRecord == contents.recordCount else { return }
        guard node.segmentUse.count(in: size.segment) > 0 else { return next() }
        if let failure = contents.failure, !isWhole {
            // A message that is still needed cannot be read.
            node.storageFailed(failure)
            return end(in: node)
        }
        attempt += 1
        step = .begin
        if attempt == Limits.rewritingAttempts {
            hasLeftSome = true
            next()
        }
    }

    /// Copies a record if it is still needed. Returns how many bytes were written, and how many names were looked up.
    private func write(_ record: JournalRecord, in node: Node) -> (bytes: Int, names: Int) {
        if record.kind == RecordKind.chunk.rawValue { return (node.rewriteChunk(record), 1) }
        guard let publish = PublishRecord(record) else { return (0, 0) }
        var names: [(name: MessageName, holder: Holder, wallExpiry: UInt64)] = []
        for index in 0..<publish.nameCount {
            let name = publish.name(index).name
            if let holder = holder(of: name, record.location, in: node), hasBody(of: publish, name, holder, in: node) {
                names.append((name, holder, publish.expiry(index)))
            }
        }
        guard !names.isEmpty else { return (0, publish.nameCount) }
        let location = node.rewrite(
            publish, record.kind == RecordKind.transient.rawValue ? .transient : .publish,
            for: names.map {
                (name: $0.name, isDelivered: isDelivered($0.name, $0.holder), wallExpiry: $0.wallExpiry)
            })
        for (name, holder, _) in names {
            node.noteMoved(from: record.location, to: location)
            switch holder {
            case .queue(let queue):
                _ = queue.update(name.sequence) { node.moved($0, from: record.location, to: location) }
            case .channel(let channel, let tag):
                _ = channel.unacked.update(tag) { node.moved($0, from: record.location, to: location) }
            }
        }
        return (publish.message.count, publish.nameCount)
    }

    private func holder(of name: MessageName, _ location: JournalLocation, in node: Node) -> Holder? {
        guard let queue = node.queue(id: name.queue) else { return nil }
        if let held = held[name], let channel = node.channel(held.channel),
            channel.unacked.holds(held.tag, name, in: location.segment)
        {
            return .channel(channel, tag: held.tag)
        }
        guard let entry = queue.entry(name.sequence), entry.isJournaled(in: location.segment) else { return nil }
        return .queue(queue)
    }

    /// Whether a message still has the body that a record names. A mirror that begins anew gets its messages again, and
    /// large ones with new bodies: then the record before is of no use.
    private func hasBody(of publish: PublishRecord, _ name: MessageName, _ holder: Holder, in node: Node) -> Bool {
        guard publish.shape.isChunked else { return true }
        let entry =
            switch holder {
            case .queue(let queue): queue.entry(name.sequence)
            case .channel(let channel, let tag): channel.unacked.entry(tag)
            }
        guard let entry, !entry.isCold else { return false }
        let bytes = UnsafeRawPointer(node.segments.bytes(of: entry.record))
        return MessageRecord.bodyID(of: bytes, MessageRecord.shape(of: bytes))
            == publish.message.number(at: publish.message.count - 8)
    }

    private func isDelivered(_ name: MessageName, _ holder: Holder) -> Bool {
        switch holder {
        case .queue(let queue): (queue.entry(name.sequence)?.flags ?? 0) & QueueEntry.redelivered != 0
        case .channel: true
        }
    }
}

/// Copying records to the journal's end.
extension Node {
    /// Copies a message for some of its queues; returns the new location.
    fileprivate func rewrite(
        _ publish: PublishRecord, _ kind: RecordKind,
        for names: [(name: MessageName, isDelivered: Bool, wallExpiry: UInt64)]
    ) -> JournalLocation {
        var target = journal.append(
            kind: kind.rawValue,
            byteCount: 16 + names.count * (MessageName.byteCount + 8) + publish.message.count)
        writePublish(
            target, wallExpiry: QueueEntry.never, names: names.count | PublishRecord.ownExpiries,
            messageBytes: publish.message.count)
        target += 16
        for (name, isDelivered, wallExpiry) in names {
            MessageName(
                queue: name.queue, sequence: name.sequence | (isDelivered ? MessageName.deliveredBit : 0)
            ).write(target)
            target.storeBytes(of: wallExpiry.littleEndian, toByteOffset: MessageName.byteCount, as: UInt64.self)
            target += MessageName.byteCount + 8
        }
        if let start = publish.message.baseAddress { target.copyMemory(from: start, byteCount: publish.message.count) }
        return journal.location
    }

    fileprivate func noteMoved(from old: JournalLocation, to new: JournalLocation) {
        segmentUse.remove(from: UInt32(truncatingIfNeeded: old.segment))
        segmentUse.add(1, to: new.segment)
    }

    /// The entry of a message that has been copied.
    fileprivate func moved(_ entry: QueueEntry, from old: JournalLocation, to new: JournalLocation) -> QueueEntry {
        if !entry.isCold {
            let bytes = segments.bytes(of: entry.record)
            let known = MessageRecord.location(of: bytes)
            if known == old {
                MessageRecord.setLocation(new, of: bytes)
            } else if known != new {
                // The copy for other queues has another location: one location is not enough for all of them.
                MessageRecord.setLocation(.none, of: bytes)
            }
        }
        return entry.moved(to: new)
    }

    /// Copies a chunk if its body is still needed; returns how many bytes were written.
    fileprivate func rewriteChunk(_ record: JournalRecord) -> Int {
        guard let id = record.payload.number(at: 0), let number = record.payload.number(at: 8),
            let position = chunkedBodies[id]
        else { return 0 }
        let bytes = segments.bytes(of: position)
        let shape = MessageRecord.shape(of: bytes)
        guard number < UInt64(shape.chunkCount) else { return 0 }
        var chunk = MessageRecord.chunk(Int(number), of: bytes, shape)
        guard chunk.location == record.location else { return 0 }
        let part = record.payload.dropFirst(16)
        // Count the copy before the old record is forgotten.
        let location = journalChunk(part, Int(number), of: id)
        segmentUse.remove(from: UInt32(truncatingIfNeeded: record.location.segment))
        keptBytes -= Self.keptBytes(part.count)
        chunk.location = location
        MessageRecord.setChunk(Int(number), to: chunk, of: bytes, shape)
        return part.count
    }
}
