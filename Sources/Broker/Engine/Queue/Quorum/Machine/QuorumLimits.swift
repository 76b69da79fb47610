internal import WarrenBasics

/// The limits of a quorum queue, from its arguments and its policy. They are the same on every member: the queue begins
/// with those of its declaration, and later changes come through its log (`QuorumBatch.limit`).
struct QuorumLimits: Hashable {
    /// The maximum number of ready messages.
    var maxLength: Int?
    /// The maximum total size of the bodies of ready messages, in bytes.
    var maxBytes: Int?
    /// Whether a full queue refuses new messages instead of dropping the oldest ones.
    var rejectsPublishes = false
    /// The time to live of messages, in milliseconds.
    var messageTTL: UInt64?
    /// The maximum number of times that a message may be requeued before it is dropped (RabbitMQ, "Quorum Queues":
    /// poison message handling).
    var deliveryLimit: UInt32?
    /// Whether messages that are dropped go to a dead-letter exchange.
    var deadLetters = false
    /// Whether dead letters stay in this queue until a target queue accepts them (`at-least-once`). They count towards
    /// the length limit meanwhile.
    var keepsDeadLetters = false
    /// Whether only one consumer at a time gets deliveries. It never changes.
    var hasSingleActiveConsumer = false
    /// The metadata index that the leader had applied when it proposed these limits; 0 on a single node. Limits with a
    /// lower index are ignored, so that a leader with older metadata cannot restore outdated limits.
    var metadataIndex: UInt64 = 0

    /// True while the limits may still change, for example during a policy rollout; see `QuorumMember.areLimitsFinal`.
    /// Meanwhile no message is dropped because of the length limit or the delivery limit.
    var isSuspended = false

    var limitsLength: Bool { maxLength != nil || maxBytes != nil }

    func isOver(count: Int, bytes: Int) -> Bool {
        if let maxLength, count > maxLength { return true }
        if let maxBytes, bytes > maxBytes { return true }
        return false
    }
}

extension QuorumLimits {
    /// The size of the encoded limits, in bytes:
    ///
    ///     0   flags            2 bytes    which optional limits are set, and the Boolean settings
    ///     2   metadata index   6 bytes
    ///     8   numbers          8 bytes each, in the order of `optionalLimits`; 0 if not set
    static let byteCount = 40
    private static let flagBits: UInt64 = 16
    /// The lowest flag value that this version does not know. Encoded limits with this flag or a higher one are
    /// rejected.
    private static let firstUnknownFlag: UInt16 = 1024
    /// The optional limits in the order of their encoding, each with the flag that says that it is set.
    private static var optionalLimits: [(flag: UInt64, path: WritableKeyPath<QuorumLimits, UInt64?>)] {
        [(1, \.encodedMaxLength), (2, \.encodedMaxBytes), (4, \.messageTTL), (8, \.encodedDeliveryLimit)]
    }
    /// The Boolean settings and their flags.
    ///
    /// Until version 0.1 `deadLetters` had the flag 32. That flag must now be ignored, because messages that were
    /// dropped while it was set were dead-lettered immediately.
    private static var booleanSettings: [(flag: UInt64, path: WritableKeyPath<QuorumLimits, Bool>)] {
        [
            (16, \.rejectsPublishes), (64, \.deadLetters), (128, \.hasSingleActiveConsumer), (256, \.keepsDeadLetters),
            (512, \.isSuspended),
        ]
    }

    private var encodedMaxLength: UInt64? {
        get { maxLength.map { UInt64($0) } }
        set { maxLength = newValue.map { Int(clamping: $0) } }
    }

    private var encodedMaxBytes: UInt64? {
        get { maxBytes.map { UInt64($0) } }
        set { maxBytes = newValue.map { Int(clamping: $0) } }
    }

    private var encodedDeliveryLimit: UInt64? {
        get { deliveryLimit.map { UInt64($0) } }
        set { deliveryLimit = newValue.map { UInt32(clamping: $0) } }
    }

    /// Encodes the limits for batches and snapshots, little-endian.
    func append(to bytes: inout [UInt8]) {
        var flags: UInt64 = 0
        for (flag, path) in Self.booleanSettings where self[keyPath: path] { flags |= flag }
        for (flag, path) in Self.optionalLimits where self[keyPath: path] != nil { flags |= flag }
        // The flags take the low 2 bytes of one number, and the metadata index takes the other 6.
        let flagsAndIndex = flags | (metadataIndex << Self.flagBits)
        bytes.appendNumber(flagsAndIndex)
        for (_, path) in Self.optionalLimits { bytes.appendNumber(self[keyPath: path] ?? 0) }
    }

    /// Decodes what `append(to:)` wrote. Returns nil if the size is wrong or a flag is unknown.
    init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = ByteReader(bytes)
        guard bytes.count == Self.byteCount, let flagsAndIndex = reader.uint64(),
            UInt16(truncatingIfNeeded: flagsAndIndex) < Self.firstUnknownFlag
        else { return nil }
        metadataIndex = flagsAndIndex >> Self.flagBits
        for (flag, path) in Self.optionalLimits {
            let number = reader.uint64()
            if flagsAndIndex & flag != 0 { self[keyPath: path] = number }
        }
        for (flag, path) in Self.booleanSettings { self[keyPath: path] = flagsAndIndex & flag != 0 }
    }
}

/// Counts what has happened to the messages of a quorum queue since it was declared.
struct QuorumTotals: Hashable {
    var enqueued: UInt64 = 0
    var refused: UInt64 = 0
    var delivered: UInt64 = 0
    /// Deliveries to consumers in automatic acknowledgement mode.
    var deliveredNoAck: UInt64 = 0
    var got: UInt64 = 0
    var gotNoAck: UInt64 = 0
    var gotEmpty: UInt64 = 0
    /// Deliveries, `basic.get` included, of messages that had been delivered before.
    var redelivered: UInt64 = 0
    var acked: UInt64 = 0
    /// Dropped or dead-lettered messages. Purged messages do not count.
    var dropped: UInt64 = 0

    /// All counters, in the order that snapshots use.
    static var fields: [WritableKeyPath<QuorumTotals, UInt64>] {
        [
            \.enqueued, \.refused, \.delivered, \.deliveredNoAck, \.got, \.gotNoAck, \.gotEmpty, \.redelivered,
            \.acked, \.dropped,
        ]
    }
}
