import Foundation
import Testing
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenConsoleKit
@testable import WarrenMonitor
@testable import WarrenOverviewPanels
@testable import WarrenQueuePanels

/// An ordinary installation: 12 services in 3 virtual hosts, each with a work queue, a dead-letter queue and three retry queues.
private enum Company {
    static let services = [
        "billing.invoice-generation", "billing.payment-capture", "billing.tax-report-export",
        "billing.dunning-notifications",
        "fulfilment.order-allocation", "fulfilment.shipping-label-printing", "fulfilment.inventory-reservation",
        "fulfilment.returns-processing", "notifications.transactional-email", "notifications.sms-delivery",
        "notifications.push-notification-dispatch", "notifications.customer-webhook-outbound",
    ]

    /// The first backlog grows towards its limit, and the third drains.
    private static func queues(step: Int) -> [QueueInfo] {
        services.enumerated().flatMap { place, service in
            let rate = Double(2 + place % 5)
            let ready = [40_000 + 400 * step, 0, 1_900 - 10 * step].dropFirst(place).first ?? 0
            var work = Fixture.queue(
                service, "quorum", ready: ready, unacked: place % 3, rates: (place == 0 ? rate + 80 : rate, rate, rate),
                consumers: 1)
            work.arguments = ["x-max-length": .integer(50_000)]
            let dead = Fixture.queue(
                service + ".dlq", "classic", ready: place % 4 == 3 ? 59 : 0, unacked: 0, rates: (0, 0, 0), consumers: 0)
            work.arguments.merge(["x-dead-letter-exchange": "", "x-dead-letter-routing-key": .string(dead.name)]) { $1 }
            let retries = [("30s", 30_000), ("5m", 300_000), ("1h", 3_600_000)].map { label, time in
                var retry = Fixture.queue(
                    "\(service).retry.\(label)", "classic", ready: place % 2 * time / 100_000, unacked: 0,
                    rates: (0, 0, 0), consumers: 0)
                retry.arguments = [
                    "x-message-ttl": .integer(time), "x-dead-letter-exchange": "",
                    "x-dead-letter-routing-key": .string(service),
                ]
                return retry
            }
            return ([work, dead] + retries).map { queue in
                var queue = queue
                queue.vhost = service.prefix { $0 != "." } + "-prod"
                return queue
            }
        }
    }

    static func console(_ size: Size, _ panel: PanelID) throws -> ConsoleState {
        let monitor = Fixture.monitor(
            { monitor in
                for step in 0...12 {
                    let time = Duration.seconds(step * 5)
                    let listed = queues(step: step).sorted(by: .messagesReady, descending: true)
                    monitor.queues.value = Page(whole: monitor.history.record(listed, at: time))
                }
                let vhosts = Set(queues(step: 0).map(\.vhost)).sorted().map { VhostInfo(name: $0) }
                monitor.vhosts = Sample(value: vhosts, sampledAt: .seconds(60))
            }, queues: [])
        return try Fixture.console(columns: size.columns, rows: size.rows, monitor: monitor, panel: panel)
    }
}

@Suite("The screen on an ordinary installation")
struct OrdinaryInstallationTests {
    private let usual = Size(columns: 120, rows: 36)

    @Test("goldens: its overview, its folded queues and all its queues at three sizes")
    func goldens() throws {
        var seen = ""
        for size in [Size(columns: 80, rows: 24), usual, Size(columns: 200, rows: 55)] {
            var queues = try Company.console(size, .queues)
            seen += try Company.console(size, .overview).render().text + queues.render().text
            _ = queues.press(["Z"])
            seen += queues.render().text
        }
        try expectGolden(seen, in: Screens.folder.appending(path: "company.txt"))
    }

    @Test("at 120 columns no name of a work queue or a dead-letter queue is cut", arguments: Company.services.suffix(2))
    func wholeNames(service: String) throws {
        var state = try Company.console(usual, .queues)
        _ = state.press(["Z"])
        for name in [service, service + ".dlq"] {
            while state.list.selection?.id.name != name, state.list.cursor < 59 { _ = state.press(["j"]) }
            #expect(state.lines.contains { $0.hasPrefix(">") && $0.contains(" \(name) ") })
            _ = state.press(["g"])
        }
        let boxes = try Company.console(usual, .overview).lines.drop { !$0.contains("Needs attention") }
        #expect(boxes.contains { $0.contains(" \(service) ") } && boxes.contains { $0.contains("╭─ Exchanges") })
    }

    @Test("beside long names the diagnosis still says what is wrong", arguments: [80, 120])
    func diagnosis(columns: Int) throws {
        let lines = try Company.console(Size(columns: columns, rows: 36), .diagnosis).lines
        #expect(lines.contains { $0.contains("OBJECT") && $0.contains("WHAT IS WRONG") })
    }

    @Test("a backlog says when it will be full or empty")
    func outlook() throws {
        let texts = try Company.console(usual, .queues).texts
        #expect(texts.contains { $0.contains("invoice-generation") && $0.contains("full in 65s") })
        #expect(texts.contains { $0.contains("tax-report-export") && $0.contains("empty in 14m") })
    }

    @Test("the Queues panel opens with the rows of the 12 work queues, and one key lists all 60")
    func fold() throws {
        var state = try Company.console(usual, .queues)
        #expect(state.list.rows.map(\.ref.id.name).sorted() == Company.services.sorted())
        #expect(state.shows("Z lists the retry and dead-letter queues too"))
        _ = state.press(["Z"])
        #expect(state.list.rows.count == 60)
    }

    @Test("a filtered list, an export and a snapshot have every queue, and the shell keeps its columns")
    func everyQueue() throws {
        var state = try Company.console(usual, .queues)
        #expect(TableExport(state.list).rows.count == 60)
        let snapshot = Snapshot(of: state.monitor, settings: state.settings, size: usual)
        let heads = try #require(snapshot.table.first)
        #expect(snapshot.table.count == 61 && heads.contains("OUTLOOK") && !heads.contains("DEAD"))
        #expect(snapshot.text.contains(".dlq"))
        _ = state.enter(text: "/ready>=0") + state.press([.enter])
        #expect(state.list.rows.count == 60)
    }

    @Test("a dead-letter queue that the user has selected stays selected when the filter is cleared")
    func keptSelection() throws {
        var state = try Company.console(usual, .queues)
        _ = state.enter(text: "/billing.payment-capture") + state.press([.enter])
        let queue = ObjectRef.queue(QueueID(vhost: "billing-prod", name: "billing.payment-capture.dlq"))
        state.list.select(queue)
        _ = state.press([.escape])
        #expect(state.list.selection == queue && state.list.rows.count == 13)
    }

    @Test("the overview's queues show their rates in and out", arguments: [120, 200])
    func rates(columns: Int) throws {
        let lines = try Company.console(Size(columns: columns, rows: 36), .overview).lines
        #expect(lines.contains { $0.contains(/NAME +READY.* IN\/s +OUT\/s/) })
    }

    @Test("at 80 columns the overview's queues show a rate even beside long names")
    func narrowRate() throws {
        let lines = try Company.console(Size(columns: 80, rows: 24), .overview).lines
        #expect(lines.contains { $0.contains(/NAME +READY.* IN\/s/) })
    }

    @Test("the overview has a row for each service, and no empty queue comes before a backlog or dead letters")
    func overview() throws {
        let rows = try Company.console(usual, .overview)[OverviewPanel.self].dashboard.queues
        #expect(rows.map(\.id.name).sorted() == Company.services.sorted())
        let waiting = rows.map { ($0.queue.messagesReady ?? 0) + ($0.family?.deadLetters.totalReady ?? 0) }
        #expect(waiting == [44_800, 1_780, 59, 59, 59] + Array(repeating: 0, count: 7))
    }

    @Test("a key on a folded row says which queue it acts on", arguments: [PanelID.overview, .queues])
    func foldedRow(panel: PanelID) throws {
        var state = try Company.console(usual, panel)
        _ = state.press(["p"])
        #expect(
            state.shows("This applies only to billing.invoice-generation, not to its 4 retry and dead-letter queues"))
    }

    @Test("a key on marked rows says that their retry and dead-letter queues are left alone")
    func markedRows() throws {
        var state = try Company.console(usual, .queues)
        _ = state.press([" ", " ", "p"])
        #expect(state.status?.text.contains("billing.tax-report-export, not to their 8 retry and dead") == true)
    }

    @Test("the bare name of a flag is not taken for the answer that there are none")
    func bareFlag() throws {
        var state = try Company.console(usual, .queues)
        _ = state.enter(text: "/unused") + state.press([.enter])
        #expect(state.shows("type unused=true"))
    }

    @Test("unused=true asks the monitor for the unused queues, lists them, and says for how long they were watched")
    func unused() throws {
        var state = try Company.console(usual, .queues)
        let effects = state.enter(text: "/unused=true") + state.press([.enter])
        #expect(effects.contains { if case .monitor(.focus(let focus)) = $0 { focus.showsQueueUses } else { false } })
        #expect(state.list.rows.isEmpty && state.shows("60 unknown"))
        var monitor = state.monitor
        for row in state.list.loaded { monitor.queueUses[row.ref.id] = .used }
        monitor.queueUses[QueueID(vhost: "billing-prod", name: "billing.payment-capture.dlq")] = .unused(for: 600)
        _ = state.update(.monitor(monitor), at: state.now)
        #expect(state.list.rows.count == 1 && state.shows("no traffic in the 10m that Warren can see"))
    }

    @Test("the unused built-in exchanges are folded until a key or a filter asks for them")
    func exchanges() throws {
        var state = try Company.console(usual, .exchanges)
        var monitor = state.monitor
        let exchanges = ["", "amq.direct", "amq.topic", "shop"].map { ExchangeInfo(vhost: "/", name: $0) }
        monitor.exchanges = Sample(value: Page(whole: exchanges), sampledAt: monitor.time)
        let binding = BindingInfo(vhost: "/", source: "amq.topic", destination: "sensors", routingKey: "room.*")
        monitor.wiring = Sample(value: Wiring(bindings: [binding], consumers: []), sampledAt: monitor.time)
        _ = state.update(.monitor(monitor), at: state.now)
        #expect(state.list.rows.map(\.ref.id.name) == ["amq.topic", "shop"] && state.shows("= shows the built-ins"))
        #expect(state.shows("→ queue sensors  key room.*"))
        var filtered = state
        _ = filtered.enter(text: "/amq") + state.press(["="])
        #expect(filtered.list.rows.count == 2 && state.list.rows.count == 4)
    }

    @Test(
        "after one key the filter follows the typing, finds what is shown, and knows *",
        arguments: [("billing-prod", 20), ("bill*-prod", 20), ("billing.*.dlq", 4), ("quorum", 12)])
    func filter(text: String, count: Int) throws {
        var state = try Company.console(usual, .queues)
        state.enter(text: "/" + text)
        #expect(state.list.rows.count == count)
    }

    @Test("a shortened name has an ellipsis and fills its column, and no two look the same", arguments: 8...30)
    func distinct(width: Int) {
        let names = Company.services.flatMap { [$0, $0 + ".dlq"] }
        let shown = TextWidth.cutDistinct(names, width)
        for (name, text) in zip(names, shown) where name != text {
            #expect(text.contains("…") && TextWidth.of(text) == width, "\(text)")
        }
        #expect(Set(shown).count == names.count && shown.allSatisfy { TextWidth.of($0) <= width })
    }

    @Test("a name that must be cut first loses what it shares with its neighbours")
    func sharedParts() {
        let names = [
            "billing.invoice-generation", "billing.invoice-generation.retry.30s", "billing.tax",
            "lonely.long-name-of-a-queue",
        ]
        #expect(
            TextWidth.cutDistinct(names, 19) == [
                "…invoice-generation", "…invoice-g…etry.30s", "billing.tax", "lonely.lo…f-a-queue",
            ])
        #expect(TextWidth.cutDistinct([names[0]], 23, among: names) == ["bill…invoice-generation"])
        #expect(
            TextWidth.cutDistinct(["orders.production.queue", "mail.production.queue"], 18) == [
                "orders.production…", "mail.production.q…",
            ])
    }

    @Test("at 80×24 the overview has all five subjects, and no retry queue without a problem")
    func smallOverview() throws {
        let text = try Company.console(Size(columns: 80, rows: 24), .overview).render().text
        for title in ["Exchanges", "Queues", "Unacked", "Confirms", "Nodes"] { #expect(text.contains("╭─ \(title)")) }
        #expect(
            try !Company.console(Size(columns: 200, rows: 55), .overview).render().text.contains(
                /\n│[ >][a-z-]+ +\S+\.retry\./))
    }

    @Test("at 80 columns the Queues panel keeps its rates and consumers")
    func narrowQueues() throws {
        let heads = try Company.console(Size(columns: 80, rows: 24), .queues).lines[3]
        #expect(["IN/s", "OUT/s", "CONS"].allSatisfy(heads.contains), "\(heads)")
    }

    @Test("a dialog shows the whole name, however narrow the screen is", arguments: ["p", "a"] as [Key])
    func wholeNameInDialog(key: Key) throws {
        var state = try Company.console(Size(columns: 44, rows: 40), .queues)
        let name = "notifications.customer-webhook-outbound.retry.30s"
        _ = state.press(["Z"])
        state.list.select(.queue(QueueID(vhost: "notifications-prod", name: name)))
        _ = state.press([key])
        let inside = state.render().text.split(separator: "\n").compactMap { $0.firstMatch(of: /│ ([^│ ]+) *│/)?.1 }
        #expect(inside.joined().contains(name), "\(state.render().text)")
    }

    @Test("a change of a few messages has no trend, and one old spike does not flatten a chart")
    func calmCharts() {
        #expect(!ChartUnit.count.isWorthTrend([0, 1, 0, 3]) && ChartUnit.count.isWorthTrend([700, 710, 720]))
        func top(spikesAt places: Set<Int>) -> Double {
            LineChart([((0..<60).map { places.contains($0) ? 900 : 10 }, .text)], fromZero: true).scale.upperBound
        }
        #expect(top(spikesAt: [10, 11, 12]) == 20)
        #expect(top(spikesAt: [57, 58]) == 1_000 && top(spikesAt: [10, 40]) == 1_000)
    }

    @Test("a chart joins samples that are 5 s apart, and leaves a gap where samples are missing")
    func gap() {
        let times = [0, 5, 10, 50, 55, 60].map { Duration.seconds($0) }
        let values = TimeSeries.buckets(times, time: { $0 }, value: { $0 / .seconds(1) }, end: .seconds(60), count: 60)
        #expect(values[6] == 7 && values[52] == 53 && values[11..<48].allSatisfy { $0 == nil })
    }
}
