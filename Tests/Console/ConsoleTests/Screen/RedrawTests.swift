import Testing
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenMonitor

/// A console that is left alone does little, and shows the same as if it did everything.
@Suite struct RedrawTests {
    private func console(_ monitor: MonitorState) throws -> ConsoleState {
        try Fixture.console(columns: 200, rows: 55, monitor: monitor, panel: .overview)
    }

    private let healthy = Fixture.monitor { $0.nodes.value = $0.nodes.value?.filter { $0.running == true } }.examined

    @Test("with live data the screen waits for the next answer, and at most until the data is old")
    func waits() throws {
        var state = try Fixture.console(columns: 200, rows: 55, monitor: healthy, panel: .queues)
        #expect(state.nextTick == .seconds(70))
        _ = state.update(.tick, at: .seconds(70))
        #expect(state.render().text.contains("live, 10s old"))
        #expect(state.nextTick == .milliseconds(71_100))
    }

    @Test("the age of a problem goes on between two answers for as long as it is written in seconds")
    func problemAges() throws {
        var alarmed = healthy
        var examiner = Examiner()
        alarmed.nodes.value?[0].memAlarm = true
        examiner.examine(&alarmed)
        var state = try console(alarmed)
        var later = alarmed
        #expect(state.nextTick == .milliseconds(61_100))
        later.time = .seconds(160)
        later.overview.sampledAt = .seconds(160)
        _ = state.update(.monitor(later), at: .seconds(160))
        #expect(!state.alarms.isEmpty && state.nextTick == .seconds(170))
    }

    @Test("seconds are counted after a key, while a node is down, and while no endpoint answers")
    func counts() throws {
        var pressed = try console(healthy)
        var down = healthy
        var lost = healthy
        _ = pressed.update(.key("t"), at: .seconds(60))
        down.nodes.value?[0].running = false
        lost.status = .unreachable(.unreachable("mq", reason: "gone"))
        for state in [pressed, try console(down), try console(lost)] {
            #expect(state.nextTick == .seconds(60) + ConsoleState.ageStep)
        }
    }

    @Test(
        "after each kind of answer the screen is the one that making all rows anew gives",
        arguments: [PanelID.overview, .queues])
    func sameScreen(panel: PanelID) throws {
        var monitor = healthy
        var state = try Fixture.console(columns: 200, rows: 55, monitor: monitor, panel: panel)
        let changes: [(inout MonitorState) -> Void] = [
            { $0.overview.value = Fixture.overview(step: 30) },
            { $0.nodes.value?[0].running = false },
            { $0.queues.value?.items[0].messagesReady = 7 },
            { _ = $0.history.record(Fixture.queues(step: 40), at: .seconds(60)) },
            { monitor in
                var examiner = Examiner()
                // Each evaluation is a new revision of the log.
                for _ in 0..<2 { examiner.examine(&monitor) }
            },
            { $0.queues.value = nil },
        ]
        for change in changes {
            change(&monitor)
            _ = state.update(.monitor(monitor), at: .seconds(60))
            var anew = state
            anew.updateRows()
            #expect(state.render().text == anew.render().text)
        }
    }
}
