internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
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
    /// Requeues the `held` messages that were not moved, and returns once the broker has processed all
    /// acknowledgements.
    func end(puttingBack held: Int, _ safety: SafetyCopy) async throws(ClientError)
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
    func end(puttingBack held: Int, _ safety: SafetyCopy) async throws(ClientError) {}
}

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
    private let channel: ClientChannel
    private let usesGet: Bool
    private let safety: SafetyCopy
    /// The queue's counts when the move began.
    private let start: QueueLength
    private let state: NIOLoopBoundBox<State>

    private struct State {
        /// How many `basic.get` requests were sent, how many await a reply, and whether one found the queue empty.
        var gets = (sent: 0, open: 0, foundEmpty: false)
        /// Whether the consumer has drained the queue. It is not used in `basic.get` mode.
        var isEmpty = false
        /// Whether a request for the queue's length awaits its reply.
        var isAskingForLength = false
        /// The run's `lastActivityAt` when the queue last reported that it was empty.
        var activityWhenLastEmpty: NIODeadline?
    }

    init(_ order: MoveOrder, on channel: ClientChannel, isAutoDelete: Bool, safety: SafetyCopy, start: QueueLength) {
        self.safety = safety
        self.order = order
        self.channel = channel
        self.start = start
        state = .makeBoxSendingValue(State(), eventLoop: channel.eventLoop)
        // Do not consume for a count of 0, because a prefetch count of 0 means no limit.
        usesGet = isAutoDelete || order.count == 0
    }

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
                if usesGet { state.value.gets.open -= 1 }
                run.receive(delivery)
            }
            channel.reportEvents(to: run)
        }
        guard !usesGet else { return }
        try await channel.call(BasicQos(prefetchCount: UInt16(clamping: order.prefetch)))
        try await channel.call(BasicConsume(queue: order.from.name, consumerTag: Self.consumerTag))
    }

    /// In `basic.get` mode, requests more messages, but no more than a consumer's prefetch count would allow.
    func supply(_ run: MoveRun) {
        while usesGet, run.acceptsMoreMessages, canSendGet(for: run) {
            state.value.gets.sent += 1
            state.value.gets.open += 1
            safety.settlements.recordEndedConsumers(1)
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
        guard !gets.foundEmpty, gets.open < Self.maxOpenGets else { return false }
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
        try await channel.call(BasicCancel(consumerTag: Self.consumerTag))
        safety.settlements.recordEndedConsumers(1)
    }

    func acknowledge(_ tag: UInt64, multiple: Bool) { channel.acknowledge(tag, multiple: multiple) }

    func end(puttingBack held: Int, _ safety: SafetyCopy) async throws(ClientError) {
        try await channel.endMove(from: order.from.name, puttingBack: held, safety)
    }

    func finish(_ tally: inout MoveTally) {
        // The plan saw no risk, but a message may have shown one.
        if channel.failure != nil { safety.recordUnreceived(min(order.prefetch, max(0, start.ready - tally.seen))) }
        channel.complete(&tally, of: order, start: start)
    }
}

/// What the sources that read a queue share.
extension ClientChannel {
    func reportEvents(to run: MoveRun) {
        onBatchEnd = run.advance
        onCancel = { _ in run.end(because: "its queue was deleted") }
        onEnd = run.fail
    }

    func endMove(from queue: String, puttingBack held: Int, _ safety: SafetyCopy) async throws(ClientError) {
        // The reply shows that the broker has read the acknowledgements.
        if held == 0 { _ = try await count(queue) }
        try await safety.requeue(held, on: self)
    }

    /// Drops the callbacks, and adds to the tally what follows from the queue's counts at the `start`.
    func complete(_ tally: inout MoveTally, of order: MoveOrder, start: QueueLength) {
        dropCallbacks()
        tally.consumers = start.consumers

        // After a failure, it is unknown which acknowledgements the broker had stored. Any moved message may then still
        // be in this queue as well.
        let isCopy = order.keeps
        let mayLeaveDuplicates = !isCopy && order.target != .nowhere
        if failure != nil, mayLeaveDuplicates { tally.unsure += tally.moved }

        let hasReachedHoldLimit = tally.held(by: order) >= HoldStatus.maxMessages
        if hasReachedHoldLimit { tally.beyondLimit = max(0, start.ready - tally.seen) }
    }
}

/// A list of messages that were read earlier. If a ``QueueHold`` still holds them, they are acknowledged through that
/// hold.
final class ListedSource: MoveSource {
    private let messages: [ReadMessage]
    private let hold: QueueHold?
    private let state: NIOLoopBoundBox<State>

    /// Within the run, a message's tag is its position in the list, counted from 1.
    private struct State {
        var supplied = 0
        /// The tag of the last `multiple` acknowledgement.
        var acknowledged = 0
        /// The broker's delivery tags of the messages that have left their queue.
        var gone: Set<UInt64> = []
    }

    init(_ messages: [ReadMessage], heldBy hold: QueueHold?, on loop: any EventLoop) {
        state = .makeBoxSendingValue(State(), eventLoop: loop)
        self.messages = messages
        self.hold = hold
    }

    var isExhausted: Bool { state.value.supplied == messages.count }

    func supply(_ run: MoveRun) {
        // If the hold has failed, the broker has requeued the messages, so publishing any more would duplicate them.
        if let reason = hold?.failure { return run.end(because: reason) }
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
    /// of those once through the hold.
    func acknowledge(_ tag: UInt64, multiple: Bool) {
        // Tags count from 1, so the last acknowledged tag is also the index of the message after it.
        let indexOfTag = Int(tag) - 1
        let firstIndex = multiple ? state.value.acknowledged : indexOfTag
        if multiple { state.value.acknowledged = Int(tag) }
        guard let hold else { return }
        let brokerTags = messages[firstIndex..<Int(tag)].compactMap(\.tag)
        let newlyGoneTags = brokerTags.filter { state.value.gone.insert($0).inserted }
        hold.acknowledge(newlyGoneTags)
    }

    func end(puttingBack held: Int, _ safety: SafetyCopy) async throws(ClientError) {
        try await hold?.awaitAcknowledgements()
    }

    func finish(_ tally: inout MoveTally) {
        tally.gone = state.value.gone
        // After a failure, it is unknown which acknowledgements the broker had stored.
        if hold?.failure != nil { tally.unsure += state.value.gone.count }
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
    /// Reads how many ready messages and consumers a queue has, with a passive `queue.declare`.
    func count(_ queue: String) async throws(ClientError) -> (ready: Int, consumers: Int) {
        guard case .queueDeclareOK(let reply) = try await call(QueueDeclare(queue: queue, passive: true)) else {
            throw .protocolViolation("a wrong answer to queue.declare")
        }
        return (Int(reply.messageCount), Int(reply.consumerCount))
    }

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
