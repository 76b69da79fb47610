internal import AMQP
internal import Journal
public import Management

/// Changes to vhosts, exchanges, bindings, messages and connections.
extension EmbeddedEndpoint {
    /// Declares a vhost with the exchanges that every vhost has.
    public func declareVhost(name: String) async throws(EndpointError) {
        let resource = "vhost '\(name)'"
        if name.isEmpty || name.utf8.count > 255 { throw .refused(resource, reason: "a name has 1 to 255 bytes") }
        try await change(.declareVirtualHost(name: name), about: resource)
    }

    /// Deletes a vhost with everything in it; connections that use it are closed.
    public func deleteVhost(name: String) async throws(EndpointError) {
        let resource = "vhost '\(name)'"
        if name == "/" { throw .refused(resource, reason: "the default vhost stays") }
        try await change(.deleteVirtualHost(name: name), about: resource)
    }

    func change(_ change: TopologyChange, about resource: String) async throws(EndpointError) {
        _ = try await outcome(about: resource) { $0.change(change, completed: $1) }
    }

    /// Declares an exchange. Throws `EndpointError.refused` with the engine's words.
    public func declareExchange(
        vhost: String, name: String, settings: ExchangeSettings
    ) async throws(EndpointError) {
        let resource = Self.title(exchange: name, vhost)
        try Self.check(name: name, of: resource)
        let flags = ExchangeFlags(
            isDurable: settings.durable, isAutoDelete: settings.autoDelete, isInternal: settings.internal,
            arguments: try FieldTable(settings.arguments, about: resource))
        _ = try await carryOut(
            .declareExchange(name: name, type: settings.type, settings: flags, passive: false), in: vhost,
            about: resource)
    }

    /// Deletes an exchange with its bindings. Throws `EndpointError.refused` with the engine's words.
    public func deleteExchange(vhost: String, name: String, ifUnused: Bool) async throws(EndpointError) {
        let resource = Self.title(exchange: name, vhost)
        try Self.check(name: name, of: resource)
        _ = try await carryOut(
            .declareExchange(name: name, type: "", settings: ExchangeFlags(), passive: true), in: vhost,
            about: resource)
        _ = try await carryOut(.deleteExchange(name: name, ifUnused: ifUnused), in: vhost, about: resource)
    }

    /// Binds a queue or an exchange to an exchange. Throws `EndpointError.refused` with the engine's words.
    public func bind(_ binding: BindingInfo) async throws(EndpointError) {
        let resource = try Self.resource(of: binding)
        let wanted = try Binding(binding, about: resource)
        _ = try await carryOut(.bind(exchange: binding.source, wanted), in: binding.vhost, about: resource)
    }

    /// Removes a binding. Throws `EndpointError.notFound` where there is none like it.
    public func unbind(_ binding: BindingInfo) async throws(EndpointError) {
        let resource = try Self.resource(of: binding)
        let wanted = try Binding(binding, about: resource)
        let found: Bool = try await ask { node, reply in
            reply(node.virtualHosts[binding.vhost]?.exchanges[binding.source]?.has(wanted) ?? false)
        }
        guard found else { throw .notFound(resource) }
        _ = try await carryOut(.unbind(exchange: binding.source, wanted), in: binding.vhost, about: resource)
    }

    private static func resource(of binding: BindingInfo) throws(EndpointError) -> String {
        let resource =
            "the binding from '\(binding.source)' to '\(binding.destination)' in vhost '\(binding.vhost)'"
        if binding.source.isEmpty || binding.destination.isEmpty {
            throw .refused(resource, reason: ProtocolException.defaultExchange.text)
        }
        if binding.routingKey.utf8.count > 255 { throw .refused(resource, reason: "a routing key has up to 255 bytes") }
        return resource
    }

    /// Publishes one message; returns whether it was routed to any queue. Throws `EndpointError.refused` if a full
    /// quorum queue, or a full classic queue on this node, refuses it.
    public func publish(
        _ message: OutgoingMessage, vhost: String, exchange: String
    ) async throws(EndpointError) -> Bool {
        let resource = Self.title(exchange: exchange, vhost)
        let content = try EncodedMessage(message, exchange: exchange, about: resource)
        let routed: Result<Bool, EndpointError> = try await ask { node, reply in
            node.publish(content, vhost: vhost, exchange: exchange, about: resource, reply)
        }
        return try routed.get()
    }

    /// Reads messages from the head of a queue.
    public func getMessages(
        vhost: String, queue: String, count: Int, mode: AckMode, truncate: Int?
    ) async throws(EndpointError) -> [FetchedMessage] {
        let resource = Self.title(queue: queue, vhost)
        let fetched: Result<[FetchedMessage], EndpointError> = try await ask(try await home(of: queue, vhost)) {
            node, reply in
            guard let found = node.virtualHosts[vhost]?.queues[queue] else {
                return reply(.failure(.notFound(resource)))
            }
            guard found.settings.exclusiveOwner == nil else {
                return reply(.failure(.refused(resource, reason: ProtocolException.locked(queue, vhost).text)))
            }
            if let quorum = found.distant as? QuorumQueue {
                return QuorumFetch(quorum, count: min(max(1, count), Limits.fetchedMax), mode: mode, truncate: truncate)
                    .begin(in: node) { reply($0.mapError { .refused(resource, reason: $0.text) }) }
            }
            if found.isRemote {
                return reply(.failure(.refused(resource, reason: "its contents are on another node")))
            }
            ClassicFetch(found, count: min(max(1, count), Limits.fetchedMax), mode: mode, truncate: truncate)
                .begin(in: node) { reply($0.mapError { .refused(resource, reason: $0.text) }) }
        }
        return try fetched.get()
    }

    /// Closes a client's connection; the client is told the reason (320 CONNECTION_FORCED).
    public func closeConnection(name: String, reason: String) async throws(EndpointError) {
        let found: [Bool] = try await askAll { node, reply in
            guard let connection = node.clientConnections.first(where: { $0.name == name }) else {
                return reply(false)
            }
            connection.fail(ProtocolException(.connectionForced, reason))
            node.noteDirty(connection)
            reply(true)
        }
        guard found.contains(true) else { throw .notFound("connection '\(name)'") }
    }
}

extension Binding {
    /// The binding as the management API describes it.
    fileprivate init(_ info: BindingInfo, about resource: String) throws(EndpointError) {
        self.init(
            destination: info.destinationType == .queue ? .queue(info.destination) : .exchange(info.destination),
            routingKey: Array(info.routingKey.utf8), arguments: try FieldTable(info.arguments, about: resource))
    }
}

/// Reads messages from the head of a classic queue for the management API, one slice per tick.
final class ClassicFetch {
    private let queue: ClassicQueue
    private let count: Int
    private let mode: AckMode
    private let truncate: Int?
    private var taken: [QueueEntry] = []
    private(set) var messages: [FetchedMessage] = []
    private var fetchedBytes = 0

    init(_ queue: ClassicQueue, count: Int, mode: AckMode, truncate: Int?) {
        self.queue = queue
        self.count = count
        self.mode = mode
        self.truncate = truncate.map { max(0, $0) }
    }

    /// Reads and settles the messages. `completed` is called with them on the loop.
    func begin(
        in node: Node, _ completed: @escaping (Result<[FetchedMessage], ProtocolException>) -> Void
    ) {
        // A client's `get` counts as use of the queue, and its answer waits until the first message can be taken.
        node.request(.get(queue: queue.name, noAck: false), in: queue.virtualHost.name) { [self] answer in
            switch answer {
            case .got(let first, let source):
                source.putBack(first)
                if fetchSome(in: node) { return completed(.success(messages)) }
                node.later(
                    .control { [self] node in
                        guard fetchSome(in: node) else { return false }
                        completed(.success(messages))
                        return true
                    })
            case .failed(let exception): completed(.failure(exception))
            default: completed(.success([]))
            }
        }
    }

    /// Reads one slice; returns whether all messages have been read and settled.
    func fetchSome(in node: Node) -> Bool {
        var bytes = Limits.outboundBytesPerTick
        // After a disk failure or during shutdown, pending reads never complete. Another node may lead the queue by now.
        let isOver = node.store.failure != nil || node.isShuttingDown || queue.isDeleted || queue.isRemote
        while !isOver, messages.count < count, fetchedBytes < Limits.fetchedBodyBytes {
            guard let entry = queue.takeFirst() else {
                // The next message is still being read back from the journal, or expired ones before it took the slice.
                // Copying to a new mirror is not waited for: it may wait for the messages that are held here.
                if queue.readyCount > 0, !queue.isHeldBack { return false }
                break
            }
            guard node.hasBody(entry, upTo: truncate) else {
                queue.putBack(entry)
                return false
            }
            let message = node.message(entry, in: queue, truncate: truncate)
            messages.append(message)
            fetchedBytes += message.payload.count
            if entry.isRedelivered {
                queue.counters.redeliver &+= 1
                node.counters.redeliver &+= 1
            }
            switch mode {
            case .remove, .rejectRemove:
                queue.counters.getNoAck &+= 1
                node.counters.getNoAck &+= 1
                if mode == .remove { node.drop(entry, of: queue) } else { node.reject(entry, of: queue) }
            case .requeue, .rejectRequeue:
                queue.counters.get &+= 1
                node.counters.get &+= 1
                taken.append(entry)
                // A mirror that joins before the message is put back lacks it, and must know that.
                queue.heldGets += 1
            }
            bytes -= message.payload.count + 256
            if bytes <= 0 { return false }
        }
        queue.heldGets -= taken.count
        for entry in taken { queue.requeue(entry) }
        taken = []
        return true
    }
}

extension Node {
    /// Whether the first `limit` bytes of a body are in memory; starts to read back missing chunks.
    fileprivate func hasBody(_ entry: QueueEntry, upTo limit: Int?) -> Bool {
        let shape = store.shape(of: entry.record)
        guard shape.isChunked else { return true }
        let wanted = min(shape.bodyBytes, limit ?? shape.bodyBytes)
        for index in 0..<MessageRecord.chunkCount(wanted) {
            guard store.bodies.chunkMemory(index, of: entry.record, shape, ready: { _ in }) != nil else { return false }
        }
        return true
    }

    func message(_ entry: QueueEntry, in queue: ClassicQueue, truncate: Int?) -> FetchedMessage {
        let bytes = UnsafeRawPointer(store.memory.bytes(of: entry.record))
        let shape = MessageRecord.shape(of: bytes)
        let key = PublishMethod(key: UnsafeRawBufferPointer(start: bytes + shape.keyOffset, count: shape.keyBytes))
        let header = UnsafeRawBufferPointer(start: bytes + shape.headerOffset, count: shape.headerBytes)
        let wanted = min(shape.bodyBytes, truncate ?? shape.bodyBytes)
        var payload: [UInt8] = []
        payload.reserveCapacity(wanted)
        if shape.isChunked {
            while payload.count < wanted {
                let index = payload.count / Limits.chunkBytes
                // `hasBody` has made sure that this chunk is in memory.
                guard let chunk = MessageRecord.chunk(index, of: bytes, shape).memory else { break }
                let part = min(Limits.chunkBytes, wanted - payload.count)
                payload += UnsafeRawBufferPointer(start: UnsafeRawPointer(store.memory.bytes(of: chunk)), count: part)
            }
        } else {
            payload += UnsafeRawBufferPointer(start: bytes + shape.bodyOffset, count: wanted)
        }
        // The header was validated when the message was published.
        let properties = (try? ContentHeader(decoding: header))?.properties
        return FetchedMessage(
            exchange: key.map { String(decoding: $0.exchange, as: UTF8.self) } ?? "",
            routingKey: key.map { String(decoding: $0.routingKey, as: UTF8.self) } ?? "",
            redelivered: entry.isRedelivered, payload: payload, payloadBytes: shape.bodyBytes,
            properties: properties?.json ?? [:], messagesLeft: queue.readyCount)
    }
}
