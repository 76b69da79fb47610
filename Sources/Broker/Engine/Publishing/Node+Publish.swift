internal import WarrenJournal

/// Puts messages into queues. Every publish takes this path: a client's, a commit's, a dead letter, and one of the
/// management API. Nothing here throws, because `Channel.receivePublish` and `Node+ControlPublish.swift` have already
/// validated the message.
extension Node {
    /// Counts a publish in the statistics, and takes the message to its queues; see `place`. The queues take over the
    /// reference to its record.
    @inline(__always) @discardableResult
    func publish(_ publish: Publish, from publisher: PublishOrigin) -> PublishOutcome {
        count(publish)
        return place(publish, from: publisher)
    }

    /// Adds a publish to the statistics of the node and of its exchange.
    @inline(__always)
    func count(_ publish: Publish) {
        statistics.messages.publish &+= 1
        publish.route.exchange.counters.publishIn &+= 1
        publish.route.exchange.counters.publishOut &+= UInt64(publish.queues.count)
    }

    /// Takes a message to its queues, wherever they are, and registers what a client's confirm waits for. Unlike
    /// `publish`, it leaves the publish counters unchanged. Returns the outcome for the queues on this node.
    @inline(__always)
    func place(_ publish: Publish, from publisher: PublishOrigin) -> PublishOutcome {
        // A route that is known to be local has no direct reply-to addresses and no remote queues. Any other route may
        // have either, so deliver its replies and then check the queues themselves.
        if let record = publish.message.record, !isKnownLocal(publish.route) {
            deliverReplies(of: publish)
            if !isLocal(publish) {
                // A commit's message or a dead letter must survive a crash of this node, so it goes through an outbox.
                switch publisher {
                case .client, .control, .notice: return sendToReceivers(record, of: publish, from: publisher)
                case .commit, .deadLetter: return postToOutboxes(publish, from: publisher)
                }
            }
        }
        let outcome = enqueue(publish, from: publisher)
        if case .client(let channel) = publisher { channel.registerConfirm(of: publish, outcome) }
        return outcome
    }

    /// Whether a route is known to lead to local queues only. This is not known if the topology has changed since the
    /// route was computed.
    @inline(__always)
    private func isKnownLocal(_ route: CachedRoute) -> Bool { !route.mayLeaveNode && route.version == topology.version }

    /// Whether all queues of a publish are local.
    @inline(__always)
    func isLocal(_ publish: Publish) -> Bool { isKnownLocal(publish.route) || publish.queues.allSatisfy(\.isLocal) }

    // MARK: Other nodes and quorum queues

    /// Enqueues a message in its local queues, and sends it straight to the other nodes and quorum queues. If this node
    /// fails before the message arrives there, it is lost and never confirmed. Returns the outcome for the local
    /// queues.
    private func sendToReceivers(_ record: RecordPosition, of publish: Publish, from publisher: PublishOrigin)
        -> PublishOutcome
    {
        let receivers = publish.queues.receivers
        var localPublish = publish
        localPublish.queues.removeAll { !$0.isLocal }
        var outcome = PublishOutcome.settled
        if !localPublish.queues.isEmpty {
            // `enqueue` takes over one reference, and the record is still needed below.
            store.memory.retain(record)
            outcome = enqueue(localPublish, from: publisher)
        }
        let channel = publisher.channel
        let confirmNumber = channel?.registerConfirm(of: localPublish, outcome, receivers: receivers.count)
        for receiver in receivers {
            switch receiver {
            case .home(let relayed, let queues):
                // A notice is a copy for the firehose, and needs no confirm.
                if case .notice = publisher {
                    relayed.notify(record, publish.message, to: queues)
                } else {
                    relayed.publish(
                        record, publish.message, to: queues, from: channel, number: confirmNumber,
                        kind: publish.route.kind)
                }
            case .quorum(let quorum):
                quorum.publish(record, publish.message, from: channel, number: confirmNumber, kind: publish.route.kind)
            }
        }
        store.release(record)
        return outcome
    }

    /// Enqueues a message in its local queues, and in an outbox for each other node or quorum queue. It then reaches
    /// them even if this node crashes; see `RollForward`.
    private func postToOutboxes(_ publish: Publish, from publisher: PublishOrigin) -> PublishOutcome {
        var localPublish = publish
        localPublish.queues.removeAll { !$0.isLocal }
        let targets = outboxTargets(of: publish)
        // An outbox keeps its messages in an internal local queue, so one `enqueue` serves both kinds of target.
        localPublish.queues += targets.map { $0.outbox.messages.queue }
        let outcome = enqueue(localPublish, from: publisher)
        // Tell each outbox where the message that it has just received must go.
        for (outbox, ids) in targets {
            // `OutboxMessage.isDeadLetter` lets a full queue refuse the message. It is set for every message except
            // those that a client has published in a transaction.
            let mayBeRefused = !publisher.mustArrive(on: publish.route)
            let message = OutboxMessage(
                sequence: outbox.messages.lastSequence, lifetime: publish.message.lifetime,
                isPersistent: publish.message.isPersistent, isDeadLetter: mayBeRefused, targets: ids)
            if case .commit(let end, _) = publisher {
                // Here `isDeadLetter` means that the commit does not wait for the message to arrive.
                end.post(message, to: outbox, isDeadLetter: publish.route.kind == .deadLetter)
            } else if let committing {
                // This dead letter was caused by a commit, so it is handed over together with that commit's messages.
                committing.post(message, to: outbox, isDeadLetter: true)
            } else {
                outbox.add(deadLetter: message)
            }
        }
        return outcome
    }

    /// The outboxes through which a publish reaches its queues that are not local: one for each quorum queue, and one
    /// for each other node. `ids` lists the target queues on that node, and is empty for a quorum queue.
    private func outboxTargets(of publish: Publish) -> [(outbox: TransactionOutbox, ids: [UInt64])] {
        var targets: [(outbox: TransactionOutbox, ids: [UInt64])] = []
        // The index in `targets` of each home node's outbox. Quorum queues are not listed, because each has its own
        // outbox.
        var targetIndexByHome: [UInt32: Int] = [:]
        for queue in publish.queues {
            switch queue.contents {
            case .classic: break
            case .quorum: targets.append((rollForward.outbox(for: .queue(queue.id), in: self), []))
            case .relayed(let relayed):
                let index = targetIndexByHome[relayed.home] ?? targets.count
                let isNewHome = index == targets.count
                if isNewHome {
                    targets.append((rollForward.outbox(for: .home(relayed.home), in: self), []))
                }
                targetIndexByHome[relayed.home] = index
                targets[index].ids.append(queue.id)
            }
        }
        return targets
    }

    // MARK: Local queues

    /// Puts a message into its queues, which must all be local, and takes over the reference to its record. An
    /// unroutable message is returned or dropped. If one queue refuses the message, the outcome is `refused`, although
    /// the other queues may still take it.
    @inline(__always)
    private func enqueue(_ publish: Publish, from publisher: PublishOrigin) -> PublishOutcome {
        let message = publish.message
        guard let record = message.record, !publish.queues.isEmpty else {
            returnOrDrop(message, on: publish.route, from: publisher.channel)
            return .settled
        }
        if publish.route.mayRefuse, isRefused(publish, from: publisher) {
            if publish.route.kind == .keptDeadLetter {
                // No queue takes it now, because its source queue will send it again.
                store.release(record)
            } else {
                enqueueWhereRoom(record, of: publish)
            }
            return .refused
        }
        let mustBeDurable = put(record, message, into: publish.queues)
        return mustBeDurable ? .mustBeDurable : .settled
    }

    /// Whether any of the queues refuses the message because it is full. For a client's publish, full queues first
    /// deliver to their waiting consumers, which may make room.
    private func isRefused(_ publish: Publish, from publisher: PublishOrigin) -> Bool {
        // A client's commit is atomic, so even a full queue takes its messages.
        guard !publisher.mustArrive(on: publish.route) else { return false }
        if publish.route.kind == .keptDeadLetter {
            // An at-least-once dead letter can wait in its source queue, so a full queue refuses it in every overflow
            // mode.
            return publish.queues.contains { $0.classic?.isFull(forBodyBytes: publish.message.bodyBytes) == true }
        }
        // Only a client's publish may trigger deliveries to make room, because other publishes can happen while a queue
        // is already delivering.
        if case .client = publisher {
            for queue in publish.queues { queue.classic?.makeRoom(forBodyBytes: publish.message.bodyBytes) }
        }
        return publish.queues.contains { $0.refuses(publish.message) }
    }

    /// Enqueues a message that some queues refuse. The other queues take it first, and then the refusing queues may
    /// dead-letter it.
    private func enqueueWhereRoom(_ record: RecordPosition, of publish: Publish) {
        let acceptingQueues = publish.queues.filter { !$0.refuses(publish.message) }
        let deadLetteringQueues = publish.queues.filter { $0.limits.deadLettersRefused && $0.refuses(publish.message) }
        // `Node.count` has counted the message once for every queue, so subtract the queues that refuse it.
        publish.route.exchange.counters.publishOut &-= UInt64(publish.queues.count - acceptingQueues.count)
        // As in RabbitMQ, a queue counts the publishes that it refuses too.
        for queue in publish.queues where queue.refuses(publish.message) { queue.counters.publish &+= 1 }
        if !acceptingQueues.isEmpty {
            store.memory.retain(record)
            put(record, publish.message, into: acceptingQueues)
        }
        for queue in deadLetteringQueues { deadLetterRefused(record, by: queue) }
        store.release(record)
    }

    /// Appends a message to local queues, and journals it if necessary. Returns whether its confirm must wait for the
    /// disk.
    @inline(__always) @discardableResult
    private func put(_ record: RecordPosition, _ message: PublishedMessage, into queues: [Queue]) -> Bool {
        // Each queue needs a reference to the record, and the message brings one with it.
        if queues.count > 1 { store.memory.retain(record, by: UInt32(queues.count - 1)) }
        let size = UInt32(clamping: message.bodyBytes)
        let expiry = message.lifetime.map { now.advanced(milliseconds: $0).nanoseconds } ?? QueueEntry.never
        if message.isPersistent, store.journal.keepsBytes { return putDurably(record, into: queues, size, expiry) }
        // Nothing is journaled: the message is transient, or the node has no disk and only simulates the write.
        var mustBeDurable = false
        for queue in queues {
            let flags = message.isPersistent ? QueueEntry.persistent : 0
            queue.enqueue(record, bodyBytes: size, flags: flags, expiry: expiry)
            if message.isPersistent, queue.isDurable { mustBeDurable = true }
        }
        if mustBeDurable { store.simulateWrite(byteCount: message.bodyBytes) }
        return mustBeDurable
    }

    /// Puts a persistent message into its queues, and writes one journal record for all those that are durable. Returns
    /// whether there were any, so that the confirm must wait for the disk.
    private func putDurably(_ record: RecordPosition, into queues: [Queue], _ bodyBytes: UInt32, _ expiry: UInt64)
        -> Bool
    {
        var durableCount = 0
        var hasOwnExpiries = false
        var journaledFlags = QueueEntry.flags(journaledIn: store.openSegment())
        if MessageRecord.isChunked(store.memory.bytes(of: record)) { journaledFlags |= QueueEntry.chunked }
        for queue in queues {
            let isDurable = queue.isDurable
            if isDurable { durableCount += 1 }
            // With a message TTL, the expiry may differ from queue to queue, so the record must hold one for each.
            if queue.limits.messageTTL != nil { hasOwnExpiries = true }
            queue.enqueue(
                record, bodyBytes: bodyBytes, flags: isDurable ? journaledFlags : QueueEntry.persistent, expiry: expiry)
        }
        guard durableCount > 0 else { return false }
        store.journal(record, in: queues, durable: durableCount, expiry: expiry, hasOwnExpiries: hasOwnExpiries)
        return true
    }

    /// Handles a message that was routed to no queue: sends it back with `basic.return` if it is mandatory, and drops
    /// it otherwise. The confirm follows the return (RabbitMQ, "Publisher Confirms").
    ///
    /// A direct reply gets here too, after it has been delivered. As in RabbitMQ 3, it is still returned if it is
    /// mandatory, but it does not count as dropped.
    private func returnOrDrop(_ message: PublishedMessage, on route: CachedRoute, from channel: Channel?) {
        if message.isMandatory, let channel, let record = message.record {
            statistics.messages.returnUnroutable &+= 1
            channel.counters.returnUnroutable &+= 1
            channel.sendReturn(record)
        } else if !hasReplyConsumer(on: route) {
            statistics.messages.dropUnroutable &+= 1
            channel?.counters.dropUnroutable &+= 1
        }
        if let record = message.record { store.release(record) }
    }

    private func hasReplyConsumer(on route: CachedRoute) -> Bool {
        route.replies.contains { replyQueue(at: $0, in: route.virtualHost) != nil }
    }
}

extension Queue {
    fileprivate func refuses(_ message: PublishedMessage) -> Bool {
        classic?.refuses(bodyBytes: message.bodyBytes) ?? false
    }
}
