/// The memberships recorded in the log. The latest takes effect as soon as it is appended, even before it is committed
/// (thesis §4.1). If its entry is truncated, the previous membership takes effect again.
struct MembershipHistory: Sendable {
    private struct Item: Sendable {
        let index: UInt64
        let membership: Membership
    }

    /// The memberships in ascending order of log index. Never empty.
    private var items: [Item]

    init(_ membership: Membership, at index: UInt64) { items = [Item(index: index, membership: membership)] }

    var latest: Membership { items[items.count - 1].membership }
    var latestIndex: UInt64 { items[items.count - 1].index }

    mutating func append(_ membership: Membership, at index: UInt64) {
        items.append(Item(index: index, membership: membership))
    }

    /// Forgets the memberships from this log index on, because their entries were truncated. The oldest always stays.
    mutating func truncate(from index: UInt64) {
        while items.count > 1, latestIndex >= index { items.removeLast() }
    }

    /// The membership in force at an index of the log, or the oldest known one if the index is earlier than that.
    func membership(at index: UInt64) -> Membership {
        (items.last { $0.index <= index } ?? items[0]).membership
    }

    /// Forgets the memberships that were superseded at or before this index. The one in force at the index stays.
    mutating func drop(below index: UInt64) {
        // The oldest item is superseded from the index of the second one on.
        while items.count > 1, items[1].index <= index { items.removeFirst() }
    }
}
