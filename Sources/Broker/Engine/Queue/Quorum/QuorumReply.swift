internal import WarrenBasics

/// What the leader of a quorum queue tells a node, in one frame. Sizes are in bytes.
///
///     the frame                       the node's incarnation 8, items
///     every item                      kind 1
///     confirmed, refused, gap, gone, resumed, more   number 8
///     redirect                        node 4; 0 if no leader is known; the sender if it has just become the leader
///     answer                          number 8, kind 1, value 8, second value 8
///     inDoubt                         `PreparedName` 16
///     delivery                        consumer 8, sequence 8, delivery count 4, size 4, message
///
/// Numbers are little-endian.
struct QuorumReply {
    enum Kind: UInt8 {
        case confirmed = 1
        case refused, gap, gone, resumed, more, redirect, answer, delivery, inDoubt
    }

    let node: UInt32
    let incarnation: UInt64
    private(set) var bytes: [UInt8] = []

    init(to node: UInt32, incarnation: UInt64) {
        self.node = node
        self.incarnation = incarnation
        bytes.appendNumber(incarnation)
    }

    /// Reports that all of the node's commands up to and including `number` have been applied.
    mutating func confirmed(_ number: UInt64) { write(.confirmed, number) }
    /// Reports that the publish with this command number was refused.
    mutating func refused(_ number: UInt64) { write(.refused, number) }
    /// Asks the node to resend its commands, because the one with this number never arrived.
    mutating func gap(_ number: UInt64) { write(.gap, number) }
    /// Reports that the queue does not know the consumer any more, and has requeued its deliveries.
    mutating func gone(_ consumer: UInt64) { write(.gone, consumer) }
    /// Reports that the deliveries which the consumer may have missed have been sent again.
    mutating func resumed(_ consumer: UInt64) { write(.resumed, consumer) }

    /// The leader holds back more deliveries for the consumer. The consumer asks for them when it has room.
    mutating func more(_ consumer: UInt64) { write(.more, consumer) }

    private mutating func write(_ kind: Kind, _ number: UInt64) {
        bytes.append(kind.rawValue)
        bytes.appendNumber(number)
    }

    /// Tells the receiving node which node leads the queue; nil if no leader is known. A new leader names itself.
    mutating func redirect(to leader: UInt32?) {
        bytes.append(Kind.redirect.rawValue)
        bytes.appendNumber(leader ?? 0)
    }

    /// Asks whether a transaction from before the node's restart was committed, because the queue still holds
    /// deliveries for it.
    mutating func inDoubt(_ name: PreparedName) {
        bytes.append(Kind.inDoubt.rawValue)
        name.append(to: &bytes)
    }

    /// Adds the answer to one command, which is identified by its command number. The answer's kind says what its two
    /// numbers, `value` and `second`, mean.
    mutating func answer(_ answer: QuorumEffects.Answer) {
        write(.answer, answer.place.number)
        bytes.append(answer.kind.rawValue)
        bytes.appendNumber(answer.value)
        bytes.appendNumber(answer.second)
    }

    mutating func delivery(_ delivery: QuorumEffects.Delivery, _ message: UnsafeRawBufferPointer) {
        write(.delivery, delivery.consumer)
        bytes.appendNumber(delivery.sequence)
        bytes.appendNumber(delivery.deliveryCount)
        bytes.appendNumber(UInt32(truncatingIfNeeded: message.count))
        bytes.append(contentsOf: message)
    }
}

/// Reads the items of a reply. Safe for any input: never reads past the end.
struct QuorumReplyReader {
    enum Item {
        case confirmed(UInt64)
        case refused(UInt64)
        case gap(UInt64)
        case gone(consumer: UInt64)
        case resumed(consumer: UInt64)
        case more(consumer: UInt64)
        case redirect(UInt32)
        case inDoubt(PreparedName)
        case answer(number: UInt64, QuorumAnswer, value: UInt64, second: UInt64)
        case delivery(consumer: UInt64, sequence: UInt64, count: UInt32, UnsafeRawBufferPointer)
    }

    let incarnation: UInt64
    private var reader: ByteReader
    /// Whether an item was malformed, in which case `next` reads no further.
    private(set) var isMalformed = false

    /// Nil if the bytes are too short.
    init?(_ bytes: UnsafeRawBufferPointer) {
        reader = ByteReader(bytes)
        guard let incarnation = reader.uint64() else { return nil }
        self.incarnation = incarnation
    }

    /// The next item; nil at the end, or if the rest is malformed.
    mutating func next() -> Item? {
        guard !isMalformed, let kind = reader.uint8() else { return nil }
        let item = QuorumReply.Kind(rawValue: kind).flatMap { read($0) }
        isMalformed = item == nil
        return item
    }

    private mutating func read(_ kind: QuorumReply.Kind) -> Item? {
        switch kind {
        case .confirmed: return reader.uint64().map(Item.confirmed)
        case .refused: return reader.uint64().map(Item.refused)
        case .gap: return reader.uint64().map(Item.gap)
        case .gone: return reader.uint64().map(Item.gone)
        case .resumed: return reader.uint64().map(Item.resumed)
        case .more: return reader.uint64().map(Item.more)
        case .redirect: return reader.uint32().map(Item.redirect)
        case .inDoubt: return reader.bytes(PreparedName.byteCount).flatMap { PreparedName($0) }.map(Item.inDoubt)
        case .answer:
            guard let number = reader.uint64(), let answer = reader.uint8().flatMap(QuorumAnswer.init),
                let value = reader.uint64(), let second = reader.uint64()
            else { return nil }
            return .answer(number: number, answer, value: value, second: second)
        case .delivery:
            guard let consumer = reader.uint64(), let sequence = reader.uint64(), let deliveryCount = reader.uint32(),
                let size = reader.uint32(), let message = reader.bytes(Int(size))
            else { return nil }
            return .delivery(consumer: consumer, sequence: sequence, count: deliveryCount, message)
        }
    }
}

/// Asks the leader to send a consumer's deliveries again.
///
///     0   node             4 bytes
///     4   incarnation      8 bytes
///     12  consumer         8 bytes
///     20  after            8 bytes    the last sequence that the consumer received
struct QuorumResume {
    let node: UInt32
    let incarnation: UInt64
    let consumer: UInt64
    let after: UInt64

    func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendNumber(node)
        bytes.appendNumber(incarnation)
        bytes.appendNumber(consumer)
        bytes.appendNumber(after)
        return bytes
    }
}

extension QuorumResume {
    /// Nil if the bytes are malformed.
    init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = ByteReader(bytes)
        guard let node = reader.uint32(), let incarnation = reader.uint64(), let consumer = reader.uint64(),
            let after = reader.uint64(), reader.remaining == 0
        else { return nil }
        self.init(node: node, incarnation: incarnation, consumer: consumer, after: after)
    }
}
