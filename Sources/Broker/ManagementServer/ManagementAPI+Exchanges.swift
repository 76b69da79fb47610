internal import HTTPTypes
internal import WarrenManagementModel

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// `/api/exchanges` and `/api/bindings`.
extension ManagementAPI {
    /// The exchange that a path names. The default exchange is called "amq.default" there, because a path cannot
    /// contain its empty name.
    private func exchangeID(_ request: APIRequest) throws -> ObjectID {
        var id = try request.object()
        if id.name == "amq.default" { id.name = "" }
        return id
    }

    func exchanges(_ request: APIRequest) async throws -> APIReply {
        try await list(request, endpoint.exchanges, id: \.id)
    }

    func exchange(_ request: APIRequest) async throws -> APIReply {
        let id = try exchangeID(request)
        let exchanges = try await all(endpoint.exchanges, vhost: id.vhost)
        return try .json(exchanges.first { $0.name.exact == id.name.exact }.orNotFound())
    }

    private struct ExchangeBody: Decodable {
        var type: String?
        var durable: LenientBool?
        var autoDelete: LenientBool?
        var `internal`: LenientBool?
        var arguments: LenientObject?

        enum CodingKeys: String, CodingKey {
            case type, durable, `internal`, arguments
            case autoDelete = "auto_delete"
        }
    }

    /// Declares an exchange. Replies with 201 if it is new, and with 204 if it existed already.
    func declareExchange(_ request: APIRequest) async throws -> APIReply {
        let id = try exchangeID(request)
        let body = try request.json(ExchangeBody.self)
        try await find(vhost: id.vhost)
        let settings = ExchangeSettings(
            type: body.type ?? "direct", durable: body.durable?.value ?? false,
            autoDelete: body.autoDelete?.value ?? false, internal: body.internal?.value ?? false,
            arguments: body.arguments?.value ?? [:])
        if id.name.isReserved { return try await redeclare(builtIn: id, settings) }
        // The endpoint cannot look up a single exchange, but asking for its bindings fails if it does not exist.
        let alreadyExists = try await exists { try await endpoint.bindings(.fromExchange(id)) }
        try await endpoint.declareExchange(vhost: id.vhost, name: id.name, settings: settings)
        return alreadyExists ? .done : .created
    }

    /// Answers the declaration of an exchange with a reserved name, without changing anything. It succeeds only for an
    /// existing built-in exchange, such as "amq.topic", with the same settings, and never for the default exchange.
    private func redeclare(builtIn id: ObjectID, _ settings: ExchangeSettings) async throws -> APIReply {
        let exchanges = try await all(endpoint.exchanges, vhost: id.vhost)
        guard !id.name.isEmpty, let existing = exchanges.first(where: { $0.name.exact == id.name.exact }) else {
            throw APIFailure.reservedName
        }
        let isEquivalent =
            existing.type == settings.type && existing.durable == settings.durable
            && existing.autoDelete == settings.autoDelete && existing.internal == settings.internal
        // No built-in exchange is declared with an alternate exchange, so asking for one is a difference too.
        guard isEquivalent, settings.arguments["alternate-exchange"] == nil else {
            throw APIFailure.bad("inequivalent settings for exchange '\(id.name)' in vhost '\(id.vhost)'")
        }
        return .done
    }

    /// Deletes an exchange. A built-in exchange cannot be deleted.
    func deleteExchange(_ request: APIRequest) async throws -> APIReply {
        let id = try exchangeID(request)
        if id.name.isReserved {
            // Called only to throw 404 if the exchange does not exist.
            _ = try await endpoint.bindings(.toExchange(id))
            throw APIFailure.reservedName
        }
        try await endpoint.deleteExchange(
            vhost: id.vhost, name: id.name, ifUnused: request.query["if-unused"] == "true")
        return .done
    }

    func bindingsFromExchange(_ request: APIRequest) async throws -> APIReply {
        try .json(try await endpoint.bindings(.fromExchange(try exchangeID(request))).listed)
    }

    func bindingsToExchange(_ request: APIRequest) async throws -> APIReply {
        try .json(try await endpoint.bindings(.toExchange(try exchangeID(request))).listed)
    }

    private struct MessageBody: Decodable {
        var properties: LenientObject
        var routingKey: String
        var payload: String
        var payloadEncoding: String

        enum CodingKeys: String, CodingKey {
            case properties, payload
            case routingKey = "routing_key"
            case payloadEncoding = "payload_encoding"
        }
    }

    private struct Routed: Encodable {
        var routed: Bool
    }

    /// Publishes the message in the body to an exchange, and replies whether it was routed to any queue.
    func publish(_ request: APIRequest) async throws -> APIReply {
        let id = try exchangeID(request)
        let body = try request.json(MessageBody.self)
        let payload = try decodePayload(of: body)
        var properties = body.properties.value
        // PHP and Erlang clients write an empty object as `[]`.
        if properties["headers"] == [] { properties["headers"] = [:] }
        let message = OutgoingMessage(routingKey: body.routingKey, payload: payload, properties: properties)
        var routed = false
        let exchangeExists = try await exists {
            routed = try await endpoint.publish(message, vhost: id.vhost, exchange: id.name)
        }
        guard exchangeExists else {
            // If the vhost is missing too, this throws 404.
            try await find(vhost: id.vhost)
            // RabbitMQ publishes over a channel, and reports the channel's error.
            throw APIFailure.bad("404 NOT_FOUND - no exchange '\(id.name)' in vhost '\(id.vhost)'")
        }
        return try .json(Routed(routed: routed))
    }

    private func decodePayload(of body: MessageBody) throws -> [UInt8] {
        switch body.payloadEncoding {
        case "string":
            return Array(body.payload.utf8)
        case "base64":
            guard let data = Data(base64Encoded: body.payload) else { throw APIFailure.bad("payload is not base64") }
            return Array(data)
        default:
            throw APIFailure.bad("unsupported_payload_encoding")
        }
    }

    // MARK: Bindings

    func bindings(_ request: APIRequest) async throws -> APIReply {
        try .json(try await endpoint.bindings(.all(vhost: try await requestedVhost(request))).listed)
    }

    /// Lists the bindings between the source exchange and the destination that the path names.
    func bindingsBetween(_ request: APIRequest) async throws -> APIReply { try .json(try await findBindings(request)) }

    func binding(_ request: APIRequest) async throws -> APIReply { try .json(try await findBinding(request)) }

    func unbind(_ request: APIRequest) async throws -> APIReply {
        try await endpoint.unbind(try await findBinding(request))
        return .done
    }

    private struct BindBody: Decodable {
        var routingKey: String?
        var arguments: LenientObject?

        enum CodingKeys: String, CodingKey {
            case arguments
            case routingKey = "routing_key"
        }
    }

    /// Creates a binding, and replies with its location. The default exchange may be neither its source nor its
    /// destination.
    func bind(_ request: APIRequest) async throws -> APIReply {
        let source = try request.parameter("source")
        let destination = try self.destination(request)
        let body = try request.json(BindBody.self)
        let isToDefaultExchange = !destination.isQueue && destination.id.name == "amq.default"
        if source == "amq.default" || isToDefaultExchange {
            throw APIFailure.reservedName
        }
        let binding = BindingInfo(
            vhost: destination.id.vhost, source: source, destination: destination.id.name,
            destinationType: destination.isQueue ? .queue : .exchange, routingKey: body.routingKey ?? "",
            arguments: body.arguments?.value ?? [:])
        try await endpoint.bind(binding)
        // The location is relative to the request's path. Terraform's provider reads the `properties_key` from it.
        let keyOfPlainBinding = "~"  // It has neither a routing key nor arguments.
        let propertiesKey = binding.withPropertiesKey.propertiesKey ?? keyOfPlainBinding
        let location = Self.pathSegment(binding.destination) + "/" + Self.pathSegment(propertiesKey)
        return APIReply(status: 201, headers: [.location: location])
    }

    /// Percent-encodes a text for the path of a URL. Unlike `quotedPlus`, it writes a space as "%20" and keeps "~".
    private static func pathSegment(_ text: String) -> String {
        text.quotedPlus.replacing("+", with: "%20").replacing("%7E", with: "~")
    }

    /// The destination of the binding that the path names. Its ":kind" must be "q" for a queue or "e" for an exchange.
    private func destination(_ request: APIRequest) throws -> (id: ObjectID, isQueue: Bool) {
        let kind = try request.parameter("kind")
        guard ["q", "e"].contains(kind) else { throw APIFailure.notFound }
        let id = ObjectID(vhost: try request.parameter("vhost"), name: try request.parameter("destination"))
        return (id: id, isQueue: kind == "q")
    }

    /// The bindings between the source and the destination that the path names. If either does not exist, the list is
    /// empty, because Ansible's module fails on a 404.
    private func findBindings(_ request: APIRequest) async throws -> [BindingInfo] {
        let (id, isQueue) = try destination(request)
        var source = try request.parameter("source")
        if source == "amq.default" { source = "" }
        var bindings: [BindingInfo] = []
        let destinationExists = try await exists {
            bindings = try await endpoint.bindings(isQueue ? .toQueue(id) : .toExchange(id))
        }
        guard destinationExists else { return [] }
        return bindings.filter { $0.source.exact == source.exact }.listed
    }

    /// The binding whose `properties_key` is in the path. Clients encode that key in different ways, so "a.%252A",
    /// "a.%2A" and "a.*" all name the binding with the routing key "a.*".
    private func findBinding(_ request: APIRequest) async throws -> BindingInfo {
        // A key is the routing key, "~" and a hash of the arguments; each part is decoded on its own. The parts are
        // compared as bytes, because Swift treats canonically equivalent strings as equal although they name different
        // bindings.
        func decoded(_ key: String) -> [[UInt8]?] {
            key.split(separator: "~", omittingEmptySubsequences: false).map { part in
                String(part).plusesAsSpaces.percentDecoded.map { Array($0.utf8) }
            }
        }
        let requestedKey = decoded(try request.parameter("key"))
        let candidates = try await findBindings(request)
        return try candidates.first { $0.propertiesKey.map(decoded) == requestedKey }.orNotFound()
    }
}

extension String {
    /// Whether this exchange name is reserved for the broker's built-in exchanges.
    fileprivate var isReserved: Bool { isEmpty || hasPrefix("amq.") }
}

extension APIFailure {
    /// RabbitMQ's answer to a change of a queue or an exchange whose name belongs to the broker.
    static let reservedName = APIFailure(status: 401, error: "not_authorised", reason: "Access refused.")
}

extension [BindingInfo] {
    /// The bindings with their `properties_key` set, sorted as RabbitMQ lists them.
    var listed: [BindingInfo] {
        map(\.withPropertiesKey).sorted {
            ($0.vhost, $0.source, $0.destination, $0.routingKey, $0.propertiesKey ?? "")
                < ($1.vhost, $1.source, $1.destination, $1.routingKey, $1.propertiesKey ?? "")
        }
    }
}

extension BindingInfo {
    /// The binding with its `properties_key`, which identifies it among the bindings between the same ends. The key is
    /// the encoded routing key, followed by "~" and a hash of the arguments if there are any. With neither a routing
    /// key nor arguments, it is "~".
    var withPropertiesKey: BindingInfo {
        var named = self
        if arguments.isEmpty {
            named.propertiesKey = routingKey.isEmpty ? "~" : routingKey.quotedPlus
        } else {
            // The 64-bit FNV-1a hash.
            var hash: UInt64 = 0xCBF2_9CE4_8422_2325
            for byte in JSONValue.object(arguments).description.utf8 { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
            named.propertiesKey = routingKey.quotedPlus + "~" + String(hash, radix: 36)
        }
        return named
    }
}
