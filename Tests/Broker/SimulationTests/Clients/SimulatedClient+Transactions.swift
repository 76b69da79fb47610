import WarrenAMQP

/// Transactions (AMQP 0-9-1 §1.9). Publishes and acknowledgements are recorded with the commit.
extension SimulatedClient {
    func selectTransactions(on channel: ChannelModel) {
        send(TxSelect(), on: channel, expecting: .method(TxSelectOK.id))
        channel.transaction = TransactionModel(id: simulation.nextNumber())
    }

    /// Settles a delivery and ends the transaction at once. The disk may not have the delivered message yet.
    func settleAtOnce(on channel: ChannelModel) {
        guard channel.transaction != nil, channel.isUsable, channel.unsent.isEmpty, !simulation.isEnding else { return }
        settle(on: channel)
        endTransaction(on: channel)
    }

    /// Commits or rolls back the open transaction.
    func endTransaction(on channel: ChannelModel) {
        guard let ending = channel.transaction, channel.isUsable, channel.unsent.isEmpty else { return }
        channel.transaction = TransactionModel(id: simulation.nextNumber())
        if simulation.random.chance(75) { commit(ending, on: channel) } else { rollBack(ending, on: channel) }
    }

    private func commit(_ ending: TransactionModel, on channel: ChannelModel) {
        ending.state = .committing
        count(ending.settlements)
        send(TxCommit(), on: channel, expecting: .commit(ending))
        for message in ending.messages { connection?.note(publish: message) }
    }

    private func rollBack(_ ending: TransactionModel, on channel: ChannelModel) {
        ending.state = .undone
        simulation.statistics.rollbacks += 1
        send(TxRollback(), on: channel, expecting: .method(TxRollbackOK.id))
        // The client holds these deliveries again and has not settled them.
        for delivery in ending.settlements { delivery.decision = .none }
        channel.outstanding = (channel.outstanding + ending.settlements).sorted { $0.tag < $1.tag }
        channel.inHand = (channel.inHand + ending.settlements).sorted { $0.tag < $1.tag }
    }
}
