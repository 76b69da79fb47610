import Foundation
import Testing
import WarrenBroker
import WarrenTestSupport

@Suite("Embedding the engine")
struct EmbeddedBrokerTests {
    @Test("the guide's example runs")
    func example() async throws {
        // Guide: begin
        let broker = try await EmbeddedBroker.start()
        let connection = try await broker.connect()
        try await connection.declareQueue("orders")
        for number in 1...3 {
            // Returns when the broker has confirmed it; throws when no queue takes it.
            try await connection.publish(Array("order \(number)".utf8), routingKey: "orders")
        }
        var seen: [String] = []
        for try await delivery in try await connection.consume("orders", prefetch: 10) {
            seen.append(String(decoding: delivery.body, as: UTF8.self))
            try await delivery.acknowledge()
            if seen.count == 3 { break }
        }
        await connection.close()
        try await broker.stop()
        // Guide: end
        #expect(seen == ["order 1", "order 2", "order 3"])
    }

    @Test("the guide shows the example that this test runs")
    func guide() throws {
        let source = try String(contentsOf: URL(filePath: #filePath), encoding: .utf8)
        let body = source.split(separator: "// Guide: begin\n")[1].split(separator: "        // Guide: end")[0]
        let lines = body.split(separator: "\n", omittingEmptySubsequences: false).map { $0.dropFirst(8) }
        let example = lines.joined(separator: "\n").trimmingCharacters(in: .whitespacesAndNewlines)
        #expect(
            try String(contentsOf: Repository.root.appending(path: "docs/embedding.md"), encoding: .utf8)
                .contains(example))
    }

    @Test("a durable queue and its message are back after a restart on the same directory")
    func restart() async throws {
        let folder = try TemporaryFolder()
        var options = EmbeddedBroker.Options()
        options.dataDirectory = folder.path
        let first = try await EmbeddedBroker.start(options)
        let connection = try await first.connect()
        try await connection.declareQueue("orders")
        try await connection.publish([1], routingKey: "orders")
        try await first.stop()
        let second = try await EmbeddedBroker.start(options)
        #expect(try await second.queue("orders")?.ready == 1)
        #expect(try await second.queue("mail") == nil)
        try await second.stop()
        withExtendedLifetime(folder) {}
    }

    @Test("a cluster has an address of each kind for each node, and serves through another node after a crash")
    func cluster() async throws {
        let files = Repository.root.appending(path: "Tests/Client/AMQPClientTests/Certificates").path
        var options = EmbeddedBroker.Options(nodes: 3, allowsFaults: true)
        options.managementPort = 0
        options.tls = .init(certificateFile: files + "/server.pem", keyFile: files + "/server.key")
        let broker = try await EmbeddedBroker.start(options)
        #expect(Set(broker.amqpAddresses + broker.amqpsAddresses + broker.managementAddresses).count == 9)
        try await broker.inject(.node(broker.nodeNames[0], .crash))
        await #expect(throws: BrokerError.stopped) { try await broker.connect() }
        let connection = try await broker.connect(to: "warren2@localhost")
        try await connection.declareQueue("orders")
        #expect(try await broker.queue("orders")?.node == "warren2@localhost")
        await #expect(throws: EmbeddedBroker.Failure.self) { try await broker.inject(.node("nobody", .crash)) }
        try await broker.stop()
    }

    @Test("options that cannot work are refused with the reason")
    func invalidOptions() async {
        let cases: [((inout EmbeddedBroker.Options) -> Void, String)] = [
            ({ $0.nodes = 0 }, "from 1 to 7"), ({ $0.managementPort = -1 }, "a port must be"),
            (
                {
                    $0.nodes = 3
                    $0.amqpPort = nil
                }, "needs amqpPort"
            ), ({ $0.allowsFaults = true }, "need a cluster"),
            ({ $0.tls = .init(certificateFile: "/missing.pem", keyFile: "/missing.key") }, "/missing."),
        ]
        for (change, reason) in cases {
            var options = EmbeddedBroker.Options()
            change(&options)
            let failure = await #expect(throws: EmbeddedBroker.Failure.self) { try await EmbeddedBroker.start(options) }
            #expect(failure?.description.contains(reason) == true, "\(reason)")
        }
    }

    @Test("a publish that no queue takes throws, and the others are confirmed")
    func returned() async throws {
        let broker = try await EmbeddedBroker.start()
        let connection = try await broker.connect()
        try await connection.declareQueue("here")
        await #expect(throws: BrokerError.returned) {
            try await connection.publish([1], routingKey: "nowhere")
        }
        try await connection.publish([2], routingKey: "here")
        try await broker.stop()
    }

    @Test("what an embedded consumer did not acknowledge comes back, flagged as redelivered")
    func redelivery() async throws {
        let broker = try await EmbeddedBroker.start()
        let first = try await broker.connect()
        try await first.declareQueue("work")
        try await first.publish([7], routingKey: "work")
        for try await delivery in try await first.consume("work") {
            #expect(!delivery.isRedelivered)
            break
        }
        await first.close()
        let second = try await broker.connect()
        for try await delivery in try await second.consume("work") {
            #expect(delivery.isRedelivered)
            #expect(delivery.body == [7])
            break
        }
        try await broker.stop()
    }

    @Test("a body of several megabytes arrives whole")
    func largeBody() async throws {
        let broker = try await EmbeddedBroker.start()
        let connection = try await broker.connect()
        try await connection.declareQueue("large")
        let body = (0..<5_000_001).map { UInt8(truncatingIfNeeded: $0 &* 31) }
        try await connection.publish(body, routingKey: "large")
        for try await delivery in try await connection.consume("large") {
            #expect(delivery.body == body)
            break
        }
        try await broker.stop()
    }

    @Test("wrong credentials are refused with RabbitMQ's words")
    func credentials() async throws {
        let broker = try await EmbeddedBroker.start()
        await #expect(
            throws: BrokerError.refused(
                code: 403,
                text: "ACCESS_REFUSED - Login was refused using authentication mechanism PLAIN. For details see the "
                    + "broker logfile.")
        ) {
            try await broker.connect(password: "wrong")
        }
        try await broker.stop()
    }

    @Test("a stopped broker fails calls instead of leaving them waiting")
    func stopped() async throws {
        let broker = try await EmbeddedBroker.start()
        let connection = try await broker.connect()
        try await broker.stop()
        await #expect(throws: BrokerError.stopped) { try await connection.declareQueue("late") }
        await #expect(throws: BrokerError.stopped) { _ = try await broker.connect() }
    }
}
