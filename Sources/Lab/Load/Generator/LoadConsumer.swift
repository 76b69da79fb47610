internal import Dispatch
internal import NIOCore
internal import Synchronization
internal import WarrenAMQPClient

/// One consuming connection of a load round. It can be used from any thread.
final class LoadConsumer: Sendable {
    private let channel: ClientChannel
    private let totals: ConsumerTotals
    private let session: NIOLoopBoundBox<ConsumerSession>

    /// Creates a consumer. `eventLoop` must be the event loop of the channel's connection.
    init(plan: LoadPlan, channel: ClientChannel, on eventLoop: any EventLoop) {
        self.channel = channel
        totals = ConsumerTotals()
        session = .makeBoxSendingValue(
            ConsumerSession(plan: plan, channel: channel, eventLoop: eventLoop, totals: totals), eventLoop: eventLoop)
    }

    var consumed: UInt64 { totals.consumed.load(ordering: .relaxed) }
    /// The time of the latest delivery, in nanoseconds of uptime.
    var lastEvent: UInt64 { totals.lastEvent.load(ordering: .relaxed) }
    /// The error that ended the channel early.
    var failure: ClientError? { totals.failure.withLock { $0 } }

    /// Starts handling the channel's deliveries.
    func attach() async {
        await withCheckedContinuation { continuation in
            channel.onLoop { [session] _ in
                session.value.attach()
                continuation.resume()
            }
        }
    }

    func liftRate() {
        channel.onLoop { [session] _ in session.value.liftRate() }
    }

    /// Returns the recorded times from publish to delivery. Call this before the connection's event loop shuts down.
    func latency() async -> LatencyRecorder {
        await withCheckedContinuation { continuation in
            channel.onLoop { [session] _ in continuation.resume(returning: session.value.latency) }
        }
    }
}

/// The results that a consumer's event loop shares with other threads.
private final class ConsumerTotals: Sendable {
    let consumed = Atomic<UInt64>(0)
    let lastEvent = Atomic<UInt64>(0)
    let failure = Mutex<ClientError?>(nil)
}

/// The part of a consumer that is confined to its event loop.
private final class ConsumerSession {
    /// The shortest wait before the rate limit is checked again.
    private static let minWaitNanoseconds: UInt64 = 500_000
    /// After a delay, at most this much time's worth of missed acks is sent to catch up. It is short, because the
    /// consume rate is an upper limit.
    private static let maxCatchUpNanoseconds: UInt64 = 10_000_000

    private let plan: LoadPlan
    private let channel: ClientChannel
    private let eventLoop: any EventLoop
    private let totals: ConsumerTotals
    private var limiter: RateLimiter?
    /// The numbers of received and of acknowledged deliveries. Both are also delivery tags, because a channel numbers
    /// its deliveries from 1 (AMQP 0-9-1 §3.1.8, delivery-tag).
    private var received: UInt64 = 0
    private var acknowledged: UInt64 = 0
    private var isScheduled = false
    /// The time of the current socket read in nanoseconds, or 0 between reads.
    private var readTime: UInt64 = 0
    /// The number of deliveries in the current socket read, which are not yet added to `totals.consumed`.
    private var uncountedDeliveries: UInt64 = 0
    private(set) var latency = LatencyRecorder()

    init(plan: LoadPlan, channel: ClientChannel, eventLoop: any EventLoop, totals: ConsumerTotals) {
        self.plan = plan
        self.channel = channel
        self.eventLoop = eventLoop
        self.totals = totals
    }

    /// Installs the channel's callbacks, and starts the rate limit if the plan has one.
    func attach() {
        // The references are weak, because a failed round releases its consumers while their connections are still
        // closing.
        channel.onDelivery = { [weak self] in self?.recordDelivery($0) }
        channel.onBatchEnd = { [weak self] in self?.addReadToTotals() }
        channel.onEnd = { [totals] error in totals.failure.withLock { $0 = $0 ?? error } }
        if plan.consumeRate > 0 {
            limiter = RateLimiter(
                rate: plan.consumeRate, from: DispatchTime.now().uptimeNanoseconds,
                maxCatchUpNanoseconds: Self.maxCatchUpNanoseconds)
        }
    }

    /// Removes the rate limit, and sends the acks that it has held back.
    func liftRate() {
        limiter = nil
        acknowledge()
    }

    /// Counts a delivery, records its latency from the publish time in its body, and acknowledges once a batch is full.
    private func recordDelivery(_ delivery: ClientChannel.Delivery) {
        // Read the clock once for all deliveries of one socket read.
        let isFirstOfRead = readTime == 0
        if isFirstOfRead { readTime = DispatchTime.now().uptimeNanoseconds }
        if delivery.body.count >= LoadPlan.timestampBytes {
            let publishTime = delivery.body.loadUnaligned(as: UInt64.self)
            latency.record(nanoseconds: readTime > publishTime ? readTime - publishTime : 0)
        }
        uncountedDeliveries += 1
        // An ack batch of 0 means automatic acknowledgement.
        guard plan.ackBatch > 0 else { return }
        received += 1
        if received - acknowledged >= UInt64(plan.ackBatch) { acknowledge() }
    }

    /// Acknowledges all whole batches that the rate allows.
    private func acknowledge() {
        let batch = UInt64(plan.ackBatch)
        guard batch > 0 else { return }
        while received - acknowledged >= batch {
            if limiter != nil, !reserveBatchOrRetryLater() { return }
            acknowledged += batch
            channel.acknowledge(acknowledged, multiple: true)
        }
    }

    /// Returns whether the rate limit allows acknowledging another batch. If so, the batch is counted against the
    /// limit. If not, another attempt is scheduled.
    private func reserveBatchOrRetryLater() -> Bool {
        let time = DispatchTime.now().uptimeNanoseconds
        guard let dueCount = limiter?.due(at: time) else { return true }
        if dueCount > 0 {
            limiter?.advance(plan.ackBatch)
            return true
        }
        scheduleAcknowledging(at: time)
        return false
    }

    /// Calls `acknowledge()` again when the rate limit allows the next batch.
    private func scheduleAcknowledging(at time: UInt64) {
        guard !isScheduled else { return }
        isScheduled = true
        let wait = max(limiter?.wait(at: time) ?? 0, Self.minWaitNanoseconds)
        eventLoop.assumeIsolated().scheduleTask(in: .nanoseconds(Int64(clamping: wait))) { [weak self] in
            guard let self else { return }
            isScheduled = false
            acknowledge()
        }
    }

    /// Called after each socket read. It adds the deliveries of that read to the shared totals, so that the atomic
    /// values are not updated for every message.
    private func addReadToTotals() {
        guard uncountedDeliveries > 0 else { return }
        totals.consumed.add(uncountedDeliveries, ordering: .relaxed)
        totals.lastEvent.store(readTime, ordering: .relaxed)
        uncountedDeliveries = 0
        readTime = 0
    }
}
