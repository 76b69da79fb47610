/// A list of objects in the order of insertion, from which any object can be removed in constant time. Each object
/// stores its own index. A removed object leaves a gap, and the gaps are closed when they outnumber the objects.
struct SlotList<Element: AnyObject> {
    /// The objects in order, with nil wherever one has been removed.
    private(set) var slots: [Element?] = []
    private(set) var count = 0
    private let position: ReferenceWritableKeyPath<Element, Int>
    /// The number of gaps that is always tolerated, however few objects there are.
    private static var toleratedGaps: Int { 64 }

    /// Makes an empty list. `position` is the property in which each object stores its index. An object may be in
    /// several lists if it has such a property for each.
    init(_ position: ReferenceWritableKeyPath<Element, Int>) { self.position = position }

    var isEmpty: Bool { count == 0 }
    /// The objects, oldest first.
    var all: [Element] { slots.compactMap { $0 } }
    /// The oldest object.
    var first: Element? {
        for case let element? in slots { return element }
        return nil
    }

    mutating func append(_ element: Element) {
        element[keyPath: position] = slots.count
        slots.append(element)
        count += 1
    }

    /// Removes an object. Does nothing if it is not in the list.
    mutating func remove(_ element: Element) {
        let index = element[keyPath: position]
        guard slots.indices.contains(index), slots[index] === element else { return }
        slots[index] = nil
        count -= 1
        let gapCount = slots.count - count
        guard gapCount > max(Self.toleratedGaps, count) else { return }
        // Close the gaps, and give each object its new index.
        slots.removeAll { $0 == nil }
        for (index, element) in slots.enumerated() { element?[keyPath: position] = index }
    }

    mutating func removeAll() {
        slots = []
        count = 0
    }
}
