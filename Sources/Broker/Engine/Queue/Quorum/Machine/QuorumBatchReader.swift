internal import WarrenBasics

/// The fields at the start of a batch. The documentation of `QuorumBatch` describes them.
struct QuorumBatchHeader {
    let node: UInt32
    let count: UInt32
    let incarnation: UInt64
    let first: UInt64
    let floor: UInt64
    let time: UInt64

    /// One more than the number of the batch's last command.
    var end: UInt64 { first + UInt64(count) }

    /// Nil if the bytes are malformed.
    init?(_ batch: UnsafeRawBufferPointer) {
        var reader = ByteReader(batch)
        // Offsets in a batch are stored in 32 bits.
        guard batch.count <= Int(UInt32.max) else { return nil }
        guard let node = reader.uint32(), let count = reader.uint32(), let incarnation = reader.uint64(),
            let first = reader.uint64(), let floor = reader.uint64(), let time = reader.uint64()
        else { return nil }
        guard first >= 1, first < QuorumBatch.numberLimit else { return nil }
        self.node = node
        self.count = count
        self.incarnation = incarnation
        self.first = first
        self.floor = floor
        self.time = time
    }
}

/// One command of a batch. It refers to the batch's bytes without copying them.
struct QuorumCommand {
    /// The size of a 64-bit field, such as a consumer, a sequence, a lifetime or a transaction.
    private static var numberBytes: Int { 8 }
    private static var priorityBytes: Int { 4 }

    let kind: QuorumBatch.Kind
    let flags: UInt8
    /// For `attach`, the length of the consumer tag.
    let tagBytes: UInt16
    /// The meaning of this field depends on the kind; see the table of commands in `QuorumBatch`.
    let size: UInt32
    /// The offset in the batch and the size of the command's data, which follows its 8-byte header.
    let offset: Int
    let byteCount: Int

    /// The offset in the batch at which the next command begins.
    var end: Int { offset + byteCount }
    /// For `settle` and `prepare`, the number of ranges of sequences.
    @inline(__always)
    var rangeCount: Int { Int(size) }

    /// Reads the command at an offset; nil if it is malformed or incomplete.
    @inline(__always)
    init?(_ batch: UnsafeRawBufferPointer, at commandOffset: Int) {
        var reader = ByteReader(batch, at: commandOffset)
        guard let rawKind = reader.uint8(), let kind = QuorumBatch.Kind(rawValue: rawKind), let flags = reader.uint8(),
            let tagBytes = reader.uint16(), let size = reader.uint32()
        else { return nil }
        self.kind = kind
        self.flags = flags
        self.tagBytes = tagBytes
        self.size = size
        offset = commandOffset + QuorumBatch.commandBytes
        byteCount = Self.dataBytes(of: kind, flags: flags, tagBytes: tagBytes, size: size)
        guard batch.count - offset >= byteCount else { return nil }
    }

    /// The size of a command's data. It follows the table of commands in the documentation of `QuorumBatch`.
    @inline(__always)
    private static func dataBytes(of kind: QuorumBatch.Kind, flags: UInt8, tagBytes: UInt16, size: UInt32) -> Int {
        switch kind {
        case .enqueue: Int(size) + (flags & QuorumBatch.Flags.expires != 0 ? numberBytes : 0)
        case .attach: numberBytes + priorityBytes + Int(tagBytes)
        case .detach, .end: flags & QuorumBatch.Flags.delivered != 0 ? 2 * numberBytes : numberBytes
        case .get, .nodeDown, .deadLettersTaken: numberBytes
        case .settle: numberBytes + Int(size) * QuorumBatch.rangeBytes
        case .prepare: 2 * numberBytes + Int(size) * QuorumBatch.rangeBytes
        case .abort: PreparedName.byteCount
        case .limit: QuorumLimits.byteCount
        case .purge, .tick, .deleteIf: 0
        case .transactions: Int(size)
        }
    }

    /// The first field of the command's data: a consumer, an incarnation, a lifetime or a dead letter's number.
    @inline(__always)
    func number(_ batch: UnsafeRawBufferPointer) -> UInt64 { batch.dropFirst(offset).firstNumber ?? 0 }

    /// The consumer that the command names. Only `attach`, `detach`, `end`, `settle`, `get` and `prepare` have one.
    @inline(__always)
    func consumerID(_ batch: UnsafeRawBufferPointer) -> UInt64 { number(batch) }

    /// A reader for the command's data after its first field and `bytes` further bytes. `init` has checked that the
    /// data is complete.
    @inline(__always)
    private func laterFields(_ batch: UnsafeRawBufferPointer, skipping bytes: Int = 0) -> ByteReader {
        ByteReader(batch, at: offset + Self.numberBytes + bytes)
    }

    /// The fields of an `attach` that follow its consumer.
    func priorityAndTag(_ batch: UnsafeRawBufferPointer) -> (priority: Int32, tag: [UInt8]) {
        var reader = laterFields(batch)
        let priority = Int32(bitPattern: reader.uint32() ?? 0)
        return (priority, Array(reader.rest.prefix(Int(tagBytes))))
    }

    /// The transaction number of a `prepare`, which follows its ranges.
    func transaction(_ batch: UnsafeRawBufferPointer) -> UInt64 {
        laterFields(batch, skipping: rangeCount * QuorumBatch.rangeBytes).rest.firstNumber ?? 0
    }

    /// For `detach` and `end`: the sequence of the last delivery that reached the client. Logs of earlier versions do
    /// not record it, so all deliveries count as having reached the client.
    func lastDelivered(_ batch: UnsafeRawBufferPointer) -> UInt64 {
        guard flags & QuorumBatch.Flags.delivered != 0 else { return .max }
        return laterFields(batch).rest.firstNumber ?? 0
    }

    /// The encoded limits of a `limit` command.
    func limits(_ batch: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: batch[offset..<offset + QuorumLimits.byteCount])
    }

    // MARK: Enqueue

    /// The offset of the message in the batch. If the message expires, its lifetime comes before it.
    var messageOffset: Int { flags & QuorumBatch.Flags.expires != 0 ? offset + Self.numberBytes : offset }

    func message(_ batch: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: batch[messageOffset..<messageOffset + Int(size)])
    }

    /// The size of the message's body. The command must have passed `isPlausible`.
    @inline(__always)
    func bodyBytes(_ batch: UnsafeRawBufferPointer) -> UInt32 {
        MessageRecord.bodyBytes(journaled: batch.dropFirst(messageOffset))
    }

    // MARK: Settlements

    /// The range of sequences at `index` in a `settle` or `prepare`; nil if it is empty or out of bounds.
    @inline(__always)
    func range(_ batch: UnsafeRawBufferPointer, _ index: Int) -> ClosedRange<UInt64>? {
        var reader = laterFields(batch, skipping: index * QuorumBatch.rangeBytes)
        guard let first = reader.uint64(), let count = reader.uint32(), count > 0, first > 0,
            first < QuorumBatch.numberLimit
        else { return nil }
        return first...first + UInt64(count) - 1
    }

    /// Whether the command's data is valid and its sender may send this kind of command. `ofLeader` is true for a batch
    /// of the leader's own commands, and false for a batch that a node sends for its clients.
    @inline(__always)
    func isPlausible(_ batch: UnsafeRawBufferPointer, ofLeader: Bool) -> Bool {
        switch kind {
        case .enqueue:
            guard !ofLeader, let shape = MessageRecord.shape(journaled: message(batch)) else { return false }
            return !shape.isChunked
        case .attach:
            let isTagShortString = tagBytes <= 255
            return !ofLeader && isTagShortString
        case .settle:
            guard !ofLeader, QuorumSettlement(rawValue: flags) != nil else { return false }
            for index in 0..<rangeCount where range(batch, index) == nil { return false }
            return true
        case .detach, .end, .get, .purge, .deleteIf, .abort: return !ofLeader
        case .prepare: return !ofLeader && hasAscendingRanges(batch)
        case .transactions: return !ofLeader && hasPlausibleItems(batch)
        case .nodeDown, .tick, .deadLettersTaken: return ofLeader
        case .limit: return ofLeader && QuorumLimits(limits(batch)) != nil
        }
    }
}

extension QuorumBatchHeader {
    /// Whether this header is followed by exactly `count` valid commands and nothing else.
    func isFollowedByCommands(_ batch: UnsafeRawBufferPointer) -> Bool {
        var commandOffset = QuorumBatch.headerBytes
        let isFromLeader = node == 0
        for _ in 0..<count {
            guard let command = QuorumCommand(batch, at: commandOffset),
                command.isPlausible(batch, ofLeader: isFromLeader)
            else {
                return false
            }
            commandOffset = command.end
        }
        return commandOffset == batch.count
    }
}
