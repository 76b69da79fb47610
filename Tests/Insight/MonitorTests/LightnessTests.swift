import Testing
import WarrenManagementModel

@testable import WarrenMonitor

/// The monitor does little, and says the same as if it did everything.
@Suite struct LightnessTests {
    /// The milliseconds at which a refresh is published, if the overview takes 10 of them, and the others longer.
    private func publishingTimes(othersTake seconds: Double, isManual: Bool = false, within time: Double = 0.9) -> Set<
        Int
    > {
        var rig = MonitorRig(.rabbit)
        rig.run(until: 4)
        rig.work = { $0 == .overview ? 0.01 : seconds }
        if isManual { rig.send(.refresh) }
        let start = isManual ? 4.0 : 5
        rig.run(until: start + time)
        return Set(
            rig.published.map { Int((($0.time - .seconds(start)) / .milliseconds(1)).rounded()) }.filter { $0 >= 0 })
    }

    @Test("the answers of one refresh are published once, with the last of them")
    func oneState() { #expect(publishingTimes(othersTake: 0.03) == [30]) }

    @Test("the same filter is applied again to new counts, and after a queue has gone")
    func filterFollowsCounts() {
        let ids = ["a", "b", "c"].map { QueueID(vhost: "/", name: $0) }
        let filter = QueueFilter("ready>0", canJudge: { _ in true }, passes: { queue, _ in queue.messagesReady != 0 })
        var list = CountedList()
        var history = History()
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

    @Test("an answer waits for a slow one, but no longer than a fifth of its interval")
    func slowAnswer() {
        #expect(publishingTimes(othersTake: 0.8) == [800])
        #expect(publishingTimes(othersTake: 1.5, within: 2) == [1_010, 1_500])
    }

    @Test("the first answer for the screen waits only a quarter of a second for a slow one")
    func firstAnswer() {
        var rig = MonitorRig(.rabbit)
        rig.work = { query in
            switch query {
            case .capabilities: 2
            case .overview: 0.01
            default: 0.8
            }
        }
        rig.run(until: 3)
        #expect(rig.published.first { $0.overview.value != nil }?.time == .milliseconds(2_260))
    }

    @Test("after a command no answer waits for another")
    func afterCommand() { #expect(publishingTimes(othersTake: 0.03, isManual: true) == [0, 10, 30]) }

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
