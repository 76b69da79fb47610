import Testing
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenMonitor

private func names(_ panel: PanelID, filter: String) throws -> [String] {
    var state = try Fixture.console(monitor: Fixture.objects(), panel: panel)
    state.enter(text: "/" + filter)
    #expect(state.list.filterError == nil)
    return state.list.cells(0)
}

@Test(
    "a client is called by its name, else by its product and address",
    arguments: [PanelID.connections, .channels, .consumers])
func clientNames(panel: PanelID) throws {
    let lines = try Fixture.console(columns: 160, monitor: Fixture.objects(), panel: panel).lines.joined()
    #expect(lines.contains("order-taker"))
    #expect(lines.contains(panel == .connections ? "10.0.4.18:41000" : "Bunny 10.0.4.19:50000"))
}

@Test("the detail of a stuck queue names the client that holds the deliveries")
func stuckClient() throws {
    let monitor = Fixture.objects { monitor in
        var queue = Fixture.stalled(ready: 211)
        queue.consumerDetails?[0].channelDetails?.client = ClientName(given: "pay-worker-2")
        monitor.queue = Sample(value: queue, sampledAt: .seconds(60))
        monitor.queues.value?.items[3] = queue
        monitor.wiring.value = nil
        monitor.connections.value = nil
    }
    var state = try Fixture.console(monitor: monitor)
    _ = state.press(["j", "j", "j", .enter])
    #expect(state.lines.contains { $0.contains("pay-worker-2 (1)       10  yes pay  pay-2") })
    #expect(state.lines.joined().contains("no ack for 4m from pay-worker-2"))
}

@Test("why? names the publisher of unroutable messages")
func unroutablePublisher() throws {
    let monitor = Fixture.objects { $0.channels.value?.items[1].messageStats?.dropUnroutable = Measured(100, rate: 12) }
    var state = try Fixture.console(columns: 120, rows: 40, monitor: monitor, panel: .overview)
    _ = state.press([.enter])
    #expect(state.shows("✖ audit") && state.shows("12/s from order-taker"))
}

@Test("a text in a filter matches every column of text")
func filterByShownText() throws {
    #expect(try names(.connections, filter: "taker") == ["order-taker"])
    #expect(try names(.connections, filter: "blocked") == ["10.0.4.18:41000"])
    #expect(try names(.channels, filter: "~^bunny") == ["Bunny 10.0.4.19:50000 (3)"])
    #expect(try names(.channels, filter: "!taker") == ["Bunny 10.0.4.19:50000 (3)"])
    #expect(try names(.exchanges, filter: "default") == ["(default)"])
}

@Test("the title of a column is a field of the filter")
func filterByColumnTitle() throws {
    #expect(try names(.channels, filter: "CNF/s>800") == ["order-taker (1)"])
    #expect(try names(.channels, filter: "pub>0 md=-") == ["order-taker (2)"])
    #expect(try names(.connections, filter: "chan=2") == ["order-taker"])
    #expect(
        try names(.queues, filter: "cons=0 unack=0 out/s=0")
            == names(.queues, filter: "consumers=0 unacked=0 deliver=0"))
    #expect(try names(.queues, filter: "unack>90") == ["orders.eu"])
}

@Test("a text in the filter of the queues matches only names, so that marking all hits only what was meant")
func queueFilterIsByName() throws {
    #expect(try names(.queues, filter: "run").isEmpty)
}
