import Testing
import WarrenManagementModel

@testable import WarrenMonitor

/// The monitor does little, and says the same as if it did everything.
@Suite struct LightnessTests {
    /// A monitor of an embedded broker with the decisions of its publisher. The test answers its requests.
    private struct Rig {
        var core = MonitorCore(
            addresses: ["a"], interval: .seconds(1), visible: [.overview, .nodes, .queues], queues: QueuePageRequest())
        var publisher = Publisher()
        var open: [Poller.Request] = []

        init() {
            send(.started, at: 0)
            while !open.isEmpty { answer(at: 0) }
        }

        @discardableResult mutating func send(_ event: MonitorCore.Event, at milliseconds: Int) -> Publisher.Decision {
            let before = core.urgent
            open += core.apply(event, at: .milliseconds(milliseconds)).fetches
            return publisher.decide(after: event, core, isUrgent: core.urgent != before)
        }

        /// Answers the oldest request.
        @discardableResult mutating func answer(at milliseconds: Int) -> Publisher.Decision {
            let request = open.removeFirst()
            let answer: any Sendable =
                switch request.resource {
                case .capabilities: EndpointCapabilities.embedded(version: "1")
                case .overview: Overview()
                case .nodes: [NodeInfo]()
                case .queues: Page<QueueInfo>(whole: [])
                case .queue: QueueInfo(vhost: "/", name: "q")
                default: [VhostInfo]()
                }
            return send(.finished(request.id, .success(answer)), at: milliseconds)
        }

        /// Wakes the monitor and answers at once. Returns what it has asked for.
        @discardableResult mutating func refresh(at milliseconds: Int) -> Set<Resource> {
            send(.woken, at: milliseconds)
            var asked: Set<Resource> = []
            while let request = open.first {
                asked.insert(request.resource)
                answer(at: milliseconds)
            }
            return asked
        }
    }

    @Test("the answers of one refresh are published once, with the last of them")
    func oneState() {
        var rig = Rig()
        rig.refresh(at: 1_000)
        let decisions = [rig.send(.woken, at: 2_000)] + [2_010, 2_020, 2_030].map { rig.answer(at: $0) }
        #expect(decisions == [.skip, .hold(until: .milliseconds(2_260)), .skip, .publish])
    }

    @Test("the same filter is applied again to new counts, and after a queue has gone")
    func filterFollowsCounts() {
        let ids = ["a", "b", "c"].map { QueueID(vhost: "/", name: $0) }
        let filter = QueueFilter("ready>0", canJudge: { _ in true }, passes: { queue, _ in queue.messagesReady != 0 })
        var (list, history) = (CountedList(), History())
        func count(_ ready: [Int]) {
            let entries = zip(ids, ready).map { QueueCounts.Entry($0, ready: $1) }
            list.store(CountedQueues(QueueCounts(entries: entries, source: .prometheus(nodes: []))), at: .zero)
        }
        func names(_ filter: QueueFilter?, descending: Bool = false) -> String? {
            let request = QueuePageRequest(sort: .messagesReady, descending: descending)
            list.arrange(request, filter)
            return list.listed(request)?.page.items.map(\.name).joined()
        }
        count([1, 2, 0])
        #expect([names(filter), names(filter, descending: true)] == ["ab", "ba"])
        count([0, 2, 1])
        #expect(names(filter) == "cb")
        _ = list.store(RowsRead(gone: [ids[1]]), history: &history, at: .zero)
        #expect([names(filter), names(nil)] == ["c", "ac"])
    }

    @Test("an answer waits a quarter of a second at most for a slow one")
    func slowAnswer() {
        var rig = Rig()
        rig.refresh(at: 1_000)
        rig.send(.woken, at: 2_000)
        rig.answer(at: 2_010)
        let decisions = [2_259, 2_260].map { rig.send(.woken, at: $0) }
        #expect(decisions == [.skip, .publish])
    }

    @Test("after a command no answer waits for another")
    func afterCommand() {
        var rig = Rig()
        rig.refresh(at: 1_000)
        let decisions = [rig.send(.command(.refresh), at: 1_500), rig.answer(at: 1_510)]
        #expect(decisions == [.publish, .publish] && !rig.open.isEmpty)
    }

    @Test("a queue that is selected between two refreshes is read with the overview from then on")
    func inStep() {
        var rig = Rig()
        rig.send(.command(.select(QueueID(vhost: "/", name: "q"))), at: 400)
        rig.answer(at: 400)
        let asked = [1_000, 1_400, 2_000].map { rig.refresh(at: $0) }
        let all: Set<Resource> = [.overview, .nodes, .queues, .queue]
        #expect(asked == [all, [], all])
    }

    @Test(
        "a page from counts is the page that sorting all queues gives",
        arguments: [
            QueueSortField.name, .vhost, .type, .node, .messages, .messagesReady, .messagesUnacknowledged, .consumers,
        ],
        [["/"], ["shop", "/"]])
    func countedOrder(field: QueueSortField, vhosts: [String]) throws {
        let entries = (0..<300).map { number in
            QueueCounts.Entry(
                QueueID(
                    vhost: vhosts[number % vhosts.count],
                    name: "q\(number * 77 % 300 / vhosts.count)-\(number % 3)\(number / 150)"),
                type: ["quorum", nil, "classic"][number % 3], node: "n\(number % 4)",
                ready: number % 11 == 0 ? nil : number % 7, unacknowledged: number % 5, consumers: number % 2)
        }
        var list = CountedList()
        list.store(CountedQueues(QueueCounts(entries: entries, source: .prometheus(nodes: []))), at: .zero)
        for (page, isDescending) in [(1, false), (1, true), (4, false), (15, true)] {
            let request = QueuePageRequest(page: page, pageSize: 20, sort: field, descending: isDescending)
            list.arrange(request, nil)
            let expected = try request.page(of: entries.map { QueueInfo($0) })
            #expect(list.listed(request)?.page.items.map(\.id) == expected.items.map(\.id), "\(request)")
        }
    }
}
