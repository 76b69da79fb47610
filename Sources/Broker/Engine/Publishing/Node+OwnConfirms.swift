internal import WarrenJournal

/// Confirms for messages that the node itself publishes.
extension Node {
    /// Waits for the confirm of a message that the node has just published to `queues`: for the disk, the mirrors,
    /// other nodes and quorum queues. Must be called right after `publish`, with the `outcome` that it returned.
    ///
    /// - Parameter completed: Called when a client would get its confirm: with nil for an ack, or with the reason for a
    ///   nack.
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
        /// Registers one more awaited answer, and returns the request number under which it will arrive.
        func newRequest() -> UInt64 {
            pendingAnswerCount += 1
            return awaitAnswer(answered)
        }
        if outcome == .mustBeDurable { store.whenDurable(.answer(.control(newRequest()), .done)) }
        if outcome != .refused {
            for leader in mirrorsAwaited(queues) { leader.wait(.control(newRequest())) }
        }
        // Wait for other nodes and quorum queues even if a local queue has refused the message. A relay opens a channel
        // for the message, and closes it only when the answer arrives.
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
