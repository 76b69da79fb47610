import Synchronization
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenManagementModel
import WarrenMessages
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

/// Tails an exchange and reads a stream by keys, while another client checks that nothing changes for it.
@Suite("the live tail on RabbitMQ", .integration, .ownThread, .serialized)
struct TailTests {
    /// A mandatory publisher with confirms.
    private final class Publisher: Sendable {
        let channel: ClientChannel
        let answers = Mutex((sent: UInt64(0), waiting: Set<UInt64>(), nacks: 0, returned: 0))

        init(_ connection: ClientConnection) async throws {
            channel = try await connection.openChannel()
            channel.onLoop { [weak self] channel in
                channel.onReturn = { [weak self] _ in self?.answers.withLock { $0.returned += 1 } }
                channel.onConfirm = { [weak self] tag, isMultiple, isAck in
                    self?.answers.withLock {
                        $0.waiting = $0.waiting.filter { isMultiple ? $0 > tag : $0 != tag }
                        if !isAck { $0.nacks += 1 }
                    }
                }
            }
            try await channel.call(ConfirmSelect())
        }

        func publish(_ bodies: [String], to exchange: String, key: String) async throws {
            let template = PublishTemplate(exchange: exchange, routingKey: key, mandatory: true)
            answers.withLock {
                $0.waiting.formUnion($0.sent + 1...$0.sent + UInt64(bodies.count))
                $0.sent += UInt64(bodies.count)
            }
            channel.onLoop { channel in
                for body in bodies { Array(body.utf8).withUnsafeBytes { channel.publish(template, body: $0) } }
            }
            try await eventually("the confirms") { answers.withLock { $0.waiting.isEmpty ? true : nil } }
        }

        func ready(_ queue: String) async throws -> UInt32? {
            let found = try await channel.call(QueueDeclare(queue: queue, passive: true))
            return if case .queueDeclareOK(let queue) = found { queue.messageCount } else { nil }
        }
    }

    @Test(
        "a tail takes nothing, nacks nothing and dead-letters nothing under a hostile policy; a stream is read whole",
        arguments: RabbitMQRelease.available(.v4_3))
    func nothingIsTaken(release: RabbitMQRelease) async throws {
        let broker = try await TestBroker.rabbitMQ(release)
        let uri = try AMQPURI(broker.uri)
        let mover = MessageMover { () throws(EndpointError) in [uri] }
        let headless = try HeadlessConsole(try #require(broker.managementURL), mover: mover)
        let connection = try await ClientConnection.open(uri)
        let publisher = try await Publisher(connection)
        try await tail(headless, publisher)
        try await readStream(headless, publisher)
        try await stopWhileBeginning(headless.client)
        try await endTails(on: broker, connection, headless.client.endpoint)
        // Reading a classic queue as a stream would delete its messages.
        await #expect(throws: EndpointError.notBegun("reading", reason: "real is not a stream")) {
            try await mover.begin(
                .stream(QueueID(vhost: "/", name: "real"), from: .first), at: headless.client.endpoint)
        }
        await connection.close()
        await headless.close()
        broker.stop()
    }

    private func tail(_ headless: HeadlessConsole, _ publisher: Publisher) async throws {
        let channel = publisher.channel
        let endpoint = headless.client.endpoint
        try await channel.call(all: ["real", "dead"].map { QueueDeclare(queue: $0, durable: true) })
        try await channel.call(QueueBind(queue: "real", exchange: "amq.topic", routingKey: "order.*"))
        try await channel.call(QueueBind(queue: "dead", exchange: "amq.fanout"))
        let hostile: [String: JSONValue] = ["overflow": "reject-publish", "dead-letter-exchange": "amq.fanout"]
        try await endpoint.setPolicy(
            PolicyInfo(vhost: "/", name: "all", pattern: ".*", appliesTo: "queues", definition: hostile))
        await headless.run("tail amq.topic")
        await headless.press("*.eu".map(Key.character))
        try await headless.answer { _ in .enter }
        try await headless.wait(for: "the tail") { $0.feed?.phase == .running }

        try await publisher.publish(["unroutable"], to: "amq.topic", key: "refund.eu")
        try await publisher.publish(["other key"], to: "amq.topic", key: "order.us")
        let large = String(repeating: "x", count: 1 << 20)
        try await publisher.publish([large] + (1..<1_000).map { "\($0)" }, to: "amq.topic", key: "order.eu")
        try await headless.wait(for: "every copy to be shown or counted as skipped") {
            ($0.feed?.log.receivedCount ?? 0) + ($0.feed?.tail?.skipped ?? 0) == 1_000
        }
        let rows = try #require(headless.state.feed).log.rows.map(\.message)
        #expect(
            rows.count < 500 && rows.allSatisfy { $0.routingKey == "order.eu" } && rows.last?.body == Array("999".utf8))
        #expect(rows[0].size == 1 << 20 && rows[0].body.count == ReadMessage.keptBytes)
        #expect(zip(rows, rows.dropFirst(50)).allSatisfy { $1.receivedAt - $0.receivedAt >= 999 })
        #expect(try await [publisher.ready("real"), publisher.ready("dead")] == [1_001, 0])
        #expect(publisher.answers.withLock { $0.returned == 1 && $0.nacks == 0 })

        try await channel.call(QueueUnbind(queue: "real", exchange: "amq.topic", routingKey: "order.*"))
        try await headless.wait(for: "the tail to unbind too") { $0.feed?.tail?.plan.bindings.isEmpty == true }
        try await publisher.publish(["unroutable now"], to: "amq.topic", key: "order.eu")
        #expect(publisher.answers.withLock { $0.returned } == 2)
        await headless.press([.escape])
        try await eventually("the end of the temporary queue") {
            try await endpoint.reader.queues(in: "/").map(\.name).sorted() == ["dead", "real"] ? true : nil
        }
    }

    /// RabbitMQ 4.3.6 nacks publishes if a bound exclusive queue ends with its connection.
    private func endTails(on broker: TestBroker, _ connection: ClientConnection, _ endpoint: any Inspecting)
        async throws
    {
        let channel = try await connection.openChannel()
        let nacks = Atomic(0)
        try await channel.call(QueueBind(queue: "real", exchange: "amq.direct"))
        try await channel.call(ConfirmSelect())
        // Each answer is followed by as many publishes, so that some are always on their way.
        channel.onLoop { channel in
            let template = PublishTemplate(exchange: "amq.direct", routingKey: "")
            var sent: UInt64 = 0
            channel.onConfirm = { [weak channel] tag, _, isAck in
                if !isAck { nacks.add(1, ordering: .relaxed) }
                while sent < tag + 20 {
                    Array("busy".utf8).withUnsafeBytes { channel?.publish(template, body: $0) }
                    sent += 1
                }
            }
            channel.onConfirm?(0, false, true)
        }
        for key in ["Escape", "q"] {
            let count = try await eventually("a broker that is quick enough") { () -> Int? in
                let terminal = try await TmuxSession([Repository.warren, try #require(broker.managementURL)])
                try await terminal.wait(forText: " live")
                try terminal.type(":tail amq.direct")
                try terminal.press("Enter")
                try await terminal.wait(forText: "unroutable")
                try await terminal.confirm("Tail")
                try await terminal.wait(forText: "busy")
                let before = nacks.load(ordering: .relaxed)
                let pressedAt = ContinuousClock.now
                try terminal.press(key)
                try await eventually("the end of the temporary queue") {
                    try await endpoint.reader.queues(in: "/").contains { $0.exclusive == true } ? nil : true
                }
                withExtendedLifetime(terminal) {}
                // After two seconds the console leaves the queue to the broker, as the guide says.
                let count = nacks.load(ordering: .relaxed) - before
                return count > 0 && .now - pressedAt > .seconds(2) ? nil : count
            }
            #expect(count == 0, "nacks after \(key)")
        }
    }

    /// A stop interrupts a tail that is slow to begin.
    private func stopWhileBeginning(_ client: PollingClient) async throws {
        let (asked, ask) = AsyncStream<Void>.makeStream()
        let mover = MessageMover { () async throws(EndpointError) in
            ask.finish()
            await #expect(throws: CancellationError.self) { try await Task.sleep(for: .seconds(90)) }
            throw .cancelled
        }
        let worker = MessageFeedWorker(
            BrokerServices(endpoint: client.endpoint, monitor: client, mover: mover, post: { _ in }))
        let order = TailOrder(exchange: ObjectID(vhost: "/", name: "amq.fanout"))
        let beginning = Task {
            defer { ask.finish() }
            return try await worker.begin(.tail(order), Ticket(number: 1), at: client.endpoint)
        }
        for await _ in asked {}
        worker.close()
        #expect(try await beginning.value == false)
    }

    private func readStream(_ headless: HeadlessConsole, _ publisher: Publisher) async throws {
        try await publisher.channel.call(
            QueueDeclare(queue: "events", durable: true, arguments: ["x-queue-type": .string("stream")]))
        try await publisher.publish((0..<1_200).map { "\($0)" }, to: "", key: "events")
        await headless.run("read events")
        await headless.press(["1", "7"])
        try await headless.answer { _ in .enter }
        try await headless.press(.pageDown, until: "the last offset") { $0.feed?.offsets?.latest == 1_199 }
        let rows = try #require(headless.state.feed).log.rows.map(\.message)
        #expect(
            rows.map(\.offset) == Array(17..<1_200)
                && rows.allSatisfy { ShownBody($0).text == $0.offset.map { "\($0)" } })
    }
}
