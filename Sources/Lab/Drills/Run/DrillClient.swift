internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenLoad

/// A client for experiments: one connection with one channel. The body of each message begins with the message's
/// number. The client records the confirms and deliveries that arrive, so that an experiment can wait for them.
final class DrillClient: Sendable {
    /// Where and how messages are published.
    struct Route {
        var exchange = ""
        var key = ""
        var isPersistent = true
        var isMandatory = true
        var bodyBytes = 100

        static func queue(_ name: String) -> Route { Route(key: name) }
    }

    /// The broker's answer to a publish.
    struct Answer {
        enum Kind { case confirmed, refused, returned }

        let number: Int
        let kind: Kind
        let at: ContinuousClock.Instant
        /// The time since the publish.
        let waited: Duration
    }

    struct Delivery {
        let number: Int
        let tag: UInt64
        let isRedelivered: Bool
    }

    /// Who acknowledges deliveries.
    enum Acks {
        /// The broker treats each delivery as acknowledged when it sends it (`no-ack`).
        case automatic
        /// The client acknowledges each delivery as it arrives.
        case atOnce
        /// The experiment acknowledges deliveries by calling `acknowledge(through:)`.
        case byHand
    }

    /// What has happened on the channel.
    struct Seen {
        var answers: [Answer] = []
        var deliveries: [Delivery] = []
        /// The error that ended the channel or its consumer.
        var end: ClientError?
        fileprivate var isClosed = false
        fileprivate var isConfirming = false
        fileprivate var acksAtOnce = false
        /// The publishes that are neither confirmed nor nacked yet, by delivery tag.
        fileprivate var unanswered: [UInt64: (number: Int, at: ContinuousClock.Instant)] = [:]
        /// An ack or nack with the `multiple` flag is applied from this delivery tag on, because all earlier tags are
        /// already answered.
        fileprivate var nextMultipleStart: UInt64 = 1
        fileprivate var lastPublishedTag: UInt64 = 0
        /// The numbers of the messages that the broker has returned as unroutable, but has not yet confirmed or nacked.
        fileprivate var returned: Set<Int> = []
    }

    /// How long a broker may take to reply to a method. It is half of ``DrillRun/stepTimeout``, which leaves time for a
    /// second attempt.
    static let replyLimit = DrillRun.stepTimeout / 2

    let node: DrillNode
    private let seen = Mutex(Seen())
    private let connection: ClientConnection
    private let channel: ClientChannel

    var product: String { connection.product }
    /// Why the channel has ended; nil while it is open.
    var end: ClientError? { seen.withLock { $0.end } }
    var isClosed: Bool { seen.withLock { $0.isClosed } }

    init(_ node: DrillNode) async throws {
        let connection = try await ClientConnection.open(node.uri)
        self.node = node
        self.connection = connection
        channel = try await Self.withTimeLimit(connection, limit: Self.replyLimit) {
            try await connection.openChannel()
        }
        installCallbacks()
    }

    /// Records the channel's confirms, returns, deliveries and end in `seen`.
    private func installCallbacks() {
        channel.onLoop { [weak self] channel in
            channel.onConfirm = { [weak self] tag, multiple, isAck in
                self?.recordAnswer(tag: tag, multiple: multiple, isAck: isAck)
            }
            channel.onReturn = { [weak self] message in
                let number = Self.number(in: message.body)
                self?.seen.withLock { _ = $0.returned.insert(number) }
            }
            channel.onDelivery = { [weak self] in self?.recordDelivery($0) }
            channel.onEnd = { [weak self] error in self?.recordEnd(error) }
            // The channel may have ended since it was opened.
            if let failure = channel.failure { channel.onEnd?(failure) }
            channel.onCancel = { [weak self] _ in
                self?.recordEnd(.refused(code: ReplyCode.notFound.rawValue, text: "it has cancelled the consumer"))
            }
        }
    }

    /// Records why the channel or its consumer has ended. Only the first reason is kept.
    private func recordEnd(_ error: ClientError) { seen.withLock { $0.end = $0.end ?? error } }

    // MARK: Asking

    /// Sends a method and waits for the reply. Without a reply in time it closes the connection, and throws
    /// `ClientError.unreachable`.
    @discardableResult
    func call(_ method: some MethodPayload & Sendable, within limit: Duration = replyLimit) async throws -> Method {
        try await Self.withTimeLimit(connection, limit: limit) { try await channel.call(method) }
    }

    func selectConfirms() async throws {
        seen.withLock { $0.isConfirming = true }
        try await call(ConfirmSelect())
    }

    /// Runs `work`, and aborts the connection if `limit` passes or the task is cancelled first. The abort makes `work`
    /// fail, which ends the wait.
    /// - Throws: `ClientError.unreachable` if the limit has passed, and otherwise the error of `work`.
    private static func withTimeLimit<Value>(
        _ connection: ClientConnection, limit: Duration, _ work: () async throws -> Value
    ) async throws -> Value {
        let deadline = ContinuousClock.now + limit
        let timer = Task {
            try await Task.sleep(until: deadline)
            await connection.abort()
        }
        defer { timer.cancel() }
        do {
            return try await withTaskCancellationHandler(
                operation: work, onCancel: { Task { await connection.abort() } })
        } catch ClientError.disconnected where .now >= deadline {
            throw ClientError.unreachable("no answer within \(limit.words)")
        }
    }

    /// The number of ready messages in a queue.
    func count(_ queue: String) async throws -> Int {
        guard case .queueDeclareOK(let reply) = try await call(QueueDeclare(queue: queue, passive: true)) else {
            throw ClientError.protocolViolation("a reply other than queue.declare-ok")
        }
        return Int(reply.messageCount)
    }

    /// Waits until `condition` returns true. `what` names the awaited event in the error message of a timeout.
    /// - Throws: The channel's error if it ends first, `DrillError.late` after `limit`, or `DrillError.setup` if the
    ///   broker blocks publishers.
    func wait(for what: String, within limit: Duration = DrillRun.stepTimeout, until condition: (Seen) -> Bool)
        async throws
    {
        let deadline = ContinuousClock.now + limit
        var nextBlockCheck = ContinuousClock.now + Self.blockCheckInterval
        while true {
            if .now > nextBlockCheck {
                try await checkNotBlocked()
                nextBlockCheck += Self.blockCheckInterval
            }
            let (isDone, end) = seen.withLock { (condition($0), $0.end) }
            if isDone { return }
            if let end { throw end }
            guard .now < deadline else { throw DrillError.late(what, limit) }
            try await Task.sleep(for: .milliseconds(1))
        }
    }

    /// How often a waiting client checks whether the broker blocks it.
    private static let blockCheckInterval = Duration.seconds(2)

    /// Throws `DrillError.setup` if a resource alarm blocks publishers, so that the alarm is not mistaken for a failed
    /// experiment.
    private func checkNotBlocked() async throws {
        let reason = await withCheckedContinuation { continuation in
            channel.onLoop { continuation.resume(returning: $0.blockedReason) }
        }
        if let reason { throw DrillError.setup("the broker blocks publishers: \(reason)") }
    }

    func close() async {
        let wasClosed = seen.withLock { exchange(&$0.isClosed, with: true) }
        if wasClosed { return }
        await connection.close()
    }

    /// Closes the socket without an AMQP close, as if the client's process had died.
    func crash() async {
        seen.withLock { $0.isClosed = true }
        await connection.abort()
    }

    // MARK: Publishing

    /// Publishes a message for each number, without waiting.
    func publish(_ numbers: some Collection<Int> & Sendable, to route: Route) {
        let transientMode: UInt8 = 1
        let persistentMode: UInt8 = 2
        let template = PublishTemplate(
            exchange: route.exchange, routingKey: route.key, mandatory: route.isMandatory,
            properties: BasicProperties(deliveryMode: route.isPersistent ? persistentMode : transientMode))
        channel.onLoop { [self] channel in
            var body = [UInt8](repeating: 0, count: max(route.bodyBytes, MemoryLayout<Int>.size))
            for number in numbers {
                body.withUnsafeMutableBytes { $0.storeBytes(of: number, as: Int.self) }
                body.withUnsafeBytes { channel.publish(template, body: $0) }
            }
            recordPublishes(numbers)
        }
    }

    /// In confirm mode, remembers the delivery tag and the time of each publish.
    private func recordPublishes(_ numbers: some Collection<Int> & Sendable) {
        let now = ContinuousClock.now
        seen.withLock { seen in
            guard seen.isConfirming else { return }
            for number in numbers {
                seen.lastPublishedTag += 1
                seen.unanswered[seen.lastPublishedTag] = (number, now)
            }
        }
    }

    /// Publishes in confirm mode and returns the answers to all the messages.
    @discardableResult
    func publishAndWait(_ numbers: some Collection<Int> & Sendable, to route: Route) async throws -> [Answer] {
        publish(numbers, to: route)
        try await wait(for: "the answers to its publishes") { $0.answers.count >= numbers.count }
        return takeAnswers()
    }

    /// Publishes in confirm mode. Throws unless the broker confirms every message, because the experiment depends on
    /// them.
    func fill(_ numbers: some Collection<Int> & Sendable, to route: Route) async throws {
        let confirmed = try await publishAndWait(numbers, to: route).confirmed
        if confirmed >= numbers.count { return }
        throw DrillError.setup(
            "the broker confirmed only \(confirmed) of \(numbers.count) messages; a policy may limit the queue")
    }

    /// Returns and clears the broker's answers to publishes that have arrived since the last call.
    func takeAnswers() -> [Answer] { seen.withLock { exchange(&$0.answers, with: []) } }

    /// Turns a `basic.ack` or `basic.nack` into one ``Answer`` for each unanswered publish that it covers.
    private func recordAnswer(tag: UInt64, multiple: Bool, isAck: Bool) {
        let now = ContinuousClock.now
        seen.withLock { seen in
            guard tag <= seen.lastPublishedTag else { return }
            let firstTag = multiple ? seen.nextMultipleStart : tag
            for settledTag in stride(from: firstTag, through: tag, by: 1) {
                guard let (number, publishedAt) = seen.unanswered.removeValue(forKey: settledTag) else { continue }
                // A nack takes precedence over a return, because LavinMQ 2.9 sends both for a mandatory message that a
                // full queue refuses.
                let wasReturned = seen.returned.remove(number) != nil
                let kindOfAck: Answer.Kind = wasReturned ? .returned : .confirmed
                let kind = isAck ? kindOfAck : .refused
                seen.answers.append(Answer(number: number, kind: kind, at: now, waited: now - publishedAt))
            }
            if multiple { seen.nextMultipleStart = max(seen.nextMultipleStart, tag + 1) }
        }
    }

    // MARK: Consuming

    /// Starts consuming from a queue. A prefetch of 0 means no limit.
    func consume(_ queue: String, prefetch: Int = 0, acks: Acks) async throws {
        seen.withLock { $0.acksAtOnce = acks == .atOnce }
        try await call(BasicQos(prefetchCount: UInt16(clamping: prefetch)))
        try await call(BasicConsume(queue: queue, noAck: acks == .automatic))
    }

    /// Returns and clears the deliveries that have arrived since the last call.
    func takeDeliveries() -> [Delivery] { seen.withLock { exchange(&$0.deliveries, with: []) } }

    /// Waits for at least `count` new deliveries, and returns all new ones.
    func takeDeliveries(atLeast count: Int = 1, waitingFor what: String) async throws -> [Delivery] {
        try await wait(for: what) { $0.deliveries.count >= count }
        return takeDeliveries()
    }

    /// Acknowledges a delivery and all earlier ones.
    func acknowledge(through delivery: Delivery) { channel.onLoop { $0.acknowledge(delivery.tag, multiple: true) } }

    private func recordDelivery(_ delivery: ClientChannel.Delivery) {
        let record = Delivery(
            number: Self.number(in: delivery.body), tag: delivery.tag, isRedelivered: delivery.isRedelivered)
        let acksAtOnce = seen.withLock { seen in
            seen.deliveries.append(record)
            return seen.acksAtOnce
        }
        if acksAtOnce { channel.acknowledge(delivery.tag, multiple: false) }
    }

    /// Returns the number with which a body begins, or -1 if the body is too short to be from a drill.
    private static func number(in body: UnsafeRawBufferPointer) -> Int {
        body.count < MemoryLayout<Int>.size ? -1 : body.loadUnaligned(as: Int.self)
    }
}

extension [DrillClient.Answer] {
    /// The number of messages that the broker has confirmed without returning them.
    var confirmed: Int { count { $0.kind == .confirmed } }
    var refused: Int { count { $0.kind == .refused } }
    var returned: Int { count { $0.kind == .returned } }
}
