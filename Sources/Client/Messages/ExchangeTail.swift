internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// Copies the messages of an exchange through a temporary queue. The queue is exclusive, so the broker deletes it with
/// its bindings when the connection ends, even if this process is killed.
///
/// `TailPlan` decides its bindings, and ``Inbox`` its pace. `MessageFeedWorker` runs it for the browser, as it runs the
/// reading of a stream or a ``QueueHold``.
final class ExchangeTail: MessageSource {
    /// The maximum total size of the messages in the temporary queue, in bytes (`x-max-length-bytes`).
    private static let backlogBytes: Int64 = 32 << 20
    /// How often the length of the temporary queue is checked.
    private static let checkInterval = Duration.seconds(1)
    /// The exchange's bindings and the queue's statistics are read again after this many checks of the queue's length.
    private static let checksPerReading = 5
    /// How long closing the tail may spend on removing bindings.
    private static let unbindTime = Duration.milliseconds(500)
    /// How many bindings are removed in one round trip.
    private static let unbindBatch = 16

    private let order: TailOrder
    private let queue = TailOrder.queuePrefix + String(UInt64.random(in: .min ... .max), radix: 16)
    private let inbox: Inbox
    private let status = Mutex(TailStatus(plan: TailPlan(bindings: [])))
    private let watching = Mutex<Task<Void, Never>?>(nil)

    private init(_ order: TailOrder, _ inbox: Inbox) {
        self.order = order
        self.inbox = inbox
    }

    /// Declares the temporary queue, consumes it into `inbox`, binds it as the plan says, and starts the periodic
    /// checks.
    static func begin(
        _ order: TailOrder, _ plan: TailPlan, into inbox: Inbox, at endpoint: any Inspecting
    ) async throws -> ExchangeTail {
        let tail = ExchangeTail(order, inbox)
        try await inbox.channel.call(QueueDeclare(queue: tail.queue, exclusive: true, arguments: tail.arguments))
        // Before binding, check that no policy makes the queue reject publishes.
        _ = try await tail.inspectQueue(at: endpoint)
        // The prefetch count enforces the rate, because `dequeue` acknowledges each message a second later.
        try await inbox.consume(tail.queue, prefetch: UInt16(clamping: order.rate), isStream: false)
        inbox.beforeClosing { [weak tail] in try await tail?.deleteQueue(on: $0) }
        do {
            try await withTaskCancellationHandler {
                try await tail.bind(plan)
            } onCancel: {
                inbox.fail("the tail was stopped")
            }
        } catch {
            await tail.close()
            throw error
        }
        tail.watching.withLock { $0 = Task { await tail.watch(endpoint) } }
        return tail
    }

    /// The arguments of the temporary queue. They are explicit in order to override the vhost's default queue type and
    /// any policy that happens to match the queue's name.
    private var arguments: FieldTable {
        [
            "x-queue-type": .string("classic"),
            "x-max-length": .int64(Int64(order.backlog)), "x-max-length-bytes": .int64(Self.backlogBytes),
            // With a policy's `reject-publish`, a full queue would make the broker nack the publishers' messages.
            "x-overflow": .string("drop-head"),
            // A policy's dead-letter exchange would send the dropped copies to a real queue. Dead-letter them to a
            // queue that does not exist instead.
            "x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string(queue + ".dropped"),
        ]
    }

    var tail: TailStatus? { status.withLock { $0 } }

    /// Returns up to `count` messages, and acknowledges them a second later. The prefetch count equals the tail's rate
    /// per second, so this delay enforces that rate.
    func dequeue(atMost count: Int) throws(EndpointError) -> [ReadMessage] {
        try inbox.dequeue(atMost: count, acknowledgeAfter: .seconds(1))
    }

    func close() async {
        watching.withLock { $0.take() }?.cancel()
        await inbox.close()
    }

    /// Adds and removes bindings of the temporary queue so that they match the plan.
    private func bind(_ plan: TailPlan) async throws(ClientError) {
        let currentBindings = status.withLock { $0.plan.bindings }
        let exchange = order.exchange.name
        try await unbind(currentBindings.subtracting(plan.bindings), on: inbox.channel)
        try await inbox.channel.call(
            all: plan.bindings.subtracting(currentBindings).map {
                QueueBind(
                    queue: queue, exchange: exchange, routingKey: $0.key, arguments: FieldTable(json: $0.arguments))
            })
        status.withLock { $0.plan = plan }
    }

    private func unbind(_ bindings: Set<TailPlan.Binding>, on channel: ClientChannel) async throws(ClientError) {
        let exchange = order.exchange.name
        try await channel.call(
            all: bindings.map {
                QueueUnbind(
                    queue: queue, exchange: exchange, routingKey: $0.key, arguments: FieldTable(json: $0.arguments))
            })
    }

    /// Unbinds and deletes the temporary queue. If an exclusive queue disappears with its connection, RabbitMQ 4.3
    /// nacks the publishes on their way to it, although the other queues have received them. Deleting the queue makes
    /// such nacks rare, and unbinding it first avoids them. Unbinding has a time limit, because a thousand bindings
    /// would take longer than the console waits when it quits.
    private func deleteQueue(on channel: ClientChannel) async throws(ClientError) {
        let deadline = ContinuousClock.now + Self.unbindTime
        var stillBound = ArraySlice(status.withLock { $0.plan.bindings })
        while !stillBound.isEmpty, .now < deadline {
            try await unbind(Set(stillBound.prefix(Self.unbindBatch)), on: channel)
            stillBound = stillBound.dropFirst(Self.unbindBatch)
        }
        try await channel.call(QueueDelete(queue: queue))
    }

    // MARK: Watching

    /// Keeps the queue's bindings in step with the exchange's other bindings, and counts dropped messages. If the
    /// bindings cannot be read, the tail ends, because an outdated binding would keep routing messages that should be
    /// reported as unroutable.
    private func watch(_ endpoint: any Inspecting) async {
        var checks = 0
        // How many messages have left the queue, whether they were delivered or dropped.
        var departedCount = 0
        do {
            while true {
                try await Task.sleep(for: Self.checkInterval)
                // Messages that left the queue but never arrived here were dropped. `departedCount` is from an earlier
                // check, so that messages still in transit are not counted.
                let droppedCount = departedCount - inbox.received
                status.withLock { $0.skipped = max($0.skipped, droppedCount) }
                checks += 1
                var publishedCount: Int?
                if checks.isMultiple(of: Self.checksPerReading) {
                    try await bind(try await TailPlan.read(order, at: endpoint))
                    publishedCount = try await inspectQueue(at: endpoint)
                }
                let readyCount = try await updateQueueLength()
                // A negative count from the broker is treated as 0, so that the subtraction cannot overflow.
                if let publishedCount { departedCount = max(0, publishedCount) - readyCount }
            }
        } catch EndpointError.notBegun(_, let reason) {
            inbox.fail(reason)
        } catch let error as EndpointError {
            inbox.fail("the tail cannot check its bindings: \(error.message)")
        } catch {
            inbox.fail("\(error)")
        }
    }

    /// Returns how many messages the broker has put into the queue; nil while it has no statistics. Throws if a policy
    /// makes the queue reject publishes: on LavinMQ (2.9.1) a policy's `overflow` overrides the queue's argument.
    private func inspectQueue(at endpoint: any Inspecting) async throws(EndpointError) -> Int? {
        let queueInfo = try await endpoint.queue(vhost: order.exchange.vhost, name: queue)
        if queueInfo.effectivePolicyDefinition?["overflow"] == "reject-publish",
            try await endpoint.capabilities().has(.policyOverridesOverflow)
        {
            throw .notBegun(
                "the tail",
                reason:
                    "the policy \(queueInfo.policy ?? queueInfo.operatorPolicy ?? "") would make its queue reject the "
                    + "publishers' messages; exclude \(TailOrder.queuePrefix)* from that policy")
        }
        return queueInfo.messageStats?.publish?.value
    }

    /// Reads how many messages wait in the temporary queue, records that in the status, and returns it.
    private func updateQueueLength() async throws(ClientError) -> Int {
        let waiting = try await inbox.channel.count(queue).ready
        status.withLock {
            $0.waiting = waiting
            $0.wasFull = $0.wasFull || waiting >= order.backlog
        }
        return waiting
    }
}
