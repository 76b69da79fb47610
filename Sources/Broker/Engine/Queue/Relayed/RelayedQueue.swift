internal import WarrenAMQP
internal import WarrenJournal

/// A classic queue whose messages are on another node, its home. Everything goes over the relay of the client that uses
/// the queue.
final class RelayedQueue {
    /// Owns this object.
    unowned let queue: Queue
    /// Unowned: the node outlives everything it owns.
    private unowned(unsafe) let node: Node
    /// The number of the node that holds the messages.
    let home: UInt32
    /// This node's copy of the messages, if it mirrors the queue or once did.
    var copy: ClassicQueue?
    /// The number of ready messages, as last reported by the home.
    private(set) var readyCount = 0
    /// The channel of the message that the node itself has just published, until `answerWhenPublished` takes it.
    private var publishing: RelayChannel?

    init(_ queue: Queue, on home: UInt32, copy: ClassicQueue?) {
        self.queue = queue
        node = queue.node
        self.home = home
        self.copy = copy
    }

    private var relays: Relays? { node.cluster?.relays }

    /// The error for requests while the home is down (RabbitMQ, `rabbit_amqqueue:absent`).
    private var downException: ProtocolException {
        guard queue.isDurable else { return .noQueue(queue.name, queue.virtualHost.name) }
        let names = node.cluster?.configuration.names ?? []
        let name = names.indices.contains(Int(home) - 1) ? names[Int(home) - 1] : "\(home)"
        return ProtocolException(
            .notFound,
            "home node '\(name)' of durable queue '\(queue.name)' in vhost '\(queue.virtualHost.name)' is down or "
                + "inaccessible")
    }

    private func known(_ channel: Channel) -> (Relay, RelayChannel)? {
        guard let relay = channel.connection.relays[home], let inner = relay.known(channel.reference),
            !inner.isClosing
        else { return nil }
        return (relay, inner)
    }

    // MARK: Messages

    func isBackedUp(for connection: Connection) -> Bool { connection.relays[home]?.mustWait() ?? false }

    /// Sends one copy of a message for several queues on this home.
    ///
    /// - Parameters:
    ///   - channel: The publishing channel; nil if the node itself publishes.
    ///   - number: The publish's sequence number in confirm mode. The home's answer confirms or refuses it.
    func publish(
        _ record: RecordPosition, _ message: PublishedMessage, to queues: [Queue], from channel: Channel?,
        number: UInt64?, kind: PublishKind
    ) {
        guard let channel else { return publish(record, message, to: queues, kind: kind) }
        guard let relay = relays?.relay(of: channel.connection, to: home) else {
            if let number { return channel.settleConfirms(number, through: number, isRefused: true) }
            node.statistics.messages.dropUnroutable &+= 1
            channel.counters.dropUnroutable &+= 1
            return
        }
        let inner = relay.channel(for: channel)
        for queue in queues { relay.needs(queue) }
        // Confirm mode cannot be turned off, so every publish that the home will confirm has a number to record here.
        if let number {
            inner.published(number)
            if let recorder = node.recorder, recorder.isWatching {
                let watched = recorder.watched(of: queues)
                if !watched.isEmpty { inner.watch(number, to: watched) }
            }
        }
        node.store.memory.retain(record)
        relay.outbox.append(
            record, bodyBytes: message.bodyBytes, for: queues.map(\.id), on: inner.number)
        relay.noteSending()
        relay.noteUse(of: inner)
    }

    /// Publishes a message that comes from the node itself. It gets a channel of its own, so that any confirm on that
    /// channel is for this message.
    private func publish(_ record: RecordPosition, _ message: PublishedMessage, to queues: [Queue], kind: PublishKind) {
        // A home that does not confirm must not exhaust the channel numbers.
        guard let relay = relays?.relay(ofControlIn: queue.virtualHost.name, to: home),
            relay.channels.count < Limits.relayChannels
        else { return }
        let inner = relay.openForControl()
        publishing = inner
        relay.send(ConfirmSelect(noWait: true), on: inner)
        send(record, message, to: queues, on: inner, of: relay, kind: kind)
    }

    /// Sends a message without asking for a confirm; see `PublishOrigin.notice`.
    func notify(_ record: RecordPosition, _ message: PublishedMessage, to queues: [Queue]) {
        guard let relay = relays?.relay(ofControlIn: queue.virtualHost.name, to: home),
            relay.channels.count < Limits.relayChannels
        else { return }
        send(record, message, to: queues, on: relay.channelForNotices(), of: relay)
    }

    private func send(
        _ record: RecordPosition, _ message: PublishedMessage, to queues: [Queue], on inner: RelayChannel,
        of relay: Relay, kind: PublishKind = .ordinary
    ) {
        for queue in queues { relay.needs(queue) }
        node.store.memory.retain(record)
        relay.outbox.append(record, bodyBytes: message.bodyBytes, for: queues.map(\.id), on: inner.number, kind: kind)
        relay.noteSending()
    }

    func commit(_ end: TransactionEnd, of channel: Channel) -> Bool {
        guard let (relay, inner) = known(channel), inner.isUncommitted else { return false }
        relay.commit(inner, for: end)
        return true
    }

    /// Answers a request of the control plane when the home has confirmed or refused the message that the node has just
    /// published. The request is never retried at a new leader, which may lack the message.
    func answerWhenPublished(_ request: UInt64) {
        guard let inner = publishing.take() else {
            let failure = NodeAnswer.failed(downException)
            return node.later(
                .control { node in
                    node.answerControl(request, failure)
                    return true
                })
        }
        inner.question = RelayChannel.Question(queue: queue, relayed: self, origin: .control(request))
    }

    // MARK: Consumers

    /// Forwards a client's `basic.cancel` to the home. Returns whether the reply must wait for deliveries that are in
    /// flight.
    func cancel(_ consumer: Consumer) -> Bool {
        // The consumer may be in `attaching`, if it is moving to this home and has not been accepted yet.
        guard let (relay, inner) = known(consumer.channel),
            inner.consumers[consumer.tag] === consumer || inner.attaching[consumer.tag] === consumer
        else { return false }
        inner.question = RelayChannel.Question(
            queue: queue, relayed: self, origin: .channel(consumer.channel.reference), cancelled: consumer.tag)
        relay.send(BasicCancel(consumerTag: consumer.tag), on: inner)
        return true
    }

    func stopped(_ consumer: Consumer) {
        guard let (relay, inner) = known(consumer.channel), inner.consumers[consumer.tag] === consumer else { return }
        // Keep the consumer in `inner.consumers` until the home confirms, so that deliveries still in flight can be
        // requeued.
        relay.send(BasicCancel(consumerTag: consumer.tag), on: inner)
    }

    /// Whether the home will report the end of a consumer. It does so after the consumer's last deliveries.
    func willTellEnd(of consumer: Consumer) -> Bool {
        known(consumer.channel)?.1.consumers[consumer.tag] === consumer
    }

    /// Starts a consumer at this home again, after the queue has moved here or the link was lost.
    func attach(_ consumer: Consumer) {
        let client = consumer.channel
        guard client.phase == .open, let relay = relays?.relay(of: client.connection, to: home) else { return }
        let inner = relay.channel(for: client)
        guard inner.consumers[consumer.tag] == nil, inner.attaching[consumer.tag] == nil, !inner.isClosing else {
            return
        }
        relay.needs(queue)
        inner.attaching[consumer.tag] = consumer
        if consumer.prefetch != inner.prefetch {
            inner.prefetch = consumer.prefetch
            relay.send(BasicQos(prefetchCount: UInt16(clamping: consumer.prefetch)), on: inner)
        }
        relay.send(
            BasicConsume(
                queue: queue.name, consumerTag: consumer.tag, noAck: consumer.isAutomaticAck,
                exclusive: consumer.isExclusive, arguments: consumer.arguments),
            on: inner)
    }

    func resume(_ consumer: Consumer) { consumer.channel.connection.relays[home]?.resume() }

    // MARK: Requests

    func carryOut(_ request: NodeRequest, from origin: Origin) throws(ProtocolException) -> NodeAnswer? {
        var client: Channel?
        if case .channel(let reference) = origin {
            client = node.channel(reference)
            // The client's channel has ended.
            guard let client, client.phase == .open else { return .done }
            // The queue has moved to another node, and the node that sent this request does not know it yet.
            guard !client.connection.isRelay else { return .moved }
        }
        let relay =
            client.map { relays?.relay(of: $0.connection, to: home) }
            ?? relays?.relay(ofControlIn: queue.virtualHost.name, to: home)
        guard let relay else {
            guard hasSuccessor else { throw downException }
            askAgain(request, from: origin)
            return nil
        }
        let inner = client.map(relay.channel) ?? relay.openForControl()
        relay.needs(queue)
        inner.question = RelayChannel.Question(queue: queue, relayed: self, origin: origin, request: request)
        switch request {
        case .declareQueue: relay.send(QueueDeclare(queue: queue.name, passive: true), on: inner)
        case .deleteQueue(_, let ifUnused, let ifEmpty):
            relay.send(QueueDelete(queue: queue.name, ifUnused: ifUnused, ifEmpty: ifEmpty), on: inner)
        case .purgeQueue: relay.send(QueuePurge(queue: queue.name), on: inner)
        case .get(_, let noAck): relay.send(BasicGet(queue: queue.name, noAck: noAck), on: inner)
        case .consume(_, var consume, let prefetch):
            guard let client else { return .done }
            if prefetch != inner.prefetch {
                inner.prefetch = prefetch
                relay.send(BasicQos(prefetchCount: UInt16(clamping: prefetch)), on: inner)
            }
            inner.question?.consumer = Consumer(consume, channel: client, queue: queue, prefetch: prefetch)
            consume.noWait = false
            consume.queue = queue.name
            relay.send(consume, on: inner)
        case .declareExchange, .deleteExchange, .bind, .unbind, .cancel, .reap:
            inner.question = nil
            return .done
        }
        return nil
    }

    /// Whether a request should wait for a failover: the home went down only recently, and a mirror can take over.
    /// RabbitMQ also retries until a mirror has taken over (`rabbit_amqqueue:with`).
    private var hasSuccessor: Bool {
        guard let mirrors = node.cluster?.mirrors, let mirroring = queue.mirroring else { return false }
        let now = node.now.nanoseconds
        let before = now - min(now, Limits.proposalMilliseconds * 1_000_000)
        return !mirrors.isDown(home, at: before) && mirrors.successor(in: mirroring, of: queue) != nil
    }

    /// Retries a request at the current leader, once this node has applied the metadata up to an index.
    func askAgain(_ request: NodeRequest, from origin: Origin, after index: UInt64 = 0) {
        // The queue is already deleted. Do not retry the deletion, because a new queue may have the same name by now.
        if queue.isDeleted, case .deleteQueue = request { return node.answer(origin, .removed(messages: 0)) }
        // If the queue is deleted or is local by now, submit the request at once, because nothing would resume it if it
        // were postponed.
        guard !queue.isDeleted, !queue.isLocal else {
            return node.submit(request, from: origin, in: queue.virtualHost)
        }
        queue.postpone(request, from: origin)
        relays?.attachLater(to: queue, after: index)
    }

    /// Retries or answers a request whose home went down before replying.
    func isDown(for question: RelayChannel.Question) {
        let hasMoved = queue.isDeleted || queue.relayed !== self
        if let request = question.request, hasMoved || hasSuccessor {
            return askAgain(request, from: question.origin)
        }
        node.answer(question.origin, question.cancelled == nil ? .failed(downException) : .done)
    }

    func heard(readyCount: Int) { self.readyCount = readyCount }

    // MARK: Deletion

    /// The home has deleted the queue. The request is answered when the deletion is applied here too.
    func hasBeenDeleted(_ answer: NodeAnswer, for origin: Origin) {
        if queue.isDeleted { node.answer(origin, answer) } else { queue.deletionsAwaited.append((origin, answer)) }
    }
}
