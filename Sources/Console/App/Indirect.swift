/// Keeps a large value on the heap, so that its owner is cheap to copy. The value itself is copied only for a change.
@propertyWrapper
struct Indirect<Value: Sendable>: Sendable {
    /// It is changed only while it has one owner.
    final class Box: @unchecked Sendable {
        var value: Value

        init(_ value: Value) { self.value = value }
    }

    var box: Box

    init(wrappedValue: Value) { box = Box(wrappedValue) }

    var wrappedValue: Value {
        _read { yield box.value }
        _modify {
            if !isKnownUniquelyReferenced(&box) { box = Box(box.value) }
            yield &box.value
        }
    }
}
