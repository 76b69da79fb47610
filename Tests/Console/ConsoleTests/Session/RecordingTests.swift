import Foundation
import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenCluster
@testable import WarrenConsoleApp
@testable import WarrenDiagnosis
@testable import WarrenMonitor
@testable import WarrenRecording
@testable import WarrenReports

/// A console that has seen four refreshes, five seconds apart from 00:01:05 on, with a memory alarm in the third.
private func watched() throws -> ConsoleState {
    var state = try Fixture.console()
    var examiner = Examiner()
    for step in 1...4 {
        var monitor = Fixture.monitor { monitor in
            monitor.time = .seconds(60 + 5 * step)
            monitor.overview.sampledAt = monitor.time
            monitor.queues.sampledAt = monitor.time
            monitor.queues.value?.items[0].messagesReady = 1_000 * step
            monitor.nodes.value?[0].memAlarm = step == 3
            var connection = ConnectionInfo(name: "client")
            connection.clientProperties = ["connection_name": .string("shop"), "token": .string("hunter2")]
            monitor.connections.value = Page(whole: [connection])
        }
        examiner.examine(&monitor)
        _ = state.update(.monitor(monitor), at: monitor.time)
    }
    return state
}

@Suite final class RecordingTests {
    private let folder = FileManager.default.temporaryDirectory.appending(path: "warren-\(UUID())")
    private var path: String { folder.appending(path: "recording").path() }

    init() throws { try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true) }
    deinit { try? FileManager.default.removeItem(at: folder) }

    @discardableResult private func record(limit: Int = .max) throws -> ConsoleState {
        var state = try watched()
        var recorder = Recorder(writer: try RecordingWriter(path: path, limit: limit))
        try recorder.save(&state, isLast: true)
        return state
    }

    private func replay() throws -> ConsoleState {
        ConsoleState(
            replaying: try Recording(path: path), settings: try Fixture.console().settings,
            size: Size(columns: 120, rows: 40))
    }

    @Test("a replay plays, pauses, steps, goes to a time and to an event, and changes nothing")
    func plays() throws {
        let live = try record()
        var state = try replay()
        func ready() -> Int? { state.monitor.queues.value?.items[0].messagesReady }
        _ = state.update(.tick, at: .seconds(6))
        #expect(ready() == 2_000 && state.lines[0].contains("00:01:11 ×1"))
        _ = state.press(["]"])
        _ = state.update(.tick, at: .seconds(9))
        #expect(state.monitor.queues.value == live.monitor.queues.value && state.lines[0].contains("00:01:20 paused"))
        _ = state.press([","])
        #expect(ready() == 3_000)
        _ = state.run(line: "goto 0:01:06")
        #expect(ready() == 1_000)
        _ = state.run(line: "timeline") + state.setFilter("kind=alarm") + state.press([.down, .enter])
        #expect(ready() == 3_000 && state.panel == .overview)
        _ = state.press(["2", "p"])
        #expect(state.dialog == nil && state.status?.text.contains("read-only") == true)
        for panel in PanelID.allCases where panel.isRecorded {
            _ = state.show(panel)
            #expect(!state.lines.joined().contains("oading"), "\(panel)")
        }
    }

    @Test("only its owner may read a recording, it has no properties of clients, and it replaces no file")
    func isPrivate() throws {
        try record()
        #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600)
        var text = ""
        _ = try Recording.readLines(path) { line, _ in text += String(decoding: line, as: UTF8.self) }
        #expect(text.contains("shop") && !text.contains("hunter2"))
        #expect(#expect(throws: RecordingError.self) { try record() }?.description.contains("it exists") == true)
    }

    @Test("a file that is cut off anywhere is read up to there, or is said to be empty")
    func cutOff() throws {
        try record()
        let whole = try Data(contentsOf: URL(filePath: path))
        var counts: Set<Int> = []
        for length in stride(from: 100, to: whole.count, by: 29) {
            try whole.prefix(length).write(to: URL(filePath: path))
            do throws(RecordingError) {
                let recording = try Recording(path: path)
                #expect(recording.isCutOff)
                counts.insert(recording.past.moments.count)
            } catch {
                #expect(counts.isEmpty && error.description.contains("is empty"), "\(length): \(error)")
            }
        }
        #expect(counts == [1, 2, 3, 4])
    }

    @Test(
        "a foreign, newer or damaged file gets a clear error",
        arguments: [
            ("hello\n", "is not a Warren recording"),
            (#"{"format":"warren recording","version":2,"broker":""}"# + "\n", "a newer Warren"),
            (#"{"format":"warren recording","version":1,"broker":""}"# + "\n[]\n", "damaged at line 2"),
        ])
    func foreign(text: String, error: String) throws {
        try Data(text.utf8).write(to: URL(filePath: path))
        #expect(#expect(throws: RecordingError.self) { try Recording(path: path) }?.description.contains(error) == true)
    }

    @Test("a recording ends at its limit, and can be replayed")
    func limit() throws {
        #expect(#expect(throws: RecordingError.self) { try record(limit: 500) }?.description.contains("limit") == true)
        #expect(try Recording(path: path).past.moments.count == 1)
    }

    @Test("the report has the events, the peaks and what was not measured")
    func report() throws {
        try record()
        let report = try Recording(path: path).report(utcOffset: .zero, hasTimeline: true)
        for part in [" 00:01:15.0 |", "ended: memory alarm", "| Messages ready |", "messages: no probe ran."] {
            #expect(report.contains(part), "\(report)")
        }
    }

    @Test("the report says if the oldest events had to make room for new ones", arguments: [false, true])
    func reportOfDroppedEvents(isOverfull: Bool) throws {
        let electionsPerStep = isOverfull ? ClusterLog.maxEvents / 2 : 1
        var state = try Fixture.console()
        for step in 1...3 {
            var timeline = ClusterTimeline(now: Milliseconds(step) * 5_000, wallClock: 0)
            timeline.events = (0..<electionsPerStep).map { number in
                ClusterTimeline.Event(
                    at: timeline.now - Milliseconds(number), kind: .leaderElected, node: "b", queue: "q")
            }
            var monitor = state.monitor
            monitor.time += .seconds(5)
            monitor.overview.sampledAt = monitor.time
            monitor.clusterLog.merge(timeline)
            _ = state.update(.monitor(monitor), at: monitor.time)
        }
        var recorder = Recorder(writer: try RecordingWriter(path: path))
        try recorder.save(&state, isLast: true)
        let report = try Recording(path: path).report(utcOffset: .zero)
        #expect(report.contains("Durations of the oldest failures") == isOverfull)
    }

    @Test("the report begins with a summary, dates nothing before the first look, and names the time without an answer")
    func summary() throws {
        var state = try Fixture.console(monitor: Fixture.monitor({ $0.nodes.value?[1].running = false }, queues: []))
        var observer = ClusterObserver()
        for step in 1...8 {
            var monitor = state.monitor
            monitor.time = .seconds(60 + 5 * step)
            monitor.status = (4...5).contains(step) ? .unreachable(.unreachable("mq", reason: "no route")) : .live
            let time = Milliseconds(monitor.time)
            observer.advance(to: time, wallClock: time.inSeconds)
            if monitor.status == .live {
                observer.record(
                    NodeSignal(node: "rabbit@mq-1", from: time, to: time, answer: .init(monitor.nodes.value ?? [])))
            }
            monitor.clusterLog = observer.log
            monitor.overview.sampledAt = monitor.time
            _ = state.update(.monitor(monitor), at: monitor.time)
        }
        var recorder = Recorder(writer: try RecordingWriter(path: path))
        try recorder.save(&state, isLast: true)
        let report = try Recording(path: path).report(utcOffset: .zero)
        #expect(
            report.split(separator: "\n")[1...8] == [
                "Since 00:01: 1 problem, which goes on. There was 1 outage. Watched throughout.",
                "|  | When | What | Where | Worst figure |", "| --- | --- | --- | --- | --- |",
                "| ✖ | 00:01–ongoing | Node was down | rabbit@mq-2 | until now |",
                "✖ is critical, ▲ a warning, · a change, and └ an effect of the outage above it. ? is an end that was not seen.",
                "## From 01-01 00:01:05",
                "- rabbit@mq-2 was down from before 00:01:05.0 for over 10 s, later down for over 10 s, to the end. For 15.0 s, nothing was observed.",
                "- RabbitMQ 3.10.8 was watched on 1970-01-01 from 00:01:05.0 to 00:01:40.0 UTC.",
            ])
        #expect(
            report.contains("Anything from 00:01:15.0 to 00:01:30.0: no node answered, or the console was not running.")
        )

        let early = try Recording(path: path).report(utcOffset: .zero, until: 75)
        #expect(early.contains("from 00:01:05.0 to 00:01:15.0") && !early.contains("later down"))
        let late = try Recording(path: path).report(utcOffset: .zero, since: 95)
        #expect(
            late.contains("from 00:01:35.0 to 00:01:40.0") && !late.contains("00:01:05")
                && !late.contains("nothing was observed"))
        let error = #expect(throws: RecordingError.self) {
            try Recording(path: path).report(utcOffset: .zero, since: 600)
        }
        #expect(error?.description.hasPrefix("nothing was recorded in that time") == true)
    }

    @Test("clients that an incident has left away are no part of a later period", arguments: [65, 110])
    func aftermath(since: Int) throws {
        var state = try Fixture.console()
        for time in stride(from: 65, through: 120, by: 5) {
            var timeline = ClusterTimeline(now: Milliseconds(seconds: Double(time)), wallClock: Double(time))
            let events = [
                ClusterTimeline.Event(at: 70_000, kind: .nodeDown, node: "b"),
                .init(at: 80_000, kind: .nodeUp, node: "b"),
            ]
            timeline.events = events.filter { $0.at <= timeline.now }
            var monitor = state.monitor
            monitor.time = .seconds(time)
            monitor.overview.sampledAt = monitor.time
            monitor.clusterLog.merge(timeline)
            monitor.aftermath.findings = time > 95 ? ["24 clients have not reconnected."] : []
            _ = state.update(.monitor(monitor), at: monitor.time)
        }
        var recorder = Recorder(writer: try RecordingWriter(path: path))
        try recorder.save(&state, isLast: true)
        let report = try Recording(path: path).report(utcOffset: .zero, since: since)
        #expect(report.contains("have not reconnected") == (since == 65))
    }

    @Test("the user's actions are in the history of their broker, and of no other")
    func eventsSurvive() throws {
        var state = try watched()
        var recorder = Recorder(
            history: HistoryWriter(BrokerHistory(of: "production", in: folder)) { Issue.record("\($0)") })
        _ = state.update(.performed(.purgeQueue(QueueID(vhost: "/", name: "mail")), .success(.accepted)), at: state.now)
        try recorder.save(&state, isLast: true)
        func events(of broker: String) -> [LoggedEvent] {
            BrokerHistory(of: broker, in: folder).events(until: state.wallTime, limit: 100, on: state.clock)
        }
        #expect(Set(events(of: "production")) == Set(state.eventHistory.events))
        #expect(events(of: "production").last?.text == "you asked to purge the queue" && events(of: "another").isEmpty)
    }
}
