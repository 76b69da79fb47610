/// The node that gets the commands for a quorum queue: the leader if it is known, otherwise one candidate after the
/// other.
struct QuorumTarget {
    private(set) var node: UInt32?
    /// Whether the node is known to lead. Until that is known, it is sent only the first batch.
    private(set) var isKnown = false
    /// Commands have been sent again since the node last answered.
    private var isAnswerDue = false
    /// The candidate to ask next while no leader is known.
    private var nextCandidate = 0

    /// Chooses a node.
    ///
    /// - Parameters:
    ///   - leader: The leader that the member here knows.
    ///   - candidates: Nodes that can be reached, first those that probably know the leader.
    mutating func choose(_ leader: UInt32?, or candidates: () -> [UInt32]) {
        isAnswerDue = false
        isKnown = leader != nil
        if let leader { return node = leader }
        let candidates = candidates()
        if !candidates.isEmpty { node = candidates[nextCandidate % candidates.count] }
        nextCandidate += 1
    }

    /// All waiting commands are about to be sent again: chooses another node if this one has not answered.
    mutating func askAgain(_ leader: UInt32?, or candidates: () -> [UInt32]) {
        if !isKnown || isAnswerDue { choose(leader, or: candidates) }
        isAnswerDue = true
    }

    /// Sets the leader; nil if none is known.
    mutating func leads(_ leader: UInt32?) {
        node = leader
        isKnown = leader != nil
        isAnswerDue = false
    }

    /// A node has answered as only a leader does; returns whether it was not known to lead.
    mutating func hasAnswered(_ leader: UInt32) -> Bool {
        isAnswerDue = false
        guard !isKnown else { return false }
        node = leader
        isKnown = true
        return true
    }
}
