/// Identifies a member of a group: its node, and an incarnation that distinguishes successive members on that node.
///
/// A member must never forget its term, its vote or the entries that it has acknowledged. If it loses its data, it must
/// not come back: the owner removes it and adds a new member, with an incarnation that was never used before in this
/// group. The new member catches up as a learner (thesis §4.2.1) before it votes.
public struct MemberID: Hashable, Comparable, Sendable {
    /// The node's number, assigned by the code that owns the Raft group.
    public let node: UInt32
    /// Distinguishes successive members on the same node. A value is never reused for that node within a group.
    public let incarnation: UInt64

    /// Creates the ID of a member on a node. The first member there has incarnation 0.
    public init(node: UInt32, incarnation: UInt64 = 0) {
        self.node = node
        self.incarnation = incarnation
    }

    /// Orders IDs by node, then by incarnation.
    public static func < (left: MemberID, right: MemberID) -> Bool {
        (left.node, left.incarnation) < (right.node, right.incarnation)
    }
}

extension MemberID: CustomStringConvertible {
    /// The node's number, followed by the incarnation unless that is 0.
    public var description: String { incarnation == 0 ? "\(node)" : "\(node)#\(incarnation)" }
}
