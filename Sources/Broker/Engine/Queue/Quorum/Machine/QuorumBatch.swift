internal import WarrenBasics

/// A batch of commands for a quorum queue: the payload of one entry in the queue's log. The node that sends the
/// commands writes it.
///
///     0   node             4 bytes    the sender, or 0 for the leader itself
///     4   count            4 bytes    of commands
///     8   incarnation      8 bytes    of that node: a number that rises each time the node starts
///     16  first number     8 bytes    of the first command; commands are numbered from 1 in every incarnation
///     24  floor            8 bytes    the node has received the answers to all commands below this number
///     32  time             8 bytes    milliseconds, written by the leader before it proposes
///     40  commands
///
/// Every command begins with four fields: kind (1 byte), flags (1), tag length (2, used only by `attach`) and `size`
/// (4). Its data follows. The numbers in parentheses are sizes in bytes.
///
///     command            `size` holds       data
///     enqueue            message size       lifetime in milliseconds (8, only with the flag `expires`), message
///     attach             prefetch           consumer (8), priority (4), tag
///     detach, end                           consumer (8), last sequence that reached the client (8, only with the
///                                           flag `delivered`)
///     settle             number of ranges   consumer (8), then for each range its first sequence (8) and count (4)
///     get                                   consumer (8)
///     purge, tick                           none
///     nodeDown           node               incarnation (8)
///     deleteIf                              none
///     deadLettersTaken                      number of the last dead letter (8)
///     transactions       size of the data   a `QuorumOutboxItem` for each message or settlement
///     limit                                 `QuorumLimits` (40)
///     prepare            number of ranges   as for settle, with the ranges ascending, then the transaction (8)
///     abort                                 `PreparedName` (16)
///
/// The flags of `settle` hold a `QuorumSettlement`. For the flags of the other commands, see `Flags`.
///
/// Numbers are little-endian. A message is stored in the journal's format (`MessageRecord`).
struct QuorumBatch {
    static let headerBytes = 40
    static let commandBytes = 8
    static let rangeBytes = 12
    private static let timeOffset = 32
    private static let countOffset = 4
    /// Once a batch exceeds this size, no more commands are added to it. So a batch holds at most one large message,
    /// and fits into a frame between nodes.
    static let fullBytes = 1_048_576
    /// Command numbers stay below this limit, so that arithmetic on them cannot overflow.
    static let numberLimit: UInt64 = 1 << 62

    /// The kind of a command, in its first byte.
    enum Kind: UInt8 {
        case enqueue = 1
        case attach, detach, end, settle, get, purge, deleteIf
        /// Only the leader may send these commands.
        case nodeDown, tick, limit
        /// Carries the messages and settlements of transactions that one node has committed.
        case transactions
        /// Only the leader may send this command.
        case deadLettersTaken
        /// Sent by a client's node. `prepare` reserves the deliveries that a transaction is about to settle, and
        /// `abort` requeues them.
        case prepare, abort
    }

    /// The flags of a command, in its second byte. Their meaning depends on the kind.
    enum Flags {
        /// For `enqueue`, like the next two flags.
        static let persistent: UInt8 = 1
        static let expires: UInt8 = 2
        static let needsRoom: UInt8 = 4
        /// For `transactions`: a queue that refuses publishes must not drop its oldest messages to make room. Logs
        /// written by earlier versions lack this flag.
        static let keepsOldest: UInt8 = 1
        /// `exclusive` is for `attach`, `known` is for `get`, and `automaticAck` is for both.
        static let exclusive: UInt8 = 1
        static let automaticAck: UInt8 = 2
        static let known: UInt8 = 4
        /// `delivered` is for `detach` and `end`, and `failure` is for `nodeDown`. Logs written by earlier versions
        /// lack these two flags.
        static let delivered: UInt8 = 1
        static let failure: UInt8 = 1
        static let ifUnused: UInt8 = 1
        static let ifEmpty: UInt8 = 2
    }

    private(set) var bytes: [UInt8]
    private(set) var count: UInt32 = 0

    /// Begins a batch of a node's commands by writing its header.
    ///
    /// - Parameters:
    ///   - first: The number of the batch's first command.
    ///   - floor: The node has received the answers to all commands below this number.
    ///   - capacity: How many bytes to reserve for the commands.
    init(node: UInt32, incarnation: UInt64, first: UInt64, floor: UInt64, capacity: Int = 0) {
        bytes = []
        bytes.reserveCapacity(Self.headerBytes + capacity)
        bytes.appendNumber(node)
        bytes.appendNumber(UInt32(0))  // The count, which `finish` fills in.
        bytes.appendNumber(incarnation)
        bytes.appendNumber(first)
        bytes.appendNumber(floor)
        bytes.appendNumber(UInt64(0))  // The time, which `stampTime` fills in.
    }

    /// Begins a batch of the leader's own commands, which have no numbers.
    static func ofLeader() -> QuorumBatch { QuorumBatch(node: 0, incarnation: 0, first: 1, floor: 1) }

    var isEmpty: Bool { count == 0 }
    var byteCount: Int { bytes.count }

    /// Writes the number of commands into the header, and returns the complete batch. The leader writes the time later.
    consuming func finish() -> [UInt8] {
        var batchBytes = bytes
        // Give up the second reference to the storage, so that writing the count does not copy the batch.
        bytes = []
        batchBytes.overwrite(count, at: Self.countOffset)
        return batchBytes
    }

    /// Writes the leader's time into a batch; returns false if the bytes are too short to be a batch.
    static func stampTime(_ milliseconds: UInt64, in batch: inout [UInt8]) -> Bool {
        guard batch.count >= headerBytes else { return false }
        batch.overwrite(milliseconds, at: timeOffset)
        return true
    }

    // MARK: Commands

    /// Lets `write` append a command, and returns the new size of the batch in bytes.
    @inline(__always)
    mutating func add(_ write: (inout QuorumBatch) -> Void) -> Int {
        write(&self)
        return byteCount
    }

    /// Enqueues a message, given in the journal's format. It expires after `lifetime` milliseconds. With `needsRoom` a
    /// full queue refuses the message in every overflow mode.
    mutating func enqueue(
        _ message: UnsafeRawBufferPointer, isPersistent: Bool, lifetime: UInt64? = nil, needsRoom: Bool = false
    ) {
        var flags: UInt8 = 0
        if isPersistent { flags |= Flags.persistent }
        if lifetime != nil { flags |= Flags.expires }
        if needsRoom { flags |= Flags.needsRoom }
        begin(.enqueue, flags: flags, size: UInt32(truncatingIfNeeded: message.count))
        if let lifetime { bytes.appendNumber(lifetime) }
        bytes.append(contentsOf: message)
    }

    /// Subscribes a consumer. Its tag has at most 255 bytes, and prefetch 0 means no limit.
    mutating func attach(
        _ consumer: UInt64, tag: some Collection<UInt8>, prefetch: UInt32, isExclusive: Bool = false,
        isAutomaticAck: Bool = false, priority: Int32 = 0
    ) {
        let tag = tag.prefix(255)
        var flags: UInt8 = 0
        if isExclusive { flags |= Flags.exclusive }
        if isAutomaticAck { flags |= Flags.automaticAck }
        begin(.attach, flags: flags, tagBytes: UInt16(tag.count), size: prefetch)
        bytes.appendNumber(consumer)
        bytes.appendNumber(priority)
        bytes.append(contentsOf: tag)
    }

    /// Stops deliveries to a consumer. It keeps its unacknowledged deliveries up to sequence `lastDelivered`, the last
    /// one that reached its client. Later ones are requeued.
    mutating func detach(_ consumer: UInt64, delivered lastDelivered: UInt64? = nil) {
        writeEnding(.detach, consumer, lastDelivered)
    }

    /// Removes a consumer and requeues its deliveries. Those after sequence `lastDelivered` never reached the client,
    /// so they do not count towards the delivery limit.
    mutating func end(_ consumer: UInt64, delivered lastDelivered: UInt64? = nil) {
        writeEnding(.end, consumer, lastDelivered)
    }

    /// Writes a `detach` or an `end` command, which have the same layout.
    private mutating func writeEnding(_ kind: Kind, _ consumer: UInt64, _ lastDelivered: UInt64?) {
        begin(kind, flags: lastDelivered == nil ? 0 : Flags.delivered)
        bytes.appendNumber(consumer)
        if let lastDelivered { bytes.appendNumber(lastDelivered) }
    }

    /// Settles deliveries of a consumer, named by their sequences.
    mutating func settle(_ consumer: UInt64, _ how: QuorumSettlement, _ sequences: ClosedRange<UInt64>) {
        settle(consumer, how, CollectionOfOne(sequences))
    }

    /// Settles deliveries of a consumer, named by ranges of their sequences.
    mutating func settle(
        _ consumer: UInt64, _ how: QuorumSettlement, _ ranges: some Collection<ClosedRange<UInt64>>
    ) {
        begin(.settle, flags: how.rawValue)
        write(ranges, of: consumer)
    }

    /// Writes the data of the `settle` or `prepare` command that `begin` has just started: a consumer and ranges of its
    /// sequences.
    mutating func write(_ ranges: some Collection<ClosedRange<UInt64>>, of consumer: UInt64) {
        // The last four bytes are the command's size field, which is filled in below with the number of ranges.
        let sizeFieldOffset = bytes.count - 4
        bytes.appendNumber(consumer)
        var rangeCount: UInt32 = 0
        for range in ranges {
            // A count has only 32 bits, so a longer range is written as several.
            var first = range.lowerBound
            while first <= range.upperBound {
                let count = UInt32(clamping: range.upperBound - first + 1)
                bytes.appendNumber(first)
                bytes.appendNumber(count)
                rangeCount += 1
                first += UInt64(count)
            }
        }
        patch(rangeCount, at: sizeFieldOffset)
    }

    /// Performs a `basic.get`. A pseudo-consumer holds the delivery, and the first `get` creates that consumer. With
    /// `isKnown`, the command fails instead of recreating a removed pseudo-consumer, because the new one would reuse
    /// the same sequences for other deliveries.
    mutating func get(_ consumer: UInt64, isAutomaticAck: Bool, isKnown: Bool = false) {
        var flags: UInt8 = 0
        if isAutomaticAck { flags |= Flags.automaticAck }
        if isKnown { flags |= Flags.known }
        begin(.get, flags: flags)
        bytes.appendNumber(consumer)
    }

    /// Drops every message that no consumer holds.
    mutating func purge() { begin(.purge) }

    /// Asks whether the queue may be deleted under the conditions `if-unused` and `if-empty`. The command itself
    /// deletes nothing.
    mutating func deleteIf(unused: Bool, empty: Bool) {
        var flags: UInt8 = 0
        if unused { flags |= Flags.ifUnused }
        if empty { flags |= Flags.ifEmpty }
        begin(.deleteIf, flags: flags)
    }

    /// Ends the consumers of a node's given incarnation and of all earlier ones. Only the leader sends this command.
    mutating func nodeDown(_ node: UInt32, incarnation: UInt64) {
        // This command keeps the node's number in the header's size field. With the `failure` flag, the requeued
        // deliveries do not count towards the delivery limit.
        begin(.nodeDown, flags: Flags.failure, size: node)
        bytes.appendNumber(incarnation)
    }

    /// Adds a command that only advances the queue's clock, so that messages can expire. Only the leader sends this
    /// command.
    mutating func tick() { begin(.tick) }

    /// Sets new limits for the queue; from the leader only.
    mutating func limit(_ limits: QuorumLimits) {
        begin(.limit)
        limits.append(to: &bytes)
    }

    /// Records that the dead letters up to `number` have reached their targets. Only the leader sends this command.
    mutating func deadLettersTaken(upTo number: UInt64) {
        begin(.deadLettersTaken)
        bytes.appendNumber(number)
    }

    mutating func append(_ number: some FixedWidthInteger) { bytes.appendNumber(number) }
    mutating func append(_ more: UnsafeRawBufferPointer) { bytes.append(contentsOf: more) }

    /// Fills in a number that was not known when its field was written.
    mutating func patch(_ number: UInt32, at offset: Int) {
        bytes.overwrite(number, at: offset)
    }

    /// Starts a command by writing its 8-byte header. Depending on the kind, `size` is a number of bytes, a number of
    /// ranges, a prefetch limit or a node.
    mutating func begin(_ kind: Kind, flags: UInt8 = 0, tagBytes: UInt16 = 0, size: UInt32 = 0) {
        count += 1
        // One little-endian number holds the four fields, which have 1, 1, 2 and 4 bytes.
        let header = UInt64(kind.rawValue) | UInt64(flags) << 8 | UInt64(tagBytes) << 16 | UInt64(size) << 32
        bytes.appendNumber(header)
    }
}

enum QuorumSettlement: UInt8 {
    case ack = 0
    /// Returned to the queue.
    case requeue = 1
    /// Rejected without requeueing: dropped or dead-lettered.
    case discard = 2
}
