/// Reapplies the policies to all queues of a node after a change, a limited number of queues per tick. It also tracks
/// which imports of definitions are under way.
///
/// A queue's policy follows from the metadata alone, so that all nodes agree on it. It is looked up when policies or
/// queues change, never for a message.
final class PolicyRollout {
    /// Whether some queues may still have an earlier policy.
    private(set) var isRunning = false
    /// The queues still to visit; nil if the next step begins with the first queue.
    private var remainingQueues: ArraySlice<Queue?>?
    /// Control plane requests that have succeeded, but are answered only when every queue has its new policy.
    private var unansweredRequests: [UInt64] = []
    /// The imports of definitions that are under way. Each has a deadline, because an import never ends if the node
    /// that runs it stays down.
    private var imports: [(id: ImportID, deadline: Instant)] = []

    /// Starts again from the first queue, after policies have changed.
    func restart(in node: Node) {
        // A policy may name another alternate exchange, which makes cached routes stale.
        node.topology.invalidateRoutes()
        remainingQueues = nil
        guard !isRunning else { return }
        isRunning = true
        node.scheduleTask(.control { [self] in proceed(in: $0) })
    }

    /// Updates all remaining queues at once. Use it only on a node that is not serving yet, and so has no clients to
    /// delay.
    func finish(in node: Node) {
        #if PLANTED_FAULTS
            if node.plantedFault == .actOnEarlierPolicies { return }
        #endif
        while !proceed(in: node) {}
    }

    /// Postpones the answer to a control plane request until every queue has its new policy.
    func answerWhenFinished(_ request: UInt64) { unansweredRequests.append(request) }

    /// Applies the policies to the next batch of queues, and returns whether all queues are done.
    private func proceed(in node: Node) -> Bool {
        guard isRunning else { return true }
        var queues = remainingQueues ?? node.topology.queues.slots[...]
        var budget = node.sliceLimit(Limits.policyStepsPerSlice)
        while budget > 0, let slot = queues.popFirst() {
            guard let queue = slot, !queue.isDeleted else { continue }
            budget -= Limits.policyStepsPerQueue
            let wasCurrent = queue.policyChoice.isCurrent(in: queue.virtualHost.policies)
            queue.applyPolicy()
            // Pattern matching is charged only if it really ran, that is, if the queue's cached policy was stale.
            if !wasCurrent { budget -= queue.policyChoice.steps }
        }
        guard queues.isEmpty else {
            remainingQueues = queues
            return false
        }
        let finishedRequests = unansweredRequests
        isRunning = false
        remainingQueues = nil
        unansweredRequests = []
        for request in finishedRequests { node.answerControl(request, .done) }
        return true
    }

    // MARK: Imports

    /// Records that an import is running or is over. Each announcement of a running import renews its deadline. Imports
    /// whose deadlines have passed are forgotten.
    func importing(_ id: ImportID, isOver: Bool, now: Instant) {
        imports.removeAll { $0.id == id || $0.deadline <= now }
        if !isOver { imports.append((id, now.advanced(milliseconds: Limits.importMilliseconds))) }
    }

    /// Forgets the imports of a node that has restarted or rejoined the majority, because they have failed.
    func endImports(of node: UInt32) { imports.removeAll { $0.id.node == node } }

    func isImporting(at now: Instant) -> Bool { imports.contains { now < $0.deadline } }
}

extension Node {
    /// Whether the queues' limits and dead-letter targets are up to date. They may not be while a policy is being
    /// rolled out, during an import, or while this node may have missed changes. While this is false, no message
    /// expires, overflows or is dead-lettered, and no unused queue is deleted. Only a commit cannot wait, so it rejects
    /// messages under the current policy.
    var areLimitsFinal: Bool {
        #if PLANTED_FAULTS
            if plantedFault == .actOnEarlierPolicies { return true }
        #endif
        return !policyRollout.isRunning && isServing && !policyRollout.isImporting(at: now)
    }
}
