internal import WarrenAMQP
internal import WarrenJournal

/// Mirrored queues on this node: what happens when the metadata changes a queue's leader or mirrors.
extension Queue {
    /// Whether a policy may give the queue mirrors. An exclusive queue stays on its connection's node, and a quorum
    /// queue has members of its own (RabbitMQ, "Classic Queue Mirroring").
    var mayBeMirrored: Bool { !settings.isQuorum && settings.exclusiveOwner == nil && !isDeleted }

    /// The state that a queue without mirrors starts from when it gets its first ones. Its home node is the leader.
    var initialMirroring: QueueMirroring? { settings.home.map { QueueMirroring(leader: $0, index: id) } }

    /// The node that holds the queue's messages.
    var home: QueueHome? { mirroring?.leader ?? settings.home }

    /// Set if this node leads the queue and it has mirrors.
    @inline(__always)
    var mirrorLeader: MirrorLeader? { classic?.mirrorLeader }
    /// Set if this node mirrors the queue.
    var mirror: Mirror? { stored?.mirror }

    private var mirrorsOfNode: Mirrors? { node.cluster?.mirrors }

    // MARK: Leader and mirrors

    /// Adopts a change of the queue's leader or mirrors from the metadata, and starts or stops leading or mirroring the
    /// queue accordingly.
    func mirroringChanged(to new: QueueMirroring) {
        let old = mirroring
        guard old != new else { return }
        mirroring = new
        defer { mirrorsOfNode?.scheduleReview() }
        // Until the queues are restored from the journal, only note the leader. `beginMirroring` does the rest later.
        guard let mirrors = mirrorsOfNode, mirrors.isRestored else { return switchLeader(to: new.leader.node) }
        // `classic` is set if this node has led the queue until now.
        let isLeaderNow = new.leader.node == node.number
        switch (classic, isLeaderNow) {
        case (let classic?, false): standDown(classic, for: new.leader.node, in: mirrors)
        case (nil, true): becomeLeader(from: old)
        case (let classic?, true) where old?.epoch != new.epoch:
            // This node leads again in a new epoch. Another node may have led the queue in between and delivered
            // messages, so mark all as redelivered.
            classic.endLeading(confirmsSucceed: false)
            classic.markAllRedelivered()
            beginMirroring()
        case (let classic?, true):
            // This node is still the leader, and only the mirrors have changed.
            if let old { node.recordMirrors(of: self, old, new) }
            lead(classic, in: mirrors)
        case (nil, false):
            // This node was not the leader and still is not.
            if old?.leader.node != new.leader.node { switchLeader(to: new.leader.node) }
            follow(in: mirrors)
            // `leader` also differs if the same node has only restarted, and consumers are reattached then too.
            if old?.leader != new.leader { reattachConsumers() }
        }
    }

    /// Starts to lead or to mirror the queue, as the metadata says.
    func beginMirroring() {
        guard let mirroring, let mirrors = mirrorsOfNode else { return }
        guard let classic else { return follow(in: mirrors) }
        // Make sure that new messages get higher arrival numbers than any that an earlier leader has given out.
        classic.raiseLastSequence(to: mirroring.arrivalFloor)
        lead(classic, in: mirrors)
    }

    /// Creates, updates or ends this node's `MirrorLeader`, depending on whether the queue has mirrors. Creating or
    /// ending it invalidates the cached routes, because they record whether confirms must wait for mirrors.
    private func lead(_ classic: ClassicQueue, in mirrors: Mirrors) {
        guard let mirroring else { return }
        if let leader = classic.mirrorLeader {
            leader.mirroringChanged()
            if mirroring.isMirrored { return }
            // The last mirror has been removed.
            classic.endLeading(confirmsSucceed: true)
            node.topology.invalidateRoutes()
        } else if mirroring.isMirrored {
            classic.mirrorLeader = MirrorLeader(classic, mirroring, in: mirrors)
            classic.mirrorLeader?.mirroringChanged()
            node.topology.invalidateRoutes()
        }
    }

    /// Keeps a copy of the queue if the metadata lists this node as a mirror. Otherwise discards the mirror's copy.
    private func follow(in mirrors: Mirrors) {
        if let mirroring, mirroring.isMirror(node.number) {
            if let copy = storedOrNew(), copy.mirror == nil { copy.mirror = Mirror(copy, in: mirrors) }
            mirrors.retryWaitingFrames()
        } else if let copy = stored, let mirror = copy.mirror.take() {
            mirror.end()
            copy.discardReady()
        }
    }

    /// Hands the queue over to the node `leader`. This node fails the waiting confirms and discards its messages,
    /// because the new leader's copy is authoritative. It then becomes a mirror if the metadata says so, and the
    /// consumers move to the new leader.
    private func standDown(_ classic: ClassicQueue, for leader: UInt32, in mirrors: Mirrors) {
        classic.endLeading(confirmsSucceed: false)
        markDeliveriesStale(in: mirrors)
        classic.discardReady()
        classic.dropRejected()
        classic.rotation.removeAll()
        switchLeader(to: leader)
        cancelConsumersOfOtherNodes()
        follow(in: mirrors)
        reattachConsumers()
    }

    /// Cancels the consumers of other nodes' clients, so that their nodes move them to the new leader.
    private func cancelConsumersOfOtherNodes() {
        for consumer in subscribed where consumer.channel.connection.isRelay {
            // The queue still exists, but the consumer is cancelled in the same way as after a deletion.
            consumer.channel.queueDeleted(under: consumer)
            node.noteDirty(consumer.channel.connection)
        }
    }

    /// Marks the unacknowledged deliveries as belonging to an earlier leader, so that settling them has no effect on
    /// the queue; see `isStale`.
    private func markDeliveriesStale(in mirrors: Mirrors) {
        // The bit that is flipped below would match again two terms later, so also mark the deliveries permanently.
        if unackedCount > 0 { mirrors.disownDeliveries() }
        // Stale deliveries are counted in `relayedUnacked`, together with those that other nodes have made.
        relayedUnacked += unackedCount
        unackedCount = 0
        unackedBytes = 0
        unackedPersistentBytes = 0
        // Flip the bit that new deliveries are tagged with, so that `isStale` recognises the existing ones.
        termFlag ^= QueueEntry.oddTerm
    }

    /// Promotes this node from mirror to leader. It delivers from its copy, including the messages that clients of the
    /// old leader held. `old` is the mirroring before the promotion.
    private func becomeLeader(from old: QueueMirroring?) {
        guard let copy = storedOrNew() else { return }
        copy.mirror.take()?.end()
        switchLeader(to: node.number)
        // The old leader may have delivered any of the messages without telling this mirror.
        copy.markAllRedelivered()
        // The messages that the old leader reported as possibly delivered, and that are now ready again.
        let requeued = copy.readyCount(through: copy.deliveredUpTo)
        // A mirror neither tracks expiry nor reads ahead, so start both afresh.
        copy.hasExpiring = copy.readyCount > 0
        copy.reading.checkedUpTo = 0
        node.recordPromotion(of: self, wasInSync: old?.isInSync(node.number) ?? false, requeued: requeued)
        beginMirroring()
        // This node's consumers were attached to the old leader. From now on they are served locally.
        for consumer in subscribed {
            consumer.channel.detach(consumer, exceptFrom: nil)
            resume(consumer)
        }
        // Enforcing the length limit and expiry was the old leader's job until now.
        copy.checkLengthLimit()
        if copy.hasExpiring { copy.expiryTimerFired() }
        // Only the old leader knew when the queue was last used, so restart the queue's `x-expires` timer.
        copy.touch()
        copy.resumeDeliveries()
    }

    /// Stops leading or mirroring a queue that has been deleted, and answers the requests that waited for the deletion.
    func endMirroring() {
        stored?.endLeading(confirmsSucceed: true)
        stored?.mirror.take()?.end()
        let pendingDeletions = deletionsAwaited
        deletionsAwaited = []
        for (origin, answer) in pendingDeletions { node.answer(origin, answer) }
    }

    /// Whether a delivery is from an earlier term of this node as the leader. Settling such a delivery has no effect,
    /// because the current leader has its own copy of the message.
    @inline(__always)
    func isStale(_ entry: QueueEntry) -> Bool {
        guard mirroring != nil, !isDeleted else { return false }
        // `termFlag` flips whenever this node stops leading, and a delivery keeps the value that it was made under.
        let deliveryTermFlag = entry.flags & QueueEntry.oddTerm
        let isLedElsewhere = !isLocal
        return isLedElsewhere || deliveryTermFlag != termFlag
    }

    // MARK: Consumers

    /// Whether a consumer survives the failure of the queue's leader by moving to the next leader. Otherwise it is
    /// cancelled.
    func keeps(_ consumer: Consumer) -> Bool {
        guard !isDeleted, let mirroring, mirroring.isMirrored else { return false }
        // A consumer can ask to be cancelled instead (RabbitMQ, "Classic Queue Mirroring": consumer cancellation).
        if case .boolean(true)? = consumer.arguments[ConsumerArguments.cancelOnFailover] { return false }
        return true
    }

    /// Called when a consumer has been accepted. The queue's leader may have changed meanwhile, so this attaches the
    /// consumer to the current leader only. A consumer of another node's client is skipped, because that node moves it.
    func accepted(_ consumer: Consumer) {
        // There is nothing to move if this node is the leader, or if the consumer does not survive a failover.
        guard !consumer.channel.connection.isRelay, let relayed, keeps(consumer) else {
            return
        }
        consumer.channel.detach(consumer, exceptFrom: relayed.home)
        relayed.attach(consumer)
    }

    /// Moves the consumers of this node's clients to the current leader on another node, or cancels those that do not
    /// survive a failover. Then retries the requests that were waiting for a leader.
    func reattachConsumers() {
        guard let relayed else { return }
        for consumer in subscribed where !consumer.channel.connection.isRelay {
            consumer.channel.detach(consumer, exceptFrom: relayed.home)
            if keeps(consumer) {
                relayed.attach(consumer)
            } else {
                // The queue still exists, but the consumer is cancelled in the same way as after a deletion.
                consumer.channel.queueDeleted(under: consumer)
                node.noteDirty(consumer.channel.connection)
            }
        }
        retryPostponed()
    }
}

extension ClassicQueue {
    /// Stops leading the queue's mirrors. The waiting commits succeed or fail together with the waiting confirms; see
    /// `MirrorLeader.end`.
    fileprivate func endLeading(confirmsSucceed: Bool) {
        mirrorLeader?.end(isDone: confirmsSucceed)
        mirrorLeader = nil
    }
}

extension Channel {
    /// Cancels a consumer on every other node that it is attached to, except for the node `home`. Deliveries may arrive
    /// until a node confirms the cancellation, so the consumer is kept in the relay channel's `leaving` table.
    func detach(_ consumer: Consumer, exceptFrom home: UInt32?) {
        for relay in connection.sortedRelays where relay.home != home {
            guard let relayChannel = relay.existingChannel(for: reference),
                relayChannel.consumers[consumer.tag] === consumer
            else {
                continue
            }
            relayChannel.consumers[consumer.tag] = nil
            relayChannel.leaving[consumer.tag] = consumer
            relay.send(BasicCancel(consumerTag: consumer.tag), on: relayChannel)
        }
    }
}
