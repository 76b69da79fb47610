internal import NIOCore
internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel
internal import WarrenTopology

/// Takes messages from a queue in batches, called rounds, and leaves them unacknowledged. Between two rounds, no
/// message is on its way.
///
/// Each round has a consumer of its own, which is cancelled only once its prefetch count is used up. That matters because
/// RabbitMQ requeues what a quorum queue had already sent to a cancelled consumer, which can drop a message unseen. So
/// the caller must not acknowledge a delivery of the running round, which would let the broker send another.
final class RoundReader: Sendable {
    /// Why a round has ended.
    enum End {
        case complete
        case queueIsEmpty
        /// The queue has messages, but delivers none. The reason is a clause for the user.
        case stalled(String)
    }

    private struct Counts {
        var received = 0
        /// What `received` will be at the end of the running round.
        var goal = 0
        var largestSize = 1
        var gets: GetWindow
        /// Completed when the goal is reached.
        var waiter: EventLoopPromise<Void>?
    }

    /// The first round is small, because neither the sizes of the messages nor their delivery counts are known yet.
    private static let firstRound = 8
    /// A round asks for at most this many times the number of messages received so far.
    private static let roundGrowth = 3
    /// After this time without a delivery, the broker is asked whether the queue still has messages.
    private static let emptyCheckDelay: TimeAmount = .milliseconds(500)
    /// How long to wait for a delivery if the queue has other consumers. The wait is short because one of them may be
    /// the single active consumer.
    private static let sharedQueuePatience: Duration = .seconds(5)

    private let source: SourceQueue
    private let usesGet: Bool
    private let consumerTagPrefix: String
    /// Whether a round goes on to its end even if the task is cancelled, because a requeue could drop a message.
    private let finishesRounds: Bool
    private let counts: Mutex<Counts>
    private var queue: String { source.name }
    private var channel: ClientChannel { source.channel }

    init(_ source: SourceQueue, consumerTagPrefix: String) {
        let plan = source.plan
        self.source = source
        self.consumerTagPrefix = consumerTagPrefix
        // The broker would delete an auto-delete queue when a consumer leaves.
        usesGet = plan.source?.isAutoDelete != false
        finishesRounds = plan.limitsUnsavedMessages || plan.mustSampleMessages
        counts = Mutex(Counts(gets: GetWindow(isEnforced: plan.source?.limitsPendingGets == true)))
    }

    var received: Int { counts.withLock { $0.received } }

    /// The messages that were requested and have not arrived. After a broken link, the broker has requeued them.
    var outstanding: Int { counts.withLock { max(0, $0.goal - $0.received) } }

    /// Call this for each delivery on the channel.
    func recordDelivery(bytes: Int) {
        let waiter = counts.withLock { counts in
            counts.received += 1
            counts.largestSize = max(counts.largestSize, bytes)
            counts.gets.record(bytes: bytes)
            return counts.received >= counts.goal ? counts.waiter.take() : nil
        }
        waiter?.succeed()
    }

    /// The most messages for the next round, if their bodies are as large as the largest so far and may have this many
    /// bytes in all. The number is rounded up.
    func roundLimit(forBytes bytes: Int) -> Int {
        counts.withLock { counts in
            // If the first message is at the delivery limit, no other is on its way while that is being lifted.
            if counts.received == 0, source.plan.expectsMessagesAtLimit { return 1 }
            let fittingCount = (bytes + counts.largestSize - 1) / counts.largestSize
            let limit = min(fittingCount, max(Self.firstRound, Self.roundGrowth * counts.received))
            return source.safety.isRequeueRisky ? min(limit, MoveOrder.maxUnsaved) : limit
        }
    }

    /// Reads up to `count` messages, which must be more than 0.
    func read(_ count: Int) async throws(ClientError) -> End {
        let goal = counts.withLock { counts in
            counts.goal = counts.received + count
            return counts.goal
        }
        let end: End
        if usesGet {
            try await get(count)
            // The last message arrives after its `basic.get-ok`, so make one more round trip to wait for it.
            _ = try await channel.count(queue)
            end = received >= goal ? .complete : .queueIsEmpty
        } else {
            let tag = consumerTagPrefix + "\(goal)"
            try await source.unacked.consume(as: tag, prefetch: count)
            end = try await waitForDeliveries(upTo: goal)
            // The broker requeues a delivery that the cancellation overtakes.
            if received < goal { await source.waitForLift() }
            try await source.unacked.cancel(tag)
        }
        counts.withLock { $0.goal = $0.received }
        return end
    }

    /// Sends up to `count` requests, until one finds the queue empty.
    private func get(_ count: Int) async throws(ClientError) {
        var remaining = count
        while remaining > 0 {
            let size = min(remaining, counts.withLock { $0.gets.size })
            channel.onLoop { [queue] channel in
                for _ in 1..<size { channel.ask(BasicGet(queue: queue)) { _ in } }
            }
            guard case .basicGetOK = try await channel.call(BasicGet(queue: queue)) else { return }
            remaining -= size
        }
    }

    private func waitForDeliveries(upTo goal: Int) async throws(ClientError) -> End {
        var lastDelivery = (count: received, at: ContinuousClock.now)
        var wasEmpty = false
        while finishesRounds || !Task.isCancelled {
            await waitForGoal()
            if received >= goal { break }
            // The answer follows everything that is on the wire, however slow the link is.
            let (ready, consumers) = try await channel.count(queue)
            if received > lastDelivery.count {
                lastDelivery = (received, .now)
                wasEmpty = false
                continue
            }
            // Within the broker, the answer may overtake deliveries, so the queue must be empty twice.
            if ready == 0, wasEmpty { return .queueIsEmpty }
            wasEmpty = ready == 0

            let hasOtherConsumers = consumers > 1
            let patience = hasOtherConsumers ? Self.sharedQueuePatience : Duration(QueueSource.maxQuiet)
            if ready > 0, .now - lastDelivery.at > patience {
                return .stalled(QueueSource.stall(ready: ready, hasOtherConsumers: hasOtherConsumers))
            }
        }
        return .complete
    }

    /// Returns when the round is complete, or after ``emptyCheckDelay``. Cancelling the task does not shorten the wait.
    private func waitForGoal() async {
        let waiter: EventLoopPromise<Void>? = counts.withLock { counts in
            counts.waiter = counts.received < counts.goal ? channel.eventLoop.makePromise() : nil
            return counts.waiter
        }
        guard let waiter else { return }
        let timer = channel.eventLoop.scheduleTask(in: Self.emptyCheckDelay) { waiter.succeed() }
        await withCheckedContinuation { continuation in waiter.futureResult.whenComplete { _ in continuation.resume() }
        }
        timer.cancel()
    }
}
