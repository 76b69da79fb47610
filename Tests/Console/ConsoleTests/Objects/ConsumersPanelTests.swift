import Foundation
import Testing
import WarrenFiles
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenClientPanels
@testable import WarrenConsoleApp
@testable import WarrenMonitor

@Suite("the Consumers panel")
struct ConsumersPanelTests {
    private func console() throws -> ConsoleState { try Fixture.console(monitor: Fixture.objects(), panel: .consumers) }

    private func queues(_ state: ConsoleState) -> [String] { state.list.cells(0) }

    /// The consumer of `payments` after polls at these seconds. Each poll may change its channel.
    private func polled(
        _ polls: [(second: Int, change: (inout ChannelInfo) -> Void)],
        consumers: [ConsumerInfo] = [Fixture.consumers[2]]
    ) throws -> ListedConsumer {
        var channel = Fixture.channels[2]
        var previous: Page<ListedConsumer>?
        for poll in polls {
            poll.change(&channel)
            var page = Page(consumers: consumers, channels: [channel])
            page.measureAckWaits(previous: previous, at: .seconds(poll.second))
            previous = page
        }
        return try #require(previous?.items.first)
    }

    @Test("at 80×24 it shows queue, client, channel, ack mode, prefetch, unacked and the time without an ack")
    func list() throws {
        var state = try Fixture.console(monitor: Fixture.objects())
        #expect(state.press(["9", "G"]).contains(.monitor(.show(PanelID.consumers.resources))))
        #expect(
            state.texts[2...6] == [
                "3 consumers", "QUEUE▲ TAG CLIENT CH ACK PREF UNACKED LAST ACK",
                "mail mailer order-taker 2 auto ∞ 0 -", "orders.eu eu-1 order-taker 1 manual 100 96 0.0s",
                ">payments pay-2 Bunny 10.0.4.19:50000 3 manual 10 10 >60s!",
            ])
        #expect(state.previewLines[0].hasPrefix(" payments: no ack for 4m from Bunny 10.0.4.19:50000"))
    }

    @Test(
        "a filter searches the columns and the client's address, or compares a field",
        arguments: [
            ("orders.", ["orders.eu"]), ("pay-2", ["payments"]), ("4.17", ["mail", "orders.eu"]),
            ("ack=auto", ["mail"]),
            ("no-ack>30", ["payments"]), ("unacked>50", ["orders.eu"]),
        ])
    func filter(text: String, expected: [String]) throws {
        var state = try console()
        _ = state.press(["/"] + text.map(Key.character) + [.enter])
        #expect(queues(state) == expected)
    }

    @Test("sorted by the time without an ack, the longest comes first; only a blocked consumer is a problem")
    func sortAndProblems() throws {
        var state = try console()
        _ = state.press(["<"])
        #expect(queues(state) == ["payments", "orders.eu", "mail"])
        _ = state.press(["!"])
        #expect(queues(state) == ["payments"])
    }

    @Test("the detail opens the consumer's queue, and x asks before closing its connection")
    func detail() throws {
        var state = try console()
        _ = state.press(["j", .enter, .enter])
        #expect(state.list.opened == .queue(QueueID(vhost: "/", name: "orders.eu")))
        _ = state.press([.escape, "x"])
        guard let dialog = state.dialog as? ConfirmDialog else { throw Failure.noDialog }
        #expect(dialog.consoleOrder == .closeConnection(Fixture.peer, of: "order-taker", reason: "closed by hand"))
    }

    private enum Failure: Error { case noDialog }

    @Test("an ack restarts the time without an ack")
    func ackRestarts() throws {
        let acked = try polled([(0, { _ in }), (60, { $0.messageStats?.ack = Measured(1) }), (65, { _ in })])
        #expect(ConsumerRows.waitText(acked) == "5.0s")
    }

    @Test("the first poll does not know the time without an ack")
    func firstPoll() throws { #expect(ConsumerRows.waitText(try polled([(0, { _ in })])) == "–") }

    @Test("the time in which nothing was unacknowledged does not count")
    func idleTime() throws {
        let consumer = try polled([(0, { $0.messagesUnacknowledged = 0 }), (3_600, { $0.messagesUnacknowledged = 10 })])
        #expect(ConsumerRows.waitText(consumer) == "0.0s")
    }

    @Test("without statistics of the channel, the time is shown as not provided")
    func noStatistics() throws {
        let consumer = try polled([(0, { $0.messageStats = nil }), (60, { _ in })])
        #expect(ConsumerRows.waitText(consumer) == "–")
    }

    @Test("a channel on the second page of channels is found")
    func secondPage() async throws {
        let others = (0..<EndpointCapabilities.largestPage).map { ChannelInfo(name: "other (\($0))") }
        let page = try await PolledList.fetchConsumers(
            FixtureEndpoint(channelList: others + Fixture.channels), vhost: nil)
        #expect(page.items.map(\.unacked) == [96, 0, 10])
    }

    @Test("a snapshot in JSON has the fields of RabbitMQ's API and the channel's unacknowledged deliveries")
    func json() throws {
        let text = try SnapshotDocument(Fixture.console(monitor: Fixture.objects(), panel: .consumers)).printableJSON()
        #expect(
            text.contains(#""consumer_tag" : "pay-2""#) && text.contains(#""channel_messages_unacknowledged" : 96"#))
    }
}
