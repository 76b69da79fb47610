/// Where a publish goes.
struct ClusterAddress {
    var exchange = ""
    var key = ""
    /// The keys in `CC` and in `BCC`.
    var copies: [String] = []
    var blindCopies: [String] = []

    static let fanout = ClusterAddress(exchange: ClusterTopology.fanout)

    /// The queues and the addresses for direct replies that it leads to.
    var queues: [String] { exchange.isEmpty ? [key] + copies + blindCopies : ClusterTopology.fannedOut }
}

extension ClusterAddress {
    init(_ queue: String) { self.init(key: queue) }
}

/// A message that a client of the simulated cluster published, with its copies in the queues.
final class ClusterMessage {
    enum State {
        /// On its way, or never answered.
        case unknown
        /// In a transaction that is not committed yet.
        case held
        /// Confirmed, or in a transaction whose commit was answered.
        case promised
        /// Refused: a queue may have it or not.
        case refused
        /// In a transaction that was never committed: no queue may have it.
        case abandoned
    }

    let id: Int
    let isTransactional: Bool
    /// The channel that published the message, and the publish's number on that channel, from 1.
    let publisher: Int
    let number: Int
    let queues: [String]
    let isPersistent: Bool
    let body: [UInt8]
    let priority: UInt8
    /// The node that got the publish.
    let node: UInt32
    let sentAt: UInt64
    /// When the node confirmed the message or its commit.
    var promisedAt: UInt64?
    var state = State.unknown
    /// One copy for each queue.
    private(set) var copies: [ClusterCopy] = []
    /// Acknowledgements of the same transaction, until the commit is certain.
    var settles: [ClusterAck] = []

    init(
        id: Int, channel: ClusterChannel, number: Int, queues: [String], isPersistent: Bool, priority: UInt8, size: Int,
        sentAt: UInt64
    ) {
        self.id = id
        isTransactional = channel.isTransactional
        publisher = channel.id
        self.number = number
        self.queues = queues
        self.isPersistent = isPersistent
        self.priority = priority
        node = channel.connection.home.number
        self.sentAt = sentAt
        let start = Array("m\(id):".utf8)
        body = start + (0..<max(0, size - start.count)).map { UInt8(truncatingIfNeeded: 97 + ($0 + id) % 26) }
        copies = queues.map { ClusterCopy(of: self, in: $0) }
        for copy in copies {
            guard let target = ClusterTopology.queue(copy.queue)?.deadLettersTo else { continue }
            let deadLetter = ClusterCopy(of: self, in: target)
            deadLetter.isDeadLetter = true
            copy.deadLetter = deadLetter
            copies.append(deadLetter)
        }
    }

    func copy(in queue: String) -> ClusterCopy? { copies.first { $0.queue == queue } }

    /// The message's id, read from its body.
    static func id(of body: [UInt8]) -> Int? {
        guard body.first == UInt8(ascii: "m"), let end = body.firstIndex(of: UInt8(ascii: ":")) else { return nil }
        return Int(String(decoding: body[1..<end], as: UTF8.self))
    }
}

/// A message in one queue.
final class ClusterCopy {
    unowned let message: ClusterMessage
    let queue: String
    /// Whether the queue certainly existed when the message was published.
    var isCertain = false
    /// The copy exists only if the original is discarded, expires, overflows or is delivered too often. It may come more
    /// than once.
    var isDeadLetter = false
    /// The copy in the dead-letter queue, in case that happens to this one.
    var deadLetter: ClusterCopy?
    /// How often clients discarded the message.
    var discards = 0
    /// How often clients acknowledged or discarded the message, or got it without acknowledgement.
    var settlements = 0
    var deliveries = 0
    /// When it was delivered as new for the first time.
    var deliveredAsNewAt: UInt64?
    /// That delivery's consumer and its node.
    var firstConsumer: (tag: String, node: UInt32)?
    /// The message may be gone: a client has settled it, or it was delivered without acknowledgement.
    var mayBeGone: Bool { settlements > 0 }
    /// Since then the message must not come any more.
    var goneSince: UInt64?
    var isDrained = false

    init(of message: ClusterMessage, in queue: String) {
        self.message = message
        self.queue = queue
    }

    var name: String { "message \(message.id) in \(queue)" }
}

/// A purge or a deletion: until it is known to be over, it may remove any message of its queue.
final class ClusterLoss {
    let queue: String
    let isDeletion: Bool
    let began: UInt64
    /// Nil while the operation may still take effect.
    var ended: UInt64?

    init(_ queue: String, isDeletion: Bool, began: UInt64) {
        self.queue = queue
        self.isDeletion = isDeletion
        self.began = began
    }
}
