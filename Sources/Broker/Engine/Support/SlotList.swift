/// Objects in the order of insertion, each removed in constant time. An object stores its place; a removed object
/// leaves a gap, and the gaps are closed when they outnumber the objects.
struct SlotList<Element: AnyObject> {
    /// The objects with the gaps between them.
    private(set) var slots: [Element?] = []
    private(set) var count = 0
    private let position: ReferenceWritableKeyPath<Element, Int>
    /// The number of gaps that is always tolerated, however few objects there are.
    private static var gapsKept: Int { 64 }

    /// Makes an empty list. The objects store their places at `position`; an object may be in several lists, with a
    /// place for each.
    init(_ position: ReferenceWritableKeyPath<Element, Int>) { self.position = position }

    var isEmpty: Bool { count == 0 }
    /// The objects, oldest first.
    var all: [Element] { slots.compactMap { $0 } }
    /// The oldest object.
    var first: Element? { slots.first { $0 != nil } ?? nil }

    mutating func append(_ element: Element) {
        element[keyPath: position] = slots.count
        slots.append(element)
        count += 1
    }

    /// Removes an object. Does nothing if it is not in the list.
    mutating func remove(_ element: Element) {
        let place = element[keyPath: position]
        guard slots.indices.contains(place), slots[place] === element else { return }
        slots[place] = nil
        count -= 1
        let gapCount = slots.count - count
        guard gapCount > max(Self.gapsKept, count) else { return }
        slots.removeAll { $0 == nil }
        for (place, element) in slots.enumerated() { element?[keyPath: position] = place }
    }

    mutating func removeAll() {
        slots = []
        count = 0
    }
}
