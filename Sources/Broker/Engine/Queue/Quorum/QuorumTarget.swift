/// The node that gets the commands for a quorum queue: the leader if it is known, otherwise one candidate after the
/// other.
struct QuorumTarget {
    private(set) var node: UInt32?
    /// Whether `node` is known to be the leader. Until then, it is sent only the first batch of commands.
    private(set) var isKnown = false
    /// Whether commands have been resent since the node last answered. If so, the next retry chooses a node afresh.
    private var isAnswerDue = false
    /// The candidate to ask next while no leader is known.
    private var nextCandidate = 0

    /// Targets the leader if it is known, and otherwise the next candidate in turn.
    ///
    /// - Parameters:
    ///   - leader: The quorum queue's leader according to this node's Raft member; nil if none is known.
    ///   - candidates: The reachable nodes, starting with those that probably know the leader.
    mutating func choose(_ leader: UInt32?, or candidates: () -> [UInt32]) {
        isAnswerDue = false
        isKnown = leader != nil
        if let leader {
            node = leader
            return
        }
        let candidates = candidates()
        if !candidates.isEmpty { node = candidates[nextCandidate % candidates.count] }
        nextCandidate += 1
    }

    /// Call this before resending the waiting commands. Chooses a node afresh if the current one is not known to lead
    /// or did not answer the previous retry.
    mutating func askAgain(_ leader: UInt32?, or candidates: () -> [UInt32]) {
        if !isKnown || isAnswerDue { choose(leader, or: candidates) }
        isAnswerDue = true
    }

    /// Targets `leader`, or no node if it is nil, and stops waiting for an answer from the previous target.
    mutating func setLeader(_ leader: UInt32?) {
        node = leader
        isKnown = leader != nil
        isAnswerDue = false
    }

    /// Records a reply that only a leader sends. Returns true if no leader was known until now.
    mutating func recordReply(from leader: UInt32) -> Bool {
        isAnswerDue = false
        guard !isKnown else { return false }
        node = leader
        isKnown = true
        return true
    }
}
