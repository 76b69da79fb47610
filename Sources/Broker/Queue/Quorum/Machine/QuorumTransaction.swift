/// One item of a transaction in the log of a quorum queue. Sizes in bytes: the number of the transaction 8, the
/// milliseconds until the message expires 8 (all ones: never), flags 4, the size of the message 4, the message. Flag 1
/// marks a persistent message, flag 4 a dead letter. With flag 2 a `PreparedName` takes the place of the message, and the
/// second byte of the flags says how the deliveries kept under that name are settled.
///
/// A command contains whole transactions, in the order of their numbers. These grow with every transaction of a node,
/// also after a restart. The queue remembers the last number of each node and skips transactions that come again.
struct QuorumLetter {
    static let headerBytes = 24
    fileprivate static let settles: UInt64 = 2
    fileprivate static let deadLetter: UInt64 = 4

    let transaction: UInt64
    let isPersistent: Bool
    let lifetime: UInt64?
    /// Whether a full queue may refuse the message.
    let isDeadLetter: Bool
    /// How the deliveries kept for the transaction are settled; nil for a message.
    private(set) var settlement: QuorumSettlement?
    /// The place and size of the message in the batch.
    private(set) var offset = 0
    private(set) var byteCount = 0

    /// The place after its last octet.
    var end: Int { offset + byteCount }

    init(transaction: UInt64, isPersistent: Bool, lifetime: UInt64?, isDeadLetter: Bool = false) {
        self.isDeadLetter = isDeadLetter
        self.transaction = transaction
        self.isPersistent = isPersistent
        self.lifetime = lifetime
    }

    /// Reads the item at a place in a batch, and nothing from `end` on; nil if it is malformed or incomplete.
    init?(_ batch: UnsafeRawBufferPointer, at place: Int, before end: Int) {
        guard end <= batch.count, end - place >= Self.headerBytes, let transaction = batch.number(at: place),
            let lifetime = batch.number(at: place + 8), let sizes = batch.number(at: place + 16), transaction > 0,
            transaction < QuorumBatch.numberLimit
        else { return nil }
        self.init(
            transaction: transaction, isPersistent: sizes & 1 != 0, lifetime: lifetime == .max ? nil : lifetime,
            isDeadLetter: sizes & Self.deadLetter != 0)
        offset = place + Self.headerBytes
        byteCount = Int(sizes >> 32)
        if sizes & Self.settles != 0 {
            settlement = QuorumSettlement(rawValue: UInt8(truncatingIfNeeded: sizes >> 8))
            guard settlement != nil, byteCount == PreparedName.byteCount else { return nil }
        }
        guard end - offset >= byteCount else { return nil }
    }

    func message(_ batch: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: batch[offset..<end])
    }
}

extension QuorumBatch {
    /// Appends transactions, whose messages `body` adds.
    mutating func transactions(_ body: (inout QuorumBatch) -> Void) {
        begin(.transactions, flags: Flags.keepsOldest)
        let start = bytes.count
        body(&self)
        let size = UInt32(truncatingIfNeeded: bytes.count - start)
        patch(size, at: start - 4)
    }

    /// Adds a message in the format of the journal.
    mutating func add(_ letter: QuorumLetter, _ message: UnsafeRawBufferPointer) {
        append(letter.transaction)
        append(letter.lifetime ?? .max)
        append(UInt32((letter.isPersistent ? 1 : 0) | (letter.isDeadLetter ? QuorumLetter.deadLetter : 0)))
        append(UInt32(truncatingIfNeeded: message.count))
        append(message)
    }

    /// Adds the commit of a transaction for which deliveries are kept.
    mutating func add(_ transaction: UInt64, settling name: PreparedName, _ how: QuorumSettlement) {
        append(transaction)
        append(UInt64.max)
        append(UInt32(QuorumLetter.settles) | UInt32(how.rawValue) << 8)
        append(UInt32(PreparedName.byteCount))
        append(name.incarnation)
        append(name.number)
    }
}

extension QuorumCommand {
    /// Whether all items are valid and their transactions in order.
    func hasPlausibleLetters(_ batch: UnsafeRawBufferPointer) -> Bool {
        var place = offset
        var last: UInt64 = 0
        while place < end {
            guard let letter = QuorumLetter(batch, at: place, before: end), letter.transaction >= last else {
                return false
            }
            if letter.settlement == nil {
                guard let shape = MessageRecord.shape(journaled: letter.message(batch)), !shape.isChunked else {
                    return false
                }
            }
            last = letter.transaction
            place = letter.end
        }
        return true
    }
}

extension QuorumMachine {
    /// Adds the messages of transactions that have not been applied yet. A client's messages are committed already:
    /// they take a queue that refuses publishes above its limit. Such a queue refuses dead letters, because those could grow
    /// it without end.
    mutating func enqueueTransactions(
        _ command: QuorumCommand, _ bytes: UnsafeRawBufferPointer, of origin: QuorumOrigin, slot: UInt32,
        effects: inout QuorumEffects
    ) {
        let applied = origin.lastTransaction
        var place = command.offset
        var added = 0
        while place < command.end, let letter = QuorumLetter(bytes, at: place, before: command.end) {
            place = letter.end
            guard letter.transaction > applied else { continue }
            origin.lastTransaction = letter.transaction
            if let how = letter.settlement {
                if let name = PreparedName(bytes, at: letter.offset) { commit(name, how, of: origin) }
                continue
            }
            let bodyBytes = UInt32(
                truncatingIfNeeded: bytes.loadUnaligned(fromByteOffset: letter.offset, as: UInt64.self))
            if letter.isDeadLetter, !limits.isSuspended {
                // Waiting consumers make room first.
                serve(effects: &effects)
                guard !refuses(bodyBytes: Int(bodyBytes)) else {
                    totals.refused &+= 1
                    continue
                }
            }
            batches.retain(slot)
            ready.append(
                QuorumEntry(
                    batch: slot, offset: UInt32(truncatingIfNeeded: letter.offset),
                    byteCount: UInt32(truncatingIfNeeded: letter.byteCount), bodyBytes: bodyBytes,
                    expiry: expiry(lifetime: letter.lifetime), flags: letter.isPersistent ? QuorumEntry.persistent : 0))
            readyBytes &+= Int(bodyBytes)
            messageBytes &+= letter.byteCount
            totals.enqueued &+= 1
            added += 1
        }
        // Earlier versions dropped the oldest messages here, and their logs must still make the same queue.
        guard limits.rejectsPublishes, dropsOldest(for: command) else { return }
        serve(effects: &effects)
        dropOverLength(atMost: added)
    }

    private func dropsOldest(for command: QuorumCommand) -> Bool {
        #if PLANTED_FAULTS
            if plantedFault == .dropForCommits { return true }
        #endif
        return command.flags & QuorumBatch.Flags.keepsOldest == 0
    }
}
