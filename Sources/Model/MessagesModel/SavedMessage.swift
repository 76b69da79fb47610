package import Foundation
import WarrenAMQP
import WarrenBasics
import WarrenFiles
package import WarrenManagementModel
package import WarrenTopology

/// A message as one line of JSON.
///
/// ```json
/// {"body":"…","exchange":"orders","headers":[{"name":"tenant","type":"int32","value":7}],
///  "properties":{"delivery_mode":2},"queue":"orders.dlq","routing_key":"order.eu","vhost":"/"}
/// ```
///
/// The headers are a list, which keeps their order and their types; jq's `from_entries` turns it into an object. Bytes
/// that are not text are stored in `body_base64`, `routing_key_base64` and `base64`. If JSON cannot represent the
/// properties, for example because a name is not UTF-8, they are also stored in `properties_base64`. That field then
/// takes precedence over `properties` and `headers`.
package struct SavedMessage: Hashable, Sendable {
    package var queue: QueueID
    package var exchange: String
    package var key: RoutingKey
    /// The property flags and the properties, as on the wire.
    package var properties: [UInt8]
    package var body: [UInt8]
    /// Whether the message was saved only as a precaution against being dropped. If so, the broker may still have it.
    package var isSafetyCopy = false
    /// When the save that wrote this message began, in milliseconds since 1970. This distinguishes a file from an
    /// earlier one with the same messages.
    package var savedAt: Int?

    package init(queue: QueueID, exchange: String, key: RoutingKey, properties: [UInt8], body: [UInt8]) {
        self.queue = queue
        self.exchange = exchange
        self.key = key
        self.properties = properties
        self.body = body
    }

    /// A message that was read over AMQP with its whole body.
    package init(_ message: ReadMessage, from queue: QueueID) {
        // The class, the weight and the size of the body come before the properties.
        let bytesBeforeProperties = 12
        self.init(
            queue: queue, exchange: message.exchange, key: message.key,
            properties: Array(message.header.dropFirst(bytesBeforeProperties)), body: message.body)
        savedAt = message.receivedAt
    }

    /// The payload of its content header frame.
    package var contentHeader: [UInt8] {
        var header = WireWriter()
        // The 16-bit class ID is followed by the 16-bit weight, which is always 0.
        header.write(UInt32(BasicPublish.id.classID) << 16)
        header.write(UInt64(body.count))
        properties.withUnsafeBytes { header.write($0) }
        return Array(header.bytes)
    }

    /// Decodes a line without its line break.
    /// - Throws: What is wrong with it, as the end of a sentence.
    init(line text: Data, _ decoder: JSONDecoder) throws(Flaw) {
        // The decoder would also take UTF-16, whose lines do not end where the reader ends them.
        guard TextFile.text(of: text) != nil else { throw Flaw("it is not UTF-8") }
        let line: Line = try Flaw.translatingErrors(in: text) { try decoder.decode(Line.self, from: text) }
        if let key = RepeatedKey(in: text) { throw Flaw("the key '\(key.name)' appears twice") }
        if line.body != nil, line.bodyBase64 != nil { throw Flaw("it has both body and body_base64") }
        let textBody: [UInt8]? = line.body.map { Array($0.utf8) }
        guard let body = textBody ?? line.bodyBase64.map(Array.init) else {
            throw Flaw("it has no body")
        }
        var properties = line.properties?.value ?? BasicProperties()
        if let headers = line.headers { properties.headers = try Entry.table(of: headers) }
        // `properties_base64` takes precedence, and is used as it is.
        let wire = line.propertiesBase64.map(Array.init) ?? Self.wireBytes(of: properties)
        if line.propertiesBase64 == nil { try Self.validate(properties, encodedSize: wire.count) }
        let routingKey: RoutingKey = line.routingKeyBase64.map(Array.init) ?? Array(line.routingKey.utf8)
        self.init(
            queue: QueueID(vhost: line.vhost, name: line.queue), exchange: line.exchange, key: routingKey,
            properties: wire, body: body)
        isSafetyCopy = line.isSafetyCopy == true
        savedAt = line.savedAt
        if key.count > Self.maxShortStringBytes || exchange.utf8.count > Self.maxShortStringBytes {
            throw Flaw("its exchange or routing key exceeds 255 bytes")
        }
    }

    private static let maxShortStringBytes = 255

    /// Checks that properties, which a user may have edited in the file, can be sent over AMQP.
    private static func validate(_ properties: BasicProperties, encodedSize: Int) throws(Flaw) {
        let texts = BasicProperties.texts.compactMap { properties[keyPath: $0.path] }
        if texts.contains(where: { $0.utf8.count > maxShortStringBytes }) {
            throw Flaw("a property exceeds 255 bytes")
        }
        // `flaw` would also reject headers for exceeding `byteLimit`. Skip it for such large ones, because the broker
        // decides how large they may be.
        if encodedSize < FieldTable.byteLimit, let flaw = properties.headers?.flaw {
            throw Flaw("its headers cannot be sent: \(flaw)")
        }
    }

    /// An encoder for ``line(_:)``.
    package static func makeEncoder() -> JSONEncoder {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return encoder
    }

    /// Encodes the message as a line without its line break.
    /// - Throws: If its properties cannot be read.
    package func line(_ encoder: JSONEncoder) throws -> Data {
        let decodedProperties = try properties.withUnsafeBytes { bytes in
            var reader = WireReader(bytes)
            return try BasicProperties(decoding: &reader)
        }
        // Store a body with the bytes 0 to 8 as Base64: text has none, and JSON escapes most of them with six bytes.
        let looksBinary = (0..<Int32(UInt8(ascii: "\t"))).contains { memchr(body, $0, body.count) != nil }
        let bodyText = looksBinary ? nil : String(validating: body, as: UTF8.self)
        let keyText = String(decoding: key, as: UTF8.self)
        // The key and the properties are also stored as Base64 if their readable form would not restore every byte.
        let isKeyExact = keyText.utf8.elementsEqual(key)
        let arePropertiesExact = Self.wireBytes(of: decodedProperties) == properties
        return try encoder.encodePrintably(
            Line(
                vhost: queue.vhost, queue: queue.name, exchange: exchange, routingKey: keyText,
                routingKeyBase64: isKeyExact ? nil : Data(key),
                isSafetyCopy: isSafetyCopy ? true : nil, savedAt: savedAt,
                properties: Properties(value: decodedProperties),
                headers: decodedProperties.headers?.pairs.map(Entry.init),
                propertiesBase64: arePropertiesExact ? nil : Data(properties),
                body: bodyText,
                bodyBase64: bodyText == nil ? Data(body) : nil))
    }

    private static func wireBytes(of properties: BasicProperties) -> [UInt8] {
        var writer = WireWriter()
        properties.encode(into: &writer)
        return Array(writer.bytes)
    }

    /// Why a line is not a valid message.
    struct Flaw: Error {
        let text: String

        init(_ text: String) { self.text = text }

        /// Runs `decode`, and turns any error into a flaw that the user can understand.
        fileprivate static func translatingErrors<Value>(in line: Data, _ decode: () throws -> Value) throws(Flaw)
            -> Value
        {
            do { return try decode() } catch DecodingError.keyNotFound(let key, _) {
                throw Flaw("it has no \(key.stringValue)")
            } catch DecodingError.typeMismatch(_, let context), DecodingError.valueNotFound(_, let context) {
                throw Flaw("\(context.codingPath.last?.stringValue ?? "it") has the wrong type")
            } catch DecodingError.dataCorrupted(let context) {
                // Foundation reports a number that is out of range like a mistake in the syntax.
                let isJSON = (try? JSONSerialization.jsonObject(with: line)) != nil
                let reason = isJSON ? "a number does not fit its type" : "it is not valid JSON"
                throw Flaw(context.codingPath.last.map { "\($0.stringValue) has an invalid value" } ?? reason)
            } catch {
                throw error as? Flaw ?? Flaw("it is not valid JSON")
            }
        }
    }
}

private struct Line: Codable {
    var vhost, queue, exchange, routingKey: String
    var routingKeyBase64: Data?
    var isSafetyCopy: Bool?
    var savedAt: Int?
    var properties: Properties?
    var headers: [Entry]?
    var propertiesBase64: Data?
    var body: String?
    var bodyBase64: Data?

    enum CodingKeys: String, CodingKey, CaseIterable {
        case vhost, queue, exchange, properties, headers, body
        case routingKey = "routing_key", propertiesBase64 = "properties_base64", bodyBase64 = "body_base64"
        case routingKeyBase64 = "routing_key_base64", isSafetyCopy = "safety_copy", savedAt = "saved_at"
    }
}

extension Line {
    init(from decoder: any Decoder) throws {
        try decoder.refuseKeys(beyond: Self.keys)
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        vhost = try fields.decode(String.self, forKey: .vhost)
        queue = try fields.decode(String.self, forKey: .queue)
        exchange = try fields.decode(String.self, forKey: .exchange)
        routingKey = try fields.decode(String.self, forKey: .routingKey)
        routingKeyBase64 = try fields.decodeIfPresent(Data.self, forKey: .routingKeyBase64)
        isSafetyCopy = try fields.decodeIfPresent(Bool.self, forKey: .isSafetyCopy)
        savedAt = try fields.decodeIfPresent(Int.self, forKey: .savedAt)
        properties = try fields.decodeIfPresent(Properties.self, forKey: .properties)
        headers = try fields.decodeIfPresent([Entry].self, forKey: .headers)
        propertiesBase64 = try fields.decodeIfPresent(Data.self, forKey: .propertiesBase64)
        body = try fields.decodeIfPresent(String.self, forKey: .body)
        bodyBase64 = try fields.decodeIfPresent(Data.self, forKey: .bodyBase64)
    }

    private static let keys = Set(CodingKeys.allCases.map(\.stringValue))
}

extension Decoder {
    /// - Throws: A flaw that names a key of this object which is not among the `known`.
    fileprivate func refuseKeys(beyond known: Set<String>) throws {
        let unknownKeys = try container(keyedBy: Name.self).allKeys.map(\.stringValue).filter { !known.contains($0) }
        if let key = unknownKeys.min() { throw SavedMessage.Flaw(unknownKey: key, among: known) }
    }
}

extension SavedMessage.Flaw {
    /// A longer key is cut in the message.
    private static let maxQuotedLength = 40

    fileprivate init(unknownKey key: String, among known: some Sequence<String>) {
        let hint = Spelling.nearest(to: key, among: known).map { " (did you mean \($0)?)" } ?? ""
        self.init("the key '\(key.prefix(Self.maxQuotedLength))' is unknown\(hint)")
    }
}

private struct Name: CodingKey {
    let stringValue: String
    var intValue: Int? { nil }

    init(stringValue: String) { self.stringValue = stringValue }
    init?(intValue: Int) { nil }

    static let deliveryMode = Name(stringValue: "delivery_mode"), priority = Name(stringValue: "priority")
    static let timestamp = Name(stringValue: "timestamp")
}

/// The JSON form of a message's properties. It leaves out the headers, which are saved as a separate list.
private struct Properties: Codable {
    var value = BasicProperties()

    init(value: BasicProperties) { self.value = value }

    init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: Name.self)
        // Loop over the keys in the JSON object instead of looking up every possible property. This is faster, because
        // a message usually has only a few properties.
        for key in fields.allKeys {
            switch key.stringValue {
            case Name.deliveryMode.stringValue: value.deliveryMode = try fields.decodeIfPresent(UInt8.self, forKey: key)
            case Name.priority.stringValue: value.priority = try fields.decodeIfPresent(UInt8.self, forKey: key)
            case Name.timestamp.stringValue: value.timestamp = try fields.decodeIfPresent(UInt64.self, forKey: key)
            default:
                guard let path = BasicProperties.texts.first(where: { $0.name == key.stringValue })?.path else {
                    throw Self.flaw(ofUnknownKey: key.stringValue)
                }
                value[keyPath: path] = try fields.decodeIfPresent(String.self, forKey: key)
            }
        }
    }

    private static func flaw(ofUnknownKey key: String) -> SavedMessage.Flaw {
        if key == "headers" { return SavedMessage.Flaw("headers are a list beside the properties, not one of them") }
        let numbers = [Name.deliveryMode, .priority, .timestamp].map(\.stringValue)
        return SavedMessage.Flaw(unknownKey: key, among: numbers + BasicProperties.texts.map(\.name))
    }

    func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: Name.self)
        for (name, path) in BasicProperties.texts {
            try fields.encodeIfPresent(value[keyPath: path], forKey: Name(stringValue: name))
        }
        try fields.encodeIfPresent(value.deliveryMode, forKey: .deliveryMode)
        try fields.encodeIfPresent(value.priority, forKey: .priority)
        try fields.encodeIfPresent(value.timestamp, forKey: .timestamp)
    }
}

/// The JSON form of one header, or of one element of a list. An element has no name.
///
/// A number is written as a string if a JSON reader might not preserve it exactly.
private struct Entry: Codable {
    private enum CodingKeys: CodingKey, CaseIterable { case name, type, value, base64, scale }

    private static let keys = Set(CodingKeys.allCases.map(\.stringValue))

    let name: String?
    let value: FieldValue

    static func table(of entries: [Entry]) throws(SavedMessage.Flaw) -> FieldTable {
        let pairs = try entries.map { entry throws(SavedMessage.Flaw) in
            guard let name = entry.name else { throw SavedMessage.Flaw("a header has no name") }
            return FieldTable.Pair(name: name, value: entry.value)
        }
        return FieldTable(pairs)
    }

    init(name: String?, value: FieldValue) {
        self.name = name
        self.value = value
    }
    init(_ pair: FieldTable.Pair) { self.init(name: pair.name, value: pair.value) }

    init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        func read<Value: Decodable>(_ key: CodingKeys = .value) throws -> Value {
            try fields.decode(Value.self, forKey: key)
        }
        // A number may have been written as a string.
        func number<Number: Decodable & LosslessStringConvertible>() throws -> Number {
            let numberFromText = (try? read() as String).flatMap(Number.init)
            return try numberFromText ?? read()
        }
        func bytes() throws -> [UInt8] {
            fields.contains(.base64) ? Array(try read(.base64) as Data) : Array((try read() as String).utf8)
        }
        // Each level of nesting adds two components to the coding path: the key "value" and an index.
        guard decoder.codingPath.count <= 2 * FieldTable.nestingLimit else {
            throw SavedMessage.Flaw("its headers are nested too deeply")
        }
        try decoder.refuseKeys(beyond: Self.keys)
        name = try fields.decodeIfPresent(String.self, forKey: .name)
        switch try read(.type) as String {
        case "boolean": value = .boolean(try read())
        case "int8": value = .int8(try read())
        case "uint8": value = .uint8(try read())
        case "int16": value = .int16(try read())
        case "uint16": value = .uint16(try read())
        case "int32": value = .int32(try read())
        case "uint32": value = .uint32(try read())
        case "int64": value = .int64(try number())
        case "float": value = .float(try number())
        case "double": value = .double(try number())
        case "decimal": value = .decimal(scale: try read(.scale), try read())
        case "string": value = .bytes(try bytes())
        case "bytes": value = .binary(try bytes())
        case "timestamp": value = .timestamp(try number())
        case "array": value = .array((try read() as [Entry]).map(\.value))
        case "table": value = .table(try Self.table(of: try read()))
        case "void": value = .void
        case let type: throw SavedMessage.Flaw("a header has the unknown type '\(type.prefix(20))'")
        }
    }

    func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: CodingKeys.self)
        // Writes a JSON number if every reader would preserve it, and a string otherwise.
        func write(_ number: some Encodable, fitsJSON: Bool) throws {
            if fitsJSON {
                try fields.encode(number, forKey: .value)
            } else {
                try fields.encode(value.words, forKey: .value)
            }
        }
        // Many JSON readers store every number as a double, so larger integers are written as text.
        let exactDoubleLimit: UInt64 = 1 << 53
        try fields.encodeIfPresent(name, forKey: .name)
        try fields.encode(value.typeName, forKey: .type)
        switch value {
        case .boolean(let flag): try fields.encode(flag, forKey: .value)
        case .int8, .uint8, .int16, .uint16, .int32, .uint32: try fields.encode(value.integer, forKey: .value)
        case .int64(let number): try write(number, fitsJSON: number.magnitude < exactDoubleLimit)
        case .timestamp(let number): try write(number, fitsJSON: number < exactDoubleLimit)
        // JSON has no number for infinity or NaN. Zero and subnormal numbers are written as text too.
        case .float(let number): try write(number, fitsJSON: number.isNormal)
        case .double(let number): try write(number, fitsJSON: number.isNormal)
        case .decimal(let scale, let digits):
            try fields.encode(scale, forKey: .scale)
            try fields.encode(digits, forKey: .value)
        case .bytes(let bytes), .binary(let bytes):
            if let text = value.text { return try fields.encode(text, forKey: .value) }
            try fields.encode(Data(bytes), forKey: .base64)
        case .array(let values): try fields.encode(values.map { Entry(name: nil, value: $0) }, forKey: .value)
        case .table(let table): try fields.encode(table.pairs.map(Entry.init), forKey: .value)
        case .void: try fields.encodeNil(forKey: .value)
        }
    }
}
