internal import WarrenAMQP
internal import WarrenJournal

/// `tx.commit` and `tx.rollback` (AMQP 0-9-1 §1.9).
extension Channel {
    /// Commits or rolls back the open transaction and begins the next one. The channel waits until that is done.
    ///
    /// - Throws: `PRECONDITION_FAILED` if the channel is not transactional, or if the transaction is too large to
    ///   commit.
    func endTransaction(isCommit: Bool) throws(ProtocolException) {
        guard let openTransaction = transaction else {
            throw ProtocolException(.preconditionFailed, "channel is not transactional")
        }
        if isCommit { try checkSize(of: openTransaction) }
        transaction = Transaction()
        // Only a transaction that another node has sent over a relay has marks. `origin` is the number of that node.
        let origin = openTransaction.marks.isEmpty ? nil : (connection.transport as? RelayEnd)?.peer
        let end = TransactionEnd(openTransaction, isCommit: isCommit, of: reference, from: origin)
        waiting = .ending(end)
        let needsAnotherSlice = !end.proceed(in: node)
        if needsAnotherSlice { node.scheduleTask(.endTransaction(end)) }
    }

    /// Throws if the messages for one quorum queue are too large, or if the `OutboxManifest` that lists the messages
    /// for non-local queues would be. This is checked first, because a commit must not fail once it is journaled.
    private func checkSize(of openTransaction: Transaction) throws(ProtocolException) {
        var manifestBytes = 0
        var bytesByQuorumQueue: [ObjectIdentifier: Int] = [:]
        // Skip relayed publishes, because the node that sent them has already checked their size.
        for publish in openTransaction.publishes where publish.route.mayLeaveNode && !publish.route.isRelayed {
            guard let record = publish.message.record else { continue }
            for queue in publish.queues where !queue.isLocal {
                manifestBytes += OutboxManifest.itemBytes + OutboxManifest.queueBytes
                guard queue.settings.isQuorum else { continue }
                let bytesBeforeBody = node.store.shape(of: record).bodyOffset
                let size = bytesBeforeBody + publish.message.bodyBytes
                let queueBytes = bytesByQuorumQueue[ObjectIdentifier(queue), default: 0] + size
                bytesByQuorumQueue[ObjectIdentifier(queue)] = queueBytes
                if queueBytes > Limits.quorumTransactionBytes { throw transactionTooLarge(for: queue) }
            }
        }
        guard manifestBytes <= Limits.manifestBytes else {
            throw ProtocolException(.preconditionFailed, "transaction with too many messages for queues of other nodes")
        }
    }

    private func transactionTooLarge(for queue: Queue) -> ProtocolException {
        ProtocolException(
            .preconditionFailed,
            "transaction for quorum queue '\(queue.name)' in vhost '\(queue.virtualHost.name)' is larger than "
                + "\(Limits.quorumTransactionBytes) bytes")
    }

    /// Sends the client `tx.commit-ok` or `tx.rollback-ok`, unless the channel has been closed and opened again
    /// meanwhile.
    func transactionEnded(_ end: TransactionEnd) {
        guard case .ending(let expected)? = waiting, expected === end else { return }
        waiting = nil
        sendLateReply(end.isCommit ? .commitOK : .rollbackOK)
        handleHeldFrames()
    }
}
