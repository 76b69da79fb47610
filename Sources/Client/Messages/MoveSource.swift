internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// Where a ``MoveRun`` takes its messages from. Everything but the `async` calls belongs to the run's event loop.
protocol MoveSource: AnyObject, Sendable {
    /// How many messages may be acknowledged while it still delivers; nil for any number. See ``MoveLedger``.
    var allowance: Int? { get }
    /// Whether it has nothing more to give.
    var isExhausted: Bool { get }
    /// How many messages a queue had ready when the move began; nil for any other source.
    var readyAtStart: Int? { get }

    func begin(for run: MoveRun) async throws(ClientError)
    /// Passes messages to ``MoveRun/receive(_:)`` while the run takes more.
    func supply(_ run: MoveRun)
    /// Whether messages that it passes unasked are welcome now.
    func steer(isReading: Bool)
    /// Called a few times a second.
    func tick(_ run: MoveRun)
    /// Returns once no more messages come.
    func stop(for run: MoveRun) async throws(ClientError)
    /// A message is at its new place; with `multiple`, so are all before it.
    func acknowledge(_ tag: UInt64, multiple: Bool)
    /// A message stays, and another try would not change that.
    func passOver(_ tag: UInt64)
    /// Returns once the acknowledgements have arrived. The `held` other messages go back to their queue.
    func end(puttingBack held: Int, _ safety: SafetyCopy) async throws(ClientError)
    /// Forgets the run, and adds what only the source knows.
    func finish(_ tally: inout MoveTally)
}

extension MoveSource {
    var allowance: Int? { nil }
    var readyAtStart: Int? { nil }
    func begin(for run: MoveRun) async throws(ClientError) {}
    func steer(isReading: Bool) {}
    func tick(_ run: MoveRun) {}
    func stop(for run: MoveRun) async throws(ClientError) {}
    func passOver(_ tag: UInt64) {}
    func end(puttingBack held: Int, _ safety: SafetyCopy) async throws(ClientError) {}
}

/// The messages of a queue, from a consumer. An auto-delete queue is read with `basic.get`: the broker would delete it
/// when the consumer leaves.
final class QueueSource: MoveSource, @unchecked Sendable {
    /// How long a queue may deliver nothing before it is asked whether anything is left.
    private static let quiet: TimeAmount = .milliseconds(250)
    /// How long a queue may deliver nothing before its remaining messages count as out of reach, if there is a reason
    /// for it: another consumer, or all that may be held is held.
    private static let longQuiet: TimeAmount = .seconds(15)
    /// The same without such a reason. RabbitMQ 4.3 on a busy machine (load 18 on two cores) took over 15 s to deliver
    /// the first message of a quorum queue.
    static let maxQuiet: TimeAmount = .seconds(60)
    /// Most `basic.get` without an answer.
    private static let maxOpenGets = 32
    private static let consumerTag = "warren.move"

    private let order: MoveOrder
    private let channel: ClientChannel
    private let usesGet: Bool
    /// The queue when the move began.
    private let start: (ready: Int, consumers: Int)
    /// The `basic.get` that were sent, those without an answer, and whether one found the queue empty.
    private var gets = (sent: 0, open: 0, foundEmpty: false)
    private var isEmpty = false
    private var isAsking = false
    /// When the run had last heard of a message, at the time that the queue last said that it has none left.
    private var emptySince: NIODeadline?

    init(_ order: MoveOrder, on channel: ClientChannel, isAutoDelete: Bool, start: (ready: Int, consumers: Int)) {
        self.order = order
        self.channel = channel
        self.start = start
        // A prefetch of 0 would mean no limit.
        usesGet = isAutoDelete || order.count == 0
    }

    var allowance: Int? { order.holdsMessages || usesGet ? nil : order.count - order.prefetch }

    var isExhausted: Bool { isEmpty || gets.foundEmpty && gets.open == 0 }

    var readyAtStart: Int? { start.ready }

    func begin(for run: MoveRun) async throws(ClientError) {
        channel.onLoop { [self] channel in
            channel.onDelivery = { [self] delivery in
                if usesGet { gets.open -= 1 }
                run.receive(delivery)
            }
            channel.onBatchEnd = run.goOn
            channel.onCancel = { _ in run.end(because: "its queue was deleted") }
            channel.onEnd = run.fail
        }
        guard !usesGet else { return }
        try await channel.call(BasicQos(prefetchCount: UInt16(clamping: order.prefetch)))
        try await channel.call(BasicConsume(queue: order.from.name, consumerTag: Self.consumerTag))
    }

    /// Sends no more `basic.get` than a consumer would get deliveries.
    func supply(_ run: MoveRun) {
        while usesGet, run.takesMore, !gets.foundEmpty, gets.open < Self.maxOpenGets,
            gets.sent < start.ready,
            gets.sent < (order.holdsMessages ? order.prefetch + (order.keeps ? 0 : run.ledger.taken) : order.count)
        {
            gets.sent += 1
            gets.open += 1
            channel.ask(BasicGet(queue: order.from.name)) { [self] reply in
                // The message follows `basic.get-ok`.
                if case .success(.basicGetOK) = reply { return }
                gets.open -= 1
                gets.foundEmpty = true
            }
        }
    }

    func steer(isReading: Bool) { channel.isReading = isReading }

    /// If the queue has delivered nothing for a while, asks whether messages are left.
    func tick(_ run: MoveRun) {
        let silence = NIODeadline.now() - run.heardAt
        guard run.takesMore, !usesGet, !isAsking, run.ledger.unanswered == 0, silence > Self.quiet else { return }
        isAsking = true
        channel.ask(QueueDeclare(queue: order.from.name, passive: true)) { [self] reply in
            isAsking = false
            guard run.takesMore, case .success(.queueDeclareOK(let queue)) = reply else { return }
            if queue.messageCount == 0 {
                // The answer may overtake deliveries. So the queue must say it twice, and none may come in between.
                isEmpty = emptySince == run.heardAt
                emptySince = run.heardAt
            } else if let reason = reasonToEnd(after: silence, queue, run.ledger.tally) {
                run.end(because: reason)
            }
            run.goOn()
        }
    }

    /// Why no more is to be expected of a queue that has messages and does not deliver them; nil while it may yet.
    private func reasonToEnd(after silence: TimeAmount, _ queue: QueueDeclareOK, _ tally: MoveTally) -> String? {
        guard silence > Self.longQuiet else { return nil }
        let staying = tally.stayingCount
        if staying >= order.prefetch {
            return "the first \(staying) cannot be moved, and those behind them were not checked"
        }
        if queue.consumerCount > 1 {
            return
                "the queue is not delivering its \(queue.messageCount) messages: another consumer may be the only active one"
        }
        guard silence > Self.maxQuiet else { return nil }
        let seconds = Self.maxQuiet.nanoseconds / 1_000_000_000
        return "the queue has \(queue.messageCount) messages and delivered none for \(seconds) s"
    }

    func stop(for run: MoveRun) async throws(ClientError) {
        guard !usesGet else { return await run.wait { [self] in gets.open == 0 || channel.failure != nil } }
        try await channel.call(BasicCancel(consumerTag: Self.consumerTag))
    }

    func acknowledge(_ tag: UInt64, multiple: Bool) { channel.acknowledge(tag, multiple: multiple) }

    func end(puttingBack held: Int, _ safety: SafetyCopy) async throws(ClientError) {
        if held > 0 { return try await safety.giveBack(held, on: channel) }
        // The queue handles this after the acknowledgements, so the reply means that they have arrived.
        _ = try await channel.count(order.from.name)
    }

    func finish(_ tally: inout MoveTally) {
        channel.dropCallbacks()
        tally.consumers = start.consumers
        // The broker does not say which acknowledgements it had stored when it failed.
        if channel.failure != nil, !order.keeps, order.target != .nowhere { tally.unsure += tally.moved }
        if tally.held(by: order) >= HoldStatus.maxMessages { tally.beyondLimit = max(0, start.ready - tally.seen) }
    }
}

/// Messages that were read before. If a reader holds them, it acknowledges them.
final class ListedSource: MoveSource, @unchecked Sendable {
    private let messages: [ReadMessage]
    private let hold: QueueHold?
    /// A message's tag in the run is its place in the list, from 1.
    private var supplied = 0
    private var acknowledged = 0
    private var gone: Set<UInt64> = []

    init(_ messages: [ReadMessage], heldBy hold: QueueHold?) {
        self.messages = messages
        self.hold = hold
    }

    var isExhausted: Bool { supplied == messages.count }

    func supply(_ run: MoveRun) {
        // The broker has taken the messages back, so each further copy would be a duplicate.
        if let reason = hold?.failure { return run.end(because: reason) }
        while run.takesMore, !isExhausted {
            let message = messages[supplied]
            supplied += 1
            KeptDelivery(
                tag: UInt64(supplied), exchange: message.exchange, routingKey: message.key,
                header: message.header, body: message.body
            ).give(to: run.receive)
        }
    }

    func acknowledge(_ tag: UInt64, multiple: Bool) {
        let places = (multiple ? acknowledged : Int(tag) - 1)..<Int(tag)
        if multiple { acknowledged = Int(tag) }
        hold?.acknowledge(messages[places].compactMap(\.tag).filter { gone.insert($0).inserted })
    }

    func end(puttingBack held: Int, _ safety: SafetyCopy) async throws(ClientError) {
        try await hold?.awaitAcknowledgements()
    }

    func finish(_ tally: inout MoveTally) {
        tally.gone = gone
        // The broker does not say which acknowledgements it had stored when it failed.
        if hold?.failure != nil { tally.unsure += gone.count }
    }
}

extension MoveOrder {
    /// Most messages that a queue delivers before one is acknowledged. Messages that stay are held until the end and
    /// requeued, which may count as a delivery, so there should be few.
    var prefetch: Int {
        selection.isEmpty ? min(count, keeps ? HoldStatus.maxMessages : Self.window) : HoldStatus.maxMessages
    }
}

extension MoveTally {
    /// The messages that were looked at and do not go.
    var stayingCount: Int { staying.values.reduce(0, +) }

    /// The messages that were looked at and are held until the end of a move.
    func held(by order: MoveOrder) -> Int { order.keeps ? seen : stayingCount }
}

extension ClientChannel {
    /// Asks for the number of ready messages and of consumers.
    func count(_ queue: String) async throws(ClientError) -> (ready: Int, consumers: Int) {
        guard case .queueDeclareOK(let found) = try await call(QueueDeclare(queue: queue, passive: true)) else {
            throw .protocolViolation("a wrong answer to queue.declare")
        }
        return (Int(found.messageCount), Int(found.consumerCount))
    }

    /// The callbacks keep their owner alive.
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
