internal import NIOCore
internal import WarrenAMQPClient
internal import WarrenMessagesModel

/// A list of messages that were read earlier. If they are still held, they are acknowledged through their ``Holder``.
final class ListedSource: MoveSource {
    private let messages: [ReadMessage]
    private let holder: Holder?
    private let state: NIOLoopBoundBox<State>

    /// Within the run, a message's tag is its position in the list, counted from 1.
    private struct State {
        var supplied = 0
        /// The tag of the last `multiple` acknowledgement.
        var acknowledged = 0
        /// The broker's delivery tags of the messages that have left their queue.
        var gone: Set<UInt64> = []
        /// How many of those may still be in the queue. Until the end, that is all of them.
        var unproven: Int?
        var isUnproven = false
    }

    init(_ messages: [ReadMessage], heldBy holder: Holder?, on loop: any EventLoop) {
        state = .makeBoxSendingValue(State(), eventLoop: loop)
        self.messages = messages
        self.holder = holder
    }

    var isExhausted: Bool { state.value.supplied == messages.count }

    func begin(for run: MoveRun) async throws(ClientError) {
        try await holder?.queue.unacked.awaitProof()
        if let reason = await holder?.objection() { await run.onLoop { run.end(because: reason) } }
    }

    func supply(_ run: MoveRun) {
        // If the hold has failed, the broker has requeued the messages, so publishing any more would duplicate them.
        if !isExhausted, let reason = holder?.obstacle() { return run.end(because: reason) }
        while run.acceptsMoreMessages, !isExhausted {
            let message = messages[state.value.supplied]
            state.value.supplied += 1
            KeptDelivery(
                tag: UInt64(state.value.supplied), exchange: message.exchange, routingKey: message.key,
                header: message.header, body: message.body
            ).withDelivery(run.receive)
        }
    }

    /// Translates the run's tags, which are positions in the list, to the broker's delivery tags, and acknowledges each
    /// of those once.
    func acknowledge(_ tag: UInt64, multiple: Bool) {
        // Tags count from 1, so the last acknowledged tag is also the index of the message after it.
        let indexOfTag = Int(tag) - 1
        let firstIndex = multiple ? state.value.acknowledged : indexOfTag
        if multiple { state.value.acknowledged = Int(tag) }
        guard let queue = holder?.queue else { return }
        let brokerTags = messages[firstIndex..<Int(tag)].compactMap(\.tag)
        let newlyGoneTags = brokerTags.filter { state.value.gone.insert($0).inserted }
        queue.channel.onLoop { _ in for tag in newlyGoneTags { queue.acknowledge(tag, multiple: false) } }
    }

    func end(heldSince: ContinuousClock.Instant, for run: MoveRun) async throws(ClientError) {
        guard let queue = holder?.queue else { return }
        // The acknowledgements are sent on the holder's loop.
        await withCheckedContinuation { continuation in queue.channel.onLoop { _ in continuation.resume() } }
        let isProven = try await queue.unacked.awaitProof()
        await run.onLoop { [self] in
            state.value.unproven = isProven ? 0 : queue.unacked.unprovenAcks
            state.value.isUnproven = !isProven
        }
    }

    func finish(_ tally: inout MoveTally) {
        tally.gone = state.value.gone
        tally.unsure += state.value.unproven ?? state.value.gone.count
        tally.returning.isUnproven = state.value.isUnproven
    }
}
