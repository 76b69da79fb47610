/// Keeps a large value on the heap, so that its owner is cheap to copy. The value itself is copied only for a change.
///
/// It also shortens the build: for each type that holds a large structure, the compiler writes code to copy all its fields.
@propertyWrapper
@usableFromInline package struct Indirect<Value: Sendable>: Sendable {
    /// It is changed only while it has one owner, whose accesses the compiler checks.
    @usableFromInline final class Box: @unchecked Sendable {
        @usableFromInline @exclusivity(unchecked) var value: Value

        @inlinable init(_ value: Value) { self.value = value }
    }

    @usableFromInline var box: Box

    /// Moves a value to the heap.
    @inlinable package init(wrappedValue: Value) { box = Box(wrappedValue) }

    /// The stored value. Changing it does not affect earlier copies.
    @inlinable package var wrappedValue: Value {
        _read { yield box.value }
        _modify {
            if !isKnownUniquelyReferenced(&box) { box = copy() }
            yield &box.value
        }
    }

    @usableFromInline @inline(never) func copy() -> Box { Box(box.value) }
}

extension Indirect: Equatable where Value: Equatable {
    /// O(1) for a copy that has not changed.
    @usableFromInline package static func == (left: Self, right: Self) -> Bool {
        left.box === right.box || left.box.value == right.box.value
    }
}

extension Indirect: Hashable where Value: Hashable {
    @usableFromInline package func hash(into hasher: inout Hasher) { hasher.combine(box.value) }
}
