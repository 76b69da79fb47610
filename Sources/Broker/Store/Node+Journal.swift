internal import AMQP
internal import Journal

/// Journaling what must survive a restart: persistent messages in durable queues, their ends, the durable topology.
extension Node {
    // MARK: Messages

    /// Journals a new message of some queues, in one record for all durable ones. With `hasOwnExpiries` the record says
    /// for each queue when the message expires there.
    @inline(__always)
    func journal(
        _ record: RecordPosition, in routed: [ClassicQueue], durable: Int, expiry: UInt64, hasOwnExpiries: Bool = false
    ) {
        let bytes = segments.bytes(of: record)
        let shape = MessageRecord.shape(of: bytes)
        // The chunks of a large body are written before the message, if they are not yet.
        if shape.isChunked { journalChunks(of: record, shape) }
        let count = shape.journaledBytes
        let prefix = transactionNumber == nil ? 0 : 8
        let nameBytes = MessageName.byteCount + (hasOwnExpiries ? 8 : 0)
        var target = journal.append(
            kind: (transactionNumber == nil ? RecordKind.publish : .transactionPublish).rawValue,
            byteCount: prefix + 16 + durable * nameBytes + count)
        if let transactionNumber { target.storeBytes(of: transactionNumber.littleEndian, as: UInt64.self) }
        target += prefix
        writePublish(
            target, wallExpiry: wallExpiry(expiry),
            names: hasOwnExpiries ? durable | PublishRecord.ownExpiries : durable, messageBytes: count)
        target += 16
        for queue in routed where queue.isDurable {
            MessageName(queue: queue.id, sequence: queue.lastSequence).write(target)
            if hasOwnExpiries {
                let own = wallExpiry(queue.expiry(of: expiry))
                target.storeBytes(of: own.littleEndian, toByteOffset: MessageName.byteCount, as: UInt64.self)
            }
            target += nameBytes
        }
        target.copyMemory(from: bytes + MessageRecord.memoryBytes, byteCount: count)
        MessageRecord.setLocation(journal.location, of: bytes)
        segmentUse.add(durable, to: journal.segment)
        keptBytes += durable * Self.keptBytes(shape.isChunked ? 0 : shape.bodyBytes)
    }

    /// Journals a message that does not survive a restart, so that it can leave memory; nil if too much waits for the
    /// disk to write all of it.
    func spill(_ entry: QueueEntry, of queue: ClassicQueue) -> QueueEntry? {
        // What is written only to free memory must not fill the disk.
        guard !isDiskShort else { return nil }
        let bytes = segments.bytes(of: entry.record)
        let shape = MessageRecord.shape(of: bytes)
        if shape.isChunked {
            guard journalChunks(of: entry.record, shape, pendingBytes: Limits.rewritingPendingBytes) else { return nil }
            // Only the chunks leave memory. The record stays, because it has their locations; its own tells when they
            // may leave.
            MessageRecord.setLocation(journal.location, of: bytes)
            var spilled = entry
            spilled.flags |= QueueEntry.chunked
            return spilled
        }
        // A record has one location, so a message in several queues is written for each of them. A message in many queues
        // stays in memory: its copies would take far more of the disk than they free.
        guard segments.references(to: entry.record) <= Limits.spilledCopies else { return entry }
        guard let own = unshared(entry) else { return nil }
        let record = segments.bytes(of: own.record)
        let count = shape.journaledBytes
        let target = journal.append(
            kind: RecordKind.transient.rawValue, byteCount: 16 + MessageName.byteCount + count)
        writePublish(target, wallExpiry: wallExpiry(entry.expiry), names: 1, messageBytes: count)
        MessageName(queue: queue.id, sequence: entry.sequence).write(target + 16)
        (target + 16 + MessageName.byteCount).copyMemory(from: record + MessageRecord.memoryBytes, byteCount: count)
        MessageRecord.setLocation(journal.location, of: record)
        segmentUse.add(1, to: journal.segment)
        keptBytes += Self.keptBytes(own)
        return own.spilled(to: journal.location)
    }

    func writePublish(_ target: UnsafeMutableRawPointer, wallExpiry: UInt64, names: Int, messageBytes: Int) {
        target.storeBytes(of: wallExpiry.littleEndian, as: UInt64.self)
        target.storeBytes(of: UInt32(truncatingIfNeeded: names).littleEndian, toByteOffset: 8, as: UInt32.self)
        target.storeBytes(of: UInt32(truncatingIfNeeded: messageBytes).littleEndian, toByteOffset: 12, as: UInt32.self)
    }

    @inline(__always)
    func wallExpiry(_ expiry: UInt64) -> UInt64 {
        expiry == QueueEntry.never ? expiry : expiry &+ configuration.clockOffset
    }

    /// Removes an acknowledged message. If no other queue has it and it is not on disk yet, its publisher is confirmed
    /// at once: a crash loses nothing (RabbitMQ, "Publisher Confirms": "when it is delivered and acknowledged"). Within
    /// a commit the publisher waits for the disk, because a crash may undo the commit with all that it has published.
    @inline(__always)
    func acknowledge(_ entry: QueueEntry, of queue: ClassicQueue) {
        guard mayConfirmEarly else { return drop(entry, of: queue) }
        if !entry.isCold, segments.references(to: entry.record) == 1 { confirmEarly(segments.bytes(of: entry.record)) }
        end(entry, of: queue)
    }

    private var mayConfirmEarly: Bool {
        #if PLANTED_FAULTS
            if plantedFault == .confirmInCommit { return true }
        #endif
        return committing == nil
    }

    /// Removes a message from a queue for any other reason. Its publisher waits for the disk.
    @inline(__always)
    func drop(_ entry: QueueEntry, of queue: ClassicQueue) {
        if !entry.isCold { MessageRecord.setPublish(0, by: 0, of: segments.bytes(of: entry.record)) }
        end(entry, of: queue)
    }

    @inline(__always)
    private func end(_ entry: QueueEntry, of queue: ClassicQueue) {
        if let mirrors = queue.mirrors, !entry.isRelayed { mirrors.ended(entry) }
        if entry.isJournaled { noteEnd(entry, queue) }
        if !entry.isCold { release(entry.record) }
    }

    /// Removes a message whose end need not be journaled, or is already.
    @inline(__always)
    func forget(_ entry: QueueEntry) {
        if entry.isJournaled { noLongerKept(entry) }
        guard !entry.isCold else { return }
        MessageRecord.setPublish(0, by: 0, of: segments.bytes(of: entry.record))
        release(entry.record)
    }

    @inline(never)
    private func noteEnd(_ entry: QueueEntry, _ queue: ClassicQueue) {
        noLongerKept(entry)
        // A deleted queue's messages end with it.
        guard !queue.isDeleted, entry.survives else { return }
        let name = MessageName(queue: queue.id, sequence: entry.sequence)
        if transactionNumber == nil { ended.append(name) } else { transactionEnded.append(name) }
    }

    @inline(__always)
    func noLongerKept(_ entry: QueueEntry) {
        segmentUse.remove(from: entry.segment)
        keptBytes -= Self.keptBytes(entry)
    }

    /// About how many bytes a message takes in the journal.
    @inline(__always)
    static func keptBytes(_ bodyBytes: Int) -> Int { bodyBytes + 128 }

    /// The same for a message in a queue, without its chunks, which are counted separately.
    @inline(__always)
    static func keptBytes(_ entry: QueueEntry) -> Int {
        keptBytes(entry.isChunked ? 0 : Int(entry.bodyBytes))
    }

    /// Journals the ends of this tick's messages in one record.
    func journalEnds() {
        let posted = rollForward.deadLettersPosted
        if !posted.isEmpty {
            rollForward.deadLettersPosted = []
            for outbox in posted { outbox.postDeadLetters() }
        }
        guard !ended.isEmpty else { return }
        journalEnds(ended, .settle, transaction: nil)
        ended.removeAll(keepingCapacity: true)
    }

    private func journalEnds(_ names: [MessageName], _ kind: RecordKind, transaction: UInt64?) {
        let prefix = transaction == nil ? 0 : 8
        var target = journal.append(kind: kind.rawValue, byteCount: prefix + names.count * MessageName.byteCount)
        if let transaction { target.storeBytes(of: transaction.littleEndian, as: UInt64.self) }
        target += prefix
        for name in names {
            name.write(target)
            target += MessageName.byteCount
        }
    }

    /// Journals that all ready messages of a queue have ended.
    func journalPurge(of queue: ClassicQueue) {
        guard journal.keepsBytes, queue.isDurable else { return }
        let ranges = queue.readyRanges
        guard !ranges.isEmpty else { return }
        var target = journal.append(kind: RecordKind.settleRange.rawValue, byteCount: ranges.count * 24)
        for range in ranges {
            target.storeBytes(of: queue.id.littleEndian, as: UInt64.self)
            target.storeBytes(of: range.lowerBound.littleEndian, toByteOffset: 8, as: UInt64.self)
            target.storeBytes(of: range.upperBound.littleEndian, toByteOffset: 16, as: UInt64.self)
            target += 24
        }
    }

    // MARK: Deliveries

    /// Notes that a journaled message was delivered, so that it is marked as redelivered after a crash.
    @inline(__always)
    func noteDelivered(_ entry: QueueEntry, of queue: ClassicQueue) {
        if let mirrors = queue.mirrors { mirrors.delivered(upTo: entry.sequence) }
        guard entry.survives, entry.sequence > queue.deliveredUpTo else { return }
        queue.deliveredUpTo = entry.sequence
        if !queue.isDeliveryNoted {
            queue.isDeliveryNoted = true
            deliveredQueues.append(queue)
        }
    }

    /// Journals how far queues with unsettled deliveries have delivered, to mark those as redelivered after a crash.
    func journalDeliveries() {
        guard !deliveredQueues.isEmpty else { return }
        for queue in deliveredQueues {
            queue.isDeliveryNoted = false
            guard queue.unackedCount > 0 || !queue.returned.isEmpty, !queue.isDeleted else { continue }
            MessageName(queue: queue.id, sequence: queue.deliveredUpTo).write(
                journal.append(kind: RecordKind.delivered.rawValue, byteCount: MessageName.byteCount))
        }
        deliveredQueues.removeAll(keepingCapacity: true)
    }

    // MARK: Transactions

    /// Begins a slice of a commit. A commit of several ticks has a number: its records count only as a whole. A commit
    /// of one tick needs none, because the disk has all of its batch or nothing.
    func begin(_ commit: TransactionEnd, _ number: UInt64?) {
        transactionNumber = number
        committing = commit
    }

    /// Ends a slice of a commit.
    func pauseTransaction() {
        if let transactionNumber, !transactionEnded.isEmpty {
            journalEnds(transactionEnded, .transactionSettle, transaction: transactionNumber)
            transactionEnded.removeAll(keepingCapacity: true)
        }
        transactionNumber = nil
        committing = nil
    }

    /// Journals that a commit of several ticks is complete.
    func journalCommit(_ number: UInt64) {
        let target = journal.append(kind: RecordKind.committed.rawValue, byteCount: 8)
        target.storeBytes(of: number.littleEndian, as: UInt64.self)
    }

    // MARK: Topology

    /// Whether a change affects durable objects and must be journaled. Call it before the change is applied.
    func survives(_ change: TopologyChange) -> Bool {
        guard journal.keepsBytes else { return false }
        func host(_ name: String) -> VirtualHost? { virtualHosts[name] }
        func isDurable(_ binding: Binding, of exchange: String, in name: String) -> Bool {
            guard let host = host(name), host.exchanges[exchange]?.settings.isDurable == true else { return false }
            return self.isDurable(binding.destination, in: host)
        }
        switch change {
        case .declareVirtualHost(let name): return host(name) == nil
        case .deleteVirtualHost(let name): return host(name) != nil
        case .declareExchange(let name, let exchange, let settings):
            return settings.isDurable && host(name)?.exchanges[exchange] == nil
        case .deleteExchange(let name, let exchange, _):
            return host(name)?.exchanges[exchange]?.settings.isDurable == true
        case .declareQueue(let name, let queue, let settings):
            return settings.isDurable && settings.exclusiveOwner == nil && host(name)?.queues[queue] == nil
        case .deleteQueue(let name, let queue, _): return host(name)?.queues[queue]?.isDurable == true
        case .bind(let name, let exchange, let binding):
            return isDurable(binding, of: exchange, in: name) && host(name)?.exchanges[exchange]?.has(binding) == false
        case .unbind(let name, let exchange, let binding): return isDurable(binding, of: exchange, in: name)
        case .setPolicy(let name, let policy): return host(name).map { $0.policies[policy.name] != policy } ?? false
        case .clearPolicy(let name, let policy): return host(name)?.policies[policy] != nil
        }
    }

    func journal(_ change: TopologyChange, index: UInt64) {
        // The change may need or remove what is still to be written: write that first.
        rewriteTopology(atMost: .max)
        write(change, index: index)
    }

    /// Returns how many bytes the change takes.
    @discardableResult
    func write(_ change: TopologyChange, index: UInt64) -> Int {
        let bytes = TopologyRecord.encode(change, index: index)
        let target = journal.append(kind: RecordKind.topology.rawValue, byteCount: bytes.count)
        bytes.withUnsafeBytes { source in
            // A change has at least its index.
            if let start = source.baseAddress { target.copyMemory(from: start, byteCount: source.count) }
        }
        topologyWritten = journal.appended
        return bytes.count
    }

    /// Journals which durable exchanges were deleted, also those that lost their last binding: a replay might not
    /// delete them. Returns whether there were any.
    func journalCascade() -> Bool {
        var hasAny = false
        for host in virtualHosts.values where !host.gone.isEmpty {  // order-free: a change concerns one of them
            let gone = host.gone
            host.gone = []
            guard journal.keepsBytes else { continue }
            for name in gone where host.exchanges[name] == nil {
                journal(.deleteExchange(virtualHost: host.name, name: name, ifUnused: false), index: topologyIndex)
                hasAny = true
            }
        }
        return hasAny
    }
}
