internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// Copies the messages that exchanges route, through a temporary queue. The queue is exclusive, so the broker deletes it
/// with its bindings when the connection ends, even if this process is killed.
///
/// `TailPlan` decides its bindings, and ``Inbox`` its pace. `MessageFeedWorker` runs it for the browser, as it runs the
/// reading of a stream or a ``QueueHold``.
final class ExchangeTail: DrainingSource {
    /// The maximum total size of the messages in the temporary queue, in bytes (`x-max-length-bytes`).
    private static let backlogBytes: Int64 = 32 << 20
    /// The same for a tail without a rate, and how many messages the broker sends to such a tail ahead of its acks.
    private static let eagerBacklogBytes: Int64 = 128 << 20
    private static let eagerPrefetch = 2_000
    /// How often the length of the temporary queue is checked.
    private static let checkInterval = Duration.seconds(1)
    /// The exchange's bindings and the queue's statistics are read again after this many checks of the queue's length.
    private static let checksPerReading = 5
    /// How long closing the tail may spend on removing bindings.
    private static let unbindTime = Duration.milliseconds(500)
    /// How long draining may take in all, and how long of that it waits for the rest of the queue.
    private static let drainTime = Duration.seconds(8)
    private static let deliveryTime = Duration.seconds(2)
    private static let drainInterval = Duration.milliseconds(20)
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
        try await tail.declareQueues()
        // Before binding, check that no policy makes the queue reject publishes.
        _ = try await tail.inspectQueue(at: endpoint)
        // The prefetch count enforces the rate, because `dequeue` acknowledges each message a second later.
        try await inbox.consume(tail.queue, prefetch: UInt16(clamping: order.rate ?? eagerPrefetch), isStream: false)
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

    /// Where the temporary queue dead-letters the copies that it drops. Only a tail without a rate declares this queue.
    /// It keeps one copy, which proves a drop even if the broker's statistics have not counted it yet.
    private var droppedQueue: String { queue + ".dropped" }

    private func declareQueues() async throws(ClientError) {
        let isEager = order.rate == nil
        let bytes = isEager ? Self.eagerBacklogBytes : Self.backlogBytes
        var declarations = [Self.declaration(of: queue, length: order.backlog, bytes: bytes)]
        if isEager { declarations.append(Self.declaration(of: droppedQueue, length: 1, bytes: bytes)) }
        try await inbox.channel.call(all: declarations)
    }

    /// The arguments are explicit in order to override the vhost's default queue type and any policy that happens to
    /// match the queue's name.
    private static func declaration(of queue: String, length: Int, bytes: Int64) -> QueueDeclare {
        let arguments: FieldTable = [
            "x-queue-type": .string("classic"),
            "x-max-length": .int64(Int64(length)), "x-max-length-bytes": .int64(bytes),
            // With a policy's `reject-publish`, a full queue would make the broker nack the publishers' messages.
            "x-overflow": .string("drop-head"),
            // A policy's dead-letter exchange would send the dropped copies to a real queue.
            "x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string(queue + ".dropped"),
        ]
        return QueueDeclare(queue: queue, exclusive: true, arguments: arguments)
    }

    var tail: TailStatus? {
        var tail = status.withLock { $0 }
        tail.skipped += inbox.skipped
        return tail
    }

    /// Returns up to `count` messages, and acknowledges them a second later. The prefetch count equals the tail's rate
    /// per second, so this delay enforces that rate.
    func dequeue(atMost count: Int) throws(EndpointError) -> [ReadMessage] {
        try inbox.dequeue(atMost: count, acknowledgeAfter: .seconds(1))
    }

    func close() async {
        watching.withLock { $0.take() }?.cancel()
        await inbox.close()
    }

    func drain() async {
        let watcher = watching.withLock { $0.take() }
        watcher?.cancel()
        // The caller may have been cancelled, and the broker may not answer.
        let draining = Task {
            await watcher?.value
            try? await emptyQueue()
        }
        await uncancelled { _ = await draining.value(within: Self.drainTime) }
    }

    private func emptyQueue() async throws {
        try await bind(TailPlan(bindings: []))
        let deadline = ContinuousClock.now + Self.deliveryTime
        while try await updateQueueLength() > 0, .now < deadline { try await Task.sleep(for: Self.drainInterval) }
    }

    /// Adds and removes bindings of the temporary queue so that they match the plan.
    private func bind(_ plan: TailPlan) async throws(ClientError) {
        let currentBindings = status.withLock { $0.plan.bindings }
        try await unbind(currentBindings.subtracting(plan.bindings), on: inbox.channel)
        try await inbox.channel.call(
            all: plan.bindings.subtracting(currentBindings).map {
                QueueBind(
                    queue: queue, exchange: $0.exchange, routingKey: $0.key, arguments: FieldTable(json: $0.arguments))
            })
        status.withLock { $0.plan = plan }
    }

    private func unbind(_ bindings: Set<TailPlan.Binding>, on channel: ClientChannel) async throws(ClientError) {
        try await channel.call(
            all: bindings.map {
                QueueUnbind(
                    queue: queue, exchange: $0.exchange, routingKey: $0.key, arguments: FieldTable(json: $0.arguments))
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

    /// Keeps the queue's bindings in step with those that they copy, and counts dropped messages. If the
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
        } catch  where Task.isCancelled {
            return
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
        let queueInfo = try await endpoint.queue(vhost: order.target.vhost, name: queue)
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
        let isFull =
            order.rate == nil ? try await inbox.channel.count(droppedQueue).ready > 0 : waiting >= order.backlog
        status.withLock {
            $0.waiting = waiting
            $0.wasFull = $0.wasFull || isFull
        }
        return waiting
    }
}
