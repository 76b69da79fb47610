/// Messages that expire at the queue's head (RabbitMQ, "Time-To-Live and Expiration").
extension ClassicQueue {
    /// Drops or dead-letters the expired messages at the head. As in RabbitMQ, an expired message further back stays
    /// until it reaches the head.
    ///
    /// - Parameter includingNow: Whether a message that expires at this very instant counts as expired.
    /// - Returns: False if an expired message still blocks the head, because this tick's budget ran out or it cannot be
    ///   dead-lettered yet. It is then dropped later.
    func dropExpired(includingNow: Bool = false) -> Bool {
        // A mirror does not expire messages, because its leader does.
        guard queue.isLocal else { return true }
        var budget = node.sliceLimit(Limits.sliceEntries)
        let expiryCutoff = node.now.nanoseconds + (includingNow ? 1 : 0)
        while let expiry = firstExpiry, expiry < expiryCutoff {
            // A message that was still valid when it arrived for a waiting consumer is delivered, not dropped.
            let isHeadDeliverable = wasValidOnArrivalForConsumer(expiry: expiry)
            if isHeadDeliverable || budget <= 0 {
                // Check again in the next tick.
                setExpiryTimer(at: Instant(nanoseconds: node.now.nanoseconds + 1))
                return isHeadDeliverable
            }
            budget -= 1
            // While nothing may be dead-lettered, the message must not hold up waiting consumers.
            if setExpiredHeadAside() { continue }
            guard canDropHead() else { return false }
            if let entry = removeFirst() { node.deadLetter(entry, of: queue, .expired) }
        }
        if readyCount == 0 { hasExpiring = false } else { setTimerForHeadExpiry() }
        return true
    }

    /// Sets the expired first message aside, to be dead-lettered later, if consumers are waiting and the queues' limits
    /// and dead-letter targets are not final yet. Returns whether it was set aside.
    ///
    /// Nothing may be dead-lettered until the limits are final, which can take long during an import of definitions.
    /// The message would otherwise block deliveries until the messages behind it expire too.
    private func setExpiredHeadAside() -> Bool {
        guard rotation.activeCount > 0, !node.areLimitsFinal, let entry = removeFirst() else { return false }
        // It waits among the rejected messages, so remember that its reason is expiry.
        deadLettering.expired.insert(entry.sequence)
        deadLetterLater(entry)
        return true
    }

    /// Whether a consumer was already waiting when the first message arrived, and the message had not expired by then;
    /// see `arrivalForConsumer`.
    private func wasValidOnArrivalForConsumer(expiry: UInt64) -> Bool {
        guard let arrivalForConsumer else { return false }
        return arrivalForConsumer.nanoseconds <= expiry
    }

    private var firstExpiry: UInt64? { firstEntry?.expiry }

    /// Called when a message with an expiry time enters the queue. Turns on the expiry checks, and sets the timer.
    @inline(never)
    func noteExpiring() {
        // An internal queue holds committed messages for other nodes. They must not expire on the way.
        guard !queue.virtualHost.isInternal else { return }
        hasExpiring = true
        setTimerForHeadExpiry()
    }

    /// Sets a timer for the expiry of the first message.
    func setTimerForHeadExpiry() {
        guard let expiry = firstExpiry, expiry != QueueEntry.never else { return }
        // A message counts as expired only after its expiry time has passed.
        setExpiryTimer(at: Instant(nanoseconds: expiry &+ 1))
    }

    /// Sets an expiry timer, unless an earlier one is set. A later timer that this one replaces still fires, but finds
    /// nothing to do.
    private func setExpiryTimer(at deadline: Instant) {
        if let currentDeadline = watchedExpiry, currentDeadline <= deadline { return }
        watchedExpiry = deadline
        node.watch(queue, until: deadline)
    }

    /// Called when the queue's timer fires. Drops expired messages at the head, and retries dead-lettering if that is
    /// due.
    func expiryTimerFired() {
        if let deadline = watchedExpiry, deadline <= node.now { watchedExpiry = nil }
        retryDeadLetteringIfDue()
        if hasExpiring { _ = dropExpired() }
        // Deliveries may have stopped because expired messages used up the tick's budget.
        if !isScheduled { schedule() }
    }
}
