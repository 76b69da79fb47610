import Foundation
import Testing
import WarrenClientPanels
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConfig
@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenReports

/// A queue at its limit of 50,000, to which more is published than delivered.
private func full(_ name: String) -> QueueInfo {
    var queue = Fixture.queue(name, "classic", ready: 50_000, unacked: 0, rates: (199, 80, 80), consumers: 1)
    queue.arguments = ["x-max-length": 50_000]
    queue.effectivePolicyDefinition = [:]
    queue.consumerDetails = Fixture.stalled(ready: 0).consumerDetails
    return queue
}

@Suite("queues that lose or refuse messages")
struct MessageLossTests {
    @Test("the list of queues marks a full queue, and puts it before a longer one whose consumer is stuck")
    func marked() throws {
        var state = try Fixture.console(
            monitor: Fixture.monitor(queues: [Fixture.stalled(ready: 90_000), full("invoices")]))
        _ = state.press(["!"])
        #expect(state.queues.rows.map(\.ref.name) == ["invoices", "payments"])
        #expect(state.lines.contains { $0.contains("invoices") && $0.contains("50.0k!") })
    }

    /// A channel as RabbitMQ 4.3 shows it while a full queue refuses all its publishes.
    private static func refused(_ monitor: inout MonitorState) {
        var channel = Fixture.channels[0]
        channel.messagesUnconfirmed = 0
        channel.messagesUnacknowledged = 0
        channel.messageStats?.publish = Measured(176, rate: 13.4)
        channel.messageStats?.confirm = Measured(20, rate: 0)
        monitor.channels = Sample(value: Page(whole: [channel]), sampledAt: .seconds(60))
    }

    @Test("a publish that is counted a moment before its confirm is not taken for a refused one", arguments: [41, 43])
    func confirmUnderWay(published: Int) throws {
        var channel = Fixture.channels[0]
        channel.messagesUnconfirmed = 0
        channel.messageStats?.publish = Measured(published, rate: 1.8)
        channel.messageStats?.confirm = Measured(40, rate: 1.6)
        #expect((channel.refusedRate == nil) == (published == 41))
    }

    @Test("publishers that are refused, blocked or waiting are not summed up as 0 late")
    func confirms() throws {
        func text(_ change: (inout MonitorState) -> Void) throws -> String {
            try Fixture.console(columns: 160, rows: 40, monitor: Fixture.objects(change), panel: .overview).render()
                .text
        }
        #expect(try text { _ in }.contains(/37 waiting  0 late  0 nacked/))
        #expect(try text(Self.refused).contains(/0 waiting  0 late  ~13\/s nacked/))
        let blocked = try text { $0.nodes.value?[1].diskFreeAlarm = true }
        #expect(blocked.contains("A disk alarm blocks all publishers") && !blocked.contains("0 late"))
        let waiting = try text {
            Self.refused(&$0)
            $0.channels.value?.items[0].messagesUnconfirmed = 1
            $0.channels.value?.items[0].messageStats?.publish = Measured(21, rate: 0)
        }
        #expect(waiting.contains(/1 waiting  1 channel late  0 nacked/))
    }

    @Test("a context marks the loss of a queue as intended: it is muted, and its rate is still shown")
    func intended() throws {
        let file = try ContextFile.parse(
            #"contexts: {mq: {url: https://mq, lossy_queues: [prices, "inv*"]}}"#, file: URL(filePath: "/c.yaml"),
            mode: 0o600, home: nil)
        var settings = ConsoleSettings(themes: try ThemeLibrary(wanted: nil, environment: [:]))
        settings.context = ContextLabel(try file.context(named: "mq"))
        let monitor = Fixture.monitor(queues: [full("invoices"), full("old.invoices")]).examined
        let state = ConsoleState(
            settings: settings, monitor: monitor, size: Size(columns: 120, rows: 24), panel: .queues)
        #expect(state.alarms == ["queue-full old.invoices"] && state.lines[0].contains("1 muted"))
        #expect(
            state.verdict.muted.map(\.problem.sentence) == [
                "invoices: full at 50,000 messages: drops its oldest messages at 119/s."
            ])
    }
}
