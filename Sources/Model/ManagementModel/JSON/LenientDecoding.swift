/// Tolerant decoding of the management API's replies, which differ between RabbitMQ 3.10, RabbitMQ 4 and LavinMQ.
///
/// A field for which the broker has no value may be:
/// - missing or `null`;
/// - `""`, as in `"memory": ""` for an Erlang process that could not be asked;
/// - `[]`, an empty Erlang list, in place of an object;
/// - a text such as `"disk_free_monitoring_disabled"` in place of a number.
///
/// All of these mean "not provided" and become `nil`, so that the rest of the reply can still be read. The fields that
/// identify an object (its name, its vhost) are never read this way.
extension KeyedDecodingContainer {
    /// The value under `key`, or `nil` where it is absent or of another type.
    func lenient<Value: Decodable>(_ key: Key) -> Value? {
        guard contains(key) else { return nil }
        return try? decode(Value.self, forKey: key)
    }

    /// The whole number under `key`, or nil if there is none. This also accepts `1.0`, which some versions write.
    func count(_ key: Key) -> Int? {
        guard contains(key) else { return nil }
        if let value = try? decode(Int.self, forKey: key) { return value }
        return (try? decode(Double.self, forKey: key)).flatMap { Int(exactly: $0) }
    }

    /// The text under `key`, or nil if it is absent, empty or of another type.
    func text(_ key: Key) -> String? {
        let value: String? = lenient(key)
        return value == "" ? nil : value
    }

    /// The text under `key`, unless it is one of Erlang's placeholders for a missing value. Do not use this for a name
    /// that a client chooses, because a queue or a tag may be called "undefined".
    func word(_ key: Key) -> String? {
        let placeholders = ["undefined", "unknown", "none"]
        guard let value = text(key), !placeholders.contains(value) else { return nil }
        return value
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
