/// The cluster that a node is a member of. All nodes have the same list of members, and it never changes. A node
/// outside a cluster has no such configuration.
package struct ClusterConfiguration {
    /// This node's number, from 1.
    package var node: UInt32
    /// The names of all nodes: node `k` is `names[k - 1]`.
    package var names: [String]
    /// The number of this start of the node: higher than at every earlier start, and not 0. The caller must persist it
    /// across restarts.
    package var incarnation: UInt64
    package var transport: any ClusterTransport
    /// Records the events of the cluster and the confirms of watched queues; nil records nothing.
    package var recorder: TimelineRecorder?
    /// The metadata log is replaced by a snapshot when it has more entries than this.
    package var snapshotEntries = 4096

    /// Creates the configuration of one member. `node` must be between 1 and `names.count`, and `incarnation` at least
    /// 1.
    package init(node: UInt32, names: [String], incarnation: UInt64, transport: any ClusterTransport) {
        precondition(node >= 1 && Int(node) <= names.count, "node \(node) is none of the \(names.count) members")
        precondition(incarnation > 0, "incarnations begin at 1")
        self.node = node
        self.names = names
        self.incarnation = incarnation
        self.transport = transport
    }

    /// The numbers of the other nodes, ascending.
    var peers: [UInt32] { (1...UInt32(names.count)).filter { $0 != node } }
}

/// Carries bytes between the nodes of one process. The bytes of one `send` arrive in one call of
/// `Node.receive(fromPeer:bytes:now:)`, whole and in order. If the link fails they are lost, and both nodes are told by
/// `Node.linkReset`.
package protocol ClusterTransport: AnyObject {
    /// Sends bytes, which are valid only during the call. Must not call a node before it returns.
    func send(_ bytes: UnsafeRawBufferPointer, to node: UInt32)
}
