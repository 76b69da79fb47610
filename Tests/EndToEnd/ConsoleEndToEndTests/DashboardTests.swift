import Testing
import WarrenBasics
import WarrenConsoleKit
import WarrenManagementClient
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenConsoleApp
@testable import WarrenOverviewPanels
@testable import WarrenQueuePanels

@Suite("the overview on real brokers", .integration, .ownThread, .serialized)
struct DashboardTests {
    /// Leaves 120 messages in a bound queue, of which a consumer holds 7. Another queue gets a confirmed flow.
    private static let clients = """
        import pika, select, sys
        connection = pika.BlockingConnection(pika.URLParameters(sys.argv[1]))
        channel, holder = connection.channel(), connection.channel()
        channel.exchange_declare("shop", "topic", durable=True)
        for name in ["held", "flow"]:
            channel.queue_declare(name, durable=True)
            channel.queue_bind(name, "shop", name + ".#")
        channel.confirm_delivery()
        for _ in range(120):
            channel.basic_publish("shop", "held", b"x")
        holder.basic_qos(prefetch_count=7)
        holder.basic_consume("held", lambda *_: None)
        channel.basic_consume("flow", lambda *_: None, auto_ack=True)
        print("ready", flush=True)
        while not select.select([sys.stdin], [], [], 0.05)[0]:
            channel.basic_publish("shop", "flow", b"x")
            connection.process_data_events()
        """

    @Test("each size shows exchanges, queues, unacked, confirms and nodes as Warren reports them")
    func warren() async throws { try await compare(try await TestBroker.warren()) }

    @Test(
        "each size shows exchanges, queues, unacked, confirms and nodes as RabbitMQ reports them",
        arguments: RabbitMQRelease.available(.v3_10, .v4_3))
    func rabbitMQ(_ release: RabbitMQRelease) async throws { try await compare(try await TestBroker.rabbitMQ(release)) }

    private func compare(_ broker: TestBroker) async throws {
        defer { broker.stop() }
        let clients = try ChildProcess([Repository.python, "-c", Self.clients, Clients.patient(broker.uri)])
        defer { clients.stop() }
        _ = try await clients.line(within: patience)
        let headless = try HeadlessConsole(try #require(broker.managementURL), mover: ShovelMover(endpoints: []))
        await headless.press(["1"])
        await #expect(throws: Never.self) {
            try await headless.wait(for: "the broker's figures at each size") { state in
                [(80, 24), (120, 40), (200, 55)].allSatisfy { shows(state, at: Size(columns: $0, rows: $1)) }
            }
        }
        await headless.close()
    }

    /// The counts are those that the clients have made. The rates are those of the broker's last answers.
    private func shows(_ state: ConsoleState, at size: Size) -> Bool {
        let monitor = state.monitor
        guard let confirms = monitor.overview.value?.messageStats.confirm?.rate, confirms > 0,
            let routed = monitor.exchanges.value?.items.first(where: { $0.name == "shop" })?.publishIn?.rate,
            let memory = monitor.nodes.value?.first?.memUsed
        else { return false }
        var sized = state
        sized.size = size
        let frame = sized.render()
        let expected: [DashboardBox: [String]] = [
            .exchanges: ["shop", Figures.perSecond(routed), "held", "flow"], .queues: ["held 113"],
            .unacked: ["Unacked 7", "held 7/7"], .confirms: [Figures.perSecond(confirms), "0 late"],
            .nodes: ["1 of 1 up", Figures.bytes(memory)], .attention: ["A consumer seems stuck held"],
        ]
        let areas = OverviewPanel.layout(sized, focus: .queues).areas
        return expected.allSatisfy { box, texts in
            guard let area = areas[box] else { return false }
            let words = (area.row..<area.endRow).flatMap { row in
                frame.line(ChromeLayout(size).panel.row + row).dropFirst(area.column).prefix(area.columns)
                    .split { $0 == " " || $0 == ">" || $0 == "·" || ("─"..."▪").contains($0) }
            }
            let text = " \(words.joined(separator: " ")) "
            return texts.allSatisfy { text.contains(" \($0) ") }
        }
    }
}
