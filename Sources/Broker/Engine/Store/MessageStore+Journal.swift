internal import WarrenBasics
internal import WarrenJournal

/// Writes the records of messages. `RecordKind` describes their fields.
extension MessageStore {
    /// Journals a message that has just been put into some queues, in one record for all durable ones. `durable` is the
    /// number of those queues, and `expiry` is on the node's clock. With `hasOwnExpiries`, the record has a separate
    /// expiry for each queue. `PublishRecord` describes the layout.
    @inline(__always)
    func journal(
        _ record: RecordPosition, in queues: [Queue], durable: Int, expiry: UInt64, hasOwnExpiries: Bool = false
    ) {
        let bytes = memory.bytes(of: record)
        let shape = MessageRecord.shape(of: bytes)
        // Any chunks of a large body that are not journaled yet must be written before the message.
        if shape.isChunked { bodies.journalChunks(of: record, shape) }
        let messageBytes = shape.journaledBytes
        let nameBytes = MessageName.byteCount + (hasOwnExpiries ? MemoryLayout<UInt64>.size : 0)
        var writer = append(
            .publish, or: .transactionPublish, ofCommit: currentCommit,
            byteCount: PublishRecord.headerBytes + durable * nameBytes + messageBytes)
        let queueCountAndFlag = hasOwnExpiries ? durable | PublishRecord.ownExpiries : durable
        PublishRecord.writeHeader(
            to: &writer, wallExpiry: wallExpiry(expiry), names: queueCountAndFlag, messageBytes: messageBytes)
        for queue in queues where queue.isDurable {
            // The message has just been enqueued, so it has the queue's last sequence.
            MessageName(queue: queue.id, sequence: queue.classic?.lastSequence ?? 0).write(to: &writer)
            if hasOwnExpiries { writer.write(wallExpiry(queue.expiry(of: expiry))) }
        }
        writer.write(from: bytes + MessageRecord.memoryBytes, count: messageBytes)
        MessageRecord.setLocation(journal.location, of: bytes)
        // A chunked body adds no bytes here, because each chunk was counted when it was journaled.
        keep(durable, bodyBytes: shape.isChunked ? 0 : shape.bodyBytes, in: journal.segment)
    }

    /// Journals a message that a mirror has received from its leader. Returns the `QueueEntry` flags that say where and
    /// how it is journaled. A node without a disk only simulates the write, and returns no flags.
    func journal(mirrored record: RecordPosition, as name: MessageName, wallExpiry: UInt64) -> UInt32 {
        let shape = shape(of: record)
        guard journal.keepsBytes else {
            simulateWrite(byteCount: shape.bodyBytes)
            return 0
        }
        let flags = QueueEntry.flags(journaledIn: openSegment()) | (shape.isChunked ? QueueEntry.chunked : 0)
        if shape.isChunked { bodies.journalChunks(of: record, shape) }
        journal(record, as: .publish, name, wallExpiry: wallExpiry)
        return flags
    }

    /// Journals a message that does not survive a restart, so that it can leave memory. Returns its new entry, or the
    /// same entry if the message must stay in memory. Nil if this must be tried again later.
    func spill(_ entry: QueueEntry, of queue: Queue) -> QueueEntry? {
        // Spilling only frees memory, and must not fill the disk.
        guard !node.alarms.isDiskShort else { return nil }
        let shape = shape(of: entry.record)
        if shape.isChunked {
            return spillChunks(of: entry, shape)
        }
        // A record has one location, so each queue needs its own, unshared copy of the message to write. A message in
        // many queues stays in memory: its copies would take far more of the disk than they free.
        guard memory.references(to: entry.record) <= Limits.spilledCopies else { return entry }
        guard let unsharedEntry = defragmentation.unshared(entry) else { return nil }
        let name = MessageName(queue: queue.id, sequence: entry.sequence)
        journal(unsharedEntry.record, as: .transient, name, wallExpiry: wallExpiry(entry.expiry))
        return unsharedEntry.spilled(to: journal.location)
    }

    /// Journals the chunks of a large body. Returns the message's new entry; nil if this must be continued later.
    private func spillChunks(of entry: QueueEntry, _ shape: MessageRecord.Shape) -> QueueEntry? {
        guard bodies.journalChunks(of: entry.record, shape, pendingBytes: Limits.rewritingPendingBytes) else {
            return nil
        }
        // Only the chunks are evicted. The record stays in memory because it holds their locations. Set the
        // record's location to that of the latest journal write, so that eviction can tell when the chunks are on
        // disk.
        MessageRecord.setLocation(journal.location, of: memory.bytes(of: entry.record))
        var spilledEntry = entry
        spilledEntry.flags |= QueueEntry.chunked
        return spilledEntry
    }

    /// Journals a message for one queue, outside any commit.
    private func journal(_ record: RecordPosition, as kind: RecordKind, _ name: MessageName, wallExpiry: UInt64) {
        let bytes = memory.bytes(of: record)
        let shape = MessageRecord.shape(of: bytes)
        let count = shape.journaledBytes
        var writer = append(kind, byteCount: PublishRecord.headerBytes + MessageName.byteCount + count)
        PublishRecord.writeHeader(to: &writer, wallExpiry: wallExpiry, names: 1, messageBytes: count)
        name.write(to: &writer)
        writer.write(from: bytes + MessageRecord.memoryBytes, count: count)
        MessageRecord.setLocation(journal.location, of: bytes)
        keep(bodyBytes: shape.isChunked ? 0 : shape.bodyBytes, in: journal.segment)
    }

    /// Copies a message's record to the journal's end, for some of its queues; returns the new location.
    func journal(
        copyOf publish: PublishRecord, as kind: RecordKind, for names: [(name: MessageName, wallExpiry: UInt64)]
    ) -> JournalLocation {
        let nameBytes = names.count * (MessageName.byteCount + MemoryLayout<UInt64>.size)
        var writer = append(kind, byteCount: PublishRecord.headerBytes + nameBytes + publish.message.count)
        PublishRecord.writeHeader(
            to: &writer, wallExpiry: QueueEntry.never, names: names.count | PublishRecord.ownExpiries,
            messageBytes: publish.message.count)
        for (name, wallExpiry) in names {
            name.write(to: &writer)
            writer.write(wallExpiry)
        }
        writer.write(publish.message)
        return journal.location
    }

    /// Journals that these messages have left their queues for good, as part of a multi-step commit if one is given.
    func journal(ends names: [MessageName], commit: UInt64?) {
        var writer = append(
            .settle, or: .transactionSettle, ofCommit: commit, byteCount: names.count * MessageName.byteCount)
        for name in names { name.write(to: &writer) }
    }

    /// Journals that all ready messages of a durable queue have been purged. Does nothing on a node without a disk.
    func journalPurge(of classic: ClassicQueue) {
        let queue: Queue = classic.queue
        guard journal.keepsBytes, queue.isDurable else { return }
        let ranges = classic.readyRanges
        guard !ranges.isEmpty else { return }
        var writer = append(.settleRange, byteCount: ranges.count * RecordKind.rangeBytes)
        for range in ranges {
            writer.write(queue.id)
            writer.write(range.lowerBound)
            writer.write(range.upperBound)
        }
    }

    /// Journals that the earlier records of a queue's messages are obsolete.
    func journalNewBeginning(of queue: Queue) {
        append(.begunAnew, number: queue.id)
    }

    /// Adds a record of `kind`. If `commit` is given, adds a record of `kindInCommit` instead, which begins with that
    /// commit number.
    @inline(__always)
    private func append(
        _ kind: RecordKind, or kindInCommit: RecordKind, ofCommit commit: UInt64?, byteCount: Int
    ) -> ByteWriter {
        guard let commit else { return append(kind, byteCount: byteCount) }
        var writer = append(kindInCommit, byteCount: MemoryLayout<UInt64>.size + byteCount)
        writer.write(commit)
        return writer
    }

    // MARK: Clocks

    /// Converts an expiry from the node's clock to nanoseconds since 1970, so that it stays valid after a restart and
    /// on other nodes.
    @inline(__always)
    func wallExpiry(_ expiry: UInt64) -> UInt64 {
        expiry == QueueEntry.never ? expiry : expiry &+ node.configuration.clockOffset
    }

    /// Converts an expiry from nanoseconds since 1970 to the node's clock. A time before that clock began becomes 0.
    func expiry(ofWall expiry: UInt64) -> UInt64 {
        expiry == QueueEntry.never ? expiry : expiry - min(expiry, node.configuration.clockOffset)
    }
}
