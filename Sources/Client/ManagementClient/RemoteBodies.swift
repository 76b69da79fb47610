import WarrenManagementModel

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The body of `PUT /api/queues/VHOST/NAME`.
struct DeclareQueueBody: Encodable {
    var durable: Bool
    var autoDelete: Bool
    var arguments: [String: JSONValue]
    var node: String?

    init(_ settings: QueueSettings) {
        node = settings.node
        durable = settings.durable
        autoDelete = settings.autoDelete
        arguments = settings.arguments
    }

    enum CodingKeys: String, CodingKey {
        case durable, arguments, node
        case autoDelete = "auto_delete"
    }
}

/// The body of `PUT /api/exchanges/VHOST/NAME`.
struct DeclareExchangeBody: Encodable {
    var type: String
    var durable: Bool
    var autoDelete: Bool
    var `internal`: Bool
    var arguments: [String: JSONValue]

    init(_ settings: ExchangeSettings) {
        type = settings.type
        durable = settings.durable
        autoDelete = settings.autoDelete
        `internal` = settings.internal
        arguments = settings.arguments
    }

    enum CodingKeys: String, CodingKey {
        case type, durable, `internal`, arguments
        case autoDelete = "auto_delete"
    }
}

/// The body of `POST /api/bindings/VHOST/e/SOURCE/q/DESTINATION`.
struct BindBody: Encodable {
    var routingKey: String
    var arguments: [String: JSONValue]

    enum CodingKeys: String, CodingKey {
        case arguments
        case routingKey = "routing_key"
    }
}

/// The body of `POST /api/exchanges/VHOST/NAME/publish`; the payload is base64, which holds any bytes.
struct PublishBody: Encodable {
    var properties: [String: JSONValue]
    var routingKey: String
    var payload: String
    var payloadEncoding = "base64"

    init(_ message: OutgoingMessage) {
        properties = message.properties
        routingKey = message.routingKey
        payload = Data(message.payload).base64EncodedString()
    }

    enum CodingKeys: String, CodingKey {
        case properties, payload
        case routingKey = "routing_key"
        case payloadEncoding = "payload_encoding"
    }
}

struct PublishReply: Decodable {
    var routed: Bool
}

/// The body of `POST /api/queues/VHOST/NAME/get`.
struct GetBody: Encodable {
    var count: Int
    var ackMode: String
    var encoding = "base64"
    var truncate: Int?

    enum CodingKeys: String, CodingKey {
        case count, encoding, truncate
        case ackMode = "ackmode"
    }
}

extension AckMode {
    /// The broker's name for this mode. LavinMQ (1.0 to 2.9) does not know "ack_requeue_true" and rejects such messages
    /// without requeueing them, so reading them would delete them. Its name for "ack_requeue_false" is "get".
    func word(for broker: BrokerTraits) -> String {
        guard broker.has(.ackRequeueDeletes) else { return rawValue }
        return switch self {
        case .requeue: AckMode.rejectRequeue.rawValue
        case .remove: "get"
        default: rawValue
        }
    }
}

/// One message in the reply to `POST /api/queues/VHOST/NAME/get`. LavinMQ returns a text payload with the
/// `payload_encoding` "string", even if base64 was requested.
struct GetReply: Decodable {
    var message: FetchedMessage

    enum CodingKeys: String, CodingKey {
        case exchange, redelivered, payload, properties
        case routingKey = "routing_key"
        case payloadBytes = "payload_bytes"
        case payloadEncoding = "payload_encoding"
        case messageCount = "message_count"
    }

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        let text = try container.decode(String.self, forKey: .payload)
        var payload = Array(text.utf8)
        if try container.decodeIfPresent(String.self, forKey: .payloadEncoding) == "base64" {
            // LavinMQ uses the URL-safe base64 alphabet (RFC 4648 §5).
            let standard = text.replacing("-", with: "+").replacing("_", with: "/")
            guard let data = Data(base64Encoded: standard) else {
                throw DecodingError.dataCorruptedError(
                    forKey: .payload, in: container, debugDescription: "not base64")
            }
            payload = Array(data)
        }
        message = FetchedMessage(
            exchange: try container.decode(String.self, forKey: .exchange),
            routingKey: try container.decode(String.self, forKey: .routingKey),
            redelivered: try container.decode(Bool.self, forKey: .redelivered), payload: payload,
            payloadBytes: (try? container.decode(Int.self, forKey: .payloadBytes)) ?? payload.count,
            // Without properties, RabbitMQ sends an empty list instead of an object.
            properties: (try? container.decode([String: JSONValue].self, forKey: .properties)) ?? [:],
            messagesLeft: try? container.decode(Int.self, forKey: .messageCount))
    }
}

/// A list in a reply: one page if the broker supports pages, otherwise a bare list.
struct RemoteList<Item: Decodable & Sendable>: Decodable {
    var page: Page<Item>
    /// False for a plain array.
    let isPaged: Bool

    var items: [Item] { page.items }

    /// This list with other items. It keeps its page number and page count.
    func replacingItems<Other>(by others: [Other]) -> RemoteList<Other> {
        var other = page.replacingItems(by: others)
        other.pageCount = page.pageCount
        return RemoteList<Other>(page: other, isPaged: isPaged)
    }
}

extension RemoteList {
    init(from decoder: any Decoder) throws {
        isPaged = (try? decoder.unkeyedContainer()) == nil
        page = isPaged ? try Page(from: decoder) : Page(whole: try [Item](from: decoder))
    }
}

/// An error's body: `{"error": "bad_request", "reason": "…"}`.
struct ErrorBody: Decodable {
    var reason: String
}

extension QueuePageRequest {
    /// The path and query that ask RabbitMQ for this page
    /// (https://www.rabbitmq.com/docs/management#http-api-endpoints, "Pagination").
    var path: String {
        var query = ["page=\(max(1, page))", "page_size=\(min(max(1, pageSize), EndpointCapabilities.largestPage))"]
        if let sort { query.append("sort=\(sort.rawValue)") }
        if descending { query.append("sort_reverse=true") }
        if !nameFilter.isEmpty {
            query.append("name=\(nameFilter.percentEncoded)")
            query.append("use_regex=\(usesRegex)")
        }
        if !withStatistics { query.append("disable_stats=true&enable_queue_totals=true") }
        return unpagedPath + "?" + query.joined(separator: "&")
    }

    /// The path of the unpaged list of queues, in the request's vhost or in all vhosts.
    var unpagedPath: String { "/api/queues" + (vhost.map { "/" + $0.percentEncoded } ?? "") }

    /// The request with its name filter adapted to non-ASCII letters. RabbitMQ compares bytes and ignores the case of
    /// ASCII letters only (`rabbit_mgmt_util:match_value`), unless the filter is a regular expression that begins with
    /// `(*UTF)`.
    var withUnicodeFilter: QueuePageRequest {
        let isASCII = nameFilter.utf8.allSatisfy { $0 < 0x80 }
        if isASCII { return self }
        var request = self
        // A plain filter is made literal by enclosing it in `\Q` and `\E`. A `\E` inside it would end the literal
        // early, so it is written as an escaped backslash and an E between two literals.
        let escapedFilter = nameFilter.replacing(#"\E"#, with: #"\E\\E\Q"#)
        request.nameFilter = "(*UTF)" + (usesRegex ? nameFilter : #"\Q\#(escapedFilter)\E"#)
        request.usesRegex = true
        return request
    }
}

extension ListRequest {
    /// The query that asks RabbitMQ for this page.
    var query: String {
        var query = ["page=\(max(1, page))", "page_size=\(min(max(1, pageSize), EndpointCapabilities.largestPage))"]
        if !nameFilter.isEmpty { query.append("name=\(nameFilter.percentEncoded)&use_regex=false") }
        return "?" + query.joined(separator: "&")
    }
}
