internal import WarrenRaft

/// The queue keeps deliveries for a transaction until the transaction's node says whether it was committed. A node that
/// has restarted does not know these deliveries, so the queue's leader asks it repeatedly until it has answered for all
/// of them.
extension QuorumMember {
    func askAboutTransactions() {
        guard replica.group.hasCaughtUpAsLeader, askAgainAt.map({ $0 <= node.now.nanoseconds }) ?? true else { return }
        askAgainAt = nil
        for origin in machine.origins where !origin.prepared.isEmpty {
            let isHere = origin.node == node.number
            guard isHere || node.replicas.upNodes.contains(origin.node),
                let now = isHere ? node.incarnation : node.replicas.incarnation(of: origin.node)
            else { continue }
            for prepared in origin.prepared where prepared.incarnation < now {
                tell(origin.node, now) {
                    $0.inDoubt(PreparedName(incarnation: prepared.incarnation, number: prepared.id))
                }
                askAgainAt = node.now.advanced(milliseconds: Limits.quorumRetryMilliseconds).nanoseconds
            }
        }
        sendReplies()
    }
}
