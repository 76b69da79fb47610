/// Values by the names of AMQP objects.
///
/// Two names are the same if their bytes are. Swift's strings are also equal if they only look alike: "é" as one
/// character and as "e" with an accent.
struct NameTable<Value> {
    private struct Name: Hashable {
        let text: String

        static func == (left: Name, right: Name) -> Bool { left.text.utf8.elementsEqual(right.text.utf8) }

        func hash(into hasher: inout Hasher) { hasher.combine(name: text) }
    }

    private var byName: [Name: Value] = [:]

    subscript(name: String) -> Value? {
        get { byName[Name(text: name)] }
        set { byName[Name(text: name)] = newValue }
    }

    var isEmpty: Bool { byName.isEmpty }
    var count: Int { byName.count }
    /// In no certain order.
    var values: some Collection<Value> { byName.values }  // order-free: callers sort
    /// In no certain order.
    var keys: [String] { byName.keys.map(\.text) }  // order-free: callers sort

    mutating func removeValue(forKey name: String) -> Value? { byName.removeValue(forKey: Name(text: name)) }
    mutating func removeAll() { byName = [:] }
}

extension Hasher {
    /// The bytes of a name.
    mutating func combine(name: String) {
        var name = name
        name.withUTF8 { combine(bytes: UnsafeRawBufferPointer($0)) }
    }
}

extension NameTable: Sendable where Value: Sendable {}
