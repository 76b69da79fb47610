internal import WarrenManagementModel

/// Values by the names of AMQP objects. Two names are the same if their bytes are; see `ExactName`.
struct NameTable<Value> {
    private var byName: [ExactName: Value] = [:]

    subscript(name: String) -> Value? {
        get { byName[name.exact] }
        _modify { yield &byName[name.exact] }
    }

    subscript(name: String, default value: @autoclosure () -> Value) -> Value {
        get { byName[name.exact, default: value()] }
        _modify { yield &byName[name.exact, default: value()] }
    }

    var isEmpty: Bool { byName.isEmpty }
    var count: Int { byName.count }
    /// The values in an unspecified order.
    var values: some Collection<Value> {
        // order-free: callers sort the values if the order matters.
        byName.values
    }
    var sortedNames: [String] { byName.keys.sorted().map(\.wrappedValue) }
    /// The values, sorted by name.
    var sortedValues: [Value] { byName.sorted { $0.key < $1.key }.map(\.value) }

    func mapValues<Other>(_ transform: (Value) -> Other) -> NameTable<Other> {
        var other = NameTable<Other>()
        other.byName = byName.mapValues(transform)
        return other
    }

    mutating func removeValue(forKey name: String) -> Value? { byName.removeValue(forKey: name.exact) }
    mutating func removeAll() { byName = [:] }
}

extension NameTable: Sendable where Value: Sendable {}
