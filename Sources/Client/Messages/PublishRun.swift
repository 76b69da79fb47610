internal import Foundation
internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// Publishes the messages of a `PublishOrder` on one channel, and waits for their confirms and replies.
///
/// Its variables belong to the channel's event loop.
final class PublishRun: @unchecked Sendable {
    /// The most messages without a confirm. RabbitMQ confirms after a sync, so a smaller window would leave it idle.
    private static let window = 20_000
    /// After this many bytes the loop sends what it has, and learns whether the socket takes more.
    private static let bytesPerTurn = 128 << 10
    private static let reportInterval = TimeAmount.milliseconds(250)
    /// How long a run that was stopped waits for the next confirm.
    private static let patienceAfterStop = TimeAmount.seconds(5)

    private let order: PublishOrder
    private let channel: ClientChannel
    private let clock: ProgressClock
    private let report: @Sendable (PublishTally) -> Void
    private let reader = BodyReader()
    private let properties: BasicProperties
    private let template: PublishTemplate
    /// The beginning of each correlation ID, if requests are numbered because the user has given no ID.
    private let requestPrefix: String?

    private var ledger = ConfirmLedger()
    private var bodies = ArraySlice<Data>()
    private var pace: Pace?
    private var replies = 0
    private var problem: String?
    private var hasSentAll = false
    private var isStopped = false
    private var isAdvanceScheduled = false
    /// When a confirm last arrived, or sending ended.
    private var activeAt = NIODeadline.now()
    private var timer: RepeatedTask?
    private var continuation: CheckedContinuation<PublishTally, Never>?

    init(
        _ order: PublishOrder, on channel: ClientChannel, clock: ProgressClock,
        report: @escaping @Sendable (PublishTally) -> Void
    ) {
        self.order = order
        self.channel = channel
        self.clock = clock
        self.report = report
        var properties = BasicProperties(managementJSON: order.properties.json)
        let awaitsReplies = order.replyTimeout != nil
        if awaitsReplies { properties.replyTo = DirectReplyTo.name }
        let numbersRequests = awaitsReplies && properties.correlationID == nil
        requestPrefix = numbersRequests ? "warren-\(String(UInt64.random(in: .min ... .max), radix: 16))-" : nil
        self.properties = properties
        template = Self.template(of: order, properties)
        pace = order.rate.map(Pace.init)
    }

    private static func template(of order: PublishOrder, _ properties: BasicProperties) -> PublishTemplate {
        PublishTemplate(exchange: order.exchange.name, routingKey: order.key, mandatory: true, properties: properties)
    }

    /// - Throws: If the broker refuses the channel's settings, before anything is published.
    func run(_ nextBody: @escaping MessageMover.Bodies, onReply: @escaping @Sendable (ReadMessage) -> Void)
        async throws(ClientError) -> PublishTally
    {
        try await channel.call(ConfirmSelect())
        if order.replyTimeout != nil { try await channel.call(BasicConsume(queue: DirectReplyTo.name, noAck: true)) }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                channel.onLoop { [self] _ in
                    self.continuation = continuation
                    begin(nextBody, onReply: onReply)
                }
            }
        } onCancel: {
            channel.onLoop { [self] _ in
                isStopped = true
                endSending(because: "it was stopped")
                finishIfDone()
            }
        }
    }

    private func begin(_ nextBody: @escaping MessageMover.Bodies, onReply: @escaping @Sendable (ReadMessage) -> Void) {
        if let failure = channel.failure { return fail(failure) }
        channel.onReturn = { [self] _ in ledger.recordReturn() }
        channel.onConfirm = { [self] number, multiple, isAck in
            ledger.recordConfirm(number, multiple: multiple, isAck: isAck)
            activeAt = .now()
        }
        channel.onDelivery = { [self] delivery in
            replies += 1
            onReply(ReadMessage(delivery.message))
        }
        channel.onEnd = fail
        channel.onWritable = advance
        channel.onBatchEnd = { [self] in
            clock.touch()
            advance()
        }
        timer = channel.eventLoop.scheduleRepeatedTask(initialDelay: Self.reportInterval, delay: Self.reportInterval) {
            [self] _ in
            report(tally)
            finishIfDone()
        }
        reader.start(nextBody) { [self] in channel.onLoop { [self] _ in advance() } }
    }

    private var tally: PublishTally {
        var tally = ledger.tally
        if order.replyTimeout != nil { tally.replies = replies }
        tally.waitsFor = channel.blockedReason.map { "the broker blocks publishers (\($0))" }
        tally.problem = problem
        return tally
    }

    /// Sends as many messages as the window, the socket and the rate allow.
    private func advance() {
        defer { finishIfDone() }
        guard channel.isWritable else { return }
        var sentBytes = 0
        while !hasSentAll, ledger.tally.unconfirmed < Self.window {
            if sentBytes >= Self.bytesPerTurn { return scheduleAdvance(at: .now()) }
            guard hasBody() else { return }
            if let due = pace?.nextDue, due > .now() { return scheduleAdvance(at: due) }
            let body = bodies.removeFirst()
            send(body)
            sentBytes += body.count
        }
    }

    private func scheduleAdvance(at deadline: NIODeadline) {
        guard !isAdvanceScheduled else { return }
        isAdvanceScheduled = true
        channel.eventLoop.scheduleTask(deadline: deadline) { [self] in
            isAdvanceScheduled = false
            advance()
        }
    }

    /// Whether a body is ready. If the last one has been sent, this ends the sending.
    private func hasBody() -> Bool {
        guard bodies.isEmpty else { return true }
        let (newBodies, end) = reader.take()
        bodies = newBodies[...]
        guard bodies.isEmpty else { return true }
        switch end {
        case .success?: endSending()
        case .failure(let error)?: endSending(because: "\(error)")
        case nil: break
        }
        return false
    }

    private func send(_ body: Data) {
        let number = ledger.tally.sent + 1
        var template = template
        if let requestPrefix {
            var properties = properties
            properties.correlationID = "\(requestPrefix)\(number)"
            template = Self.template(of: order, properties)
        }
        body.withUnsafeBytes { channel.publish(template, body: $0) }
        ledger.recordPublish()
        pace?.recordMessage(at: .now())
        if number == order.count { endSending() }
    }

    private func endSending(because reason: String? = nil) {
        guard !hasSentAll else { return }
        hasSentAll = true
        problem = reason
        activeAt = .now()
        reader.stop()
    }

    private func fail(_ error: ClientError) {
        endSending()
        problem = "\(error)"
        finish()
    }

    private func finishIfDone() {
        guard hasSentAll else { return }
        let idleTime = NIODeadline.now() - activeAt
        if ledger.tally.unconfirmed > 0 {
            if isStopped, idleTime > Self.patienceAfterStop { finish() }
            return
        }
        guard let timeout = order.replyTimeout, tally.missingReplies > 0, !isStopped else { return finish() }
        if idleTime > TimeAmount(timeout) { finish() }
    }

    private func finish() {
        guard let continuation = continuation.take() else { return }
        timer?.cancel()
        // A callback must not be replaced while it runs.
        channel.onLoop { $0.dropCallbacks() }
        continuation.resume(returning: tally)
    }
}
