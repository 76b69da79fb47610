import Foundation
import Testing
import WarrenManagementModel
import WarrenRecording
import WarrenReports

@testable import WarrenCluster
@testable import WarrenDiagnosis
@testable import WarrenMonitor

/// What `test_flow.py` has recorded on clusters of RabbitMQ 4.3.6, beside the logs of the clients.
@Suite struct FlowTests {
    /// A time without deliveries in a consumer's log, in milliseconds of the recording.
    private struct Gap: Decodable {
        let from, waiting, until: Milliseconds
    }

    private static let directory = RecordedAnswers.directory.appending(path: "flow")
    private static let longPause: Milliseconds = 20_000
    private static let tolerance: Milliseconds = 10_000
    private static let incidents =
        ["kill", "freeze", "stop", "split"].flatMap { kind in (1...3).map { "\(kind)-\($0)" } }
        + ["standby", "small-side"]

    private func fixture<Value: Decodable>(_ name: String) throws -> Value {
        try JSONDecoder().decode(Value.self, from: Data(contentsOf: Self.directory.appending(path: name + ".json")))
    }

    /// The cluster's log at the end of an incident, or at a given time.
    private func log(_ name: String, at time: Milliseconds = .infinity) throws -> ClusterLog {
        let past = try Recording(path: Self.directory.appending(path: name + ".jsonl.gz").path(percentEncoded: false))
            .past
        return past.state(at: past.place(at: Duration(recorded: time))).clusterLog
    }

    private func id(_ name: String) -> QueueID { QueueID(vhost: "/", name: name) }

    @Test("every long pause of deliveries is reported with its length, and none is invented", arguments: incidents)
    func pauses(incident: String) throws {
        let log = try log(incident)
        for (name, gaps) in try fixture(incident) as [String: [Gap]] {
            let pauses = log.deliveryPauses(of: id(name))
            let outages = log.knownQueues.filter { $0.id == id(name) }.flatMap(log.periods(of:))
            let reported =
                pauses.map { ($0.length, $0.length + $0.unobserved) }
                + outages.map { ($0.minLength, $0.maxLength ?? .infinity) }
            for wait in gaps.map({ $0.until - $0.waiting }) where wait > Self.longPause {
                let isReported = reported.contains { $0 - Self.tolerance <= wait && wait <= $1 + Self.tolerance }
                #expect(isReported, "\(name) waited for \(wait) ms, but the log has \(reported)")
            }
            for pause in pauses {
                #expect(gaps.contains { $0.until - $0.from >= pause.length - Self.tolerance }, "\(name): \(pause)")
            }
        }
    }

    /// The consumers of these queues waited for 64.4 and 44.5 seconds.
    @Test("a pause goes on while a node that has thawed delivers to clients that have left, and nothing is finished")
    func falseStart() throws {
        let log = try log("false-start")
        #expect(log.deliveryPauses(of: id("payments.1")).map(\.length) == [60_000])
        #expect(log.deliveryPauses(of: id("mail.us.1")).map(\.length) == [45_000])
    }

    @Test("a busy queue whose clients stay away after a failure has had no traffic", arguments: [true, false])
    func silence(wasBusy: Bool) {
        var flow = QueueFlow(id: id("orders"))
        for step in 0..<40 {
            let rate = step > 19 || (wasBusy && step <= 10) ? 50.0 : 0
            flow.samples[step] = QueueFlow.Sample(published: rate, delivered: rate, finished: rate, depth: 0)
        }
        var log = ClusterLog()
        log.advance(to: 200_000, wallClock: 0)
        log.flows = [flow]
        let window = FailoverWindow(until: log.now, count: 40, precision: 1_000)
        let line = FlowLine(of: flow.id, in: log, window: window, judging: 52_000...200_000)
        #expect(line.delivery == (wasBusy ? .silent(45_000) : .moving) && (line.interruption > 0) == wasBusy)
    }

    @Test("the probe's messages are left out of the broker's rates")
    func probeRates() {
        var probe = QueueInfo(vhost: "/", name: "warren.probe.x.1")
        var stats = MessageStats()
        stats.publish = Measured(0, rate: 30)
        probe.messageStats = stats
        stats.publish = Measured(0, rate: 42)
        stats.confirm = Measured(0, rate: 29)
        stats.removeRates(of: [probe])
        #expect(stats.publish?.rate == 12 && stats.confirm?.rate == 0)
    }

    @Test("a standby consumer's wait is explained by the setting, and the worst queues come first")
    func standby() throws {
        let log = try log("standby")
        let timeline = FailoverTimeline(log, width: 80)
        #expect(timeline.queues.prefix(3).map(\.id.name) == ["mail", "ledger", "stock"], "mail was down for longer")
        let timeouts = timeline.queues[1...2].map(\.flow?.pause?.cause?.standbyTimeout)
        #expect(timeouts == [60_000, 30_000])
        #expect(timeline.queues.first { $0.id.name == "payments" }?.flow?.delivery == .moving)
    }

    @Test("however often a node fails, an hour of traffic is kept")
    func boundedTraffic() {
        let sample = QueueFlow.Sample(published: 5, delivered: 5, finished: 5, depth: 0)
        let reading = FlowReading(
            id: id("jobs"), samples: Array(repeating: sample, count: 120), timestamp: nil, consumers: nil)
        var watch = FlowWatch()
        var log = ClusterLog()
        for round in 1...12 {
            let now = Milliseconds(seconds: Double(round * 600))
            let failure = ClusterTimeline.Event(at: now, kind: .nodeDown, node: "b", state: .down)
            log.merge(ClusterTimeline(now: now, wallClock: 0, nodes: [], events: [failure]))
            watch.record(reading, askedAt: now, log)
        }
        #expect(watch.flows.map(\.samples.count) == [FlowWatch.maxKeptSteps])
    }

    @Test("messages that stand still without a failure are not called moving")
    func waiting() {
        var log = ClusterLog()
        log.advance(to: 600_000, wallClock: 0)
        var flow = QueueFlow(id: id("late"))
        let newest = QueueFlow.index(at: log.now)
        for age in 0..<24 {
            let isStalled = age < 12
            let rate = isStalled ? 0.0 : 5
            flow.samples[newest - age] = .init(published: 5, delivered: rate, finished: rate, depth: isStalled ? 90 : 0)
        }
        log.flows = [flow]
        let window = FailoverTimeline(log, width: 80).window
        let line = FlowLine(of: flow.id, in: log, window: window, judging: log.now - 120_000...log.now)
        #expect(line.delivery == .waiting)
    }

    @Test("a pause begins with the first publishes, although a new leader reports their depth two steps later")
    func lateDepth() {
        let failure = ClusterTimeline.Event(at: 25_000, kind: .nodeDown, node: "b", state: .down)
        let nodes = [ClusterTimeline.Node(name: "a", state: .running), .init(name: "b", state: .down)]
        var log = ClusterLog()
        log.merge(ClusterTimeline(now: 70_000, wallClock: 0, nodes: nodes, events: [failure]))
        // Seen on RabbitMQ 4.3.6, with one value for every 5 s from the 15th second on.
        let published = [4.6, 4.8, 0.2, 0, 4.6, 4.8, 4.6, 4.8, 4.6, 4.8, 4.8]
        let delivered = [4.8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2.4]
        let depths = [0, 0, 0, 0, 0, 0, 47, 71, 94, 118, 142]
        var flow = QueueFlow(id: id("shipping"))
        for index in depths.indices {
            flow.samples[3 + index] = QueueFlow.Sample(
                published: published[index], delivered: delivered[index], finished: delivered[index],
                depth: depths[index])
        }
        log.flows = [flow]
        #expect(log.deliveryPauses(of: flow.id).map { $0.from...$0.until } == [35_000...65_000])
    }

    /// The line of a queue whose samples count nothing, for the last two minutes. The node "b" is down for the last one.
    private func uncountedLine(depth: (_ stepsSinceFailure: Int) -> Int, traffic: (Int) -> UncountedTraffic) -> FlowLine
    {
        let queue = id("events")
        let failure = ClusterTimeline.Event(at: 540_000, kind: .nodeDown, node: "b", state: .down)
        let nodes = [ClusterTimeline.Node(name: "a", state: .running), .init(name: "b", state: .down)]
        var log = ClusterLog()
        log.merge(ClusterTimeline(now: 600_000, wallClock: 0, nodes: nodes, events: [failure]))
        var uncounted = UncountedFlows()
        var flow = QueueFlow(id: queue)
        for offset in -12..<12 {
            let step = QueueFlow.index(at: failure.at) + offset
            uncounted.record([queue: traffic(offset)], at: QueueFlow.start(of: step))
            var sample = QueueFlow.Sample(published: 0, delivered: 0, finished: 0, depth: depth(offset))
            uncounted.complete(&sample, of: queue, step: step)
            flow.samples[step] = sample
        }
        log.flows = [flow]
        return FlowLine(of: queue, in: log, window: FailoverTimeline(log, width: 80).window, judging: 480_000...600_000)
    }

    @Test("a busy queue of AMQP 1.0 has the rates of its links, and one of MQTT is not measured instead of idle")
    func otherProtocols() {
        let linked = uncountedLine { _ in
            0
        } traffic: { _ in
            .init(incoming: .measured(2), outgoing: .measured(2))
        }
        #expect(linked.delivery == .moving && Set(linked.finished.compactMap { $0 }) == [2])
        let session = uncountedLine { _ in
            3
        } traffic: { _ in
            .init(incoming: .unknown, outgoing: .unknown)
        }
        #expect(session.delivery == .notMeasured && (session.published + session.finished).allSatisfy { $0 == nil })
    }

    @Test(
        "a backlog that grows after the only consumer has gone is a pause in any protocol",
        arguments: [UncountedTraffic.Rate.measured(2), .unknown])
    func otherProtocolPauses(rate: UncountedTraffic.Rate) {
        let line = uncountedLine {
            max(0, $0 + 1) * 10
        } traffic: {
            .init(incoming: rate, outgoing: $0 < 0 ? rate : nil)
        }
        #expect(line.pause?.length == 60_000)
    }

    @Test("the sessions of MQTT clients take one watched row, and a stalled queue of another protocol gets one")
    func sessionsShareRow() {
        var queues = (1...12).map { QueueInfo.placed("mqtt-subscription-\($0)qos1", on: ["b"]) }
        queues.append(.placed("events", on: ["a"]))
        queues[12].consumers = 1
        var list = WatchList()
        list.findAffected(queues, down: [])
        queues[12].consumers = 0
        queues[12].messagesReady = 40
        list.findAffected(queues, down: ["b"])
        #expect(list.queues.map(\.name) == ["events", "mqtt-subscription-10qos1"])
    }

    @Test("while the standby waits, the time at which it will take over is named")
    func standbyForecast() throws {
        let failedAt = try #require(try log("standby").incidents.first).at
        let log = try log("standby", at: failedAt + 40_000)
        let pause = try #require(log.deliveryPauses(of: id("ledger")).last)
        let clock = LocalClock(offset: .zero)
        let words = try #require(FailoverWords.cause(of: pause, in: log, on: clock))
        #expect(!pause.isOver)
        #expect(words.contains("waits 60 s for it (until \(clock.time(log.wallClock(at: failedAt + 60_000))))"))
    }

    @Test("a queue with its majority on the small side is available there, and has no election")
    func smallSide() throws {
        let log = try log("small-side")
        #expect(log.events.filter { $0.isAbout(id("ledger")) }.map(\.kind) == [.confined])
        #expect(log.linkPeriods.isEmpty, "the links of a partition that heals are no new incident")
        let ledger = try #require(FailoverTimeline(log, width: 80).queues.first { $0.id.name == "ledger" })
        #expect(!ledger.wasDown && ledger.smallSide?.contains("server-5") == true)
    }

    @Test("a member whose disk has stalled has not caught up, although it is only a few entries behind")
    func stalledDisk() throws {
        var orders = QueueInfo(vhost: "/", name: "orders")
        orders.type = .quorum
        let statuses: [[ReplicaStatus]] = try fixture("stalled-disk-statuses")
        let stalled = [QueueLeadership(orders, replicas: try #require(statuses.last))]
        #expect(stalled[0].needsSecondReading)
        let status = stalled.following(stalled)[0]
        let behind = try #require(Set(status.voters).subtracting(status.caughtUp).first)
        #expect(behind.contains("server-3") && status.caughtUp.count == 2)
        #expect(status.lag.allSatisfy { $0.entries < 1_000 })
    }
}
