/// A position in a node's journal: the bytes written since the journal began. Positions only grow, even over restarts
/// of the node.
@frozen
public struct JournalPosition: Hashable, Comparable, Sendable {
    /// Bytes since the journal began.
    public let rawValue: UInt64

    /// The position after `rawValue` bytes.
    @inlinable
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }

    /// The position before the first byte.
    public static let zero = JournalPosition(0)

    /// Earlier positions are smaller.
    @inlinable
    public static func < (left: JournalPosition, right: JournalPosition) -> Bool { left.rawValue < right.rawValue }
}
