internal import WarrenRaft

/// The queue keeps deliveries for a transaction until the transaction's node says whether it was committed. A node that
/// has restarted no longer knows about these deliveries, so the queue's leader keeps asking it for the outcome of each
/// such transaction.
extension QuorumMember {
    /// On the leader, asks each node that is up about the transactions that it prepared before its latest restart. As
    /// long as there are any, the question is repeated after a pause.
    func askAboutTransactions() {
        guard replica.group.hasCaughtUpAsLeader else { return }
        if let askAgainAt, askAgainAt > node.now.nanoseconds { return }
        askAgainAt = nil
        for origin in machine.origins where !origin.prepared.isEmpty {
            guard let incarnation = currentIncarnation(of: origin.node) else { continue }
            for prepared in origin.prepared where prepared.incarnation < incarnation {
                sendReply(to: origin.node, incarnation: incarnation) {
                    $0.inDoubt(PreparedName(incarnation: prepared.incarnation, number: prepared.id))
                }
                askAgainAt = node.now.advanced(milliseconds: Limits.quorumRetryMilliseconds).nanoseconds
            }
        }
        sendReplies()
    }

    /// The incarnation of this node or of a peer; nil if the peer is down or its incarnation is unknown.
    private func currentIncarnation(of number: UInt32) -> UInt64? {
        if number == node.number { return node.incarnation }
        return node.replicas.upNodes.contains(number) ? node.replicas.incarnation(of: number) : nil
    }
}
