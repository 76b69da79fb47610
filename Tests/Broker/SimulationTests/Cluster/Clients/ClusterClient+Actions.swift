import WarrenAMQP

@testable import WarrenEngine

/// What a client does when its turn comes.
extension ClusterClient {
    /// Most unconfirmed publishes at once.
    private static let publishesMax = 40

    func turn() {
        guard !world.isEnding else { return }
        world.actionsLeft -= 1
        act()
        let pause = world.random.chance(5) ? 400_000 : world.random.pick([500, 5000, 50_000])
        world.plan(.act(self), after: world.random.nanoseconds(upToMicroseconds: pause))
    }

    private func act() {
        guard isReady, let connection, !connection.isOver, !connection.isClosing, !channels.isEmpty else { return }
        let favoured = world.weather.favoursTransactions ? channels.filter(\.isTransactional) : []
        let channel = world.random.pick(favoured.isEmpty ? channels : favoured)
        if channel.isTransactional, world.random.chance(favoured.isEmpty ? 10 : 25) {
            return endTransaction(on: channel)
        }
        switch world.random.below(1000) {
        case 0..<8: connection.cut()
        case 8..<14: close()
        case 14..<24: close(channel)
        case 24..<480: publishSome(on: channel)
        case 480..<850: consume(on: channel)
        default: administer(on: channel)
        }
    }

    private func close(_ channel: ClusterChannel) {
        tell(ChannelClose(replyCode: 200), on: channel)
        channel.isClosing = true
        openChannel(isTransactional: channel.isTransactional)
    }

    // MARK: Publishing

    private func publishSome(on channel: ClusterChannel) {
        guard channel.isTransactional || channel.unanswered < Self.publishesMax else { return }
        let isPersistent = world.random.chance(90)
        for _ in 0..<world.random.between(1, 6) {
            switch world.random.below(100) {
            case 0..<12: publish(to: .fanout, isPersistent, on: channel)
            case 12..<25:
                publish(to: ClusterAddress(world.random.pick(ClusterTopology.volatile).name), isPersistent, on: channel)
            default: publish(to: address(of: world.topology.pick(&world.random)), isPersistent, on: channel)
            }
        }
    }

    /// The queue alone. In worlds with such features also other queues and channels, with the queue in any position.
    private func address(of queue: ClusterQueue) -> ClusterAddress {
        guard world.topology.features.contains(.addressing), world.random.chance(50) else {
            return ClusterAddress(queue.name)
        }
        let channels = world.clients.flatMap(\.channels)
        let replies = channels.flatMap(\.consumers).map(\.queue).filter { ReplyAddress($0) != nil }
        if !replies.isEmpty, world.random.chance(20) { return ClusterAddress(world.random.pick(replies)) }
        // The other queues dead-letter nothing, so that no queue gets a message twice.
        var keys = (ClusterTopology.fannedOut + replies).filter { $0 != queue.name && world.random.chance(40) }
        keys.insert(queue.name, at: world.random.below(keys.count + 1))
        var address = ClusterAddress(keys.removeFirst())
        for key in keys {
            if world.random.chance(50) { address.copies.append(key) } else { address.blindCopies.append(key) }
        }
        return address
    }

    func publish(to address: ClusterAddress, _ isPersistent: Bool, on channel: ClusterChannel) {
        let priority = UInt8(world.random.below(Int(ClusterQueue.maxPriority) + 1))
        var headers = FieldTable()
        if !address.copies.isEmpty { headers["CC"] = .array(address.copies.map { .string($0) }) }
        if !address.blindCopies.isEmpty { headers["BCC"] = .array(address.blindCopies.map { .string($0) }) }
        if !headers.pairs.isEmpty { world.statistics.copied += 1 }
        let size = world.random.pick([8, 8, 60, 60, 600, world.random.chance(10) ? 20_000 : 200])
        let message = world.ledger.publish(
            on: channel, to: address.queues, isPersistent: isPersistent, priority: priority, size: size)
        if channel.isTransactional {
            message.state = .held
            channel.transaction.messages.append(message)
        } else {
            channel.published.append(message)
        }
        world.trace.say {
            "\(world.clock) \(channel.name): publishes message \(message.id), number \(message.number), to \(address)"
        }
        var writer = WireWriter()
        writer.writeMethodFrame(
            BasicPublish(exchange: address.exchange, routingKey: address.key),
            channel: channel.number)
        var header = WireWriter()
        ContentHeader(
            bodySize: UInt64(message.body.count),
            properties: BasicProperties(
                headers: headers.pairs.isEmpty ? nil : headers, deliveryMode: isPersistent ? 2 : 1, priority: priority)
        ).encode(into: &header)
        message.body.withUnsafeBytes {
            writer.writeContent(header: header.bytes, body: $0, channel: channel.number, frameMax: 131_072)
        }
        channel.connection.send(Array(writer.bytes))
    }

    private func endTransaction(on channel: ClusterChannel) {
        let ending = channel.transaction
        guard !ending.isEmpty else { return }
        channel.transaction = ClusterTransaction()
        if world.random.chance(75) {
            world.ledger.commits(ending)
            ask(TxCommit(), .commit(ending), on: channel)
            world.commits(at: channel.connection.home)
        } else {
            // After the rollback the client still holds these deliveries and may settle them.
            channel.inHand = (ending.acks.map(\.delivery) + channel.inHand).sorted { $0.tag < $1.tag }
            ask(TxRollback(), .rollback(ending), on: channel)
        }
    }

    // MARK: Consuming

    private func consume(on channel: ClusterChannel) {
        if !channel.inHand.isEmpty, world.random.chance(75) { return settleSome(on: channel) }
        if world.topology.features.contains(.addressing), !channel.consumers.contains(where: \.isForReplies),
            world.random.chance(10)
        {
            return startConsumer(of: DirectReplyTo.name, noAck: true, on: channel)
        }
        let isVolatile = world.random.chance(15)
        let queue = isVolatile ? world.random.pick(ClusterTopology.volatile) : world.topology.pick(&world.random)
        let active = channel.consumers.filter { !$0.isCancelled }
        // Without acknowledgement a delivery from a classic queue on another node may be lost in transit.
        let noAck = queue.isQuorum && world.random.chance(15)
        switch world.random.below(100) {
        case 0..<30 where !queue.hasSingleActiveConsumer:
            ask(BasicGet(queue: queue.name, noAck: noAck), .get(queue.name, noAck: noAck), on: channel)
        case 30..<42 where !active.isEmpty:
            let consumer = world.random.pick(active)
            ask(BasicCancel(consumerTag: consumer.tag), .cancel(consumer), on: channel)
        case 42..<55:
            let count = world.random.pick([0, 1, 3, 20])
            ask(BasicQos(prefetchCount: UInt16(count)), .method(BasicQosOK.id), on: channel)
        default:
            guard active.count < 4 else { return }
            startConsumer(of: queue.name, noAck: noAck, on: channel)
        }
    }

    func startConsumer(of queue: String, noAck: Bool, on channel: ClusterChannel) {
        let consumer = ClusterConsumer(tag: "c\(world.nextNumber())", queue: queue, noAck: noAck)
        channel.consumers.append(consumer)
        ask(BasicConsume(queue: queue, consumerTag: consumer.tag, noAck: noAck), .consume(consumer), on: channel)
    }

    private func settleSome(on channel: ClusterChannel) {
        let place = world.random.chance(60) ? 0 : world.random.below(channel.inHand.count)
        // In a transaction one by one, so that it is clear what a rollback returns.
        let multiple = !channel.isTransactional && world.random.chance(30)
        let decision: Decision =
            switch world.random.below(100) {
            case 0..<75: .ack
            case 75..<92: .requeue
            default: .discard
            }
        let isHeldUp = decision == .requeue && channel.isTransactional
        settle(channel, isHeldUp ? .ack : decision, through: place, multiple: multiple)
    }

    // MARK: Administering

    private func administer(on channel: ClusterChannel) {
        if world.topology.features.contains(.policies), world.random.chance(30) {
            return world.changePolicies(through: channel.connection.home)
        }
        let queue = world.random.pick(ClusterTopology.volatile)
        switch world.random.below(100) {
        case 0..<45: declare(queue, on: channel)
        case 45..<58:
            ask(
                QueueDelete(queue: queue.name), .delete(world.ledger.begin(queue.name, isDeletion: true)), on: channel)
        case 58..<66:
            ask(QueuePurge(queue: queue.name), .purge(world.ledger.begin(queue.name, isDeletion: false)), on: channel)
        case 66..<76:
            ask(
                ExchangeDeclare(exchange: ClusterTopology.volatileExchange, type: "topic"),
                .method(ExchangeDeclareOK.id), on: channel)
        case 76..<82:
            ask(ExchangeDelete(exchange: ClusterTopology.volatileExchange), .method(ExchangeDeleteOK.id), on: channel)
        case 82..<95:
            ask(
                QueueBind(queue: queue.name, exchange: ClusterTopology.volatileExchange, routingKey: "a.*"),
                .method(QueueBindOK.id), on: channel)
        default: declare(world.topology.pick(&world.random), on: channel)
        }
    }

    func declare(_ queue: ClusterQueue, on channel: ClusterChannel) {
        ask(
            QueueDeclare(queue: queue.name, durable: queue.isDurable, arguments: queue.arguments),
            .declare(queue.name, askedAt: world.time), on: channel)
    }
}
