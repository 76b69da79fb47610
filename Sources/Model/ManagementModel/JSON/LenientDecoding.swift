/// Reading replies of brokers that differ by version.
///
/// Between RabbitMQ 3.10 and 4.x and in LavinMQ a field may be missing, `null`, `""` (an Erlang process that could not
/// be asked gives `"memory": ""`), `[]` (an empty Erlang list where an object is meant) or a text such as
/// `"disk_free_monitoring_disabled"` where a number is meant. All of these mean "not provided" and become `nil`, so
/// that the rest of the reply can still be read. The fields that identify an object (its name, its vhost) are never
/// read this way.
extension KeyedDecodingContainer {
    /// The value under `key`, or `nil` where it is absent or of another type.
    func lenient<Value: Decodable>(_ key: Key) -> Value? {
        guard contains(key) else { return nil }
        return try? decode(Value.self, forKey: key)
    }

    /// The whole number under `key`; a float without a fraction counts (some versions give `1.0`).
    func count(_ key: Key) -> Int? {
        guard contains(key) else { return nil }
        if let value = try? decode(Int.self, forKey: key) { return value }
        return (try? decode(Double.self, forKey: key)).flatMap { Int(exactly: $0) }
    }

    /// The text under `key`; an empty one counts as not provided.
    func text(_ key: Key) -> String? {
        let text: String? = lenient(key)
        return text?.isEmpty == true ? nil : text
    }

    /// The text under `key`, unless it is one of Erlang's placeholders for a missing value. Do not use this for a name
    /// that a client chooses, because a queue or a tag may be called "undefined".
    func word(_ key: Key) -> String? {
        text(key).flatMap { ["undefined", "unknown", "none"].contains($0) ? nil : $0 }
    }

    /// The JSON object under `key`, such as a queue's arguments; empty if the broker gives `[]`, `null` or nothing.
    func table(_ key: Key) -> [String: JSONValue] {
        lenient(key) ?? [:]
    }
}

/// A field name known only at run time, for objects whose keys come in pairs (`publish`, `publish_details`).
struct FieldName: CodingKey {
    let stringValue: String
    var intValue: Int? { nil }

    init(_ name: String) { stringValue = name }
    init(stringValue: String) { self.init(stringValue) }
    init?(intValue: Int) { nil }
}
