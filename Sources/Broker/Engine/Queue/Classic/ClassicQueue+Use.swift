/// Deletion of unused queues (RabbitMQ, "Time-To-Live": queue TTL).
extension ClassicQueue {
    /// Restarts the countdown after which an unused queue is deleted (`x-expires`). Called whenever the queue is used,
    /// for example when it is declared again, is read with `basic.get`, or loses a consumer.
    func touch() {
        lastUsed = node.now
        if limits.expires != nil, queue.consumers.isEmpty { watchUse() }
    }

    /// Whether the queue's `x-expires` countdown has run out.
    var isUnusedTooLong: Bool {
        guard let lifetime = limits.expires, queue.consumers.isEmpty, !queue.isDeleted, queue.isLocal else {
            return false
        }
        return node.now.milliseconds(since: lastUsed) >= lifetime
    }

    /// Called when a timer for `x-expires` fires. Returns whether the queue should be deleted as unused. An outdated
    /// timer is ignored. If the queue has been used meanwhile, schedules the next check.
    func checkUnusedTimer() -> Bool {
        guard let nextCheck = watchedUse, nextCheck <= node.now else { return false }
        watchedUse = nil
        if isUnusedTooLong { return true }
        watchUse()
        return false
    }

    /// Schedules the next check of whether the queue is unused. Any timer that was set before is ignored when it fires.
    func watchUse(again deadline: Instant) {
        watchedUse = deadline
        node.watchUse(of: queue, until: deadline)
    }

    /// Schedules a check for the end of the `x-expires` countdown, if that is running. Does nothing if a check is due
    /// sooner, because that check schedules the next one.
    func watchUse() {
        guard let lifetime = limits.expires, queue.consumers.isEmpty, !queue.isDeleted, queue.isLocal else { return }
        let deadline = lastUsed.advanced(milliseconds: lifetime)
        if let nextCheck = watchedUse, nextCheck <= deadline { return }
        watchUse(again: deadline)
    }

    /// Called when the queue's `expires` limit has changed. Restarts the countdown.
    func lifetimeChanged() {
        lastUsed = node.now
        watchUse()
    }
}

extension Node {
    /// Restarts the `expires` countdown of all queues. The time during which this node was not serving must not count
    /// as unused, because clients could not reach the queues through it.
    func restartLifetimes() {
        for queue in topology.queues.slots { queue?.classic?.touch() }
        for member in quorum.sortedMembers { member.lease.renew(now) }
    }
}
