import ManagementModel
import Terminal
import Testing

@testable import Console
@testable import Monitor

private func unroutable(_ channel: ChannelInfo, dropped: Double = 0, returned: Double = 0) -> ChannelInfo {
    var channel = channel
    channel.messageStats?.dropUnroutable = Measured(100, rate: dropped)
    channel.messageStats?.returnUnroutable = Measured(100, rate: returned)
    return channel
}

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
    }
    var state = try Fixture.console(monitor: monitor)
    _ = state.press(["j", "j", "j", .enter])
    #expect(state.lines.contains { $0.contains("pay-worker-2 (1)       10  yes pay  pay-2") })
    #expect(state.lines.joined().contains("Blocked until pay-worker-2"))
}

@Test(
    "the overview names the publisher of unroutable messages, and Enter opens its channel",
    arguments: [(12.0, 0.0, "drops"), (0, 12, "returns")])
func unroutablePublisher(dropped: Double, returned: Double, fate: String) throws {
    let channel = unroutable(Fixture.channels[1], dropped: dropped, returned: returned)
    let monitor = Fixture.objects {
        $0.channels.value?.items[1] = channel
        // No exchange drops all its messages, which would be the cause.
        $0.exchanges.value?.items.removeAll { $0.name == "audit" }
    }
    var state = try Fixture.console(columns: 120, rows: 40, monitor: monitor, panel: .overview)
    #expect(state.lines.contains { $0.contains("order-taker (2)") && $0.contains("\(fate) 12/s: no queue") })
    _ = state.press(dropped > 0 ? [.enter] : ["j", .enter])
    #expect(state.list.opened == .channel(channel.name) && state.texts[2] == "channel order-taker (2)")
    _ = state.press([.enter])
    #expect(state.list.opened == .connection(Fixture.peer))
}

@Test("the publisher of unroutable messages is found behind the first page of channels")
func unroutableOnLaterPage() async throws {
    var endpoint = FixtureEndpoint()
    endpoint.channelList = (0..<1_700).map { number in
        var channel = Fixture.channels[1]
        channel.name = "client \(number) (1)"
        return unroutable(channel, dropped: number == 1_234 ? 12 : 0)
    }
    #expect(try await PolledList.fetchChannels(endpoint, vhost: nil).items.count == 500)
    endpoint.totals.messageStats.dropUnroutable = Measured(100, rate: 13)
    let page = try await PolledList.fetchChannels(endpoint, vhost: nil)
    #expect(page.items.count == 501 && page.items.last?.name == "client 1234 (1)")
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
