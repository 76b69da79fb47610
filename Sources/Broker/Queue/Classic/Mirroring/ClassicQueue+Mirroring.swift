internal import AMQP
internal import Journal

/// Mirrored queues on this node: what happens when the metadata changes a queue's leader or mirrors.
extension ClassicQueue {
    /// Whether a policy may give the queue mirrors. An exclusive queue stays on its connection's node, and a quorum
    /// queue has members of its own (RabbitMQ, "Classic Queue Mirroring").
    var mayBeMirrored: Bool { !settings.isQuorum && settings.exclusiveOwner == nil && !isDeleted }

    /// The mirroring of a queue that has never had mirrors: its home leads alone.
    var initialMirroring: QueueMirroring? { settings.home.map { QueueMirroring(leader: $0, index: id) } }

    /// Where its contents live.
    var home: QueueHome? { mirroring?.leader ?? settings.home }

    private var mirrorsOfNode: Mirrors? { node.cluster?.mirrors }

    // MARK: Contents

    /// Sequences of all unsettled messages; complete only while clients hold none.
    var heldRanges: [ClosedRange<UInt64>] {
        var ranges = returned.sequenceRuns
        for place in 0..<ready.count {
            let sequence = ready[place].sequence
            if let last = ranges.last, last.upperBound + 1 == sequence {
                ranges[ranges.count - 1] = last.lowerBound...sequence
            } else {
                ranges.append(sequence...sequence)
            }
        }
        return ranges
    }

    /// Number of unsettled messages.
    var heldCount: Int { readyCount + dying.count + unackedCount + heldGets }

    /// The ready messages in a range of sequences.
    func entries(in range: ClosedRange<UInt64>) -> [QueueEntry] {
        // Sequences begin with 1.
        readyEntries(after: max(range.lowerBound, 1) - 1, through: range.upperBound, limit: .max)
    }

    /// The next ready messages behind a sequence, up to another one.
    func readyEntries(after sequence: UInt64, through last: UInt64, limit: Int) -> [QueueEntry] {
        var found: [QueueEntry] = []
        returned.visit(after: sequence) { entry in
            guard entry.sequence <= last, found.count < limit else { return false }
            found.append(entry)
            return true
        }
        // All requeued messages come before those that were never delivered.
        var place = ready.firstPlace(from: sequence + 1) { $0.sequence }
        while found.count < limit, place < ready.count, ready[place].sequence <= last {
            if ready[place].sequence > sequence { found.append(ready[place]) }
            place += 1
        }
        return found
    }

    /// Number of ready messages up to a sequence.
    func readyCount(through sequence: UInt64) -> Int {
        var count = ready.firstPlace(from: sequence + 1) { $0.sequence }
        if !ready.isEmpty, ready.first.sequence > sequence { count = 0 }
        _ = returned.visit(limit: .max) { entry in
            guard entry.sequence <= sequence else { return false }
            count += 1
            return true
        }
        return count
    }

    // MARK: Leader and mirrors

    /// The metadata has changed the queue's leader or mirrors.
    func mirroringChanged(to new: QueueMirroring) {
        let old = mirroring
        guard old != new else { return }
        mirroring = new
        let here = node.number
        let leads = new.leader.node == here
        defer { mirrorsOfNode?.review() }
        guard let mirrors = mirrorsOfNode, mirrors.isRestored else { return setRole(leads: leads) }
        switch (isRemote, leads) {
        case (false, false): standDown()
        case (true, true): takeOver(from: old)
        case (false, true):
            if old?.epoch != new.epoch {
                self.mirrors?.end(isDone: false)
                self.mirrors = nil
                beginMirroring()
            } else {
                if let old { node.recordMirrors(of: self, old, new) }
                lead(in: mirrors)
            }
        case (true, false):
            if old?.leader.node != new.leader.node { setRole(leads: false) }
            follow(in: mirrors)
            if old?.leader != new.leader { reattachConsumers() }
        }
    }

    /// Starts to lead or to mirror the queue, as the metadata says.
    func beginMirroring() {
        guard let mirroring, let mirrors = mirrorsOfNode else { return }
        if isRemote { return follow(in: mirrors) }
        // Sequences of this epoch are higher than any before.
        lastSequence = max(lastSequence, mirroring.sequenceFloor)
        lead(in: mirrors)
    }

    private func lead(in mirrors: Mirrors) {
        guard let mirroring else { return }
        if let known = self.mirrors {
            known.mirroringChanged()
            if !mirroring.isMirrored {
                known.end(isDone: true)
                self.mirrors = nil
                node.topologyVersion += 1
            }
        } else if mirroring.isMirrored {
            self.mirrors = MirrorLeader(self, mirroring, in: mirrors)
            self.mirrors?.mirroringChanged()
            node.topologyVersion += 1
        }
    }

    private func follow(in mirrors: Mirrors) {
        guard let mirroring else { return }
        if mirroring.isMirror(node.number) {
            if copy == nil { copy = MirrorCopy(self, in: mirrors) }
            mirrors.noteFeeding()
        } else if copy != nil {
            copy?.end()
            discardCopy()
            copy = nil
        }
    }

    /// This node no longer leads the queue. It discards its messages: only the new leader's contents count.
    private func standDown() {
        mirrors?.end(isDone: false)
        mirrors = nil
        if unackedCount > 0 { mirrorsOfNode?.disownDeliveries() }
        foreignUnacked += unackedCount
        (unackedCount, unackedBytes) = (0, 0)
        termFlag ^= QueueEntry.oddTerm
        node.discardReady(of: self)
        dropDying()
        endRound()
        setRole(leads: false)
        // Consumers of other nodes' clients are cancelled, and their nodes take them to the new leader. Consumers of
        // this node's clients are taken there below.
        // order-free: an array
        for consumer in activeConsumers where consumer.channel.connection.isRelay {
            consumer.channel.queueDeleted(under: consumer)
            node.noteDirty(consumer.channel.connection)
        }
        if let mirrors = mirrorsOfNode { follow(in: mirrors) }
        reattachConsumers()
    }

    /// This mirror becomes the leader. It delivers its copy, with the messages that clients of the old leader held.
    private func takeOver(from old: QueueMirroring?) {
        copy?.end()
        copy = nil
        setRole(leads: true)
        var requeued = 0
        let delivered = deliveredUpTo
        for sequence in returnedSequences(through: delivered) {
            requeued += 1
            _ = returned.update(sequence) { entry in
                var entry = entry
                entry.flags |= QueueEntry.redelivered
                return entry
            }
        }
        hasExpiring = readyCount > 0
        lookedUpTo = 0
        node.recordPromotion(of: self, wasInSync: old?.isInSync(node.number) ?? false, requeued: requeued)
        beginMirroring()
        // order-free: an array
        for consumer in activeConsumers {
            consumer.channel.detach(consumer, exceptFrom: nil)
            enterRound(consumer)
        }
        if limits.limitsLength { noteLength() }
        if hasExpiring { expiryIsDue() }
        // Only the old leader knew when the queue was last used: count from now.
        touch()
        goOnDelivering()
    }

    private func returnedSequences(through last: UInt64) -> [UInt64] {
        var sequences: [UInt64] = []
        _ = returned.visit(limit: .max) { entry in
            guard entry.sequence <= last else { return false }
            sequences.append(entry.sequence)
            return true
        }
        return sequences
    }

    /// The queue is deleted.
    func endMirroring() {
        mirrors?.end(isDone: true)
        mirrors = nil
        copy?.end()
        copy = nil
        let waiting = deletionsAwaited
        deletionsAwaited = []
        for (origin, answer) in waiting { node.answer(origin, answer) }
    }

    // MARK: Deliveries

    /// Whether the queue must not deliver for now; see `MirrorLeader.isHoldingBack`.
    @inline(__always)
    var isHeldBack: Bool { mirrors?.isHoldingBack ?? false }

    /// Whether a delivery is from an earlier term as leader: the message is in the current leader's contents.
    @inline(__always)
    func isForeign(_ entry: QueueEntry) -> Bool {
        mirroring != nil && !isDeleted && (isRemote || entry.flags & QueueEntry.oddTerm != termFlag)
    }

    // MARK: Consumers

    /// Whether a consumer goes on at the next leader when the queue's leader fails.
    func keeps(_ consumer: Consumer) -> Bool {
        guard !isDeleted, mirroring?.isMirrored == true else { return false }
        // RabbitMQ, "Classic Queue Mirroring": cancellation of consumers.
        if case .boolean(true)? = consumer.arguments["x-cancel-on-ha-failover"] { return false }
        return true
    }

    /// A leader has accepted a consumer. If the leader has changed meanwhile, takes the consumer to the current one.
    /// Another node does that for its own clients.
    func accepted(_ consumer: Consumer) {
        guard !consumer.channel.connection.isRelay, let relayed = distant as? RelayedQueue, keeps(consumer) else {
            return
        }
        consumer.channel.detach(consumer, exceptFrom: relayed.home)
        relayed.attach(consumer)
    }

    /// Takes the consumers of this node's clients to the current leader, and the requests that wait for it.
    func reattachConsumers() {
        guard let relayed = distant as? RelayedQueue else { return }
        // order-free: an array
        for consumer in activeConsumers where !consumer.channel.connection.isRelay {
            consumer.channel.detach(consumer, exceptFrom: relayed.home)
            if keeps(consumer) {
                relayed.attach(consumer)
            } else {
                consumer.channel.queueDeleted(under: consumer)
                node.noteDirty(consumer.channel.connection)
            }
        }
        resumeWaiting()
    }
}

extension Channel {
    /// Cancels a consumer on all nodes but the queue's current home.
    func detach(_ consumer: Consumer, exceptFrom home: UInt32?) {
        for relay in connection.sortedRelays where relay.home != home {
            guard let inner = relay.known(reference), inner.consumers[consumer.tag] === consumer else { continue }
            inner.consumers[consumer.tag] = nil
            inner.leaving[consumer.tag] = consumer
            relay.send(BasicCancel(consumerTag: consumer.tag), on: inner)
        }
    }
}
