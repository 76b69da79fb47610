internal import WarrenAMQP

/// Settles deliveries and commits transactions on the home node, on behalf of a relay's channels.
extension Relay {
    /// Records a publish or a settlement on a channel. If the channel is transactional, it now needs a commit.
    func noteUse(of channel: RelayChannel) {
        guard channel.isTransactional else { return }
        channel.isUncommitted = true
        mayBeUncommitted = true
    }

    /// Tells the home that a client has acked, requeued or discarded a delivery. Returns false if the home has
    /// forgotten the delivery or did not make it.
    func settle(_ delivery: UnackedDelivery, _ settlement: Settlement, on channel: RelayChannel) -> Bool {
        let entry = delivery.entry
        // The delivery must have come over this relay, and after this channel was opened.
        let cameThroughChannel = entry.relay == number && delivery.tag > channel.lastEarlierTag
        guard cameThroughChannel, !channel.isClosing else { return false }
        // A relay's delivery keeps the home's delivery tag in `entry.sequence`.
        switch settlement {
        case .ack: send(BasicAck(deliveryTag: entry.sequence), on: channel)
        case .requeue: send(BasicReject(deliveryTag: entry.sequence, requeue: true), on: channel)
        case .discard: send(BasicReject(deliveryTag: entry.sequence, requeue: false), on: channel)
        }
        noteUse(of: channel)
        return true
    }

    /// Commits the settlements that were sent on transactional channels outside the client's own transactions. A
    /// channel whose client is committing right now is checked again at the next `send`.
    func commitPendingSettlements() {
        mayBeUncommitted = false
        let sortedChannels = channels.values.sorted { $0.number < $1.number }
        for channel in sortedChannels where channel.isUncommitted && !channel.isClosing {
            if isClientCommitting(on: channel) { mayBeUncommitted = true } else { commit(channel, for: nil) }
        }
    }

    /// Whether the client's own commit, or rollback, is under way. A commit will reach this relay channel in a later
    /// step. If the client's channel has closed meanwhile, `isKept` shows that its commit has not finished.
    private func isClientCommitting(on channel: RelayChannel) -> Bool {
        if channel.isKept { return true }
        guard let client = channel.client.flatMap(node.channel), case .ending? = client.waiting else { return false }
        return true
    }

    /// Sends `tx.commit` to the home. `waiter`, if there is one, is told the result.
    func commit(_ channel: RelayChannel, for waiter: (any CommitWaiter)?) {
        channel.isUncommitted = false
        channel.commits.append(waiter)
        send(TxCommit(), on: channel)
    }

    // MARK: Ended clients

    /// The client's channel has closed, but its commit still has to settle deliveries from this home. Cancels the
    /// consumers and returns the relay's channel, which stays open until `closeKeptChannel`. Nil if there is none.
    func keepChannelOpen(for client: ChannelReference) -> RelayChannel? {
        guard let channel = existingChannel(for: client), !channel.isClosing else { return nil }
        channel.isKept = true
        for tag in channel.consumers.sortedNames { send(BasicCancel(consumerTag: tag), on: channel) }
        return channel
    }

    /// Ends what `keepChannelOpen` began, once the settlements have been sent: commits them and closes the channel.
    func closeKeptChannel(_ channel: RelayChannel) {
        guard !isOver else { return }
        channel.isKept = false
        if channel.isUncommitted, !channel.isClosing { commit(channel, for: nil) }
        close(channel)
        // The relay itself is closing if the client's connection has ended, and may have been waiting for this channel.
        if isClosing { closeUnlessKept() }
    }
}
