/// A message in a quorum queue: where its bytes are, and its state.
struct QuorumEntry: BitwiseCopyable {
    /// The message's bytes stay in the log batch that brought them. `batch` is that batch's slot in `QuorumBatchTable`,
    /// and `offset` is where the message begins in it.
    let batch: UInt32
    let offset: UInt32
    let byteCount: UInt32
    /// Bytes of the body, for the statistics.
    let bodyBytes: UInt32
    /// When it expires, in milliseconds of the log's time; `never` if it has no TTL.
    let expiry: UInt64
    /// How often a consumer has returned the message.
    var deliveryCount: UInt32 = 0
    let flags: UInt32

    static let never = UInt64.max
    static let persistent: UInt32 = 1
    /// The eight bits of `flags` from this position upwards hold a dead letter's `QuorumDropReason`.
    private static let reasonShift: UInt32 = 8

    /// Returns the entry for this message as a dead letter, which records `reason` and never expires.
    func dropped(_ reason: QuorumDropReason) -> QuorumEntry {
        QuorumEntry(
            batch: batch, offset: offset, byteCount: byteCount, bodyBytes: bodyBytes, expiry: Self.never,
            deliveryCount: deliveryCount, flags: flags | UInt32(reason.rawValue) << Self.reasonShift)
    }

    /// Why the message was dropped; nil if it was not.
    var dropReason: QuorumDropReason? {
        QuorumDropReason(rawValue: UInt8(truncatingIfNeeded: flags >> Self.reasonShift))
    }
    /// Whether the flags are valid, for an ordinary message or for a dead letter.
    var isPlausible: Bool {
        let isOrdinaryMessage = flags & ~Self.persistent == 0
        if isOrdinaryMessage { return true }
        let hasBitsAboveReason = flags >> (Self.reasonShift + 8) != 0
        return dropReason != nil && !hasBitsAboveReason
    }
}

/// A reference-counted table of the log batches that contain the queue's messages. A batch stays in memory as long as
/// any of its messages is needed.
struct QuorumBatchTable: ~Copyable {
    private struct Slot {
        var bytes: [UInt8]
        var references: Int
    }

    private var slots: ContiguousArray<Slot> = []
    private var freeSlots: ContiguousArray<UInt32> = []
    /// The total size of the batches in the table, in bytes.
    private(set) var heldBytes = 0

    /// Adds a batch with one reference, and returns its slot.
    mutating func add(_ bytes: [UInt8]) -> UInt32 {
        heldBytes += bytes.count
        if let slot = freeSlots.popLast() {
            slots[Int(slot)] = Slot(bytes: bytes, references: 1)
            return slot
        }
        slots.append(Slot(bytes: bytes, references: 1))
        return UInt32(slots.count - 1)
    }

    /// Reserves a slot, with one reference, for a batch whose bytes `fill` provides later.
    mutating func addEmpty() -> UInt32 { add([]) }

    mutating func fill(_ slot: UInt32, with bytes: [UInt8]) {
        heldBytes += bytes.count
        slots[Int(slot)].bytes = bytes
    }

    @inline(__always)
    mutating func retain(_ slot: UInt32) { slots[Int(slot)].references &+= 1 }

    @inline(__always)
    mutating func release(_ slot: UInt32) {
        slots[Int(slot)].references &-= 1
        if slots[Int(slot)].references == 0 { drop(slot) }
    }

    @inline(never)
    private mutating func drop(_ slot: UInt32) {
        heldBytes -= slots[Int(slot)].bytes.count
        slots[Int(slot)].bytes = []
        freeSlots.append(slot)
    }

    func bytes(_ slot: UInt32) -> [UInt8] { slots[Int(slot)].bytes }

    /// Calls `body` with the bytes of a message.
    func withBytes<Result>(of entry: QuorumEntry, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        slots[Int(entry.batch)].bytes.withUnsafeBytes {
            body(UnsafeRawBufferPointer(rebasing: $0[Int(entry.offset)..<Int(entry.offset) + Int(entry.byteCount)]))
        }
    }
}
