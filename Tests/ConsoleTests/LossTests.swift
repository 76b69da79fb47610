import Foundation
import ManagementModel
import Terminal
import Testing

@testable import Config
@testable import Console
@testable import Monitor

/// A queue whose depth does not change, although more is published than delivered.
private func level(
    _ arguments: [String: JSONValue], _ type: String = "classic", policy: [String: JSONValue] = [:],
    ready: Int = 50_000, rates: (in: Double, out: Double) = (199, 80)
) -> QueueInfo {
    var queue = Fixture.queue(
        "invoices", type, ready: ready, unacked: 0, rates: (rates.in, rates.out, rates.out), consumers: 1)
    (queue.arguments, queue.effectivePolicyDefinition) = (arguments, policy)
    (queue.messageBytesReady, queue.messagesReadyDetails) = (ready * 1_000, RateDetails(rate: 0))
    return queue
}

private func problems(_ queues: [QueueInfo], _ change: (inout MonitorState) -> Void = { _ in }) throws -> [Attention
    .Item]
{
    Attention(try Fixture.console(monitor: Fixture.monitor(change, queues: queues), panel: .overview)).items
}

/// The findings after samples that are five seconds apart.
private func findings(after samples: [QueueInfo]) -> [QueueFinding] {
    var history = History()
    for (step, sample) in samples.enumerated() { _ = history.record([sample], at: .seconds(step * 5)) }
    return samples.last.map { QueueRow($0, seen: history.queue($0.id)).findings } ?? []
}

private func discard(after samples: [QueueInfo]) -> Discard? {
    for case .discards(let discard) in findings(after: samples) { return discard }
    return nil
}

@Suite("queues that lose or refuse messages")
struct LossTests {
    private static let drops = "drops its oldest messages, about 119/s. It has no dead-letter exchange."
    private static let losing: [(queue: QueueInfo, words: String)] = [
        (level(["x-max-length": 50_000]), "full at 50,000: " + drops),
        (level(["x-max-length": 90_000], policy: ["max-length": 50_000]), "full at 50,000: " + drops),
        // The consumer has just taken some.
        (level(["x-max-length": 50_000], ready: 49_950), "full at 50,000: " + drops),
        (level(["x-max-length-bytes": 50_000_500]), "full at 48M: " + drops),
        (level(["x-max-length": 50_000, "x-overflow": "reject-publish-dlx"], "quorum"), "full at 50,000: " + drops),
        (
            level(
                ["x-max-length": 50_000, "x-overflow": "reject-publish"], "quorum", policy: ["overflow": "drop-head"]),
            "full at 50,000: " + drops
        ),
        (
            level([:], policy: ["message-ttl": 60_000], ready: 11_940),
            "messages expire after 60s and are dropped, about 119/s. It has no dead-letter exchange."
        ),
        (level([:]), "messages expire and are dropped, about 119/s. It has no dead-letter exchange."),
        (
            level(["x-max-length": 50_000, "x-dead-letter-exchange": "gone"]),
            "full at 50,000: drops its oldest messages, about 119/s. Its dead-letter exchange gone does not exist."
        ),
        (
            level(["x-message-ttl": 60_000, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "gone"]),
            "messages expire after 60s and are dropped, about 119/s. Its dead-letter queue gone does not exist."
        ),
    ]

    @Test(
        "dropping or expiring without a dead-letter target is the worst problem, with its rate",
        arguments: losing.indices)
    func worst(index: Int) throws {
        let (queue, words) = Self.losing[index]
        let items = try problems([Fixture.stalled(ready: 90_000), queue]) {
            $0.nodes.value?[2].running = false
            $0.exchanges = Sample(value: Page(whole: []), sampledAt: .seconds(60))
        }
        #expect(items.map(\.opens.name) == ["invoices", "payments", "rabbit@mq-3"])
        #expect(items.first?.text == "invoices: " + words && items.first?.role == .critical)
    }

    @Test("a queue stays a problem when it reaches its limit, and the list of queues marks it and puts it first")
    func reachingTheLimit() throws {
        let samples = (0..<20).map { step in
            let ready = min(50_000, 44_050 + step * 595)
            var queue = level([:], policy: ["max-length": 50_000], ready: ready)
            queue.messagesReadyDetails?.rate = step <= 10 ? 119 : 0
            return queue
        }
        for count in 4...samples.count {
            let seen = Array(samples.prefix(count))
            #expect(findings(after: seen).first?.severity == (count > 11 ? .critical : .warning), "after \(count)")
        }
        #expect(discard(after: samples)?.perSecond == 119)
        var state = try Fixture.console(
            monitor: Fixture.monitor(queues: [Fixture.stalled(ready: 90_000), samples[19]]))
        _ = state.press(["!"])
        #expect(state.queues.rows.map(\.ref.name) == ["invoices", "payments"])
        #expect(state.lines.contains { $0.contains("invoices") && $0.contains("50.0k!") })
    }

    @Test("one look is enough at a queue that is at its limit, and a slow publisher is seen too")
    func littleEvidence() {
        #expect(discard(after: [level(["x-max-length": 50_000])])?.perSecond == 119)
        #expect(discard(after: [level(["x-message-ttl": 60_000], ready: 11_940)])?.perSecond == 119)
        let slow = (0..<9).map { level(["x-max-length": 50_000], rates: (Double($0 % 2), 0)) }
        #expect(discard(after: slow)?.perSecond == 0.5)
    }

    @Test("a purge, a burst, a backlog that is worked off, and uncounted deliveries are no loss")
    func noFalseAlarm() {
        let ttl: [String: JSONValue] = ["x-message-ttl": 3_600_000]
        func queue(_ ready: Int, _ rates: (Double, Double), growth: Double = 0) -> QueueInfo {
            var queue = level(ttl, ready: ready, rates: rates)
            queue.messagesReadyDetails?.rate = growth
            return queue
        }
        var overMQTT = queue(3, (13, 0))
        overMQTT.messageStats?.deliverGet = nil
        let histories = [
            [queue(9_000, (5, 5)), queue(9_000, (5, 5)), queue(0, (5, 5), growth: -1_800), queue(0, (5, 5))],
            // RabbitMQ shows the rate one sample before the counts.
            [queue(9_000, (0, 0)), queue(9_000, (0, 0)), queue(9_000, (1, 0)), queue(9_010, (1, 0), growth: 2)],
            (0..<6).map { queue(9_000 - $0 * 500, (0, 100), growth: -100) },
            // Counts that the broker renews less often than the console asks.
            (0..<6).map { _ in queue(9_000, (100, 0), growth: 100) },
            Array(repeating: overMQTT, count: 6),
        ]
        for (index, samples) in histories.enumerated() {
            for count in 1...samples.count { #expect(discard(after: Array(samples.prefix(count))) == nil, "\(index)") }
        }
    }

    @Test("a full queue with a dead-letter exchange, or without a known rate, is a warning")
    func lesser() throws {
        var unmeasured = level(["x-max-length": 50_000])
        unmeasured.messageStats = nil
        let items =
            try problems([level(["x-max-length": 50_000, "x-dead-letter-exchange": "orders"])]) + problems([unmeasured])
        #expect(items.map(\.role) == [.warning, .warning])
        #expect(
            items.map(\.text) == [
                "invoices: full at 50,000: dead-letters its oldest messages, about 119/s. They go to exchange orders.",
                "invoices: full at 50,000: each new message drops the oldest. It has no dead-letter exchange.",
            ])
        #expect(try problems([level(["x-message-ttl": 60_000, "x-dead-letter-exchange": "orders"])]).isEmpty)
    }

    /// A channel as RabbitMQ 4.3 shows it while a full queue refuses all its publishes.
    private static func refused(_ monitor: inout MonitorState) {
        var channel = Fixture.channels[0]
        (channel.messagesUnconfirmed, channel.messagesUnacknowledged) = (0, 0)
        channel.messageStats?.publish = Measured(176, rate: 13.4)
        channel.messageStats?.confirm = Measured(20, rate: 0)
        monitor.channels = Sample(value: Page(whole: [channel]), sampledAt: .seconds(60))
    }

    @Test("refused publishes count as stuck, in one line: that of the queue if it is known, else that of the channel")
    func refusals() throws {
        let full = level(["x-max-length": 50_000, "x-overflow": "reject-publish"])
        let items = try problems([full], Self.refused) + problems([], Self.refused)
        #expect(items.allSatisfy { $0.isStuck && !$0.isLoss && $0.role == .warning })
        #expect(
            items.map(\.text) == [
                "invoices: full at 50,000: refuses publishes, about 119/s. Only publishers with confirms are told.",
                "order-taker (1): about 13/s of its publishes are refused: a queue is full or down.",
            ])
    }

    @Test("a publish that is counted a moment before its confirm is not taken for a refused one")
    func confirmUnderWay() throws {
        func items(published: Int) throws -> [Attention.Item] {
            try problems([]) { monitor in
                Self.refused(&monitor)
                monitor.channels.value?.items[0].messageStats?.publish = Measured(published, rate: 1.8)
                monitor.channels.value?.items[0].messageStats?.confirm = Measured(40, rate: 1.6)
            }
        }
        #expect(try items(published: 41).isEmpty)
        #expect(try items(published: 43).map(\.brief) == ["~0.2/s of its publishes are refused"])
    }

    @Test("publishers that are refused, blocked or waiting are not summed up as 0 late")
    func confirms() throws {
        func text(_ change: (inout MonitorState) -> Void) throws -> String {
            try Fixture.console(columns: 160, rows: 40, monitor: Fixture.objects(change), panel: .overview).render()
                .text
        }
        #expect(try text { _ in }.contains(/(?s)waiting 37 .*│ 0 late  0 refused/))
        #expect(try text(Self.refused).contains(/(?s)waiting 0 .*│ ~13\/s refused  0 late/))
        let blocked = try text { $0.nodes.value?[1].diskFreeAlarm = true }
        #expect(blocked.contains("A disk alarm blocks all publishers") && !blocked.contains("0 late"))
        let waiting = try text {
            Self.refused(&$0)
            $0.channels.value?.items[0].messagesUnconfirmed = 1
            $0.channels.value?.items[0].messageStats?.publish = Measured(21, rate: 0)
        }
        #expect(waiting.contains(/(?s)waiting 1 .*│ 1 channel late  0 refused/))
    }

    @Test("a context marks the loss of a queue as intended: it is no problem, and its rate is still told")
    func intended() throws {
        let file = try ContextFile.parse(
            #"contexts: {mq: {url: https://mq, lossy_queues: [prices, "inv*"]}}"#, file: URL(filePath: "/c.yaml"),
            mode: 0o600, home: nil)
        var settings = ConsoleSettings(themes: try ThemeLibrary(wanted: nil, environment: [:]))
        settings.context = ContextLabel(try file.context(named: "mq"))
        var (marked, other) = (level(["x-max-length": 50_000], rates: (119, 0)), level(["x-max-length": 50_000]))
        (marked.consumers, other.name) = (0, "old.invoices")
        let monitor = Fixture.monitor(queues: [marked, other])
        var state = ConsoleState(
            settings: settings, monitor: monitor, size: Size(columns: 120, rows: 24), panel: .queues)
        #expect(Attention(state).items.map(\.opens.name) == ["old.invoices"])
        _ = state.update(.monitor(monitor), at: .seconds(61))
        #expect(Attention(state).items.map(\.opens.name) == ["old.invoices"], "also after the next refresh")
        #expect(
            QueueRow(listed: marked, state).findings.map(\.sentence)
                == ["Full at 50,000: drops its oldest messages, about 119/s. This is intended."])
    }

    @Test("consumers are blamed for a growing queue only if it has some", arguments: [0, 1])
    func growth(consumers: Int) {
        let samples = (1...5).map {
            Fixture.queue("mail", "classic", ready: $0 * 50, unacked: 0, rates: (10, 0, 0), consumers: consumers)
        }
        let sentence = "Growing by 10/s" + (consumers == 0 ? "." : ": consumers can't keep up.")
        #expect(findings(after: samples).map(\.sentence).contains(sentence))
    }

    @Test("the time without an ack goes on counting beyond the samples that are kept")
    func longStall() {
        let healthy = Fixture.queue("payments", "classic", ready: 0, unacked: 4, rates: (2, 2, 2), consumers: 1)
        let samples =
            [healthy, healthy] + Array(repeating: Fixture.stalled(ready: 9), count: 3 * History.queueCapacity)
        #expect(findings(after: samples).first?.sentence.contains("no ack for 30m") == true)
    }
}
