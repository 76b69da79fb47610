internal import DequeModule

/// The answer to a declaration or deletion waits until all nodes have applied it (RabbitMQ 3.x:
/// `mnesia:sync_transaction`). This is needed because the client may then tell a client of another node about the
/// change.
extension MetadataGroup {
    /// An answer that waits for other nodes.
    struct PendingAnswer {
        let origin: Origin
        let answer: NodeAnswer
        /// The metadata index that the other nodes must have applied.
        let index: UInt64
        /// The time at which the answer is sent even if some nodes have not applied `index`, in nanoseconds.
        let deadline: UInt64
    }

    /// Answers a request once all nodes that serve clients have applied the metadata up to an index. Answers keep their
    /// order.
    func sendAnswer(to origin: Origin, _ answer: NodeAnswer, onceAppliedTo index: UInt64) {
        let deadline = node.now.nanoseconds + Limits.pendingAnswerMilliseconds * 1_000_000
        pendingAnswers.append(PendingAnswer(origin: origin, answer: answer, index: index, deadline: deadline))
        sendReadyAnswers()
    }

    /// Answers a request that has changed nothing. The answer only waits for earlier answers, to keep their order.
    func sendAnswer(to origin: Origin, _ answer: NodeAnswer) {
        sendAnswer(to: origin, answer, onceAppliedTo: pendingAnswers.last?.index ?? 0)
    }

    /// Records that another node serves clients and has applied the metadata up to `index`.
    func peerApplied(_ peer: UInt32, upTo index: UInt64) {
        appliedByPeers[peer] = index
        sendReadyAnswers()
    }

    /// Called when a peer has gone down. Answers no longer wait for it.
    func peerDown(_ peer: UInt32) {
        appliedByPeers[peer] = nil
        sendReadyAnswers()
    }

    /// Sends the answers that no longer wait for any node.
    func sendReadyAnswers() {
        // order-free: the loop only checks whether all nodes have applied the change.
        while let oldestAnswer = pendingAnswers.first, appliedByPeers.values.allSatisfy({ $0 >= oldestAnswer.index }) {
            pendingAnswers.removeFirst()
            node.answer(oldestAnswer.origin, oldestAnswer.answer)
        }
    }

    /// If the oldest pending answer has timed out, stops waiting for the nodes that have not applied its change. Such a
    /// node is waited for again once it reports its applied index again.
    func stopWaitingForSlowPeers() {
        guard let oldestAnswer = pendingAnswers.first, oldestAnswer.deadline <= node.now.nanoseconds else { return }
        // order-free: each node is kept or dropped independently.
        appliedByPeers = appliedByPeers.filter { $0.value >= oldestAnswer.index }
        sendReadyAnswers()
    }
}
