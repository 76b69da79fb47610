internal import WarrenAMQP
internal import WarrenJournal

/// Mirrored queues on this node: what happens when the metadata changes a queue's leader or mirrors.
extension Queue {
    /// Whether a policy may give the queue mirrors. An exclusive queue stays on its connection's node, and a quorum
    /// queue has members of its own (RabbitMQ, "Classic Queue Mirroring").
    var mayBeMirrored: Bool { !settings.isQuorum && settings.exclusiveOwner == nil && !isDeleted }

    /// The mirroring of a queue that has never had mirrors: its home node is the leader, and there are no mirrors.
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
        guard let mirrors = mirrorsOfNode, mirrors.isRestored else { return switchLeader(to: new.leader.node) }
        // `classic` is set if this node has led the queue until now.
        let isLeaderNow = new.leader.node == node.number
        switch (classic, isLeaderNow) {
        case (let classic?, false): standDown(classic, for: new.leader.node, in: mirrors)
        case (nil, true): becomeLeader(from: old)
        case (let classic?, true) where old?.epoch != new.epoch:
            classic.endLeading(isDone: false)
            // Another node may have led the queue in between and delivered messages, so mark all as redelivered.
            classic.markAllRedelivered()
            beginMirroring()
        case (let classic?, true):
            if let old { node.recordMirrors(of: self, old, new) }
            lead(classic, in: mirrors)
        case (nil, false):
            if old?.leader.node != new.leader.node { switchLeader(to: new.leader.node) }
            follow(in: mirrors)
            if old?.leader != new.leader { reattachConsumers() }
        }
    }

    /// Starts to lead or to mirror the queue, as the metadata says.
    func beginMirroring() {
        guard let mirroring, let mirrors = mirrorsOfNode else { return }
        guard let classic else { return follow(in: mirrors) }
        // Number new messages from this epoch's floor, so that their arrival numbers exceed those of earlier epochs.
        classic.raiseLastSequence(to: mirroring.arrivalFloor)
        lead(classic, in: mirrors)
    }

    /// Creates, updates or ends this node's `MirrorLeader`, depending on whether the queue has mirrors.
    private func lead(_ classic: ClassicQueue, in mirrors: Mirrors) {
        guard let mirroring else { return }
        if let leader = classic.mirrorLeader {
            leader.mirroringChanged()
            guard !mirroring.isMirrored else { return }
            classic.endLeading(isDone: true)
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

    /// This node no longer leads the queue. It discards its messages, because the new leader's copy is authoritative.
    private func standDown(_ classic: ClassicQueue, for leader: UInt32, in mirrors: Mirrors) {
        classic.endLeading(isDone: false)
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
            consumer.channel.queueDeleted(under: consumer)
            node.noteDirty(consumer.channel.connection)
        }
    }

    /// Marks the unacknowledged deliveries as belonging to an earlier leader, so that settling them has no effect on
    /// the queue; see `isStale`.
    private func markDeliveriesStale(in mirrors: Mirrors) {
        if unackedCount > 0 { mirrors.disownDeliveries() }
        relayedUnacked += unackedCount
        unackedCount = 0
        unackedBytes = 0
        unackedPersistentBytes = 0
        termFlag ^= QueueEntry.oddTerm
    }

    /// This mirror is promoted to leader. It delivers from its copy, including the messages that clients of the old
    /// leader held.
    private func becomeLeader(from old: QueueMirroring?) {
        guard let copy = storedOrNew() else { return }
        copy.mirror.take()?.end()
        switchLeader(to: node.number)
        copy.markAllRedelivered()
        let requeued = copy.readyCount(through: copy.deliveredUpTo)
        copy.hasExpiring = copy.readyCount > 0
        copy.reading.checkedUpTo = 0
        node.recordPromotion(of: self, wasInSync: old?.isInSync(node.number) ?? false, requeued: requeued)
        beginMirroring()
        for consumer in subscribed {
            consumer.channel.detach(consumer, exceptFrom: nil)
            resume(consumer)
        }
        copy.noteLength()
        if copy.hasExpiring { copy.expiryTimerFired() }
        // Only the old leader knew when the queue was last used, so restart the queue's `x-expires` timer.
        copy.touch()
        copy.resumeDeliveries()
    }

    /// Stops leading or mirroring a queue that has been deleted, and answers the requests that waited for the deletion.
    func endMirroring() {
        stored?.endLeading(isDone: true)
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
        return !isLocal || entry.flags & QueueEntry.oddTerm != termFlag
    }

    // MARK: Consumers

    /// Whether a consumer moves to the next leader when the queue's leader fails.
    func keeps(_ consumer: Consumer) -> Bool {
        guard !isDeleted, let mirroring, mirroring.isMirrored else { return false }
        // RabbitMQ, "Classic Queue Mirroring": cancellation of consumers.
        if case .boolean(true)? = consumer.arguments[ConsumerArguments.cancelOnFailover] { return false }
        return true
    }

    /// Called when a leader has accepted a consumer. If the leader has changed meanwhile, moves the consumer to the
    /// current leader. A consumer that came over a relay is skipped, because its client's node moves it.
    func accepted(_ consumer: Consumer) {
        guard !consumer.channel.connection.isRelay, let relayed, keeps(consumer) else {
            return
        }
        consumer.channel.detach(consumer, exceptFrom: relayed.home)
        relayed.attach(consumer)
    }

    /// Moves the consumers of this node's clients to the current leader, and retries the requests that were waiting for
    /// it.
    func reattachConsumers() {
        guard let relayed else { return }
        for consumer in subscribed where !consumer.channel.connection.isRelay {
            consumer.channel.detach(consumer, exceptFrom: relayed.home)
            if keeps(consumer) {
                relayed.attach(consumer)
            } else {
                consumer.channel.queueDeleted(under: consumer)
                node.noteDirty(consumer.channel.connection)
            }
        }
        retryPostponed()
    }
}

extension ClassicQueue {
    /// Stops leading the queue's mirrors. `isDone` says whether the waiting confirms and commits succeed; see
    /// `MirrorLeader.end`.
    fileprivate func endLeading(isDone: Bool) {
        mirrorLeader?.end(isDone: isDone)
        mirrorLeader = nil
    }
}

extension Channel {
    /// Cancels a consumer on all nodes but the queue's current home.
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
