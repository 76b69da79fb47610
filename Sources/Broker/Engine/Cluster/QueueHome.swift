/// The node that holds the messages of a queue. A transient queue ends with this incarnation of the node.
struct QueueHome: Hashable, Sendable {
    /// The number of the node.
    let node: UInt32
    /// The number of the node's start.
    let incarnation: UInt64
}
