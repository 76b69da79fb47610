import Synchronization
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenAMQPServer
import WarrenDrillModel
import WarrenDrills
import WarrenEngine
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenLoad

/// The state of these clients is confined to an event loop, and an access from another thread traps.
@Suite("The lab's clients when they are cancelled or their broker stops", .timeLimit(.minutes(10)))
struct LabCancellationTests {
    // MARK: The load generator

    @Test("a cancelled load round closes its connections and deletes its queue", arguments: [false, true])
    func loadIsCancelled(usesTransactions: Bool) async throws {
        let fixture = try await Fixture()
        let round = await fixture.startLoad(usesTransactions: usesTransactions)
        round.cancel()
        await #expect(throws: CancellationError.self) { try await round.value }
        try await fixture.waitUntilClientsAreGone()
        #expect(try await fixture.broker.endpoint.overview().objectTotals.queues == 0)
        try await fixture.broker.stop()
    }

    @Test("a load round fails when its broker stops", arguments: [false, true])
    func loadLosesItsBroker(usesTransactions: Bool) async throws {
        let fixture = try await Fixture()
        let round = await fixture.startLoad(usesTransactions: usesTransactions)
        try await fixture.broker.stop()
        await #expect(throws: ClientError.self) { try await round.value }
    }

    @Test("a stopped load publisher commits its open transaction, and reports when its broker stops")
    func loadPublisherStops() async throws {
        let fixture = try await Fixture()
        try await fixture.channel.call(QueueDeclare(queue: "load", durable: true))
        var plan = LoadPlan()
        plan.transactionSize = 50
        plan.publishRate = 1
        let connection = try await ClientConnection.open(fixture.uri)
        let channel = try await connection.openChannel()
        try await channel.call(TxSelect())
        let template = PublishTemplate(routingKey: "load", properties: BasicProperties())
        let publisher = LoadPublisher(
            plan: plan, templates: [template], first: 0, channel: channel, on: connection.eventLoop)
        publisher.start()
        try await eventually("the first publish") { publisher.published > 0 ? true : nil }

        await publisher.stop()
        try await eventually("the commit") { publisher.confirmed == 50 ? true : nil }
        #expect(publisher.published == 50)
        #expect(try await fixture.readyMessages(in: "load") == 50)

        try await fixture.broker.stop()
        try await eventually("the publisher's failure") { publisher.failure }
    }

    @Test("a load consumer that loses its connection reports it, and its unacknowledged deliveries are requeued")
    func loadConsumerIsCutOff() async throws {
        let fixture = try await Fixture()
        try await fixture.channel.call(QueueDeclare(queue: "load", durable: true))
        try await fixture.fill("load", with: 25)
        var plan = LoadPlan()
        plan.ackBatch = 10
        let connection = try await ClientConnection.open(fixture.uri)
        let channel = try await connection.openChannel()
        let consumer = LoadConsumer(plan: plan, channel: channel, on: connection.eventLoop)
        await consumer.attach()
        try await channel.call(BasicConsume(queue: "load"))
        try await eventually("all deliveries") { consumer.consumed == 25 ? true : nil }
        // The broker replies after it has handled the acks of the two full batches.
        try await channel.call(BasicQos())

        await connection.abort()
        try await eventually("the consumer's failure") { consumer.failure }
        try await fixture.wait(forReadyMessages: 5, in: "load")
        try await fixture.broker.stop()
    }

    // MARK: The demo

    @Test("a cancelled demo publisher closes its connection, and its confirmed messages are in the queue")
    func demoPublisherIsCancelled() async throws {
        let fixture = try await Fixture()
        let (client, ledger) = try await fixture.startDemoPublisher()
        await client.cancel()
        try await fixture.waitUntilClientsAreGone()
        #expect(try await fixture.readyMessages(in: "mail") >= ledger.counts.confirmed)
        try await fixture.broker.stop()
    }

    @Test("a demo publisher gives up its channel when its broker stops, and can be cancelled while it reconnects")
    func demoPublisherLosesItsBroker() async throws {
        let fixture = try await Fixture()
        let (client, _) = try await fixture.startDemoPublisher()
        try await fixture.broker.stop()
        await client.waitUntilChannelIsGivenUp()
        await client.cancel()
    }

    @Test("a cancelled demo consumer closes its connection, and its unacknowledged deliveries are requeued")
    func demoConsumerIsCancelled() async throws {
        let fixture = try await Fixture()
        let client = try await fixture.startStuckDemoConsumer(backlog: 25)
        await client.cancel()
        try await fixture.waitUntilClientsAreGone()
        try await fixture.wait(forReadyMessages: 25, in: "payments")
        try await fixture.broker.stop()
    }

    @Test("a demo consumer gives up its channel when its broker stops, and can be cancelled while it reconnects")
    func demoConsumerLosesItsBroker() async throws {
        let fixture = try await Fixture()
        let client = try await fixture.startStuckDemoConsumer(backlog: 25)
        try await fixture.broker.stop()
        await client.waitUntilChannelIsGivenUp()
        await client.cancel()
    }

    // MARK: The probe

    @Test("a cancelled probe closes its connections and deletes its queue")
    func probeIsCancelled() async throws {
        let fixture = try await Fixture()
        let probe = try await RunningProbe(at: fixture.uri)
        let last = try #require(await probe.cancel())
        #expect(last.hasEnded)
        #expect(last.failure == nil)
        #expect(last.lost == 0)
        try await fixture.waitUntilClientsAreGone()
        #expect(try await fixture.broker.endpoint.overview().objectTotals.queues == 0)
        try await fixture.broker.stop()
    }

    @Test("a probe whose broker stops reports the node, and says at its end that its queue is left")
    func probeLosesItsBroker() async throws {
        let fixture = try await Fixture()
        let probe = try await RunningProbe(at: fixture.uri)
        try await fixture.broker.stop()
        try await eventually("the node's trouble") { probe.latest?.nodes.first?.trouble }
        let last = try #require(await probe.cancel())
        #expect(last.hasEnded)
        #expect(last.failure?.hasPrefix("its queues could not be deleted") == true)
    }
}

/// A broker, and one connection through which a test prepares and inspects its queues.
private struct Fixture {
    let broker: RunningBroker
    let uri: AMQPURI
    let connection: ClientConnection
    let channel: ClientChannel

    init() async throws {
        let broker = try await RunningBroker.start()
        self.broker = broker
        uri = try AMQPURI("amqp://\(try #require(broker.amqpAddress))")
        connection = try await ClientConnection.open(uri)
        channel = try await connection.openChannel()
    }

    func fill(_ queue: String, with count: Int) async throws {
        let template = PublishTemplate(routingKey: queue, properties: BasicProperties())
        channel.onLoop { channel in
            for _ in 0..<count { Array("body".utf8).withUnsafeBytes { channel.publish(template, body: $0) } }
        }
        try await wait(forReadyMessages: count, in: queue)
    }

    func readyMessages(in queue: String) async throws -> Int {
        guard case .queueDeclareOK(let reply) = try await channel.call(QueueDeclare(queue: queue, passive: true)) else {
            throw ClientError.protocolViolation("a reply other than queue.declare-ok")
        }
        return Int(reply.messageCount)
    }

    func wait(forReadyMessages count: Int, in queue: String) async throws {
        try await eventually("\(count) ready messages in \(queue)") {
            try await readyMessages(in: queue) == count ? true : nil
        }
    }

    /// Waits until the fixture's own connection is the only one.
    func waitUntilClientsAreGone() async throws {
        try await eventually("the clients' connections to close") {
            try await broker.endpoint.overview().objectTotals.connections == 1 ? true : nil
        }
    }

    /// Starts a round that would last an hour, and returns once it has consumed a message.
    func startLoad(usesTransactions: Bool) async -> Task<LoadReport, any Error> {
        var plan = LoadPlan()
        plan.seconds = 3600
        plan.confirmWindow = usesTransactions ? 0 : 10
        plan.transactionSize = usesTransactions ? 10 : 0
        // With rate limits, both clients have timers pending when the round ends.
        plan.publishRate = 1000
        plan.consumeRate = 100
        plan.ackBatch = 5
        plan.prefetch = 10
        let generator = LoadGenerator(uri: uri, plan: plan, progressInterval: .milliseconds(10))
        let (reports, continuation) = AsyncStream.makeStream(of: LoadProgress.self)
        let round = Task {
            defer { continuation.finish() }
            return try await generator.run { continuation.yield($0) }
        }
        for await progress in reports where progress.consumed > 0 { break }
        return round
    }

    /// Starts the publisher of the queue "mail", and returns once it has a confirm.
    func startDemoPublisher() async throws -> (RunningDemoClient, DeliveryAudits) {
        let flow = try await declareFlow("mail")
        let ledger = DeliveryAudits([flow])
        let publisher = DemoPublisher(flow: flow, publisher: 0, rate: 1, ledger: ledger, beat: DemoBeat())
        let client = RunningDemoClient(on: line) { try await publisher.run($0, on: $1, $2) }
        try await eventually("a confirm") { ledger.counts.confirmed > 0 ? true : nil }
        return (client, ledger)
    }

    /// Starts the consumer of the queue "payments", and returns once it holds the 10 deliveries that it never acknowledges.
    func startStuckDemoConsumer(backlog: Int) async throws -> RunningDemoClient {
        let flow = try await declareFlow("payments")
        try await fill(flow.queue, with: backlog)
        let consumer = DemoConsumer(
            flow: flow, ledger: DeliveryAudits([flow]), repairs: DemoRepairs(), topology: topology, beat: DemoBeat())
        let client = RunningDemoClient(on: line) { try await consumer.run($0, on: $1, $2) }
        try await wait(forReadyMessages: backlog - 10, in: flow.queue)
        return client
    }

    private var topology: DemoTopology { DemoTopology(uris: [uri], group: connection.eventLoop) }
    private var line: DemoLine {
        DemoLine(uris: [uri], service: DemoService("test", node: 0), group: connection.eventLoop)
    }

    private func declareFlow(_ queue: String) async throws -> DemoFlow {
        let flow = try #require(DemoFlow.all.first { $0.queue == queue })
        try await topology.declare(flow, on: channel)
        return flow
    }
}

/// A publisher or consumer of the demo that runs in a task of its own.
private struct RunningDemoClient {
    private let task: Task<Void, Never>
    private let givenUpChannels: AsyncStream<Void>

    init(on line: DemoLine, _ work: @escaping DemoLine.Work) {
        let (channels, continuation) = AsyncStream.makeStream(of: Void.self)
        givenUpChannels = channels
        task = Task {
            await line.runRepeatedly { channel, eventLoop, ending in
                defer { continuation.yield() }
                try await work(channel, eventLoop, ending)
            }
        }
    }

    func waitUntilChannelIsGivenUp() async {
        for await _ in givenUpChannels { break }
    }

    /// Cancels the client and waits until it has returned.
    func cancel() async {
        task.cancel()
        await task.value
    }
}

/// A probe of one node that runs in a task of its own.
private struct RunningProbe {
    private final class Readings: Sendable {
        let latest = Mutex<ProbeReading?>(nil)
    }

    private let task: Task<Void, Never>
    private let readings: Readings

    /// Starts the probe, and returns once it has reported a confirm.
    init(at uri: AMQPURI) async throws {
        let readings = Readings()
        self.readings = readings
        let probe = ConfirmProbe { _ in [(name: "node", address: uri)] }
        task = Task {
            await probe.run(QueueID(vhost: "/", name: ConfirmProbe.name()), origin: .now) { reading in
                readings.latest.withLock { $0 = reading }
            }
        }
        try await eventually("a confirm") { (latest?.confirmed ?? 0) > 0 ? true : nil }
    }

    var latest: ProbeReading? { readings.latest.withLock { $0 } }

    /// Cancels the probe and returns its last reading.
    func cancel() async -> ProbeReading? {
        task.cancel()
        await task.value
        return latest
    }
}
