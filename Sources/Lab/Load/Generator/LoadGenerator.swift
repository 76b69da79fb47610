internal import NIOCore
internal import NIOPosix
internal import WarrenAMQP
package import WarrenAMQPClient

/// Publishes and consumes according to a plan, and measures rates and latencies.
///
/// It uses its own queues with unique names, and deletes them at the end, also after an error.
package struct LoadGenerator: Sendable {
    private let uri: AMQPURI
    private let plan: LoadPlan
    private let serverProcess: Int32?
    private let progressInterval: Duration
    /// The name prefix of the generator's queues.
    package var prefix = "warren.perf."

    /// Creates a generator for one broker. If the broker runs on this machine, pass its process id as `serverProcess`
    /// to measure its CPU time too.
    package init(
        uri: AMQPURI, plan: LoadPlan, serverProcess: Int32? = nil, progressInterval: Duration = .seconds(1)
    ) {
        self.uri = uri
        self.plan = plan
        self.serverProcess = serverProcess
        self.progressInterval = progressInterval
    }

    /// Runs one round and returns its results. Cancelling the task ends the round and deletes its queues.
    /// - Throws: `ClientError` if the broker is unreachable or refuses a method, `LoadError` if the message counts do
    ///   not match, or `CancellationError`.
    package func run(progress: @escaping @Sendable (LoadProgress) -> Void = { _ in }) async throws -> LoadReport {
        // One thread for publishers and one for consumers: on two cores, more would take CPU time from the broker.
        let publishing = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let consuming = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        do {
            let report = try await runRound(publishing: publishing, consuming: consuming, progress: progress)
            try await publishing.shutdownGracefully()
            try await consuming.shutdownGracefully()
            return report
        } catch {
            try? await publishing.shutdownGracefully()
            try? await consuming.shutdownGracefully()
            throw error
        }
    }

    /// Declares the queues, runs the round, and deletes the queues again, even after an error. The publishers and the
    /// consumers each use their own event loop group.
    private func runRound(
        publishing: any EventLoopGroup, consuming: any EventLoopGroup,
        progress: @escaping @Sendable (LoadProgress) -> Void
    ) async throws -> LoadReport {
        progress(LoadProgress(.preparing))
        let queues = LoadQueues(plan: plan, prefix: prefix)
        let control = try await ClientConnection.open(uri, on: consuming)
        let result: Result<LoadReport, any Error>
        do {
            try await queues.declare(on: control)
            let round = try await prepare(
                queues, product: control.product, publishing: publishing, consuming: consuming)
            result = .success(try await round.run(progress: progress, every: progressInterval))
        } catch {
            result = .failure(error)
        }
        progress(LoadProgress(.deleting))
        // Ignore a failed deletion, so that its error does not hide the round's result or error.
        try? await queues.delete(on: control)
        await control.close()
        return try result.get()
    }

    /// Opens all connections and starts the consumers, so that publishing can begin.
    private func prepare(
        _ queues: LoadQueues, product: String, publishing: any EventLoopGroup, consuming: any EventLoopGroup
    ) async throws -> LoadRound {
        var round = LoadRound(plan: plan, broker: uri.description, product: product, serverProcess: serverProcess)
        for number in 0..<plan.consumers {
            try Task.checkCancellation()
            let connection = try await ClientConnection.open(uri, on: consuming)
            round.connections.append(connection)
            round.consumers.append(try await startConsumer(number, of: queues, on: connection))
        }
        let persistentDeliveryMode: UInt8 = 2
        let properties = BasicProperties(deliveryMode: plan.isPersistent ? persistentDeliveryMode : nil)
        let templates = queues.names.map { PublishTemplate(routingKey: $0, properties: properties) }
        for number in 0..<plan.publishers {
            try Task.checkCancellation()
            let connection = try await ClientConnection.open(uri, on: publishing)
            round.connections.append(connection)
            let channel = try await openPublishingChannel(on: connection)
            let firstQueueIndex = queues.firstIndex(ofPublisher: number, of: plan.publishers)
            round.publishers.append(
                LoadPublisher(
                    plan: plan, templates: templates, first: firstQueueIndex, channel: channel, on: connection.eventLoop
                ))
        }
        return round
    }

    /// Opens a channel, and turns on confirms or transactions if the plan uses them.
    private func openPublishingChannel(on connection: ClientConnection) async throws -> ClientChannel {
        let channel = try await connection.openChannel()
        if plan.confirmWindow > 0 { try await channel.call(ConfirmSelect()) }
        if plan.transactionSize > 0 { try await channel.call(TxSelect()) }
        return channel
    }

    /// Subscribes the consumer with the index `number` to its share of the queues.
    private func startConsumer(_ number: Int, of queues: LoadQueues, on connection: ClientConnection) async throws
        -> LoadConsumer
    {
        let channel = try await connection.openChannel()
        if plan.prefetch > 0 { try await channel.call(BasicQos(prefetchCount: plan.prefetch)) }
        let consumer = LoadConsumer(plan: plan, channel: channel, on: connection.eventLoop)
        await consumer.attach()
        let consumerQueues = queues.names(ofConsumer: number, of: plan.consumers)
        let acksAutomatically = plan.ackBatch == 0
        try await channel.call(all: consumerQueues.map { BasicConsume(queue: $0, noAck: acksAutomatically) })
        return consumer
    }
}
