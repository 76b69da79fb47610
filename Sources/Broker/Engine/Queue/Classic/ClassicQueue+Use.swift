/// Deletion of unused queues (RabbitMQ, "Time-To-Live": queue TTL).
extension ClassicQueue {
    /// Restarts the `expires` countdown: the queue was declared again, read from, or lost a consumer.
    func touch() {
        lastUsed = node.now
        if limits.expires != nil, queue.consumers.isEmpty { watchUse() }
    }

    /// Whether the queue has been unused for as long as `expires` allows.
    var isUnusedTooLong: Bool {
        guard let lifetime = limits.expires, queue.consumers.isEmpty, !queue.isDeleted, queue.isLocal else {
            return false
        }
        return node.now.milliseconds(since: lastUsed) >= lifetime
    }

    /// Returns whether the queue has been unused for longer than `expires` allows. If a check was due but the queue has
    /// been used meanwhile, schedules the next check.
    func checkUnusedTimer() -> Bool {
        guard let watchedUse, watchedUse <= node.now else { return false }
        self.watchedUse = nil
        if isUnusedTooLong { return true }
        watchUse()
        return false
    }

    /// Sets the time of the next check. Any timer that was set before is ignored when it fires.
    func watchUse(again deadline: Instant) {
        watchedUse = deadline
        node.watchUse(of: queue, until: deadline)
    }

    /// Schedules a check for the end of the countdown. Does nothing if a check is due sooner, because that check
    /// schedules the next one.
    func watchUse() {
        guard let lifetime = limits.expires, queue.consumers.isEmpty, !queue.isDeleted, queue.isLocal else { return }
        let deadline = lastUsed.advanced(milliseconds: lifetime)
        if let watchedUse, watchedUse <= deadline { return }
        watchUse(again: deadline)
    }

    /// The `expires` limit changed: restart the countdown.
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
