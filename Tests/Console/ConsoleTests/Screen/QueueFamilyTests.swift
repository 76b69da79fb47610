import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenQueuePanels

@Suite("The retry and dead-letter queues in the row of a work queue")
struct QueueFamilyTests {
    private func queue(_ name: String, ready: Int = 0, consumers: Int = 0, published: Double = 0) -> QueueInfo {
        var queue = Fixture.queue(
            name, "classic", ready: ready, unacked: 0, rates: (published, 0, 0), consumers: consumers)
        queue.messageStats?.publish?.value = Int(published)
        return queue
    }

    /// Each row as "NAME RETRY/DEAD".
    private func rows(_ queues: [QueueInfo]) throws -> Set<String> {
        let state = try Fixture.console(
            columns: 120, rows: 30, monitor: Fixture.monitor({ _ in }, queues: queues), panel: .queues)
        return Set(
            state.list.rows.compactMap(\.queueRow).map { row in
                "\(row.id.name) \(row.family?.retries.totalReadyText ?? "")/\(row.family?.deadLetters.totalReadyText ?? "")"
            })
    }

    @Test("the panel knows the same words as the diagnosis, and LavinMQ's own retry queues")
    func words() throws {
        let others = ["b.backoff", "b.poison", "c.delayed", "c.dlx", "amq.retry-d", "d.XQ"].enumerated().map {
            queue($1, ready: $0 + 1)
        }
        #expect(try rows(["b", "c", "d"].map { queue($0) } + others) == ["b 1/2", "c 3/4", "d 5/6"])
    }

    @Test("a dead-letter queue with a row of its own still counts for its work queue")
    func ownRow() throws {
        #expect(try rows([queue("b"), queue("b.dlq", ready: 7, consumers: 1)]) == ["b /7", "b.dlq /"])
    }

    @Test("a queue with consumers and publishers is a work queue under any name")
    func workQueue() throws {
        #expect(
            try rows([queue("b"), queue("b.error-reports", ready: 7, consumers: 1, published: 5)]) == [
                "b /", "b.error-reports /",
            ])
    }

    @Test("an export and marks say that they cover only the loaded page")
    func partialList() throws {
        let page = Page(items: [queue("a"), queue("b")], page: 1, pageSize: 2, filteredCount: 520, totalCount: 520)
        var state = try Fixture.console(
            columns: 120, rows: 30, monitor: Fixture.monitor({ $0.queues.value = page }, queues: []), panel: .queues)
        _ = state.press(["*"])
        #expect(state.status?.text == "marks cover only this page: 2 of 520")
        guard case .export(let table)? = state.export().first else {
            return #expect(Bool(false), "nothing is exported")
        }
        #expect(table.omission == "only this page: 2 of 520")
    }
}
