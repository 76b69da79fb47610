/// Writes a value as JSON, straight into bytes. Foundation's encoder builds a tree first, which takes several times as
/// long for the queues of a large broker.
///
/// Swift's encoding containers do not signal when they are finished. So an open object or array is closed when the
/// enclosing container writes its next item, or when the enclosing value ends.
struct JSONWriter: Encoder {
    /// The JSON of a value. Throws for a number that JSON cannot represent, such as NaN.
    static func write(_ value: some Encodable) throws -> [UInt8] {
        let text = JSONText()
        try value.encode(to: JSONWriter(text: text, level: 0))
        text.close(to: 0)
        return text.bytes
    }

    fileprivate let text: JSONText
    /// How many objects and arrays are around the value.
    fileprivate let level: Int

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        text.open(UInt8(ascii: "{"), UInt8(ascii: "}"), at: level)
        return KeyedEncodingContainer(Fields(text: text, level: level + 1))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        text.open(UInt8(ascii: "["), UInt8(ascii: "]"), at: level)
        return Items(text: text, level: level + 1)
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { Single(text: text, level: level) }
}

/// The JSON text written so far.
private final class JSONText {
    // Exclusivity checks are off, because they took a third of the time for a long list.
    @exclusivity(unchecked) var bytes: [UInt8] = []
    /// For each open object or array, the character that closes it, and whether it has items.
    @exclusivity(unchecked) private var openContainers: [(end: UInt8, hasItems: Bool)] = []

    /// Begins an object or array with the bracket `start`, and remembers the bracket `end` for closing it. Does nothing
    /// if the value at this level has begun one already, because a value may ask for its container more than once.
    func open(_ start: UInt8, _ end: UInt8, at level: Int) {
        let isFirstRequest = openContainers.count == level
        guard isFirstRequest else { return }
        bytes.append(start)
        openContainers.append((end: end, hasItems: false))
    }

    /// Closes the innermost objects and arrays until only `level` of them remain open.
    func close(to level: Int) {
        while openContainers.count > level, let last = openContainers.popLast() { bytes.append(last.end) }
    }

    /// Begins the next item of the object or array at nesting depth `level`. Closes any objects and arrays that the
    /// previous item left open, and writes a comma unless this is the first item.
    func beginItem(at level: Int) {
        close(to: level)
        if openContainers[level - 1].hasItems { bytes.append(UInt8(ascii: ",")) }
        openContainers[level - 1].hasItems = true
    }

    /// Begins the next field of an object by writing its key and the colon.
    func beginField(_ key: some CodingKey, at level: Int) {
        beginItem(at: level)
        write(key.stringValue)
        bytes.append(UInt8(ascii: ":"))
    }

    func write(_ value: String) {
        bytes.append(UInt8(ascii: "\""))
        var value = value
        value.withUTF8 { text in
            let needsNoEscapes = text.allSatisfy { $0 >= 0x20 && $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\") }
            if needsNoEscapes { bytes += text } else { writeEscaped(text) }
        }
        bytes.append(UInt8(ascii: "\""))
    }

    /// Writes the contents of a string, escaping quotes, backslashes and control characters (RFC 8259 §7).
    private func writeEscaped(_ text: UnsafeBufferPointer<UInt8>) {
        for byte in text {
            switch byte {
            case UInt8(ascii: "\""), UInt8(ascii: "\\"):
                bytes.append(UInt8(ascii: "\\"))
                bytes.append(byte)
            case ..<0x20:
                let digits = Array("0123456789abcdef".utf8)
                bytes += "\\u00".utf8
                bytes += [digits[Int(byte >> 4)], digits[Int(byte & 15)]]
            default:
                bytes.append(byte)
            }
        }
    }

    func write(_ value: Bool) { bytes += (value ? "true" : "false").utf8 }
    func write(_ value: some FixedWidthInteger) { bytes += String(value).utf8 }
    func writeNull() { bytes += "null".utf8 }

    /// Writes a number; a whole number is written without ".0". Throws for NaN and infinity.
    func write(_ value: Double) throws {
        guard value.isFinite else {
            throw EncodingError.invalidValue(value, .init(codingPath: [], debugDescription: "JSON has no \(value)"))
        }
        if let integer = Int(exactly: value) { write(integer) } else { bytes += value.description.utf8 }
    }

    /// Writes a value inside `level` open objects and arrays, and closes any that the value itself has opened.
    func write(_ value: some Encodable, at level: Int) throws {
        try value.encode(to: JSONWriter(text: self, level: level))
        close(to: level)
    }
}

private struct Fields<Key: CodingKey>: KeyedEncodingContainerProtocol {
    let text: JSONText
    let level: Int
    var codingPath: [any CodingKey] { [] }

    func encodeNil(forKey key: Key) {
        text.beginField(key, at: level)
        text.writeNull()
    }

    func encode(_ value: Bool, forKey key: Key) {
        text.beginField(key, at: level)
        text.write(value)
    }

    func encode(_ value: String, forKey key: Key) {
        text.beginField(key, at: level)
        text.write(value)
    }

    func encode(_ value: Double, forKey key: Key) throws {
        text.beginField(key, at: level)
        try text.write(value)
    }

    func encode(_ value: Float, forKey key: Key) throws { try encode(Double(value), forKey: key) }

    func encode<Value: FixedWidthInteger & Encodable>(_ value: Value, forKey key: Key) {
        text.beginField(key, at: level)
        text.write(value)
    }

    func encode<Value: Encodable>(_ value: Value, forKey key: Key) throws {
        text.beginField(key, at: level)
        try text.write(value, at: level)
    }

    func nestedContainer<Nested: CodingKey>(
        keyedBy type: Nested.Type, forKey key: Key
    ) -> KeyedEncodingContainer<Nested> {
        text.beginField(key, at: level)
        return JSONWriter(text: text, level: level).container(keyedBy: type)
    }

    func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
        text.beginField(key, at: level)
        return JSONWriter(text: text, level: level).unkeyedContainer()
    }

    func superEncoder() -> any Encoder { JSONWriter(text: text, level: level) }
    func superEncoder(forKey key: Key) -> any Encoder {
        text.beginField(key, at: level)
        return JSONWriter(text: text, level: level)
    }
}

private struct Items: UnkeyedEncodingContainer {
    let text: JSONText
    let level: Int
    private(set) var count = 0
    var codingPath: [any CodingKey] { [] }

    init(text: JSONText, level: Int) {
        self.text = text
        self.level = level
    }

    private mutating func beginItem() {
        text.beginItem(at: level)
        count += 1
    }

    mutating func encodeNil() {
        beginItem()
        text.writeNull()
    }

    mutating func encode(_ value: Bool) {
        beginItem()
        text.write(value)
    }

    mutating func encode(_ value: String) {
        beginItem()
        text.write(value)
    }

    mutating func encode(_ value: Double) throws {
        beginItem()
        try text.write(value)
    }

    mutating func encode(_ value: Float) throws { try encode(Double(value)) }

    mutating func encode<Value: FixedWidthInteger & Encodable>(_ value: Value) {
        beginItem()
        text.write(value)
    }

    mutating func encode<Value: Encodable>(_ value: Value) throws {
        beginItem()
        try text.write(value, at: level)
    }

    mutating func nestedContainer<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        beginItem()
        return JSONWriter(text: text, level: level).container(keyedBy: type)
    }

    mutating func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer {
        beginItem()
        return JSONWriter(text: text, level: level).unkeyedContainer()
    }

    mutating func superEncoder() -> any Encoder {
        beginItem()
        return JSONWriter(text: text, level: level)
    }
}

private struct Single: SingleValueEncodingContainer {
    let text: JSONText
    let level: Int
    var codingPath: [any CodingKey] { [] }

    func encodeNil() { text.writeNull() }
    func encode(_ value: Bool) { text.write(value) }
    func encode(_ value: String) { text.write(value) }
    func encode(_ value: Double) throws { try text.write(value) }
    func encode(_ value: Float) throws { try text.write(Double(value)) }
    func encode<Value: FixedWidthInteger & Encodable>(_ value: Value) { text.write(value) }
    func encode<Value: Encodable>(_ value: Value) throws { try text.write(value, at: level) }
}
