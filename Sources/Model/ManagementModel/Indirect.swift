/// Keeps a large value on the heap, so that its owner is cheap to copy. The value itself is copied only on write.
///
/// It also shortens the build, because the compiler otherwise generates code to copy all fields of the large value in
/// every type that holds one.
@propertyWrapper
@usableFromInline package struct Indirect<Value: Sendable>: Sendable {
    /// The heap storage. Skipping the `Sendable` and exclusivity checks is safe, because a box is mutated only while it
    /// has a single owner, and the compiler checks the accesses to that owner.
    @usableFromInline final class Box: @unchecked Sendable {
        @usableFromInline @exclusivity(unchecked) var value: Value

        @inlinable init(_ value: Value) { self.value = value }
    }

    @usableFromInline var box: Box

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
    /// Takes O(1) if one side is an unmodified copy of the other, because they then share their storage.
    @usableFromInline package static func == (left: Self, right: Self) -> Bool {
        left.box === right.box || left.box.value == right.box.value
    }
}

extension Indirect: Hashable where Value: Hashable {
    @usableFromInline package func hash(into hasher: inout Hasher) { hasher.combine(box.value) }
}
