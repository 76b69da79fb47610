internal import WarrenManagementModel

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// `/api/queues`.
extension ManagementAPI {
    /// Lists the queues of one vhost or of all, sorted, filtered and paged as the query asks.
    func queues(_ request: APIRequest) async throws -> APIReply {
        let vhost = try await requestedVhost(request)
        let isDescending = request.query["sort_reverse"] == "true"
        guard let paging = try Paging(request.query), let field = Self.endpointSortField(for: request) else {
            // The request needs the whole list: it asks for no page, or for an order that the endpoint cannot produce.
            return try .list(try await allQueues(vhost: vhost), request.query, name: \.name)
        }
        var pageRequest = QueuePageRequest(
            page: paging.page, pageSize: paging.size, sort: field, descending: isDescending, nameFilter: paging.name,
            usesRegex: paging.usesRegex, vhost: vhost, withStatistics: request.query["disable_stats"] != "true")
        // As in RabbitMQ, a regular expression matches the bytes of a name, not its characters.
        pageRequest.matchesBytes = true
        return try paging.reply(try await endpoint.queues(pageRequest))
    }

    /// The field by which the endpoint must sort queues for a request. Nil if the endpoint cannot produce the requested
    /// order, because it can sort by only some fields and cannot reverse the default order.
    private static func endpointSortField(for request: APIRequest) -> QueueSortField? {
        if let fieldName = request.query["sort"] { return QueueSortField(rawValue: fieldName) }
        let reversesDefaultOrder = request.query["sort_reverse"] == "true"
        return reversesDefaultOrder ? nil : .vhost
    }

    /// All queues, sorted by vhost and name.
    func allQueues(vhost: String?) async throws -> [QueueInfo] {
        try await endpoint.reader.queues(in: vhost).sorted(byID: \.id)
    }

    func queue(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        return try .json(try await endpoint.queue(vhost: id.vhost, name: id.name))
    }

    private struct QueueBody: Decodable {
        var durable: LenientBool?
        var autoDelete: LenientBool?
        var arguments: LenientObject?
        var node: String?

        enum CodingKeys: String, CodingKey {
            case durable, arguments, node
            case autoDelete = "auto_delete"
        }
    }

    /// Declares a queue. Replies with 201 if it is new, and with 204 if it existed already.
    func declareQueue(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        let body = try request.json(QueueBody.self)
        try await find(vhost: id.vhost)
        if id.name.hasPrefix("amq.") { throw APIFailure.reservedName }
        let alreadyExists = try await exists { try await endpoint.queue(vhost: id.vhost, name: id.name) }
        var settings = QueueSettings(
            durable: body.durable?.value ?? false, autoDelete: body.autoDelete?.value ?? false,
            arguments: body.arguments?.value ?? [:])
        settings.node = body.node
        try await endpoint.declareQueue(vhost: id.vhost, name: id.name, settings: settings)
        return alreadyExists ? .done : .created
    }

    func deleteQueue(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        try await endpoint.deleteQueue(
            vhost: id.vhost, name: id.name, ifEmpty: request.query["if-empty"] == "true",
            ifUnused: request.query["if-unused"] == "true")
        return .done
    }

    func bindingsToQueue(_ request: APIRequest) async throws -> APIReply {
        try .json(try await endpoint.bindings(.toQueue(try request.object())).listed)
    }

    func purgeQueue(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        _ = try await endpoint.purgeQueue(vhost: id.vhost, name: id.name)
        return .done
    }

    private struct ActionBody: Decodable {
        var action: String
    }

    /// Starts or cancels the synchronisation of a classic queue's mirrors, as the body's `action` says.
    func actOnQueue(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        let mirrors = try (endpoint as? any MirrorSynchronising).orNotFound()
        switch try request.json(ActionBody.self).action {
        case "sync": try await mirrors.synchroniseMirrors(vhost: id.vhost, queue: id.name)
        case "cancel_sync": try await mirrors.cancelSynchronisation(vhost: id.vhost, queue: id.name)
        case let other: throw APIFailure.bad("unknown action '\(other)': use sync or cancel_sync")
        }
        return .done
    }

    /// Runs `lookUp`, and returns false if it throws `EndpointError.notFound`. Any other error is rethrown.
    func exists(_ lookUp: () async throws -> some Any) async throws -> Bool {
        do {
            _ = try await lookUp()
            return true
        } catch EndpointError.notFound {
            return false
        }
    }

    private struct GetBody: Decodable {
        var count: LenientInt
        var ackmode: AckMode
        var encoding: String
        var truncate: LenientInt?
    }

    private struct GotMessage: Encodable {
        var payloadBytes: Int
        var redelivered: Bool
        var exchange: String
        var routingKey: String
        var messageCount: Int
        var properties: JSONValue
        var payload: String
        var payloadEncoding: String

        enum CodingKeys: String, CodingKey {
            case redelivered, exchange, properties, payload
            case payloadBytes = "payload_bytes"
            case routingKey = "routing_key"
            case messageCount = "message_count"
            case payloadEncoding = "payload_encoding"
        }

        /// If `asText` is true, a payload that is valid UTF-8 is written as a string. Any other payload is written in
        /// Base64.
        init(_ message: FetchedMessage, asText: Bool) {
            payloadBytes = message.payloadBytes
            redelivered = message.redelivered
            exchange = message.exchange
            routingKey = message.routingKey
            messageCount = message.messagesLeft ?? 0
            // RabbitMQ writes empty properties as an empty list, and `rabbitmqadmin get` shows their column only in
            // that form.
            properties = message.properties.isEmpty ? [] : .object(message.properties)
            if asText, let text = String(validating: message.payload, as: UTF8.self) {
                payload = text
                payloadEncoding = "string"
            } else {
                payload = Data(message.payload).base64EncodedString()
                payloadEncoding = "base64"
            }
        }
    }

    /// Fetches up to `count` messages from a queue. The body's `ackmode` says whether they are requeued or removed.
    func getMessages(_ request: APIRequest) async throws -> APIReply {
        let id = try request.object()
        let body = try request.json(GetBody.self)
        guard ["auto", "base64"].contains(body.encoding) else {
            throw APIFailure.bad("Unsupported encoding. Please use auto or base64.")
        }
        guard body.count.value > 0 else { return try .json([JSONValue]()) }
        let messages: [FetchedMessage]
        do throws(EndpointError) {
            messages = try await endpoint.getMessages(
                vhost: id.vhost, queue: id.name, count: body.count.value, mode: body.ackmode,
                truncate: body.truncate?.value)
        } catch {
            // Report a missing permission in the words of the AMQP channel error.
            guard case .forbidden(let queue, _) = error else { throw error }
            throw APIFailure.refused("ACCESS_REFUSED - access to \(queue) refused for user '\(request.user)'")
        }
        return try .json(messages.map { GotMessage($0, asText: body.encoding == "auto") })
    }
}
