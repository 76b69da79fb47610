internal import WarrenAMQP
internal import WarrenJournal

/// A classic queue whose messages are on another node, its home. Everything goes over the relay of the client that uses
/// the queue.
final class RelayedQueue {
    unowned let queue: Queue
    /// Unowned: the node outlives everything it owns.
    private unowned(unsafe) let node: Node
    /// The number of the node that holds the messages.
    let home: UInt32
    /// This node's copy of the messages, if it mirrors the queue or once did.
    var copy: ClassicQueue?
    /// The number of ready messages, as last reported by the home.
    private(set) var readyCount = 0
    /// The relay channel on which the node itself has just published a message. `answerWhenPublished` takes it, in
    /// order to wait there for the confirm.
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
        // Nodes are numbered from 1.
        let homeIndex = Int(home) - 1
        let name = names.indices.contains(homeIndex) ? names[homeIndex] : "\(home)"
        return ProtocolException(
            .notFound,
            "home node '\(name)' of durable queue '\(queue.name)' in vhost '\(queue.virtualHost.name)' is down or "
                + "inaccessible")
    }

    /// The existing relay to the home, and its channel for a client's channel. Nil if there is no such channel or it is
    /// closing.
    private func usableRelayChannel(for channel: Channel) -> (relay: Relay, channel: RelayChannel)? {
        guard let relay = channel.connection.relays[home],
            let relayChannel = relay.existingChannel(for: channel.reference),
            !relayChannel.isClosing
        else { return nil }
        return (relay, relayChannel)
    }

    // MARK: Messages

    func isBackedUp(for connection: Connection) -> Bool { connection.relays[home]?.mustWait() ?? false }

    /// Sends one copy of a message for several queues on this home.
    ///
    /// - Parameters:
    ///   - channel: The publishing channel; nil if the node itself publishes.
    ///   - number: The publish's sequence number in confirm mode. The home's answer confirms or refuses it.
    ///   - kind: What a full queue does with the message. It is passed on only if the node itself publishes.
    func publish(
        _ record: RecordPosition, _ message: PublishedMessage, to queues: [Queue], from channel: Channel?,
        number: UInt64?, kind: PublishKind
    ) {
        guard let channel else { return publish(record, message, to: queues, kind: kind) }
        guard let relay = relays?.relay(of: channel.connection, to: home) else {
            // The home is unreachable. Refuse the publish if it expects a confirm, and otherwise count it as dropped.
            if let number { return channel.settleConfirms(number, through: number, isRefused: true) }
            node.statistics.messages.dropUnroutable &+= 1
            channel.counters.dropUnroutable &+= 1
            return
        }
        let relayChannel = relay.channel(for: channel)
        for queue in queues { relay.requireMetadata(for: queue) }
        // The home's confirms are matched to the client's numbers by counting, which works because a channel in
        // confirm mode stays in it and numbers every publish.
        if let number {
            expectConfirm(number, for: queues, on: relayChannel)
        }
        node.store.memory.retain(record)
        relay.outbox.append(
            record, bodyBytes: message.bodyBytes, for: queues.map(\.id), on: relayChannel.number)
        relay.noteSending()
        relay.noteUse(of: relayChannel)
    }

    /// Remembers a publish until the home confirms it, together with those of its queues that the recorder watches.
    private func expectConfirm(_ number: UInt64, for queues: [Queue], on relayChannel: RelayChannel) {
        relayChannel.published(number)
        if let recorder = node.recorder, recorder.isWatching {
            let watchedQueues = recorder.watched(of: queues)
            if !watchedQueues.isEmpty { relayChannel.watch(number, to: watchedQueues) }
        }
    }

    /// Publishes a message that comes from the node itself. It gets a channel of its own, so that any confirm on that
    /// channel is for this message. If the home is down or the relay has too many channels, nothing is sent and
    /// `answerWhenPublished` reports the failure.
    private func publish(_ record: RecordPosition, _ message: PublishedMessage, to queues: [Queue], kind: PublishKind) {
        // A home that does not confirm must not exhaust the channel numbers.
        guard let relay = relays?.relay(ofControlIn: queue.virtualHost.name, to: home),
            relay.channels.count < Limits.relayChannels
        else { return }
        let relayChannel = relay.openForControl()
        publishing = relayChannel
        relay.send(ConfirmSelect(noWait: true), on: relayChannel)
        send(record, message, to: queues, on: relayChannel, of: relay, kind: kind)
    }

    /// Sends a message without asking for a confirm; see `PublishOrigin.notice`. The message is dropped if the home is
    /// down or the relay has too many channels.
    func notify(_ record: RecordPosition, _ message: PublishedMessage, to queues: [Queue]) {
        guard let relay = relays?.relay(ofControlIn: queue.virtualHost.name, to: home),
            relay.channels.count < Limits.relayChannels
        else { return }
        send(record, message, to: queues, on: relay.channelForNotices(), of: relay)
    }

    /// Adds a message to the relay's outbox, which releases the record when it has been sent.
    private func send(
        _ record: RecordPosition, _ message: PublishedMessage, to queues: [Queue], on relayChannel: RelayChannel,
        of relay: Relay, kind: PublishKind = .ordinary
    ) {
        for queue in queues { relay.requireMetadata(for: queue) }
        node.store.memory.retain(record)
        relay.outbox.append(
            record, bodyBytes: message.bodyBytes, for: queues.map(\.id), on: relayChannel.number, kind: kind)
        relay.noteSending()
    }

    /// Commits what a client's channel has sent to the home in its transaction. Returns true if `end` must wait for the
    /// home's answer, and false if there is nothing to commit.
    func commit(_ end: TransactionEnd, of channel: Channel) -> Bool {
        guard let (relay, relayChannel) = usableRelayChannel(for: channel), relayChannel.isUncommitted else {
            return false
        }
        relay.commit(relayChannel, for: end)
        return true
    }

    /// Answers a request of the control plane when the home has confirmed or refused the message that the node has just
    /// published. If the message could not be sent, the request fails in a later task. It is never retried at a new
    /// leader, which may lack the message.
    func answerWhenPublished(_ request: UInt64) {
        guard let relayChannel = publishing.take() else {
            let failure = NodeAnswer.failed(downException)
            return node.scheduleTask(
                .control { node in
                    node.answerControl(request, failure)
                    return true  // The task is finished.
                })
        }
        relayChannel.question = RelayChannel.Question(queue: queue, relayed: self, origin: .control(request))
    }

    // MARK: Consumers

    /// Forwards a client's `basic.cancel` to the home. Returns whether the reply must wait for deliveries that are in
    /// flight.
    func cancel(_ consumer: Consumer) -> Bool {
        guard let (relay, relayChannel) = usableRelayChannel(for: consumer.channel) else { return false }
        // The consumer may be in `attaching`, if it is moving to this home and has not been accepted yet.
        let isKnownToHome =
            relayChannel.consumers[consumer.tag] === consumer || relayChannel.attaching[consumer.tag] === consumer
        guard isKnownToHome else { return false }
        relayChannel.question = RelayChannel.Question(
            queue: queue, relayed: self, origin: .channel(consumer.channel.reference), cancelled: consumer.tag)
        relay.send(BasicCancel(consumerTag: consumer.tag), on: relayChannel)
        return true
    }

    /// Cancels a consumer at the home, after it has been stopped on this node while its channel stays open.
    func stopped(_ consumer: Consumer) {
        guard let (relay, relayChannel) = usableRelayChannel(for: consumer.channel),
            relayChannel.consumers[consumer.tag] === consumer
        else { return }
        // Keep the consumer in `relayChannel.consumers` until the home confirms, so that deliveries still in flight can
        // be requeued.
        relay.send(BasicCancel(consumerTag: consumer.tag), on: relayChannel)
    }

    /// Whether the home will report the end of a consumer. It does so after the consumer's last deliveries.
    func homeWillReportEnd(of consumer: Consumer) -> Bool {
        usableRelayChannel(for: consumer.channel)?.channel.consumers[consumer.tag] === consumer
    }

    /// Starts a consumer at this home again, after the queue has moved here or the link was lost.
    func attach(_ consumer: Consumer) {
        let client = consumer.channel
        guard client.phase == .open, let relay = relays?.relay(of: client.connection, to: home) else { return }
        let relayChannel = relay.channel(for: client)
        let isTagInUse = relayChannel.consumers[consumer.tag] != nil || relayChannel.attaching[consumer.tag] != nil
        guard !isTagInUse, !relayChannel.isClosing else { return }
        relay.requireMetadata(for: queue)
        relayChannel.attaching[consumer.tag] = consumer
        setPrefetch(consumer.prefetch, on: relayChannel, of: relay)
        relay.send(
            BasicConsume(
                queue: queue.name, consumerTag: consumer.tag, noAck: consumer.isAutomaticAck,
                exclusive: consumer.isExclusive, arguments: consumer.arguments),
            on: relayChannel)
    }

    /// Sets the prefetch for the next consumer on a relay's channel, unless it has that value already.
    private func setPrefetch(_ prefetch: Int, on relayChannel: RelayChannel, of relay: Relay) {
        guard prefetch != relayChannel.prefetch else { return }
        relayChannel.prefetch = prefetch
        relay.send(BasicQos(prefetchCount: UInt16(clamping: prefetch)), on: relayChannel)
    }

    /// Continues with the deliveries that wait in the relay of the consumer's connection.
    func resume(_ consumer: Consumer) { consumer.channel.connection.relays[home]?.resume() }

    // MARK: Requests

    /// Forwards a request to the home, or postpones it if the home is down and a mirror can take over. Returns nil if
    /// the answer comes later.
    ///
    /// - Throws: `NOT_FOUND` if the home is down and no mirror can take over.
    func carryOut(_ request: NodeRequest, from origin: Origin) throws(ProtocolException) -> NodeAnswer? {
        var client: Channel?
        if case .channel(let reference) = origin {
            client = node.channel(reference)
            // The client's channel has ended.
            guard let client, client.phase == .open else { return .done }
            // A request that came over a relay is not relayed again. The queue has moved away from this node, and the
            // sender does not know it yet.
            guard !client.connection.isRelay else { return .moved }
        }
        guard let relay = relayToHome(for: client) else {
            guard hasSuccessor else { throw downException }
            askAgain(request, from: origin)
            return nil
        }
        return forward(request, from: origin, of: client, over: relay)
    }

    /// The relay of a client's connection, or of the control plane if there is no client; nil while the home is down.
    private func relayToHome(for client: Channel?) -> Relay? {
        guard let client else { return relays?.relay(ofControlIn: queue.virtualHost.name, to: home) }
        return relays?.relay(of: client.connection, to: home)
    }

    /// Sends a request to the home as an AMQP method. Returns nil if the answer comes later.
    private func forward(_ request: NodeRequest, from origin: Origin, of client: Channel?, over relay: Relay)
        -> NodeAnswer?
    {
        let relayChannel = client.map(relay.channel) ?? relay.openForControl()
        relay.requireMetadata(for: queue)
        relayChannel.question = RelayChannel.Question(queue: queue, relayed: self, origin: origin, request: request)
        switch request {
        case .declareQueue: relay.send(QueueDeclare(queue: queue.name, passive: true), on: relayChannel)
        case .deleteQueue(_, let ifUnused, let ifEmpty):
            relay.send(QueueDelete(queue: queue.name, ifUnused: ifUnused, ifEmpty: ifEmpty), on: relayChannel)
        case .purgeQueue: relay.send(QueuePurge(queue: queue.name), on: relayChannel)
        case .get(_, let noAck): relay.send(BasicGet(queue: queue.name, noAck: noAck), on: relayChannel)
        case .consume(_, var consume, let prefetch):
            // Only a client's channel asks to consume, so there is always a client here.
            guard let client else { return .done }
            setPrefetch(prefetch, on: relayChannel, of: relay)
            relayChannel.question?.consumer = Consumer(consume, channel: client, queue: queue, prefetch: prefetch)
            // The relay needs the home's `basic.consume-ok` even if the client does not want one.
            consume.noWait = false
            consume.queue = queue.name
            relay.send(consume, on: relayChannel)
        case .declareExchange, .deleteExchange, .bind, .unbind, .cancel, .reap:
            // These requests are never sent to a queue's home.
            relayChannel.question = nil
            return .done
        }
        return nil
    }

    /// Whether a request should wait for a failover: the home went down only recently, and a mirror can take over.
    /// RabbitMQ also retries until a mirror has taken over (`rabbit_amqqueue:with`).
    private var hasSuccessor: Bool {
        guard let mirrors = node.cluster?.mirrors, let mirroring = queue.mirroring else { return false }
        let now = node.now.nanoseconds
        let maxWaitNanoseconds = Limits.proposalMilliseconds * 1_000_000
        // The home has been down too long if it was already down `maxWaitNanoseconds` ago.
        let cutoff = now - min(now, maxWaitNanoseconds)
        let isDownTooLong = mirrors.isDown(home, at: cutoff)
        return !isDownTooLong && mirrors.successor(in: mirroring, of: queue) != nil
    }

    /// Retries a request at the current leader, once this node has applied the metadata up to an index.
    func askAgain(_ request: NodeRequest, from origin: Origin, after index: UInt64 = 0) {
        // Do not retry the deletion of a queue that is already deleted, because a new queue may have its name by now.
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
    func retryOrFail(_ question: RelayChannel.Question) {
        let isDeletedOrMoved = queue.isDeleted || queue.relayed !== self
        if let request = question.request, isDeletedOrMoved || hasSuccessor {
            return askAgain(request, from: question.origin)
        }
        // A `basic.cancel` succeeds, because the consumer has ended with its home.
        let isCancel = question.cancelled != nil
        node.answer(question.origin, isCancel ? .done : .failed(downException))
    }

    func updateReadyCount(_ readyCount: Int) { self.readyCount = readyCount }

    // MARK: Deletion

    /// The home has deleted the queue. The request is answered when the deletion is applied here too.
    func answerOnceDeleted(_ answer: NodeAnswer, for origin: Origin) {
        if queue.isDeleted { node.answer(origin, answer) } else { queue.deletionsAwaited.append((origin, answer)) }
    }
}
