internal import Dispatch
internal import NIOCore
internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient

/// One publishing connection of a load round. It can be used from any thread.
final class LoadPublisher: Sendable {
    private let channel: ClientChannel
    private let totals: PublisherTotals
    private let session: NIOLoopBoundBox<PublisherSession>

    /// Creates a publisher that uses each of `templates` in turn, starting at the index `first`. `eventLoop` must be
    /// the event loop of the channel's connection.
    init(plan: LoadPlan, templates: [PublishTemplate], first: Int, channel: ClientChannel, on eventLoop: any EventLoop)
    {
        self.channel = channel
        totals = PublisherTotals()
        session = .makeBoxSendingValue(
            PublisherSession(
                plan: plan, templates: templates, first: first, channel: channel, eventLoop: eventLoop, totals: totals),
            eventLoop: eventLoop)
    }

    var published: UInt64 { totals.published.load(ordering: .relaxed) }
    var confirmed: UInt64 { totals.confirmed.load(ordering: .relaxed) }
    var refused: UInt64 { totals.refused.load(ordering: .relaxed) }
    /// The time of the latest publish, confirm or commit, in nanoseconds of uptime.
    var lastEvent: UInt64 { totals.lastEvent.load(ordering: .relaxed) }
    /// The error that ended the channel early.
    var failure: ClientError? { totals.failure.withLock { $0 } }

    func start() {
        channel.onLoop { [session] _ in session.value.start() }
    }

    /// Stops publishing. An open transaction is still completed, possibly after this method has returned.
    func stop() async {
        await withCheckedContinuation { continuation in
            channel.onLoop { [session] _ in
                session.value.stop()
                continuation.resume()
            }
        }
    }

    /// Returns the recorded times from publish to confirm or commit. Call this before the connection's event loop shuts
    /// down.
    func latency() async -> LatencyRecorder {
        await withCheckedContinuation { continuation in
            channel.onLoop { [session] _ in continuation.resume(returning: session.value.latency) }
        }
    }
}

/// The results that a publisher's event loop shares with other threads.
private final class PublisherTotals: Sendable {
    let published = Atomic<UInt64>(0)
    let confirmed = Atomic<UInt64>(0)
    let refused = Atomic<UInt64>(0)
    let lastEvent = Atomic<UInt64>(0)
    let failure = Mutex<ClientError?>(nil)

    /// Records an error, unless there is an earlier one.
    func fail(_ error: ClientError) { failure.withLock { $0 = $0 ?? error } }
}

/// The part of a publisher that is confined to its event loop.
private final class PublisherSession {
    /// The most publishes that are written before other work on the event loop gets its turn.
    private static let maxBurst = 256
    /// The most body bytes in one burst. A burst has at least one message.
    private static let maxBurstBytes = 262_144
    /// The shortest wait for a message that is not due yet. Above 2000 messages a second, all messages that are due
    /// after one wait are sent together.
    private static let minWaitNanoseconds: UInt64 = 500_000
    /// After a delay, at most this much time's worth of missed messages is sent to catch up.
    private static let maxCatchUpNanoseconds: UInt64 = 1_000_000_000

    private let plan: LoadPlan
    private let channel: ClientChannel
    private let eventLoop: any EventLoop
    private let totals: PublisherTotals
    /// One template for each queue.
    private let templates: [PublishTemplate]
    private var nextTemplate: Int
    private let body: UnsafeMutableRawBufferPointer
    /// The most messages in one burst, given the size of their bodies.
    private let burstSize: Int
    private var limiter: RateLimiter?
    private var isStopped = false
    private var isScheduled = false
    /// All publishes up to this delivery tag are confirmed or nacked.
    private var confirmedUpTo: UInt64 = 0
    /// The delivery tags above `confirmedUpTo` that were confirmed out of order.
    private var confirmedOutOfOrder: Set<UInt64> = []
    /// When each unconfirmed message was published, in nanoseconds. This is a ring buffer with one slot for each
    /// message in the confirm window.
    private var publishTimes: [UInt64]
    /// The number of publishes in the open transaction.
    private var uncommittedCount = 0
    private var transactionBegin: UInt64 = 0
    private var isCommitting = false
    private(set) var latency = LatencyRecorder()

    init(
        plan: LoadPlan, templates: [PublishTemplate], first: Int, channel: ClientChannel, eventLoop: any EventLoop,
        totals: PublisherTotals
    ) {
        self.plan = plan
        self.channel = channel
        self.eventLoop = eventLoop
        self.totals = totals
        self.templates = templates
        nextTemplate = first
        let messagesWithinByteLimit = Self.maxBurstBytes / max(plan.bodyBytes, 1)
        burstSize = max(1, min(Self.maxBurst, messagesWithinByteLimit))
        body = .allocate(byteCount: max(plan.bodyBytes, 1), alignment: 8)
        body.initializeMemory(as: UInt8.self, repeating: UInt8(ascii: "x"))
        publishTimes = Array(repeating: 0, count: max(plan.confirmWindow, 1))
    }

    deinit { body.deallocate() }

    private var published: UInt64 { totals.published.load(ordering: .relaxed) }
    private var failure: ClientError? { totals.failure.withLock { $0 } }

    /// Installs the channel's callbacks, starts the rate limit if the plan has one, and sends the first messages.
    func start() {
        // The references are weak, because a failed round releases its publishers while their connections are still
        // closing.
        channel.onConfirm = { [weak self] tag, multiple, isAck in
            self?.recordConfirm(tag: tag, multiple: multiple, isAck: isAck)
        }
        channel.onWritable = { [weak self] in self?.publishBurst() }
        channel.onEnd = { [totals] in totals.fail($0) }
        if plan.publishRate > 0 {
            limiter = RateLimiter(
                rate: plan.publishRate, from: DispatchTime.now().uptimeNanoseconds,
                maxCatchUpNanoseconds: Self.maxCatchUpNanoseconds)
        }
        publishBurst()
    }

    func stop() {
        isStopped = true
        // An open transaction must still be filled and committed.
        publishBurst()
    }

    /// How many more messages fit into the confirm window. In batch mode, the window moves only when a whole batch is
    /// confirmed.
    private var roomInWindow: Int {
        let window = UInt64(plan.confirmWindow)
        let confirmedInOpenBatch = plan.confirmsInBatches ? confirmedUpTo % window : 0
        let windowStart = confirmedUpTo - confirmedInOpenBatch
        return Int(windowStart + window - published)
    }

    /// The number of messages that may be published now: at most one burst, and no more than the confirm window, the
    /// open transaction and the rate limit allow.
    private func allowance(at now: UInt64) -> Int {
        guard failure == nil, channel.isWritable, !isCommitting else { return 0 }
        let roomInTransaction = plan.transactionSize - uncommittedCount
        // After the stop, an open transaction is still finished, without a rate limit.
        if isStopped { return uncommittedCount == 0 ? 0 : min(burstSize, roomInTransaction) }
        var allowedCount = burstSize
        if plan.confirmWindow > 0 { allowedCount = min(allowedCount, roomInWindow) }
        if plan.transactionSize > 0 { allowedCount = min(allowedCount, roomInTransaction) }
        if allowedCount > 0, let due = limiter?.due(at: now) { allowedCount = min(allowedCount, due) }
        return allowedCount
    }

    /// Publishes as many messages as are allowed now, and schedules the next burst.
    private func publishBurst() {
        let now = DispatchTime.now().uptimeNanoseconds
        let count = allowance(at: now)
        if count > 0 { publish(count, at: now) }
        scheduleNextTurn(at: now)
    }

    /// Publishes `count` messages to the queues in turn, and commits if that fills the transaction. `now`, in
    /// nanoseconds, is written into the bodies, so that consumers can measure the latency.
    private func publish(_ count: Int, at now: UInt64) {
        if plan.bodyBytes >= LoadPlan.timestampBytes { body.storeBytes(of: now, as: UInt64.self) }
        let payload = UnsafeRawBufferPointer(rebasing: body[..<plan.bodyBytes])
        var publishedSoFar = published
        for _ in 0..<count {
            if plan.confirmWindow > 0 { publishTimes[Int(publishedSoFar % UInt64(plan.confirmWindow))] = now }
            channel.publish(templates[nextTemplate], body: payload)
            nextTemplate = nextTemplate + 1 == templates.count ? 0 : nextTemplate + 1
            publishedSoFar += 1
        }
        limiter?.advance(count)
        totals.published.store(publishedSoFar, ordering: .relaxed)
        totals.lastEvent.store(now, ordering: .relaxed)
        guard plan.transactionSize > 0 else { return }
        if uncommittedCount == 0 { transactionBegin = now }
        uncommittedCount += count
        if uncommittedCount == plan.transactionSize { commit() }
    }

    /// Schedules the next call of `publishBurst()`. If the confirm window or the socket is full, or a commit is in
    /// flight, nothing is scheduled, because the next confirm, write or commit reply resumes publishing.
    private func scheduleNextTurn(at now: UInt64) {
        guard !isScheduled, failure == nil, channel.isWritable, !isCommitting else { return }
        if isStopped, uncommittedCount == 0 { return }
        if plan.confirmWindow > 0, roomInWindow == 0 { return }
        isScheduled = true
        let rateLimitWait = limiter?.wait(at: now) ?? 0
        // After the stop, only an open transaction remains, and it is finished without the rate limit.
        let wait = isStopped ? 0 : rateLimitWait
        let turn: () -> Void = { [weak self] in
            guard let self else { return }
            isScheduled = false
            publishBurst()
        }
        if wait == 0 {
            eventLoop.assumeIsolated().execute(turn)
        } else {
            let delay = Int64(clamping: max(wait, Self.minWaitNanoseconds))
            eventLoop.assumeIsolated().scheduleTask(in: .nanoseconds(delay), turn)
        }
    }

    /// Commits the transaction. The next one begins after the broker's reply. This uses a callback on the event loop
    /// instead of `await`, because with one publish per transaction a thread switch would cost more than the broker's
    /// work.
    private func commit() {
        isCommitting = true
        channel.ask(TxCommit()) { [weak self] reply in
            guard let self else { return }
            switch reply {
            case .failure(let error):
                totals.fail(error)
            case .success:
                let now = DispatchTime.now().uptimeNanoseconds
                latency.record(nanoseconds: now - transactionBegin)
                uncommittedCount = 0
                isCommitting = false
                totals.confirmed.add(UInt64(plan.transactionSize), ordering: .relaxed)
                totals.lastEvent.store(now, ordering: .relaxed)
                publishBurst()
            }
        }
    }

    /// Counts the publishes that a `basic.ack` or `basic.nack` settles, and publishes more into the freed window.
    private func recordConfirm(tag: UInt64, multiple: Bool, isAck: Bool) {
        guard plan.confirmWindow > 0 else { return }
        let now = DispatchTime.now().uptimeNanoseconds
        let firstTag = multiple ? confirmedUpTo + 1 : tag
        // Ignore a tag that is already settled or was never published.
        guard tag > confirmedUpTo, tag <= published else { return }
        let newlySettled = recordLatencies(of: firstTag...tag, at: now)
        markSettled(tag, multiple: multiple)
        if isAck {
            totals.confirmed.add(newlySettled, ordering: .relaxed)
        } else {
            totals.refused.add(newlySettled, ordering: .relaxed)
        }
        totals.lastEvent.store(now, ordering: .relaxed)
        publishBurst()
    }

    /// Records the latency of each publish that was not settled before, and returns how many there are.
    private func recordLatencies(of tags: ClosedRange<UInt64>, at now: UInt64) -> UInt64 {
        var newlySettled: UInt64 = 0
        for settledTag in tags where !confirmedOutOfOrder.contains(settledTag) {
            newlySettled += 1
            // Delivery tags start at 1, but the slots of the ring buffer start at 0.
            let publishTime = publishTimes[Int((settledTag - 1) % UInt64(plan.confirmWindow))]
            latency.record(nanoseconds: now > publishTime ? now - publishTime : 0)
        }
        return newlySettled
    }

    /// Advances `confirmedUpTo` as far as possible, or remembers a tag that was settled out of order.
    private func markSettled(_ tag: UInt64, multiple: Bool) {
        if multiple || tag == confirmedUpTo + 1 {
            confirmedUpTo = tag
            if !confirmedOutOfOrder.isEmpty {
                confirmedOutOfOrder = confirmedOutOfOrder.filter { $0 > tag }
                while confirmedOutOfOrder.remove(confirmedUpTo + 1) != nil { confirmedUpTo += 1 }
            }
        } else {
            confirmedOutOfOrder.insert(tag)
        }
    }
}
