internal import WarrenBasics

/// One item of a transaction in the log of a quorum queue.
///
///     0   transaction      8 bytes
///     8   lifetime         8 bytes    milliseconds until the message expires, all ones for never
///     16  flags            4 bytes    `OutboxFlags`
///     20  size             4 bytes    of the rest
///     24  the message, or for a settlement the `PreparedName` of the deliveries
///
/// A command contains whole transactions, in the order of their numbers. A node's transaction numbers always increase,
/// even across restarts. The queue remembers the last number of each node and skips transactions that come again.
struct QuorumOutboxItem {
    static let headerBytes = 24

    let transaction: UInt64
    let isPersistent: Bool
    let lifetime: UInt64?
    /// Whether the message is a dead letter. A full queue may refuse a dead letter, but not a client's committed
    /// message.
    let isDeadLetter: Bool
    /// How the deliveries kept for the transaction are settled; nil for a message.
    private(set) var settlement: QuorumSettlement?
    /// The offset and size of the message in the batch.
    private(set) var offset = 0
    private(set) var byteCount = 0

    /// The offset in the batch at which the next item begins.
    var end: Int { offset + byteCount }

    init(transaction: UInt64, isPersistent: Bool, lifetime: UInt64?, isDeadLetter: Bool = false) {
        self.isDeadLetter = isDeadLetter
        self.transaction = transaction
        self.isPersistent = isPersistent
        self.lifetime = lifetime
    }

    /// Reads the item that begins at `itemOffset` in a batch. Returns nil if it is malformed or extends past the offset
    /// `end`.
    init?(_ batch: UnsafeRawBufferPointer, at itemOffset: Int, before end: Int) {
        var reader = ByteReader(batch, at: itemOffset)
        guard end <= batch.count, let transaction = reader.uint64(), let lifetime = reader.uint64(),
            let flags = reader.uint32().flatMap(OutboxFlags.init), let size = reader.uint32()
        else { return nil }
        guard transaction > 0, transaction < QuorumBatch.numberLimit else { return nil }
        let isSettlement = flags.settlement != nil
        if isSettlement, size != PreparedName.byteCount { return nil }
        self.init(
            transaction: transaction, isPersistent: flags.isPersistent, lifetime: lifetime == .max ? nil : lifetime,
            isDeadLetter: flags.isDeadLetter)
        settlement = flags.settlement
        offset = itemOffset + Self.headerBytes
        byteCount = Int(size)
        guard end - offset >= byteCount else { return nil }
    }

    /// The item's payload: a message, or the `PreparedName` of a settlement.
    func message(_ batch: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: batch[offset..<end])
    }
}

extension QuorumBatch {
    /// Appends a `transactions` command. `body` adds its items, and their total size is filled in afterwards.
    mutating func transactions(_ body: (inout QuorumBatch) -> Void) {
        // The flag is always set. Only commands logged by earlier versions lack it; see `dropsOldest(for:)`.
        begin(.transactions, flags: Flags.keepsOldest)
        let start = bytes.count
        body(&self)
        let size = UInt32(truncatingIfNeeded: bytes.count - start)
        // The size field is the last four bytes of the command's header.
        patch(size, at: start - 4)
    }

    /// Adds an item that enqueues `message`, which is in the format of the journal.
    mutating func add(_ item: QuorumOutboxItem, _ message: UnsafeRawBufferPointer) {
        append(item.transaction)
        append(item.lifetime ?? .max)
        append(OutboxFlags(isPersistent: item.isPersistent, isDeadLetter: item.isDeadLetter).rawValue)
        append(UInt32(truncatingIfNeeded: message.count))
        append(message)
    }

    /// Adds an item that acks, requeues or discards the deliveries that were reserved under `name` by `prepare`.
    mutating func add(_ transaction: UInt64, settling name: PreparedName, _ how: QuorumSettlement) {
        append(transaction)
        append(UInt64.max)  // A settlement has no lifetime.
        append(OutboxFlags(settlement: how).rawValue)
        append(UInt32(PreparedName.byteCount))
        append(name.incarnation)
        append(name.number)
    }
}

extension QuorumCommand {
    /// Whether all items of a `transactions` command are well formed and in the order of their transactions. A message
    /// must have its body inline, not in chunks.
    func hasPlausibleItems(_ batch: UnsafeRawBufferPointer) -> Bool {
        var itemOffset = offset
        var previousTransaction: UInt64 = 0
        while itemOffset < end {
            guard let item = QuorumOutboxItem(batch, at: itemOffset, before: end),
                item.transaction >= previousTransaction
            else {
                return false
            }
            if item.settlement == nil {
                guard let shape = MessageRecord.shape(journaled: item.message(batch)), !shape.isChunked else {
                    return false
                }
            }
            previousTransaction = item.transaction
            itemOffset = item.end
        }
        return true
    }
}

extension QuorumMachine {
    /// Applies a `transactions` command: enqueues its messages and settles its prepared deliveries. Transactions that
    /// were applied before are skipped.
    ///
    /// A client's messages are committed already, so even a full queue that refuses publishes accepts them. Such a
    /// queue does refuse dead letters, because those could make it grow without limit. It accepts them while its
    /// limits are suspended, because no message may be dropped for a limit that may still change.
    mutating func enqueueTransactions(
        _ command: QuorumCommand, _ bytes: UnsafeRawBufferPointer, of origin: QuorumOrigin, slot: UInt32,
        effects: inout QuorumEffects
    ) {
        let lastAppliedTransaction = origin.lastTransaction
        var itemOffset = command.offset
        var addedCount = 0
        while itemOffset < command.end, let item = QuorumOutboxItem(bytes, at: itemOffset, before: command.end) {
            itemOffset = item.end
            guard item.transaction > lastAppliedTransaction else { continue }
            origin.lastTransaction = item.transaction
            if let how = item.settlement {
                if let name = PreparedName(item.message(bytes)) { commit(name, how, of: origin) }
                continue
            }
            let bodyBytes = MessageRecord.bodyBytes(journaled: item.message(bytes))
            if item.isDeadLetter, !limits.isSuspended {
                // Deliver to waiting consumers first, because that may make room for the dead letter.
                serve(effects: &effects)
                guard !refuses(bodyBytes: Int(bodyBytes)) else {
                    totals.refused &+= 1
                    continue
                }
            }
            appendMessage(of: item, bodyBytes: bodyBytes, slot: slot)
            addedCount += 1
        }
        // Earlier versions made room by dropping the oldest messages, even in a queue that refuses publishes. Do the
        // same for a command that they logged, so that replaying an old log produces the same queue.
        guard limits.rejectsPublishes, dropsOldest(for: command) else { return }
        serve(effects: &effects)
        dropOverLength(atMost: addedCount)
    }

    /// Puts an item's message at the end of the queue. The message's bytes stay in the batch at `slot` in `batches`.
    private mutating func appendMessage(of item: QuorumOutboxItem, bodyBytes: UInt32, slot: UInt32) {
        batches.retain(slot)
        ready.append(
            QuorumEntry(
                batch: slot, offset: UInt32(truncatingIfNeeded: item.offset),
                byteCount: UInt32(truncatingIfNeeded: item.byteCount), bodyBytes: bodyBytes,
                expiry: expiry(lifetime: item.lifetime), flags: item.isPersistent ? QuorumEntry.persistent : 0))
        readyBytes &+= Int(bodyBytes)
        messageBytes &+= item.byteCount
        totals.enqueued &+= 1
    }

    /// Whether the command was logged by an earlier version, in which even a queue that refuses publishes dropped its
    /// oldest messages to make room for a transaction.
    private func dropsOldest(for command: QuorumCommand) -> Bool {
        #if PLANTED_FAULTS
            if plantedFault == .dropForCommits { return true }
        #endif
        return command.flags & QuorumBatch.Flags.keepsOldest == 0
    }
}
