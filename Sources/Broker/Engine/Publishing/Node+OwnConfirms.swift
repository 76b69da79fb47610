internal import WarrenJournal

/// Confirms for messages that the node itself publishes.
extension Node {
    /// Call it right after `publish`. Calls `completed` when a client would get its confirm for the same message: with
    /// nil for `basic.ack`, else with the reason for `basic.nack`.
    func awaitConfirm(
        from queues: [Queue], _ outcome: PublishOutcome, completed: @escaping (ProtocolException?) -> Void
    ) {
        var failure: ProtocolException? = outcome == .refused ? .queueIsFull : nil
        // One more than the answers that are awaited, until all have been asked for: some come at once.
        var waiting = 1
        func answered(_ answer: Answer) {
            if case .failed(let exception) = answer { failure = exception }
            waiting -= 1
            if waiting == 0 { completed(failure) }
        }
        func request() -> UInt64 {
            waiting += 1
            return awaitAnswer(answered)
        }
        if outcome == .mustBeDurable { store.whenDurable(.answer(.control(request()), .done)) }
        if outcome != .refused { for leader in mirrorsAwaited(queues) { leader.wait(.control(request())) } }
        // Also after a refusal: only its answer closes the channel that a relay has opened for the message.
        for receiver in queues.receivers {
            switch receiver {
            case .quorum(let quorum): quorum.answerWhenPublished(request())
            case .home(let relayed, _): relayed.answerWhenPublished(request())
            }
        }
        answered(.done)
    }
}
