internal import WarrenBasics
internal import WarrenJournal

/// The list of the messages that one transaction sends to one participant (another node or a quorum queue), with the
/// target queues of each message. It takes effect once both it and the transaction's commit are in the journal.
///
/// Sizes are in bytes; numbers are little-endian.
///
///     message      sequence in the outbox 8 | lifetime 8 | `OutboxFlags` 4 | target queues 4 | each queue's id 8
///     settlement   `PreparedName` 16 | `OutboxFlags` 4 | zero 4
///
/// A lifetime is in milliseconds, with all bits set for none. If the participant is a quorum queue, it is the only
/// target, so no ids follow. A settlement tells a quorum queue how to settle the deliveries that it holds for the
/// transaction (see `Preparation`).
struct OutboxManifest {
    enum Item {
        case message(OutboxMessage)
        case settlement(PreparedName, QuorumSettlement)
    }

    /// The size in bytes of an entry without its target queues. Each target queue adds `queueBytes`.
    static let itemBytes = 24
    static let queueBytes = 8
    /// The stored lifetime of a message that has none.
    private static let noLifetime = UInt64.max

    private(set) var bytes: [UInt8] = []

    mutating func add(_ message: OutboxMessage) {
        bytes.appendNumber(message.sequence)
        bytes.appendNumber(message.lifetime ?? Self.noLifetime)
        bytes.appendNumber(OutboxFlags(isPersistent: message.isPersistent, isDeadLetter: message.isDeadLetter).rawValue)
        bytes.appendNumber(UInt32(clamping: message.targets.count))
        for target in message.targets { bytes.appendNumber(target) }
    }

    /// Appends an entry that tells a quorum queue how to settle the deliveries that it holds under `name`.
    mutating func settle(_ name: PreparedName, _ how: QuorumSettlement) {
        name.append(to: &bytes)
        bytes.appendNumber(OutboxFlags(settlement: how).rawValue)
        let targetCount: UInt32 = 0
        bytes.appendNumber(targetCount)
    }

    /// Reads the entries in order; nil if the bytes are malformed.
    static func items(_ bytes: UnsafeRawBufferPointer) -> [Item]? {
        var items: [Item] = []
        var reader = ByteReader(bytes)
        while reader.remaining > 0 {
            guard let sequence = reader.uint64(), let lifetime = reader.uint64(),
                let flags = reader.uint32().flatMap(OutboxFlags.init), let targetCount = reader.uint32()
            else { return nil }
            if let how = flags.settlement {
                // In a settlement, the first two fields hold the `PreparedName`.
                items.append(.settlement(PreparedName(incarnation: sequence, number: lifetime), how))
                continue
            }
            let maxTargetCount = reader.remaining / queueBytes
            guard maxTargetCount >= targetCount else { return nil }
            let targets = (0..<targetCount).compactMap { _ in reader.uint64() }
            let message = OutboxMessage(
                sequence: sequence, lifetime: lifetime == noLifetime ? nil : lifetime, isPersistent: flags.isPersistent,
                isDeadLetter: flags.isDeadLetter, targets: targets)
            items.append(.message(message))
        }
        return items
    }
}

/// The flags of an item of a transaction, in a manifest and in the log of a quorum queue.
///
///     bit 0         a persistent message
///     bit 1         a settlement, not a message
///     bit 2         a dead letter
///     bits 8 to 15  the `QuorumSettlement`
struct OutboxFlags {
    private static let persistentBit: UInt32 = 1
    private static let settlementBit: UInt32 = 2
    private static let deadLetterBit: UInt32 = 4
    private static let settlementShift: UInt32 = 8

    var isPersistent = false
    var isDeadLetter = false
    var settlement: QuorumSettlement?

    var rawValue: UInt32 {
        var bits: UInt32 = 0
        if isPersistent { bits |= Self.persistentBit }
        if isDeadLetter { bits |= Self.deadLetterBit }
        if let settlement { bits |= Self.settlementBit | UInt32(settlement.rawValue) << Self.settlementShift }
        return bits
    }
}

extension OutboxFlags {
    /// Decodes the flags. Fails if they mark a settlement of an unknown kind.
    init?(rawValue: UInt32) {
        self.init(isPersistent: rawValue & Self.persistentBit != 0, isDeadLetter: rawValue & Self.deadLetterBit != 0)
        guard rawValue & Self.settlementBit != 0 else { return }
        guard let how = QuorumSettlement(rawValue: UInt8(truncatingIfNeeded: rawValue >> Self.settlementShift)) else {
            return nil
        }
        settlement = how
    }
}

/// One message of an `OutboxManifest`.
struct OutboxMessage: Hashable {
    let sequence: UInt64
    let lifetime: UInt64?
    let isPersistent: Bool
    /// Whether the message is a dead letter, which a full queue may refuse.
    let isDeadLetter: Bool
    let targets: [UInt64]
}
