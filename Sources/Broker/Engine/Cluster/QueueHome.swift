/// The node that holds the messages of a queue. A transient queue is deleted when this incarnation of the node ends.
struct QueueHome: Hashable, Sendable {
    let node: UInt32
    /// Identifies one run of the node. It increases with every restart.
    let incarnation: UInt64
}
