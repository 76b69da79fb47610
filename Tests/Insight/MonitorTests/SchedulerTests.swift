import Testing
import WarrenDiagnosis
import WarrenManagementModel

@testable import WarrenMonitor

/// A console with its diagnosis on a broker that is far away, busy or hanging. Each of its 30 queues has a problem.
@Suite struct SchedulerTests {
    private var rig = MonitorRig(
        .rabbit, visible: [.overview, .nodes, .queues, .channels, .exchanges, .wiring], diagnosis: DiagnosisOptions())

    init() { rig.queues = (0..<30).map { QueueInfo("q\($0)", ready: 1_000) } }

    private var verdict: Verdict { Verdict(rig.state.problems) }
    /// What was not checked, apart from the balance. These queues grow without any publish being counted.
    private var gaps: [Gap] { verdict.notChecked.filter { $0 != .notCounted(["/": 30], .otherPublishers) } }

    @Test("a distant broker gets more requests at once, and is read as often as a near one", arguments: [0.1, 0.3, 1])
    mutating func distant(roundTrip: Double) {
        rig.roundTrip = roundTrip
        rig.work = { _ in 0.005 }
        rig.run(until: 7 * roundTrip)
        #expect(verdict.alarms.count == 30 && gaps.isEmpty)
        rig.run(until: 119)
        #expect(rig.core.scheduler.link.concurrency == 8 && rig.mostInFlight <= 10)
        #expect(rig.times(of: .allQueues).count == 24)
        #expect(rig.times(of: .connections(vhost: nil)).count { $0 >= 60 } == 4)
        #expect(!rig.published.contains { $0.status == .stale })
    }

    @Test("a busy broker gets fewer requests at once, and is left idle for more than half of the time")
    mutating func busy() {
        rig.isSerial = true
        rig.work = { _ in 0.3 }
        rig.run(until: 10)
        #expect(verdict.alarms.count == 30 && gaps.isEmpty)
        let later = rig.run(until: 310)
        #expect(Double(later.count) * 0.3 < 150)
        #expect(rig.core.scheduler.link.concurrency == 2 && rig.mostInFlight <= 5)
    }

    @Test(
        "lists that are all costly stay within the budget together, the cheap ones keep their pace, and their age is said"
    )
    mutating func budget() {
        let costly: Set<Query> = [
            .connections(vhost: nil), .survey(.policies), .survey(.limits), .survey(.shovels), .survey(.logins),
        ]
        rig.work = { costly.contains($0) ? 12 : 0.002 }
        rig.run(until: 1_000)
        let later = rig.run(until: 7_000)
        #expect(Double(later.count { costly.contains($0) }) * 12 <= 6_000 * Budget.shares.lasting)
        #expect(rig.times(of: .allQueues).count { $0 >= 1_000 } >= 6_000 / 5 - 1)
        #expect(rig.times(of: .nodes).count { $0 >= 1_000 } >= 6_000 / 5 - 1)
        #expect(
            gaps.contains { $0.subject.hasSuffix("of connections") && $0.reason.contains("is costly") })
        #expect(verdict.blindSpots.isEmpty)
    }

    @Test(
        "the questions to single nodes take the places of lists for five seconds, but never that of the nodes or the screen"
    )
    func otherRequests() {
        let lists = [Source.policies, .bindings, .limits].map {
            Need(query: .survey($0), priority: .background, pace: nil)
        }
        let urgent = [
            Need(query: .nodes, priority: .nodes, pace: nil), Need(query: .overview, priority: .screen, pace: nil),
        ]
        func sent(beside others: Int, after seconds: Int = 0) -> Int {
            var scheduler = Scheduler()
            scheduler.setNeeds(urgent + lists, at: .zero)
            return scheduler.dispatch(at: .seconds(seconds), beside: others) { _ in true }.count
        }
        #expect([sent(beside: 0), sent(beside: 5), sent(beside: 20)] == [4, 3, 2])
        #expect([sent(beside: 20, after: 4), sent(beside: 20, after: 5)] == [2, 4])
    }

    @Test("long lists wait for the first answers of the screen and then for each other, unless a request hangs")
    func longLists() throws {
        let lists = [Source.channels, .connections, .exchanges, .policies].map {
            Need(query: .survey($0), priority: .background, pace: nil)
        }
        var scheduler = Scheduler()
        func sent(at seconds: Int) -> [Query] { scheduler.dispatch(at: .seconds(seconds)) { _ in true }.map(\.query) }
        func answer(_ query: Query, at seconds: Int) throws {
            let request = try #require(scheduler.inFlight.first { $0.query == query })
            scheduler.finish(request.id, replyTimes: [.milliseconds(1)], at: .seconds(seconds))
        }
        scheduler.setNeeds([Need(query: .allQueues, priority: .screen, pace: nil)] + lists, at: .zero)
        #expect(sent(at: 0) == [.allQueues, .survey(.policies)])
        try answer(.allQueues, at: 1)
        #expect(sent(at: 1) == [.survey(.channels)])
        try answer(.survey(.channels), at: 2)
        #expect(sent(at: 2) == [.survey(.connections)])
        #expect(sent(at: 6).isEmpty)
        #expect(sent(at: 8) == [.survey(.exchanges)])
    }

    @Test("a broker that has recovered gets more requests at once again")
    mutating func recovery() {
        rig.roundTrip = 0.2
        rig.isSerial = true
        rig.work = { _ in 0.5 }
        rig.run(until: 60)
        #expect(rig.core.scheduler.link.isBusy)
        rig.work = { _ in 0.002 }
        rig.run(until: 120)
        #expect(rig.core.scheduler.link.concurrency == 8)
    }

    @Test("a broker that is too slow for the screen is still read for the diagnosis", arguments: [1.0, 3])
    mutating func noStarvation(seconds: Double) {
        rig.isSerial = true
        rig.work = { _ in seconds }
        rig.run(until: 60 * seconds)
        #expect(verdict.alarms.count == 30)
    }

    @Test("while every list hangs the nodes are read on time, few requests pile up, and the problems are stale")
    mutating func hanging() {
        rig.run(until: 29)
        rig.work = { $0 == .nodes || $0 == .overview ? 0 : 100 }
        rig.run(until: 120)
        #expect(rig.times(of: .nodes) == Array(stride(from: 0, through: 120, by: 5)))
        #expect(rig.mostInFlight <= 10 && rig.state.status == .stale)
        #expect(verdict.alarms.map(\.problem.freshness) == Array(repeating: .stale, count: 30))
        #expect(verdict.alarms.first?.problem.summary.hasPrefix("stale: ") == true)
        rig.work = { _ in 0 }
        rig.run(until: 200)
        #expect(gaps.isEmpty)
        #expect(verdict.alarms.map(\.problem.freshness) == Array(repeating: .current, count: 30))
    }

    @Test("a list that hangs from the start does not stop the others, and is named as not checked")
    mutating func oneHangs() {
        rig.work = { $0 == .channels(vhost: nil) ? 100 : 0 }
        rig.run(until: 19)
        #expect(verdict.alarms.count == 30 && gaps == [.overdue([.channels])])
        rig.run(until: 120)
        #expect(!rig.published.contains { $0.problems.notChecked.isEmpty })
    }

    @Test("a list that fails does not stop the others, and is named with its reason")
    mutating func oneFails() {
        let error = EndpointError.server(status: 500, reason: "oops")
        rig.fail(.connections(vhost: nil), with: error)
        rig.run(until: 1)
        #expect(verdict.alarms.count == 30 && gaps == [.failed(.connections, reason: error.message)])
    }

    @Test("no queue is judged before the bindings have arrived, which tell what it is for")
    mutating func orderOfAnswers() {
        rig.work = { $0 == .survey(.bindings) ? 4 : 0 }
        rig.run(until: 3.9)
        #expect(verdict.alarms.isEmpty && gaps == [.notRead] && rig.state.queues.value?.items.count == 30)
        rig.run(until: 4)
        #expect(verdict.alarms.count == 30)
    }

    @Test("a queue without consumers is not judged while the bindings are overdue either")
    mutating func lateBindings() {
        rig.fail(.survey(.bindings), with: .server(status: 502, reason: ""))
        rig.run(until: 4)
        #expect(verdict.alarms.isEmpty && gaps == [.overdue([.bindings])])
        rig.repair()
        rig.run(until: 5)
        #expect(verdict.alarms.count == 30, "the list is asked for again long before its turn")
    }

    @Test("a costly list that ends in an error is repeated as seldom as one that succeeds")
    mutating func costlyFailure() {
        rig.work = { $0 == .allQueues ? 3 : 0 }
        rig.fail(.allQueues, with: .server(status: 500, reason: "oops"))
        rig.run(until: 60)
        #expect(rig.times(of: .allQueues) == [0, 30, 60])
    }

    @Test("queues that cannot be read do not hold up the others, and are read again", arguments: [500, 502])
    mutating func failingQueues(status: Int) {
        let failing = rig.queues.map(\.id).sorted().prefix(20).map { Query.object(.queue($0)) }
        rig.script = { query, _ in failing.contains(query) ? .failure(.server(status: status, reason: "")) : nil }
        rig.run(until: 10)
        #expect(verdict.alarms.count == 10 && gaps.contains(.suspectsUnread(["/": 20])))
        rig.repair()
        rig.run(until: 25)
        #expect(verdict.alarms.count == 30)
    }

    @Test("a request for the nodes' counters that hangs takes no place from the other requests")
    func hangingCounters() {
        func sentBeside(_ query: Query) -> Int {
            var scheduler = Scheduler()
            let others = (0..<20).map { Query.object(.channel("\($0)")) }
            scheduler.setNeeds(([query] + others).map { Need(query: $0, priority: .background, pace: nil) }, at: .zero)
            return scheduler.dispatch(at: .zero) { _ in true }.count - 1
        }
        #expect(sentBeside(.object(.nodeCounters)) == sentBeside(.object(.nodePast("mq-1"))) + 1)
    }

    @Test(
        "the histories of a distant broker come in one request, or one by one if that fails", arguments: [false, true])
    mutating func histories(fails: Bool) {
        rig.roundTrip = 0.3
        rig.script = { query, _ in
            if case .histories = query, fails { .failure(.server(status: 414, reason: "")) } else { nil }
        }
        let asked = rig.run(until: 10)
        #expect(asked.count { if case .histories = $0 { true } else { false } } == 1)
        #expect(asked.count { if case .object(.queue) = $0 { true } else { false } } == (fails ? 30 : 0))
        #expect(verdict.alarms.count == 30)
    }
}
