import Testing
import WarrenBasics
import WarrenConfig
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenRecording

/// A console and its monitor on a broker with 2,000 queues, of which "q1999" is the fullest. The test holds the clock.
struct CountingRig {
    var state: ConsoleState
    var queues = (0..<2_000).map {
        Fixture.queue("q\($0)", "classic", ready: $0, unacked: 0, rates: (7, 7, 7), consumers: 1)
    }
    var source = QueueCounts.Source.prometheus(nodes: ["rabbit@mq-1"])
    var missing: [QueueCounts.Missing] = []
    /// Nil for a broker that fails to give them.
    var kept: [KeptSample]? = []
    var problems = ProblemLog()
    /// Every request so far.
    var asked: [Query] = []
    private var core: MonitorCore
    private var wake: Duration?

    init(size: Size = Size(columns: 80, rows: 24), change: (inout CountingRig) -> Void = { _ in }) throws {
        let settings = ConsoleSettings(themes: try Fixture.themes.get())
        core = MonitorCore(
            addresses: ["http://mq.example:15672"], interval: .seconds(1), visible: PanelID.queues.resources,
            queues: settings.queues)
        state = ConsoleState(settings: settings, monitor: core.state, size: size, panel: .queues)
        change(&self)
        send(.started)
        pass(1)
    }

    var names: [String] { state.queues.rows.map(\.ref.name) }
    var text: String { state.render().text }
    var censuses: Int { asked.count { if case .counts = $0 { true } else { false } } }
    var pages: Int { asked.count { if case .queues = $0 { true } else { false } } }
    var rowsRead: [String] { asked.compactMap { if case .queue(let id) = $0 { id.name } else { nil } } }
    var chartsRead: [ChartSubject] {
        asked.compactMap { if case .keptSamples(let subject) = $0 { subject } else { nil } }
    }

    mutating func pass(_ seconds: Int) {
        for _ in 0..<seconds * 2 {
            handle(.tick, after: .milliseconds(500))
            if let wake, wake <= state.now { send(.woken) }
        }
    }

    mutating func type(_ text: String) { press(text.map { $0 == "\n" ? .enter : .character($0) }) }

    mutating func press(_ keys: [Key]) { for key in keys { handle(.key(key)) } }

    mutating func handle(_ event: ConsoleEvent, after time: Duration = .zero) {
        for case .monitor(let command) in state.update(event, at: state.now + time) {
            switch command {
            case .show, .list, .focus, .refresh: send(.command(command))
            default: break
            }
        }
    }

    private mutating func send(_ event: MonitorCore.Event) {
        var events = [event]
        while !events.isEmpty {
            let output = core.apply(events.removeFirst(), at: state.now)
            wake = output.wakeAt
            asked += output.requests.map(\.query)
            events += output.requests.map { .finished($0.id, answer($0.query)) }
        }
        var monitor = core.state
        monitor.problems = problems
        handle(.monitor(monitor))
    }

    private func answer(_ query: Query) -> Result<Answer, EndpointError> {
        switch query {
        case .capabilities:
            var capabilities = EndpointCapabilities(product: .rabbitMQ, version: "4.3.6")
            capabilities.countableQueues = queues.count
            capabilities.keepsHistory = true
            return .success(.capabilities(capabilities))
        case .overview:
            var overview = Fixture.overview(step: 0)
            overview.objectTotals.queues = queues.count
            return .success(.overview(overview))
        case .nodes: return .success(.nodes(Fixture.nodes))
        case .vhosts: return .success(.vhosts([VhostInfo(name: "/"), VhostInfo(name: "test")]))
        case .queues(let page): return Result { () throws(EndpointError) in .queues(try page.page(of: queues)) }
        case .counts(let vhost):
            let entries = queues.filter { vhost == nil || $0.vhost == vhost }.map {
                var entry = QueueCounts.Entry(
                    $0.id, type: $0.type, node: $0.node, ready: $0.messagesReady,
                    unacknowledged: $0.messagesUnacknowledged, consumers: $0.consumers)
                entry.total = $0.messages
                return entry
            }
            return .success(.counts(CountedQueues(QueueCounts(entries: entries, source: source, missing: missing))))
        case .queue(let id):
            return queues.first { $0.id == id }.map { .success(.queue($0)) } ?? .failure(.notFound("the queue"))
        case .keptSamples(let subject):
            return kept.map { .success(.keptSamples($0, of: subject)) } ?? .failure(.notFound("the history"))
        default: return .failure(.notFound("this list"))
        }
    }
}

@Test("many queues are counted every 5 s, and only the rows on the screen are read in full")
func manyQueuesAreCounted() throws {
    var rig = try CountingRig()
    #expect(rig.names.prefix(2) == ["q1999", "q1998"] && rig.names.count == 500)
    #expect(rig.state.lines[2].contains(/1–500 of 2,000 queues.*rates 0.5s old/))
    #expect(rig.state.lines[2].contains("ready \(Figures.count(1_999_000))"), "of all queues, not of the page")
    rig.asked = []
    rig.pass(10)
    let onScreen = rig.state.listLayout.rowCount
    #expect(rig.censuses == 2 && rig.pages == 0)
    #expect(rig.rowsRead.count == 2 * onScreen)
    #expect(rig.rowsRead.count { $0 == "q1999" } == 2)
}

@Test("a broker whose queues fit one page is not counted, until it has more")
func fewQueuesAreNotCounted() throws {
    var rig = try CountingRig { $0.queues.removeLast(1_500) }
    rig.pass(5)
    #expect(rig.censuses == 0 && rig.rowsRead.isEmpty && rig.state.monitor.counted == nil)
    rig.queues.append(QueueInfo(vhost: "/", name: "one more"))
    rig.pass(5)
    #expect(rig.state.monitor.counted?.counts.entries.count == 501)
}

@Test("a small vhost of a large broker comes as a page with all figures")
func smallVhostIsNotCounted() throws {
    var rig = try CountingRig { $0.queues[3].vhost = "test" }
    rig.type(":vhost test\n")
    rig.pass(6)
    #expect(rig.names == ["q3"] && rig.state.monitor.counted == nil)
}

@Test("order, pages and filters cover all queues without another census")
func arrangedInTheConsole() throws {
    var rig = try CountingRig()
    rig.asked = []
    rig.type("I")
    #expect(rig.names.prefix(2) == ["q0", "q1"])
    rig.type("Gj")
    #expect(rig.names.first == "q500")
    rig.type("/~^q1.?7$ ready>150")
    #expect(rig.state.lines[2].contains("5 of 2,000 match"), "while it is typed")
    rig.type("\n")
    #expect(rig.names == ["q157", "q167", "q177", "q187", "q197"])
    #expect(rig.censuses == 0 && rig.pages == 0)
}

@Test("a filter on a figure that is not counted asks the broker for a page, after Enter")
func filterBeyondTheCounts() throws {
    var rig = try CountingRig()
    rig.type("/state=running")
    #expect(rig.pages == 0)
    rig.type("\n")
    #expect(rig.pages == 1 && rig.state.monitor.counted == nil && rig.text.contains("500 on this page match"))
    rig.press([.escape])
    #expect(rig.state.monitor.counted != nil)
}

@Test("a row shows no rates until it was read, and is read when the selection rests")
func rowsAreReadOnTheScreen() throws {
    var rig = try CountingRig()
    rig.type("jG")
    #expect(rig.state.queues.selectedRow?.queue?.messagesReady == 1_500)
    #expect(rig.state.queues.selectedRow?.queue?.messageStats == nil)
    rig.pass(1)
    #expect(rig.state.queues.selectedRow?.queue?.rate(\.publish) == 7)
}

@Test("only problems lists those of all pages, and reads their rows")
func problemsOffThePage() throws {
    var rig = try CountingRig { rig in
        rig.queues[3] = Fixture.stalled(ready: 3)
        rig.problems = Fixture.monitor(queues: [rig.queues[3]]).examined.problems
    }
    rig.type("!")
    rig.pass(6)
    #expect(rig.names == ["payments"] && rig.state.queues.selectedRow?.queue?.rate(\.publish) == 2)
    rig.type("!")
    #expect(rig.names.count == 500)
}

@Test("a node without metrics is named")
func missingNode() throws {
    let rig = try CountingRig { $0.missing = [.init(node: "rabbit@mq-2", reason: "connection refused")] }
    #expect(rig.state.lines[2].contains("no metrics: ") && rig.state.lines[2].contains("mq-2"))
}

@Test("without Prometheus the order is refreshed seldom, and the rows on the screen every 5 s")
func withoutPrometheus() throws {
    var rig = try CountingRig(size: Size(columns: 160, rows: 48)) { $0.source = .management(reason: "it is off") }
    rig.queues[1_998].messagesReady = 9_000
    rig.pass(6)
    #expect(rig.censuses == 1 && rig.names.first == "q1998")
    #expect(rig.state.lines[2].contains("rows 2.0s old"))
    rig.pass(4)
    #expect(rig.state.lines[0].hasSuffix("● live, 11s old"))
    #expect(rig.text.contains("without Prometheus (it is off)"))
}

@Test("a command finds a queue beyond the page in its vhost, and refuses a name that two vhosts have")
func namingBeyondThePage() throws {
    var rig = try CountingRig { rig in
        rig.queues[3].vhost = "test"
        rig.queues[4].vhost = "test"
        rig.queues[4].name = "q1999"
    }
    rig.type(":purge q1999\n")
    #expect(rig.text.contains("2 vhosts contain q1999"))
    rig.type(":purge q3\n")
    #expect(rig.state.queues.opened?.id == QueueID(vhost: "test", name: "q3"))
}

@Test("a deleted queue leaves the list when its row is read")
func deletedRow() throws {
    var rig = try CountingRig { $0.source = .management(reason: "it is off") }
    rig.queues.removeLast()
    rig.pass(5)
    #expect(rig.censuses == 1 && rig.names.first == "q1998" && rig.text.contains("of 1,999 queues"))
}

@Test("looking back shows the page of that time, and keeps no counts of the other queues")
func lookingBackAtCounts() throws {
    var rig = try CountingRig()
    rig.queues[0].messagesReady = 9_000
    rig.pass(5)
    #expect(rig.names.first == "q0")
    rig.type(",")
    #expect(rig.names.first == "q1999")
    #expect(rig.state.past.moments.allSatisfy { $0.state.counted?.counts.entries.isEmpty == true })
}

@Test("a chart begins with the samples that the broker keeps, which are requested once")
func chartsBeginWithKeptSamples() throws {
    var rig = try CountingRig { rig in
        rig.queues.removeLast(1_990)
        rig.kept = [60, 30, 0].map { KeptSample(age: .seconds($0), figures: [.ready: Double(100 + $0)]) }
    }
    #expect(rig.chartsRead.isEmpty, "this screen has no chart")
    rig.press([.enter])
    let id = QueueID(vhost: "/", name: "q9")
    #expect(rig.state.monitor.history.queue(id).map(\.ready) == [160, 130, 9], "the console's own sample stays")
    rig.pass(15)
    rig.type("1")
    rig.pass(6)
    #expect(rig.chartsRead == [.queueHour(id), .overview])
    #expect(rig.state.monitor.history.overview.first?.ready == 160)
}

@Test("samples that a broker has failed to give are requested again, less and less often")
func keptSamplesAreRetried() throws {
    var failing = try CountingRig { $0.kept = nil }
    failing.type("1")
    failing.pass(100)
    #expect(failing.chartsRead == Array(repeating: .overview, count: 4), "after 15, 45 and 90 s")

    var rig = try CountingRig { $0.kept = nil }
    rig.type("1")
    rig.pass(10)
    #expect(rig.chartsRead == [.overview])
    rig.kept = [KeptSample(age: .seconds(600), figures: [.ready: 160])]
    rig.pass(90)
    #expect(rig.chartsRead == [.overview, .overview] && rig.state.monitor.history.overview.first?.ready == 160)
}

@Test("a purge of marked queues counts the messages that they hold back, also among many queues")
func heldBackAmongMany() async throws {
    var rig = try CountingRig { rig in
        rig.queues[1_999].type = "quorum"
        rig.queues[1_999].messages = 1_999 + 1_500
    }
    await rig.state.plan(rig.state.press([" ", " ", "p"]), with: rig.queues)
    #expect(rig.text.contains("[ ] ✖ Also delete 1,500 messages delayed or kept as dead letters."))
}

@Test("marked queues are read again for the question, however old their counts in the list are")
func uncheckedMarks() async throws {
    var rig = try CountingRig { for place in $0.queues.indices { $0.queues[place].messagesReady = 0 } }
    for place in rig.queues.indices { rig.queues[place].messagesReady = 1 }
    await rig.state.plan(rig.state.press(["*", "p"]), with: rig.queues)
    #expect(rig.text.contains("500 ready will be deleted"))
}
