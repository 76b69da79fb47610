import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenAdminPanels
@testable import WarrenConsoleApp
@testable import WarrenMonitor

@Suite("the rows that a detail does not need")
struct RelatedObjectsTests {
    private static let large = Size(columns: 200, rows: 55)

    private func console(_ panel: PanelID, _ monitor: MonitorState = Screens.monitor()) throws -> ConsoleState {
        try Fixture.console(columns: Self.large.columns, rows: Self.large.rows, monitor: monitor, panel: panel)
    }

    @Test("at 200×55 a short list is followed by the tables and figures that belong to it")
    func filled() throws {
        var monitor = Screens.monitor()
        monitor.channels.value?.items[1].user = "app"
        var policies = try console(.policies)
        _ = policies.press(["j"])
        let screens: [(ConsoleState, [String])] = [
            (try console(.users, monitor), ["Channels of app 1", "order-taker (2) app"]),
            (policies, ["Queues under orders 3", "orders.eu quorum 1900", "Queues without a policy 6"]),
            (try console(.permissions), ["QUEUES AND EXCHANGES"]),
            (try ContextFixture.board(Self.large), ["production 2100/s staging 2100/s", "staging 31.2k"]),
            (try console(.messages), ["Exchanges to tail 3", "orders topic"]),
            (
                try TailFixture.tail(size: Self.large),
                ["By cause 2", "\(Meter.text(0.6, width: 12)) 3 key order.eu"]
            ),
        ]
        for (state, wanted) in screens {
            let text = state.texts.joined(separator: "\n")
            #expect(wanted.allSatisfy(text.contains), "\(text)")
        }
    }

    @Test("the rights of the selected permission are requested on a tall screen, unless the broker has many queues")
    func rights() throws {
        var many = Screens.monitor()
        many.overview.value?.objectTotals.queues = 10_000
        let states = [
            try console(.permissions), try console(.permissions, many),
            try Fixture.console(monitor: Screens.monitor(), panel: .permissions),
        ]
        let requests = states.map { state in
            var follower = ScreenFollower()
            return follower.follow(state).contains(.open(.permission(Fixture.appPermission)))
        }
        #expect(requests == [true, false, false])
    }

    @Test("a detail that gets the rows that it has asked for hides no line")
    func noLineHidden() {
        var detail = ObjectDetail()
        for title in ["FIRST", "SECOND"] { detail.add(arguments: ["a": 1, "b": 2], title) }
        #expect([3, 50].allSatisfy { detail.columns(width: 76, maxRows: $0) == [0..<3, 4..<7] })
    }

    @Test("a snapshot prints only its panel")
    func snapshot() throws {
        var state = try console(.users)
        state.isSnapshot = true
        #expect(!state.shows("Channels of") && !state.shows("All messages"))
    }
}
