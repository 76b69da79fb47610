internal import NIOCore
internal import NIOPosix
internal import Synchronization
internal import WarrenAMQP
package import WarrenAMQPClient
package import WarrenDrillModel
package import WarrenManagementModel

/// Returns AMQP addresses that are verified to belong to the broker that the console shows. If `vhost` is given, it
/// replaces the vhost in each address.
package typealias ProvenAddresses = @Sendable (_ vhost: String?) async throws(EndpointError) -> [AMQPURI]

/// Measures outages as a client sees them. The probe declares one quorum queue through each node, so that each node
/// leads one queue. Then it publishes to and consumes from every queue through every node. Like most clients, it does
/// not reconnect just because confirms are late.
package struct ConfirmProbe: ConfirmProbing {
    package typealias Target = (name: String, address: AMQPURI)

    private static let reportInterval: Duration = .milliseconds(500)
    /// How long a node may take to delete the queues.
    private static let deletionTimeout: Duration = .seconds(5)

    private let targets: @Sendable (_ vhost: String) async throws(EndpointError) -> [Target]

    /// Creates a probe. When the probe starts, it calls `targets` to find the nodes that serve its vhost.
    package init(targets: @escaping @Sendable (_ vhost: String) async throws(EndpointError) -> [Target]) {
        self.targets = targets
    }

    /// Returns a random name for a new probe.
    package static func name() -> String { ProbeReading.prefix + String(UInt32.random(in: 0 ... .max), radix: 36) }

    /// Declares the queues and measures until the task is cancelled. Then it deletes the queues and sends a last
    /// report.
    /// - Parameters:
    ///   - name: The vhost of the queues, and the prefix of their names.
    ///   - origin: The instant from which the times in the reports are counted.
    ///   - report: Receives each reading.
    package func run(
        _ name: QueueID, origin: ContinuousClock.Instant, report: @escaping @Sendable (ProbeReading) -> Void
    ) async {
        let now = { @Sendable in Milliseconds(origin.duration(to: .now)) }
        var lastReading = ProbeReading(name, at: now())
        report(lastReading)
        var nodes: [Target] = []
        var queues: [String] = []
        do {
            nodes = try await targets(name.vhost)
            try await declare(name.name, through: nodes, recordingIn: &queues)
            let ledger = ProbeLedger(name, nodes: nodes.map(\.name), queues: queues, at: now())
            let run = ProbeRun(ledger, queues: queues, now: now)
            lastReading = await Self.measure(run, through: nodes, report: report)
        } catch {
            if !Task.isCancelled { lastReading.failure = "\(error)" }
        }
        // The deletion needs a new task, because this one is cancelled.
        let isDeleted = await Task { [nodes, queues] in await Self.delete(queues, through: nodes) }.value
        if !isDeleted {
            lastReading.failure =
                lastReading.failure ?? "its queues could not be deleted; the broker does that after 5 minutes"
        }
        lastReading.hasEnded = true
        report(lastReading)
    }

    /// Runs a client for each node and reports periodically, until the task is cancelled. Returns the last reading.
    private static func measure(_ run: ProbeRun, through nodes: [Target], report: @Sendable (ProbeReading) -> Void)
        async -> ProbeReading
    {
        await withDiscardingTaskGroup { group in
            for (index, node) in nodes.enumerated() {
                group.addTask { await run.keepClientsRunning(at: node.address, node: index) }
            }
            // Cancellation makes the sleep throw, which ends the loop.
            repeat { report(run.reading()) } while (try? await Task.sleep(for: reportInterval)) != nil
            return run.reading()
        }
    }

    /// Declares a queue through each node that answers, and appends its name to `queues`. Even after an error, `queues`
    /// lists every queue that may exist, so that the caller can delete them.
    /// - Throws: `ClientError` if no node answers or a declaration fails.
    private func declare(_ name: String, through nodes: [Target], recordingIn queues: inout [String]) async throws {
        let arguments = Self.queueArguments
        var failure = ClientError.unreachable("no address is known")
        for (index, node) in nodes.enumerated() {
            let connection: ClientConnection
            do { connection = try await ClientConnection.open(node.address) } catch {
                failure = error
                continue
            }
            let queue = "\(name).\(index + 1)"
            queues.append(queue)
            do {
                try await connection.openChannel().call(QueueDeclare(queue: queue, durable: true, arguments: arguments))
                await connection.close()
            } catch {
                await connection.abort()
                // Only a refusal proves that the queue was not created. After other errors it must be deleted.
                if case .refused = error { queues.removeLast() }
                throw error
            }
        }
        if queues.isEmpty { throw failure }
    }

    /// The arguments of a quorum queue that is led by the node that declares it, and that expires when unused.
    private static var queueArguments: FieldTable {
        var arguments = FieldTable()
        arguments["x-queue-type"] = .bytes(Array("quorum".utf8))
        arguments["x-queue-leader-locator"] = .bytes(Array("client-local".utf8))
        arguments["x-expires"] = .int32(Int32(ProbeReading.expiry / .milliseconds(1)))
        return arguments
    }

    /// Asks all nodes at once to delete the queues, because any one node may hang. Returns whether a node succeeded.
    private static func delete(_ queues: [String], through nodes: [Target]) async -> Bool {
        if queues.isEmpty { return true }
        let (results, resultsContinuation) = AsyncStream.makeStream(of: Bool.self)
        for node in nodes {
            Task { resultsContinuation.yield(await delete(queues, at: node.address)) }
        }
        return await results.prefix(nodes.count).contains(true)
    }

    /// Deletes the queues through one node, and returns whether that succeeded in time.
    private static func delete(_ queues: [String], at address: AMQPURI) async -> Bool {
        guard let connection = try? await ClientConnection.open(address) else { return false }
        let deletions = queues.map { QueueDelete(queue: $0) }
        let timeout = Task {
            let hasTimedOut = (try? await Task.sleep(for: deletionTimeout)) != nil
            if hasTimedOut { await connection.abort() }
        }
        defer { timeout.cancel() }
        let isDeleted = (try? await connection.openChannel().call(all: deletions)) != nil
        await connection.close()
        return isDeleted
    }
}

/// The publishers and consumers of a running probe.
private final class ProbeRun: Sendable {
    /// A publisher pauses while this many of its messages are unconfirmed.
    private static let maxUnconfirmed = 100
    /// The publisher reconnects after this many nacks in a row. After the loss of a node, some channels of RabbitMQ
    /// 3.10 refuse every message permanently, while a new channel works.
    private static let maxRefusals = 5

    /// All connections share this event loop, so that each periodic round of publishes wakes only one thread.
    private let loop = MultiThreadedEventLoopGroup.singleton.next()
    private let ledger: Mutex<ProbeLedger>
    private let queues: [String]
    private let now: @Sendable () -> Milliseconds

    init(_ ledger: ProbeLedger, queues: [String], now: @escaping @Sendable () -> Milliseconds) {
        self.ledger = Mutex(ledger)
        self.queues = queues
        self.now = now
    }

    func reading() -> ProbeReading { ledger.withLock { $0.reading(at: now()) } }

    /// Publishes and consumes through one node, and reconnects after each failure, until the task is cancelled. The
    /// reason for each failure is recorded in the ledger, under the index `node`.
    func keepClientsRunning(at address: AMQPURI, node: Int) async {
        repeat {
            let failure: ClientError?
            do {
                let connection = try await ClientConnection.open(address, on: loop)
                ledger.withLock { $0.note(trouble: nil, of: node) }
                failure = await withTaskCancellationHandler {
                    await runClients(on: connection, node: node)
                } onCancel: {
                    // Abort instead of closing, because a node that hangs would never reply to a close.
                    Task { await connection.abort() }
                }
            } catch {
                failure = error
            }
            ledger.withLock { $0.note(trouble: failure.map { "\($0)" }, of: node) }
        } while (try? await Task.sleep(for: ProbeReading.interval)) != nil
    }

    /// Runs a publisher and a consumer for every queue until one of them fails, and returns its error. Each publisher
    /// and consumer has its own channel, so that none waits for another.
    private func runClients(on connection: ClientConnection, node: Int) async -> ClientError? {
        await withTaskGroup(of: ClientError?.self) { group in
            for queue in queues.indices {
                group.addTask { await self.publish(on: connection, ProbeLedger.Route(node: node, queue: queue)) }
                group.addTask { await self.consume(self.queues[queue], on: connection) }
            }
            let firstFailure: ClientError? = await group.next() ?? nil
            group.cancelAll()
            await connection.abort()
            return firstFailure
        }
    }

    /// Records and acknowledges a queue's deliveries until the consumer fails. Returns the error, or nil if the task is
    /// cancelled.
    private func consume(_ queue: String, on connection: ClientConnection) async -> ClientError? {
        let (failures, failureSink) = AsyncStream.makeStream(of: ClientError.self)
        do {
            let channel = try await connection.openChannel()
            channel.onLoop { channel in
                channel.onDelivery = { [self, unowned channel] delivery in
                    if let number = Int(String(decoding: delivery.body, as: UTF8.self)) {
                        ledger.withLock { $0.deliver(number) }
                    }
                    channel.acknowledge(delivery.tag, multiple: false)
                }
                channel.onCancel = { _ in failureSink.yield(.unreachable("the broker cancelled the consumer")) }
                channel.onEnd = { failureSink.yield($0) }
            }
            try await channel.call(BasicConsume(queue: queue))
        } catch {
            return error
        }
        return await failures.first { _ in true }
    }

    /// Publishes one numbered message in each ``ProbeReading/interval`` until the channel fails. Returns the error, or
    /// nil if the task is cancelled.
    private func publish(on connection: ClientConnection, _ route: ProbeLedger.Route) async -> ClientError? {
        let queue = queues[route.queue]
        let state = NIOLoopBoundBox.makeBoxSendingValue(PublisherState(), eventLoop: connection.eventLoop)
        let (failures, failureSink) = AsyncStream.makeStream(of: ClientError.self)
        let channel: ClientChannel
        do {
            channel = try await connection.openChannel()
            channel.onLoop { self.installCallbacks(on: $0, route: route, state: state, failureSink: failureSink) }
            try await channel.call(ConfirmSelect())
        } catch {
            return error
        }
        let persistent = BasicProperties(deliveryMode: 2)
        let template = PublishTemplate(exchange: "", routingKey: queue, properties: persistent)
        @Sendable func publishAndReschedule(_ channel: ClientChannel) {
            guard !state.value.isOver else { return }
            // Schedule the next call before checking for room, so that a full channel does not end the publishing.
            channel.onLoop(atNextMultipleOf: ProbeReading.interval, publishAndReschedule)
            guard state.value.unconfirmed.count < Self.maxUnconfirmed, channel.isWritable else { return }
            let number = ledger.withLock { $0.publish() }
            state.value.recordPublish(number)
            Array(String(number).utf8).withUnsafeBytes { channel.publish(template, body: $0) }
        }
        channel.onLoop(publishAndReschedule)
        defer { channel.onLoop { _ in state.value.isOver = true } }
        return await failures.first { _ in true }
    }

    /// Makes a publishing channel record its confirms in the ledger. The channel's end is reported to `failureSink`,
    /// and so are `maxRefusals` nacks in a row.
    private func installCallbacks(
        on channel: ClientChannel, route: ProbeLedger.Route, state: NIOLoopBoundBox<PublisherState>,
        failureSink: AsyncStream<ClientError>.Continuation
    ) {
        channel.onConfirm = { [self] tag, multiple, isAck in
            let isSettled = { (entry: (tag: UInt64, number: Int)) in multiple ? entry.tag <= tag : entry.tag == tag }
            if isAck {
                for entry in state.value.unconfirmed where isSettled(entry) {
                    ledger.withLock { $0.confirm(entry.number, on: route, at: now()) }
                }
            }
            state.value.unconfirmed.removeAll(where: isSettled)
            state.value.refusals = isAck ? 0 : state.value.refusals + 1
            if state.value.refusals >= Self.maxRefusals { failureSink.yield(.unreachable("every message was refused")) }
        }
        channel.onEnd = { failureSink.yield($0) }
    }

    /// The state of one publishing channel.
    private struct PublisherState {
        private var lastTag: UInt64 = 0
        var unconfirmed: [(tag: UInt64, number: Int)] = []
        /// The number of nacks since the last ack.
        var refusals = 0
        /// Whether the publisher has ended, which stops its periodic publishes.
        var isOver = false

        mutating func recordPublish(_ number: Int) {
            lastTag += 1
            unconfirmed.append((lastTag, number))
        }
    }
}
