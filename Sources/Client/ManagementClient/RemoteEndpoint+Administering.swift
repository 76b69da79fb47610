import NIOHTTP1
package import WarrenManagementModel

/// Changes to vhosts, exchanges, bindings, messages and connections.
extension RemoteEndpoint {
    /// Declares a vhost. The broker gives its creator full permissions in it.
    /// - Throws: `forbidden` without the tag administrator.
    package func declareVhost(name: String) async throws(EndpointError) {
        try await send(
            HTTPTransport.Request(
                method: .PUT, path: "/api/vhosts/\(name.percentEncoded)", resource: "vhost '\(name)'",
                doing: "declaring", tagNeeded: "administrator"))
    }

    /// - Throws: `notFound` if the vhost does not exist, `forbidden` without the tag administrator.
    package func deleteVhost(name: String) async throws(EndpointError) {
        try await send(
            HTTPTransport.Request(
                method: .DELETE, path: "/api/vhosts/\(name.percentEncoded)", resource: "vhost '\(name)'",
                doing: "deleting", tagNeeded: "administrator"))
    }

    /// - Throws: `refused` if the exchange exists with other settings.
    package func declareExchange(
        vhost: String, name: String, settings: ExchangeSettings
    ) async throws(EndpointError) {
        let id = ObjectID(vhost: vhost, name: name)
        try await send(
            HTTPTransport.Request(
                method: .PUT, path: Self.path("exchanges", id), resource: Self.title("exchange", id),
                doing: "declaring", body: try HTTPTransport.encode(DeclareExchangeBody(settings))))
    }

    /// - Throws: `refused` if `ifUnused` is true and the exchange has bindings.
    package func deleteExchange(vhost: String, name: String, ifUnused: Bool) async throws(EndpointError) {
        let id = ObjectID(vhost: vhost, name: name)
        try await send(
            HTTPTransport.Request(
                method: .DELETE, path: Self.path("exchanges", id) + (ifUnused ? "?if-unused=true" : ""),
                resource: Self.title("exchange", id), doing: "deleting"))
    }

    /// - Throws: `notFound` if the binding's source or destination does not exist.
    package func bind(_ binding: BindingInfo) async throws(EndpointError) {
        let body = try HTTPTransport.encode(BindBody(routingKey: binding.routingKey, arguments: binding.arguments))
        do throws(EndpointError) {
            try await send(
                HTTPTransport.Request(
                    method: .POST, path: Self.path(between: binding), resource: Self.title(binding), doing: "adding",
                    body: body))
        } catch .notFound {
            // The broker does not say which end is missing.
            let destination = "\(binding.destinationType.rawValue) '\(binding.destination)'"
            throw .notFound("exchange '\(binding.source)' or \(destination) in vhost '\(binding.vhost)'")
        }
    }

    /// Removes a binding. The API identifies a binding by its `properties_key`. If this binding has none, the key is
    /// first looked up among the broker's bindings with the same source and destination.
    /// - Throws: `notFound` if the binding does not exist.
    package func unbind(_ binding: BindingInfo) async throws(EndpointError) {
        let path = Self.path(between: binding)
        var key = binding.propertiesKey
        if key == nil {
            let existingBindings: [BindingInfo] = try await get(path, Self.title(binding), tag: "management")
            let match = existingBindings.first {
                $0.routingKey.exact == binding.routingKey.exact && $0.arguments == binding.arguments
            }
            key = match?.propertiesKey
        }
        guard let key else { throw .notFound(Self.title(binding)) }
        try await send(
            HTTPTransport.Request(
                method: .DELETE, path: path + "/" + key.percentEncoded, resource: Self.title(binding),
                doing: "removing"))
    }

    /// Publishes a message, and returns whether it was routed to at least one queue.
    /// - Throws: `notFound` if the exchange does not exist.
    package func publish(
        _ message: OutgoingMessage, vhost: String, exchange: String
    ) async throws(EndpointError) -> Bool {
        // RabbitMQ's HTTP API calls the default exchange `amq.default`.
        let id = ObjectID(vhost: vhost, name: exchange.isEmpty ? "amq.default" : exchange)
        let resource = exchange.isEmpty ? "the default exchange" : Self.title("exchange", id)
        let request = HTTPTransport.Request(
            method: .POST, path: Self.path("exchanges", id) + "/publish", resource: resource,
            doing: "publishing to", body: try HTTPTransport.encode(PublishBody(message)))
        do throws(EndpointError) {
            let answer: PublishReply = try HTTPTransport.decode(
                try await perform(request), what: "the answer to publishing")
            return answer.routed
        } catch {
            // For a missing exchange, the broker answers with HTTP status 400 and puts the 404 into the reason.
            if case .refused(_, let reason) = error, reason.hasPrefix("404 NOT_FOUND") { throw .notFound(resource) }
            // Since 4.3.8 and 4.4.1, RabbitMQ refuses at once during an alarm, so the result is not in doubt.
            if case .server(503, let reason) = error, reason.contains("resource alarm") {
                throw .refused(resource, reason: reason)
            }
            throw error
        }
    }

    /// Reads messages from the head of a queue. RabbitMQ returns at most 50,000 at once.
    /// - Throws: `notFound` if the queue does not exist, `malformed` if the reply exceeds the size limit.
    package func getMessages(
        vhost: String, queue: String, count: Int, mode: AckMode, truncate: Int?
    ) async throws(EndpointError) -> [FetchedMessage] {
        let id = ObjectID(vhost: vhost, name: queue)
        let broker = try await capabilities().traits
        let reply = try await perform(
            HTTPTransport.Request(
                method: .POST, path: Self.path("queues", id) + "/get", resource: Self.title("queue", id),
                doing: "reading",
                body: try HTTPTransport.encode(
                    GetBody(count: max(1, count), ackMode: mode.word(for: broker), truncate: truncate))))
        let messages: [GetReply] = try HTTPTransport.decode(reply, what: "the messages of \(Self.title("queue", id))")
        return messages.map(\.message)
    }

    /// - Throws: `notFound` if the connection is closed.
    package func closeConnection(name: String, reason: String) async throws(EndpointError) {
        try await send(
            HTTPTransport.Request(
                method: .DELETE, path: "/api/connections/\(name.percentEncoded)", resource: "connection '\(name)'",
                doing: "closing", headers: [("X-Reason", reason)]))
    }

    /// The API path of an object in a vhost. `kind` is the part after `/api/`, such as "queues".
    static func path(_ kind: String, _ id: ObjectID) -> String {
        // The default exchange's empty name cannot be used in a path.
        let name = kind == "exchanges" && id.name.isEmpty ? "amq.default" : id.name
        return "/api/\(kind)/\(id.vhost.percentEncoded)/\(name.percentEncoded)"
    }

    /// How error messages name an object, such as "queue 'orders' in vhost '/'".
    static func title(_ kind: String, _ id: ObjectID) -> String { "\(kind) '\(id.name)' in vhost '\(id.vhost)'" }

    private static func path(between binding: BindingInfo) -> String {
        let kind = binding.destinationType == .queue ? "q" : "e"
        let source = binding.source.isEmpty ? "amq.default" : binding.source
        return "/api/bindings/\(binding.vhost.percentEncoded)/e/\(source.percentEncoded)"
            + "/\(kind)/\(binding.destination.percentEncoded)"
    }

    private static func title(_ binding: BindingInfo) -> String {
        "the binding from '\(binding.source)' to '\(binding.destination)' in vhost '\(binding.vhost)'"
    }
}
