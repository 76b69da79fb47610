import Foundation
import Testing
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConfig
@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenRecording

/// When the console tells of problems.
@Suite struct NotificationTests {
    /// A console on the exchanges, whose broker answers every five seconds. At the start some of its queues have
    /// problems.
    private struct Watcher {
        var state: ConsoleState
        var nodes = Fixture.nodes
        var queues = Fixture.queues(step: 12)
        var status = MonitorStatus.live
        private var examiner = Examiner()

        init(notify: Notify = Notify()) throws {
            state = try ContextFixture.console(panel: .exchanges, notify: notify)
            #expect(pass(60).isEmpty)
        }

        /// Lets time pass, and returns the calls.
        mutating func pass(_ seconds: Int) -> [Notice] {
            var notices: [Notice] = []
            for _ in 0..<seconds / 5 {
                var monitor = state.past.present ?? state.monitor
                let time = state.now + .seconds(5)
                monitor.queues.value = Page(whole: monitor.history.record(queues, at: time))
                monitor.nodes.value = nodes
                monitor.status = status
                monitor.time = time
                monitor.nodes.sampledAt = time
                monitor.queues.sampledAt = time
                monitor.overview.sampledAt = time
                examiner.examine(&monitor)
                for case .notify(let notice) in state.update(.monitor(monitor), at: time) { notices.append(notice) }
            }
            return notices
        }

        mutating func addCrashedQueue(_ name: String) {
            queues.append(
                Fixture.queue(name, "classic", ready: 7, unacked: 0, rates: (0, 0, 0), consumers: 1, state: "crashed"))
        }
    }

    @Test("a problem that appears is told once, on any panel, and its line goes when it is over")
    func once() throws {
        var watcher = try Watcher()
        watcher.nodes[1].memAlarm = true
        let text = "rabbit@mq-2: memory alarm: all publishers are blocked."
        #expect(watcher.pass(15).map(\.lines) == [["production: " + text]])
        #expect(watcher.pass(900).isEmpty && watcher.state.status?.text == text)
        watcher.nodes[1].memAlarm = false
        #expect(watcher.pass(5).isEmpty && watcher.state.status == nil)
    }

    @Test("a problem that flaps is told again only after five quiet minutes, and one that is over at once is not told")
    func flapping() throws {
        var watcher = try Watcher()
        func alarm(for seconds: Int, then quiet: Int) -> Int {
            watcher.nodes[0].diskFreeAlarm = true
            let calls = watcher.pass(seconds)
            watcher.nodes[0].diskFreeAlarm = false
            return calls.count + watcher.pass(quiet).count
        }
        #expect(alarm(for: 5, then: 60) == 0)
        #expect((0..<5).map { _ in alarm(for: 20, then: 120) } == [1, 0, 0, 0, 0])
        #expect(watcher.pass(200).isEmpty)
        #expect(alarm(for: 20, then: 0) == 1)
    }

    @Test("a storm over several refreshes is one call with the cause first, and the next call waits half a minute")
    func storm() throws {
        var watcher = try Watcher()
        for number in 1...200 { watcher.addCrashedQueue("q\(number)") }
        #expect(watcher.pass(5).isEmpty)
        watcher.nodes[2].memAlarm = true
        let calls = watcher.pass(15)
        #expect(
            calls.map(\.summary) == [
                "production: rabbit@mq-3: memory alarm: all publishers are blocked. (and 200 more)"
            ])
        #expect(calls.first?.lines.count == 50)
        watcher.addCrashedQueue("late")
        #expect(watcher.pass(25).isEmpty)
        #expect(watcher.pass(5).map(\.count) == [1])
    }

    @Test("a broker that is lost is told, also while the screen shows the past")
    func unreachable() throws {
        var watcher = try Watcher()
        _ = watcher.state.press([",", ","])
        watcher.addCrashedQueue("new")
        #expect(watcher.pass(30).map(\.summary) == ["production: new: the queue has crashed."])
        watcher.status = .unreachable(.unreachable("mq", reason: "connection refused"))
        #expect(watcher.pass(30).first?.summary.hasPrefix("production: mq cannot be reached") == true)
        #expect(watcher.state.past.shownTime != nil)
    }

    @Test("a muted problem is not told, until it gets worse")
    func muted() throws {
        var watcher = try Watcher()
        watcher.nodes[1].memAlarm = true
        _ = watcher.pass(5)
        _ = watcher.state.press(["1", "i", .enter], every: .milliseconds(400))
        #expect(watcher.pass(60).isEmpty && watcher.state.verdict.muted.count == 1)
        watcher.nodes[1].diskFreeAlarm = true
        #expect(watcher.pass(15).count == 1 && watcher.state.verdict.muted.isEmpty)
    }

    @Test("the footer offers to unmute a muted problem")
    func unmuteLabel() throws {
        var state = try Fixture.console(columns: 200, rows: 24, panel: .diagnosis)
        #expect(state.lines[23].contains("i mute"))
        // The muted problem moves down, to just above the only note.
        _ = state.press(["i", .enter, "G", "k"])
        #expect(state.lines.contains { $0.contains(">payments") && $0.contains("muted") })
        #expect(state.lines[23].contains("i unmute"))
    }

    @Test("while the board is open a new problem of another context is told, but not those that it opened with")
    func board() throws {
        var state = try ContextFixture.board(notify: Notify())
        let down = ContextFixture.glance {
            $0[0].running = false
            $0[1].diskFreeAlarm = true
        }
        _ = state.update(.storeSummary(of: "staging", down), at: state.now + .seconds(5))
        var notices: [Notice] = []
        for case .notify(let notice) in state.update(.tick, at: state.now + .seconds(7)) { notices.append(notice) }
        #expect(notices.map(\.lines) == [["staging: rabbit@mq-1: down."]] && notices.first?.contexts == ["staging"])
    }

    @Test("the command gets the facts in its environment and its input; no shell and no terminal reads a queue's name")
    func command() async throws {
        var watcher = try Watcher()
        watcher.addCrashedQueue("$(id)\u{1B}[2J\n")
        var notify = Notify()
        notify.command = [
            "sh", "-c", #"printf '%s|' "$WARREN_CONTEXTS" "$WARREN_PROBLEMS" "$WARREN_SUMMARY" "$0"; cat"#, "$HOME",
        ]
        let notice = try #require(watcher.pass(15).first)
        /// Other tests may keep all threads busy for longer than the command's usual limit.
        func patientCommand() throws -> UserCommand {
            var command = try #require(notice.command(notify))
            command.limit = .seconds(600)
            return command
        }
        var command = try patientCommand()
        command.isOutputKept = true
        let output = String(decoding: try await command.run(), as: UTF8.self)
        #expect(output == "production|1|\(notice.summary)|$HOME|\(notice.summary)\n")
        #expect(notice.summary.contains("$(id)"))
        #expect(!notice.summary.contains { $0 == "\u{1B}" || $0 == "\n" })
        notify.command = ["printenv", "PATH"]
        let showing = try patientCommand()
        _ = try await showing.run()
        notify.secretVariables.insert("PATH")
        let hiding = try patientCommand()
        await #expect(throws: UserCommand.Failure(reason: "ended with status 1")) { try await hiding.run() }
    }
}
