internal import WarrenAMQP
internal import WarrenJournal

/// The address of a channel that consumes direct replies: its node, and the random id of its reply queue.
struct ReplyAddress: Equatable {
    /// The high bits that mark the id of a reply queue. No other kind of queue has all of these bits set in its id.
    static let idBits: UInt64 = 0b111 << randomBitCount
    /// How many of an id's low bits are random.
    private static var randomBitCount: Int { 59 }
    private static let prefix = DirectReplyTo.name + "."

    let node: UInt32
    let id: UInt64

    /// Creates an address on `node` with a random queue id.
    init(on node: Node) {
        self.node = node.number
        id = Self.idBits | UInt64(node.randomNumber(below: 1 << Self.randomBitCount))
    }

    /// Creates an address from its parts. Returns nil if `id` is not the id of a reply queue.
    init?(node: UInt32, id: UInt64) {
        let highBits = id >> Self.randomBitCount
        guard highBits == Self.idBits >> Self.randomBitCount else { return nil }
        self.node = node
        self.id = id
    }

    /// Parses an address from its text form. Returns nil if `name` is not a reply address.
    init?(_ name: String) {
        guard name.hasPrefix(Self.prefix) else { return nil }
        let parts = name.dropFirst(Self.prefix.count).split(separator: ".")
        guard parts.count == 2, let node = UInt32(parts[0]), let id = UInt64(parts[1], radix: 36) else { return nil }
        self.init(node: node, id: id)
    }

    /// Parses the routing key of a message that is published to `exchange`. Returns nil if the key is not a reply
    /// address, or if the exchange is not the default exchange, which alone routes to reply addresses.
    init?(key: some Collection<UInt8>, of exchange: Exchange) {
        guard exchange.name.isEmpty else { return nil }
        self.init(String(decoding: key, as: UTF8.self))
    }

    /// The address as text, which an RPC server sees in a request's `reply_to` property.
    var name: String { "\(Self.prefix)\(node).\(String(id, radix: 36))" }
}

/// Requests and replies without a declared queue (RabbitMQ, "Direct Reply-to").
///
/// Replies wait in a hidden reply queue until the channel has room. Only the channel's node knows that queue: it
/// appears in no queue list, virtual host or cluster metadata. The queue is deleted when its consumer ends. Other nodes
/// reach it over a relay.
extension Channel {
    /// Handles a `basic.consume` of the pseudo-queue `DirectReplyTo.name`: creates the channel's hidden reply queue and
    /// starts a consumer on it.
    /// - Throws: If the consumer uses manual acks, or the channel already consumes replies.
    func consumeReplies(_ consume: BasicConsume) throws(ProtocolException) {
        guard consume.noAck else { throw ProtocolException(.preconditionFailed, "reply consumer cannot acknowledge") }
        guard replyQueue == nil else { throw ProtocolException(.preconditionFailed, "reply consumer already set") }
        let queue = Queue(at: ReplyAddress(on: node), in: connection.virtualHost, node: node)
        node.topology.addUnlisted(queue)
        replyQueue = queue
        let consumer = Consumer(consume, channel: self, queue: queue, prefetch: 0)
        reply(to: .basicConsume(consume), .consuming(consumer, queue), noWait: consume.noWait)
    }
}

extension Node {
    /// Delivers a published message to each reply address in its route, or forwards it to that address's node. The
    /// caller keeps its reference to the record.
    func deliverReplies(of publish: Publish) {
        guard let record = publish.message.record else { return }
        for address in publish.route.replies {
            guard let queue = replyQueue(at: address, in: publish.route.virtualHost) else { continue }
            if let relayed = queue.relayed {
                // The reply queue is on another node. The reply is sent there without asking for a confirm.
                relayed.notify(record, publish.message, to: [queue])
            } else {
                waitingReplies.append(record, to: queue)
            }
        }
    }

    /// Deletes a reply queue after its consumer has ended.
    func endReplies(to queue: Queue) {
        waitingReplies.forget(queue)
        _ = retire(queue)
        // Relays from other nodes may have cached routes to the queue, which must not be used again.
        topology.invalidateRoutes()
    }

    /// Answers a `queue.declare` of a reply address, which an RPC server uses to check that its client is still
    /// connected. Declaring `DirectReplyTo.name` itself always succeeds, because some libraries declare every queue
    /// that they consume from.
    ///
    /// Returns nil if the address is on another node, which then answers later.
    func declareReplies(
        _ request: NodeRequest, _ name: String, from origin: Origin, in host: VirtualHost
    ) throws(ProtocolException) -> NodeAnswer? {
        let successAnswer = NodeAnswer.declared(queue: name, messages: 0, consumers: 1)
        guard name != DirectReplyTo.name else { return successAnswer }
        guard let address = ReplyAddress(name), let queue = replyQueue(at: address, in: host) else {
            throw .noQueue(name, host.name)
        }
        return queue.isLocal ? successAnswer : try queue.carryOut(request, from: origin)
    }

    /// The reply queue at an address. For an address on another node, this returns a temporary proxy, because only that
    /// node knows whether the queue exists.
    func replyQueue(at address: ReplyAddress, in host: VirtualHost) -> Queue? {
        if address.node == number {
            guard let localQueue = queue(id: address.id), localQueue.virtualHost === host else { return nil }
            return localQueue
        }
        guard let cluster, cluster.peersUp.contains(address.node) else { return nil }
        return Queue(at: address, in: host, node: self)
    }
}

extension Queue {
    /// Creates the reply queue for an address on this node, or a proxy for it if the address is on another node.
    fileprivate convenience init(at address: ReplyAddress, in host: VirtualHost, node: Node) {
        var settings = QueueDefinition()
        if address.node != node.number { settings.home = QueueHome(node: address.node, incarnation: 0) }
        self.init(id: address.id, name: address.name, virtualHost: host, settings: settings, node: node)
    }

    /// Whether this is the hidden queue that holds a channel's direct replies.
    var isForReplies: Bool { id & ReplyAddress.idBits == ReplyAddress.idBits }
}
