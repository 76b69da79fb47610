internal import AMQP
public import Journal
internal import Raft

/// A summary of what a node has restored from its journal.
public struct RecoverySummary: Hashable, Sendable {
    /// Durable queues.
    public var queues = 0
    /// Messages that are back in their queues.
    public var messages = 0
    /// Messages whose queues do not exist any more.
    public var discarded = 0
    /// Records that are not damaged but cannot be understood, and messages of which a part is missing.
    public var unreadable = 0
    /// Damaged parts of the journal that were left out.
    public var damage: [JournalDamage] = []
    /// Nodes that have lost a part of the cluster's metadata, and get all of it from the others as new members.
    public var lostMetadata = 0

    /// The sum of several nodes' summaries.
    public static func sum(_ parts: [RecoverySummary]) -> RecoverySummary {
        var sum = RecoverySummary()
        for part in parts {
            sum.queues += part.queues
            sum.messages += part.messages
            sum.discarded += part.discarded
            sum.unreadable += part.unreadable
            sum.damage += part.damage
            sum.lostMetadata += part.lostMetadata
        }
        return sum
    }
}

/// State while the journal is read.
private struct Reading {
    /// A record of a commit that took several slices.
    struct Uncommitted {
        var kind: RecordKind
        var bytes: [UInt8]
        var location: JournalLocation
    }

    var messages: [UInt64: RecoveredMessages] = [:]
    /// Records of such commits, by the transaction's number, until the `committed` record comes.
    var uncommitted: [UInt64: [Uncommitted]] = [:]
    /// Chunks that no message has named yet, by the body's id and the chunk's index.
    var chunks: [UInt64: [UInt64: (location: JournalLocation, byteCount: Int)]] = [:]
    /// All messages with a body in chunks. They keep their chunks until the whole journal has been read, even if they have
    /// ended: a compaction may have written a message again for one of its queues, after it had ended in all others.
    var chunked: [RecordPosition] = []
    /// Stored records of Raft groups.
    var groups = StoredGroups()
    /// Changes of the topology that cannot be read.
    var unreadableChanges = 0
    var summary = RecoverySummary()

    mutating func messages(of queue: UInt64) -> RecoveredMessages {
        if let known = messages[queue] { return known }
        let fresh = RecoveredMessages()
        messages[queue] = fresh
        return fresh
    }
}

extension Node {
    /// Restores the node from its journal: `read` passes on every record in order and returns where the journal ends.
    /// To be called once, before the first connection. Throws the errors of `read`. Also throws if a quorum queue's log
    /// is incomplete, or if a declaration cannot be read; with `salvages` the node goes on without the declaration and
    /// its messages.
    public func recover(
        salvages: Bool = false, _ read: ((JournalRecord) -> Void) throws(StorageError) -> RecoveredJournal
    ) throws(StorageError) -> RecoverySummary {
        var reading = Reading()
        storedGroups.isHeld = true
        let recovered = try read { take($0, &reading) }
        for record in reading.chunked { release(record) }
        guard reading.unreadableChanges == 0 || salvages else {
            throw StorageError(
                "\(reading.unreadableChanges) of the journal's declarations cannot be read: another version of Warren wrote "
                    + "them. Start that one, or start with --salvage to go on without them and their messages.")
        }
        journal = Journal(
            storage: configuration.storage, after: recovered, segmentLimit: configuration.segmentBytes)
        topologyFloor = recovered.segments.first?.segment ?? 0
        reading.summary.damage = recovered.damage
        storedGroups = reading.groups
        storedGroups.isHeld = true
        storedGroups.isSalvaged = !recovered.damage.isEmpty
        rollForward.restore(&reading.messages, in: self)
        if let cluster { try restart(cluster, &reading) } else { finish(&reading) }
        // Without this the node would start, and close every connection.
        if let storageFailure { throw storageFailure }
        // Segments without unsettled messages can be removed now. Damaged segments are removed once their readable
        // records have been copied, so that the next start finds no damage. A member of a cluster must first know which
        // messages it may keep.
        if recovered.damage.isEmpty {
            reclaim()
        } else {
            damagedThrough = recovered.segments.last?.segment
            if cluster == nil { compact(always: true) }
        }
        return reading.summary
    }

    private func take(_ record: JournalRecord, _ reading: inout Reading) {
        guard let kind = RecordKind(rawValue: record.kind) else {
            reading.summary.unreadable += 1
            return
        }
        switch kind {
        case .transactionPublish, .transactionSettle:
            guard let number = record.payload.number(at: 0) else { return reading.summary.unreadable += 1 }
            reading.uncommitted[number, default: []].append(
                Reading.Uncommitted(
                    kind: kind == .transactionPublish ? .publish : .settle, bytes: Array(record.payload.dropFirst(8)),
                    location: record.location))
        case .committed:
            guard let number = record.payload.number(at: 0) else { return reading.summary.unreadable += 1 }
            for record in reading.uncommitted.removeValue(forKey: number) ?? [] {
                record.bytes.withUnsafeBytes { take(record.kind, $0, record.location, &reading) }
            }
        default: take(kind, record.payload, record.location, &reading)
        }
    }

    private func take(
        _ kind: RecordKind, _ payload: UnsafeRawBufferPointer, _ location: JournalLocation, _ reading: inout Reading
    ) {
        let isReadable =
            switch kind {
            case .publish: takePublish(payload, location, &reading)
            case .settle: takeSettle(payload, &reading)
            case .settleRange: takeRanges(payload, &reading)
            case .topology: cluster == nil && takeTopology(payload, &reading)
            case .raftWrite: reading.groups.takeWrite(payload, in: location.segment)
            case .raftSnapshot: reading.groups.takeSnapshot(payload)
            case .chunk: takeChunk(payload, location, &reading)
            case .delivered: takeDelivered(payload, &reading)
            case .transient: true
            case .begunAnew: takeBeginning(payload, &reading)
            case .transactionPublish, .transactionSettle, .committed: false
            }
        if !isReadable { reading.summary.unreadable += 1 }
    }

    /// Restores a message without its body, which is read back when it is needed.
    private func takePublish(
        _ payload: UnsafeRawBufferPointer, _ location: JournalLocation, _ reading: inout Reading
    ) -> Bool {
        guard let publish = PublishRecord(payload) else { return false }
        let size = UInt32(clamping: publish.shape.bodyBytes)
        var record: RecordPosition?
        for index in 0..<publish.nameCount {
            let (name, isDelivered) = publish.name(index)
            let messages = reading.messages(of: name.queue)
            guard messages.expects(name.sequence) else { continue }
            let wallExpiry = publish.expiry(index)
            let expiry =
                wallExpiry == QueueEntry.never ? wallExpiry : wallExpiry - min(wallExpiry, configuration.clockOffset)
            // Journaled messages are persistent. The flag makes mirrors journal them too.
            let flags = QueueEntry.persistent | (isDelivered ? QueueEntry.redelivered : 0)
            let entry: QueueEntry
            if publish.shape.isChunked {
                if let record { segments.retain(record) }
                guard let kept = record ?? store(chunked: publish, at: location, &reading) else { return false }
                record = kept
                entry = QueueEntry(
                    sequence: name.sequence, record: kept, bodyBytes: size,
                    flags: flags | QueueEntry.flags(journaledIn: location.segment) | QueueEntry.chunked, expiry: expiry)
            } else {
                entry = QueueEntry(
                    sequence: name.sequence, cold: location, bodyBytes: size, flags: flags, expiry: expiry)
            }
            messages.add(entry)
            segmentUse.add(1, to: location.segment)
            keptBytes += Self.keptBytes(entry)
        }
        return true
    }

    /// Puts a message with a body in chunks into memory, without the chunks. Their records lie before the message's, or
    /// behind it after a compaction. Nil if the message names no body.
    private func store(
        chunked publish: PublishRecord, at location: JournalLocation, _ reading: inout Reading
    ) -> RecordPosition? {
        let (message, shape) = (publish.message, publish.shape)
        guard let id = message.number(at: message.count - 8), id != 0 else { return nil }
        let known = chunkedBodies[id]
        if let known, isCopy(publish, of: known) {
            segments.retain(known)
            return known
        }
        let record = segments.allocate(
            MessageRecord.byteCount(
                key: shape.keyBytes, header: shape.headerBytes, body: shape.bodyBytes, isChunked: true))
        let bytes = segments.bytes(of: record)
        MessageRecord.setLocation(location, of: bytes)
        MessageRecord.setPublish(0, by: 0, of: bytes)
        if let start = message.baseAddress {
            (bytes + MessageRecord.memoryBytes).copyMemory(from: start, byteCount: message.count)
        }
        for index in 0..<shape.chunkCount { MessageRecord.setChunk(index, to: MessageRecord.Chunk(), of: bytes, shape) }
        chunkedBodies[id] = record
        segments.retain(record)
        reading.chunked.append(record)
        // The message was dead-lettered: the old one, which had the body before, ends in the same batch.
        if let known { moveChunks(from: known, to: record) }
        for (index, chunk) in (reading.chunks.removeValue(forKey: id) ?? [:]).sorted(by: { $0.key < $1.key }) {
            _ = set(chunk.location, byteCount: chunk.byteCount, ofChunk: index, of: record)
        }
        return record
    }

    /// Whether a record is a copy of a message that is known.
    private func isCopy(_ publish: PublishRecord, of known: RecordPosition) -> Bool {
        let bytes = UnsafeRawPointer(segments.bytes(of: known))
        let count = MessageRecord.shape(of: bytes).journaledBytes
        return UnsafeRawBufferPointer(start: bytes + MessageRecord.memoryBytes, count: count)
            .elementsEqual(publish.message)
    }

    /// Notes where a chunk lies. A later copy, made by a compaction, replaces an earlier one.
    private func takeChunk(
        _ payload: UnsafeRawBufferPointer, _ location: JournalLocation, _ reading: inout Reading
    ) -> Bool {
        guard let id = payload.number(at: 0), let index = payload.number(at: 8), id >> 62 == 0 else {
            return false
        }
        lastBody = max(lastBody, id)
        guard let record = chunkedBodies[id] else {
            reading.chunks[id, default: [:]][index] = (location, payload.count - 16)
            return true
        }
        return set(location, byteCount: payload.count - 16, ofChunk: index, of: record)
    }

    private func set(
        _ location: JournalLocation, byteCount: Int, ofChunk index: UInt64, of record: RecordPosition
    ) -> Bool {
        let bytes = segments.bytes(of: record)
        let shape = MessageRecord.shape(of: bytes)
        guard index < UInt64(shape.chunkCount),
            byteCount == MessageRecord.chunkBytes(Int(index), of: shape.bodyBytes)
        else { return false }
        var chunk = MessageRecord.chunk(Int(index), of: bytes, shape)
        forgetChunk(chunk, byteCount: byteCount)
        segmentUse.add(1, to: location.segment)
        keptBytes += Self.keptBytes(byteCount)
        chunk.location = location
        MessageRecord.setChunk(Int(index), to: chunk, of: bytes, shape)
        return true
    }

    /// Whether every part of a message is there.
    private func isWhole(_ entry: QueueEntry) -> Bool {
        guard entry.isChunked else { return true }
        let bytes = segments.bytes(of: entry.record)
        let shape = MessageRecord.shape(of: bytes)
        return (0..<shape.chunkCount).allSatisfy { MessageRecord.chunk($0, of: bytes, shape).location != .none }
    }

    private func takeDelivered(_ payload: UnsafeRawBufferPointer, _ reading: inout Reading) -> Bool {
        guard payload.count % MessageName.byteCount == 0 else { return false }
        for place in stride(from: 0, to: payload.count, by: MessageName.byteCount) {
            guard let name = payload.name(at: place) else { return false }
            reading.messages(of: name.queue).delivered(upTo: name.sequence)
        }
        return true
    }

    private func takeSettle(_ payload: UnsafeRawBufferPointer, _ reading: inout Reading) -> Bool {
        guard payload.count % MessageName.byteCount == 0 else { return false }
        for place in stride(from: 0, to: payload.count, by: MessageName.byteCount) {
            guard let name = payload.name(at: place) else { return false }
            end(name, &reading)
        }
        return true
    }

    private func end(_ name: MessageName, _ reading: inout Reading) {
        if let entry = reading.messages(of: name.queue).end(name.sequence) { forget(entry) }
    }

    private func takeRanges(_ payload: UnsafeRawBufferPointer, _ reading: inout Reading) -> Bool {
        guard payload.count % 24 == 0 else { return false }
        for place in stride(from: 0, to: payload.count, by: 24) {
            guard let queue = payload.number(at: place), let first = payload.number(at: place + 8),
                let last = payload.number(at: place + 16), first <= last, last >> 62 == 0, queue >> 62 == 0
            else { return false }
            // Ends only messages that are known: the range's record was written after theirs.
            for entry in reading.messages(of: queue).end(first...last) { forget(entry) }
        }
        return true
    }

    private func takeBeginning(_ payload: UnsafeRawBufferPointer, _ reading: inout Reading) -> Bool {
        guard let queue = payload.number(at: 0), queue >> 62 == 0 else { return false }
        reading.messages.removeValue(forKey: queue)?.takeRemaining { forget($0) }
        return true
    }

    private func takeTopology(_ payload: UnsafeRawBufferPointer, _ reading: inout Reading) -> Bool {
        guard let (index, change) = try? TopologyRecord.decode(payload), index >> 62 == 0 else {
            reading.unreadableChanges += 1
            return false
        }
        #if PLANTED_FAULTS
            if plantedFault == .unreadableFirstIndex, index == 0 { reading.unreadableChanges += 1 }
        #endif
        let newest = topologyIndex
        _ = apply(change, index: index)
        topologyIndex = max(newest, index)
        return true
    }

    /// Puts the messages into their queues. Messages without a queue are discarded.
    private func finish(_ reading: inout Reading) {
        joinQuorumQueues()
        for (id, messages) in reading.messages.sorted(by: { $0.key < $1.key }) {
            // New queues must get higher ids than all in the journal.
            topologyIndex = max(topologyIndex, id)
            let (restored, discarded, unreadable) = restore(messages, to: queue(id: id))
            reading.summary.messages += restored
            reading.summary.discarded += discarded
            reading.summary.unreadable += unreadable
        }
        reading.summary.queues = queueList.count
        // The statistics must not count what was restored.
        counters = MessageCounters()
    }

    /// Puts a queue's messages from the journal into it, or discards them without a durable queue. Returns how many
    /// there were.
    func restore(
        _ messages: RecoveredMessages, to queue: ClassicQueue?
    ) -> (restored: Int, discarded: Int, unreadable: Int) {
        let queue = queue.flatMap { $0.isDurable ? $0 : nil }
        var (restored, discarded, unreadable) = (0, 0, 0)
        // The metadata is up to date here. If another node leads the queue, this one has a mirror's copy.
        let isCopy = queue?.isRemote == true
        messages.takeRemaining { entry in
            guard isWhole(entry) else {
                unreadable += 1
                return forget(entry)
            }
            guard let queue else {
                discarded += 1
                return forget(entry)
            }
            var entry = entry
            if entry.sequence <= messages.deliveredUpTo { entry.flags |= QueueEntry.redelivered }
            if isCopy { queue.restoreCopy(entry) } else { queue.restore(entry) }
            restored += 1
        }
        if let queue {
            queue.restored(lastSequence: messages.lastSequence, deliveredUpTo: messages.deliveredUpTo)
        }
        return (restored, discarded, unreadable)
    }

    /// A member of a cluster restores its messages when its metadata has caught up with the others'. Until then they
    /// wait and are not in the summary.
    private func restart(_ cluster: ClusterMember, _ reading: inout Reading) throws(StorageError) {
        cluster.recovered = reading.messages
        let stored = storedGroups.take(RaftRecord.metadata)
        do throws(GroupUnreadable) {
            // A vote may be in the damaged part. Without it the member could vote twice in a term (Raft figure 2).
            if storedGroups.isSalvaged { throw GroupUnreadable("a part of it may be gone") }
            storedGroups.isSalvaged = stored.areOthersLost
            try cluster.metadata.restart(stored)
        } catch {
            cluster.metadata.lose(areOthersLost: storedGroups.isSalvaged)
        }
        // The loss may also be from an earlier start, after which the others never replaced the member.
        if cluster.metadata.replica.isLost { reading.summary.lostMetadata = 1 }
        if storedGroups.isSalvaged {
            cluster.metadata.hasLostData = true
            cluster.metadata.catchUp()
        }
        reading.summary.queues = queueList.count
        counters = MessageCounters()
    }
}
