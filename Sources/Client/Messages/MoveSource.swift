internal import WarrenAMQPClient
internal import WarrenMessagesModel

/// Where a ``MoveRun`` takes its messages from. All members except the `async` ones must be used on the run's event
/// loop.
protocol MoveSource: AnyObject, Sendable {
    /// How many messages may be acknowledged while the source still delivers; nil for no limit. The limit exists
    /// because each acknowledgement lets the broker deliver another message.
    var allowance: Int? { get }
    /// Whether the source has no more messages.
    var isExhausted: Bool { get }
    /// How many messages a queue had ready when the move began; nil for any other source.
    var readyAtStart: Int? { get }

    /// Whether messages were requested that will arrive without another request.
    var isDelivering: Bool { get }
    /// The bytes of all bodies that have arrived from a queue, even in part.
    var receivedBytes: Int { get }

    func begin(for run: MoveRun) async throws(ClientError)
    /// Passes messages to ``MoveRun/receive(_:)`` while the run takes more.
    func supply(_ run: MoveRun)
    /// Pauses or resumes a source that delivers messages without being asked.
    func setReading(_ isReading: Bool)
    /// Called a few times a second.
    func tick(_ run: MoveRun)
    /// Stops the deliveries, and returns once no more can arrive.
    func stop(for run: MoveRun) async throws(ClientError)
    /// Called when the target has confirmed a message; with `multiple`, also all earlier ones.
    func acknowledge(_ tag: UInt64, multiple: Bool)
    /// Called for a message that is not moved, and that a retry would not move either.
    func skip(_ tag: UInt64)
    /// Puts back the messages that were not moved, and returns once the broker has processed all acknowledgements.
    /// `heldSince` is when the oldest of those messages arrived.
    func end(heldSince: ContinuousClock.Instant, for run: MoveRun) async throws(ClientError)
    /// Drops any references to the run, and adds to the tally what only the source knows.
    func finish(_ tally: inout MoveTally)
}

extension MoveSource {
    var allowance: Int? { nil }
    var readyAtStart: Int? { nil }
    var isDelivering: Bool { false }
    var receivedBytes: Int { 0 }
    func begin(for run: MoveRun) async throws(ClientError) {}
    func setReading(_ isReading: Bool) {}
    func tick(_ run: MoveRun) {}
    func stop(for run: MoveRun) async throws(ClientError) {}
    func skip(_ tag: UInt64) {}
    func end(heldSince: ContinuousClock.Instant, for run: MoveRun) async throws(ClientError) {}
}
