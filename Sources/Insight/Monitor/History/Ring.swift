/// A buffer of the last `capacity` elements, oldest first. Appending drops the oldest element if the buffer is full.
///
/// The elements are stored in small blocks, so that a ring shares most of its memory with the copies in earlier states.
@usableFromInline package struct Ring<Element> {
    @inlinable static var blockSize: Int { 8 }

    /// How many elements the ring holds at most.
    package let capacity: Int
    @usableFromInline package private(set) var count = 0
    @usableFromInline var blocks: [[Element]] = []
    /// How many elements at the beginning of the first block were dropped.
    @usableFromInline var dropped = 0

    /// An empty ring. `capacity` must be positive.
    package init(capacity: Int) {
        precondition(capacity > 0, "a ring holds at least one element")
        self.capacity = capacity
    }

    /// Replaces the newest element, if there is one.
    mutating func replaceLast(by element: Element) {
        if let index = blocks.last?.indices.last { blocks[blocks.count - 1][index] = element }
    }

    /// Adds the newest element. If the ring is full, the oldest element is only counted as dropped, and its block is
    /// freed once all elements in it have been dropped.
    package mutating func append(_ element: Element) {
        if (dropped + count).isMultiple(of: Self.blockSize) { blocks.append([]) }
        blocks[blocks.count - 1].append(element)
        if count < capacity { count += 1 } else { dropped += 1 }
        if dropped == Self.blockSize {
            blocks.removeFirst()
            dropped = 0
        }
    }
}

extension Ring: RandomAccessCollection {
    @inlinable package var startIndex: Int { 0 }
    @inlinable package var endIndex: Int { count }
    /// The element at `position`, where 0 is the oldest.
    @inlinable package subscript(position: Int) -> Element {
        blocks[(dropped + position) / Self.blockSize][(dropped + position) % Self.blockSize]
    }
}

extension Ring: Sendable where Element: Sendable {}
