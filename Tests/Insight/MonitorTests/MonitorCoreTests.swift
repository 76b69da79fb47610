import Testing
import WarrenManagementModel

@testable import WarrenDiagnosis
@testable import WarrenMonitor

/// How answers and commands enter the state.
@Suite struct MonitorCoreTests {
    private func queue(_ name: String, ready: Int) -> QueueInfo {
        var queue = QueueInfo(vhost: "/", name: name)
        queue.messagesReady = ready
        return queue
    }

    /// A core whose page of queues has just come: `loaded` of `filtered`.
    private func core(loaded: [QueueInfo], filtered: Int) -> MonitorCore {
        var core = MonitorCore(
            addresses: ["a"], interval: .seconds(1), visible: [.queues], queues: QueuePageRequest())
        var open = core.apply(.started, at: .zero).fetches
        while !open.isEmpty {
            let request = open.removeFirst()
            let answer: (any Sendable)? =
                switch request.resource {
                case .capabilities: EndpointCapabilities.embedded(version: "1")
                case .queues: Page(items: loaded, page: 1, pageSize: 2, filteredCount: filtered, totalCount: filtered)
                default: nil
                }
            guard let answer else { break }
            open += core.apply(.finished(request.id, .success(answer)), at: .zero).fetches
        }
        return core
    }

    @Test("a change of order shows at once where the whole list is loaded")
    func sortLoadedQueues() {
        var core = core(loaded: [queue("a", ready: 1), queue("b", ready: 2)], filtered: 2)
        let request = QueuePageRequest(sort: .messagesReady, descending: true)
        let actions = core.apply(.command(.list(request)), at: .zero)
        #expect(core.state.queues.value?.items.map(\.name) == ["b", "a"])
        #expect(core.state.listedQueues == request)
        #expect(actions.fetches.contains { $0.asks(.queues, request) }, "and is asked for as well")
    }

    @Test("a part of a list is never sorted as if it were all")
    func partIsNotSorted() {
        var core = core(loaded: [queue("a", ready: 1), queue("b", ready: 2)], filtered: 3)
        let request = QueuePageRequest(sort: .messagesReady, descending: true)
        _ = core.apply(.command(.list(request)), at: .zero)
        #expect(core.state.queues.value?.items.map(\.name) == ["a", "b"])
        #expect(core.state.listedQueues.sort == nil && core.state.wantedQueues == request)
    }

    @Test("a failed refresh keeps the last answer and says why it failed")
    func failureKeepsAnswer() {
        var core = core(loaded: [queue("a", ready: 1)], filtered: 1)
        let error = EndpointError.server(status: 500, reason: "oops")
        let actions = core.apply(.command(.refresh), at: .seconds(1))
        for request in actions.fetches where request.resource == .queues {
            _ = core.apply(.finished(request.id, .failure(error)), at: .seconds(1))
        }
        #expect(core.state.queues.value?.items.count == 1)
        #expect(core.state.queues.error == error)
        #expect(core.state.queues.age(at: .seconds(1)) == .seconds(1))
    }

    @Test("what the broker is and can do stays known while its endpoint does not answer")
    func capabilitiesStay() throws {
        var core = core(loaded: [], filtered: 0)
        let request = try #require(core.apply(.command(.refresh), at: .seconds(1)).fetches.first)
        _ = core.apply(.finished(request.id, .failure(.unreachable("a", reason: "stopped"))), at: .seconds(1))
        #expect(core.poller.capabilities == nil && core.state.capabilities == .embedded(version: "1"))
    }

    @Test("the lists of a vhost go with it: when another is wanted, and when the broker knows it no more")
    func vhostGoes() throws {
        var core = core(loaded: [queue("a", ready: 1)], filtered: 1)
        let actions = core.apply(.command(.list(QueuePageRequest(vhost: "test"))), at: .zero)
        #expect(core.state.queues.value == nil && core.state.queues.sampledAt == nil)
        let request = try #require(actions.fetches.first { $0.resource == .queues })
        let page = Page(whole: [queue("b", ready: 1)])
        _ = core.apply(.finished(request.id, .success(page)), at: .zero)
        #expect(core.state.queues.value?.items.count == 1)
        for request in core.apply(.command(.refresh), at: .seconds(1)).fetches where request.resource == .queues {
            _ = core.apply(.finished(request.id, .failure(.notFound("vhost 'test'"))), at: .seconds(1))
        }
        #expect(core.state.queues.value == nil && core.state.queues.error == .notFound("vhost 'test'"))
    }

    @Test("the queue on a dead node is watched, and asked about, from the first answers on")
    func deadNodeIsWatched() {
        var core = MonitorCore(
            addresses: ["a"], interval: .seconds(1), visible: [.nodes, .queues, .leadership], queues: QueuePageRequest()
        )
        let queues = (0..<12).map { number in
            var queue = queue("q\(number)", ready: 0)
            queue.node = number == 11 ? "dead" : "up"
            return queue
        }
        let nodes = ["dead", "up"].map { name in
            var node = NodeInfo(name: name)
            node.running = name == "up"
            return node
        }
        var open = core.apply(.started, at: .zero).fetches
        var asked: [QueueID] = []
        while !open.isEmpty {
            let request = open.removeFirst()
            let answer: any Sendable
            switch request.resource {
            case .capabilities: answer = EndpointCapabilities(product: .rabbitMQ, version: "4.3.6")
            case .overview: answer = Overview()
            case .nodes: answer = nodes
            case .queues: answer = Page(whole: queues)
            case .vhosts: answer = [VhostInfo]()
            case .leadership:
                asked = request.query.parameters as? [QueueID] ?? []
                let seen = asked.compactMap { id in queues.first { $0.id == id }.map { QueueLeadership($0) } }
                answer = seen
            default: continue
            }
            open += core.apply(.finished(request.id, .success(answer)), at: .zero).fetches
        }
        #expect(asked.count == 10 && asked.first?.name == "q11")
        #expect(core.state.watched == asked && core.state.leadershipRequestedFor == asked)
        let report = FailoverReport(core.state.clusterLog)
        #expect(report.queues.first?.name == "q11" && report.queues.first?.leader == nil)
        #expect(report.queues.dropFirst().allSatisfy { $0.leader == "up" })
    }
}
