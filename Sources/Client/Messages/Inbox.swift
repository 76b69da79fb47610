internal import DequeModule
internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// Buffers the deliveries of one consumer, and acknowledges them only after they are dequeued. Together with the
/// consumer's prefetch count, this limits how much the broker sends.
///
/// An eager inbox instead keeps whole bodies, acknowledges each delivery at once, and skips what it has no room for. So
/// the broker need not drop anything for a slow reader, and the number of skipped messages is known exactly.
final class Inbox: Sendable {
    typealias CleanUp = @Sendable (ClientChannel) async throws -> Void

    private struct Contents {
        var waiting = Deque<(tag: UInt64, message: ReadMessage)>()
        /// The approximate memory that the `waiting` messages take, in bytes.
        var weight = 0
        var received = 0
        var skipped = 0
        var latestTag: UInt64 = 0
        /// The highest delivery tag that has been acknowledged, or would have been if the reading had not ended.
        var acknowledged: UInt64 = 0
        /// When the most recently scheduled acknowledgement will be sent.
        var dueAt = ContinuousClock.now
        var failure: EndpointError?
        var cleanUp: CleanUp?
        var closing: Task<Void, Never>?
    }

    /// The maximum rate at which messages are received, in bytes per second. Acknowledgements are delayed to enforce
    /// it, so that large bodies cannot saturate the network.
    private static let bytesPerSecond = 8 << 20
    /// The maximum size of the buffered messages, in bytes. The prefetch count alone is not a hard limit, because
    /// RabbitMQ 3.10 delivers a stream in whole chunks.
    private static let maxWeight = 128 << 20
    /// Caps the size of one message when sizes are added up, so that a wrong size in a header cannot overflow the sum.
    private static let maxPlausibleMessageSize = 1 << 30
    private static let cleanUpTime = Duration.seconds(2)

    let channel: ClientChannel
    private let connection: ClientConnection
    private let isEager: Bool
    private let contents = Mutex(Contents())

    init(_ connection: ClientConnection, isEager: Bool = false) async throws(ClientError) {
        self.connection = connection
        self.isEager = isEager
        channel = try await connection.openChannel()
    }

    /// How many messages have arrived.
    var received: Int { contents.withLock { $0.received } }

    /// How many of those an eager inbox had no room for.
    var skipped: Int { contents.withLock { $0.skipped } }

    private var keptBytes: Int { isEager ? .max : ReadMessage.keptBytes }

    /// Registers a clean-up that runs on a new channel before the connection closes, however the reading ends.
    func beforeClosing(_ cleanUp: @escaping CleanUp) { contents.withLock { $0.cleanUp = cleanUp } }

    /// Starts consuming a queue into this inbox. If the broker cancels the consumer or the channel ends, the reading
    /// fails. With `isStream`, every message must have a stream offset.
    func consume(
        _ queue: String, prefetch: UInt16, isStream: Bool, _ arguments: FieldTable = [:]
    ) async throws(ClientError) {
        channel.onLoop { [weak self, keptBytes, isEager] channel in
            channel.keptBodyBytes = keptBytes
            if isEager { channel.onBatchEnd = { [weak self] in self?.acknowledgeAll() } }
            channel.onDelivery = { [weak self] in self?.buffer($0, isStream: isStream) }
            channel.onCancel = { [weak self] _ in self?.fail("the queue \(queue) was deleted, or its node is down") }
            channel.onEnd = { [weak self] in self?.fail("\($0)") }
        }
        try await channel.call(BasicQos(prefetchCount: prefetch))
        try await channel.call(BasicConsume(queue: queue, arguments: arguments))
    }

    /// Adds a delivery to the waiting messages, unless the reading has ended. The reading fails if the buffer of an
    /// inbox that is not eager grows beyond ``maxWeight``, or if a message from a stream has no offset.
    private func buffer(_ delivery: ClientChannel.Delivery, isStream: Bool) {
        var message = ReadMessage(delivery.message, keptBytes: keptBytes)
        if isStream { message.offset = message.properties.headers?["x-stream-offset"]?.integer.map(Int.init) }
        if isStream, message.offset == nil { return fail("a message has no offset, so the queue is not a stream") }
        let weight = contents.withLock { contents in
            guard contents.failure == nil else { return 0 }
            contents.received += 1
            contents.latestTag = delivery.tag
            if isEager, contents.weight > Self.maxWeight {
                contents.skipped += 1
                return contents.weight
            }
            contents.waiting.append((delivery.tag, message))
            contents.weight += message.weight
            return contents.weight
        }
        let mebibyte = 1 << 20
        if weight > Self.maxWeight, !isEager {
            fail("the broker sent more than \(Self.maxWeight / mebibyte) MiB at once")
        }
    }

    /// Ends the reading and closes the connection. If this is called more than once, the first reason is kept.
    func fail(_ reason: String) { _ = end(with: .ended(reason)) }

    /// Removes and returns up to `count` buffered messages, as ``MessageSource/dequeue(atMost:)`` describes. They are
    /// acknowledged no sooner than `hold` after this call.
    func dequeue(atMost count: Int, acknowledgeAfter hold: Duration) throws(EndpointError) -> [ReadMessage] {
        try contents.withLock { contents throws(EndpointError) in
            // A caller that asks for no messages must also learn that the reading has ended.
            if contents.waiting.isEmpty || count == 0, let failure = contents.failure { throw failure }
            // A slice would share the storage, which `removeFirst` would then copy whole.
            let batch = Array(contents.waiting.prefix(max(0, count)))
            guard let lastTag = batch.last?.tag else { return [] }
            contents.waiting.removeFirst(batch.count)
            contents.weight -= batch.reduce(0) { $0 + $1.message.weight }
            if isEager { return batch.map(\.message) }
            let bytes = batch.reduce(0) { $0 + min($1.message.size, Self.maxPlausibleMessageSize) }
            scheduleAcknowledgement(upTo: lastTag, bytes: bytes, after: hold, in: &contents)
            return batch.map(\.message)
        }
    }

    /// Acknowledges messages once `hold` has passed, and later still if their `bytes` would exceed the data rate.
    private func scheduleAcknowledgement(
        upTo lastTag: UInt64, bytes: Int, after hold: Duration, in contents: inout Contents
    ) {
        let now = ContinuousClock.now
        // Work out when these bytes would have arrived at `bytesPerSecond`, following those of earlier calls.
        let earlierBytesTransferredAt = contents.dueAt - hold
        let transferTime: Duration = .seconds(1) * bytes / Self.bytesPerSecond
        let transferredAt = max(now, earlierBytesTransferredAt) + transferTime
        contents.dueAt = transferredAt + hold
        channel.onLoop(afterNanoseconds: UInt64((contents.dueAt - now) / .nanoseconds(1))) { [weak self] _ in
            self?.acknowledge(upTo: lastTag)
        }
    }

    private func acknowledgeAll() { acknowledge(upTo: contents.withLock { $0.latestTag }) }

    /// Acknowledges all deliveries up to `tag`, unless the reading has ended or they are already acknowledged.
    private func acknowledge(upTo tag: UInt64) {
        let needsAcknowledgement = contents.withLock { contents in
            defer { contents.acknowledged = max(contents.acknowledged, tag) }
            return contents.failure == nil && tag > contents.acknowledged
        }
        if needsAcknowledgement { channel.acknowledge(tag, multiple: true) }
    }

    func close() async { await end(with: .cancelled)?.value }

    /// Ends the reading for this reason, unless it has ended before. Returns the task that runs the clean-up, for at
    /// most ``cleanUpTime``, and then closes the connection.
    private func end(with failure: EndpointError) -> Task<Void, Never>? {
        contents.withLock { contents in
            guard contents.failure == nil else { return contents.closing }
            contents.failure = failure
            contents.closing = Task { [connection, cleanUp = contents.cleanUp] in
                let closeTimer = Task {
                    try? await Task.sleep(for: Self.cleanUpTime)
                    await connection.close()
                }
                // If this fails, the broker cleans up when the connection ends.
                try? await cleanUp?(connection.openChannel())
                // Cancelling ends the timer's sleep, so it closes the connection now.
                closeTimer.cancel()
                await closeTimer.value
            }
            return contents.closing
        }
    }
}

extension EndpointError {
    fileprivate static func ended(_ reason: String) -> EndpointError { .unreachable("AMQP", reason: .other(reason)) }
}
