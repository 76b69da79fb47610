/// What can happen in the world of a simulated cluster.
enum ClusterEvent: PlannedEvent {
    /// A tick that was asked for.
    case tick(ClusterNode, life: Int)
    /// A tick that the node asked for by its next deadline.
    case alarm(ClusterNode, life: Int, at: UInt64)
    case restart(ClusterNode)

    /// Something reaches one end of a link, in order.
    case arrival(LinkEnd)
    /// A frame that was held up, or doubled, on its way.
    case lateFrame(LinkEnd, epoch: Int, [UInt8])
    /// Two nodes try to connect.
    case reconnect(ClusterLink)
    /// A black hole ends: the bytes that it held back arrive.
    case unstall(LinkEnd, number: Int)

    case flushDone(ClusterDisk)
    case readDone(ClusterDisk, Int)

    case toNode(ClusterConnection)
    case toClient(ClusterConnection)
    case connect(ClusterClient)
    case act(ClusterClient)

    /// A node that has just voted crashes.
    case ambush(ClusterNode, life: Int)
    /// A link of a node that has been sent a commit breaks.
    case interruption(ClusterNode, life: Int)
    /// A node that was just elected is cut off from all others, and a node that voted for it crashes.
    case coup(ClusterNode, life: Int, voter: ClusterNode)
    /// The next fault.
    case mishap
    /// A fault is repaired.
    case relief(Mishap)

    /// A cluster is never idle: the simulation does not wait for quiet.
    var isBackground: Bool { true }
}

/// A fault that will be repaired.
enum Mishap {
    /// A partition, by its number.
    case partition(Int)
    case slowDisk(ClusterNode)
}
