import Testing
import WarrenManagementModel

@testable import WarrenDiagnosis

extension Scene {
    /// Lets a single node answer, to a user who may not read the cluster's ID.
    fileprivate mutating func answer(
        as name: String = "mq-1", at address: String = "mq", uptime: Int, interval: Int = 5
    ) {
        var node = NodeInfo(name: name)
        node.statisticsInterval = .seconds(interval)
        node.uptime = uptime * 1_000
        var responder = Responder([node], at: Seconds(time))
        responder.address = address
        readings += [.resources([NodeResources(node)]), .responder(responder)]
        clusterID = nil
        queue("jobs")
    }
}

/// Which cluster answers.
struct IdentityTests {
    private func isAnotherReported(_ watch: Watch) -> Bool {
        watch.diagnosis.log.changes.contains { $0.text.contains("another cluster") }
    }

    @Test("a node that reports its old uptime after a pause is no other cluster")
    func pause() throws {
        var watch = try Watch(minutes: 1) { $0.answer(uptime: 5_000 + $0.time) }
        try watch.pass(140) { scene in
            scene.clusterID = nil
            scene.queue("jobs")
        }
        try watch.pass(10) { $0.answer(uptime: 5_065) }
        try watch.pass(90) { $0.answer(uptime: 5_000 + $0.time) }
        #expect(watch.raised.isEmpty && !isAnotherReported(watch))
    }

    @Test("a node that reports its uptime every two minutes is one broker")
    func rareReports() throws {
        let watch = try Watch(minutes: 10) { $0.answer(uptime: 5_000 + $0.time / 120 * 120, interval: 120) }
        #expect(watch.raised.isEmpty)
    }

    @Test("a namesake that has been running for longer is another cluster")
    func namesake() throws {
        var watch = try Watch(minutes: 1) { $0.answer(uptime: 5_000 + $0.time) }
        try watch.pass(90) { $0.answer(uptime: 9_000 + $0.time) }
        #expect(watch.raised.isEmpty && isAnotherReported(watch))
    }

    @Test(
        "two brokers that answer in turns are critical until one is left", arguments: ["mq-1", "mq-2"], ["mq", "other"])
    func rivals(name: String, address: String) throws {
        var watch = try Watch(minutes: 2) { scene in
            if scene.time % 20 == 0 {
                scene.answer(uptime: 5_000 + scene.time)
            } else {
                scene.answer(as: name, at: address, uptime: 900 + scene.time)
            }
        }
        #expect(
            watch.verdict.alarms.map(\.problem.kind) == [.twoBrokers] && watch.verdict.alarms[0].severity == .critical)
        #expect(watch.summary.hasSuffix(address == "mq" ? "this address" : "these addresses"))
        try watch.pass(240) { $0.answer(uptime: 5_000 + $0.time) }
        #expect(watch.alarms.isEmpty)
    }

    @Test("a switch to another broker and back is not two at once")
    func rollback() throws {
        var watch = try Watch(minutes: 1) { $0.answer(uptime: 5_000 + $0.time) }
        try watch.pass(30) { $0.answer(as: "green", uptime: 900 + $0.time) }
        try watch.pass(90) { $0.answer(uptime: 5_000 + $0.time) }
        #expect(watch.raised.isEmpty)
    }
}
