internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel
internal import WarrenTopology

/// The messages of a queue, from a consumer. An auto-delete queue is read with `basic.get`: the broker would delete it
/// when the consumer leaves.
final class QueueSource: MoveSource {
    /// How long a queue may deliver nothing before the move checks whether it is empty.
    private static let quiet: TimeAmount = .milliseconds(250)
    /// How long a non-empty queue may deliver nothing before the move gives up, if the silence has a likely cause: the
    /// queue has another consumer, or held messages have used up the prefetch count.
    private static let longQuiet: TimeAmount = .seconds(15)
    /// How long a non-empty queue may deliver nothing if the silence has no known cause. RabbitMQ 4.3 on a busy machine
    /// (load 18 on two cores) took over 15 s to deliver the first message of a quorum queue.
    static let maxQuiet: TimeAmount = .seconds(60)
    /// How many `basic.get` requests may await a reply at once.
    private static let maxOpenGets = 32
    static let consumerTag = "warren.move"

    private let order: MoveOrder
    private let queue: SourceQueue
    private let usesGet: Bool
    private let state: NIOLoopBoundBox<State>

    private struct State {
        /// How many `basic.get` requests were sent, how many await a reply, and whether one found the queue empty.
        var gets = (sent: 0, open: 0, foundEmpty: false)
        var window: GetWindow
        /// Whether the consumer has drained the queue. It is not used in `basic.get` mode.
        var isEmpty = false
        /// Whether a request for the queue's length awaits its reply.
        var isAskingForLength = false
        /// The run's `lastActivityAt` when the queue last reported that it was empty.
        var activityWhenLastEmpty: NIODeadline?
    }

    init(_ order: MoveOrder, from queue: SourceQueue) {
        self.order = order
        self.queue = queue
        let window = GetWindow(isEnforced: queue.plan.source?.limitsPendingGets == true)
        state = .makeBoxSendingValue(State(window: window), eventLoop: queue.channel.eventLoop)
        // Do not consume for a count of 0, because a prefetch count of 0 means no limit.
        usesGet = queue.plan.source?.isAutoDelete != false || order.count == 0
    }

    private var channel: ClientChannel { queue.channel }
    private var start: QueueLength { queue.start }

    /// How many acknowledgements may be sent before the consumer is cancelled; nil for no limit. The broker delivers
    /// `prefetch` messages at once and one more for each acknowledgement, so any more would exceed the order's count.
    var allowance: Int? {
        if order.holdsMessages || usesGet { return nil }
        return order.count - order.prefetch
    }

    var isExhausted: Bool {
        let gets = state.value.gets
        let areGetsDone = gets.foundEmpty && gets.open == 0
        return state.value.isEmpty || areGetsDone
    }

    var readyAtStart: Int? { start.ready }
    var receivedBytes: Int { channel.receivedBodyBytes }

    /// Connects the channel's callbacks to the run, and starts the consumer unless `basic.get` is used.
    func begin(for run: MoveRun) async throws(ClientError) {
        channel.onLoop { [self] channel in
            channel.onDelivery = { [self] delivery in
                if usesGet {
                    state.value.gets.open -= 1
                    state.value.window.record(bytes: delivery.body.count)
                }
                run.receive(delivery)
            }
            channel.reportEvents(to: run)
        }
        guard !usesGet else { return }
        try await queue.unacked.consume(as: Self.consumerTag, prefetch: order.prefetch)
    }

    /// In `basic.get` mode, requests more messages, but no more than a consumer's prefetch count would allow.
    func supply(_ run: MoveRun) {
        while usesGet, run.acceptsMoreMessages, canSendGet(for: run) {
            state.value.gets.sent += 1
            state.value.gets.open += 1
            channel.ask(BasicGet(queue: order.from.name)) { [self] reply in
                // After `basic.get-ok`, the message goes to `onDelivery`, which counts the request as answered.
                if case .success(.basicGetOK) = reply { return }
                // Any other reply, whether `basic.get-empty` or a failure, ends the requests.
                state.value.gets.open -= 1
                state.value.gets.foundEmpty = true
            }
        }
    }

    private func canSendGet(for run: MoveRun) -> Bool {
        let gets = state.value.gets
        guard !gets.foundEmpty, gets.open < min(Self.maxOpenGets, state.value.window.size) else { return false }
        // Ask for no more messages than the queue had when the move began.
        return gets.sent < start.ready && gets.sent < allowedGetCount(for: run)
    }

    /// How many `basic.get` requests may have been sent by now. This imitates a consumer: it is the number of
    /// deliveries that the prefetch count would have allowed.
    private func allowedGetCount(for run: MoveRun) -> Int {
        // A plain move acknowledges its messages as it goes, so only its count limits it.
        guard order.holdsMessages else { return order.count }
        // Each moved message frees a place in the prefetch count. A copied one does not, because it stays held.
        let isCopy = order.keeps
        let freedPlaces = isCopy ? 0 : run.progress.taken
        return order.prefetch + freedPlaces
    }

    func setReading(_ isReading: Bool) { channel.isReading = isReading }

    /// If the queue has delivered nothing for a while, asks whether messages are left.
    func tick(_ run: MoveRun) {
        let silence = NIODeadline.now() - run.progress.lastActivityAt
        // The silence says something about the queue only if the run itself is not holding the deliveries up.
        let isWaitingForDelivery = run.acceptsMoreMessages && !usesGet && run.progress.unanswered == 0
        guard isWaitingForDelivery, !state.value.isAskingForLength, silence > Self.quiet else { return }
        state.value.isAskingForLength = true
        channel.ask(QueueDeclare(queue: order.from.name, passive: true)) { [self] reply in
            handleLength(reply, after: silence, for: run)
        }
    }

    /// Decides from the queue's length whether a silent queue is exhausted, or whether the move must give up.
    private func handleLength(_ reply: Result<Method, ClientError>, after silence: TimeAmount, for run: MoveRun) {
        state.value.isAskingForLength = false
        guard run.acceptsMoreMessages, case .success(.queueDeclareOK(let queue)) = reply else { return }
        // An answer without this move's own consumer is not the queue's; see `ClientChannel.count(_:)`.
        guard queue.consumerCount > 0 || queue.messageCount > 0 else { return }
        if queue.messageCount == 0 {
            // The reply may overtake deliveries, so the queue must be empty twice with no delivery in between.
            let lastActivityAt = run.progress.lastActivityAt
            let wasEmpty = state.value.activityWhenLastEmpty == lastActivityAt
            state.value.isEmpty = wasEmpty
            state.value.activityWhenLastEmpty = lastActivityAt
        } else if let reason = reasonToEnd(after: silence, queue, run.progress.tally) {
            run.end(because: reason)
        }
        run.advance()
    }

    /// Why to give up on a queue that has messages but does not deliver them; nil if it is still worth waiting.
    private func reasonToEnd(after silence: TimeAmount, _ queue: QueueDeclareOK, _ tally: MoveTally) -> String? {
        guard silence > Self.longQuiet else { return nil }
        let staying = tally.stayingCount
        let isPrefetchUsedUp = staying >= order.prefetch
        if isPrefetchUsedUp { return Self.blockage(by: staying) }
        let hasOtherConsumers = queue.consumerCount > 1
        guard hasOtherConsumers || silence > Self.maxQuiet else { return nil }
        return Self.stall(ready: Int(queue.messageCount), hasOtherConsumers: hasOtherConsumers)
    }

    static func blockage(by staying: Int) -> String {
        "the first \(staying) cannot be moved, and those behind them were not checked"
    }

    static func stall(ready: Int, hasOtherConsumers: Bool) -> String {
        let messages = ready.counting("message")
        if hasOtherConsumers {
            return "the queue is not delivering its \(messages): another consumer may be the only active one"
        }
        return "the queue has \(messages) and delivered none for \(maxQuiet.nanoseconds / 1_000_000_000) s"
    }

    func stop(for run: MoveRun) async throws(ClientError) {
        if usesGet {
            // There is no consumer to cancel, so wait for the replies to the open requests.
            await run.wait { [self] in state.value.gets.open == 0 || channel.failure != nil }
            return
        }
        try await queue.unacked.cancel(Self.consumerTag)
    }

    func acknowledge(_ tag: UInt64, multiple: Bool) { queue.acknowledge(tag, multiple: multiple) }

    func end(heldSince: ContinuousClock.Instant, for run: MoveRun) async throws(ClientError) {
        try await queue.end(heldSince: heldSince)
    }

    func finish(_ tally: inout MoveTally) {
        if channel.failure != nil {
            queue.safety.recordUnreceived(min(order.prefetch, max(0, start.ready - tally.seen)))
        }
        queue.complete(&tally, of: order)
    }
}

extension ClientChannel {
    func reportEvents(to run: MoveRun) {
        onBatchEnd = run.advance
        onCancel = { _ in run.end(because: "its queue was deleted") }
        onEnd = run.fail
    }
}

extension SourceQueue {
    /// Drops the channel's callbacks, and adds to the tally what only the queue's side knows.
    func complete(_ tally: inout MoveTally, of order: MoveOrder) {
        channel.dropCallbacks()
        tally.consumers = start.consumers
        tally.returning = outcome
        // After a failure, it is unknown which acknowledgements the broker had stored. Any moved message may then still
        // be in this queue as well.
        let isCopy = order.keeps
        let mayLeaveDuplicates = !isCopy && order.target != .nowhere
        if mayLeaveDuplicates { tally.unsure += channel.failure == nil ? unacked.unprovenAcks : tally.moved }
        let hasReachedHoldLimit = tally.held(by: order) >= HoldStatus.maxMessages
        if hasReachedHoldLimit { tally.beyondLimit = max(0, start.ready - tally.seen) }
        let wantedMore = tally.moved < plan.order.count && order.target != .nowhere
        if wantedMore { tally.delayed = plan.delayedCount }
    }
}

extension MoveOrder {
    /// A move with a rate holds the messages of at most this many seconds, so that no consumer timeout requeues them.
    private static let maxSecondsHeld = 10

    /// The most messages of the source queue that are unacknowledged at a time.
    var prefetch: Int {
        // Messages that do not match a selection stay unacknowledged, and there may be any number of them.
        guard selection.isEmpty else { return HoldStatus.maxMessages }
        // A copy leaves all its messages unacknowledged, whereas a move acknowledges them as it goes.
        let isCopy = keeps
        let maxUnacknowledged = isCopy ? HoldStatus.maxMessages : Self.window
        // Messages beyond `count` would be requeued at the end, which may count towards their delivery limit.
        return min(count, maxUnacknowledged, rate.map { $0 * Self.maxSecondsHeld } ?? .max)
    }
}

extension MoveTally {
    /// The number of messages that were examined and stay in their queue.
    var stayingCount: Int { staying.values.reduce(0, +) }

    /// The number of messages that were examined and are held until the end of the move.
    func held(by order: MoveOrder) -> Int {
        let isCopy = order.keeps
        return isCopy ? seen : stayingCount
    }
}

extension ClientChannel {
    /// Removes all callbacks, which would otherwise retain the objects that they capture.
    func dropCallbacks() {
        onDelivery = nil
        onCancel = nil
        onReturn = nil
        onConfirm = nil
        onBatchEnd = nil
        onWritable = nil
        onEnd = nil
    }
}
