internal import WarrenAMQP
internal import WarrenBasics

/// Handles the AMQP methods that a client sends on a channel, and replies to them.
extension Channel {
    /// Handles a method frame. `rest` begins with the frame, so that a publish can read the content frames behind it.
    /// Publishes and acks are frequent, so they are read without decoding a `Method`.
    /// - Returns: How many bytes of `rest` were used, or nil if the frame must be offered again later.
    func receiveMethod(
        _ frame: ParsedFrame, _ rest: UnsafeRawBufferPointer
    ) throws(ProtocolException) -> Int? {
        // No method may come between the frames of a message that is being published.
        guard assembly == nil else {
            let isHeaderExpected = assembly?.header == nil
            throw ProtocolException(
                .unexpectedFrame,
                isHeaderExpected
                    ? "expected content header for class 60, got non content header frame instead"
                    : "expected content body, got non content body frame instead")
        }
        guard let id = MethodID(payload: frame.payload) else {
            throw ProtocolException(.syntaxError, "method frame without a method")
        }
        let previousMethod = currentMethod
        currentMethod = id
        connection.noteMethod(isPublish: id == BasicPublish.id, on: number)
        switch id {
        case BasicPublish.id:
            return try receivePublish(frame, rest)
        case BasicAck.id:
            try receiveAck(frame.payload)
        case RelayPublish.id where connection.isRelay:
            return try receiveRelayPublish(frame, rest)
        case RelayMark.id where connection.isRelay:
            try receiveRelayMark(frame.payload)
        default:
            try receive(connection.decode(frame.payload).withoutLineFeeds, after: previousMethod)
        }
        return frame.byteCount
    }

    @inline(__always)
    private func receiveAck(_ payload: UnsafeRawBufferPointer) throws(ProtocolException) {
        var arguments = ByteReader(payload, at: MemoryLayout<MethodID>.size)
        guard let tag = arguments.uint64(.big), let bits = arguments.uint8(), arguments.remaining == 0 else {
            throw ProtocolException(.frameError, "basic.ack with arguments that cannot be read")
        }
        let isMultiple = bits & 1 != 0
        try settle(tag, multiple: isMultiple, .ack)
    }

    /// Handles any method but a publish or an ack. Methods that concern the topology or a queue go to the node through
    /// `ask`, and `reply(to:_:noWait:)` answers them later.
    private func receive(_ method: Method, after previousMethod: MethodID?) throws(ProtocolException) {
        switch method {
        case .channelOpen:
            throw ProtocolException(.channelError, "second 'channel.open' seen")
        case .channelClose:
            end()
            connection.send(ChannelCloseOK(), on: number)
            connection.forget(self)
        case .channelFlow(let flow):
            guard flow.active else { throw .notImplemented("active=false") }
            connection.send(ChannelFlowOK(active: true), on: number)
        case .exchangeDeclare(let declare):
            try receive(declare)
        case .exchangeDelete(let delete):
            try checkNotDefault(delete.exchange)
            try checkNotSystem(delete.exchange)
            ask(.deleteExchange(name: delete.exchange, ifUnused: delete.ifUnused), for: method, noWait: delete.noWait)
        case .queueDeclare(let declare):
            try receive(declare)
        case .exchangeBind(let bind):
            let binding = try exchangeBinding(from: bind.source, to: bind.destination, bind.routingKey, bind.arguments)
            ask(.bind(exchange: bind.source, binding), for: method, noWait: bind.noWait)
        case .exchangeUnbind(let unbind):
            let binding = try exchangeBinding(
                from: unbind.source, to: unbind.destination, unbind.routingKey, unbind.arguments)
            ask(.unbind(exchange: unbind.source, binding), for: method, noWait: unbind.noWait)
        case .queueBind(let bind):
            try checkNotDefault(bind.exchange)
            let binding = try binding(of: bind.queue, bind.routingKey, bind.arguments)
            ask(.bind(exchange: bind.exchange, binding), for: method, noWait: bind.noWait)
        case .queueUnbind(let unbind):
            try checkNotDefault(unbind.exchange)
            let binding = try binding(of: unbind.queue, unbind.routingKey, unbind.arguments)
            ask(.unbind(exchange: unbind.exchange, binding), for: method, noWait: false)
        case .queuePurge(let purge):
            ask(.purgeQueue(name: try resolveQueueName(purge.queue)), for: method, noWait: purge.noWait)
        case .queueDelete(let delete):
            ask(
                .deleteQueue(
                    name: try resolveQueueName(delete.queue), ifUnused: delete.ifUnused, ifEmpty: delete.ifEmpty),
                for: method, noWait: delete.noWait)
        case .basicQos(let qos):
            try receive(qos)
        case .basicConsume(let consume):
            try receive(consume)
        case .basicCancel(let cancel):
            receive(cancel, isAfterPublish: previousMethod == BasicPublish.id)
        case .basicGet(let get):
            ask(.get(queue: try resolveQueueName(get.queue), noAck: get.noAck), for: method, noWait: false)
        case .basicNack(let nack):
            try settle(nack.deliveryTag, multiple: nack.multiple, nack.requeue ? .requeue : .discard)
        case .basicReject(let reject):
            try settle(reject.deliveryTag, multiple: false, reject.requeue ? .requeue : .discard)
        case .basicRecover(let recover):
            guard recover.requeue else { throw .notImplemented("requeue=false") }
            settleAll(upTo: lastDeliveryTag, .requeue, recovering: .answered)
        case .basicRecoverAsync(let recover):
            guard recover.requeue else { throw .notImplemented("requeue=false") }
            settleAll(upTo: lastDeliveryTag, .requeue, recovering: .silent)
        case .confirmSelect(let select):
            try receive(select)
        case .txSelect:
            try selectTransactionMode()
        case .txCommit:
            try endTransaction(isCommit: true)
        case .txRollback:
            try endTransaction(isCommit: false)
        default:
            throw ProtocolException(.commandInvalid, "unexpected method \(method.id.name) on a channel")
        }
    }

    /// The binding for `exchange.bind` or `exchange.unbind`. Throws if either end is the default exchange.
    private func exchangeBinding(
        from source: String, to destination: String, _ routingKey: String, _ arguments: FieldTable
    ) throws(ProtocolException) -> Binding {
        try checkNotDefault(source)
        try checkNotDefault(destination)
        return Binding(
            destination: .exchange(destination), routingKey: Array(routingKey.utf8),
            arguments: arguments)
    }

    private func receive(_ select: ConfirmSelect) throws(ProtocolException) {
        guard transaction == nil else {
            throw ProtocolException(.preconditionFailed, "cannot switch from tx to confirm mode")
        }
        isConfirming = true
        if !select.noWait { connection.send(ConfirmSelectOK(), on: number) }
    }

    private func selectTransactionMode() throws(ProtocolException) {
        guard !isConfirming else {
            throw ProtocolException(.preconditionFailed, "cannot switch from confirm to tx mode")
        }
        if transaction == nil {
            transaction = Transaction()
            // This channel may already reach queues on other nodes through relay channels. Put those into transaction
            // mode too, because `tx.commit-ok` waits for their commits.
            for relay in connection.sortedRelays where relay.existingChannel(for: reference) != nil {
                // Looking up the relay channel has the side effect of switching it to this channel's mode.
                _ = relay.channel(for: self)
            }
        }
        connection.send(TxSelectOK(), on: number)
    }

    private func receive(_ declare: ExchangeDeclare) throws(ProtocolException) {
        try checkNotDefault(declare.exchange)
        // The prefix "amq." is refused only if the declaration would create an exchange.
        if !declare.passive, connection.virtualHost.exchanges[declare.exchange] == nil {
            try checkNotReserved(declare.exchange, "exchange")
        }
        let flags = ExchangeFlags(
            isDurable: declare.durable, isAutoDelete: declare.autoDelete, isInternal: declare.internal,
            arguments: declare.arguments)
        ask(
            .declareExchange(
                name: declare.exchange, type: declare.type, settings: flags, passive: declare.passive),
            for: .exchangeDeclare(declare), noWait: declare.noWait)
    }

    private func receive(_ declare: QueueDeclare) throws(ProtocolException) {
        var name = declare.queue
        if !declare.passive {
            // The prefix "amq." is allowed for a queue that exists already, and for direct reply-to.
            if connection.virtualHost.queuesByName[name] == nil, !name.hasPrefix(DirectReplyTo.name) {
                try checkNotReserved(name, "queue")
            }
            if name.isEmpty { name = node.uniqueName(prefix: "amq.gen-") }
        }
        let settings = QueueDefinition(
            isDurable: declare.durable, isAutoDelete: declare.autoDelete,
            exclusiveOwner: declare.exclusive ? connection.id : nil, arguments: declare.arguments)
        ask(
            .declareQueue(
                name: name, settings: settings, passive: declare.passive),
            for: .queueDeclare(declare), noWait: declare.noWait)
    }

    private func receive(_ qos: BasicQos) throws(ProtocolException) {
        if qos.prefetchSize != 0 { throw .notImplemented("prefetch_size!=0 (\(qos.prefetchSize))") }
        if qos.global {
            limitChannel(to: Int(qos.prefetchCount))
        } else {
            prefetch = Int(qos.prefetchCount)
            // As in RabbitMQ 3.10, setting a limit per consumer lifts the channel-wide limit. This does not apply to a
            // relay from another node, which sends `basic.qos` before each consumer only to set that consumer's limit.
            if channelPrefetch > 0, !connection.isRelay { limitChannel(to: 0) }
        }
        connection.send(BasicQosOK(), on: number)
    }

    private func receive(_ consume: BasicConsume) throws(ProtocolException) {
        try ensureTagIsFree(for: consume)
        let queue = try resolveQueueName(consume.queue)
        var consume = consume
        if consume.consumerTag.isEmpty { consume.consumerTag = node.uniqueName(prefix: "amq.ctag-") }
        guard queue != DirectReplyTo.name else { return try consumeReplies(consume) }
        ask(
            .consume(queue: queue, consume, prefetch: prefetch), for: .basicConsume(consume),
            noWait: consume.noWait)
    }

    /// Makes sure that the requested consumer tag is free. A consumer that still has the tag is cancelled if its queue
    /// has been deleted.
    /// - Throws: If the tag belongs to a consumer of an existing queue.
    private func ensureTagIsFree(for consume: BasicConsume) throws(ProtocolException) {
        if !consume.consumerTag.isEmpty, let oldConsumer = consumer(consume.consumerTag) {
            guard oldConsumer.queue.isDeleted else {
                throw ProtocolException(.notAllowed, "attempt to reuse consumer tag '\(consume.consumerTag)'")
            }
            // The client has learned of the deletion before this channel got round to cancelling the consumer.
            queueDeleted(under: oldConsumer)
        }
    }

    /// Handles `basic.cancel`, which is answered even for an unknown tag. `isAfterPublish` says whether the previous
    /// method on this channel was `basic.publish`.
    private func receive(_ cancel: BasicCancel, isAfterPublish: Bool) {
        if let consumer = consumer(cancel.consumerTag) {
            // If the queue is on another node, forward the cancellation there.
            let awaitsHomeNode = consumer.queue.relayed?.cancel(consumer) ?? false
            if awaitsHomeNode {
                // Deliveries in flight from that node must reach the client before `basic.cancel-ok`.
                waiting = .request(.basicCancel(cancel), noWait: cancel.noWait)
                return
            }
            let mayGetMessage = isAfterPublish && consumer.isInRotation && consumer.queue.classic?.isScheduled == true
            if mayGetMessage {
                // The message just published on this channel may be waiting for delivery to this consumer, so let the
                // queue deliver it before cancelling.
                return ask(.cancel(queue: consumer.queue.name), for: .basicCancel(cancel), noWait: cancel.noWait)
            }
            stop(consumer)
        }
        if !cancel.noWait { connection.send(BasicCancelOK(consumerTag: cancel.consumerTag), on: number) }
    }

    /// Tells the client that its consumer was cancelled because the queue was deleted (RabbitMQ, "Consumer Cancel
    /// Notification").
    func queueDeleted(under consumer: Consumer) {
        let hasStarted = self.consumer(consumer.tag) === consumer
        stop(consumer)
        // A consumer that has not started is still waiting for its `basic.consume-ok`, behind a large message body. In
        // that case `reply(to:_:noWait:)` tells the client later.
        if hasStarted { notifyCancellation(of: consumer) }
    }

    private func notifyCancellation(of consumer: Consumer) {
        guard connection.hasCapability("consumer_cancel_notify") else { return }
        cancelNotices.append(consumer.tag)
        sendCancelNotices()
    }

    /// Sends `basic.cancel` for the consumers whose queues were deleted. This waits while a long body is being sent,
    /// because no other frame of the channel may come between the frames of a message (AMQP 0-9-1 §4.2.6).
    func sendCancelNotices() {
        guard sending == nil else { return }
        for tag in cancelNotices { connection.send(BasicCancel(consumerTag: tag, noWait: true), on: number) }
        cancelNotices.removeAll()
    }

    // MARK: Replies

    /// Completes a method with the node's successful answer. It sends the `-ok` method unless the client asked for
    /// `noWait`, and starts or stops a consumer if the method was about one.
    func reply(to method: Method, _ answer: NodeAnswer, noWait: Bool) {
        switch (method, answer) {
        case (.queueDeclare, .declared(let queue, let messages, let consumers)):
            currentQueue = queue
            if !noWait {
                connection.send(
                    QueueDeclareOK(
                        queue: queue, messageCount: UInt32(clamping: messages),
                        consumerCount: UInt32(clamping: consumers)),
                    on: number)
            }
        case (.basicConsume, .consuming(let consumer, let queue)):
            start(consumer, of: queue, noWait: noWait)
        case (.basicGet(let get), .got(let entry, let queue)):
            sendGetOK(entry, from: queue, noAck: get.noAck)
        case (.basicGet, .empty):
            node.statistics.messages.getEmpty &+= 1
            counters.getEmpty &+= 1
            connection.send(BasicGetEmpty(), on: number)
        case (.basicCancel(let cancel), _):
            if let consumer = consumer(cancel.consumerTag) { stop(consumer) }
            if !noWait { connection.send(BasicCancelOK(consumerTag: cancel.consumerTag), on: number) }
        case (_, .moved):
            // Only a relay from another node gets this answer. The queue has moved or is being deleted, so that node
            // must retry.
            var tag = ""
            if case .basicConsume(let consume) = method { tag = consume.consumerTag }
            connection.send(RelayMoved(consumerTag: tag), on: number)
        case (_, _) where noWait:
            break
        case (.exchangeDeclare, _): connection.send(ExchangeDeclareOK(), on: number)
        case (.exchangeDelete, _): connection.send(ExchangeDeleteOK(), on: number)
        case (.exchangeBind, _): connection.send(ExchangeBindOK(), on: number)
        case (.exchangeUnbind, _): connection.send(ExchangeUnbindOK(), on: number)
        case (.queueBind, _): connection.send(QueueBindOK(), on: number)
        case (.queueUnbind, _): connection.send(QueueUnbindOK(), on: number)
        case (.queuePurge, .removed(let count)):
            connection.send(QueuePurgeOK(messageCount: UInt32(clamping: count)), on: number)
        case (.queueDelete, .removed(let count)):
            connection.send(QueueDeleteOK(messageCount: UInt32(clamping: count)), on: number)
        default:
            assertionFailure("no reply for \(method.id.name)")
        }
    }

    /// Answers `basic.consume` and starts the consumer. The answer may have waited behind a long body. If the queue was
    /// deleted or the consumer was cancelled meanwhile, the client is told that instead.
    private func start(_ consumer: Consumer, of queue: Queue, noWait: Bool) {
        guard !queue.isDeleted else { return fail(.noQueue(queue.name, queue.virtualHost.name)) }
        guard !consumer.isCancelled else {
            if !noWait { connection.send(BasicConsumeOK(consumerTag: consumer.tag), on: number) }
            return notifyCancellation(of: consumer)
        }
        add(consumer)
        // The client must have `basic.consume-ok` before the queue can deliver to the consumer.
        if !noWait { connection.send(BasicConsumeOK(consumerTag: consumer.tag), on: number) }
        consumer.queue.add(consumer)
        // If the queue's leader has changed meanwhile, this moves the consumer to the new leader.
        consumer.queue.accepted(consumer)
    }

    // MARK: Names

    /// Resolves a method's queue name. An empty name stands for the last queue declared on the channel.
    private func resolveQueueName(_ queue: String) throws(ProtocolException) -> String {
        guard queue.isEmpty else { return queue }
        guard !currentQueue.isEmpty else { throw ProtocolException(.notFound, "no previously declared queue") }
        return currentQueue
    }

    /// The binding for `queue.bind` or `queue.unbind`. If both the queue name and the routing key are empty, the name
    /// of the last declared queue is used as the key (AMQP 0-9-1, `queue.bind`).
    private func binding(
        of queue: String, _ key: String, _ arguments: FieldTable
    ) throws(ProtocolException) -> Binding {
        let name = try resolveQueueName(queue)
        let usesQueueNameAsKey = key.isEmpty && queue.isEmpty
        let routingKey = usesQueueNameAsKey ? name : key
        return Binding(destination: .queue(name), routingKey: Array(routingKey.utf8), arguments: arguments)
    }

    private func checkNotDefault(_ exchange: String) throws(ProtocolException) {
        if exchange.isEmpty { throw .defaultExchange }
    }

    private func checkNotSystem(_ exchange: String) throws(ProtocolException) {
        if exchange.hasPrefix("amq.") {
            throw ProtocolException(
                .accessRefused,
                "deletion of system exchange '\(exchange)' in vhost '\(connection.virtualHost.name)' not allowed")
        }
    }

    /// Throws if a client tries to create something with the broker's prefix. `kind` is "queue" or "exchange".
    private func checkNotReserved(_ name: String, _ kind: String) throws(ProtocolException) {
        if name.hasPrefix("amq.") {
            throw ProtocolException(
                .accessRefused, "\(kind) name '\(name)' contains reserved prefix 'amq.*'")
        }
    }
}
