internal import DequeModule

/// Answers to clients wait until all nodes know what was declared or deleted (RabbitMQ 3.x: `mnesia:sync_transaction`):
/// a client may tell another one, which then uses another node.
extension MetadataGroup {
    /// An answer that waits for other nodes.
    struct Untold {
        let origin: Origin
        let answer: Answer
        /// The index that they must have applied.
        let index: UInt64
        /// When the answer is given without them, in nanoseconds.
        let limit: UInt64
    }

    /// Answers a request once all nodes that serve clients have applied the metadata up to an index. Answers keep their
    /// order.
    func tell(_ origin: Origin, _ answer: Answer, onceAppliedTo index: UInt64) {
        let limit = node.now.nanoseconds + Limits.untoldMilliseconds * 1_000_000
        untold.append(Untold(origin: origin, answer: answer, index: index, limit: limit))
        tellWhatIsKnown()
    }

    /// Answers a request that has changed nothing, after the answers before it.
    func tell(_ origin: Origin, _ answer: Answer) {
        tell(origin, answer, onceAppliedTo: untold.last?.index ?? 0)
    }

    /// Another node serves clients and has applied the metadata up to this index.
    func peerApplied(_ peer: UInt32, upTo index: UInt64) {
        appliedByPeers[peer] = index
        tellWhatIsKnown()
    }

    func peerDown(_ peer: UInt32) {
        appliedByPeers[peer] = nil
        tellWhatIsKnown()
    }

    /// Gives the answers that wait for no node any more.
    func tellWhatIsKnown() {
        // order-free: whether all have applied it
        while let next = untold.first, appliedByPeers.values.allSatisfy({ $0 >= next.index }) {
            untold.removeFirst()
            node.answer(next.origin, next.answer)
        }
    }

    /// If a node that is up does not apply a change in time, no answer waits for it until it applies the next one.
    func stopWaiting() {
        guard let next = untold.first, next.limit <= node.now.nanoseconds else { return }
        appliedByPeers = appliedByPeers.filter { $0.value >= next.index }  // order-free: each by itself
        tellWhatIsKnown()
    }
}
