import Testing
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenConsoleApp
@testable import WarrenConsoleKit
@testable import WarrenMonitor
@testable import WarrenQueuePanels

/// The fixture with names and settings as long as real ones.
private func monitorWithLongNames() -> MonitorState {
    var monitor = Screens.monitor()
    let client = "order-taker-deployment-7f9c6d5b48-x2kqp"
    func rename(_ queue: inout QueueInfo) {
        if queue.type == "quorum" {
            queue.members = Fixture.nodes.map(\.name)
            queue.deliveryLimit = 20
            queue.consumerDetails = Fixture.stalled(ready: 1).consumerDetails
        }
        queue.arguments["x-dead-letter-routing-key"] = "payments.failed.after.the.third.attempt.eu"
        for place in (queue.consumerDetails ?? []).indices {
            queue.consumerDetails?[place].consumerTag = "amq.ctag-Zk3v0Qm8TqJ1aWc5xY7bHg"
            queue.consumerDetails?[place].channelDetails?.client.given = client
        }
    }
    if var page = monitor.queues.value {
        for place in page.items.indices { rename(&page.items[place]) }
        monitor.queues.value = page
    }
    if var queue = monitor.queue.value {
        rename(&queue)
        monitor.queue.value = queue
    }
    monitor.connections.value?.items[0].clientProperties["connection_name"] = .string(client)
    monitor.connections.value?.items[0].clientProperties["information"] = "See https://pika.readthedocs.io/en/stable/"
    monitor.channels.value?.items[0].connectionDetails?.client.given = client
    monitor.exchanges.value?.items[4].name = "orders.unroute.for.the.european.customers"
    monitor.detail.value?.outgoing[0].routingKey = "*.eu.new.priority.customers.with.accounts.#"
    return monitor
}

extension ConsoleState {
    /// The names and words between the tabs and the footer. A word that is cut counts as its two parts.
    fileprivate var words: [Substring] {
        lines.dropFirst(2).dropLast().flatMap { $0.split { $0 == " " || $0 == "…" || !$0.isASCII } }
            .map { $0.drop { "[>".contains($0) }.prefix { $0 != "]" } }.filter { $0.count(where: \.isLetter) > 1 }
    }
}

@Test(
    "a larger screen shows every name and word that 80×24 shows", .integration,
    arguments: [Size(columns: 120, rows: 40), Size(columns: 160, rows: 48)])
func largerScreenShowsMore(size: Size) throws {
    // These only tell how to reach what a small screen hides.
    let hints: Set<Substring> = ["tab:", "next", "section", "more", "and", "enter", "shows", "line", "lines", "note"]
    // Every section of a quorum queue and of a classic one.
    let sections = [1, 3].flatMap { row in
        QueuePane.allCases.indices.map { tabs in
            let keys: [Key] = Array(repeating: "j", count: row) + [.enter] + Array(repeating: .tab, count: tabs)
            return (name: "queue \(row), section \(tabs)", panel: PanelID.queues, keys: keys)
        }
    }
    for screen in Screens.all + sections {
        let states = try [Size(columns: 80, rows: 24), size].map { size in
            var state = try Fixture.console(
                columns: size.columns, rows: size.rows, monitor: monitorWithLongNames(), panel: screen.panel)
            _ = state.press(screen.keys)
            return state
        }
        // A dialog covers other parts of the panel on another screen.
        guard states[0].dialog == nil else { continue }
        let large = states[1].lines.joined(separator: "\n")
        // A large screen spells the short heads and flags out.
        let whole = ColumnWords.whole.merging(["AE": "alternate", "rate": "confirmed", "queues": "Queues"]) { head, _ in
            head
        }
        let missing = states[0].words.filter {
            !large.contains($0) && !hints.contains($0) && whole[String($0)].map(large.contains) != true
        }
        #expect(missing.isEmpty, "\(screen.name):\n\(large)")
    }
}

@Test("a wide screen gives its spare room to the texts that would be cut")
func spareRoom() throws {
    let monitor = Fixture.objects { $0.policies.value?[1].definition["dead-letter-exchange"] = "orders.dead.letters" }
    let lines = try Fixture.console(columns: 160, rows: 48, monitor: monitor, panel: .policies).lines
    #expect(lines[5].hasSuffix("dead-letter-exchange=orders.dead.letters max-length=100000 overflow=reject-publish"))
}

@Test("no taller screen has fewer rows for a list or for messages than 80×24", arguments: 25...70)
func tallerScreenKeepsRows(rows: Int) {
    let small = ChromeLayout(Size(columns: 80, rows: 24)).panel.size
    let large = ChromeLayout(Size(columns: 120, rows: rows)).panel.size
    #expect(ListLayout(large, count: 100).rowCount >= ListLayout(small, count: 100).rowCount)
    #expect(MessagesLayout(large, groups: 9).rows.count >= MessagesLayout(small, groups: 9).rows.count)
}
