import Testing
import WarrenAMQPClient
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenConsoleApp

/// A RabbitMQ with more queues than one page holds.
@Suite("many queues on a real broker", .integration, .ownThread)
struct ManyQueuesTests {
    @Test(
        "queues are counted by Prometheus, filtered in the console and purged, and the chart begins with the past",
        arguments: RabbitMQRelease.available(.v4_3))
    func counted(_ release: RabbitMQRelease) async throws {
        let broker = try await TestBroker.rabbitMQ(release, plugins: ["rabbitmq_prometheus"])
        let odd = #"say "hi" \ grüße"#
        let script = """
            import pika, sys
            with pika.BlockingConnection(pika.URLParameters(sys.argv[1])) as connection:
                channel = connection.channel()
                for name in [sys.argv[2]] + [f"q{number}" for number in range(520)]:
                    channel.queue_declare(name, durable=True)
                for _ in range(7):
                    channel.basic_publish("", sys.argv[2], b"x")
            """
        _ = try Command.output([Repository.python, "-c", script, Clients.patient(broker.uri), odd])
        let uri = try AMQPURI(broker.uri)
        let address = try #require(broker.managementURL)
        try await waitForHistory(at: address)
        let headless = try HeadlessConsole(address, mover: MessageMover { () in [uri] })
        await #expect(throws: Never.self) { try await purge(odd, at: headless) }
        await headless.close()
        #expect(try Clients.look(at: odd, at: broker.uri).ready == 0)
    }

    /// Waits until the broker has had the messages in its samples for some time. Its earlier zeros count as unknown.
    private func waitForHistory(at address: String) async throws {
        let url = try EndpointURL(address)
        let endpoint = try RemoteEndpoint(url, credentials: Credentials(for: url, environment: [:]), limits: .patient)
        await #expect(throws: Never.self) {
            try await eventually("an old sample with the messages", every: .seconds(1)) {
                let samples = try await endpoint.keptSamples(of: .overview)
                return samples.first { $0.age >= .seconds(15) && $0.figures[.ready] == 7 }
            }
        }
        await endpoint.shutdown()
    }

    private func purge(_ name: String, at headless: HeadlessConsole) async throws {
        await headless.press(["2", "/"] + "~^say ready=7".map(Key.character) + [.enter])
        try await headless.wait(for: "the row with its counts and its state") { state in
            state.queues.rows.map(\.ref.name) == [name] && state.queues.rows[0].queue?.state != nil
                && state.render().text.contains("1 of 521 queues")
        }
        #expect(headless.state.monitor.counted?.counts.source == .prometheus(nodes: ["warrentest@localhost"]))
        await headless.press([" ", "p"])
        try await headless.answer { dialog in
            (dialog as? ConfirmDialog)?.focus == .confirm ? .enter : .tab
        }
        await headless.press(["1"])
        try await headless.wait(for: "samples from before the console started") {
            $0.monitor.history.overview.contains { $0.time < .seconds(-2) && $0.ready == 7 }
        }
    }
}
