import WarrenManagementModel

/// Notices when the address is answered by a node that shares no member with the cluster that answered before.
struct BrokerIdentity: Sendable {
    /// What a cluster had when one of its nodes last answered.
    struct Contents: Sendable {
        var nodes: Set<String> = []
        var queues: Set<QueueID> = []
        var messages = 0
        var seenAt: Seconds = 0
    }

    struct Newcomer: Sendable {
        let name: String
        let since: Seconds
        let predecessor: Contents
        /// Whether it has started without its predecessor's data. False until its queues have been listed.
        var hasStartedEmpty = false
    }

    private(set) var newcomer: Newcomer?
    private var known = Contents()
    private var queuesReadAt: Seconds?

    /// Only the overview names the node. So a list of queues counts once the following overview shows whose it was.
    /// `uptime` is that of the answering node, in milliseconds.
    mutating func record(_ overview: Overview, _ queues: QueueTable, nodes: [NodeReport], uptime: Int?, at now: Seconds)
    {
        guard let node = overview.node else { return }
        // The listeners name all running members, but only to a user with the monitoring tag.
        var members = Set(overview.listeners.compactMap(\.node) + [node])
        // The list of nodes may still be that of a former cluster, unless it has the answering node.
        if nodes.contains(where: { $0.name == node }) { members.formUnion(nodes.map(\.name)) }
        if let predecessor = newcomer?.predecessor, !members.isDisjoint(with: predecessor.nodes) {
            newcomer = nil
            known = predecessor
        } else if !known.nodes.isEmpty, members.isDisjoint(with: known.nodes) {
            // If a container is replaced twice, the missing data is still that of the first.
            newcomer = Newcomer(name: node, since: now, predecessor: newcomer?.predecessor ?? known)
            known = Contents()
        }
        // A member that has lost its data under its own name is a stray node instead.
        known.nodes.formUnion(members + nodes.map(\.name))
        known.seenAt = now
        guard let readAt = queues.declarationsReadAt, readAt != queuesReadAt, readAt > newcomer?.since ?? -.infinity
        else { return }
        queuesReadAt = readAt
        known.queues = Set(queues.lastingQueues.map(\.id))
        known.nodes.formUnion(queues.records.values.flatMap { $0.info?.members ?? [] })
        known.messages = (overview.queueTotals.messages?.value).asCount
        judgeNewcomer(startedAt: uptime.map { now - Seconds(milliseconds: $0) })
    }

    /// Decides whether a newcomer has started empty. If not, it is another member or a standby, and is known from now on.
    private mutating func judgeNewcomer(startedAt: Seconds?) {
        guard let predecessor = newcomer?.predecessor, newcomer?.hasStartedEmpty == false else { return }
        let lacksQueues = predecessor.queues.intersection(known.queues).count * 2 < predecessor.queues.count
        // Clients may have declared their queues again at once.
        let isFresh = startedAt ?? -.infinity > predecessor.seenAt && !predecessor.queues.isEmpty
        let lacksMessages = isFresh && known.messages * 2 <= predecessor.messages
        if lacksQueues || lacksMessages {
            newcomer?.hasStartedEmpty = true
        } else {
            known.nodes.formUnion(predecessor.nodes)
            newcomer = nil
        }
    }
}
