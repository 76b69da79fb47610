internal import WarrenAMQP
internal import WarrenJournal
package import WarrenManagementModel

/// Changes to vhosts, exchanges, bindings, messages and connections.
extension EmbeddedEndpoint {
    /// Declares a vhost with the exchanges that every vhost has. Guest, if that user exists, may do everything in it.
    /// - Throws: `refused` if the name is invalid; `unreachable` if the node has stopped.
    package func declareVhost(name: String) async throws(EndpointError) {
        let resource = "vhost '\(name)'"
        if name.isEmpty || name.utf8.count > Limits.shortStringBytes {
            throw .refused(resource, reason: "a name has 1 to 255 bytes")
        }
        try await change(.declareVirtualHost(name: name), about: resource)
    }

    /// Deletes a vhost with everything in it; connections that use it are closed.
    /// - Throws: `notFound` if there is no such vhost; `unreachable` if the node has stopped.
    package func deleteVhost(name: String) async throws(EndpointError) {
        try await change(.deleteVirtualHost(name: name), about: "vhost '\(name)'")
    }

    /// Applies a topology change and waits for the result. `resource` names the affected object in errors.
    func change(_ change: TopologyChange, about resource: String) async throws(EndpointError) {
        _ = try await outcome(about: resource) { node, completed in node.change(change, completed: completed) }
    }

    /// Declares an exchange. As in AMQP, line breaks are removed from its name.
    /// - Throws: `EndpointError.refused` with the engine's error message.
    package func declareExchange(
        vhost: String, name: String, settings: ExchangeSettings
    ) async throws(EndpointError) {
        let name = name.withoutLineFeeds
        let resource = Self.title(exchange: name, vhost)
        try Self.check(name: name, of: resource)
        let flags = ExchangeFlags(
            isDurable: settings.durable, isAutoDelete: settings.autoDelete, isInternal: settings.internal,
            arguments: try FieldTable(settings.arguments, about: resource))
        _ = try await carryOut(
            .declareExchange(name: name, type: settings.type, settings: flags, passive: false), in: vhost,
            about: resource)
    }

    /// Deletes an exchange with its bindings.
    /// - Throws: `EndpointError.refused` with the engine's error message.
    package func deleteExchange(vhost: String, name: String, ifUnused: Bool) async throws(EndpointError) {
        let resource = Self.title(exchange: name, vhost)
        try Self.check(name: name, of: resource)
        // A passive declaration throws if the exchange does not exist.
        _ = try await carryOut(
            .declareExchange(name: name, type: "", settings: ExchangeFlags(), passive: true), in: vhost,
            about: resource)
        _ = try await carryOut(.deleteExchange(name: name, ifUnused: ifUnused), in: vhost, about: resource)
    }

    /// Binds a queue or an exchange to an exchange.
    /// - Throws: `EndpointError.refused` with the engine's error message.
    package func bind(_ binding: BindingInfo) async throws(EndpointError) {
        let resource = try Self.resource(of: binding)
        let engineBinding = try Binding(binding, about: resource)
        _ = try await carryOut(.bind(exchange: binding.source, engineBinding), in: binding.vhost, about: resource)
    }

    /// Removes a binding.
    /// - Throws: `EndpointError.notFound` if there is no such binding.
    package func unbind(_ binding: BindingInfo) async throws(EndpointError) {
        let resource = try Self.resource(of: binding)
        let engineBinding = try Binding(binding, about: resource)
        let exists: Bool = try await ask { node, reply in
            reply(node.topology.virtualHosts[binding.vhost]?.exchanges[binding.source]?.has(engineBinding) ?? false)
        }
        guard exists else { throw .notFound(resource) }
        _ = try await carryOut(.unbind(exchange: binding.source, engineBinding), in: binding.vhost, about: resource)
    }

    /// Checks a binding's names, and returns the text that describes the binding in errors.
    /// - Throws: `refused` if the binding involves the default exchange, or its routing key is too long.
    static func resource(of binding: BindingInfo) throws(EndpointError) -> String {
        let resource =
            "the binding from '\(binding.source)' to '\(binding.destination)' in vhost '\(binding.vhost)'"
        if binding.source.isEmpty || binding.destination.isEmpty {
            throw .refused(resource, reason: ProtocolException.defaultExchange.text)
        }
        if binding.routingKey.utf8.count > Limits.shortStringBytes {
            throw .refused(resource, reason: "a routing key has up to 255 bytes")
        }
        return resource
    }

    /// Publishes one message; returns whether it was routed to any queue.
    /// - Throws: `EndpointError.refused` if a queue refuses it.
    package func publish(
        _ message: OutgoingMessage, vhost: String, exchange: String
    ) async throws(EndpointError) -> Bool {
        let resource = Self.title(exchange: exchange, vhost)
        let content = try EncodedMessage(message, exchange: exchange, about: resource)
        try await permit(message, vhost: vhost, exchange: exchange, about: resource)
        let outcome: Result<Bool, EndpointError> = try await ask { node, reply in
            node.publish(content, vhost: vhost, exchange: exchange, about: resource, reply)
        }
        return try outcome.get()
    }

    /// Reads messages from the head of a queue.
    /// - Throws: `notFound` if there is no such queue; `refused` if the queue is exclusive or cannot be read now;
    ///   `forbidden` if the user may not read it.
    package func getMessages(
        vhost: String, queue: String, count: Int, mode: AckMode, truncate: Int?
    ) async throws(EndpointError) -> [FetchedMessage] {
        let resource = Self.title(queue: queue, vhost)
        try await permit(.get(queue: queue, noAck: false), in: vhost, about: resource)
        let homeLoop = try await home(of: queue, vhost)
        let outcome: Result<[FetchedMessage], EndpointError> = try await ask(homeLoop) { node, reply in
            guard let sourceQueue = node.topology.virtualHosts[vhost]?.queuesByName[queue] else {
                return reply(.failure(.notFound(resource)))
            }
            guard sourceQueue.settings.exclusiveOwner == nil else {
                return reply(.failure(.refused(resource, reason: ProtocolException.locked(queue, vhost).text)))
            }
            Self.fetch(from: sourceQueue, count: count, mode: mode, truncate: truncate, about: resource, reply)
        }
        return try outcome.get()
    }

    /// Starts to read messages in the way that suits the queue's type. Runs on the loop of the queue's node.
    private static func fetch(
        from queue: Queue, count: Int, mode: AckMode, truncate: Int?, about resource: String,
        _ reply: @escaping @Sendable (Result<[FetchedMessage], EndpointError>?) -> Void
    ) {
        let node: Node = queue.node
        let count = min(max(1, count), Limits.maxFetched)
        let completed = { (result: Result<[FetchedMessage], ProtocolException>) in
            reply(result.mapError { .refused(resource, reason: $0.text) })
        }
        switch queue.contents {
        case .classic(let classic):
            ClassicFetch(classic, count: count, mode: mode, truncate: truncate).begin(in: node, completed)
        case .quorum(let quorum):
            QuorumFetch(quorum, count: count, mode: mode, truncate: truncate).begin(in: node, completed)
        case .relayed: reply(.failure(.refused(resource, reason: "its contents are on another node")))
        }
    }

    /// Closes a client's connection; the client is told the reason (320 CONNECTION_FORCED).
    /// - Throws: `notFound` if there is no such connection; `forbidden` if the user may not close the connection.
    package func closeConnection(name: String, reason: String) async throws(EndpointError) {
        let outcomes: [CloseOutcome] = try await askAll { node, reply in
            guard let connection = node.clientConnections.first(where: { $0.name == name }) else {
                return reply(.notOnThisNode)
            }
            // Only an administrator may close another user's connection.
            if let account, !account.has(.administrator), !account.isNamed(connection.user) { return reply(.forbidden) }
            connection.fail(ProtocolException(.connectionForced, reason))
            node.noteDirty(connection)
            reply(.closed)
        }
        if outcomes.contains(.forbidden) { throw .forbidden("connection '\(name)'", tagNeeded: "administrator") }
        guard outcomes.contains(.closed) else { throw .notFound("connection '\(name)'") }
    }

    /// One node's answer to a request to close a connection.
    private enum CloseOutcome: Equatable, Sendable {
        case closed, forbidden, notOnThisNode
    }
}

extension Binding {
    /// Converts a binding from the management API's description. `resource` names the binding in errors.
    init(_ info: BindingInfo, about resource: String) throws(EndpointError) {
        self.init(
            destination: info.destinationType == .queue ? .queue(info.destination) : .exchange(info.destination),
            routingKey: Array(info.routingKey.utf8), arguments: try FieldTable(info.arguments, about: resource))
    }
}
