import Foundation
import Testing
import WarrenConfig
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenRecording

/// A console and its monitor on a recorded minute of RabbitMQ 4.3, with both healthy and troubled applications.
private struct Replay {
    private static let steps = Result {
        var lines: [Data] = []
        let file = Repository.root.appending(path: "Tests/Insight/DiagnosisTests/Recordings/rabbitmq-4.3.jsonl.gz")
        _ = try Recording.readLines(file.path(percentEncoded: false)) { line, _ in lines.append(line) }
        return try lines.dropFirst().map { try JSONDecoder().decode(DiagnosisStep.self, from: $0) }
    }

    private(set) var state: ConsoleState
    private var core: MonitorCore
    private var readings: [(reading: Reading, at: Duration)] = []
    private var pending: [(at: Duration, event: MonitorCore.Event)] = [(.zero, .started)]
    private var wakeAt: Duration?

    init(_ panel: PanelID, vhost: String) throws {
        var wallClock = 0.0
        for step in try Self.steps.get() {
            if case .begin(let time) = step { wallClock = time }
            if case .record(let reading, let time) = step { readings.append((reading, .seconds(time))) }
        }
        var settings = ConsoleSettings(themes: try Fixture.themes.get())
        settings.queues.vhost = vhost
        core = MonitorCore(
            addresses: ["mq"], interval: .seconds(1), visible: panel.resources, queues: settings.queues,
            diagnosis: DiagnosisOptions(), wallClock: wallClock)
        state = ConsoleState(settings: settings, monitor: core.state, size: Size(columns: 200, rows: 55), panel: panel)
    }

    /// Runs until the next state is published, and returns its screen; nil at the end of the recording.
    mutating func nextFrame() -> String? {
        while let now = (pending.map(\.at) + [wakeAt].compactMap { $0 }).min(), now < .seconds(55) {
            let event = pending.firstIndex { $0.at == now }.map { pending.remove(at: $0).event }
            let output = core.apply(event ?? .woken, at: now)
            wakeAt = output.wakeAt
            for request in output.requests {
                let result =
                    answer(request.query, at: now).map(Result.success) ?? .failure(EndpointError.notFound("it"))
                // The answers of one refresh come in another order each time, and some miss its frame.
                let delay = Duration.milliseconds(request.id * 137 % 600)
                pending.append((now + delay, .finished(request.id, result, replyTimes: [.zero])))
            }
            guard output.publishes else { continue }
            handle(.monitor(core.state), at: now)
            return state.render().text
        }
        return nil
    }

    /// Waits for the list of queues, and moves down to one of them.
    mutating func select(_ name: String) throws {
        while state.queues.rows.isEmpty, nextFrame() != nil {}
        for _ in state.queues.rows where state.list.selection?.id.name != name { handle(.key("j"), at: state.now) }
        try #require(state.list.selection?.id.name == name)
    }

    mutating func handle(_ event: ConsoleEvent, at now: Duration) {
        for case .monitor(let command) in state.update(event, at: now) { pending.append((now, .command(command))) }
    }

    private func reading(of source: Source, at time: Duration) -> Reading? {
        let all = readings.filter { $0.reading.source == source }
        return (all.last { $0.at <= time + .seconds(1) } ?? all.first)?.reading
    }

    private func answer(_ query: Query, at now: Duration) -> Answer? {
        switch query {
        case .capabilities: return .capabilities(EndpointCapabilities(product: .rabbitMQ, version: "4.3.6"))
        case .nodes: return .nodes(Fixture.nodes)
        case .overview:
            if case .overview(let overview)? = reading(of: .overview, at: now) { return .overview(overview) }
        case .vhosts: if case .vhosts(let list)? = reading(of: .vhosts, at: now) { return .vhosts(list) }
        case .queues(let request):
            if case .queues(let list)? = reading(of: .queues, at: now) { return try? .queues(request.page(of: list)) }
        case .queue(let id):
            // RabbitMQ's answer for one queue may be a sample ahead of its list.
            if case .queues(let list)? = reading(of: .queues, at: now + .seconds(5)) {
                return list.first { $0.id == id }.map(Answer.queue)
            }
        case .exchanges(nil):
            if case .exchanges(let list)? = reading(of: .exchanges, at: now) { return .exchanges(Page(whole: list)) }
        case .channels(nil):
            if case .channels(let list)? = reading(of: .channels, at: now) { return .channels(Page(whole: list)) }
        case .connections(nil):
            if case .connections(let list)? = reading(of: .connections, at: now) {
                return .connections(Page(whole: list))
            }
        case .survey(let source): return reading(of: source, at: now).map { .readings([$0]) }
        case .object(.queue(let id)):
            for case (.queue(let queue, let past), _) in readings where queue.id == id {
                return .readings([.queue(queue, past: past)])
            }
        default: break
        }
        return nil
    }
}

/// Each test reads the figures from the text of the screen. The backlog of this queue grows all the time.
@Suite struct ConsistentFiguresTests {
    private let name = "billing.invoice-generation"
    private let vhost = "billing-prod"

    /// The cell of the queue in a column that is aligned to the right.
    private func cell(_ title: String, in frame: String) -> Substring? {
        let lines = frame.split(separator: "\n").drop { !$0.contains("READY") }
        guard let head = lines.first, let end = head.firstRange(of: title)?.upperBound,
            let row = lines.first(where: { $0.contains(name + " ") })
        else { return nil }
        // The arrow of a sorted column follows its title.
        let width = head[..<end].count + (head[end...].first == "▼" ? 1 : 0)
        return row.prefix(width).split(separator: " ").last
    }

    @Test(
        "in every frame, a queue's row, its problem and its chart have the same count and age",
        arguments: [PanelID.overview, .queues])
    func backlog(panel: PanelID) throws {
        var replay = try Replay(panel, vhost: vhost)
        if panel == .queues { try replay.select(name) }
        var seen: Set<Substring> = []
        while let frame = replay.nextFrame() {
            guard
                let problem = frame.firstMatch(
                    of: /(?:slower than publishers: |too slow +\S+ +)(\d+) (?:ready|waiting)/)
            else {
                continue
            }
            #expect(cell("READY", in: frame) == problem.1, "\(frame)")
            let age = try #require(cell("AGE", in: frame))
            #expect(
                replay.state.monitor.problems.open.contains {
                    $0.subject.name == name
                        && $0.summary.hasSuffix(" has waited \(age.replacing("≥", with: "at least "))")
                })
            let chart = replay.state.monitor.history.queue(QueueID(vhost: vhost, name: name))
            #expect(chart.last?.ready == Double(problem.1))
            seen.insert(problem.1)
        }
        #expect(seen.count >= 4)
    }

    @Test("in every frame, the page of a queue has one count of its ready messages")
    func detail() throws {
        var replay = try Replay(.queues, vhost: vhost)
        try replay.select(name)
        while let frame = replay.nextFrame(), !frame.contains("slower than publishers") {}
        replay.handle(.key(.enter), at: replay.state.now)
        var seen: Set<Substring> = []
        while let frame = replay.nextFrame() {
            let counts = frame.matches(of: /ready +(\d+)\b/).map(\.1) + frame.matches(of: /(\d+) ready/).map(\.1)
            #expect(counts.count >= 3 && Set(counts).count == 1, "\(frame)")
            seen.formUnion(counts)
        }
        #expect(seen.count >= 4)
    }

    @Test("in every frame, the total of the Unacked box is the sum of its rows")
    func unacked() throws {
        var replay = try Replay(.overview, vhost: vhost)
        var frames = 0
        while let frame = replay.nextFrame() {
            guard let total = frame.firstMatch(of: /Unacked (\d+)/)?.1 else { continue }
            #expect(
                Int(total) == replay.state.queues.rows.compactMap { $0.queue?.messagesUnacknowledged }.reduce(0, +),
                "\(frame)")
            frames += 1
        }
        #expect(frames >= 10)
    }
}
