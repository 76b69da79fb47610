import Testing
import WarrenManagementModel

@testable import WarrenDiagnosis

extension NodeCounters {
    /// The counters of a RabbitMQ 4, whose exchanges have received `published`. Each of the `refused` publishes has
    /// closed a channel.
    init(
        _ node: String = "mq-1", published: [String: Int] = ["shop": 0], refused: Int = 0, closed: Int = 0,
        meanwhile: Int = 0
    ) {
        self.init(node: node)
        handled = published.values.reduce(0, +)
        received = handled + refused
        channelsClosed = closed + refused
        let counts = Dictionary(uniqueKeysWithValues: published.map { (ObjectID(vhost: "/", name: $0), $1) })
        exchanges = Exchanges(published: counts, publishedMeanwhile: meanwhile)
    }
}

@Suite("the nodes' own counters")
struct NodeCountsTests {
    /// The counts after these answers, which are ten seconds apart.
    private func counts(of nodes: [String] = ["mq-1"], _ answers: [[NodeCounters]]) -> NodeCounts? {
        var observed = Observations()
        observed.record(.nodes(nodes.map { NodeReport(Scene.node($0), state: .running) }), at: 0)
        for (index, answer) in answers.enumerated() { observed.record(.nodeCounters(answer), at: Seconds(index * 10)) }
        return observed.nodeCounts
    }

    private func withoutExchange(_ answer: (Int) -> NodeCounters) -> Int? {
        counts((0...20).map { [answer($0)] })?.withoutExchange.last
    }

    private func expired(_ count: Int, on node: String, uptime: Int = 1_000) -> NodeCounters {
        var counters = NodeCounters(node)
        counters.drops = [.expired: count]
        counters.uptime = uptime
        return counters
    }

    @Test("drops are added up over the nodes from 0, and do not fall when a node restarts")
    func drops() throws {
        let answers = [
            [expired(100, on: "a"), expired(7, on: "b")],
            [expired(103, on: "a"), expired(9, on: "b")],
            [expired(1, on: "a"), expired(20, on: "b", uptime: 5)],
        ]
        let counts = try #require(self.counts(of: ["a", "b"], answers))
        #expect(counts.drops[.expired]?.rows.map(\.value) == [0, 5, 26])
        #expect(counts.drops[.rejected]?.rows.map(\.value) == [0])
        #expect(counts.totalDrops == [.expired: 21, .overflowed: 0, .rejected: 0, .deliveryLimit: 0])
    }

    @Test("nothing is counted while a running node is missing, and its drops are added when it answers again")
    func missingNode() {
        let first = [expired(0, on: "a"), expired(0, on: "b")]
        let partial = [expired(3, on: "a")]
        #expect(counts(of: ["a", "b"], [first, partial]) == nil)
        #expect(counts(of: [], [first]) == nil)
        #expect(counts(of: ["a", "b"], [first, partial, partial + [expired(4, on: "b")]])?.drops[.expired]?.last == 7)
    }

    @Test("refused publishes are counted exactly beside other traffic")
    func refused() {
        #expect(withoutExchange { NodeCounters(published: ["shop": $0 * 500], refused: 90 + $0 * 3) } == 60)
    }

    @Test("the time between two requests proves no loss, and delays the proof of a real one", arguments: [0, 10])
    func timing(refusedPerReading: Int) throws {
        let count = try #require(
            withoutExchange { step in
                // The exchanges are read up to 80 messages after the node's total.
                let lead = step * 37 % 81
                var counters = NodeCounters(
                    published: ["shop": step * 9_000 + lead], refused: step * refusedPerReading, closed: step * 9_000,
                    meanwhile: 80)
                counters.received -= lead
                return counters
            })
        #expect(refusedPerReading == 0 ? count == 0 : (40...200).contains(count))
    }

    @Test("the last publishes to a deleted exchange are no loss, although its counter is gone")
    func deletedExchanges() {
        let count = withoutExchange { step in
            var counters = NodeCounters(published: ["shop": 0, "job-\(step)": 5], closed: step * 20)
            counters.received = step * 20
            return counters
        }
        #expect(count == 0)
    }

    @Test("a large rollback is no loss, even while other clients keep closing channels")
    func rollback() {
        let count = withoutExchange { step in
            var counters = NodeCounters(closed: step * 20)
            counters.received = step < 10 ? 0 : 150
            return counters
        }
        #expect(count == 0)
    }

    @Test("without the exchanges' counters, copies and messages on their way are no loss")
    func rabbitMQ3() {
        func count(copies: Int, refused: Int) -> Int? {
            withoutExchange { step in
                var counters = NodeCounters(
                    published: ["shop": step * 1_000], refused: step * refused, closed: step * 1_000)
                counters.exchanges = nil
                counters.handled = counters.handled * copies - step % 2 * 8
                return counters
            }
        }
        #expect(count(copies: 1, refused: 0) == 0)
        #expect(count(copies: 3, refused: 0) == 0)
        #expect(count(copies: 1, refused: 40) == 800)
    }

    // MARK: The verdict

    private static func closeChannels(_ scene: inout Scene, publishing: Bool = false) {
        let closed = JSONValue.integer(scene.time * 2)
        scene.overview = [
            "churn_rates": .object(["channel_closed": closed, "channel_closed_details": .object(["rate": 2])]),
            "message_stats": .object(["publish": publishing ? closed : 0]),
        ]
    }

    @Test("without metrics, channels that close unused are not checked, but a channel for each publish is no gap")
    func withoutMetrics() throws {
        func verdict(publishing: Bool) throws -> Verdict {
            try Watch(minutes: 1) {
                Self.closeChannels(&$0, publishing: publishing)
                $0.readings = [.nodeCounters([])]
            }.verdict
        }
        #expect(try verdict(publishing: false).notChecked.map(\.subject) == ["whether all publishes reach an exchange"])
        #expect(try verdict(publishing: false).health == .healthy)
        #expect(try verdict(publishing: true).notChecked.isEmpty)
    }

    @Test("a client that rolls back transactions makes the rise a doubt, and not a problem")
    func transactions() throws {
        let watch = try Watch(minutes: 2) {
            $0.channel("batch", [:], more: ["transactional": true])
            $0.readings = [.nodeCounters([NodeCounters(refused: $0.time)])]
        }
        #expect(watch.raised.isEmpty)
        #expect(watch.verdict.notChecked.map(\.subject) == ["whether all publishes reach an exchange"])
    }

    @Test("the problem says that the loss has stopped soon after the exchange is back")
    func repair() throws {
        var watch = try Watch(minutes: 2) { $0.readings = [.nodeCounters([NodeCounters(refused: $0.time)])] }
        #expect(watch.alarms == ["warning missing-exchange broker"])
        #expect(
            watch.summary.hasPrefix("publishes are refused") && watch.summary.hasSuffix("the broker's log says why"))
        try watch.pass(60) { $0.readings = [.nodeCounters([NodeCounters(refused: 120)])] }
        #expect(watch.alarms == watch.raised && watch.verdict.balance?.rows.map(\.count) == [120])
        #expect(watch.summary == "lost 120 messages: refused by the broker; the loss stopped 50s ago")
        #expect(watch.verdict.balance?.totals == nil, "no queue was counted")
    }

    @Test("publishes that reach no exchange in bursts stay one alarm between them")
    func bursts() throws {
        let watch = try Watch(minutes: 8) {
            $0.readings = [.nodeCounters([NodeCounters(refused: 10 * ($0.time / 100))])]
        }
        #expect(watch.raised == ["warning missing-exchange broker"] && watch.alarms == watch.raised)
    }

    // MARK: Cost

    /// The times in the first five minutes at which the counters are requested.
    private func requestTimes(queues: Int, closesChannels: Bool = false, drops: Bool = false, answers: Bool = true)
        throws -> [Int]
    {
        var watch = Watch()
        var counters = NodeCounters()
        counters.replyTime = 0.25
        var times: [Int] = []
        while watch.time < 300 {
            let isRequested = watch.diagnosis.requests.contains(.nodeCounters)
            if isRequested { times.append(watch.time) }
            if drops { counters.drops = [.expired: watch.time / 100 + 1] }
            try watch.pass(10) {
                if closesChannels { Self.closeChannels(&$0, publishing: true) }
                $0.overview["object_totals"] = .object(["queues": .integer(queues)])
                $0.readings = isRequested ? [.nodeCounters(answers ? [counters] : [])] : []
            }
            #expect(watch.verdict.notChecked.isEmpty)
        }
        return times
    }

    @Test("a small broker is asked more often once its nodes drop messages")
    func smallBroker() throws {
        // The answer comes one step of 10 s after the request.
        #expect(try requestTimes(queues: 10).suffix(3) == [210, 240, 270])
        #expect(try requestTimes(queues: 10, drops: true).suffix(3) == [240, 260, 280])
    }

    @Test("a large broker is asked rarely, and early only if channels close; one without metrics is asked once")
    func cost() throws {
        #expect(try requestTimes(queues: 5_000) == [70, 180, 290])
        #expect(try requestTimes(queues: 5_000, closesChannels: true) == [10, 30, 140, 250])
        #expect(try requestTimes(queues: 10, answers: false) == [10])
    }
}
