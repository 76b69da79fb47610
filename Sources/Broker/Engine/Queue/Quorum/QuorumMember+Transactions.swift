internal import WarrenRaft

/// The queue keeps deliveries for a transaction until the transaction's node says whether it was committed. A node that
/// has restarted no longer knows about these deliveries, so the queue's leader keeps asking it for the outcome of each
/// such transaction.
extension QuorumMember {
    func askAboutTransactions() {
        guard replica.group.hasCaughtUpAsLeader, askAgainAt.map({ $0 <= node.now.nanoseconds }) ?? true else { return }
        askAgainAt = nil
        for origin in machine.origins where !origin.prepared.isEmpty {
            let isHere = origin.node == node.number
            guard isHere || node.replicas.upNodes.contains(origin.node),
                let incarnation = isHere ? node.incarnation : node.replicas.incarnation(of: origin.node)
            else { continue }
            for prepared in origin.prepared where prepared.incarnation < incarnation {
                tell(origin.node, incarnation) {
                    $0.inDoubt(PreparedName(incarnation: prepared.incarnation, number: prepared.id))
                }
                askAgainAt = node.now.advanced(milliseconds: Limits.quorumRetryMilliseconds).nanoseconds
            }
        }
        sendReplies()
    }
}
