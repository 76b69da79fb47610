internal import WarrenBasics
internal import WarrenJournal

/// All valid sequences are below this number.
private let sequenceLimit: UInt64 = 1 << 62

/// The header of all frames between the leader of a mirrored queue and its mirrors. Numbers are little-endian. A
/// frame's group is the queue's id.
///
///     0   epoch            8 bytes
///     8   session          8 bytes    the number of the leader's session with this mirror
///     16  index            8 bytes    the metadata index at which the node is known to be a mirror
struct MirrorHeader {
    static let byteCount = 24

    let epoch: UInt64
    let session: UInt64
    let index: UInt64

    func encode(into bytes: inout [UInt8]) {
        bytes.appendNumber(epoch)
        bytes.appendNumber(session)
        bytes.appendNumber(index)
    }
}

extension MirrorHeader {
    /// Nil if the bytes are malformed.
    init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = ByteReader(bytes)
        guard let epoch = reader.uint64(), let session = reader.uint64(), let index = reader.uint64()
        else { return nil }
        self.init(epoch: epoch, session: session, index: index)
    }
}

/// The frame with which a queue's leader starts its session with a mirror.
///
///     0   operation        8 bytes    the mirror is sent the operations after this one
///     8   delivered        8 bytes    the highest arrival number that has been delivered
///     16  keeps            1 byte     whether the mirror keeps its messages
///     17  held                        if so, the sequences that the leader holds, as `MirrorRanges`
struct MirrorBegin {
    let operation: UInt64
    let deliveredUpTo: UInt64
    /// The sequences of the messages that the leader holds; nil if the mirror must start empty.
    let held: [ClosedRange<UInt64>]?

    func encode(into bytes: inout [UInt8]) {
        bytes.appendNumber(operation)
        bytes.appendNumber(deliveredUpTo)
        bytes.append(held == nil ? 0 : 1)
        MirrorRanges.encode(held ?? [], into: &bytes)
    }

}

extension MirrorBegin {
    /// Nil if the bytes are malformed.
    init?(_ payload: UnsafeRawBufferPointer) {
        var reader = ByteReader(payload)
        guard let operation = reader.uint64(), let delivered = reader.uint64(), let keepsFlag = reader.uint8(),
            let ranges = MirrorRanges.decode(reader.rest)
        else { return nil }
        let keepsMessages = keepsFlag != 0
        self.init(operation: operation, deliveredUpTo: delivered, held: keepsMessages ? ranges : nil)
    }
}

/// Encodes a set of message sequences as a list of ranges. Sizes are in bytes.
///
///     each range      first 8 | last 8
enum MirrorRanges {
    static func encode(_ ranges: [ClosedRange<UInt64>], into bytes: inout [UInt8]) {
        for range in ranges {
            bytes.appendNumber(range.lowerBound)
            bytes.appendNumber(range.upperBound)
        }
    }

    /// Nil if the bytes are not a list of ascending ranges.
    static func decode(_ payload: UnsafeRawBufferPointer) -> [ClosedRange<UInt64>]? {
        var reader = ByteReader(payload)
        var ranges: [ClosedRange<UInt64>] = []
        while reader.remaining > 0 {
            guard let first = reader.uint64(), let last = reader.uint64(), first <= last, last < sequenceLimit else {
                return nil
            }
            if let previousRange = ranges.last, first <= previousRange.upperBound { return nil }
            ranges.append(first...last)
        }
        return ranges
    }
}

/// The operations on a mirrored queue, in the order of the leader. Sizes are in bytes.
///
///     every operation   number 8 | kind 1
///     message           a `Message` | the message as the journal holds it (`MessageRecord`)
///     ended             count 4 | each sequence 8
///     endedRange        first sequence 8 | last sequence 8
///     delivered         arrival number 8
///     chunk             size 4 | bytes
enum MirrorOperation {
    /// The encoded sizes of operations, including their number and kind.
    static let endedRangeBytes = 25
    static let deliveredBytes = 17
    /// The encoded size of an `ended` operation: 13 bytes for its number, kind and count, and 8 for each sequence.
    static func endedBytes(count: Int) -> Int { 13 + count * 8 }

    enum Kind: UInt8 {
        /// A new message. For a body in chunks, the body's id and table are left out, and `chunk` operations follow.
        case message = 1
        /// Messages have left the queue.
        case ended = 2
        /// All messages of a range have left the queue.
        case endedRange = 3
        /// The messages up to an arrival number may have been delivered.
        case delivered = 4
        /// The next part of the body of the preceding message.
        case chunk = 5
    }

    /// The fields in front of the message in a `message` operation.
    ///
    ///     0   sequence         8 bytes
    ///     8   expiry           8 bytes    nanoseconds since 1970
    ///     16  flags            1 byte     2 for a persistent message
    ///     17  size             4 bytes    of the message that follows
    struct Message {
        static let byteCount = 21

        let sequence: UInt64
        let wallExpiry: UInt64
        let flags: UInt8
        let size: Int

        func encode(into bytes: inout [UInt8]) {
            bytes.appendNumber(sequence)
            bytes.appendNumber(wallExpiry)
            bytes.append(flags)
            bytes.appendNumber(UInt32(size))
        }

    }
}

extension MirrorOperation.Message {
    /// Nil if the bytes are malformed.
    init?(from reader: inout ByteReader) {
        guard let sequence = reader.uint64(), sequence < sequenceLimit, let wallExpiry = reader.uint64(),
            let flags = reader.uint8(), let size = reader.uint32()
        else { return nil }
        self.init(sequence: sequence, wallExpiry: wallExpiry, flags: flags, size: Int(size))
    }
}
