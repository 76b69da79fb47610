import Foundation
import Testing

@testable import WarrenConsoleApp
@testable import WarrenConsoleKit
@testable import WarrenMonitor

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
            let (rate, ready) = (
                Double(2 + place % 5), [40_000 + 400 * step, 0, 1_900 - 10 * step].dropFirst(place).first ?? 0
            )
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
                    let (time, listed) = (
                        Duration.seconds(step * 5), queues(step: step).sorted(by: .messagesReady, descending: true)
                    )
                    monitor.queues.value = Page(whole: monitor.history.record(listed, at: time))
                }
                let vhosts = Set(queues(step: 0).map(\.vhost)).sorted().map { VhostInfo(name: $0) }
                monitor.vhosts = Sample(value: vhosts, sampledAt: .seconds(60))
            }, queues: [])
        return try Fixture.console(columns: size.columns, rows: size.rows, monitor: monitor, panel: panel)
    }
}

@Suite("The screen on an ordinary installation")
struct CompanyTests {
    private let usual = Size(columns: 120, rows: 36)

    @Test("goldens: its overview, its queues and its folded queues at three sizes")
    func goldens() throws {
        var seen = ""
        for size in [Size(columns: 80, rows: 24), usual, Size(columns: 200, rows: 55)] {
            var queues = try Company.console(size, .queues)
            seen += try Company.console(size, .overview).render().text + queues.render().text
            _ = queues.press(["f"])
            seen += queues.render().text
        }
        try expectGolden(seen, in: Screens.folder.appending(path: "company.txt"))
    }

    @Test("at 120 columns no name of a work queue or a dead-letter queue is cut", arguments: Company.services.suffix(2))
    func wholeNames(service: String) throws {
        var state = try Company.console(usual, .queues)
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
        #expect(try Company.console(Size(columns: columns, rows: 36), .diagnosis).lines[3].contains("WHAT IS WRONG"))
    }

    @Test("a backlog says when it will be full or empty")
    func outlook() throws {
        let texts = try Company.console(usual, .queues).texts
        #expect(texts.contains { $0.contains("invoice-generation") && $0.contains("+4800 full in 65s") })
        #expect(texts.contains { $0.contains("tax-report-export") && $0.contains("-120 empty in 14m") })
    }

    @Test("one key folds the retry and dead-letter queues into the rows of the 12 work queues")
    func fold() throws {
        var state = try Company.console(usual, .queues)
        _ = state.press(["f"])
        #expect(state.list.rows.map(\.ref.id.name).sorted() == Company.services.sorted())
    }

    @Test(
        "after one key the filter follows the typing, finds what is shown, and knows *",
        arguments: [("billing-prod", 20), ("bill*-prod", 20), ("billing.*.dlq", 4), ("quorum", 12)])
    func filter(text: String, count: Int) throws {
        var state = try Company.console(usual, .queues)
        state.enter(text: "/" + text)
        #expect(state.list.rows.count == count)
    }

    @Test("two different names never look the same", arguments: 8...30)
    func distinct(width: Int) {
        let names = Company.services.flatMap { [$0, $0 + ".dlq"] }
        let shown = TextWidth.cutDistinct(names, width)
        #expect(Set(shown).count == names.count && shown.allSatisfy { TextWidth.of($0) <= width })
    }

    @Test("a chart joins samples that are 5 s apart, and leaves a gap where samples are missing")
    func gap() {
        let times = [0, 5, 10, 50, 55, 60].map { Duration.seconds($0) }
        let values = TimeSeries.buckets(times, time: { $0 }, value: { $0 / .seconds(1) }, end: .seconds(60), count: 60)
        #expect(values[6] == 7 && values[52] == 53 && values[11..<48].allSatisfy { $0 == nil })
    }
}
