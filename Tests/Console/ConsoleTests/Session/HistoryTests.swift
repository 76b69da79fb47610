import Foundation
import Synchronization
import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenCluster
@testable import WarrenConsoleApp
@testable import WarrenRecording
@testable import WarrenReports

/// The history of a broker on disk. Times are seconds after ``start``.
@Suite final class HistoryTests {
    /// Midnight of 1 January 2020. Files with a real modification time are newer, so they are not pruned.
    private let start = 1_577_836_800.0
    private let folder = FileManager.default.temporaryDirectory.appending(path: "warren-\(UUID())")
    private let fixture = Fixture.monitor()

    deinit { try? FileManager.default.removeItem(at: folder) }

    private func history(user: String = "ops") -> BrokerHistory {
        BrokerHistory(of: "production", in: folder, user: user)
    }

    /// The state at `time` of a run that began at `runStart`. Its first queue has as many messages as the time.
    private func state(at time: Int, since runStart: Int) -> MonitorState {
        var state = fixture
        state.wallClock = start + Double(runStart)
        state.time = .seconds(time - runStart)
        state.queues.value?.items[0].messagesReady = time
        return state
    }

    /// One run with a state every five seconds, and events at some times.
    private func watch(_ times: ClosedRange<Int>, events: [Int: String] = [:], history: BrokerHistory? = nil) {
        var files = HistoryFiles(history ?? self.history()) { Issue.record("\($0)") }
        for time in stride(from: times.lowerBound, through: times.upperBound, by: 5) {
            let event = events[time].map {
                LoggedEvent(time: start + Double(time), kind: .problem, level: .warning, subject: "orders", text: $0)
            }
            files.add(state(at: time, since: times.lowerBound), event.map { [$0] } ?? [])
        }
        files.close()
    }

    private func events(until time: Int) -> [String] {
        history().events(until: start + Double(time), limit: 100, on: LocalClock(offset: .zero)).map(\.text)
    }

    private func files() throws -> [String] { try FileManager.default.contentsOfDirectory(atPath: history().directory) }

    @Test("the events of earlier runs are listed with the gaps between them, and checks do not split a gap")
    func gaps() {
        watch(0...300, events: [100: "no consumer"])
        watch(600...615)
        watch(900...1_200, events: [1_000: "ended"])
        #expect(
            events(until: 4_800) == [
                "no consumer", "not watched for 10m, until 00:15:00, apart from 1 short look", "ended",
                "not watched for 60m, until 01:20:00",
            ])
    }

    @Test("a report begins with the gap that its start is in")
    func reportInGap() throws {
        watch(0...10)
        let report = try history().report(on: LocalClock(offset: .zero), since: 3_600, until: nil, now: start + 7_200)
        #expect(report.contains("Since 01:00: no problem was seen. Not watched for 60m."))
    }

    @Test("a report over several recordings has an outage once, and its summary has what was removed")
    func longReport() throws {
        var files = HistoryFiles(history()) { Issue.record("\($0)") }
        for time in stride(from: 0, through: 2_000, by: 20) {
            var state = state(at: time, since: 0)
            let outage = [(100, NodeState.unknown), (130, .running)].filter { $0.0 <= time }
            let timeline = ClusterTimeline(
                now: Milliseconds(seconds: Double(time)), wallClock: state.wallTime, nodes: [],
                events: outage.map {
                    .init(at: Milliseconds(seconds: Double($0)), kind: .observed, node: "", state: $1)
                })
            state.clusterLog.merge(timeline, isPolled: true)
            let deletion = LoggedEvent(
                time: state.wallTime, kind: .change, level: .warning, subject: "mail", text: "queue deleted")
            files.add(state, time == 500 ? [deletion] : [])
        }
        files.close()
        let report = try history().report(on: LocalClock(offset: .zero), since: nil, until: nil, now: start + 2_000)
        #expect(report.ranges(of: "Anything from 00:01:40").count == 1)
        #expect(
            report.contains("Since 00:00: ")
                && report.contains("| 00:08 | Something was removed | mail | queue deleted |"))
    }

    @Test("a console that has slept lists the gap, and leaves it to the history to find it again")
    func sleep() {
        var events = EventHistory(logsStart: false)
        for time in [0, 5, 7_205] { events.observe(state(at: time, since: 0)) }
        #expect(events.events.map(\.text) == ["not watched for 2h"] && events.takeUnsaved().isEmpty)
    }

    @Test("an event that two runs have seen at the same time is listed once")
    func twoWriters() {
        watch(0...300, events: [100: "no consumer", 200: "no consumer"])
        watch(50...300, events: [105: "no consumer"])
        #expect(events(until: 300) == ["no consumer", "no consumer"])
    }

    @Test("changes that one run has counted and another has named are in the report once")
    func countedByOneRun() throws {
        for namedCount in [20, 30] {
            var files = HistoryFiles(history()) { Issue.record("\($0)") }
            let time = start + 100
            let topic = LoggedEvent.Topic(.change, key: "deleted", headline: "Queue deleted", since: time, until: time)
            var events = (0..<namedCount).map {
                LoggedEvent(
                    time: time, kind: .change, level: .warning, subject: "load.\($0)", text: "queue deleted",
                    topic: topic)
            }
            if namedCount == 20 {
                events.append(
                    LoggedEvent(
                        time: time, kind: .change, level: .warning, subject: "broker", text: "10 more changes",
                        topic: topic))
                events[20].topic?.count = 10
            }
            for second in stride(from: 0, through: 300, by: 5) {
                files.add(state(at: second, since: 0), second == 100 ? events : [])
            }
            files.close()
        }
        let report = try history().report(on: LocalClock(offset: .zero), since: nil, until: nil, now: start + 300)
        #expect(report.contains("| 30 of them |"), "\(report)")
    }

    @Test("a console goes to a time of an earlier run, steps there, and returns to the present")
    func travel() throws {
        watch(0...300, events: [100: "no consumer"])
        var settings = try Fixture.console().settings
        settings.history = history()
        var console = ConsoleState(
            settings: settings, monitor: state(at: 4_000, since: 3_990), size: Size(columns: 120, rows: 40))
        _ = console.update(.monitor(state(at: 4_000, since: 3_990)), at: .seconds(10))
        func shownTime(after effects: [Effect]) -> Int? {
            for case .search(let search) in effects {
                _ = console.update(.found(search, history().find(search.moment)), at: console.now)
            }
            return console.monitor.queues.value?.items[0].messagesReady
        }
        #expect(shownTime(after: console.run(line: "goto 0:01:41")) == 100)
        #expect(shownTime(after: console.press(["."])) == 130)
        #expect(shownTime(after: console.run(line: "0:30")) == 300)
        #expect(console.status?.text.hasPrefix("That time was not watched.") == true)
        #expect(shownTime(after: console.press(["z"])) == 4_000)
    }

    @Test("the oldest files are dropped first, by size and by age", arguments: [true, false])
    func bounds(isBySize: Bool) throws {
        var bounded = history()
        bounded.limits = isBySize ? .init(bytes: 35_000) : .init(age: 1_500, newest: 100)
        for run in 0..<6 { watch(run * 1_000...run * 1_000 + 10, history: bounded) }
        let starts = bounded.segments.map { Int($0.times.lowerBound - start) }
        #expect(starts == (isBySize ? [3_000, 4_000, 5_000] : [4_000, 5_000]))
    }

    @Test("a clock that is eight days ahead deletes neither the newest day nor the history of another broker")
    func wrongClock() throws {
        let day = 86_400
        for time in [0, 2 * day, 2 * day + 1_000] { watch(time...time + 10) }
        let parent = URL(filePath: history().directory).deletingLastPathComponent()
        let other = parent.appending(path: "other").path(percentEncoded: false)
        try FileManager.default.copyItem(atPath: history().directory, toPath: other)
        let otherFiles = try FileManager.default.contentsOfDirectory(atPath: other)
        watch(10 * day...10 * day + 10)
        #expect(history().segments.map { Int($0.times.lowerBound - start) } == [2 * day, 2 * day + 1_000, 10 * day])
        history().prune(at: Date().timeIntervalSince1970 + Double(30 * day))
        #expect(try FileManager.default.contentsOfDirectory(atPath: other) == otherFiles)
    }

    @Test("a file that is cut off anywhere, or is garbage, costs only its own part", arguments: [0, 0.1, 0.5, 0.99, 2])
    func damage(keptShare: Double) throws {
        watch(0...300, events: [100: "no consumer"])
        for name in try files() {
            let file = URL(filePath: "\(history().directory)/\(name)")
            let data = try Data(contentsOf: file)
            let rest = keptShare < 1 ? data.prefix(Int(Double(data.count) * keptShare)) : Data(data.reversed())
            try rest.write(to: file)
        }
        watch(4_000...4_300, events: [4_100: "full"])
        #expect(events(until: 4_300).last == "full")
        #expect(history().find(.at(start + 4_101))?.time == start + 4_100)
        #expect(history().find(.at(start + 100))?.time ?? start <= start + 100)
    }

    @Test("a history that cannot be written says so once, and catches up when it can")
    func unwritable() throws {
        try Data().write(to: folder)
        let reports = Reports()
        var files = HistoryFiles(history()) { text in reports.texts.withLock { $0.append(text) } }
        let event = LoggedEvent(time: start, kind: .problem, level: .warning, subject: "orders", text: "no consumer")
        for time in stride(from: 0, through: 300, by: 5) {
            if time == 150 { try FileManager.default.removeItem(at: folder) }
            files.add(state(at: time, since: 0), time == 0 ? [event] : [])
        }
        #expect(reports.texts.withLock { $0.map { $0.contains("cannot be written") } } == [true, false])
        #expect(events(until: 300) == ["no consumer"])
    }

    @Test("each user and each vhost has its own knowledge, and all share the events")
    func viewers() {
        let viewers = [
            history(), history(user: "app"), BrokerHistory(of: "production", in: folder, user: "ops", vhost: "/"),
        ]
        #expect(Set(viewers.map(\.knowledgePath)).count == 3 && Set(viewers.map(\.directory)).count == 1)
    }

    @Test("a snapshot of the events has those of earlier runs")
    func snapshot() throws {
        watch(0...10, events: [5: "you asked to purge the queue"])
        var settings = try Fixture.console().settings
        settings.history = history()
        let snapshot = Snapshot(of: fixture, settings: settings, size: Size(columns: 120, rows: 40), panel: .events)
        #expect(snapshot.text.contains("you asked to purge the queue"))
    }
}

private final class Reports: Sendable {
    let texts = Mutex<[String]>([])
}
