@testable import WarrenEngine

/// What a node stores of a queue: the contents on its home, the copy on a mirror, and nothing on other nodes.
extension Queue {
    var storedReadyCount: Int { stored?.readyCount ?? 0 }
    var coldReady: Int { stored?.coldReady ?? 0 }
    var heldCount: Int { stored?.heldCount ?? 0 }
    var heldRanges: [ClosedRange<UInt64>] { stored?.heldRanges ?? [] }
}
