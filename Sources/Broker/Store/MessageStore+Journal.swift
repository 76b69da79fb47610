internal import Journal

/// Writes the records of messages. `RecordKind` describes their fields.
extension MessageStore {
    /// Journals a message that has just been put into some queues, in one record for all durable ones. With
    /// `hasOwnExpiries` the record says for each queue when the message expires there.
    @inline(__always)
    func journal(
        _ record: RecordPosition, in queues: [Queue], durable: Int, expiry: UInt64, hasOwnExpiries: Bool = false
    ) {
        let bytes = memory.bytes(of: record)
        let shape = MessageRecord.shape(of: bytes)
        // The chunks of a large body are written before the message, if they are not yet.
        if shape.isChunked { bodies.journalChunks(of: record, shape) }
        let count = shape.journaledBytes
        let nameBytes = MessageName.byteCount + (hasOwnExpiries ? 8 : 0)
        var target = append(
            .publish, or: .transactionPublish, ofCommit: currentCommit, byteCount: 16 + durable * nameBytes + count)
        writePublish(
            target, wallExpiry: wallExpiry(expiry),
            names: hasOwnExpiries ? durable | PublishRecord.ownExpiries : durable, messageBytes: count)
        target += 16
        for queue in queues where queue.isDurable {
            MessageName(queue: queue.id, sequence: queue.classic?.lastSequence ?? 0).write(target)
            if hasOwnExpiries {
                let own = wallExpiry(queue.expiry(of: expiry))
                target.storeBytes(of: own.littleEndian, toByteOffset: MessageName.byteCount, as: UInt64.self)
            }
            target += nameBytes
        }
        target.copyMemory(from: bytes + MessageRecord.memoryBytes, byteCount: count)
        MessageRecord.setLocation(journal.location, of: bytes)
        keep(durable, bodyBytes: shape.isChunked ? 0 : shape.bodyBytes, in: journal.segment)
    }

    /// Journals a message that a mirror has got from its leader; returns the flags for its entry.
    func journal(mirrored record: RecordPosition, as name: MessageName, wallExpiry: UInt64) -> UInt32 {
        let shape = shape(of: record)
        guard journal.keepsBytes else {
            pass(byteCount: shape.bodyBytes)
            return 0
        }
        let flags = QueueEntry.flags(journaledIn: openSegment()) | (shape.isChunked ? QueueEntry.chunked : 0)
        if shape.isChunked { bodies.journalChunks(of: record, shape) }
        journal(record, as: .publish, name, wallExpiry: wallExpiry)
        return flags
    }

    /// Journals a message that does not survive a restart, so that it can leave memory. Returns its new entry; nil if
    /// this must be tried again later.
    func spill(_ entry: QueueEntry, of queue: Queue) -> QueueEntry? {
        // What is written only to free memory must not fill the disk.
        guard !node.isDiskShort else { return nil }
        let shape = shape(of: entry.record)
        if shape.isChunked {
            guard bodies.journalChunks(of: entry.record, shape, pendingBytes: Limits.rewritingPendingBytes) else {
                return nil
            }
            // Only the chunks leave memory. The record stays, because it has their locations; its own tells when they
            // may leave.
            MessageRecord.setLocation(journal.location, of: memory.bytes(of: entry.record))
            var spilled = entry
            spilled.flags |= QueueEntry.chunked
            return spilled
        }
        // A record has one location, so a message in several queues is written for each of them. A message in many queues
        // stays in memory: its copies would take far more of the disk than they free.
        guard memory.references(to: entry.record) <= Limits.spilledCopies else { return entry }
        guard let own = packing.unshared(entry) else { return nil }
        let name = MessageName(queue: queue.id, sequence: entry.sequence)
        journal(own.record, as: .transient, name, wallExpiry: wallExpiry(entry.expiry))
        return own.spilled(to: journal.location)
    }

    /// Journals a message for one queue, outside any commit.
    private func journal(_ record: RecordPosition, as kind: RecordKind, _ name: MessageName, wallExpiry: UInt64) {
        let bytes = memory.bytes(of: record)
        let shape = MessageRecord.shape(of: bytes)
        let count = shape.journaledBytes
        let target = append(kind, byteCount: 16 + MessageName.byteCount + count)
        writePublish(target, wallExpiry: wallExpiry, names: 1, messageBytes: count)
        name.write(target + 16)
        (target + 16 + MessageName.byteCount).copyMemory(from: bytes + MessageRecord.memoryBytes, byteCount: count)
        MessageRecord.setLocation(journal.location, of: bytes)
        keep(bodyBytes: shape.isChunked ? 0 : shape.bodyBytes, in: journal.segment)
    }

    /// Copies a message's record to the journal's end, for some of its queues; returns the new location.
    func journal(
        copyOf publish: PublishRecord, as kind: RecordKind, for names: [(name: MessageName, wallExpiry: UInt64)]
    ) -> JournalLocation {
        var target = append(kind, byteCount: 16 + names.count * (MessageName.byteCount + 8) + publish.message.count)
        writePublish(
            target, wallExpiry: QueueEntry.never, names: names.count | PublishRecord.ownExpiries,
            messageBytes: publish.message.count)
        target += 16
        for (name, wallExpiry) in names {
            name.write(target)
            target.storeBytes(of: wallExpiry.littleEndian, toByteOffset: MessageName.byteCount, as: UInt64.self)
            target += MessageName.byteCount + 8
        }
        if let start = publish.message.baseAddress { target.copyMemory(from: start, byteCount: publish.message.count) }
        return journal.location
    }

    /// Journals that messages have ended.
    func journal(ends names: [MessageName], commit: UInt64?) {
        var target = append(
            .settle, or: .transactionSettle, ofCommit: commit, byteCount: names.count * MessageName.byteCount)
        for name in names {
            name.write(target)
            target += MessageName.byteCount
        }
    }

    /// Journals that all ready messages of a queue have ended.
    func journalPurge(of classic: ClassicQueue) {
        let queue: Queue = classic.queue
        guard journal.keepsBytes, queue.isDurable else { return }
        let ranges = classic.readyRanges
        guard !ranges.isEmpty else { return }
        var target = append(.settleRange, byteCount: ranges.count * 24)
        for range in ranges {
            target.storeBytes(of: queue.id.littleEndian, as: UInt64.self)
            target.storeBytes(of: range.lowerBound.littleEndian, toByteOffset: 8, as: UInt64.self)
            target.storeBytes(of: range.upperBound.littleEndian, toByteOffset: 16, as: UInt64.self)
            target += 24
        }
    }

    /// Journals that the earlier records of a queue's messages do not count any more.
    func journalNewBeginning(of queue: Queue) {
        append(.begunAnew, byteCount: 8).storeBytes(of: queue.id.littleEndian, as: UInt64.self)
    }

    /// Adds a record of `kind`. In a commit of several slices it is of `kindInCommit`, and begins with the commit's number.
    @inline(__always)
    private func append(
        _ kind: RecordKind, or kindInCommit: RecordKind, ofCommit commit: UInt64?, byteCount: Int
    ) -> UnsafeMutableRawPointer {
        guard let commit else { return append(kind, byteCount: byteCount) }
        let target = append(kindInCommit, byteCount: 8 + byteCount)
        target.storeBytes(of: commit.littleEndian, as: UInt64.self)
        return target + 8
    }

    /// Writes the first 16 bytes of a `RecordKind.publish`.
    @inline(__always)
    func writePublish(_ target: UnsafeMutableRawPointer, wallExpiry: UInt64, names: Int, messageBytes: Int) {
        target.storeBytes(of: wallExpiry.littleEndian, as: UInt64.self)
        target.storeBytes(of: UInt32(truncatingIfNeeded: names).littleEndian, toByteOffset: 8, as: UInt32.self)
        target.storeBytes(of: UInt32(truncatingIfNeeded: messageBytes).littleEndian, toByteOffset: 12, as: UInt32.self)
    }

    // MARK: Clocks

    /// An expiry on the node's clock as nanoseconds since 1970, which mean the same after a restart and on other nodes.
    @inline(__always)
    func wallExpiry(_ expiry: UInt64) -> UInt64 {
        expiry == QueueEntry.never ? expiry : expiry &+ node.configuration.clockOffset
    }

    /// The reverse of `wallExpiry`.
    func expiry(ofWall expiry: UInt64) -> UInt64 {
        expiry == QueueEntry.never ? expiry : expiry - min(expiry, node.configuration.clockOffset)
    }
}
