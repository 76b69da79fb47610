internal import WarrenAMQP
internal import WarrenJournal

/// Requests about a classic queue on this node.
extension ClassicQueue {
    /// Brings the queue up to date before a request: gives waiting consumers one turn, and drops messages that have
    /// expired or exceed the length limit. This way a channel's next command sees the effects of its earlier publishes,
    /// as in RabbitMQ.
    ///
    /// Returns false if the request was postponed because there are more messages to drop. A request does not wait for
    /// messages that arrive after it. It waits at most `Limits.catchUpMilliseconds`, because the dead-letter target may
    /// be stuck.
    func catchUp(before pending: PendingRequest, budget: inout Int) -> Bool {
        deliverWaiting(budget: &budget)
        dropExpiredAndSurplus(budget: &budget)
        switch pending.request {
        // A cancellation only needs the deliveries above, and a deletion waits in `mustWait` instead.
        case .deleteQueue, .cancel: return true
        default: break
        }
        return !postponeIfHeadMustBeDropped(pending)
    }

    /// Drops the messages at the head that have expired or exceed the length limit, and subtracts them from `budget`.
    private func dropExpiredAndSurplus(budget: inout Int) {
        let readyBefore = readyCount
        if hasExpiring { _ = dropExpired() }
        budget -= max(0, readyBefore - readyCount)
        if isScheduledForTrimming { _ = dropHead(budget: &budget) }
        // Once nothing is left to drop, the queue has caught up, and requests may wait for it again.
        let anyArrival = UInt64.max
        if !mustDropHead(through: anyArrival) { deadLettering.isBehind = false }
    }

    /// Postpones a request while messages that arrived before it are still to be dropped, unless it has waited too
    /// long. Returns whether it was postponed.
    private func postponeIfHeadMustBeDropped(_ pending: PendingRequest) -> Bool {
        // A retried request keeps the last arrival number and the deadline of its first attempt.
        let wait = pending.wait ?? (lastArrival, node.now.advanced(milliseconds: Limits.catchUpMilliseconds))
        // Waiting is pointless after a disk failure, because nothing is dead-lettered any more.
        let shouldWait = mustDropHead(through: wait.arrival) && !deadLettering.isBehind && node.store.failure == nil
        guard shouldWait else { return false }
        guard node.now < wait.deadline else {
            // Give up, and let later requests skip the wait too until the queue has caught up.
            deadLettering.isBehind = true
            return false
        }
        var postponedRequest = pending
        postponedRequest.wait = wait
        // Until the limits are final, the queue may still turn out to have a dead-letter exchange.
        let dropsWithoutDeadLettering = queue.deadLetters == nil && node.areLimitsFinal
        if dropsWithoutDeadLettering {
            // Dropping has used up this tick's budget, and continues in the next tick.
            node.submit(postponedRequest)
        } else {
            // Dead-lettering may be blocked for longer, so retry when its timer fires.
            queue.postpone(postponedRequest)
            retryDeadLetteringLater()
        }
        return true
    }

    /// Carries out a request about this queue. Returns nil if the answer comes later; see `Queue.carryOut`.
    func carryOut(_ request: NodeRequest, from origin: Origin) throws(ProtocolException) -> NodeAnswer? {
        switch request {
        case .declareQueue:
            touch()
            return .declared(queue: queue.name, messages: readyCount, consumers: queue.consumers.count)
        case .deleteQueue(_, let ifUnused, let ifEmpty):
            if ifUnused, !queue.consumers.isEmpty {
                // This deletion may have been waiting for dead letters. Clear its deadline, so that a later deletion
                // gets a new one.
                deadLettering.deletion = nil
                throw refusedDeletion("in use")
            }
            let isPostponed = mustWait(toCarryOut: request, from: origin)
            if isPostponed { return nil }
            if ifEmpty, readyCount > 0 { throw refusedDeletion("not empty") }
            return node.proposeDeletion(of: queue, from: origin)
        case .purgeQueue:
            let count = readyCount
            discardReady()
            return .removed(messages: count)
        case .consume(_, let consume, let prefetch): return try subscribe(consume, prefetch: prefetch, from: origin)
        case .get: return try get(request, from: origin)
        // These requests need nothing from the queue's messages.
        case .declareExchange, .deleteExchange, .bind, .unbind, .cancel, .reap: return .done
        }
    }

    private func refusedDeletion(_ reason: String) -> ProtocolException {
        ProtocolException(.preconditionFailed, "queue '\(queue.name)' in vhost '\(queue.virtualHost.name)' \(reason)")
    }

    /// Creates the consumer for a `basic.consume`, unless its channel has closed meanwhile.
    ///
    /// - Throws: If the queue has an exclusive consumer, or if an exclusive one is requested although the queue has
    ///   other consumers or uses single active consumer.
    private func subscribe(
        _ consume: BasicConsume, prefetch: Int, from origin: Origin
    ) throws(ProtocolException) -> NodeAnswer {
        guard case .channel(let reference) = origin, let channel = node.channel(reference) else { return .done }
        let mayBeExclusive = !rotation.isSingle && queue.consumers.isEmpty
        let isRefusedAsExclusive = consume.exclusive && !mayBeExclusive
        if queue.hasExclusiveConsumer || isRefusedAsExclusive {
            throw node.exclusiveUseError(queue)
        }
        return .consuming(Consumer(consume, channel: channel, queue: queue, prefetch: prefetch), queue)
    }

    /// Carries out a `basic.get`. Returns nil if the first message is not available yet; the request is then retried.
    private func get(_ request: NodeRequest, from origin: Origin) throws(ProtocolException) -> NodeAnswer? {
        touch()
        if let entry = popFirst() {
            // Drop expired messages first, because `basic.get-ok` reports how many messages are left.
            if hasExpiring { _ = dropExpired() }
            return .got(entry, queue)
        }
        guard readyCount > 0 else { return .empty }
        if let failure = node.store.failure { throw ProtocolException(.internalError, failure.description) }
        // The queue retries postponed requests when a disk read, a wait for the mirrors or a dead-letter pause ends.
        let willRetryPostponed = reading.isUnderWay || isHeldBack || deadLettering.retry != nil
        if willRetryPostponed {
            queue.postpone(request, from: origin)
        } else {
            // Dropping expired messages has used up this tick's budget. Submit the request again to reach the messages
            // behind them.
            node.submit(request, from: origin, in: queue.virtualHost)
        }
        return nil
    }
}
