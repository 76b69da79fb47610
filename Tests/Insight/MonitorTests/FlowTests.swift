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

    @Test("a standby consumer's wait is explained by the setting, and the worst queues come first")
    func standby() throws {
        let log = try log("standby")
        let timeline = FailoverTimeline(log, width: 80)
        #expect(timeline.queues.prefix(3).map(\.id.name) == ["mail", "ledger", "stock"], "mail was down for longer")
        let timeouts = timeline.queues[1...2].map(\.flow?.pause?.cause?.standbyTimeout)
        #expect(timeouts == [60_000, 30_000])
        #expect(timeline.queues.first { $0.id.name == "payments" }?.flow?.delivery == .moving)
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
