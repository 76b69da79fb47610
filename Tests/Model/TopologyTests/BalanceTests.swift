import Testing
import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Ten minutes of a queue, second by second, and what RabbitMQ would have sampled of it.
private struct Simulation {
    /// The running counts after each second.
    private var seconds: [(published: Int, acked: Int, held: Int)] = []
    private(set) var lost = 0

    /// Draws a publisher and a consumer. Of the messages that the consumer takes, `lossShare` are lost.
    init(lossShare: Double, _ dice: inout SplitMix64) {
        let rate = [1, 2, 5, 40, 1_000].randomElement(using: &dice) ?? 1
        let publishPeriod = [1, 1, 5, 10, 20, Int.random(in: 2...100, using: &dice)].randomElement(using: &dice) ?? 1
        let ackPeriod = [1, 1, 1, 10, 20, Int.random(in: 2...30, using: &dice)].randomElement(using: &dice) ?? 1
        let speed: Double = [0.5, 0.9, 1.5, 10].randomElement(using: &dice) ?? 1
        let start = Int.random(in: 0..<200, using: &dice)
        var published = 0
        var taken = 0
        for second in 0..<620 {
            if second >= start, second.isMultiple(of: publishPeriod) { published += rate * publishPeriod }
            if second.isMultiple(of: ackPeriod) {
                taken = min(published, taken + Int((speed * Double(rate * ackPeriod)).rounded(.up)))
            }
            lost = Int(lossShare * Double(taken))
            seconds.append((published, taken - lost, published - taken))
        }
    }

    /// A sample every ten seconds, whose depth is up to nine seconds older than its counters.
    func samples(_ dice: inout SplitMix64) -> [Balance.Sample] {
        let delay = Int.random(in: 0...7, using: &dice)
        return stride(from: Int.random(in: 10..<20, using: &dice), to: seconds.count, by: 10).map { second in
            let held = seconds[second - delay - .random(in: 0...2, using: &dice)].held
            return Balance.Sample(
                from: Double(second), until: Double(second), entered: seconds[second].published,
                left: seconds[second].acked, held: held)
        }
    }
}

struct BalanceTests {
    private static let timing = Balance.Timing.sampled(lag: 10)

    private func history(_ figures: (_ second: Int) -> (entered: Int, left: Int, held: Int)) -> [Balance.Sample] {
        stride(from: 0, through: 600, by: 10).map { second in
            let (entered, left, held) = figures(second)
            return Balance.Sample(from: Double(second), until: Double(second), entered: entered, left: left, held: held)
        }
    }

    private func balance(ttl: Double? = nil, _ histories: [Balance.Sample]...) throws -> Balance {
        try #require(Balance(histories, timing: Self.timing, ttl: ttl))
    }

    @Test("a queue that loses nothing shows no loss at any time, whatever its rhythm and however late its depth is")
    func whole() {
        for seed in 0..<300 {
            var dice = SplitMix64(seed: UInt64(seed))
            let samples = Simulation(lossShare: 0, &dice).samples(&dice)
            let losses = stride(from: 6, through: samples.count, by: 3).compactMap {
                Balance([Array(samples.prefix($0))], timing: Self.timing)?.loss?.count
            }
            #expect(losses == [], "seed \(seed)")
        }
    }

    @Test("a queue that loses a fifth of its messages is found, and the count is not far above the truth")
    func losing() throws {
        var missedSeeds: [Int] = []
        for seed in 0..<300 {
            var dice = SplitMix64(seed: UInt64(seed))
            let simulation = Simulation(lossShare: 0.2, &dice)
            let balance = try balance(simulation.samples(&dice))
            if balance.loss == nil { missedSeeds.append(seed) }
            #expect(2 * balance.missing <= 3 * simulation.lost, "seed \(seed)")
        }
        // A backlog that grows by large bursts can hide the loss.
        #expect(missedSeeds.count <= 30, "\(missedSeeds)")
    }

    @Test("a count of acks that falls behind for two minutes, and then catches up, is no loss")
    func lateCounter() {
        let samples = history { second in
            let behind = (300..<420).contains(second) ? (second - 300) / 5 : 0
            return (entered: second * 5 / 4, left: second * 5 / 4 - behind, held: second % 40 == 0 ? 9 : 0)
        }
        for count in 6...samples.count {
            #expect(Balance([Array(samples.prefix(count))], timing: Self.timing)?.loss == nil, "\(count)")
        }
    }

    @Test("dead letters that arrive are not lost, but those that their queue drops are")
    func deadLetters() throws {
        let source = history { (entered: 4 * $0, left: 3 * $0, held: 0) }
        #expect(try balance(source).loss != nil)
        #expect(try balance(source, history { (0, 0, max(0, $0 - 7)) }).loss == nil)
        let loss = try #require(try balance(source, history { (0, 0, min($0, 200)) }).loss)
        #expect((300...400).contains(loss.count) && loss.continues(minPause: 30))
    }

    @Test("a backlog that moves to another queue, which shows it late, is not lost")
    func transfer() throws {
        func moved(_ second: Int) -> Int { 1_000 * min(max(0, second - 300), 25) }
        let source = history { (0, 0, 30_000 - moved($0)) }
        let target = history { (0, 0, moved($0 - 8)) }
        for count in 6...source.count {
            #expect(try balance(Array(source.prefix(count)), Array(target.prefix(count))).loss == nil, "\(count)")
        }
    }

    @Test("purges are no loss, but a backlog that vanishes at the age of its TTL is")
    func purges() throws {
        let refilled = history { (entered: 2 * $0, left: 0, held: 2 * ($0 % 150)) }
        let purged = try balance(refilled)
        #expect(purged.loss == nil && purged.falls.map(\.count) == [300, 300, 300, 300])
        let bursts = history { (entered: 100 * ($0 / 150 + 1), left: 0, held: $0 % 150 < 70 ? 100 : 0) }
        #expect(try balance(bursts).loss == nil)
        #expect(try balance(ttl: 60, bursts).loss != nil)
    }

    @Test("a loss in bursts continues between them, and is over once it has paused for much longer")
    func pauses() throws {
        func loss(lastBurstAt end: Int) throws -> Loss {
            try #require(try balance(history { (entered: 50 * (min($0, end) / 90), left: 0, held: 0) }).loss)
        }
        #expect(try loss(lastBurstAt: 450).continues(minPause: 30))
        #expect(try !loss(lastBurstAt: 270).continues(minPause: 30))
    }

    @Test("arrivals that are not counted are a surplus, and too few readings make no balance")
    func limits() throws {
        let fedUnseen = history { (entered: 0, left: 2 * $0, held: 0) }
        #expect(try balance(fedUnseen).hasSurplus)
        #expect(Balance([fedUnseen], timing: Self.timing, since: 570) == nil)
        #expect(Balance([fedUnseen, []], timing: Self.timing) == nil)
    }

    @Test("sources with a common dead-letter queue form one group, and one whose route is unknown is left out")
    func groups() {
        func id(_ name: String) -> QueueID { QueueID(vhost: "/", name: name) }
        let routes = ["a": ["dead"], "b": ["retry"], "retry": ["b", "dead"], "c": [], "d": ["unknown"], "dead": []]
        let (groups, uncounted) = QueueGroup.all(from: ["a", "b", "c", "d"].map(id)) { routes[$0.name]?.map(id) }
        #expect(groups.map { $0.queues.map(\.name) } == [["a", "b", "dead", "retry"], ["c"]])
        #expect(uncounted == [id("d")])
    }

    @Test("a source that reaches two groups joins them, however many sources they have")
    func largeGroups() {
        func id(_ name: String) -> QueueID { QueueID(vhost: "/", name: name) }
        var routes = ["bridge": ["dead-0", "dead-1"], "late": ["dead-1"]]
        let names = (0..<2_000).map { "source-\($0)" }
        for (index, name) in names.enumerated() { routes[name] = ["dead-\(index % 2)"] }
        let sources = (names + ["bridge", "late"]).map(id)
        let groups = QueueGroup.all(from: sources) { routes[$0.name, default: []].map(id) }.groups
        #expect(groups.map(\.sources) == [sources.sorted()] && groups.map(\.targets.count) == [2])
    }
}
