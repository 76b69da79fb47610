import WarrenAMQP

/// One channel of a client with its requests, publishes and deliveries, as both ends know them.
final class ClusterChannel {
    /// An answer that the channel waits for.
    enum Expected {
        case method(MethodID)
        case declare(String, askedAt: UInt64)
        case purge(ClusterLoss)
        case delete(ClusterLoss)
        case get(String, noAck: Bool)
        case consume(ClusterConsumer)
        case cancel(ClusterConsumer)
        case commit(ClusterTransaction)
        case rollback(ClusterTransaction)
    }

    let number: UInt16
    /// Unique in the whole simulation.
    let id: Int
    unowned let connection: ClusterConnection
    let isTransactional: Bool
    var isOpen = false
    /// The client has asked to close the channel.
    var isClosing = false
    /// The node has ended the channel, or the connection has ended.
    var isEnded = false
    /// Both sides have closed the channel, so that its number can be used again.
    var isNumberFree = false
    var expected: [Expected] = []
    var content: ClusterContent?

    var publishCount = 0
    /// All publishes of the channel, by publish number less one.
    var published: [ClusterMessage] = []
    var firstUnanswered = 0
    var transaction = ClusterTransaction()
    /// Queues that this channel has declared, with the time of the request.
    var declared: [String: UInt64] = [:]

    var lastTag: UInt64 = 0
    var consumers: [ClusterConsumer] = []
    /// Deliveries that the client has and has not settled.
    var inHand: [ClusterDelivery] = []
    /// Acknowledgements that are not certain to have been applied.
    var acks: [ClusterAck] = []

    init(number: UInt16, id: Int, on connection: ClusterConnection, isTransactional: Bool) {
        self.number = number
        self.id = id
        self.connection = connection
        self.isTransactional = isTransactional
    }

    var name: String { "client \(connection.client.number) channel \(id)" }
    var unanswered: Int { published.count - firstUnanswered }

    func skipAnswered() {
        while firstUnanswered < published.count, published[firstUnanswered].state != .unknown { firstUnanswered += 1 }
    }
}

/// A consumer, with what it has received.
final class ClusterConsumer {
    let tag: String
    /// For direct replies: the channel's address, once the node has made it.
    var queue: String
    let noAck: Bool
    var isCancelled = false
    /// By publishing channel and priority: the highest publish number that came as new.
    var lastNumbers: [[Int]: Int] = [:]
    var lastPriority = UInt8.max
    /// Under which leader of a mirrored queue that was.
    var reign: ClusterReign?

    init(tag: String, queue: String, noAck: Bool) {
        self.tag = tag
        self.queue = queue
        self.noAck = noAck
    }

    var isForReplies: Bool { queue.hasPrefix(DirectReplyTo.name) }
}

/// A delivery, or the answer to a `basic.get`.
final class ClusterDelivery {
    let tag: UInt64
    let queue: String
    let consumer: ClusterConsumer?
    let isRedelivered: Bool
    let noAck: Bool
    /// When the node sent it.
    let time: UInt64
    /// The node that sent it.
    unowned let node: ClusterNode
    var copy: ClusterCopy?
    /// The leader of a mirrored queue that sent this to a consumer. Nil if the node has just heard of another leader,
    /// and for `basic.get`, whose answer may come from the old leader.
    private(set) var reign: ClusterReign?

    init(
        tag: UInt64, queue: String, consumer: ClusterConsumer?, isRedelivered: Bool, noAck: Bool, time: UInt64,
        node: ClusterNode
    ) {
        self.tag = tag
        self.queue = queue
        self.consumer = consumer
        self.isRedelivered = isRedelivered
        self.noAck = noAck
        self.time = time
        self.node = node
        if consumer != nil, let known = node.reigns[queue], known == node.reign(of: queue) { reign = known }
    }
}

/// The time of one leader of a mirrored queue: its epoch, and the latest life of its node in that time.
struct ClusterReign: Equatable {
    let epoch: UInt64
    let life: Int
}

/// A content that is coming in.
struct ClusterContent {
    let delivery: ClusterDelivery
    var size: UInt64?
    var body: [UInt8] = []
}

/// An acknowledgement, and how many publishes its channel had sent by then.
struct ClusterAck {
    let delivery: ClusterDelivery
    let node: UInt32
    let publishesBefore: Int
    let isDiscard: Bool
}

/// The messages and acknowledgements of a transaction.
final class ClusterTransaction {
    var messages: [ClusterMessage] = []
    var acks: [ClusterAck] = []
    var isEmpty: Bool { messages.isEmpty && acks.isEmpty }
}
