internal import NIOCore
internal import NIOPosix
internal import WarrenAMQP
package import WarrenAMQPClient
package import WarrenManagementModel

/// The traffic of `warren demo`: a small shop over real AMQP connections on loopback, spread over the nodes of a
/// cluster.
///
/// The shop has four problems, and the user can repair each. Invoices overflow because their consumer is slow. Payments
/// are stuck because their consumer never acknowledges. Some of the first orders are dead-lettered. An activity log goes
/// to an exchange without bindings. Each service has its own connection; if its node or link fails, the service
/// reconnects to its node or the next one.
///
/// ```swift
/// let workload = DemoWorkload(uris: cluster.amqpAddresses.map { try AMQPURI("amqp://\($0)") })
/// let traffic = Task { await workload.run() }
/// print(workload.counts)   // confirmed 4711, lost 0, duplicated 0
/// ```
package struct DemoWorkload: Sendable {
    private let uris: [AMQPURI]
    private let rate: Double
    let ledger = DeliveryAudits(DemoFlow.all)
    private let repairs = DemoRepairs()
    let beat = DemoBeat()

    /// A workload for the nodes at `uris`, at least one. `rate` multiplies the number of messages.
    package init(uris: [AMQPURI], rate: Double = 1) {
        precondition(!uris.isEmpty, "a workload needs a node")
        self.uris = uris
        self.rate = rate
    }

    /// The policies that mirror three of the demo's classic queues. The caller must set them before ``run()``. With
    /// them, one crash of the first or second node shows a leader election, a mirror promotion and an unavailable
    /// queue.
    package static let policies = [
        PolicyInfo(
            vhost: "/", name: "ha-payments", pattern: "^payments$", appliesTo: "queues",
            definition: ["ha-mode": "all", "ha-sync-mode": "automatic"]),
        PolicyInfo(
            vhost: "/", name: "ha-outbound", pattern: #"^(marketing|shipping)\."#, appliesTo: "queues",
            definition: ["ha-mode": "all", "ha-sync-mode": "automatic"]),
    ]

    /// How many of the demo's messages were confirmed, lost and duplicated since it began.
    package var counts: ClusterTimeline.Clients {
        let counts = ledger.counts
        return ClusterTimeline.Clients(
            confirmed: counts.confirmed, lost: counts.lost, duplicated: counts.duplicated)
    }

    /// Reports that the user has purged a queue. The purged messages do not count as lost. If the queue's consumer is
    /// slow, it works at full speed from now on.
    package func purged(_ queue: String) {
        _ = ledger.updateAudit(of: queue) { $0.queueEmptied() }
        if let flow = DemoFlow.all.first(where: { $0.queue == queue }), case .slow? = flow.trouble {
            repairs.repair(flow)
        }
    }

    /// Reports that the conversion of a queue to a quorum queue has started or ended. The queue's clients pause in
    /// between. A conversion also repairs the queue's slow or stuck consumer.
    package func converting(_ queue: QueueID, isRunning: Bool) {
        guard queue.vhost == "/", let flow = DemoFlow.all.first(where: { $0.queue == queue.name }) else { return }
        repairs.repair(flow)
        repairs.setConvertingQueue(isRunning ? flow.queue : nil)
    }

    /// Prepares for a fault, which takes up to 0.7 s. For the next 20 s the publishers send smaller batches every 10 ms
    /// instead of every 200 ms, at the same overall rate, so that the timeline shows exactly when confirms pause.
    package func expectFault() async { await beat.quicken() }

    /// Reports how long the console took to draw a frame. The traffic slows down while frames or confirms are slow.
    package func frameDrawn(in duration: Duration) { beat.record(.frame, duration) }

    /// The time between two checks for missing messages, and between two checks for a conversion.
    private static let checkInterval = Duration.milliseconds(250)

    /// Declares the demo's exchanges and queues on a broker that may already have some of them. Returns the broker's
    /// error text for the first one that exists with different settings, or nil if the demo can run.
    package func conflict() async -> String? {
        await DemoTopology(uris: uris, group: MultiThreadedEventLoopGroup.singleton).declareAll().first
    }

    /// Declares the demo's queues and runs its traffic until the task is cancelled.
    package func run() async { await run(until: nil, draining: .zero) }

    /// Declares the demo's queues and runs its traffic until `end` returns. Then it stops publishing and waits for
    /// undelivered messages, at most for `draining`. If `end` is nil, it runs until the task is cancelled.
    package func run(until end: (@Sendable () async -> Void)?, draining: Duration) async {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let topology = DemoTopology(uris: uris, group: group)
        await topology.declareAll()
        let consuming = Task { await consume(topology) }
        let publishing = Task { await publish(group) }
        await withTaskCancellationHandler {
            if let end {
                await end()
                publishing.cancel()
                await publishing.value
                await drain(for: draining)
                consuming.cancel()
            }
            await publishing.value
            await consuming.value
        } onCancel: {
            publishing.cancel()
            consuming.cancel()
        }
        // All clients have ended, so a failure here has no effect.
        try? await group.shutdownGracefully()
    }

    /// Runs the consumers of all flows, and the check for lost messages, until the task is cancelled.
    private func consume(_ topology: DemoTopology) async {
        await withTaskGroup(of: Void.self) { tasks in
            for flow in DemoFlow.all {
                for service in flow.consumers {
                    let consumer = DemoConsumer(
                        flow: flow, ledger: ledger, repairs: repairs, topology: topology, beat: beat)
                    // When their queue is converted, consumers pause later than publishers, so that a full queue drains
                    // a little.
                    tasks.addTask {
                        await runClient(of: flow, pausingForConversionAfter: .seconds(1)) {
                            await connection(of: service, topology.group).runRepeatedly(consumer.run)
                        }
                    }
                }
            }
            tasks.addTask { await countOverdueUntilCancelled() }
        }
    }

    private func countOverdueUntilCancelled() async {
        while !Task.isCancelled {
            ledger.countOverdue()
            try? await Task.sleep(for: Self.checkInterval)
        }
    }

    /// Runs all publishers, and adapts their beat to the load of the machine, until the task is cancelled.
    private func publish(_ group: any EventLoopGroup) async {
        await withTaskGroup(of: Void.self) { tasks in
            for flow in DemoFlow.all {
                for (number, service) in flow.publishers.enumerated() {
                    let publisher = DemoPublisher(flow: flow, publisher: number, rate: rate, ledger: ledger, beat: beat)
                    tasks.addTask {
                        await runClient(of: flow, pausingForConversionAfter: .zero) {
                            await connection(of: service, group).runRepeatedly(publisher.run)
                        }
                    }
                }
            }
            tasks.addTask { await connection(of: DemoFlow.unroutable.service, group).runRepeatedly(publishUnroutable) }
            tasks.addTask { await beat.adapt() }
        }
    }

    /// Runs `client`, but stops it `delay` after a conversion of the flow's queue begins, and restarts it when the
    /// conversion ends.
    private func runClient(
        of flow: DemoFlow, pausingForConversionAfter delay: Duration, _ client: @escaping @Sendable () async -> Void
    ) async {
        func waitUntil(isConverting: Bool) async {
            while !Task.isCancelled, repairs.isConverting(flow, for: delay) != isConverting {
                try? await Task.sleep(for: Self.checkInterval)
            }
        }
        while !Task.isCancelled {
            await withTaskGroup(of: Void.self) { tasks in
                tasks.addTask(operation: client)
                await waitUntil(isConverting: true)
                tasks.cancelAll()
            }
            await waitUntil(isConverting: false)
        }
    }

    private func connection(of service: DemoService, _ group: any EventLoopGroup) -> DemoLine {
        DemoLine(uris: uris, service: service, group: group)
    }

    /// Publishes to an exchange without bindings, without confirms.
    @Sendable
    private func publishUnroutable(_ channel: ClientChannel, _: any EventLoop, _ ending: DemoLine.Ending) async throws {
        let template = PublishTemplate(
            exchange: DemoFlow.unroutable.exchange, routingKey: "",
            properties: DemoDocument.properties(of: DemoFlow.unroutable.service))
        let bodies = DemoDocument.login.bodies()
        let ticking = Task {
            var pace = DemoPace(perSecond: DemoFlow.unroutable.perSecond)
            while !Task.isCancelled {
                let count = pace.due(at: DeliveryAudits.now, slowdown: beat.slowdown)
                channel.onLoop { channel in
                    for body in bodies.shuffled().prefix(count) {
                        body.withUnsafeBytes { channel.publish(template, body: $0) }
                    }
                }
                let pauseBetweenRounds = DemoBeat.calm * beat.slowdown
                try await Task.sleep(for: pauseBetweenRounds)
            }
        }
        defer { ticking.cancel() }
        // `ending` does not report a channel that had already ended. This otherwise useless call throws in that case.
        try await channel.call(BasicQos())
        try await ending.wait()
    }

    /// Waits at most `span` for all confirmed messages to be delivered, and then counts the missing ones as lost.
    private func drain(for span: Duration) async {
        let end = ContinuousClock.now + span
        // Also wait for messages that were counted as lost, because they may only be late.
        while ledger.undeliveredCount + ledger.counts.lost > 0, ContinuousClock.now < end, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(20))
        }
        ledger.close()
    }
}
