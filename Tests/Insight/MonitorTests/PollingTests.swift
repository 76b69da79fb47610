import Testing
import WarrenDiagnosis
import WarrenManagementModel

@testable import WarrenMonitor

/// What the monitor asks for the screen, and when.
@Suite struct PollingTests {
    private let lost = EndpointError.unreachable("mq", reason: "connection refused")
    private let page = MonitorRig.page

    @Test("a resting monitor requests nothing, not even of a lost endpoint, and goes on at once afterwards")
    func resting() {
        var rig = MonitorRig(.rabbit)
        rig.fail(nil, with: lost)
        rig.run(until: 0)
        #expect((rig.send(.rest(true)) + rig.run(until: 60) + rig.send(.refresh)).isEmpty)
        #expect(rig.send(.rest(false)) == [.capabilities])
    }

    @Test("what is visible is asked for first")
    func visibleFirst() {
        var rig = MonitorRig(.ownEngine, visible: [.exchanges])
        #expect(rig.run(until: 0) == [.capabilities, .overview, .nodes, .exchanges(vhost: nil), page, .vhosts])
    }

    @Test("on the embedded engine the visible is refreshed every second, the rest every five")
    func embeddedPace() {
        var rig = MonitorRig(.ownEngine)
        rig.run(until: 5)
        #expect(rig.times(of: page) == [0, 1, 2, 3, 4, 5] && rig.times(of: .vhosts) == [0, 5])
    }

    @Test("RabbitMQ is asked no faster than it collects statistics")
    func remotePace() {
        var rig = MonitorRig(.rabbit)
        rig.run(until: 10)
        #expect(rig.times(of: .overview) == [0, 5, 10] && rig.times(of: page) == [0, 5, 10])
    }

    @Test("a remote list takes at most a tenth of the broker's time")
    func remoteListStretch() {
        let tree = Query.detail(.topology(vhost: nil))
        var rig = MonitorRig(.rabbit)
        rig.work = { $0 == page || $0 == tree ? 0.9 : 0 }
        rig.run(until: 0)
        rig.send(.open(.topology(vhost: nil)))
        rig.run(until: 20)
        #expect(rig.times(of: page) == [0, 10, 20] && rig.times(of: tree) == [0, 10, 20])
        #expect(rig.state.queues.interval == .seconds(10) && rig.state.overview.interval == .seconds(5))
    }

    @Test("a reply that takes over half of the interval stretches it, and a quick one restores it")
    func backOff() {
        var rig = MonitorRig(.ownEngine)
        rig.work = { $0 == .overview ? 1.5 : 0 }
        rig.run(until: 2)
        rig.work = { _ in 0 }
        rig.run(until: 5)
        #expect(rig.times(of: .overview) == [0, 3, 4, 5])
    }

    @Test("a sample that has missed two refreshes is stale, although no reply comes to say so")
    func stale() {
        var rig = MonitorRig(.ownEngine)
        rig.run(until: 0)
        rig.work = { _ in 1.5 }
        let statuses = [1.999, 2, 2.5].map { time in
            rig.run(until: time)
            return rig.state.status
        }
        #expect(statuses == [.live, .stale, .live])
    }

    @Test("a resource that the user may not see waits half a minute while the others go on")
    func resourceFailure() {
        var rig = MonitorRig(.ownEngine)
        rig.fail(.nodes, with: .forbidden("the list of nodes", tagNeeded: "monitoring"))
        rig.run(until: 30)
        #expect(rig.times(of: .nodes) == [0, 30] && rig.times(of: .overview).count == 31)
        #expect(!rig.state.nodes.isStale && rig.state.status == .live, "what never came is missing, not stale")
    }

    @Test("an endpoint that cannot be reached is retried every second, stays known, and recovers by itself")
    func recovery() {
        var rig = MonitorRig(.rabbit)
        rig.run(until: 0)
        rig.fail(nil, with: lost)
        rig.run(until: 7)
        #expect(rig.state.status == .unreachable(lost) && rig.state.capabilities == .rabbit)
        rig.repair()
        rig.run(until: 8)
        #expect(
            rig.times(of: .capabilities) == [0, 6, 7, 8] && rig.times(of: page) == [0, 5, 8]
                && rig.state.status == .live)
    }

    @Test("with several endpoints the next is tried at once, and all in turn once all have failed")
    func severalEndpoints() {
        var rig = MonitorRig(.rabbit, endpoints: 2)
        rig.fail(nil, with: lost)
        rig.run(until: 1)
        #expect(rig.sent.map(\.at) == [0, 0, 1] && rig.sent.map(\.endpoint) == [0, 1, 0])
        rig.repair()
        rig.run(until: 2)
        #expect(rig.state.endpoint == "mq1" && rig.state.status == .live)
    }

    @Test(
        "a list without an answer is not a dead endpoint, but an overview without one is",
        arguments: [
            EndpointError.timedOut("mq", after: .seconds(20)),
            .unreachable("mq", reason: .connectionClosed),
        ]
            + (502...504).map { .server(status: $0, reason: "") })
    func unanswered(error: EndpointError) {
        var rig = MonitorRig(.rabbit, endpoints: 2)
        rig.work = { $0 == page ? 1 : 0 }
        rig.fail(page, with: error)
        rig.run(until: 2)
        #expect(rig.state.endpoint == "mq0" && rig.times(of: .overview) == [0, 1])
        rig.script = { $1 == 0 ? .failure(error) : nil }
        rig.run(until: 5)
        #expect(rig.state.endpoint == "mq1")
    }

    @Test("a Warren whose node is paused stays the endpoint: it still sends its timeline")
    func pausedNode() {
        var rig = MonitorRig(.rabbit)
        rig.fail(.overview, with: .server(status: 503, reason: "paused"))
        rig.run(until: 10)
        #expect(rig.times(of: .capabilities) == [0] && rig.times(of: .overview) == [0, 5, 10])
    }

    @Test("a refused user is not tried again for half a minute, except by hand")
    func refused() {
        var rig = MonitorRig(.rabbit)
        rig.fail(nil, with: .unauthorized("mq"))
        rig.run(until: 32)
        rig.send(.refresh)
        #expect(rig.sent.map(\.at) == [0, 30, 32] && rig.state.status == .refused(.unauthorized("mq")))
    }

    @Test(
        "a broker that asks for patience gets it, for up to a minute", arguments: [(Int64(7), 7.0), (Int64.max, 60.0)])
    func throttled(asked: Int64, waited: Double) {
        var rig = MonitorRig(.ownEngine)
        rig.fail(.overview, with: .throttled(retryAfter: .seconds(asked)))
        rig.run(until: 0)
        #expect((rig.run(until: waited - 0.001) + rig.send(.refresh)).isEmpty)
        #expect(rig.run(until: waited).contains(.overview))
    }

    @Test("a changed page is asked for once the old one has come, which is dropped")
    func changedPage() {
        var rig = MonitorRig(.ownEngine)
        rig.work = { $0 == .capabilities ? 0 : 0.1 }
        rig.run(until: 0)
        let wanted = QueuePageRequest(sort: .messagesReady, descending: true)
        #expect(rig.send(.list(wanted)).isEmpty)
        #expect(rig.run(until: 0.1) == [.queues(wanted)] && rig.state.queues.value == nil)
        rig.run(until: 0.2)
        #expect(rig.send(.list(wanted)).isEmpty && rig.state.listedQueues == wanted)
    }

    @Test("a selected queue is asked for at once, then with each refresh, and no longer once it is deselected")
    func selection() {
        var rig = MonitorRig(.ownEngine, visible: [.queues])
        rig.queues = [QueueInfo("q", ready: 0)]
        let id = rig.queues[0].id
        rig.run(until: 0.4)
        rig.send(.select(id))
        rig.queues = []
        rig.run(until: 2)
        #expect(
            rig.state.queue.isStale && rig.state.status == .live,
            "a queue that is gone does not make the endpoint stale")
        rig.send(.select(nil))
        rig.run(until: 9)
        #expect(rig.times(of: .queue(id)) == [0.4, 1, 2])
    }

    @Test("on the overview, the selected queue is asked for once a minute")
    func selectionOnOverview() {
        var rig = MonitorRig(.ownEngine)
        rig.queues = [QueueInfo("q", ready: 0)]
        rig.run(until: 0.4)
        rig.send(.select(rig.queues[0].id))
        rig.run(until: 90)
        #expect(rig.times(of: .queue(rig.queues[0].id)) == [0.4, 60])
    }

    @Test("a list that is shown again waits for its turn")
    func shownAgain() {
        var rig = MonitorRig(.rabbit, visible: [.exchanges])
        rig.run(until: 1)
        #expect((rig.send(.show([])) + rig.send(.show([.exchanges]))).isEmpty)
    }

    @Test("while paused, only what is asked for by hand is fetched, and nothing turns stale")
    func pause() {
        var rig = MonitorRig(.rabbit, diagnosis: DiagnosisOptions())
        rig.run(until: 0)
        #expect((rig.send(.pause(true)) + rig.run(until: 100)).isEmpty)
        #expect(rig.send(.refresh).contains(.overview))
        #expect(!rig.published.contains { $0.status == .stale })
        #expect(rig.run(until: 110).isEmpty && rig.send(.pause(false)).contains(.overview))
    }

    @Test("the interval stays within its range", arguments: [(0.001, 0.5), (3_600.0, 60.0)])
    func intervals(wanted: Double, used: Double) {
        var rig = MonitorRig(.ownEngine)
        rig.run(until: 0)
        rig.send(.setInterval(.seconds(wanted)))
        #expect(rig.state.interval == .seconds(used) && rig.state.overview.interval == .seconds(used))
    }
}
