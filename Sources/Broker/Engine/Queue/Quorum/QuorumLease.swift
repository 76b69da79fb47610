internal import WarrenRaft

/// How long a quorum queue has been unused. Consumers and `basic.get` count as use; a declaration does not (RabbitMQ,
/// "Quorum Queues": feature matrix). The count starts again when the node starts (RabbitMQ, "Time-To-Live": queue TTL).
///
/// Every member measures the time, so that a failover does not reset it. Only the leader deletes the queue, and it
/// first appends a probe entry to the log and waits until that is applied, because another leader may have accepted a
/// consumer meanwhile.
struct QuorumLease {
    private var lastUsed: Instant
    /// The queue's total number of `basic.get`s when it was last used. A higher total means that it has been used
    /// again.
    private var countedGets: UInt64
    /// The log index of the probe entry that has not been applied yet; nil if there is none.
    private var awaitedIndex: UInt64?
    /// If the deletion fails, it is tried again from this time on.
    private var retryAt = Instant(nanoseconds: 0)

    init(of machine: borrowing QuorumMachine, from now: Instant) {
        lastUsed = now
        countedGets = Self.getCount(of: machine)
    }

    /// How many `basic.get`s the queue has applied, including those that found it empty.
    private static func getCount(of machine: borrowing QuorumMachine) -> UInt64 {
        let totals = machine.totals
        return totals.got &+ totals.gotNoAck &+ totals.gotEmpty
    }

    /// Restarts the idle timer.
    mutating func renew(_ now: Instant) { lastUsed = now }

    /// Called after each applied log entry. Restarts the idle timer if the queue had or has consumers, or if the entry
    /// contained a `basic.get`.
    mutating func applied(to machine: borrowing QuorumMachine, hadConsumers: Bool, _ now: Instant) {
        let getCount = Self.getCount(of: machine)
        guard hadConsumers || machine.consumerCount > 0 || getCount != countedGets else { return }
        lastUsed = now
        countedGets = getCount
    }

    /// Whether the queue has been unused for `lifetime` milliseconds.
    func isOver(_ lifetime: UInt64, _ now: Instant) -> Bool { now.milliseconds(since: lastUsed) >= lifetime }

    /// When to append a probe entry to the log, to find out whether the queue is still unused.
    func deadline(_ lifetime: UInt64) -> Instant { max(lastUsed.advanced(milliseconds: lifetime), retryAt) }

    /// Whether a probe entry has been appended to the log but not applied yet.
    var isProbePending: Bool { awaitedIndex != nil }

    /// Records an attempt to append a probe entry, and postpones the next attempt. `index` is the log index that must
    /// be applied for the probe to count, or nil if no entry was appended.
    mutating func recordProbe(upTo index: UInt64?, at now: Instant) {
        if let index { awaitedIndex = index }
        retryAt = now.advanced(milliseconds: Limits.unusedRetryMilliseconds)
    }

    /// Whether the probe entry has been applied. Returns true only once for each probe.
    mutating func takeAppliedProbe(appliedIndex: UInt64) -> Bool {
        guard let index = awaitedIndex, index <= appliedIndex else { return false }
        awaitedIndex = nil
        return true
    }

    /// Stops waiting for the probe entry, because it may have been lost when the leader changed.
    mutating func leaderChanged() { awaitedIndex = nil }
}

extension QuorumMember {
    /// How many milliseconds the queue may stay unused; nil if it has consumers or no such limit.
    var lifetime: UInt64? {
        machine.consumerCount > 0 ? nil : node.quorum.queue(queue)?.queue.limits.expires
    }

    /// Whether the queue has been unused for too long. Only the leader can decide that.
    var isUnusedTooLong: Bool {
        guard let lifetime, replica.group.hasCaughtUpAsLeader else { return false }
        return lease.isOver(lifetime, node.now)
    }

    /// Puts a probe, an entry with only a `tick`, into the log when the queue has been unused for too long. Once the
    /// probe is applied, it is certain whether a consumer has subscribed meanwhile.
    ///
    /// No entry is added while an earlier probe is pending, or while the policies are not settled and `expires` may
    /// still change. The next attempt follows after a pause.
    func probeIfUnused() {
        guard let lifetime, lease.deadline(lifetime) <= node.now else { return }
        var probeIndex: UInt64?
        let arePoliciesSettled = node.areLimitsFinal
        if arePoliciesSettled, !lease.isProbePending {
            var probe = QuorumBatch.ofLeader()
            probe.tick()
            if propose(probe.finish()) { probeIndex = replica.group.lastPosition.index }
        }
        // This starts the pause, even if no probe was added.
        lease.recordProbe(upTo: probeIndex, at: node.now)
    }

    /// Asks for the deletion of the queue if it is still unused once the entry from `probeIfUnused` has been applied.
    func deleteIfUnused() {
        guard lease.takeAppliedProbe(appliedIndex: replica.group.appliedIndex), isUnusedTooLong,
            let host = node.quorum.queue(queue)?.queue.virtualHost
        else { return }
        node.submit(.reap(queueID: queue), from: .check, in: host)
    }
}
