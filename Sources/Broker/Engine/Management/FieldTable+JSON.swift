internal import WarrenAMQP
internal import WarrenManagementModel

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// Field tables as the management API writes and reads them.
extension FieldTable {
    /// Makes a table of these arguments, sorted by name because a JSON object has no order. Throws
    /// `EndpointError.refused` if the table cannot be sent, or cannot be read back after a restart.
    init(_ arguments: [String: JSONValue], about resource: String) throws(EndpointError) {
        self.init(arguments)
        if let flaw { throw .refused(resource, reason: "its arguments cannot be kept: \(flaw)") }
    }

    /// Makes a table of these arguments, sorted by name, without validating it.
    init(_ arguments: [String: JSONValue]) {
        let pairs = arguments.sorted { $0.key < $1.key }
        self.init(pairs.map { Pair(name: $0.key, value: FieldValue($0.value)) })
    }

    /// The table as a JSON object; if a name occurs twice, the first value counts.
    var json: [String: JSONValue] {
        var object: [String: JSONValue] = [:]
        for pair in pairs where object[pair.name] == nil { object[pair.name] = pair.value.json }
        return object
    }
}

extension FieldValue {
    /// Converts a JSON value. Integers become 64-bit integers.
    fileprivate init(_ json: JSONValue) {
        switch json {
        case .null: self = .void
        case .bool(let flag): self = .boolean(flag)
        case .integer(let number): self = .int64(Int64(number))
        case .number(let number): self = .double(number)
        case .string(let text): self = .string(text)
        case .array(let values): self = .array(values.map(FieldValue.init))
        case .object(let fields): self = .table(FieldTable(fields))
        }
    }

    /// The value as the management API shows it. Bytes that are not UTF-8 become base64; numbers that JSON cannot
    /// express become text.
    var json: JSONValue {
        switch self {
        case .boolean(let flag): return .bool(flag)
        case .bytes(let bytes), .binary(let bytes):
            return .string(String(validating: bytes, as: UTF8.self) ?? Data(bytes).base64EncodedString())
        case .array(let values): return .array(values.map(\.json))
        case .table(let table): return .object(table.json)
        case .void: return .null
        case .float(let value): return .number(ifFinite: Double(value))
        case .double(let value): return .number(ifFinite: value)
        case .timestamp(let seconds): return .integer(Int(clamping: seconds))
        default:
            guard let integer else { return .string(plainText) }
            return .integer(Int(clamping: integer))
        }
    }
}

extension JSONValue {
    /// A JSON number, or a string for infinity and NaN, which JSON cannot express.
    fileprivate static func number(ifFinite value: Double) -> JSONValue {
        value.isFinite ? .number(value) : .string("\(value)")
    }
}

extension BasicProperties {
    /// Reads properties keyed by their AMQP names, as `POST /api/exchanges/…/publish` takes them. Throws
    /// `EndpointError.refused` for a value of the wrong type; unknown names are ignored, as in RabbitMQ.
    init(json: [String: JSONValue], about resource: String) throws(EndpointError) {
        func text(_ name: String) throws(EndpointError) -> String? {
            guard let value = json[name] else { return nil }
            guard let text = value.stringValue, text.utf8.count <= Limits.shortStringBytes else {
                throw .refused(resource, reason: "property '\(name)' is text of up to 255 bytes")
            }
            return text
        }
        func number<Number: FixedWidthInteger>(_ name: String) throws(EndpointError) -> Number? {
            guard let value = json[name] else { return nil }
            guard let number = value.integerValue.flatMap(Number.init(exactly:)) else {
                throw .refused(resource, reason: "property '\(name)' is a whole number up to \(Number.max)")
            }
            return number
        }
        var headers: FieldTable?
        switch json["headers"] {
        case nil: break
        case .object(let fields)?: headers = try FieldTable(fields, about: resource)
        default: throw .refused(resource, reason: "property 'headers' is an object")
        }
        self.init(
            contentType: try text("content_type"), contentEncoding: try text("content_encoding"), headers: headers,
            deliveryMode: try number("delivery_mode"), priority: try number("priority"),
            correlationID: try text("correlation_id"), replyTo: try text("reply_to"),
            expiration: try text("expiration"), messageID: try text("message_id"),
            timestamp: try number("timestamp"), type: try text("type"), userID: try text("user_id"),
            appID: try text("app_id"), clusterID: try text("cluster_id"))
    }

    /// The properties by their AMQP names, without those that are not set.
    var json: [String: JSONValue] {
        var object: [String: JSONValue] = [:]
        object["content_type"] = contentType.map(JSONValue.string)
        object["content_encoding"] = contentEncoding.map(JSONValue.string)
        object["headers"] = headers.map { .object($0.json) }
        object["delivery_mode"] = deliveryMode.map { .integer(Int($0)) }
        object["priority"] = priority.map { .integer(Int($0)) }
        object["correlation_id"] = correlationID.map(JSONValue.string)
        object["reply_to"] = replyTo.map(JSONValue.string)
        object["expiration"] = expiration.map(JSONValue.string)
        object["message_id"] = messageID.map(JSONValue.string)
        object["timestamp"] = timestamp.map { .integer(Int(clamping: $0)) }
        object["type"] = type.map(JSONValue.string)
        object["user_id"] = userID.map(JSONValue.string)
        object["app_id"] = appID.map(JSONValue.string)
        object["cluster_id"] = clusterID.map(JSONValue.string)
        return object
    }
}
