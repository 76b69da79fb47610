internal import DequeModule
internal import WarrenAMQP
internal import WarrenJournal

/// Copies publishes and deliveries to the exchange `amq.rabbitmq.trace` of a virtual host that traces (RabbitMQ,
/// "Firehose Tracer"). A copy has the message's body, and says in its headers what happened.
///
/// The copies are published in a later task, because a delivery is noted in the middle of its queue's work, and a large
/// body may have to be read back.
final class Firehose {
    static let exchange = "amq.rabbitmq.trace"

    private struct Event {
        /// The traced message. The event holds one reference to this record.
        let record: RecordPosition
        let host: VirtualHost
        let routingKey: String
        let headers: FieldTable
    }

    /// Unowned: the node outlives everything it owns.
    private unowned(unsafe) let node: Node
    private var events = Deque<Event>()

    init(node: Node) { self.node = node }

    /// Traces a message that has been routed. `channel` is nil if it came over the management API.
    func published(_ publish: Publish, on channel: Channel?) {
        guard let record = publish.message.record else { return }
        queueTraceEvent(
            record, as: "publish." + publish.route.exchange.name, in: publish.route.virtualHost, on: channel
        ) {
            $0["routed_queues"] = .array(publish.queues.map { .string($0.name) })
        }
    }

    /// Traces a message that is delivered to a consumer or returned by `basic.get`.
    func delivered(_ entry: QueueEntry, from queue: Queue, on channel: Channel) {
        queueTraceEvent(entry.record, as: "deliver." + queue.name, in: queue.virtualHost, on: channel) {
            $0["redelivered"] = .int32(entry.isRedelivered ? 1 : 0)
        }
    }

    /// Queues a trace copy of a message for `publishAll`, if the virtual host is tracing and something is bound to its
    /// trace exchange. `addHeaders` adds the headers that are specific to a publish or a delivery.
    private func queueTraceEvent(
        _ record: RecordPosition, as routingKey: String, in host: VirtualHost, on channel: Channel?,
        addHeaders: (inout FieldTable) -> Void
    ) {
        guard host.isTracing else { return }
        // Skip relays, because the node that the client is connected to traces those messages.
        if let channel, channel.connection.isRelay { return }
        guard let traceExchange = host.exchanges[Self.exchange], traceExchange.bindingCount > 0 else { return }
        var headers: FieldTable = ["vhost": .string(host.name), "node": .string(node.configuration.name)]
        if let channel {
            headers["connection"] = .string(channel.connection.name)
            headers["channel"] = .int32(Int32(channel.number))
            headers["user"] = .string(channel.connection.user)
        }
        addHeaders(&headers)
        node.store.memory.retain(record)
        // One task publishes all pending events, so only the first event schedules it.
        if events.isEmpty { node.scheduleTask(.control { [self] _ in publishAll() }) }
        events.append(Event(record: record, host: host, routingKey: routingKey, headers: headers))
    }

    /// Publishes the copies for all pending events. Returns false if it must wait for a body to be read from disk.
    private func publishAll() -> Bool {
        while let event = events.first {
            // During shutdown or after a disk failure, the events are dropped without being published.
            if !node.isShuttingDown, node.store.failure == nil {
                // Passing a callback, even an empty one, starts reading any missing part of the body.
                guard node.store.bodies.hasChunks(of: event.record, ready: { _ in }) else { return false }
                publish(event)
            }
            node.store.release(events.removeFirst().record)
        }
        return true
    }

    /// Publishes the transient trace copy of one message to the trace exchange, unless no queue would receive it.
    private func publish(_ event: Event) {
        let routingKey = event.routingKey.utf8.prefix(Int(UInt8.max))
        // The exchange and the routing key as two short strings, each with its length byte.
        let key = [UInt8(Self.exchange.utf8.count)] + Self.exchange.utf8 + [UInt8(routingKey.count)] + routingKey
        guard let header = header(of: event), let route = node.route(key, in: event.host) else { return }
        let queues = header.withUnsafeBytes { route.queues(for: $0) }
        guard !queues.isEmpty else { return }
        let bodyBytes = node.store.shape(of: event.record).bodyBytes
        let record = node.store.allocate(key: key, header: header, bodyBytes: bodyBytes)
        node.store.copyBody(of: event.record, to: record)
        let message = PublishedMessage(record: record, bodyBytes: bodyBytes, isPersistent: false)
        node.publish(Publish(message: message, route: route, queues: queues), from: .notice)
    }

    /// Builds the content header of a trace copy, whose headers describe the original message. Returns nil if the
    /// original was itself published to the trace exchange, or if the header would be too large or too deeply nested.
    private func header(of event: Event) -> [UInt8]? {
        let shape = node.store.shape(of: event.record)
        let start = node.store.memory.bytes(of: event.record) + shape.keyOffset
        guard let key = PublishMethod(key: UnsafeRawBufferPointer(start: start, count: shape.keyBytes)) else {
            return nil
        }
        let isItselfTraceMessage = key.exchange.elementsEqual(Self.exchange.utf8)
        if isItselfTraceMessage { return nil }
        guard let originalHeader = try? ContentHeader(decoding: node.store.header(of: event.record)) else { return nil }
        let properties = originalHeader.properties
        let ccHeaderName = CopyHeader.open.rawValue
        let ccKeys = properties.headers?[ccHeaderName]?.routingKeys ?? []
        let routingKeys = [Array(key.routingKey)] + ccKeys + key.blindCopies
        var headers = event.headers
        headers["exchange_name"] = .bytes(Array(key.exchange))
        headers["routing_keys"] = .array(routingKeys.map(FieldValue.bytes))
        headers["properties"] = .table(properties.table)
        var writer = WireWriter()
        ContentHeader(bodySize: UInt64(shape.bodyBytes), properties: BasicProperties(headers: headers))
            .encode(into: &writer)
        // The properties are now nested two tables deeper, which may exceed the nesting limit of readers.
        guard writer.count <= Limits.headerBytes,
            (try? ContentHeaderScan(payload: writer.bytes)) != nil
        else { return nil }
        return Array(writer.bytes)
    }
}

extension BasicProperties {
    /// The properties that are set, by their AMQP names.
    fileprivate var table: FieldTable {
        var table = FieldTable()
        let texts = [
            ("content_type", contentType), ("content_encoding", contentEncoding), ("correlation_id", correlationID),
            ("reply_to", replyTo), ("expiration", expiration), ("message_id", messageID), ("type", type),
            ("user_id", userID), ("app_id", appID), ("cluster_id", clusterID),
        ]
        for (name, text) in texts { table[name] = text.map(FieldValue.string) }
        table["headers"] = headers.map(FieldValue.table)
        table["delivery_mode"] = deliveryMode.map { .int32(Int32($0)) }
        table["priority"] = priority.map { .int32(Int32($0)) }
        table["timestamp"] = timestamp.map { .int64(Int64(clamping: $0)) }
        return table
    }
}
