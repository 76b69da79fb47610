import Testing
import WarrenDiagnosis
import WarrenManagementModel

@testable import WarrenMonitor

/// How answers and commands enter the state.
@Suite struct StoreTests {
    private let byReady = QueuePageRequest(sort: .messagesReady, descending: true)
    private var rig = MonitorRig(.rabbit)

    init() { rig.queues = [QueueInfo("a", ready: 1), QueueInfo("b", ready: 2)] }

    @Test("a change of order shows at once, but only if the whole list is loaded", arguments: [2, 3])
    mutating func order(total: Int) {
        let page = Page(items: rig.queues, page: 1, pageSize: 2, filteredCount: total, totalCount: total)
        rig.script = { query, _ in query == MonitorRig.page ? .success(.queues(page)) : nil }
        rig.run(until: 0)
        rig.roundTrip = 1
        #expect(rig.send(.list(byReady)) == [.queues(byReady)])
        #expect(rig.state.queues.value?.items.map(\.name) == (total == 2 ? ["b", "a"] : ["a", "b"]))
        #expect(rig.state.wantedQueues == byReady && (rig.state.listedQueues == byReady) == (total == 2))
    }

    @Test("a failed refresh keeps the last answer and says why it failed")
    mutating func failureKeepsAnswer() {
        let error = EndpointError.server(status: 500, reason: "oops")
        rig.run(until: 0)
        rig.fail(MonitorRig.page, with: error)
        rig.run(until: 5)
        #expect(
            rig.state.queues.value?.items.count == 2 && rig.state.queues.error == error
                && rig.state.queues.sampledAt == .zero)
    }

    @Test("the lists of a vhost go with it: when another is wanted, and when the broker no longer knows it")
    mutating func vhostGoes() {
        rig.run(until: 0)
        rig.roundTrip = 0.1
        let request = QueuePageRequest(vhost: "/")
        rig.send(.list(request))
        #expect(rig.state.queues.value == nil && rig.state.queues.sampledAt == nil)
        rig.run(until: 1)
        #expect(rig.state.queues.value?.items.count == 2)
        rig.fail(.queues(request), with: .notFound("vhost '/'"))
        rig.run(until: 6)
        #expect(rig.state.queues.value == nil && rig.state.queues.error == .notFound("vhost '/'"))
    }

    @Test("the row, the detail and the chart of a queue have the count of its newest answer")
    mutating func oneCount() {
        let id = rig.queues[0].id
        func counts(_ state: MonitorState) -> [Int?] {
            [
                state.queues.value?.items[0].messagesReady, state.queue.value?.messagesReady,
                state.history.queue(id).last?.ready.map(Int.init),
            ]
        }
        rig.run(until: 1)
        rig.queues[0].messagesReady = 7
        rig.send(.select(id))
        #expect(counts(rig.state) == [7, 7, 7])
        rig.queues[0].messagesReady = 9
        rig.work = { $0 == .queue(id) ? 100 : 0 }
        rig.run(until: 6)
        #expect(counts(rig.state) == [9, 9, 9])
    }

    @Test(
        "after a purge the count is pending until it falls, or until the statistics must have caught up",
        arguments: [(0, 5.0), (8, 20)])
    mutating func purge(readyAfterwards: Int, end: Double) {
        let id = rig.queues[1].id
        rig.run(until: 1)
        rig.send(.purged(id))
        rig.send(.refresh)
        rig.queues[1].messagesReady = readyAfterwards
        rig.run(until: end - 1)
        #expect(rig.state.pendingPurges == [id])
        rig.run(until: end)
        #expect(rig.state.pendingPurges.isEmpty)
    }

    @Test("the queue on a dead node is watched, and asked about, from the first answers on")
    func deadNodeIsWatched() {
        var rig = MonitorRig(.rabbit, visible: [.nodes, .queues, .leadership])
        rig.queues = (0..<12).map { number in
            var queue = QueueInfo("q\(number)", ready: 0)
            queue.node = number == 11 ? "dead" : "up"
            return queue
        }
        let nodes = ["dead", "up"].map { name in
            var node = NodeInfo(name: name)
            node.running = name == "up"
            return node
        }
        rig.script = { query, _ in query == .nodes ? .success(.nodes(nodes)) : nil }
        rig.run(until: 0)
        let asked = rig.state.leadershipRequestedFor
        #expect(asked.count == 10 && asked.first?.name == "q11" && rig.state.watched == asked)
        let report = FailoverReport(rig.state)
        #expect(report.queues.first?.name == "q11" && report.queues.first?.leader == nil)
        #expect(report.queues.dropFirst().allSatisfy { $0.leader == "up" })
    }
}
