import Testing
import WarrenManagementClient
import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenConsoleApp

@Suite("a RabbitMQ whose statistics are switched off", .integration, .ownThread, .serialized)
struct WithoutStatisticsTests {
    @Test(
        "queues have their depths and limits, alarms are shown, and connections are listed",
        arguments: RabbitMQRelease.available(.v4_3),
        ["management.disable_stats", "management_agent.disable_metrics_collector"])
    func console(_ release: RabbitMQRelease, setting: String) async throws {
        let broker = try await TestBroker.rabbitMQ(
            release, config: ["\(setting) = true", "vm_memory_high_watermark.absolute = 1MB"])
        defer { broker.stop() }
        let url = try #require(broker.managementURL)
        func call(_ method: String, _ path: String, _ body: String) throws {
            _ = try WarrenTestSupport.Command.output([
                "curl", "-sSf", "--noproxy", "*", "-u", "guest:guest", "-X", method, "\(url)/api/\(path)",
                "-H", "content-type: application/json", "-d", body,
            ])
        }
        try call("PUT", "policies/%2F/cap", #"{"pattern": "work", "definition": {"max-length": 3}}"#)
        try Clients.declare("work", durable: true, at: broker.uri)
        let (consumer, _) = try await Clients.hold(0, of: "work", prefetch: 1, at: broker.uri)
        defer { consumer.stop() }
        // The alarm does not block a publish over HTTP.
        for _ in 1...3 {
            let message = #"{"properties": {}, "routing_key": "work", "payload": "m", "payload_encoding": "string"}"#
            try call("POST", "exchanges/%2F/amq.default/publish", message)
        }
        let headless = try HeadlessConsole(url, mover: ShovelMover(endpoints: []))
        func see(_ texts: String...) async throws {
            try await headless.wait(for: "\(texts)") { state in
                let screen = state.render().text
                return texts.allSatisfy { screen.contains($0) }
            }
        }
        do {
            await headless.press(["2"])
            try await see("ready 3 ", "✖ memory", "work: full at 3")
            await headless.press([.enter])
            try await headless.wait(for: "the queue by itself") { $0.monitor.queue.value?.messagesReady == 3 }
            try await see("unknown: statistics are off", "work: full at 3")
            await headless.press(["4"])
            try await headless.wait(for: "the connection") {
                $0.monitor.connections.value?.items.map(\.user) == ["guest"]
            }
            await headless.press(["1"])
            try await see("ready 3 ", "Publishers are blocked", "memory alarm", "statistics are off")
            await headless.press(["5"])
            try await see(
                setting == "management.disable_stats"
                    ? "the broker reports no statistics for it"
                    : "The broker lists no channels: its statistics are disabled.")
        } catch {
            Issue.record(error)
        }
        await headless.close()
    }
}
