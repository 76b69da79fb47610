internal import WarrenAMQP
internal import WarrenBasics
package import WarrenJournal
internal import WarrenRaft

extension Node {
    /// Restores the node from its journal: `read` passes on every record in order and returns where the journal ends.
    /// Call it once, before the first connection.
    /// - Throws: The errors of `read`. Also if a quorum queue's log is incomplete, or if a declaration cannot be read;
    ///   with `salvages` the node goes on without the declaration and its messages.
    package func recover(
        salvages: Bool = false, _ read: ((JournalRecord) -> Void) throws(StorageError) -> RecoveredJournal
    ) throws(StorageError) -> RecoverySummary {
        try Recovery(self).run(salvages: salvages, read)
    }
}

/// Recovers a node at startup. It reads the journal, and puts the messages that have not ended back into their queues.
private final class Recovery {
    /// A record of a multi-step commit, kept aside until the commit is known to be complete.
    private struct Uncommitted {
        var kind: RecordKind
        var bytes: [UInt8]
        var location: JournalLocation
    }

    private let node: Node
    private let store: MessageStore
    /// The recovered messages, by queue id.
    private var messages: [UInt64: RecoveredMessages] = [:]
    /// Records of commits that took several steps, by the transaction's number, until the `committed` record comes.
    private var uncommitted: [UInt64: [Uncommitted]] = [:]
    /// Chunks whose message has not been read yet, by the body's id and the chunk's index.
    private var chunks: [UInt64: [UInt64: (location: JournalLocation, byteCount: Int)]] = [:]
    /// All messages with a body in chunks. They keep their chunks until the whole journal has been read, even if they
    /// have ended: a compaction may have written a message again for one of its queues, after it had ended in all
    /// others.
    private var chunked: [RecordPosition] = []
    private var groups = StoredGroups()
    /// The contents of the last `stopped` record: for each queue, the last message delivered before a clean shutdown.
    private var cleanStopMarks: [MessageName] = []
    /// The number of topology changes that could not be decoded.
    private var unreadableChanges = 0
    private var summary = RecoverySummary()

    init(_ node: Node) {
        self.node = node
        store = node.store
    }

    /// Replays all records, continues the journal after them, and then restores the Raft groups, outboxes and queues.
    /// See `Node.recover` for the parameters and errors.
    func run(
        salvages: Bool, _ read: ((JournalRecord) -> Void) throws(StorageError) -> RecoveredJournal
    ) throws(StorageError) -> RecoverySummary {
        // Quorum queues that the replay declares must not join their Raft groups before all records have been read.
        node.storedGroups.isHeld = true
        let journal = try read(apply)
        // Drop the extra references that kept large bodies alive while the journal was being read.
        for record in chunked { store.release(record) }
        guard unreadableChanges == 0 || salvages else {
            throw StorageError(
                "\(unreadableChanges) of the journal's declarations cannot be read: another version of Warren wrote "
                    + "them. Start that one, or start with --salvage to go on without them and their messages.")
        }
        store.resume(after: journal)
        applyCleanStop(of: journal)
        store.topology.recovered(from: journal.segments.first?.segment ?? 0)
        summary.damage = journal.damage
        handOverRaftGroups(of: journal)
        node.rollForward.restore(&messages, in: node)
        if let cluster = node.cluster { restart(cluster) } else { restoreQueues() }
        // Fail the start if the store has already failed. Otherwise the node would start and then close every
        // connection.
        if let failure = store.failure { throw failure }
        if !journal.damage.isEmpty { store.space.foundDamage(through: journal.segments.last?.segment) }
        // Damage triggers a compaction. A cluster member postpones it until it knows which messages it may keep.
        let mustPostpone = node.cluster != nil && !journal.damage.isEmpty
        if !mustPostpone { store.space.reclaimAfterStart() }
        return summary
    }

    /// Gives the node the records of its Raft groups, which stay on hold until the node joins the groups.
    private func handOverRaftGroups(of journal: RecoveredJournal) {
        groups.isHeld = true
        groups.isSalvaged = !journal.damage.isEmpty
        node.storedGroups = groups
    }

    /// If the last shutdown was clean, journals this start, which cancels the record of that shutdown. Takes from that
    /// record how far each queue had delivered.
    private func applyCleanStop(of journal: RecoveredJournal) {
        if !cleanStopMarks.isEmpty { store.journalStart() }
        // Trust the record of a clean shutdown only if the journal is undamaged, because a later record that cancelled
        // it may have been lost.
        guard journal.damage.isEmpty else { return }
        for mark in cleanStopMarks { messages[mark.queue]?.deliveredUpTo = mark.sequence }
    }

    // MARK: Records

    private func messages(of queue: UInt64) -> RecoveredMessages {
        if let queueMessages = messages[queue] { return queueMessages }
        let newMessages = RecoveredMessages()
        messages[queue] = newMessages
        return newMessages
    }

    /// Replays one journal record. The records of a multi-step commit are set aside until its `committed` record
    /// follows.
    private func apply(_ record: JournalRecord) {
        guard let kind = RecordKind(rawValue: record.kind) else {
            summary.unreadable += 1
            return
        }
        switch kind {
        case .transactionPublish, .transactionSettle:
            guard let transaction = record.payload.firstNumber else { return summary.unreadable += 1 }
            let payloadAfterNumber = record.payload.dropFirst(MemoryLayout<UInt64>.size)
            uncommitted[transaction, default: []].append(
                Uncommitted(
                    kind: kind == .transactionPublish ? .publish : .settle, bytes: Array(payloadAfterNumber),
                    location: record.location))
        case .committed:
            guard let transaction = record.payload.firstNumber else { return summary.unreadable += 1 }
            for step in uncommitted.removeValue(forKey: transaction) ?? [] {
                step.bytes.withUnsafeBytes { apply(step.kind, $0, step.location) }
            }
        default: apply(kind, record.payload, record.location)
        }
    }

    /// Replays a record that does not wait for a commit. Each `apply…` function returns false if its payload is
    /// malformed, and the record is then counted as unreadable.
    private func apply(
        _ kind: RecordKind, _ payload: UnsafeRawBufferPointer, _ location: JournalLocation
    ) {
        let isReadable =
            switch kind {
            case .publish: applyPublish(payload, location)
            case .settle: applySettle(payload)
            case .settleRange: applySettleRange(payload)
            // Only a single node writes these. A cluster keeps its topology in a Raft group.
            case .topology: node.cluster == nil && applyTopology(payload)
            case .raftWrite: groups.applyWrite(payload, in: location.segment)
            case .raftSnapshot: groups.applySnapshot(payload)
            case .chunk: applyChunk(payload, location)
            case .stopped: applyStop(payload)
            // These are valid, but a restart ignores them.
            case .transient, .delivered: true
            case .begunAnew: applyBegunAnew(payload)
            // The caller handles the records of multi-step commits, so they never get here.
            case .transactionPublish, .transactionSettle, .committed: false
            }
        if !isReadable { summary.unreadable += 1 }
    }

    /// Restores a message in each of its queues, without its body, which is read from disk when it is needed. A small
    /// message becomes a cold entry. A chunked one gets a record in memory that its queues share. Returns false if the
    /// record is malformed.
    private func applyPublish(
        _ payload: UnsafeRawBufferPointer, _ location: JournalLocation
    ) -> Bool {
        guard let publish = PublishRecord(payload) else { return false }
        let size = UInt32(clamping: publish.shape.bodyBytes)
        var record: RecordPosition?
        for index in 0..<publish.nameCount {
            let name = publish.name(index)
            let messages = self.messages(of: name.queue)
            // Skip a queue that already has the message, or in which it has ended.
            guard messages.expects(name.sequence) else { continue }
            let expiry = store.expiry(ofWall: publish.expiry(index))
            // Journaled messages are persistent. The flag makes mirrors journal them too.
            let flags = QueueEntry.persistent
            let entry: QueueEntry
            if publish.shape.isChunked {
                // The first queue allocates the record, and each further queue adds a reference to it.
                if let record { store.memory.retain(record) }
                guard let sharedRecord = record ?? allocate(chunked: publish, at: location) else { return false }
                record = sharedRecord
                entry = QueueEntry(
                    sequence: name.sequence, record: sharedRecord, bodyBytes: size,
                    flags: flags | QueueEntry.flags(journaledIn: location.segment) | QueueEntry.chunked, expiry: expiry)
            } else {
                entry = QueueEntry(
                    sequence: name.sequence, cold: location, bodyBytes: size, flags: flags, expiry: expiry)
            }
            messages.add(entry)
            store.keep(bodyBytes: entry.journaledBodyBytes, in: location.segment)
        }
        return true
    }

    /// Puts a message with a body in chunks into memory, without the chunks. The chunks' records come before the
    /// message's record, or after it if they were compacted. Nil if the message names no body.
    private func allocate(
        chunked publish: PublishRecord, at location: JournalLocation
    ) -> RecordPosition? {
        let noBodyID: UInt64 = 0
        guard let id = publish.bodyID, id != noBodyID else { return nil }
        let existingRecord = store.bodies[id]
        // Compaction may have journaled the same message a second time.
        if let existingRecord, isCopy(publish, of: existingRecord) {
            store.memory.retain(existingRecord)
            return existingRecord
        }
        let record = copyWithoutChunks(publish, at: location)
        store.bodies[id] = record
        // `chunked` holds a reference of its own until the whole journal has been read.
        store.memory.retain(record)
        chunked.append(record)
        // A different message already has this body, so this one is its dead letter and takes over the chunks. The
        // original ends in the same batch.
        if let existingRecord { store.bodies.moveChunks(from: existingRecord, to: record) }
        // Attach the chunks whose records came before the message's.
        for (index, chunk) in (chunks.removeValue(forKey: id) ?? [:]).sorted(by: { $0.key < $1.key }) {
            _ = setChunkLocation(chunk.location, byteCount: chunk.byteCount, ofChunk: index, of: record)
        }
        return record
    }

    /// Copies a journaled message into a new record whose chunks are all still missing.
    private func copyWithoutChunks(_ publish: PublishRecord, at location: JournalLocation) -> RecordPosition {
        let message = publish.message
        let shape = publish.shape
        let record = store.memory.allocate(
            MessageRecord.byteCount(
                key: shape.keyBytes, header: shape.headerBytes, body: shape.bodyBytes, isChunked: true))
        let bytes = store.memory.bytes(of: record)
        MessageRecord.setLocation(location, of: bytes)
        // No publisher waits for the confirm of a recovered message.
        MessageRecord.setPublish(0, by: 0, of: bytes)
        // The journaled bytes go after the fields that exist only in memory.
        if let start = message.baseAddress {
            (bytes + MessageRecord.memoryBytes).copyMemory(from: start, byteCount: message.count)
        }
        for index in 0..<shape.chunkCount { MessageRecord.setChunk(index, to: MessageRecord.Chunk(), of: bytes, shape) }
        return record
    }

    /// Whether a journal record has the same bytes as the message at `record`, which is already in memory.
    private func isCopy(_ publish: PublishRecord, of record: RecordPosition) -> Bool {
        let bytes = UnsafeRawPointer(store.memory.bytes(of: record))
        let count = MessageRecord.shape(of: bytes).journaledBytes
        return UnsafeRawBufferPointer(start: bytes + MessageRecord.memoryBytes, count: count)
            .elementsEqual(publish.message)
    }

    /// Notes a chunk's location in its message, or in `chunks` if the message has not been read yet. A later copy, made
    /// by a compaction, replaces an earlier one. Returns false if the record is malformed.
    private func applyChunk(
        _ payload: UnsafeRawBufferPointer, _ location: JournalLocation
    ) -> Bool {
        guard let chunk = ChunkRecord(payload), chunk.body.isPlausibleID else { return false }
        store.bodies.reserve(chunk.body)
        guard let record = store.bodies[chunk.body] else {
            chunks[chunk.body, default: [:]][chunk.index] = (location, chunk.bytes.count)
            return true
        }
        return setChunkLocation(location, byteCount: chunk.bytes.count, ofChunk: chunk.index, of: record)
    }

    /// Points a message's chunk to a journal location, which is counted as needed instead of any earlier one. Returns
    /// false if the index or the size does not fit the message's body.
    private func setChunkLocation(
        _ location: JournalLocation, byteCount: Int, ofChunk index: UInt64, of record: RecordPosition
    ) -> Bool {
        let bytes = store.memory.bytes(of: record)
        let shape = MessageRecord.shape(of: bytes)
        guard index < UInt64(shape.chunkCount),
            byteCount == MessageRecord.chunkBytes(Int(index), of: shape.bodyBytes)
        else { return false }
        var chunk = MessageRecord.chunk(Int(index), of: bytes, shape)
        store.bodies.forgetChunk(chunk, byteCount: byteCount)
        store.keep(bodyBytes: byteCount, in: location.segment)
        chunk.location = location
        MessageRecord.setChunk(Int(index), to: chunk, of: bytes, shape)
        return true
    }

    /// Reads a `stopped` record, which replaces any earlier one. Returns false if it is malformed.
    private func applyStop(_ payload: UnsafeRawBufferPointer) -> Bool {
        cleanStopMarks = stride(from: 0, to: payload.count, by: MessageName.byteCount).compactMap {
            var reader = ByteReader(payload, at: $0)
            return MessageName(from: &reader)
        }
        return cleanStopMarks.count * MessageName.byteCount == payload.count
    }

    /// Ends the messages that a `settle` record lists. Returns false if it is malformed.
    private func applySettle(_ payload: UnsafeRawBufferPointer) -> Bool {
        guard payload.count % MessageName.byteCount == 0 else { return false }
        var reader = ByteReader(payload)
        while reader.remaining > 0 {
            guard let name = MessageName(from: &reader) else { return false }
            end(name)
        }
        return true
    }

    private func end(_ name: MessageName) {
        if let entry = messages(of: name.queue).end(name.sequence) { store.forget(entry) }
    }

    /// Ends the purged messages in the ranges of a `settleRange` record. Returns false if it is malformed.
    private func applySettleRange(_ payload: UnsafeRawBufferPointer) -> Bool {
        guard payload.count % RecordKind.rangeBytes == 0 else { return false }
        var reader = ByteReader(payload)
        while reader.remaining > 0 {
            guard let queue = reader.uint64(), let first = reader.uint64(), let last = reader.uint64(), first <= last,
                last.isPlausibleID, queue.isPlausibleID
            else { return false }
            for entry in messages(of: queue).end(first...last) { store.forget(entry) }
        }
        return true
    }

    /// Discards everything recovered so far for the queue that a `begunAnew` record names. Returns false if the record
    /// is malformed.
    private func applyBegunAnew(_ payload: UnsafeRawBufferPointer) -> Bool {
        guard let queue = payload.firstNumber, queue.isPlausibleID else { return false }
        messages.removeValue(forKey: queue)?.removeRemaining { store.forget($0) }
        return true
    }

    /// Replays a change of a single node's topology. Returns false if it cannot be decoded.
    private func applyTopology(_ payload: UnsafeRawBufferPointer) -> Bool {
        guard let (index, change) = try? TopologyRecord.decode(payload), index.isPlausibleID else {
            unreadableChanges += 1
            return false
        }
        #if PLANTED_FAULTS
            // This deliberate fault treats a valid record with index 0 as unreadable.
            if node.plantedFault == .unreadableFirstIndex, index == 0 { unreadableChanges += 1 }
        #endif
        // `apply` sets the topology's index to that of the record. A rewrite journals queues under their original,
        // lower indices, so put the highest index back afterwards.
        let highestIndex = node.topology.index
        _ = node.apply(change, index: index)
        node.topology.move(to: max(highestIndex, index))
        return true
    }

    // MARK: After the last record

    /// Completes the recovery of a single node: applies the policies, starts the quorum queues, and puts the messages
    /// into their queues. Messages without a queue are discarded.
    private func restoreQueues() {
        node.policyRollout.finish(in: node)
        node.joinQuorumQueues()
        for (id, messages) in messages.sorted(by: { $0.key < $1.key }) {
            // New queues must get higher ids than all in the journal.
            node.topology.move(to: max(node.topology.index, id))
            let (restored, discarded, unreadable) = store.restore(messages, to: node.queue(id: id))
            summary.messages += restored
            summary.discarded += discarded
            summary.unreadable += unreadable
        }
        summary.queues = node.topology.queues.count
        node.statistics.forgetRecovery()
    }

    /// Restarts the metadata group of a cluster member. The recovered messages are put into their queues only when the
    /// metadata has caught up with the cluster, so the summary does not count them.
    private func restart(_ cluster: ClusterMember) {
        cluster.recovered = messages
        restartOrLoseMetadata(of: cluster)
        // The metadata may also have been lost at an earlier start, if the other nodes have not replaced this member
        // since.
        if cluster.metadata.replica.isLost { summary.lostMetadata = 1 }
        if node.storedGroups.isSalvaged {
            // Announce this start again, now telling the other nodes that this one has lost data.
            cluster.metadata.hasLostData = true
            cluster.metadata.catchUp()
        }
        summary.queues = node.topology.queues.count
        node.statistics.forgetRecovery()
    }

    /// Restarts the metadata group from its records, or marks its member as lost if they cannot be trusted.
    private func restartOrLoseMetadata(of cluster: ClusterMember) {
        let stored = node.storedGroups.remove(RaftRecord.metadata)
        do throws(GroupUnreadable) {
            // Treat the metadata as lost if the journal is damaged. The damaged part may hold a vote, and without it
            // the member could vote twice in a term (Raft figure 2).
            if node.storedGroups.isSalvaged { throw GroupUnreadable("a part of it may be gone") }
            // The journal is intact now, but an earlier start may have found damage and ended before it marked this
            // node's members of the quorum queues as lost. Their records then still count as salvaged.
            node.storedGroups.isSalvaged = stored.areOthersLost
            try cluster.metadata.restart(stored)
        } catch {
            cluster.metadata.markLost(areOthersLost: node.storedGroups.isSalvaged)
        }
    }
}

extension MessageStore {
    /// Puts the recovered messages into their queue, or discards them if the queue is missing or not durable. Returns
    /// how many were restored, discarded and unreadable.
    func restore(
        _ messages: RecoveredMessages, to queue: Queue?
    ) -> (restored: Int, discarded: Int, unreadable: Int) {
        let isDurable = queue?.isDurable ?? false
        let stored = isDurable ? queue?.storedOrNew() : nil
        var restored = 0
        var discarded = 0
        var unreadable = 0
        // If another node leads the queue, the recovered messages are this node's copy as a mirror.
        let isCopy = queue?.isLocal == false
        messages.removeRemaining { entry in
            guard isWhole(entry) else {
                unreadable += 1
                return forget(entry)
            }
            guard let stored else {
                discarded += 1
                return forget(entry)
            }
            if isCopy { stored.restoreCopy(entry) } else { stored.restore(entry) }
            restored += 1
        }
        stored?.restored(lastArrival: messages.lastArrival, deliveredUpTo: messages.deliveredUpTo)
        return (restored, discarded, unreadable)
    }

    /// Whether all chunks of a message were found in the journal.
    private func isWhole(_ entry: QueueEntry) -> Bool {
        guard entry.isChunked else { return true }
        let bytes = memory.bytes(of: entry.record)
        let shape = MessageRecord.shape(of: bytes)
        return (0..<shape.chunkCount).allSatisfy { MessageRecord.chunk($0, of: bytes, shape).location != .none }
    }
}
