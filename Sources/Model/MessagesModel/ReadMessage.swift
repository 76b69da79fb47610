package import WarrenAMQP
package import WarrenManagementModel
package import WarrenTopology

/// A message that was read from a broker or a file, so that it can be displayed or selected for a move.
package struct ReadMessage: Hashable, Sendable {
    /// A property or a header.
    package struct Field: Hashable, Sendable {
        /// Its name. A value inside a table or a list has its path: `x-death[0].reason`.
        package var name: String
        /// Its value, which is never a table or a list unless that is empty.
        package var value: FieldValue
    }

    /// One entry of `x-death` (RabbitMQ, "Dead Letter Exchanges").
    package struct Death: Hashable, Sendable {
        /// One of ``MessageSelection/reasons``.
        package var reason: String?
        /// The queue that the message was dead-lettered from.
        package var queue: String?
        /// The exchange that delivered the message to ``queue``.
        package var exchange: String?
        /// The routing key with which the message entered ``queue``, followed by the keys in its `CC` header.
        package var keys: [RoutingKey]
        /// How often the message was dead-lettered from ``queue`` for this ``reason``.
        package var count: Int
        /// When the message was first dead-lettered from ``queue`` for this ``reason``, in seconds since 1970.
        package var time: Int?
    }

    package var exchange: String
    package var key: RoutingKey
    /// The message's offset in its stream, or its line in a file; nil for a message of a queue or a tail.
    package var offset: Int?
    /// The delivery tag, if Warren still holds the message unacknowledged in its queue; otherwise nil.
    package var tag: UInt64?
    /// When Warren received the message, in milliseconds since 1970.
    package var receivedAt: Int
    package var properties = BasicProperties()
    /// The payload of its content header, byte for byte; empty if it was not read over AMQP.
    package var header: [UInt8] = []
    /// The body. A tail and the reader of a stream keep only the first ``keptBytes``.
    package var body: [UInt8]
    /// The size of the original body in bytes, even if ``body`` holds only its beginning.
    package var size: Int

    /// The maximum number of bytes that are shown of a body.
    package static let keptBytes = 65_536

    /// A message with a whole body, and without properties.
    package init(exchange: String, key: RoutingKey, body: [UInt8], receivedAt: Int) {
        self.exchange = exchange
        self.key = key
        self.body = body
        self.receivedAt = receivedAt
        size = body.count
    }

    /// A message as the management API gives it. JSON has fewer types than AMQP, so its headers may differ.
    package init(_ fetched: FetchedMessage, receivedAt: Int) {
        self.init(
            exchange: fetched.exchange, key: Array(fetched.routingKey.utf8), body: fetched.payload,
            receivedAt: receivedAt)
        size = fetched.payloadBytes
        properties = BasicProperties(managementJSON: fetched.properties)
    }

    /// A message from a file. Its line number becomes its ``offset``.
    package init(_ saved: SavedMessage, line: Int, receivedAt: Int) {
        self.init(exchange: saved.exchange, key: saved.key, body: saved.body, receivedAt: receivedAt)
        offset = line
        header = saved.contentHeader
        saved.properties.withUnsafeBytes { bytes in
            var reader = WireReader(bytes)
            properties = (try? BasicProperties(decoding: &reader)) ?? BasicProperties()
        }
    }

    /// Its routing key as text; bytes that are not UTF-8 are replaced.
    package var routingKey: String { String(decoding: key, as: UTF8.self) }

    /// The exchange that the message had before a conversion moved it to a temporary queue; for any other message,
    /// ``exchange``.
    package var originalExchange: String {
        guard exchange.isOfConversion else { return exchange }
        return properties.headers?[MoveOrder.originalExchangeHeader]?.text ?? exchange
    }

    /// An estimate of the memory that the message takes, in bytes.
    package var weight: Int {
        // The header is kept twice, as bytes and as decoded properties, which are several times larger.
        let headerBytes = 4 * header.count
        let overheadBytes = 512
        return body.count + headerBytes + overheadBytes
    }

    /// Whether the end of the body was not kept.
    package var isCut: Bool { body.count < size }

    // MARK: Fields

    /// The properties that are set, without the headers.
    package var propertyFields: [Field] {
        let numbers: [(String, FieldValue?)] = [
            ("delivery_mode", properties.deliveryMode.map(FieldValue.uint8)),
            ("priority", properties.priority.map(FieldValue.uint8)),
            ("timestamp", properties.timestamp.map(FieldValue.timestamp)),
        ]
        let texts = BasicProperties.texts.map { ($0.name, properties[keyPath: $0.path].map(FieldValue.string)) }
        return (texts + numbers).compactMap { name, value in value.map { Field(name: name, value: $0) } }
    }

    /// The headers in their order; a table or a list gives one field for each value in it.
    package var headerFields: [Field] {
        func fields(_ value: FieldValue, _ name: String) -> [Field] {
            switch value {
            case .table(let table) where !table.isEmpty:
                table.pairs.flatMap { pair in fields(pair.value, "\(name).\(pair.name)") }
            case .array(let values) where !values.isEmpty:
                values.enumerated().flatMap { index, element in fields(element, "\(name)[\(index)]") }
            default: [Field(name: name, value: value)]
            }
        }
        return (properties.headers?.pairs ?? []).flatMap { fields($0.value, $0.name) }
    }

    /// The names that ``value(named:)`` knows besides properties and headers.
    package static let ownNames = ["reason", "origin", "key", "exchange"]

    /// The value of one of the ``ownNames``, a header, a property or a ``BodyField``, as text; nil if the message has
    /// none. The prefix `header.` selects a header whose name is also one of the ``ownNames``, as in `header.key`.
    /// The prefix `body.` is needed only if a property, a header or one of the ``ownNames`` has that name too.
    package func value(named name: String) -> String? {
        switch name {
        case "key": return routingKey
        case "exchange": return exchange
        case "reason": return failure?.reason
        case "origin": return failure?.originName
        // Without an `error` header, use the error that a framework has recorded elsewhere.
        case "error": return properties.headers?[name]?.words ?? error
        default:
            if let header = properties.headers?[name] { return header.words }
            if name.hasPrefix("header."), let header = properties.headers?[String(name.dropFirst("header.".count))] {
                return header.words
            }
            if BodyField.isPath(name), let field = bodyFields(where: { $0 == name }).first { return field.text }
            let isPathInHeader = name.contains { $0 == "." || $0 == "[" }
            let fields = isPathInHeader ? headerFields : propertyFields
            if let field = fields.first(where: { $0.name == name }) { return field.value.words }
            // A condition about a property must not select the messages that lack it.
            guard !OutgoingProperties.names.contains(name) else { return nil }
            let nameInBody = "\(BodyField.root).\(name)"
            return bodyFields { $0 == nameInBody }.first?.text
        }
    }

    // MARK: Dead letters

    /// Whether the broker writes this header when it dead-letters a message.
    package static func isDeathHeader(_ name: String) -> Bool {
        name == "x-death" || name.hasPrefix("x-first-death-") || name.hasPrefix("x-last-death-")
    }

    /// Why and where it was dead-lettered, the latest first.
    package var deaths: [Death] {
        guard case .array(let entries)? = properties.headers?["x-death"] else { return [] }
        return entries.compactMap { entry in
            guard case .table(let death) = entry else { return nil }
            let keys = if case .array(let keys)? = death["routing-keys"] { keys } else { [FieldValue]() }
            return Death(
                reason: death["reason"]?.text, queue: death["queue"]?.text, exchange: death["exchange"]?.text,
                keys: keys.compactMap(\.bytes), count: death["count"]?.integer.map(Int.init) ?? 1,
                time: death["time"]?.seconds)
        }
    }

    /// The time from which the message's age is measured, in seconds since 1970: its `timestamp` property if that is
    /// plausible, or else the time in its latest `x-death` entry.
    package var since: Int? { properties.timestamp.flatMap { FieldValue.timestamp($0).seconds } ?? deaths.first?.time }
}

extension BasicProperties {
    /// The properties that are texts, by their names in the management API.
    static var texts: [(name: String, path: WritableKeyPath<BasicProperties, String?>)] {
        [
            ("content_type", \.contentType), ("content_encoding", \.contentEncoding),
            ("correlation_id", \.correlationID), ("reply_to", \.replyTo), ("expiration", \.expiration),
            ("message_id", \.messageID), ("type", \.type), ("user_id", \.userID), ("app_id", \.appID),
            ("cluster_id", \.clusterID),
        ]
    }
}
