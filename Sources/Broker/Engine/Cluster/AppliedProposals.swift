/// The metadata proposals that have been applied. A node sends a proposal again if it is not applied in time, so the
/// log may hold it twice: only the first copy is applied (Raft thesis §6.3). This is replicated state and part of every
/// snapshot.
///
/// For each node, this holds the latest incarnation and the numbers of that incarnation's applied proposals. Numbers
/// below the lowest one that the node still waits for are dropped.
struct AppliedProposals: Hashable {
    /// The proposals of one node.
    struct Origin: Hashable {
        let node: UInt32
        var incarnation: UInt64
        /// The lowest proposal number that the node still waits for.
        var floor: UInt64
        /// The numbers of the applied proposals, ascending. None is below `floor`.
        var numbers: [UInt64]
    }

    /// Sorted by node.
    private(set) var origins: [Origin] = []

    init(_ origins: [Origin] = []) { self.origins = origins.sorted { $0.node < $1.node } }

    /// Records a committed proposal, and returns whether to apply it. Returns false if it was applied before, or if its
    /// node no longer waits for it because the node has restarted or given up.
    mutating func admit(_ proposal: MetadataProposal) -> Bool {
        guard let index = origins.firstIndex(where: { $0.node == proposal.node }) else {
            origins.append(
                Origin(
                    node: proposal.node, incarnation: proposal.incarnation, floor: proposal.floor,
                    numbers: [proposal.number]))
            origins.sort { $0.node < $1.node }
            return true
        }
        let isFromEarlierIncarnation = proposal.incarnation < origins[index].incarnation
        guard !isFromEarlierIncarnation else { return false }
        if proposal.incarnation > origins[index].incarnation {
            // The node has restarted, so its proposal numbers start over.
            origins[index] = Origin(node: proposal.node, incarnation: proposal.incarnation, floor: 0, numbers: [])
        }
        let isStillAwaited = proposal.number >= origins[index].floor
        guard isStillAwaited, !origins[index].numbers.contains(proposal.number) else { return false }
        record(proposal, at: index)
        return true
    }

    /// Adds a proposal's number to its origin, and drops the numbers that the node no longer waits for.
    private mutating func record(_ proposal: MetadataProposal, at index: Int) {
        // The floor is the lowest proposal number that the node still waits for. It never falls, and never rises above
        // the number that is being recorded.
        origins[index].floor = max(origins[index].floor, min(proposal.floor, proposal.number))
        let floor = origins[index].floor
        origins[index].numbers.removeAll { $0 < floor }
        let insertionIndex = origins[index].numbers.firstIndex { $0 > proposal.number } ?? origins[index].numbers.count
        origins[index].numbers.insert(proposal.number, at: insertionIndex)
    }

    /// Whether the `nodeStarted` proposal has been applied for the node and incarnation in `home`. Until then, the
    /// metadata does not say whether that node lost data when it restarted.
    func hasStarted(_ home: QueueHome) -> Bool {
        origins.contains { $0.node == home.node && $0.incarnation == home.incarnation }
    }

    /// Whether a proposal has been applied. Ask only about a proposal that its node still waits for, because the
    /// numbers of older proposals are forgotten.
    func contains(node: UInt32, incarnation: UInt64, number: UInt64) -> Bool {
        origins.contains { $0.node == node && $0.incarnation == incarnation && $0.numbers.contains(number) }
    }
}
