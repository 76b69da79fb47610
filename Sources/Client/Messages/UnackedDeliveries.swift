internal import NIOCore
internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel
internal import WarrenTopology

/// Acknowledges and requeues the deliveries of one channel, and obtains the proof that their queue has done so.
///
/// While a quorum queue is slow to commit, a channel of RabbitMQ holds acks and requeues back, and discards them if it is
/// closed (`docs/findings/close-discards-nacks.sh`). No method is answered only after them, so there are two proofs:
///
/// - **While messages are held:** a consumer that still holds some subscribes again with a prefetch count of 1, which
///   delivers nothing, and is cancelled. Both are committed after everything that the channel has passed on.
/// - **At the end:** the queue counts a cancelled consumer for as long as it holds messages, so the count of consumers
///   falls to that of the other clients.
final class UnackedDeliveries: Sendable {
    private struct State {
        var tags = DeliveryTags()
        /// The consumers of other channels, as of the last time when nothing was unproven.
        var otherConsumers: Int
        var unprovenAcks = 0
        var hasUnprovenRequeues = false

        var isAllProven: Bool { unprovenAcks == 0 && !hasUnprovenRequeues }
    }

    /// A quorum queue keeps the order of a requeue only if that is small, and for one consumer.
    private static let batchSize = 16
    /// The batches that are sent before the next proof. A channel that holds batches back merges them.
    private static let batchesAtOnce = 8
    private static let pollIntervals: ClosedRange<Duration> = .milliseconds(1)...(.milliseconds(100))

    private let queue: String
    private let channel: ClientChannel
    private let needsProof: Bool
    private let hasSingleActiveConsumer: Bool
    private let state: Mutex<State>

    /// `start` has the queue's counts from before the first delivery.
    init(from queue: QueueBehaviour, on channel: ClientChannel, start: QueueLength) {
        self.queue = queue.queue.name
        self.channel = channel
        needsProof = queue.holdsBackSettlements
        hasSingleActiveConsumer = queue.hasSingleActiveConsumer
        state = Mutex(State(otherConsumers: start.consumers))
    }

    var count: Int { state.withLock { $0.tags.count } }
    /// The acknowledged messages that the queue is not known to have removed.
    var unprovenAcks: Int { state.withLock { $0.unprovenAcks } }

    func contains(_ tag: UInt64) -> Bool { state.withLock { $0.tags.contains(tag) } }
    func record(_ tag: UInt64) { state.withLock { $0.tags.addDelivery(tag) } }

    /// Starts a consumer. The one before it must have been cancelled.
    func consume(as tag: String, prefetch: Int) async throws(ClientError) {
        state.withLock { $0.tags.addConsumer(tag) }
        channel.onLoop { $0.ask(BasicQos(prefetchCount: UInt16(clamping: prefetch))) { _ in } }
        try await channel.call(BasicConsume(queue: queue, consumerTag: tag))
    }

    /// The queue commits the cancellation after the acks before it.
    func cancel(_ tag: String) async throws(ClientError) {
        // The count comes first, because its reply could overtake that of the cancellation.
        if needsProof {
            channel.onLoop { [self] channel in
                channel.ask(QueueDeclare(queue: queue, passive: true)) { [self] reply in
                    guard case .success(.queueDeclareOK(let counts)) = reply, counts.consumerCount > 0 else { return }
                    state.withLock {
                        $0.otherConsumers = max(
                            0, Int(counts.consumerCount) - Set($0.tags.holdingConsumers + [tag]).count)
                    }
                }
            }
        }
        try await channel.call(BasicCancel(consumerTag: tag))
        state.withLock { $0.unprovenAcks = 0 }
    }

    /// Does nothing if the delivery is settled already.
    func acknowledge(_ tag: UInt64, multiple: Bool) {
        let count = state.withLock { state in
            let count = state.tags.settle(tag, multiple: multiple)
            if needsProof { state.unprovenAcks += count }
            return count
        }
        guard count > 0 else { return }
        if channel.eventLoop.inEventLoop { return channel.acknowledge(tag, multiple: multiple) }
        channel.onLoop { $0.acknowledge(tag, multiple: multiple) }
    }

    /// Waits until the queue has everything that was settled so far, and returns whether it did in time. Call it before
    /// settling too if time has passed, because other consumers come and go. No consumer may be running.
    @discardableResult
    func awaitProof() async throws(ClientError) -> Bool {
        try await uncancelled { [self] () throws(ClientError) in
            // For any other queue, the reply shows that the broker has read what was sent.
            guard needsProof else {
                _ = try await channel.count(queue)
                return true
            }
            guard count > 0 else {
                return try await patiently { [self] () throws(ClientError) in try await awaitRelease() } != nil
            }
            return try await patiently { [self] () throws(ClientError) in try await awaitCommits() } != nil
        }
    }

    /// Requeues all deliveries in their order, and waits for the proof. Once `isUrgent` is true, or the queue has been
    /// silent for too long, the rest goes back at once. `noteProgress` is called after each step.
    func requeueAll(isUrgent: @Sendable () -> Bool, noteProgress: @Sendable () -> Void) async throws(ClientError)
        -> ReturnOutcome
    {
        var outcome = ReturnOutcome()
        var goal: Int?
        while needsProof, count > 0 {
            let (lastTags, isAll) = state.withLock { $0.tags.batches(of: Self.batchSize, limit: Self.batchesAtOnce) }
            if isAll {
                let before = try await patiently { [self] () throws(ClientError) in try await awaitCommits() }
                goal = before.map { $0.ready + count }
                requeue(upTo: lastTags)
            } else {
                guard !isUrgent(), let consumer = resubscriber else { break }
                requeue(upTo: lastTags)
                if try await patiently({ [self] () throws(ClientError) in try await commit(by: consumer) }) == nil {
                    break
                }
                noteProgress()
            }
        }
        if count > 0 {
            outcome.wereRequeuedAtOnce = needsProof
            requeue(upTo: [nil])
        }
        guard needsProof else {
            _ = try await channel.count(queue)
            return outcome
        }
        let proof: Void? = try await patiently { [self, goal] () throws(ClientError) in
            try await awaitRelease(orReady: goal)
        }
        outcome.isUnproven = proof == nil
        return outcome
    }

    /// Sends one requeue for each tag, which covers the deliveries before it too. Nil stands for all deliveries.
    private func requeue(upTo lastTags: [UInt64?]) {
        state.withLock { state in
            for tag in lastTags { state.tags.settle(tag ?? .max - 1, multiple: true) }
            state.hasUnprovenRequeues = true
        }
        channel.onLoop { channel in
            for tag in lastTags where channel.failure == nil { channel.requeueAll(upTo: tag ?? 0) }
        }
    }

    // MARK: Proofs

    /// The consumer that can subscribe again without getting a message. Behind another single active consumer, it would
    /// wait for its turn instead.
    private var resubscriber: String? {
        state.withLock { hasSingleActiveConsumer && $0.otherConsumers > 0 ? nil : $0.tags.holdingConsumers.last }
    }

    /// Returns once the queue has committed what the channel has passed on to it.
    private func commit(by consumer: String) async throws(ClientError) {
        channel.onLoop { [queue] channel in
            channel.ask(BasicQos(prefetchCount: 1)) { _ in }
            // RabbitMQ would not send the reply once the consumer is cancelled.
            channel.consumeWithoutReply(queue, as: consumer)
        }
        try await channel.call(BasicCancel(consumerTag: consumer))
    }

    /// The proof while messages are held. Without a ``resubscriber``, it is left to the end.
    private func awaitCommits() async throws(ClientError) -> QueueLength {
        if !state.withLock({ $0.isAllProven }) {
            guard let consumer = resubscriber else { return try await channel.count(queue) }
            // After the first commit, the channel passes on what it has held back.
            try await commit(by: consumer)
            try await commit(by: consumer)
        }
        let length = try await channel.count(queue)
        recordProof(length)
        return length
    }

    /// The proof at the end. A consumer that arrives at that moment hides it, so the ready messages of a last requeue
    /// count too.
    private func awaitRelease(orReady goal: Int? = nil) async throws(ClientError) {
        var interval = Self.pollIntervals.lowerBound
        while !state.withLock({ $0.isAllProven }) {
            let length = try await channel.count(queue)
            let isReleased = length.consumers <= state.withLock { $0.otherConsumers }
            if isReleased || length.ready >= goal ?? .max { return recordProof(length) }
            do { try await Task.sleep(for: interval) } catch { throw .silentQueue(queue) }
            interval = min(interval * 2, Self.pollIntervals.upperBound)
        }
    }

    private func recordProof(_ length: QueueLength) {
        state.withLock { state in
            state.otherConsumers = max(0, length.consumers - state.tags.holdingConsumers.count)
            state.unprovenAcks = 0
            state.hasUnprovenRequeues = false
        }
    }

    /// The result of some work; nil if the queue is silent for too long.
    private func patiently<Value: Sendable>(_ work: @escaping @Sendable () async throws(ClientError) -> Value)
        async throws(ClientError) -> Value?
    {
        let task = Task { () -> Result<Value, ClientError> in
            do throws(ClientError) { return .success(try await work()) } catch { return .failure(error) }
        }
        switch await task.value(within: ClientChannel.queuePatience) {
        case nil, .failure(.silentQueue): return nil
        case let result?: return try result.get()
        }
    }
}
