internal import WarrenJournal

/// One message in one queue: its sequence, which identifies it, the location of its record, and flags.
///
/// An entry is in exactly one place: in the queue, or among the unacknowledged deliveries of a channel. Its record is
/// in memory or, when the entry is cold, only in the journal.
struct QueueEntry: BitwiseCopyable {
    /// Bit in `flags`: the message was delivered before, so its next delivery is marked as redelivered.
    static let redelivered: UInt32 = 1
    /// Bit in `flags`: `delivery_mode` 2.
    static let persistent: UInt32 = 2
    /// Bit in `flags`: the message is in the journal, so its removal must be journaled too.
    static let journaled: UInt32 = 4
    /// Bit in `flags`: the record is only in the journal and must be read from disk before delivery.
    static let cold: UInt32 = 8
    /// Bit in `flags`: the body is in chunks, which are separate records in the journal.
    static let chunked: UInt32 = 16
    /// Bit in `flags`, together with `journaled`: the message is in the journal only to free memory. It does not
    /// survive a restart, so its removal is not journaled.
    static let spilled: UInt32 = 32
    /// Bit in `flags`: another node delivered the message; see `init(deliveryTag:relay:record:bodyBytes:flags:)`. Also
    /// set for `disowned` deliveries.
    static let relayed: UInt32 = 64
    /// Bit in `flags` of an unacknowledged delivery: the value of `Queue.termFlag` when the delivery was made. That
    /// flag flips each time this node stops leading the queue, so a mismatch shows that the delivery is stale.
    static let oddTerm: UInt32 = 128
    /// The bits of `flags` from this position upwards hold the low 24 bits of the number of the journal segment that
    /// contains the message. These identify the segment, because a journal never has that many segments at once.
    static let segmentShift: UInt32 = 8

    /// The `expiry` of a message that does not expire.
    static let never = UInt64.max

    /// The bits of a sequence from this position upwards hold the priority level. The bits below it hold the arrival
    /// number.
    static let levelShift: UInt64 = 54

    /// Identifies the message in its queue and determines its position: lower sequences are delivered first. A requeued
    /// message keeps its sequence.
    ///
    /// A sequence has two parts. The arrival number counts the queue's messages in the order in which they were
    /// enqueued. The level is how far the message's priority is below the queue's highest; in a queue without
    /// priorities it is 0, and the sequence equals the arrival number.
    let sequence: UInt64
    /// The record's position in memory, or its location in the journal if the entry is cold.
    private let recordAddress: UInt64
    /// Bytes of the body, for the queue's statistics.
    let bodyBytes: UInt32
    var flags: UInt32
    /// The storage for `expiry`, `relay` or `subscription`. They share one field so that an entry fits into 32 bytes;
    /// no entry needs more than one of them.
    private let detail: UInt64

    /// A message whose record is in memory.
    @inline(__always)
    init(sequence: UInt64, record: RecordPosition, bodyBytes: UInt32, flags: UInt32, expiry: UInt64) {
        self.init(
            sequence: sequence, recordAddress: record.rawValue, bodyBytes: bodyBytes, flags: flags, detail: expiry)
    }

    /// A delivery that another node has sent over a relay. That node's delivery tag is the `sequence`.
    init(deliveryTag: UInt64, relay: UInt64, record: RecordPosition, bodyBytes: UInt32, flags: UInt32) {
        self.init(
            sequence: deliveryTag, recordAddress: record.rawValue, bodyBytes: bodyBytes, flags: flags | Self.relayed,
            detail: relay)
    }

    /// A delivery of a quorum queue.
    init(sequence: UInt64, subscription: UInt64, record: RecordPosition, bodyBytes: UInt32, flags: UInt32) {
        self.init(
            sequence: sequence, recordAddress: record.rawValue, bodyBytes: bodyBytes, flags: flags, detail: subscription
        )
    }

    /// A cold message: its record is only in the journal.
    init(sequence: UInt64, cold location: JournalLocation, bodyBytes: UInt32, flags: UInt32, expiry: UInt64) {
        self.init(
            sequence: sequence, recordAddress: location.rawValue, bodyBytes: bodyBytes,
            flags: flags | Self.cold | Self.journaled | Self.bits(of: location.segment), detail: expiry)
    }

    private init(sequence: UInt64, recordAddress: UInt64, bodyBytes: UInt32, flags: UInt32, detail: UInt64) {
        self.sequence = sequence
        self.recordAddress = recordAddress
        self.bodyBytes = bodyBytes
        self.flags = flags
        self.detail = detail
    }

    /// The message's number in the order of arrival, regardless of its priority; see `sequence`.
    @inline(__always)
    var arrival: UInt64 { Self.arrival(of: sequence) }
    /// The arrival number in a sequence, which is its bits below `levelShift`.
    @inline(__always)
    static func arrival(of sequence: UInt64) -> UInt64 { sequence & ((1 << levelShift) - 1) }

    /// For a message of a classic queue on this node: when it expires, in nanoseconds on the node's clock, or `never`.
    @inline(__always)
    var expiry: UInt64 { detail }
    /// The number of the relay that brought the delivery; nil if none did.
    @inline(__always)
    var relay: UInt64? {
        guard isRelayed, detail != Self.noRelay else { return nil }
        return detail
    }
    /// For a delivery of a quorum queue: the id of its `QuorumSubscription`.
    var subscription: UInt64 { detail }

    /// The `detail` of a `disowned` delivery, which has the `relayed` flag but came over no relay.
    private static let noRelay: UInt64 = 0

    /// Position of the record in memory; the entry must not be cold.
    @inline(__always)
    var record: RecordPosition {
        assert(!isCold)
        return RecordPosition(rawValue: recordAddress)
    }

    /// Location of the record in the journal; the entry must be cold.
    var location: JournalLocation {
        assert(isCold)
        return JournalLocation(rawValue: recordAddress)
    }

    @inline(__always)
    var isCold: Bool { flags & Self.cold != 0 }
    @inline(__always)
    var isRedelivered: Bool { flags & Self.redelivered != 0 }
    @inline(__always)
    var isChunked: Bool { flags & Self.chunked != 0 }
    @inline(__always)
    var isRelayed: Bool { flags & Self.relayed != 0 }
    @inline(__always)
    var isJournaled: Bool { flags & Self.journaled != 0 }
    /// Whether the message survives a restart, because it is journaled and not merely `spilled`. The removal of such a
    /// message must be journaled too.
    @inline(__always)
    var survives: Bool { flags & (Self.journaled | Self.spilled) == Self.journaled }
    /// The number of body bytes in the message's own journal record. It is 0 for a chunked body, whose chunks are
    /// separate records.
    @inline(__always)
    var journaledBodyBytes: Int { isChunked ? 0 : Int(bodyBytes) }
    /// Bytes of the body if the message is persistent, otherwise 0.
    var persistentBytes: Int { flags & Self.persistent != 0 ? Int(bodyBytes) : 0 }
    /// The low 24 bits of the number of the journal segment that contains the message.
    @inline(__always)
    var segment: UInt32 { flags >> Self.segmentShift }

    /// Whether the message is stored in the given journal segment.
    @inline(__always)
    func isJournaled(in segment: UInt64) -> Bool {
        let segmentMask = UInt32.max >> Self.segmentShift
        return isJournaled && self.segment == (UInt32(truncatingIfNeeded: segment) & segmentMask)
    }

    /// The flags of a message that is stored in the given journal segment.
    @inline(__always)
    static func flags(journaledIn segment: UInt64) -> UInt32 { persistent | journaled | bits(of: segment) }

    /// The low 24 bits of a segment number, shifted to their position in `flags`.
    @inline(__always)
    private static func bits(of segment: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: segment) << segmentShift }

    /// Selects the bits of `flags` that are not part of the segment number.
    private static let nonSegmentBits: UInt32 = (1 << segmentShift) - 1

    /// The same message as a cold entry.
    func evicted(at location: JournalLocation) -> QueueEntry {
        QueueEntry(
            sequence: sequence, cold: location, bodyBytes: bodyBytes, flags: flags & Self.nonSegmentBits, expiry: expiry
        )
    }

    /// The same message after it has been read from disk into memory.
    func warmed(at record: RecordPosition) -> QueueEntry {
        QueueEntry(
            sequence: sequence, recordAddress: record.rawValue, bodyBytes: bodyBytes, flags: flags & ~Self.cold,
            detail: detail)
    }

    /// The same message, stored at another location in the journal.
    func moved(to location: JournalLocation) -> QueueEntry {
        guard !isCold else { return evicted(at: location) }
        var entry = self
        entry.flags = (flags & Self.nonSegmentBits) | Self.bits(of: location.segment)
        return entry
    }

    /// The same delivery, marked as made in an earlier term of this node as the queue's leader. Settling it only
    /// releases its record, because the message now belongs to the current leader.
    var disowned: QueueEntry {
        QueueEntry(
            sequence: sequence, recordAddress: recordAddress, bodyBytes: bodyBytes, flags: flags | Self.relayed,
            detail: Self.noRelay)
    }

    /// The same message without the `journaled` flag, so that it no longer counts as live in its journal segment.
    var uncounted: QueueEntry {
        var entry = self
        entry.flags &= ~Self.journaled
        return entry
    }

    /// The same message, written to the journal only to free memory.
    func spilled(to location: JournalLocation) -> QueueEntry {
        var entry = moved(to: location)
        entry.flags |= Self.journaled | Self.spilled
        return entry
    }
}
