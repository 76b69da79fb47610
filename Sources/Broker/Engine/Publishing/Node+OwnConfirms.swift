internal import WarrenJournal

/// Confirms for messages that the node itself publishes.
extension Node {
    /// Must be called right after `publish`. Calls `completed` when a client would get its confirm for the same
    /// message: with nil for `basic.ack`, else with the reason for `basic.nack`.
    func awaitConfirm(
        from queues: [Queue], _ outcome: PublishOutcome, completed: @escaping (ProtocolException?) -> Void
    ) {
        var failure: ProtocolException? = outcome == .refused ? .queueIsFull : nil
        // Starts at 1 so that it cannot reach 0 before all requests have been made. Some are answered immediately.
        var pendingAnswerCount = 1
        func answered(_ answer: NodeAnswer) {
            if case .failed(let exception) = answer { failure = exception }
            pendingAnswerCount -= 1
            if pendingAnswerCount == 0 { completed(failure) }
        }
        func newRequest() -> UInt64 {
            pendingAnswerCount += 1
            return awaitAnswer(answered)
        }
        if outcome == .mustBeDurable { store.whenDurable(.answer(.control(newRequest()), .done)) }
        if outcome != .refused { for leader in mirrorsAwaited(queues) { leader.wait(.control(newRequest())) } }
        // Wait for the receivers even after a refusal, because only the answer closes the channel that a relay has
        // opened for the message.
        for receiver in queues.receivers {
            switch receiver {
            case .quorum(let quorum): quorum.answerWhenPublished(newRequest())
            case .home(let relayed, _): relayed.answerWhenPublished(newRequest())
            }
        }
        // All requests have been made, so remove the initial count of 1.
        answered(.done)
    }
}
